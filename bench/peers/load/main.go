// A load of etcd's own kind: its Go client, a number of connections and of concurrent clients on each.
//
//	load -endpoints 127.0.0.1:2379 -connections 100 -clients 1000 -kind put -total 100000
//
// Kinds: put, range (linearizable), serializable, watch (one key, -clients watchers on -connections streams, events
// per second), watch-raw (the same, received by a reader that decodes nothing), watch-lag (how late the events are for
// -clients watchers of one stream that cannot keep up). Prints one line of key=value pairs: operations, seconds, rate,
// p50, p99, p999 and worst in microseconds, errors. With -interval, such a line for each interval precedes it.
// With -rate, a latency counts from the time when the operation was due, so that a stall counts for all that it delays.
// The kind put-open has other figures: see open_loop.go.
package main

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	endpoints   = flag.String("endpoints", "127.0.0.1:2379", "comma-separated host:port; with https:// before it, over TLS")
	connections = flag.Int("connections", 1, "gRPC connections")
	clients     = flag.Int("clients", 1, "concurrent clients over all connections")
	kind        = flag.String("kind", "put", "put, put-open, range, serializable, watch, watch-raw or watch-lag")
	total       = flag.Int64("total", 10000, "operations; for watch: puts of the watched key")
	valueSize   = flag.Int("value", 256, "bytes of a value")
	keySpace    = flag.Int64("keys", 0, "distinct keys; 0: every key is new and random")
	rate        = flag.Int64("rate", 0, "operations a second of all clients, evenly spaced; 0: as many as possible")
	seed        = flag.Int64("seed", 1, "of keys and values")
	certFile    = flag.String("cert", "", "the client's certificate, for TLS")
	keyFile     = flag.String("key", "", "its key")

	content  = flag.String("content", "constant", "of values: constant or random (incompressible)")
	timeout  = flag.Duration("timeout", 10*time.Second, "of each operation")
	interval = flag.Duration("interval", 0, "also report the operations that ended in each interval of this length")
)

func main() {
	flag.Parse()
	pool := connect()
	switch *kind {
	case "put-open":
		openLoop()
	case "watch":
		watch(pool)
	case "watch-raw":
		watchRaw(pool)
	case "watch-lag":
		watchLag(pool[0])
	default:
		operate(pool)
	}
}

func connect() []*clientv3.Client {
	pool := make([]*clientv3.Client, *connections)
	all := strings.Split(*endpoints, ",")
	for i := range pool {
		config := clientv3.Config{Endpoints: []string{all[i%len(all)]}, DialTimeout: 5 * time.Second}
		if strings.HasPrefix(config.Endpoints[0], "https://") {
			config.TLS = &tls.Config{InsecureSkipVerify: true} // the certificate was made for this run
			if *certFile != "" {
				pair, err := tls.LoadX509KeyPair(*certFile, *keyFile)
				if err != nil {
					fmt.Fprintln(os.Stderr, "-cert, -key:", err)
					os.Exit(1)
				}
				config.TLS.Certificates = []tls.Certificate{pair}
			}
		}
		client, err := clientv3.New(config)
		if err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		pool[i] = client
	}
	return pool
}

func key(random *rand.Rand) string {
	number := random.Int63()
	if *keySpace > 0 {
		number %= *keySpace
	}
	var bytes [8]byte
	binary.BigEndian.PutUint64(bytes[:], uint64(number))
	return string(bytes[:])
}

func one(client *clientv3.Client, random *rand.Rand, value func() string) error {
	ctx, cancel := context.WithTimeout(context.Background(), *timeout)
	defer cancel()
	var err error
	switch *kind {
	case "put":
		_, err = client.Put(ctx, key(random), value())
	case "range":
		_, err = client.Get(ctx, key(random))
	case "serializable":
		_, err = client.Get(ctx, key(random), clientv3.WithSerializable())
	default:
		fmt.Fprintln(os.Stderr, "unknown -kind", *kind)
		os.Exit(2)
	}
	return err
}

