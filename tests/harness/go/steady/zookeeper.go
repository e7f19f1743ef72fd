package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"strconv"
	"time"

	"github.com/go-zookeeper/zk"

	"quorate/tests/harness/must"
)

type zookeeperClient struct {
	*zk.Conn
	expired chan struct{}
}

func connectZookeeper(address string) client {
	expired := make(chan struct{}, 1)
	connection, _, err := zk.Connect([]string{address}, leaseTime, zk.WithLogger(log.New(io.Discard, "", 0)), zk.WithEventCallback(func(event zk.Event) {
		if event.State == zk.StateExpired && len(expired) == 0 {
			expired <- struct{}{}
		}
	}))
	must.Succeed(err)
	return zookeeperClient{connection, expired}
}

func (c zookeeperClient) create(key string, value []byte) error {
	_, err := c.Create(key, value, 0, zk.WorldACL(zk.PermAll))
	return err
}

func (c zookeeperClient) put(key string, value []byte) error {
	_, err := c.Set(key, value, -1)
	return err
}

func (c zookeeperClient) exists(key string) (bool, error) {
	exists, _, err := c.Exists(key)
	return exists, err
}

func (c zookeeperClient) ensure(key string, flags int32) {
	untilSuccess(func() error {
		if _, err := c.Create(key, []byte("0"), flags, zk.WorldACL(zk.PermAll)); !errors.Is(err, zk.ErrNodeExists) {
			return err
		}
		return nil
	})
}

func (c zookeeperClient) watch(key string, record *record) {
	c.ensure(key, 0)
	go func() {
		for {
			value, stat, events, err := c.GetW(key)
			if err != nil {
				time.Sleep(writeInterval)
				continue
			}
			number := must.Get(strconv.Atoi(string(value)))
			if int(stat.Version) > number {
				record.lostOnce("duplicate", fmt.Errorf("%s has version %d after write %d", key, stat.Version, number))
			}
			record.saw(key, number)
			if event := <-events; event.Type == zk.EventNotWatching {
				record.lostOnce("watch", event.Err)
			}
		}
	}()
}

func (c zookeeperClient) hold(key string, record *record) {
	c.ensure(key, zk.FlagEphemeral)
	go func() {
		<-c.expired
		record.lostOnce("lease", zk.ErrSessionExpired)
	}()
}
