// Command bank moves money between accounts until its input is closed, with optimistic and pessimistic transactions
// and all kinds of commit. Every snapshot must have the same sum. At the end it checks all that it saw (ledger.go), and prints its counts.
//
//	bank -pd HOST:PORT,... [-accounts N] [-clients N]
//	bank -pd HOST:PORT,... [-accounts N] -audit        only checks the sum
//
// The accounts are the keys bank/0000 and so on. It prints "open" to the standard error when they exist.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"

	"quorate/tests/harness/connect"
	"quorate/tests/harness/must"
)

const openingBalance = 1000

var (
	addresses = flag.String("pd", "127.0.0.1:20160", "comma-separated host:port")
	accounts  = flag.Int("accounts", 1000, "accounts")
	clients   = flag.Int("clients", 12, "concurrent transfers")
	onlyAudit = flag.Bool("audit", false, "check one snapshot, and print how many accounts have had a transfer")

	ctx    = context.Background()
	client *txnkv.Client
	book   = ledger{transfers: map[uint64]*transfer{}}
)

// An account's value. The writer is the start timestamp of its last transfer, or 0.
type account struct {
	balance int
	writer  uint64
}

func (a account) encode() []byte { return fmt.Append(nil, a.balance, a.writer) }

func decode(value []byte) (a account) {
	if _, err := fmt.Sscan(string(value), &a.balance, &a.writer); err != nil {
		log.Fatalf("an account has the value %q", value)
	}
	return a
}

func key(number int) []byte { return fmt.Appendf(nil, "bank/%04d", number) }

func retry(what string, work func() error) {
	for began := time.Now(); ; time.Sleep(100 * time.Millisecond) {
		if err := work(); err == nil {
			return
		} else if time.Since(began) > 2*time.Minute {
			log.Fatalf("%s: %v", what, err)
		}
	}
}

func open() error {
	txn, err := client.Begin()
	if err != nil {
		return err
	}
	for number := range *accounts {
		must.Succeed(txn.Set(key(number), account{balance: openingBalance}.encode()))
	}
	return txn.Commit(ctx)
}

// timestamp returns a new one. It must not be below one that any client knew before.
func timestamp() (uint64, error) {
	known := book.highestTimestamp()
	fresh, err := client.GetTimestamp(ctx)
	if err == nil && fresh < known {
		log.Fatalf("the timestamp %d came after %d", fresh, known)
	}
	book.noteTimestamp(fresh)
	return fresh, err
}

func anyReplica() kv.ReplicaReadType {
	return []kv.ReplicaReadType{kv.ReplicaReadLeader, kv.ReplicaReadFollower}[rand.N(2)]
}

// audit scans all accounts, in a random direction.
func audit() (seen snapshot, err error) {
	if seen.at, err = timestamp(); err != nil {
		return seen, err
	}
	var iterator tikv.Iterator
	view := client.GetSnapshot(seen.at)
	view.SetReplicaRead(anyReplica())
	if rand.N(2) == 0 {
		iterator, err = view.Iter(key(0), key(*accounts))
	} else {
		iterator, err = view.IterReverse(key(*accounts), key(0))
	}
	sum, count := 0, 0
	for seen.writers = make([]uint64, *accounts); err == nil && iterator.Valid(); err = iterator.Next() {
		var number int
		must.Get(fmt.Sscanf(string(iterator.Key()), "bank/%d", &number))
		one := decode(iterator.Value())
		seen.writers[number], sum, count = one.writer, sum+one.balance, count+1
	}
	if err == nil && (count != *accounts || sum != count*openingBalance) {
		log.Fatalf("the snapshot at %d has %d accounts with the sum %d", seen.at, count, sum)
	}
	return seen, err
}

func lastAudit() (seen snapshot) {
	retry("the last audit", func() (err error) {
		seen, err = audit()
		return err
	})
	return seen
}