// pace returns a channel that yields the time when each operation is due, or nil without -rate.
func pace() <-chan time.Time {
	if *rate == 0 {
		return nil
	}
	turns := make(chan time.Time)
	go func() {
		began := time.Now()
		for i := int64(0); i < *total; i++ {
			due := began.Add(time.Duration(i) * time.Second / time.Duration(*rate))
			// time.Sleep rounds up to a millisecond, which would send the operations in bursts.
			for wait := time.Until(due); wait > 0; wait = time.Until(due) {
				span := syscall.NsecToTimespec(int64(wait))
				_ = syscall.Nanosleep(&span, nil) // a signal ends it early
			}
			turns <- due
			runtime.Gosched()
		}
	}()
	return turns
}

func operate(pool []*clientv3.Client) {
	var left, failed atomic.Int64
	left.Store(*total)
	took := latencies{all: make([]time.Duration, 0, min(*total, 10_000_000)), intervalBegan: time.Now()}
	var group sync.WaitGroup
	turns := pace()
	began := time.Now()
	for worker := range *clients {
		group.Go(func() {
			random := rand.New(rand.NewSource(*seed + int64(worker)))
			value := valueSource(random)
			for left.Add(-1) >= 0 {
				start := time.Now()
				if turns != nil {
					start = <-turns
				}
				if one(pool[worker%len(pool)], random, value) != nil {
					failed.Add(1)
				}
				took.add(time.Since(start), failed.Load())
			}
		})
	}
	group.Wait()
	elapsed := time.Since(began)
	last, lastLength := took.all[took.reported:], began.Add(elapsed).Sub(took.intervalBegan)
	if *interval > 0 && len(last) > 0 && lastLength > *interval/2 {
		report(int64(len(last)), last, lastLength, failed.Load())
	}
	report(*total, took.all, elapsed, failed.Load())
}

// latencies collects those of all clients, and reports each -interval.
type latencies struct {
	sync.Mutex
	all           []time.Duration
	reported      int // so many of them belong to earlier intervals
	intervalBegan time.Time
}

func (l *latencies) add(took time.Duration, failed int64) {
	l.Lock()
	l.all = append(l.all, took)
	latest, elapsed := l.all[l.reported:], time.Since(l.intervalBegan)
	isOver := *interval > 0 && elapsed >= *interval
	if isOver {
		l.reported, l.intervalBegan = len(l.all), time.Now()
	}
	l.Unlock()
	if isOver { // without the lock, so that the other clients do not wait for the sorting
		report(int64(len(latest)), latest, elapsed, failed)
	}
}

func report(operations int64, took []time.Duration, elapsed time.Duration, failed int64) {
	all := slices.Sorted(slices.Values(took))
	at := func(per float64) int64 { return all[int(per*float64(len(all)-1))].Microseconds() }
	fmt.Printf("operations=%d seconds=%.3f rate=%.0f p50=%d p99=%d p999=%d worst=%d errors=%d\n", operations,
		elapsed.Seconds(), float64(operations)/elapsed.Seconds(), at(0.5), at(0.99), at(0.999), at(1), failed)
}

// watch counts the events that all watchers of one key receive while it is put -total times.
func watch(pool []*clientv3.Client) {
	const watched = "watched"
	var events atomic.Int64
	var ready, done sync.WaitGroup
	want := *total
	for watcher := 0; watcher < *clients; watcher++ {
		ready.Add(1)
		done.Add(1)
		channel := pool[watcher%len(pool)].Watch(context.Background(), watched, clientv3.WithCreatedNotify())
		go func() {
			defer done.Done()
			seen := int64(0)
			for answer := range channel {
				if answer.Created {
					ready.Done()
				}
				seen += int64(len(answer.Events))
				events.Add(int64(len(answer.Events)))
				if seen >= want {
					return
				}
			}
		}()
	}
	ready.Wait()
	began := time.Now()
	for i := int64(0); i < want; i++ {
		if _, err := pool[0].Put(context.Background(), watched, fmt.Sprint(i)); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
	}
	done.Wait()
	elapsed := time.Since(began)
	fmt.Printf("operations=%d seconds=%.3f rate=%.0f errors=0\n", events.Load(), elapsed.Seconds(),
		float64(events.Load())/elapsed.Seconds())
}
