// etcd's own Go client at its highest rate: `full_speed ENDPOINTS SECONDS`.
//
// One client for the usual loops; a second one that creates 20,000 watchers as fast as it can, again and again; a third
// one that renews 5,000 leases at once; a fourth one, on the last endpoint only, whose puts time out when that server
// stands still. Prints what it counted as one line of JSON.
//
// `full_speed ENDPOINTS careful` is another client: see careful.go.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	loops         = 16 // of each kind
	watchers      = 20000
	creators      = 200 // concurrent; the client queues their requests
	leases        = 5000
	leaseSeconds  = 60
	impatient     = 250
	patience      = 200 * time.Millisecond
	betweenRounds = 10 * time.Second
)

var (
	mutex  sync.Mutex
	calls  = map[string]int{}
	failed = map[string]int{}
	end    time.Time
	all    sync.WaitGroup
)

func count(kind string, number int) {
	mutex.Lock()
	calls[kind] += number
	mutex.Unlock()
}

func fail(kind string, err error) {
	mutex.Lock()
	failed[kind+": "+err.Error()]++
	mutex.Unlock()
}

func isOver() bool { return !time.Now().Before(end) }

func connect(endpoints []string) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: endpoints, DialTimeout: 10 * time.Second, Logger: zap.NewNop()})
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	return client
}

func loop(kind string, call func() error) {
	all.Add(1)
	go func() {
		defer all.Done()
		done := 0
		for ; !isOver(); done++ {
			if err := call(); err != nil {
				fail(kind, err)
			}
		}
		count(kind, done)
	}()
}

func usual(client *clientv3.Client) {
	ctx := context.Background()
	for i := 0; i < loops; i++ {
		key := fmt.Sprintf("go/%d", i)
		loop("get", func() error { _, err := client.Get(ctx, key); return err })
		loop("put", func() error { _, err := client.Put(ctx, key, "value"); return err })
		loop("txn", func() error {
			_, err := client.Txn(ctx).If(clientv3.Compare(clientv3.Version(key), ">", -1)).
				Then(clientv3.OpPut(key, ""), clientv3.OpGet(key)).Commit()
			return err
		})
	}
	all.Add(1)
	go func() {
		defer all.Done()
		stop, cancel := context.WithDeadline(ctx, end)
		defer cancel()
		for answer := range client.Watch(stop, "go/", clientv3.WithPrefix()) {
			if err := answer.Err(); err != nil {
				fail("watch", err)
			}
			count("event", len(answer.Events))
		}
	}()
}

func createWatchers(client *clientv3.Client) {
	defer all.Done()
	for !isOver() {
		round, cancel := context.WithCancel(context.Background())
		var creating sync.WaitGroup
		began := time.Now()
		for i := 0; i < creators; i++ {
			creating.Add(1)
			go func() {
				defer creating.Done()
				for k := i; k < watchers && !isOver(); k += creators {
					if client.Watch(round, fmt.Sprintf("quiet/%d", k)) == nil {
						fail("watcher", errors.New("no channel"))
					}
					count("watcher", 1)
				}
			}()
		}
		creating.Wait()
		fmt.Fprintf(os.Stderr, "go: watchers created in %v\n", time.Since(began).Round(time.Millisecond))
		time.Sleep(min(betweenRounds, max(0, time.Until(end))))
		cancel()
	}
}

func keepLeases(client *clientv3.Client) {
	defer all.Done()
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var granting sync.WaitGroup
	for i := 0; i < 50; i++ {
		granting.Add(1)
		go func() {
			defer granting.Done()
			for k := i; k < leases && !isOver(); k += 50 {
				lease, err := client.Grant(ctx, leaseSeconds)
				if err != nil {
					fail("grant", err)
					continue
				}
				renewals, err := client.KeepAlive(ctx, lease.ID)
				if err != nil {
					fail("renewal", err)
					continue
				}
				all.Add(1)
				go func() {
					defer all.Done()
					for {
						select {
						case _, ok := <-renewals:
							if !ok && isOver() {
								return // cancelled
							}
							if !ok {
								fail("renewal", errors.New("the lease expired or its stream ended"))
								return
							}
							count("renewal", 1)
						case <-time.After(time.Until(end)):
							return
						}
					}
				}()
			}
		}()
	}
	granting.Wait()
	time.Sleep(max(0, time.Until(end)))
}

// Time-outs are expected here, and so are refusals of puts that would miss their deadline. Both are counted; anything else would
// mean that the connection was cut.
func beImpatient(client *clientv3.Client) {
	for i := 0; i < impatient; i++ {
		key := fmt.Sprintf("impatient/%d", i)
		loop("impatient put", func() error {
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			_, err := client.Put(ctx, key, "")
			if errors.Is(err, context.DeadlineExceeded) || status.Code(err) == codes.DeadlineExceeded {
				count("timed out", 1)
				return nil
			}
			time.Sleep(patience / 3)
			if errors.Is(err, rpctypes.ErrTooManyRequests) {
				count("refused as too late", 1)
				return nil
			}
			return err
		})
	}
}

func report(written map[string]int) {
	line, _ := json.Marshal(map[string]any{"calls": calls, "errors": failed, "written": written})
	fmt.Println(string(line))
}

func main() {
	endpoints := strings.Split(os.Args[1], ",")
	if os.Args[2] == "careful" {
		report(careful(connect(endpoints)))
		return
	}
	seconds, err := strconv.Atoi(os.Args[2])
	if err != nil {
		panic(err)
	}
	end = time.Now().Add(time.Duration(seconds) * time.Second)
	usual(connect(endpoints))
	all.Add(2)
	go createWatchers(connect(endpoints))
	go keepLeases(connect(endpoints))
	beImpatient(connect(endpoints[len(endpoints)-1:]))
	all.Wait()
	report(nil)
}
