package main

// The ways in which an optimistic transaction ends.

import (
	"maps"
	"math"
	"slices"
	"time"

	tikverr "github.com/tikv/client-go/v2/error"
	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/client-go/v2/txnkv/transaction"

	"quorate/tests/harness/must"
)

// prewrite makes the first phase of a commit, and nothing more. The lowest key is the primary.
func prewrite(writes pairs, ttl time.Duration) transaction.CommitterProbe {
	committer := must.Get(transaction.TxnProbe{KVTxn: begin(writes)}.NewCommitter(1))
	committer.SetPrimaryKey(key(slices.Min(slices.Collect(maps.Keys(writes)))))
	committer.SetLockTTL(uint64(ttl.Milliseconds()))
	must.Succeed(committer.PrewriteAllMutations(ctx))
	return committer
}

// commitPrimary leaves the other keys locked.
func commitPrimary(committer transaction.CommitterProbe) {
	committer.SetCommitTS(now())
	must.Succeed(committer.CommitMutations(ctx))
}

func insertion(name, value string) *txnkv.KVTxn {
	txn := begin(nil)
	must.Succeed(txn.GetMemBuffer().SetWithFlags(key(name), []byte(value), kv.SetPresumeKeyNotExists))
	return txn
}

func checkConflicts() {
	loser := begin(pairs{"a": "loser", "z": "loser"})
	commit(begin(pairs{"z": "winner"}))
	must.Fail(loser.Commit(ctx), "write conflict")
	expect("the first to commit wins", pairs{"a": "", "z": "winner"})

	reader := begin(pairs{"b": "from z"})
	must.Succeed(reader.LockKeysWithWaitTime(ctx, kv.LockNoWait, key("z")))
	commit(begin(pairs{"z": "changed"}))
	must.Fail(reader.Commit(ctx), "write conflict")

	reader = begin(pairs{"b": "from z"})
	must.Succeed(reader.LockKeysWithWaitTime(ctx, kv.LockNoWait, key("z")))
	commit(reader)
	expect("a key that was only locked", pairs{"b": "from z", "z": "changed"})

	must.Equal("an insertion of a key that exists", tikverr.IsErrKeyExist(insertion("z", "again").Commit(ctx)), true)
	commit(begin(pairs{"z": ""}))
	commit(insertion("z", "again"))
	expect("an insertion of a deleted key", pairs{"z": "again"})

	cancelled := prewrite(pairs{"c": "cancelled", "y": "cancelled"}, time.Hour)
	must.Succeed(cancelled.CleanupMutations(ctx))
	must.Fail(cancelled.PrewriteAllMutations(ctx), "")
	expect("a prewrite after its rollback", pairs{"c": "", "y": ""})
}

func inOnePhase(writes pairs) *txnkv.KVTxn {
	txn := begin(writes)
	txn.SetEnable1PC(true)
	return txn
}

func checkOnePhase() {
	loser := inOnePhase(pairs{"a": "loser", "c": "loser"})
	first := commit(inOnePhase(pairs{"a": "1", "b": "1"}))
	must.Equal("in one range", first.TxnCommitMode, "1pc")
	must.Equal("its locks", len(locks()), 0)
	expectAt(first.CommitTS-1, "before its timestamp", pairs{"a": "", "b": ""})
	expectAt(first.CommitTS, "at its timestamp", pairs{"a": "1", "b": "1"})
	must.Fail(loser.Commit(ctx), "write conflict")

	// With causal consistency the client fetches no timestamp for the commit. Only the server knows of the read.
	writer := inOnePhase(pairs{"a": "2"})
	writer.SetCausalConsistency(true)
	read := now()
	expectAt(read, "a read before the commit", pairs{"a": "1"})
	must.Equal("the commit is after the read", commit(writer).CommitTS > read, true)
	expectAt(read, "the same read again", pairs{"a": "1"})

	client.GetSnapshot(now()<<1).Get(ctx, key("a")) // decades ahead; it may be refused
	commit(inOnePhase(pairs{"a": "3"}))
	expect("a commit after a read in the future", pairs{"a": "3"})

	must.Equal("in two ranges", commit(inOnePhase(pairs{"a": "4", "z": "4"})).TxnCommitMode, "2pc")
	expect("after two phases", pairs{"a": "4", "c": "", "z": "4"})
}

