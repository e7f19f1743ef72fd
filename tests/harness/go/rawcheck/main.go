// Command rawcheck makes every raw call of client-go, and compares the answers with a map. Its keys begin with "go/",
// or are empty.
//
//	rawcheck -pd HOST:PORT,... [-steps N] [-ca FILE -cert FILE -key FILE]
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"log"
	"strings"
	"time"

	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/pd/client/opt"

	"quorate/tests/harness/connect"
)

var ctx = context.Background()

func must(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func value[T any](result T, err error) T {
	must(err)
	return result
}

func expect(what string, got, wanted any) {
	if a, b := fmt.Sprintf("%#v", got), fmt.Sprintf("%#v", wanted); a != b {
		log.Panicf("%s: got %.2000s, wanted %.2000s", what, a, b)
	}
}

func expectError(err error, text string) {
	if err == nil || !strings.Contains(err.Error(), text) {
		log.Panicf("got the error %v, wanted %q", err, text)
	}
}

func checkTTL(client *rawkv.Client) {
	short, long, lasting := []byte("go/ttl/short"), []byte("go/ttl/long"), []byte("go/ttl/lasting")
	keys := [][]byte{long, lasting}
	must(client.BatchPutWithTTL(ctx, keys, keys, []uint64{10_000, 0}))
	left := *value(client.GetKeyTTL(ctx, long))
	expect("the TTL is near to that of the put", left > 9000 && left <= 10_000, true)
	expect("no TTL", *value(client.GetKeyTTL(ctx, lasting)), uint64(0))
	must(client.PutWithTTL(ctx, short, short, 1))
	for value(client.Get(ctx, short)) != nil {
		time.Sleep(100 * time.Millisecond)
	}
	expect("the TTL of an expired key is missing", value(client.GetKeyTTL(ctx, short)) == nil, true)
	found, _, err := client.Scan(ctx, []byte("go/ttl/"), []byte("go/ttl0"), 10)
	must(err)
	expect("a scan without the expired key", found, [][]byte{lasting, long})
}

func checkEmptyKey(client *rawkv.Client) {
	empty, next := []byte{}, []byte{0}
	must(client.Put(ctx, empty, []byte("first")))
	expect("the empty key", value(client.Get(ctx, empty)), []byte("first"))
	_, values, err := client.ReverseScan(ctx, next, empty, 10)
	must(err)
	expect("a scan down to the empty key", values, [][]byte{[]byte("first")})
	must(client.DeleteRange(ctx, empty, next))
	expect("the empty key is missing", value(client.Get(ctx, empty)) == nil, true)
}

// Each refusal must reach the caller with its text, and leave the stream usable.
func checkLimits(client *rawkv.Client) {
	key, large := []byte("go/large"), bytes.Repeat([]byte("x"), 3<<20)
	must(client.Put(ctx, key, large))
	expectError(client.Put(ctx, key, bytes.Repeat(large, 3)), "quorate: ")
	expectError(client.Put(ctx, bytes.Repeat(key, 2000), key), "quorate: ")
	expectError(client.Put(ctx, key, key, rawkv.SetColumnFamily("lock")), "column families")
	_, _, err := client.Scan(ctx, key, nil, 1, rawkv.SetColumnFamily("lock"))
	expectError(err, "column families")
	expect("a large value", bytes.Equal(value(client.Get(ctx, key)), large), true)
	must(client.Delete(ctx, key))
}

func main() {
	addresses := flag.String("pd", "127.0.0.1:20160", "addresses of nodes")
	steps := flag.Int("steps", 600, "random calls")
	ca, cert, key := flag.String("ca", "", "authority"), flag.String("cert", "", "certificate"), flag.String("key", "", "its key")
	flag.Parse()
	client := connect.RawWith(*addresses, config.NewSecurity(*ca, *cert, *key, nil), opt.WithMaxErrorRetry(2))
	client.SetAtomicForCAS(true)

	checkRandomCalls(client, *steps)
	checkTTL(client)
	checkEmptyKey(client)
	checkLimits(client)
	fmt.Println("passed")
}
