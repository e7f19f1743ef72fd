package main

// Each transfer notes which transfer wrote its accounts before. So the last snapshot leads to the whole history of each account.
//  1. It has every acknowledged transfer, and none that the client reported as failed.
//  2. A transfer with an unknown outcome is in the histories of both its accounts, or in neither.
//  3. A snapshot, and an optimistic transfer, saw the last commit at or before its timestamp.

import (
	"fmt"
	"slices"
	"sync"

	tikverr "github.com/tikv/client-go/v2/error"
)

type transfer struct {
	start, commit uint64 // commit is 0 unless it was acknowledged
	accounts      [2]int
	previous      [2]uint64 // the writers that it read
	isPessimistic bool
	mode          string // of an acknowledged commit
	err           error
}

func (t *transfer) isUnknown() bool { return tikverr.IsErrorUndetermined(t.err) }

type snapshot struct {
	at      uint64
	writers []uint64 // by account
}

func (s snapshot) changed() int {
	return len(slices.DeleteFunc(slices.Clone(s.writers), func(writer uint64) bool { return writer == 0 }))
}

type ledger struct {
	snapshots []snapshot // only the auditor adds to them

	mutex     sync.Mutex
	transfers map[uint64]*transfer // by start timestamp
	highest   uint64
}

func (l *ledger) highestTimestamp() uint64 {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.highest
}

func (l *ledger) noteTimestamp(timestamp uint64) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.highest = max(l.highest, timestamp)
}

func (l *ledger) addTransfer(one *transfer) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.transfers[one.start], l.highest = one, max(l.highest, one.commit)
}

// The history of an account: the transfer after each writer, which is nil after the last one.
type history map[uint64]*transfer

func (l *ledger) historyOf(account int, writer uint64) (history, error) {
	next := history{writer: nil}
	for writer != 0 {
		one := l.transfers[writer]
		if one == nil || !slices.Contains(one.accounts[:], account) || one.err != nil && !one.isUnknown() {
			return nil, fmt.Errorf("account %d has the write of %d, which did not commit: %+v", account, writer, one)
		}
		writer = one.previous[slices.Index(one.accounts[:], account)]
		if next.has(writer) {
			return nil, fmt.Errorf("the history of account %d has a cycle at %d", account, writer)
		}
		next[writer] = one
	}
	return next, nil
}

func (h history) has(writer uint64) bool {
	_, found := h[writer]
	return found
}

func (l *ledger) checkRead(of history, account int, at, writer uint64) error {
	if !of.has(writer) {
		return fmt.Errorf("a read of account %d at %d saw %d, which is not in its history", account, at, writer)
	}
	if seen := l.transfers[writer]; seen != nil && max(seen.start, seen.commit) > at {
		return fmt.Errorf("a read of account %d at %d saw a later commit: %+v", account, at, seen)
	}
	if missed := of[writer]; missed != nil && missed.commit != 0 && missed.commit <= at {
		return fmt.Errorf("a read of account %d at %d missed a commit: %+v", account, at, missed)
	}
	return nil
}

func (l *ledger) checkTransfer(one *transfer, histories []history) error {
	from, to := histories[one.accounts[0]].has(one.start), histories[one.accounts[1]].has(one.start)
	if from != to || one.err == nil && !from {
		return fmt.Errorf("a transfer is lost, or half of it (%v, %v): %+v", from, to, one)
	}
	for side, account := range one.accounts {
		if err := l.checkRead(histories[account], account, one.start, one.previous[side]); err != nil && !one.isPessimistic {
			return err
		}
	}
	return nil
}

// check returns the first violation. `last` was read after all transfers had ended.
func (l *ledger) check(last snapshot) (err error) {
	histories := make([]history, len(last.writers))
	for account, writer := range last.writers {
		if histories[account], err = l.historyOf(account, writer); err != nil {
			return err
		}
	}
	for _, one := range l.transfers {
		if err = l.checkTransfer(one, histories); err != nil {
			return err
		}
	}
	for _, seen := range l.snapshots {
		for account, writer := range seen.writers {
			if err = l.checkRead(histories[account], account, seen.at, writer); err != nil {
				return err
			}
		}
	}
	return nil
}

func (l *ledger) counts() string {
	count := func(matches func(*transfer) bool) (sum int) {
		for _, one := range l.transfers {
			if matches(one) {
				sum++
			}
		}
		return sum
	}
	return fmt.Sprintf("snapshots=%d acknowledged=%d pessimistic=%d one_phase=%d async=%d unknown=%d", len(l.snapshots),
		count(func(t *transfer) bool { return t.err == nil }), count(func(t *transfer) bool { return t.err == nil && t.isPessimistic }),
		count(func(t *transfer) bool { return t.mode == "1pc" }), count(func(t *transfer) bool { return t.mode == "async_commit" }),
		count((*transfer).isUnknown))
}
