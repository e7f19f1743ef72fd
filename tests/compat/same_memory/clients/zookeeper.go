package main

import (
	"io"
	"log"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/go-zookeeper/zk"
)

type zookeeperClient struct {
	link
	*zk.Conn
	createFlags int32
	onEvents    atomic.Pointer[func(int)]
}

var openACL = zk.WorldACL(zk.PermAll)

func connectToZookeeper(endpoint string) client {
	c := &zookeeperClient{}
	dialer := zk.WithDialer(func(_, address string, _ time.Duration) (net.Conn, error) { return c.dial(address) })
	var err error
	c.Conn, _, err = zk.Connect([]string{endpoint}, ttl, dialer, zk.WithEventCallback(c.handleEvent), zk.WithLogger(log.New(io.Discard, "", 0)))
	check("connect", err)
	c.count("/") // waits for the session, and for the member to catch up
	return c
}

func (c *zookeeperClient) handleEvent(event zk.Event) {
	switch event.Type {
	case zk.EventSession:
		require(event.State != zk.StateDisconnected || c.isClosed.Load(), "a client lost its connection")
	case zk.EventNodeDataChanged, zk.EventNodeDeleted:
		(*c.onEvents.Load())(1)
	}
}

func (c *zookeeperClient) makeFolder(path string) {
	if _, err := c.Create(path, nil, 0, openACL); err != zk.ErrNodeExists {
		check("create", err)
	}
}

func (c *zookeeperClient) own() { c.createFlags = zk.FlagEphemeral }

func (c *zookeeperClient) create(keys []string, valueBytes int) error {
	var creates []any
	for _, key := range keys {
		creates = append(creates, &zk.CreateRequest{Path: key, Data: value(valueBytes), Acl: openACL, Flags: c.createFlags})
	}
	_, err := c.Multi(creates...)
	return err
}

func (c *zookeeperClient) put(key string, valueBytes int) {
	_, err := c.Set(key, value(valueBytes), -1)
	check("set", err)
}

func (c *zookeeperClient) get(key string) {
	_, _, err := c.Get(key)
	check("get", err)
}

func (c *zookeeperClient) count(path string) int {
	_, err := c.Sync(path)
	check("sync", err)
	_, stat, err := c.Exists(path)
	check("exists", err)
	return int(stat.NumChildren)
}

func (c *zookeeperClient) list(path string, _ step) int {
	children, _, err := c.Children(path)
	check("list", err)
	return len(children)
}

func (c *zookeeperClient) watch(_ string, keys []string, _ step, onEvents func(int)) {
	c.onEvents.Store(&onEvents)
	inParallel(len(keys), 64, func(i int) {
		_, _, _, err := c.ExistsW(keys[i])
		check("watch", err)
	})
}

// remove deletes in batches, as `deleteall` of ZooKeeper's shell does.
func (c *zookeeperClient) remove(_ string, keys []string, _ step) {
	batches := slices.Collect(slices.Chunk(keys, 500))
	inParallel(len(batches), 10, func(i int) {
		var deletes []any
		for _, key := range batches[i] {
			deletes = append(deletes, &zk.DeleteRequest{Path: key, Version: -1})
		}
		_, err := c.Multi(deletes...)
		check("delete", err)
	})
}

func (c *zookeeperClient) close() {
	c.isClosed.Store(true)
	c.Close()
}

func (c *zookeeperClient) abandon() {
	c.isClosed.Store(true)
	c.socket.Load().Close()
	c.Close()
}
