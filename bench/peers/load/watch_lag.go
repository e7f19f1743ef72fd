package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	lagPrefixes = 20
	lagKeys     = 50 // of each prefix
	lagWriters  = 50
)

// watchLag lets writers put at full speed or at -rate, while -clients watchers of one stream get the events with previous values.
// A value begins with the time of its put. The latencies are those of the events, and the rate is that of the puts.
func watchLag(client *clientv3.Client) {
	began := time.Now()
	var puts [lagPrefixes]atomic.Int64
	late := make([][]time.Duration, *clients)
	seen := make([]atomic.Int64, *clients)
	for watcher := range late {
		channel := client.Watch(context.Background(), fmt.Sprintf("/%d/", watcher%lagPrefixes), clientv3.WithPrefix(),
			clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
		<-channel
		go func() {
			for answer := range channel {
				now := time.Since(began)
				for _, event := range answer.Events {
					late[watcher] = append(late[watcher], now-time.Duration(binary.BigEndian.Uint64(event.Kv.Value)))
				}
				seen[watcher].Add(int64(len(answer.Events)))
			}
		}()
	}
	var left atomic.Int64
	left.Store(*total)
	var writers sync.WaitGroup
	firstPut := time.Now()
	turns := pace()
	for writer := 0; writer < lagWriters; writer++ {
		writers.Go(func() {
			random := rand.New(rand.NewSource(*seed + int64(writer)))
			value := make([]byte, *valueSize)
			for left.Add(-1) >= 0 {
				due := time.Now()
				if turns != nil {
					due = <-turns
				}
				prefix := random.Intn(lagPrefixes)
				key := fmt.Sprintf("/%d/%d", prefix, random.Intn(lagKeys))
				binary.BigEndian.PutUint64(value, uint64(due.Sub(began)))
				if _, err := client.Put(context.Background(), key, string(value)); err != nil {
					fmt.Fprintln(os.Stderr, err)
					os.Exit(1)
				}
				puts[prefix].Add(1)
			}
		})
	}
	writers.Wait()
	elapsed := time.Since(firstPut)
	for watcher := range seen {
		for seen[watcher].Load() < puts[watcher%lagPrefixes].Load() {
			time.Sleep(time.Millisecond)
		}
	}
	report(*total, slices.Concat(late...), elapsed, 0)
}
