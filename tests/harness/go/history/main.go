// Uses a key space with client-go at full speed until its input is closed. Then it reads everything, and checks that the
// history of each key is linearizable. So no acknowledged write is lost.
//
//	history -pd 127.0.0.1:2479 -clients 32 -keys 2000
//
// Prints one line of key=value pairs with counts, then the violations. Exit code 0: there is none.
package main

import (
	"context"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tikv/client-go/v2/rawkv"

	"quorate/tests/harness/connect"
)

var (
	addresses = flag.String("pd", "127.0.0.1:2479", "comma-separated host:port")
	clients   = flag.Int("clients", 32, "concurrent clients")
	keys      = flag.Int("keys", 2000, "keys that are written again and again")
	pause     = flag.Duration("pause", 0, "of each client after each call")
)

const (
	callTimeout = 5 * time.Second
	longestScan = 20
	hotKeys     = 16 // they get a quarter of the calls, so that calls of one key overlap
	wave        = 10 * time.Second
)

var calls, failedCalls atomic.Int64

func main() {
	flag.Parse()
	history := newHistory()
	client := connect.Raw(*addresses).SetAtomicForCAS(true)
	recordAttempts(client, history)
	var stopped atomic.Bool
	var group sync.WaitGroup
	for number := range *clients {
		group.Go(func() {
			user := user{number: number, client: client, history: history}
			for !stopped.Load() {
				user.call()
				time.Sleep(*pause)
			}
		})
	}
	io.Copy(io.Discard, os.Stdin)
	stopped.Store(true)
	group.Wait()
	readEverything(client, history)

	violations := history.check()
	fmt.Printf("calls=%d failed=%d written=%d unknown=%d refused=%d keys=%d violations=%d\n", calls.Load(), failedCalls.Load(),
		history.outcomes[done], history.outcomes[unknown], history.outcomes[refused], len(history.keys), len(violations))
	if len(violations) > 0 {
		fmt.Println(strings.Join(violations[:min(len(violations), 3)], "\n"))
		os.Exit(1)
	}
}

func register(number int) string { return fmt.Sprintf("history/again/%06d", number) }

type user struct {
	number  int
	client  *rawkv.Client
	history *history
	written int // keys that are written once
}

func (u *user) call() {
	ctx, cancel := context.WithTimeout(context.Background(), callTimeout)
	defer cancel()
	number := rand.IntN(*keys)
	if rand.IntN(4) == 0 {
		number -= number % max(*keys/hotKeys, 1)
	}
	key := register(number)
	var err error
	switch choice := rand.IntN(100); {
	case choice < 30:
		err = u.client.Put(ctx, []byte(key), padding())
	case choice < 35: // nothing overwrites these, so the last read shows the loss of any
		u.written++
		err = u.client.Put(ctx, fmt.Appendf(nil, "history/once/%03d/%08d", u.number, u.written), nil)
	case choice < 45:
		err = u.client.Delete(ctx, []byte(key))
	case choice < 60:
		var seen []byte
		if seen, err = u.get(ctx, key); err == nil {
			_, _, err = u.client.CompareAndSwap(ctx, []byte(key), seen, padding())
		}
	case choice < 90:
		_, err = u.get(ctx, key)
	default:
		err = u.scan(ctx, number, min(number+1+rand.IntN(longestScan), *keys), choice < 95)
	}
	calls.Add(1)
	if err != nil {
		failedCalls.Add(1)
	}
}

// padding is long and short in turn, so that ranges grow and shrink.
func padding() []byte {
	if now()/int64(wave)%2 == 0 {
		return make([]byte, rand.IntN(400))
	}
	return nil
}

func (u *user) get(ctx context.Context, key string) ([]byte, error) {
	began := now()
	value, err := u.client.Get(ctx, []byte(key))
	if err == nil {
		u.history.add(key, operation{kind: read, seen: stampOf(value), began: began, ended: now()})
	}
	return value, err
}

// scan counts as a read of each key in its interval, also of those that it did not return. A scan over several ranges is
// not atomic.
func (u *user) scan(ctx context.Context, from, to int, isForward bool) error {
	var found, values [][]byte
	var err error
	began := now()
	if isForward {
		found, values, err = u.client.Scan(ctx, []byte(register(from)), []byte(register(to)), longestScan+1)
	} else {
		found, values, err = u.client.ReverseScan(ctx, []byte(register(to)), []byte(register(from)), longestScan+1)
	}
	if err != nil {
		return err
	}
	ended, next := now(), 0
	for step := range to - from {
		key, seen := register(to-1-step), absent
		if isForward {
			key = register(from + step)
		}
		if next < len(found) && string(found[next]) == key {
			seen = stampOf(values[next])
			next++
		}
		u.history.add(key, operation{kind: read, seen: seen, began: began, ended: ended})
	}
	if next < len(found) {
		u.history.violate(fmt.Sprintf("a scan of %d to %d has a key out of place: %q", from, to, found))
	}
	return nil
}

// readEverything adds a last read of each key that was written or that exists.
func readEverything(client *rawkv.Client, history *history) {
	began, stamps := now(), map[string]stamp{}
	for from, failures := []byte("history/"), 0; ; {
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		found, values, err := client.Scan(ctx, from, []byte("history0"), 5000)
		cancel()
		if err != nil {
			if failures++; failures == 5 {
				log.Fatalf("cannot read the keys from %q on: %v", from, err)
			}
			continue
		}
		if len(found) == 0 {
			break
		}
		for i, key := range found {
			stamps[string(key)] = stampOf(values[i])
		}
		from = []byte(string(found[len(found)-1]) + "\x00")
	}
	for key := range history.keys {
		if _, exists := stamps[key]; !exists {
			stamps[key] = absent
		}
	}
	for key, seen := range stamps {
		history.add(key, operation{kind: read, seen: seen, began: began, ended: now()})
	}
}
