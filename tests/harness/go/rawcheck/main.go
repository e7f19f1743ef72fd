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
	"time"

	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/pd/client/opt"

	"quorate/tests/harness/connect"
	"quorate/tests/harness/must"
)

var ctx = context.Background()

func checkTTL(client *rawkv.Client) {
	short, long, lasting := []byte("go/ttl/short"), []byte("go/ttl/long"), []byte("go/ttl/lasting")
	keys := [][]byte{long, lasting}
	must.Succeed(client.BatchPutWithTTL(ctx, keys, keys, []uint64{10_000, 0}))
	left := *must.Get(client.GetKeyTTL(ctx, long))
	must.Equal("the TTL is near to that of the put", left > 9000 && left <= 10_000, true)
	must.Equal("no TTL", *must.Get(client.GetKeyTTL(ctx, lasting)), uint64(0))
	must.Succeed(client.PutWithTTL(ctx, short, short, 1))
	for must.Get(client.Get(ctx, short)) != nil {
		time.Sleep(100 * time.Millisecond)
	}
	must.Equal("the TTL of an expired key is missing", must.Get(client.GetKeyTTL(ctx, short)) == nil, true)
	found, _, err := client.Scan(ctx, []byte("go/ttl/"), []byte("go/ttl0"), 10)
	must.Succeed(err)
	must.Equal("a scan without the expired key", found, [][]byte{lasting, long})
}

func checkEmptyKey(client *rawkv.Client) {
	empty, next := []byte{}, []byte{0}
	must.Succeed(client.Put(ctx, empty, []byte("first")))
	must.Equal("the empty key", must.Get(client.Get(ctx, empty)), []byte("first"))
	_, values, err := client.ReverseScan(ctx, next, empty, 10)
	must.Succeed(err)
	must.Equal("a scan down to the empty key", values, [][]byte{[]byte("first")})
	must.Succeed(client.DeleteRange(ctx, empty, next))
	must.Equal("the empty key is missing", must.Get(client.Get(ctx, empty)) == nil, true)
}

// Each refusal must reach the caller with its text, and leave the stream usable.
func checkLimits(client *rawkv.Client) {
	key, large := []byte("go/large"), bytes.Repeat([]byte("x"), 3<<20)
	must.Succeed(client.Put(ctx, key, large))
	must.Fail(client.Put(ctx, key, bytes.Repeat(large, 3)), "quorate: ")
	must.Fail(client.Put(ctx, bytes.Repeat(key, 2000), key), "quorate: ")
	must.Fail(client.Put(ctx, key, key, rawkv.SetColumnFamily("lock")), "column families")
	_, _, err := client.Scan(ctx, key, nil, 1, rawkv.SetColumnFamily("lock"))
	must.Fail(err, "column families")
	must.Equal("a large value", bytes.Equal(must.Get(client.Get(ctx, key)), large), true)
	must.Succeed(client.Delete(ctx, key))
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