func read(txn *txnkv.KVTxn, number int) (account, error) {
	if !txn.IsPessimistic() {
		entry, err := txn.Get(ctx, key(number))
		if err != nil && !tikverr.IsErrNotFound(err) {
			return account{}, err
		}
		return decode(entry.Value), nil
	}
	for {
		at, err := timestamp()
		if err != nil {
			return account{}, err
		}
		request := kv.NewLockCtx(at, 5000, time.Now())
		request.InitReturnValues(1)
		if err = txn.LockKeys(ctx, request, key(number)); err == nil {
			return decode(request.Values[string(key(number))].Value), nil
		} else if !tikverr.IsErrWriteConflict(err) {
			return account{}, err
		}
	}
}

// The first four clients use only four accounts, so they conflict and deadlock. Half of the other transfers are between
// neighbours, which mostly share a range.
func choose(worker int) (from, to int) {
	if worker < 4 {
		hot := rand.Perm(4)
		return hot[0] * *accounts / 4, hot[1] * *accounts / 4
	}
	from = rand.N(*accounts)
	return from, (from + 1 + rand.N(2)*rand.N(*accounts-1)) % *accounts
}

func move(worker int) error {
	start, err := timestamp()
	if err != nil {
		return err
	}
	txn := must.Get(client.Begin(tikv.WithStartTS(start)))
	defer txn.Rollback()
	one := &transfer{start: start, isPessimistic: rand.N(3) == 0}
	one.accounts[0], one.accounts[1] = choose(worker)
	txn.GetSnapshot().SetReplicaRead(anyReplica())
	txn.SetPessimistic(one.isPessimistic)
	txn.SetEnable1PC(rand.N(3) > 0)
	txn.SetEnableAsyncCommit(rand.N(2) == 0)
	txn.SetCausalConsistency(rand.N(2) == 0) // then the server alone chooses the timestamp of a one-phase or async commit
	amount := 1 + rand.N(100)
	for side, change := range []int{-amount, amount} {
		before, err := read(txn, one.accounts[side])
		if err != nil {
			return err
		}
		one.previous[side] = before.writer
		must.Succeed(txn.Set(key(one.accounts[side]), account{before.balance + change, start}.encode()))
	}
	var info transaction.TxnInfo
	txn.SetCommitCallback(func(text string, _ error) { must.Succeed(json.Unmarshal([]byte(text), &info)) })
	if one.err = txn.Commit(ctx); one.err == nil {
		one.commit, one.mode = info.CommitTS, info.TxnCommitMode
	}
	book.addTransfer(one)
	return one.err
}

// After the input is closed, each client must still succeed a few times.
func work() (deadlocks, failures int64) {
	var isClosed atomic.Bool
	var group sync.WaitGroup
	repeat := func(step func() error, afterClose int) {
		for afterClose > 0 {
			if err := step(); err == nil && isClosed.Load() {
				afterClose--
			} else if errors.As(err, new(*tikverr.ErrDeadlock)) {
				atomic.AddInt64(&deadlocks, 1)
			} else if err != nil && !tikverr.IsErrWriteConflict(err) {
				atomic.AddInt64(&failures, 1)
				log.Print(err)
				time.Sleep(50 * time.Millisecond)
			}
		}
	}
	for worker := range *clients {
		group.Go(func() { repeat(func() error { return move(worker) }, 10) })
	}
	group.Go(func() {
		repeat(func() error {
			seen, err := audit()
			if err == nil {
				book.snapshots = append(book.snapshots, seen)
			}
			return err
		}, 3)
	})
	io.Copy(io.Discard, os.Stdin)
	isClosed.Store(true)
	group.Wait()
	return deadlocks, failures
}

func main() {
	flag.Parse()
	transaction.ManagedLockTTL = 3000 // instead of 20 s, for which one lost rollback would stop the busy accounts
	client = connect.Txn(*addresses)
	if *onlyAudit {
		fmt.Printf("changed=%d\n", lastAudit().changed())
		return
	}
	retry("opening the accounts", open)
	log.Print("open")
	deadlocks, failures := work()
	must.Succeed(book.check(lastAudit()))
	fmt.Printf("%s deadlocks=%d failures=%d\n", book.counts(), deadlocks, failures)
}
