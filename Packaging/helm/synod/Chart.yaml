apiVersion: v2
name: synod
description: A coordination server that serves the etcd, ZooKeeper, Consul and Chubby APIs
type: application
version: 0.6.0
appVersion: 0.6.0
kubeVersion: ">=1.25.0-0"
keywords: [etcd, zookeeper, consul, chubby, coordination]