func checkAsyncCommit() {
	txn := begin(pairs{"a": "1", "z": "1"})
	txn.SetEnableAsyncCommit(true)
	info := commit(txn)
	must.Equal("in two ranges", info.TxnCommitMode, "async_commit")
	expectAt(info.CommitTS-1, "before its timestamp", pairs{"a": "", "z": ""})
	expectAt(info.CommitTS, "at its timestamp", pairs{"a": "1", "z": "1"})

	txn = begin(pairs{"a": "2", "z": "2"})
	txn.SetEnableAsyncCommit(true)
	txn.SetCausalConsistency(true)
	read := now()
	expectAt(read, "a read before the commit", pairs{"z": "1"})
	client.GetSnapshot(now()<<1).Get(ctx, key("a")) // decades ahead; it may be refused
	expectAt(math.MaxUint64, "a read of the latest version", pairs{"a": "1"})
	info = commit(txn)
	must.Equal("the commit is after the read, and not in the future", read < info.CommitTS && info.CommitTS <= now(), true)

	txn = inOnePhase(pairs{"b": "1"})
	txn.SetEnableAsyncCommit(true)
	must.Equal("both are asked for, as JuiceFS does", commit(txn).TxnCommitMode, "1pc")
}

// prewriteAsync makes the prewrites of an async commit of "a" and "z", but only for the keys `names`.
func prewriteAsync(value string, names ...string) transaction.CommitterProbe {
	committer := must.Get(transaction.TxnProbe{KVTxn: begin(pairs{"a": value, "z": value})}.NewCommitter(1))
	committer.SetPrimaryKey(key("a"))
	committer.SetUseAsyncCommit()
	committer.SetLockTTL(300)
	for _, name := range names {
		must.Succeed(committer.PrewriteMutations(ctx, committer.MutationsOfKeys([][]byte{key(name)})))
	}
	return committer
}

func checkDeadAsyncClient() {
	prewriteAsync("committed", "a", "z")
	expect("it died after all prewrites", pairs{"a": "committed", "z": "committed"})

	dead := prewriteAsync("dead", "a")
	expect("it died before one prewrite", pairs{"a": "committed", "z": "committed"})
	must.Fail(dead.PrewriteMutations(ctx, dead.MutationsOfKeys([][]byte{key("z")})), "")
}

func checkDeadClient() {
	commit(begin(pairs{"a": "old", "z": "old"}))
	commitPrimary(prewrite(pairs{"b": "committed", "y": "committed"}, time.Hour))
	expect("it died after the commit of its primary", pairs{"b": "committed", "y": "committed"})

	dead := prewrite(pairs{"a": "dead", "z": "dead"}, 300*time.Millisecond)
	expectScans(now(), pairs{"a": "old", "b": "committed", "y": "committed", "z": "old"}, "a", "zz")
	commit(begin(pairs{"z": "next"}))
	dead.SetCommitTS(now())
	must.Fail(dead.CommitMutations(ctx), "")
	expect("it died after its prewrites", pairs{"a": "old", "z": "next"})

	dead = must.Get(transaction.TxnProbe{KVTxn: begin(pairs{"c": "dead", "x": "dead"})}.NewCommitter(1))
	dead.SetLockTTL(300)
	must.Succeed(dead.PrewriteMutations(ctx, dead.MutationsOfKeys([][]byte{key("x")})))
	commit(begin(pairs{"x": "next"}))
	must.Fail(dead.PrewriteMutations(ctx, dead.MutationsOfKeys([][]byte{key("c")})), "")
	expect("its primary came too late", pairs{"c": "", "x": "next"})
}

// A running client keeps its locks. Readers do not wait for it: they push its commit after their timestamp.
func checkSlowClient() {
	slow := prewrite(pairs{"a": "slow", "z": "slow"}, time.Hour)
	must.Equal("its locks", len(locks()), 2)
	ttl := uint64(2 * time.Hour.Milliseconds())
	store := tikv.StoreProbe{KVStore: client.KVStore}
	must.Equal("the TTL after a heartbeat", must.Get(store.SendTxnHeartbeat(ctx, key("a"), slow.GetStartTS(), ttl)), ttl)

	slow.SetCommitTS(now())
	read := now()
	expectAt(read, "a read of locked keys", pairs{"a": "", "z": ""})
	must.Succeed(slow.CommitMutations(ctx))
	expectAt(read, "the same read after the commit", pairs{"a": "", "z": ""})
	expect("a later read", pairs{"a": "slow", "z": "slow"})
}
