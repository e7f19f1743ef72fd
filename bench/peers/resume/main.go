// Watches that resume from an old revision with etcd's Go client, or the puts beside them.
//
//	resume -endpoint 127.0.0.1:2379 -watches 10000 -from 2 -key 'quiet/#/' -end 'quiet/#0'
//
// It connects, prints "ready" and waits for a line of input. Then it creates the watches. Once all have their events,
// or after 30 s, it prints how many lack some.
//
// Without -watches it makes 300 puts a second. For each line of input, it prints their p99 since the last line. This is
// a process of its own, because thousands of watches would delay the puts in the client.
package main

import (
	"bufio"
	"context"
	"flag"
	"fmt"
	"log"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	connections = 100
	putInterval = time.Second / 300
	timeout     = 30 * time.Second
)

var (
	endpoint = flag.String("endpoint", "127.0.0.1:2379", "host:port")
	watches  = flag.Int("watches", 0, "over all connections")
	from     = flag.Int64("from", 2, "the start revision")
	key      = flag.String("key", "", "of each watch; # stands for its number in six digits")
	end      = flag.String("end", "", "the end of its range, likewise; empty: a single key")
	events   = flag.Int("events", 1, "that each watch waits for")
)

var failedPuts, unfinishedWatches atomic.Int64

func connect(ctx context.Context) *clientv3.Client {
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{*endpoint}, Logger: zap.NewNop()})
	if err == nil {
		_, err = client.Get(ctx, "none")
	}
	if err != nil {
		log.Fatal(err)
	}
	return client
}

// putsDuring runs work, and returns the p99 of the puts that began meanwhile.
func putsDuring(ctx context.Context, client *clientv3.Client, work func()) time.Duration {
	done := make(chan struct{})
	go func() {
		work()
		close(done)
	}()
	var puts sync.WaitGroup
	var lock sync.Mutex
	var latencies []time.Duration
	for ticks := time.Tick(putInterval); ; {
		puts.Go(func() {
			began := time.Now()
			if _, err := client.Put(ctx, "other", "value"); err != nil {
				failedPuts.Add(1)
			}
			lock.Lock()
			defer lock.Unlock()
			latencies = append(latencies, time.Since(began))
		})
		select {
		case <-ticks:
		case <-done:
			puts.Wait()
			slices.Sort(latencies)
			return latencies[len(latencies)*99/100]
		}
	}
}

func watch(ctx context.Context, client *clientv3.Client, number int) {
	numbered := strings.NewReplacer("#", fmt.Sprintf("%06d", number))
	left := *events
	for response := range client.Watch(ctx, numbered.Replace(*key), clientv3.WithRange(numbered.Replace(*end)), clientv3.WithRev(*from)) {
		if left -= len(response.Events); left <= 0 {
			return
		}
	}
	unfinishedWatches.Add(1)
}

func reportPuts(input *bufio.Scanner) {
	client := connect(context.Background())
	fmt.Println("ready")
	for {
		var hasLine bool
		p99 := putsDuring(context.Background(), client, func() { hasLine = input.Scan() })
		if !hasLine {
			return
		}
		fmt.Printf("%.1f ms (%d failed)\n", p99.Seconds()*1000, failedPuts.Swap(0))
	}
}

func reportWatches(input *bufio.Scanner) {
	pool := make([]*clientv3.Client, min(connections, *watches))
	for i := range pool {
		pool[i] = connect(context.Background())
	}
	fmt.Println("ready")
	if !input.Scan() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	var all sync.WaitGroup
	for number := range *watches {
		all.Go(func() { watch(ctx, pool[number%len(pool)], number) })
	}
	all.Wait()
	fmt.Println(unfinishedWatches.Load())
}

func main() {
	flag.Parse()
	if *watches == 0 {
		reportPuts(bufio.NewScanner(os.Stdin))
	} else {
		reportWatches(bufio.NewScanner(os.Stdin))
	}
}
