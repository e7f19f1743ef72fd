package main

// Pessimistic locks.

import (
	"errors"
	"time"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"

	"quorate/tests/harness/must"
)

func pessimistic() *txnkv.KVTxn {
	txn := begin(nil)
	txn.SetPessimistic(true)
	return txn
}

// lock returns the newest value of the key. After a write conflict it asks again with a newer timestamp, as TiDB does.
func lock(txn *txnkv.KVTxn, name string, waitMs int64) (string, error) {
	for {
		request := kv.NewLockCtx(now(), waitMs, time.Now())
		request.InitReturnValues(1)
		if err := txn.LockKeys(ctx, request, key(name)); !tikverr.IsErrWriteConflict(err) {
			return string(request.Values[string(key(name))].Value), err
		}
	}
}

func holderOf(name string) *txnkv.KVTxn {
	txn := pessimistic()
	must.Get(lock(txn, name, kv.LockAlwaysWait))
	return txn
}

func checkWaiting() {
	commit(begin(pairs{"a": "0"}))
	holder := holderOf("a")
	expect("a read does not wait", pairs{"a": "0"})
	_, err := lock(pessimistic(), "a", kv.LockNoWait)
	must.Fail(err, tikverr.ErrLockAcquireFailAndNoWaitSet.Error())
	_, err = lock(pessimistic(), "a", 100)
	must.Fail(err, tikverr.ErrLockWaitTimeout.Error())

	const waiters = 4
	done := make(chan bool)
	for number := range waiters {
		go func() {
			txn := pessimistic()
			txn.SetEnable1PC(number%2 == 0)
			must.Succeed(txn.Set(key("a"), []byte(must.Get(lock(txn, "a", kv.LockAlwaysWait))+"+")))
			commit(txn)
			done <- true
		}()
	}
	time.Sleep(200 * time.Millisecond)
	must.Succeed(holder.Set(key("a"), []byte("1")))
	commit(holder)
	for range waiters {
		<-done
	}
	expect("each waiter saw the write before its own", pairs{"a": "1++++"})

	transaction.ManagedLockTTL = 300
	dead := holderOf("z")
	transaction.TxnProbe{KVTxn: dead}.GetCommitter().CloseTTLManager()
	transaction.ManagedLockTTL = 20_000
	next := holderOf("z")
	must.Succeed(next.Set(key("z"), []byte("next")))
	commit(next)
	must.Succeed(dead.Set(key("z"), []byte("dead")))
	must.Fail(dead.Commit(ctx), "")
	expect("a holder without heartbeats loses its lock", pairs{"z": "next"})
}

// Each transaction holds one key, and asks for that of the next one.
func expectDeadlock(names ...string) {
	var holders []*txnkv.KVTxn
	for _, name := range names {
		holders = append(holders, holderOf(name))
	}
	outcomes := make(chan error)
	for number, txn := range holders {
		go func() {
			_, err := lock(txn, names[(number+1)%len(names)], kv.LockAlwaysWait)
			must.Succeed(txn.Rollback())
			outcomes <- err
		}()
	}
	victims := 0
	for range holders {
		if err := <-outcomes; errors.As(err, new(*tikverr.ErrDeadlock)) {
			victims++
		} else {
			must.Succeed(err)
		}
	}
	must.Equal("transactions that are told of the deadlock", victims, 1)
}

func checkDeadlock() {
	expectDeadlock("a", "b")
	expectDeadlock("c", "z")
	expectDeadlock("d", "y", "e", "x")
}

func checkLockModes() {
	commit(begin(pairs{"a": "1"}))
	txn, request := pessimistic(), kv.NewLockCtx(now(), kv.LockNoWait, time.Now())
	request.InitCheckExistence(2)
	must.Succeed(txn.LockKeys(ctx, request, key("a"), key("z")))
	must.Equal("which keys exist", []bool{request.Values[string(key("a"))].Exists, request.Values[string(key("z"))].Exists}, []bool{true, false})

	request = kv.NewLockCtx(now(), kv.LockNoWait, time.Now())
	request.InitReturnValues(1)
	request.LockOnlyIfExists = true
	must.Succeed(txn.LockKeys(ctx, request, key("b")))
	must.Get(lock(pessimistic(), "b", kv.LockNoWait))
	commit(txn)
	expect("keys that were only locked", pairs{"a": "1", "z": ""})

	txn = insertion("a", "2")
	txn.SetPessimistic(true)
	_, err := lock(txn, "a", kv.LockAlwaysWait)
	must.Equal("an insertion of a key that exists", tikverr.IsErrKeyExist(err), true)

	request = kv.NewLockCtx(now(), kv.LockNoWait, time.Now())
	request.InShareMode = true
	must.Fail(holderOf("c").LockKeys(ctx, request, key("d")), "quorate: ")
}
