// Command txncheck runs one scenario with client-go's transactions. Its keys begin with the scenario's name and a slash.
// A range must begin at NAME/m, so that the keys "a" and "z" are in different ranges.
//
//	txncheck HOST:PORT,... NAME
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"math"
	"os"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"

	"quorate/tests/harness/connect"
	"quorate/tests/harness/must"
)

var scenarios = map[string]func(){
	"timestamps":   checkTimestamps,
	"snapshots":    checkSnapshots,
	"large":        checkLarge,
	"delete-range": checkDeleteRange,
	"safe-point":   checkSafePoint,
	"conflicts":    checkConflicts,
	"one-phase":    checkOnePhase,
	"async-commit": checkAsyncCommit,
	"async-dead":   checkDeadAsyncClient,
	"replicas":     checkReplicaReads,
	"large-scan":   checkLargeScan,
	"scatter":      checkScatter,
	"dead-client":  checkDeadClient,
	"slow-client":  checkSlowClient,
	"waiting":      checkWaiting,
	"deadlock":     checkDeadlock,
	"lock-modes":   checkLockModes,
}

var (
	ctx    = context.Background()
	client *txnkv.Client
	prefix string
)

// pairs are keys without the prefix, and their values. A missing key has the empty value, which client-go cannot write.
type pairs = map[string]string

func key(name string) []byte { return []byte(prefix + name) }

func end() []byte { return []byte(prefix[:len(prefix)-1] + "0") }

func now() uint64 { return must.Get(client.GetTimestamp(ctx)) }

// begin returns a transaction with these writes in its buffer.
func begin(writes pairs) *txnkv.KVTxn {
	txn := must.Get(client.Begin())
	for name, value := range writes {
		if value == "" {
			must.Succeed(txn.Delete(key(name)))
		} else {
			must.Succeed(txn.Set(key(name), []byte(value)))
		}
	}
	return txn
}

// commit tells how the transaction was committed, and at which timestamp.
func commit(txn *txnkv.KVTxn) (info transaction.TxnInfo) {
	txn.SetCommitCallback(func(text string, _ error) { must.Succeed(json.Unmarshal([]byte(text), &info)) })
	must.Succeed(txn.Commit(ctx))
	return info
}

func get(timestamp uint64, name string) string {
	entry, err := client.GetSnapshot(timestamp).Get(ctx, key(name))
	if !tikverr.IsErrNotFound(err) {
		must.Succeed(err)
	}
	return string(entry.Value)
}

func expectAt(timestamp uint64, what string, wanted pairs) {
	for name, value := range wanted {
		must.Equal(what+": "+name, get(timestamp, name), value)
	}
}

func expect(what string, wanted pairs) { expectAt(now(), what, wanted) }

func locks() []*txnkv.Lock {
	return must.Get(tikv.StoreProbe{KVStore: client.KVStore}.ScanLocks(ctx, key(""), end(), math.MaxUint64))
}

func main() {
	if len(os.Args) != 3 || scenarios[os.Args[2]] == nil {
		log.Fatal("usage: txncheck HOST:PORT,... SCENARIO")
	}
	client, prefix = connect.Txn(os.Args[1]), os.Args[2]+"/"
	scenarios[os.Args[2]]()
	fmt.Println("passed")
}
