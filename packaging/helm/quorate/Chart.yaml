apiVersion: v2
name: quorate
description: A replacement for etcd and ZooKeeper, and a sharded store for TiKV clients
type: application
version: 0.8.0
appVersion: 0.8.0
kubeVersion: ">=1.25.0-0"
keywords: [etcd, zookeeper, tikv, raft]
