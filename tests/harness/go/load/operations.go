package main

import (
	"context"
	"encoding/binary"
	"log"
	"time"

	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/oracle"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/util"

	"quorate/tests/harness/connect"
)

// An operation returns the time that it has waited for timestamps.
type operation func(ctx context.Context, key uint64, value []byte) (time.Duration, error)

func encode(key uint64) []byte { return binary.BigEndian.AppendUint64(nil, key) }

func operationNamed(name string) operation {
	switch name {
	case "put":
		client := connect.Raw(*addresses)
		return func(ctx context.Context, key uint64, value []byte) (time.Duration, error) {
			return 0, client.Put(ctx, encode(key), value)
		}
	case "one-phase":
		return inTransaction(func(_ context.Context, txn *txnkv.KVTxn, key uint64, value []byte) error {
			txn.SetEnable1PC(true)
			return txn.Set(encode(key), value)
		})
	case "two-phase":
		return inTransaction(func(_ context.Context, txn *txnkv.KVTxn, key uint64, value []byte) error {
			return txn.Set(encode(key), value)
		})
	case "two-halves", "async-halves":
		return inTransaction(func(_ context.Context, txn *txnkv.KVTxn, key uint64, value []byte) error {
			txn.SetEnableAsyncCommit(name == "async-halves")
			txn.Set(encode(key), value)
			return txn.Set(encode(key^1<<63), value)
		})
	case "get":
		return inTransaction(func(ctx context.Context, txn *txnkv.KVTxn, key uint64, _ []byte) error {
			_, err := txn.Get(ctx, encode(key))
			return err
		})
	case "leader-get", "replica-get", "stale-get":
		return snapshotGet(name)
	case "scan":
		return inTransaction(func(_ context.Context, txn *txnkv.KVTxn, key uint64, _ []byte) error {
			_, err := txn.Iter(encode(key), encode(key+1))
			return err
		})
	}
	log.Fatalf("there is no operation %q", name)
	return nil
}

// snapshotGet reads at a timestamp from ten seconds ago, so that it asks no node for a new one.
func snapshotGet(name string) operation {
	client := connect.Txn(*addresses)
	return func(ctx context.Context, key uint64, _ []byte) (time.Duration, error) {
		snapshot := client.GetSnapshot(oracle.GoTimeToTS(time.Now().Add(-10 * time.Second)))
		if name != "leader-get" {
			snapshot.SetReplicaRead(kv.ReplicaReadMixed)
		}
		snapshot.SetIsStalenessReadOnly(name == "stale-get")
		_, err := snapshot.Get(ctx, encode(key))
		return 0, err
	}
}

func inTransaction(body func(context.Context, *txnkv.KVTxn, uint64, []byte) error) operation {
	client := connect.Txn(*addresses)
	return func(ctx context.Context, key uint64, value []byte) (time.Duration, error) {
		began := time.Now()
		start, err := client.GetTimestamp(ctx)
		waited := time.Since(began)
		if err != nil {
			return waited, err
		}
		txn, err := client.Begin(tikv.WithStartTS(start))
		if err == nil {
			err = body(ctx, txn, key, value)
		}
		if err != nil {
			return waited, err
		}
		var details *util.CommitDetails
		if err = txn.Commit(context.WithValue(ctx, util.CommitDetailCtxKey, &details)); details != nil {
			waited += details.GetLatestTsTime + details.GetCommitTsTime
		}
		return waited, err
	}
}
