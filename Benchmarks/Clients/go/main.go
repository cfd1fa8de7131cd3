// The loads `put` and `watch` of ClientLoad, by etcd's own client: LOAD ENDPOINT WORKERS COUNT BYTES.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func cpuSeconds() float64 {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e9
}

func measure(body func()) {
	began, cpu := time.Now(), cpuSeconds()
	body()
	fmt.Println(time.Since(began).Seconds(), cpuSeconds()-cpu, 0)
}

func main() {
	workers, count := must(strconv.Atoi(os.Args[3])), must(strconv.Atoi(os.Args[4]))
	value := strings.Repeat("v", must(strconv.Atoi(os.Args[5])))
	client, all := must(clientv3.New(clientv3.Config{Endpoints: []string{os.Args[2]}})), context.Background()
	if os.Args[1] == "watch" {
		answers := client.Watch(all, "bench/", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-answers
		fmt.Println("watching")
		measure(func() {
			for count > 0 {
				count -= len((<-answers).Events)
			}
		})
		return
	}
	must(client.Put(all, "bench/0", value))
	measure(func() {
		var group sync.WaitGroup
		for worker := 0; worker < workers; worker++ {
			group.Add(1)
			go func(worker int) {
				defer group.Done()
				for left := count / workers; left > 0; left-- {
					must(client.Put(all, "bench/"+strconv.Itoa(worker), value))
				}
			}(worker)
		}
		group.Wait()
	})
}
