// A calm client that notices what was lost, for tests that restart servers. It ends when its standard input ends.
//
// No call may fail, except those that the library repeats by itself.
package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	writers      = 4
	writePause   = 50 * time.Millisecond
	callTime     = 30 * time.Second
	keptLeaseTTL = 10 // seconds
)

func valueOf(key string, number int) string { return fmt.Sprintf("%s.%d", key, number) }

// write puts the values KEY.1, KEY.2, ... to a key that nobody else writes. Each put demands that the acknowledged value
// before it is still there. Returns how many values it has sent.
func write(client *clientv3.Client, key string, ended <-chan struct{}) int {
	unchanged := clientv3.Compare(clientv3.CreateRevision(key), "=", 0)
	for number := 1; ; number++ {
		ctx, cancel := context.WithTimeout(context.Background(), callTime)
		answer, err := client.Txn(ctx).If(unchanged).Then(clientv3.OpPut(key, valueOf(key, number))).Commit()
		cancel()
		if err == nil && !answer.Succeeded {
			err = errors.New("the acknowledged value before it is lost")
		}
		if err != nil {
			fail("put "+valueOf(key, number), err)
			return number
		}
		count("put", 1)
		unchanged = clientv3.Compare(clientv3.Value(key), "=", valueOf(key, number))
		select {
		case <-ended:
			return number
		case <-time.After(writePause):
		}
	}
}

// follow takes the events of all keys until it has got every written value. It must get each one once, in order. A nil map
// ends it at once.
func follow(watch clientv3.WatchChan, written <-chan map[string]int) {
	seen := map[string]int{}
	var expected map[string]int
	var late <-chan time.Time
	for {
		select {
		case answer, isOpen := <-watch:
			if err := answer.Err(); err != nil || !isOpen {
				fail("watch", fmt.Errorf("ended: %v", err))
				return
			}
			for _, event := range answer.Events {
				key, value := string(event.Kv.Key), string(event.Kv.Value)
				seen[key]++
				if value != valueOf(key, seen[key]) {
					fail("watch", fmt.Errorf("got %s where %s was the next", value, valueOf(key, seen[key])))
					return
				}
				count("event", 1)
			}
		case expected = <-written:
			if expected == nil {
				return
			}
			late = time.After(callTime)
		case <-late:
			fail("watch", fmt.Errorf("got %v of %v", seen, expected))
			return
		}
		if expected != nil && hasAll(seen, expected) {
			return
		}
	}
}

func hasAll(seen, expected map[string]int) bool {
	for key, number := range expected {
		if seen[key] < number {
			return false
		}
	}
	return true
}

// keepLease renews one lease, which must not expire.
func keepLease(ctx context.Context, client *clientv3.Client) {
	lease, err := client.Grant(ctx, keptLeaseTTL)
	if err != nil {
		fail("grant", err)
		return
	}
	renewals, err := client.KeepAlive(ctx, lease.ID)
	if err != nil {
		fail("renewal", err)
		return
	}
	for range renewals {
		count("renewal", 1)
	}
	if ctx.Err() == nil {
		fail("renewal", errors.New("the lease expired or its stream ended"))
	}
}

// careful returns how many values it has sent for each key.
func careful(client *clientv3.Client) map[string]int {
	ended := make(chan struct{})
	go func() {
		io.Copy(io.Discard, os.Stdin)
		close(ended)
	}()
	ctx, cancel := context.WithCancel(context.Background())
	all.Add(2)
	go func() {
		defer all.Done()
		keepLease(ctx, client)
	}()
	allWritten := make(chan map[string]int, 1)
	go func() {
		defer all.Done()
		follow(client.Watch(context.Background(), "go/", clientv3.WithPrefix(), clientv3.WithRev(1)), allWritten)
	}()

	written := map[string]int{}
	var writing sync.WaitGroup
	for i := 0; i < writers; i++ {
		key := fmt.Sprintf("go/%d", i)
		writing.Add(1)
		go func() {
			defer writing.Done()
			number := write(client, key, ended)
			mutex.Lock()
			written[key] = number
			mutex.Unlock()
		}()
	}
	writing.Wait()
	cancel()
	mutex.Lock()
	if len(failed) == 0 {
		allWritten <- written
	} else {
		allWritten <- nil // a value may be missing whose put failed
	}
	mutex.Unlock()
	all.Wait()
	return written
}
