package main

import (
	"context"
	"net"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
)

type etcdClient struct {
	link
	*etcd.Client
	lease etcd.LeaseID
}

var sortTargets = map[string]etcd.SortTarget{"key": etcd.SortByKey, "revision": etcd.SortByModRevision, "value": etcd.SortByValue}

// isLongRemoval is true if emptying a full store has outlasted the server's timeout, as it does on a busy machine.
// The removal must still take effect.
func isLongRemoval(err, symptom error) bool {
	isLong := wasFull.Load() && err == symptom
	if isLong {
		longRemovals.Add(1)
	}
	return isLong
}

func connectToEtcd(endpoint string) client {
	c := &etcdClient{}
	dialer := grpc.WithContextDialer(func(_ context.Context, address string) (net.Conn, error) { return c.dial(address) })
	var err error
	c.Client, err = etcd.New(etcd.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop(), DialOptions: []grpc.DialOption{dialer}})
	check("connect", err)
	c.count("/nothing") // the library connects at the first request
	return c
}

func (c *etcdClient) makeFolder(string) {}

func (c *etcdClient) own() {
	lease, err := c.Grant(c.Ctx(), int64(ttl.Seconds()))
	check("grant", err)
	c.lease = lease.ID
	renewals, err := c.KeepAlive(c.Ctx(), c.lease)
	check("renew", err)
	go func() {
		for range renewals {
		}
		require(c.isClosed.Load(), "a client lost its lease")
	}()
}

func (c *etcdClient) create(keys []string, valueBytes int) error {
	var puts []etcd.Op
	for _, key := range keys {
		puts = append(puts, etcd.OpPut(key, string(value(valueBytes)), etcd.WithLease(c.lease)))
	}
	_, err := c.Txn(c.Ctx()).Then(puts...).Commit()
	return err
}

func (c *etcdClient) put(key string, valueBytes int) {
	_, err := c.Put(c.Ctx(), key, string(value(valueBytes)))
	check("put", err)
}

func (c *etcdClient) read(key string, options ...etcd.OpOption) *etcd.GetResponse {
	response, err := c.Get(c.Ctx(), key, options...)
	check("range", err)
	return response
}

func (c *etcdClient) get(key string) { require(len(c.read(key).Kvs) == 1, "%s is missing", key) }

func (c *etcdClient) count(path string) int {
	return int(c.read(path+"/", etcd.WithPrefix(), etcd.WithCountOnly()).Count)
}

func (c *etcdClient) list(path string, s step) (count int) {
	options := []etcd.OpOption{etcd.WithRange(path + "0"), etcd.WithLimit(int64(s.Page))}
	if s.KeysOnly {
		options = append(options, etcd.WithKeysOnly())
	}
	if s.Sort != "" {
		options = append(options, etcd.WithSort(sortTargets[s.Sort], etcd.SortDescend))
	}
	for from := path + "/"; ; noteProgress() {
		page := c.read(from, options...)
		count += len(page.Kvs)
		if !page.More {
			return count
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

func prefixOptions(s step) []etcd.OpOption {
	if s.PrevKV {
		return []etcd.OpOption{etcd.WithPrefix(), etcd.WithPrevKV()}
	}
	return []etcd.OpOption{etcd.WithPrefix()}
}

func (c *etcdClient) watch(path string, _ []string, s step, onEvents func(int)) {
	responses := c.Watch(c.Ctx(), path+"/", append(prefixOptions(s), etcd.WithCreatedNotify())...)
	first := <-responses
	check("watch", first.Err())
	go func() {
		for response := range responses {
			require(response.Err() == nil || c.isClosed.Load(), "watch: %v", response.Err())
			for _, event := range response.Events {
				require(!s.PrevKV || event.IsCreate() || event.PrevKv != nil, "an event lacks its previous value")
			}
			onEvents(len(response.Events))
		}
		require(c.isClosed.Load(), "a watch has ended")
	}()
}

func (c *etcdClient) remove(path string, keys []string, s step) {
	response, err := c.Delete(c.Ctx(), path+"/", prefixOptions(s)...)
	if isLongRemoval(err, rpctypes.ErrTimeout) {
		return
	}
	check("delete", err)
	require(int(response.Deleted) == len(keys), "deleted %d of %d keys", response.Deleted, len(keys))
	require(!s.PrevKV || len(response.PrevKvs) == len(keys), "got %d of %d previous values", len(response.PrevKvs), len(keys))
}

// compact follows etcd's recipe for a full store.
func (c *etcdClient) compact(endpoints []string) {
	_, err := c.Compact(c.Ctx(), c.read("/nothing").Header.Revision, etcd.WithCompactPhysical())
	check("compact", err)
	for _, endpoint := range endpoints {
		c.socket.Store(nil) // the library opens another connection for this call
		_, err = c.Defragment(c.Ctx(), endpoint)
		check("defragment", err)
	}
	_, err = c.AlarmDisarm(c.Ctx(), &etcd.AlarmMember{})
	check("disarm", err)
}

func (c *etcdClient) close() {
	c.isClosed.Store(true)
	if c.lease != etcd.NoLease {
		// The library repeats a revocation after a timeout, and then finds no lease.
		if _, err := c.Revoke(c.Ctx(), c.lease); !isLongRemoval(err, rpctypes.ErrLeaseNotFound) {
			check("revoke", err)
		}
	}
	c.Close()
}

func (c *etcdClient) abandon() {
	c.lease = etcd.NoLease
	c.close()
}
