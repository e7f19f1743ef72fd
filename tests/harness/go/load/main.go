// Puts or transactions on random keys with client-go, for the benchmarks. A key is a number of 8 bytes, most significant first.
//
//	load -pd 127.0.0.1:2479 -clients 300 -total 100000
//
// Without -total it ends when its input is closed. Prints one line of key=value pairs: operations, seconds, rate,
// p50, p99 and worst in microseconds, errors. These times are without the wait for timestamps, whose median is `timestamps`.
package main

import (
	"bufio"
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"io"
	"log"
	"math"
	"math/rand/v2"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"quorate/tests/harness/connect"
)

var (
	addresses = flag.String("pd", "127.0.0.1:2479", "comma-separated host:port")
	kind      = flag.String("operation", "put", "put is raw. Transactions: one-phase, two-phase, two-halves and async-halves (two writes), get, scan, leader-get, replica-get, stale-get")
	first     = flag.Uint64("first", 0, "the lowest key")
	keys      = flag.Uint64("keys", math.MaxUint64, "how many keys there are")
	clients   = flag.Int("clients", 1, "concurrent clients")
	total     = flag.Int64("total", math.MaxInt64, "puts")
	valueSize = flag.Int("value", 256, "bytes of a value; they are random, so they cannot be compressed")
	pause     = flag.Duration("pause", 0, "of each client after each put")
	timeout   = flag.Duration("timeout", 30*time.Second, "of one put")
	trace     = flag.String("trace", "", "a file for a line for each put: its key, its start and end in Unix nanoseconds, and its error")
	serves    = flag.Bool("serve", false, "take the keys from another program (serve.go)")
	digest    = flag.String("digest", "", "raw or txn: write nothing, and print the size and a hash of that key space")
	caFile    = flag.String("ca", "", "the certificate authority, for TLS")
	certFile  = flag.String("cert", "", "the client's certificate")
	keyFile   = flag.String("key", "", "its key")
)

type put struct {
	key        uint64
	began      time.Time
	took       time.Duration // without `timestamps`
	timestamps time.Duration
	err        error
}

var left, failed atomic.Int64

func main() {
	flag.Parse()
	connect.UseTLS(*caFile, *certFile, *keyFile)
	if *digest != "" {
		printDigest(*digest)
		return
	}
	operate := operationNamed(*kind)
	if *serves {
		serve(operate)
		return
	}
	left.Store(*total)
	if *total == math.MaxInt64 {
		go func() {
			io.Copy(io.Discard, os.Stdin)
			left.Store(0)
		}()
	}
	puts := make([][]put, *clients)
	var group sync.WaitGroup
	began := time.Now()
	for number := range puts {
		group.Go(func() { puts[number] = work(operate) })
	}
	group.Wait()
	elapsed := time.Since(began)
	all := slices.Concat(puts...)
	if *trace != "" {
		writeTrace(all)
	}
	report(all, elapsed)
}

func work(operate operation) (puts []put) {
	var seed [32]byte
	binary.BigEndian.PutUint64(seed[:], rand.Uint64())
	random := rand.NewChaCha8(seed)
	for left.Add(-1) >= 0 {
		value := make([]byte, *valueSize)
		random.Read(value)
		key, began := *first+rand.Uint64N(*keys), time.Now()
		ctx, cancel := context.WithTimeout(context.Background(), *timeout)
		timestamps, err := operate(ctx, key, value)
		cancel()
		puts = append(puts, put{key, began, time.Since(began) - timestamps, timestamps, err})
		if err != nil && failed.Add(1) == 1 {
			log.Print(err)
		}
		time.Sleep(*pause)
	}
	return puts
}

func writeTrace(puts []put) {
	file, err := os.Create(*trace)
	if err != nil {
		log.Fatal(err)
	}
	defer file.Close()
	out := bufio.NewWriter(file)
	defer out.Flush()
	for _, one := range puts {
		fmt.Fprint(out, one.key, one.began.UnixNano(), one.began.Add(one.took).UnixNano())
		if one.err != nil {
			fmt.Fprintf(out, " %q", one.err.Error())
		}
		fmt.Fprintln(out)
	}
}

func report(puts []put, elapsed time.Duration) {
	if len(puts) == 0 {
		log.Fatal("no put was made")
	}
	slices.SortFunc(puts, func(a, b put) int { return int(a.timestamps - b.timestamps) })
	timestamps := puts[len(puts)/2].timestamps.Microseconds()
	slices.SortFunc(puts, func(a, b put) int { return int(a.took - b.took) })
	at := func(share float64) int64 { return puts[int(share*float64(len(puts)-1))].took.Microseconds() }
	fmt.Printf("operations=%d seconds=%.3f rate=%.0f p50=%d p99=%d worst=%d timestamps=%d errors=%d\n", len(puts), elapsed.Seconds(),
		float64(len(puts))/elapsed.Seconds(), at(0.5), at(0.99), at(1), timestamps, failed.Load())
}
