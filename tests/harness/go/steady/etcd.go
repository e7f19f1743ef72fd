package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"quorate/tests/harness/must"
)

type etcdClient struct{ *clientv3.Client }

func connectEtcd(address string) client {
	return etcdClient{must.Get(clientv3.New(clientv3.Config{Endpoints: []string{address}, Logger: zap.NewNop()}))}
}

func (c etcdClient) create(key string, value []byte) error { return c.put(key, value) }

func (c etcdClient) put(key string, value []byte) error {
	ctx, cancel := context.WithTimeout(context.Background(), writeTimeout)
	defer cancel()
	_, err := c.Put(ctx, key, string(value))
	return err
}

func (c etcdClient) exists(key string) (bool, error) {
	answer, err := c.Get(context.Background(), key, clientv3.WithSerializable())
	return err == nil && answer.Count > 0, err
}

func (c etcdClient) watch(key string, record *record) {
	answers := c.Watch(context.Background(), key, clientv3.WithCreatedNotify())
	<-answers
	go func() {
		seen := map[int]bool{}
		for answer := range answers {
			for _, event := range answer.Events {
				number := must.Get(strconv.Atoi(string(event.Kv.Value)))
				if seen[number] {
					record.lost("duplicate", fmt.Errorf("write %d of %s took effect twice", number, key))
				} else if int(event.Kv.Version) > len(seen)+1 {
					record.lostOnce("watch", fmt.Errorf("an event before version %d of %s is missing", event.Kv.Version, key))
				}
				seen[number] = true
				record.saw(key, number)
			}
		}
		record.lostOnce("watch", errors.New("the watch has ended"))
	}()
}

func (c etcdClient) hold(key string, record *record) {
	var lease *clientv3.LeaseGrantResponse
	untilSuccess(func() (err error) {
		if lease, err = c.Grant(context.Background(), int64(leaseTime.Seconds())); err == nil {
			_, err = c.Put(context.Background(), key, "", clientv3.WithLease(lease.ID))
		}
		return err
	})
	renewals := must.Get(c.KeepAlive(context.Background(), lease.ID))
	go func() {
		for range renewals {
		}
		record.lostOnce("lease", errors.New("the keep-alive has ended"))
	}()
}
