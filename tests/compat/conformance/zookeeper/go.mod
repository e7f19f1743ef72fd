module quorate/tests/conformance/zookeeper

go 1.27.0

tool github.com/go-zookeeper/zk

require github.com/go-zookeeper/zk v1.0.4 // indirect
