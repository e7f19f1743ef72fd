// Command check makes raw calls and transactions with the oldest client-go that the Go proxy serves.
// A transactional range must begin at "m".
//
//	check RAW-HOST:PORT,... TXN-HOST:PORT,...
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	clientlog "github.com/pingcap/log"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"
)

var ctx = context.Background()

func succeed(err error) {
	if err != nil {
		log.Panicf("%+v", err)
	}
}

func get[Value any](value Value, err error) Value {
	succeed(err)
	return value
}

func equal(what, found, wanted string) {
	if found != wanted {
		log.Fatalf("%s: %q instead of %q", what, found, wanted)
	}
}

func checkRaw(client *rawkv.Client) {
	succeed(client.BatchPut(ctx, [][]byte{[]byte("a"), []byte("z")}, [][]byte{[]byte("1"), []byte("2")}))
	succeed(client.PutWithTTL(ctx, []byte("b"), []byte("3"), 1000))
	succeed(client.Delete(ctx, []byte("a")))
	keys, values, err := client.Scan(ctx, nil, nil, 10)
	succeed(err)
	equal("a raw scan", fmt.Sprintf("%s%s", keys, values), "[b z][3 2]")
}

func checkCommit(client *txnkv.Client, mode string, isPessimistic bool) {
	keys, value := [][]byte{[]byte("a"), []byte("z")}, fmt.Sprint(mode, isPessimistic)
	if mode == "1pc" {
		keys[1] = []byte("b")
	}
	txn := get(client.Begin())
	txn.SetEnable1PC(mode == "1pc")
	txn.SetEnableAsyncCommit(mode == "async_commit")
	if txn.SetPessimistic(isPessimistic); isPessimistic {
		succeed(txn.LockKeys(ctx, kv.NewLockCtx(get(client.GetTimestamp(ctx)), 5000, time.Now()), keys...))
	}
	for _, key := range keys {
		succeed(txn.Set(key, []byte(value)))
	}
	var info transaction.TxnInfo
	txn.SetCommitCallback(func(text string, _ error) { succeed(json.Unmarshal([]byte(text), &info)) })
	succeed(txn.Commit(ctx))
	equal("the kind of commit", info.TxnCommitMode, mode)
	for _, from := range []kv.ReplicaReadType{kv.ReplicaReadFollower, kv.ReplicaReadLeader} {
		snapshot := client.GetSnapshot(get(client.GetTimestamp(ctx)))
		snapshot.SetReplicaRead(from)
		equal("a read", string(get(snapshot.Get(ctx, keys[1]))), value)
	}
}

func main() {
	logger, properties, err := clientlog.InitLoggerWithWriteSyncer(&clientlog.Config{Level: "error"}, os.Stderr, os.Stderr)
	succeed(err)
	clientlog.ReplaceGlobals(logger, properties)
	checkRaw(get(rawkv.NewClient(ctx, strings.Split(os.Args[1], ","), config.Security{})))
	client := get(txnkv.NewClient(strings.Split(os.Args[2], ",")))
	for _, mode := range []string{"2pc", "1pc", "async_commit"} {
		checkCommit(client, mode, false)
		checkCommit(client, mode, true)
	}
	get(client.SplitRegions(ctx, [][]byte{[]byte("c")}, true, nil))
	get(client.GC(ctx, get(client.GetTimestamp(ctx))))
	fmt.Println("passed")
}
