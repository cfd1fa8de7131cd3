import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.curator.framework.CuratorFramework;
import org.apache.curator.framework.CuratorFrameworkFactory;
import org.apache.curator.framework.recipes.locks.InterProcessMutex;
import org.apache.curator.framework.state.ConnectionState;
import org.apache.curator.retry.RetryNTimes;
import org.apache.zookeeper.ZooKeeper;
import org.apache.zookeeper.client.ConnectStringParser;
import org.apache.zookeeper.client.HostProvider;

/**
 * Contends for locks with Curator's InterProcessMutex. `locks/program.py` describes the input and the output.
 *
 * <p>The application stops believing that it holds its lock at SUSPENDED, and believes it again at a RECONNECTED that no
 * LOST has preceded.
 */
public class CuratorContenders {
    static final int RETRY_MILLISECONDS = 1000;

    public static void main(String[] arguments) throws Exception {
        Map<String, Thread> contenders = new HashMap<>();
        BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; ) {
            String[] words = line.split(" ");
            if (words[0].equals("start")) {
                Thread thread = new Thread(() -> contend(words[1], "/" + words[2], words[3], Integer.parseInt(words[4])));
                contenders.put(words[1], thread);
                thread.start();
            } else {
                report(words[1], "stopped");
                contenders.remove(words[1]).interrupt();
            }
        }
        System.exit(0);
    }

    /** On Linux, nanoTime is the monotonic clock that all processes share. */
    static synchronized void report(String number, String event) {
        System.out.println(number + " " + event + " " + System.nanoTime());
    }

    static void contend(String number, String path, String hosts, int seconds) {
        while (true) {
            CuratorFramework client = CuratorFrameworkFactory.builder()
                .connectString(hosts).ensembleTracker(false).retryPolicy(new RetryNTimes(3, RETRY_MILLISECONDS))
                .sessionTimeoutMs(seconds * 1000).connectionTimeoutMs(seconds * 1000)
                .zookeeperFactory((all, timeout, watcher, readOnly) ->
                    new ZooKeeper(all, timeout, watcher, readOnly, new HostsInOrder(all)))
                .build();
            Belief belief = new Belief(number);
            client.getConnectionStateListenable().addListener((ignored, state) -> belief.onState(state));
            try {
                client.start();
                new InterProcessMutex(client, path).acquire();
                if (belief.onAcquired()) {
                    belief.awaitLoss();
                    return;
                }
            } catch (InterruptedException stopped) {
                return;
            } catch (Exception failure) {
                System.err.println(number + ": " + failure);
            } finally {
                client.close();
            }
            try {
                Thread.sleep(RETRY_MILLISECONDS);
            } catch (InterruptedException stopped) {
                return;
            }
        }
    }

    /** What the application has been told about one session. */
    static class Belief {
        final String number;
        boolean isConnected, isAcquired, isLost, believes;

        Belief(String number) {
            this.number = number;
        }

        synchronized void onState(ConnectionState state) {
            isConnected = state == ConnectionState.CONNECTED || state == ConnectionState.RECONNECTED;
            isLost |= state == ConnectionState.LOST;
            update();
        }

        /** Returns false if a session was lost during the wait, because the lock may have belonged to that one. */
        synchronized boolean onAcquired() {
            isAcquired = !isLost;
            update();
            return isAcquired;
        }

        synchronized void awaitLoss() throws InterruptedException {
            while (!isLost) {
                wait();
            }
        }

        private void update() {
            if (believes != (isAcquired && isConnected && !isLost)) {
                believes = !believes;
                report(number, believes ? "held" : "notice");
            }
            notifyAll();
        }
    }

    /** ZooKeeper's own provider shuffles the servers. The run must choose the one that a holder uses first. */
    static class HostsInOrder implements HostProvider {
        final List<InetSocketAddress> hosts;
        int attempts, failures;

        HostsInOrder(String connectString) {
            hosts = new ConnectStringParser(connectString).getServerAddresses();
        }

        public int size() {
            return hosts.size();
        }

        public InetSocketAddress next(long spinDelay) {
            if (failures++ >= hosts.size()) {
                failures = 1;
                try {
                    Thread.sleep(spinDelay);
                } catch (InterruptedException interrupted) {
                    Thread.currentThread().interrupt();
                }
            }
            InetSocketAddress host = hosts.get(attempts++ % hosts.size());
            return new InetSocketAddress(host.getHostString(), host.getPort());
        }

        public void onConnected() {
            failures = 0;
        }

        public boolean updateServerList(Collection<InetSocketAddress> servers, InetSocketAddress current) {
            return false;
        }
    }
}
