package main

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// compactPeriodically compacts up to the revision of one period ago, as Kubernetes' API server does. It never returns.
func compactPeriodically(client *clientv3.Client, failed *atomic.Int64) {
	var previous, compacted int64
	for range time.Tick(*compactEvery) {
		answer, err := client.Get(context.Background(), "revision")
		if err == nil && previous > compacted {
			_, err = client.Compact(context.Background(), previous)
			compacted = previous
		}
		if err != nil {
			failed.Add(1)
			continue
		}
		previous = answer.Header.Revision
	}
}

// watchAllKeys starts -watchers watchers of all keys with previous values, as each API server of Kubernetes has.
// It returns the number of events that they have received together.
func watchAllKeys(pool []*clientv3.Client) *atomic.Int64 {
	var events atomic.Int64
	for watcher := range *watchers {
		channel := pool[watcher%len(pool)].Watch(context.Background(), "", clientv3.WithPrefix(), clientv3.WithPrevKV(),
			clientv3.WithCreatedNotify())
		<-channel
		go func() {
			for answer := range channel {
				exitOn(answer.Err())
				events.Add(int64(len(answer.Events)))
			}
			exitOn(fmt.Errorf("watcher %d was closed", watcher))
		}()
	}
	return &events
}
