package main

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
)

const (
	pageSize       = 10_000
	progressPeriod = 100 * time.Millisecond
)

// A progress request applies to the stream that has the same metadata.
var watchContext = clientv3.WithRequireLeader(context.Background())

// A cacher is one API server's client and watch for one resource.
type cacher struct {
	prefix string
	client *kubernetes.Client
	ledger *ledger
}

func (c *cacher) exitOn(err error) {
	if err != nil {
		exitOn(fmt.Errorf("%s: %w", c.prefix, err))
	}
}

func (c *cacher) get(key string) (response kubernetes.GetResponse) {
	retry(func(ctx context.Context) (err error) {
		response, err = c.client.Kubernetes.Get(ctx, key, kubernetes.GetOptions{})
		return err
	})
	return response
}

func (c *cacher) storeRevision() int64 { return c.get(c.prefix).Revision }

// watch never returns. If a member cancels the watch, it resumes where it was, so that each event can still be checked.
func (c *cacher) watch(after int64) {
	for {
		for response := range c.client.Watch(watchContext, c.prefix, clientv3.WithPrefix(), clientv3.WithRev(after+1),
			clientv3.WithPrevKV(), clientv3.WithProgressNotify()) {
			if response.CompactRevision != 0 {
				c.exitOn(fmt.Errorf("the watch fell behind the compaction at revision %d", response.CompactRevision))
			}
			if response.Err() != nil {
				measured.addError(fmt.Errorf("watch: %w", response.Err()))
				continue
			}
			c.exitOn(c.ledger.receive(response, time.Now()))
		}
		after = max(after, c.ledger.reached())
		time.Sleep(progressPeriod)
	}
}

// waitUntilFresh does what a consistent list from the cache does. It returns how long it has waited for the watch.
func (c *cacher) waitUntilFresh() time.Duration {
	revision, began := c.storeRevision(), time.Now()
	var requested time.Time
	for c.ledger.reached() < revision {
		if time.Since(requested) >= progressPeriod {
			requested = time.Now()
			_ = c.client.RequestProgress(watchContext) // watch() counts the errors of the stream
		}
		time.Sleep(progressPeriod / 20)
	}
	return time.Since(began)
}

// list reads all objects at one revision, in pages.
func (c *cacher) list() error {
	options := kubernetes.ListOptions{Limit: pageSize}
	var remaining int64
	for {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		page, err := c.client.Kubernetes.List(ctx, c.prefix, options)
		cancel()
		if err != nil {
			return err
		}
		if options.Revision == 0 {
			options.Revision, remaining = page.Revision, page.Count
		}
		if page.Count != remaining || int64(len(page.Kvs)) != min(remaining, pageSize) {
			c.exitOn(fmt.Errorf("a page has %d of %d objects, but %d remain", len(page.Kvs), page.Count, remaining))
		}
		remaining -= int64(len(page.Kvs))
		if remaining == 0 {
			return nil
		}
		options.Continue = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}
