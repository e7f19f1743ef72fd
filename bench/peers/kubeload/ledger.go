package main

import (
	"fmt"
	"hash/maphash"
	"slices"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// A change is a write as its watch event must report it. The key and the revision before it identify it, so a deletion
// whose response was lost can be checked too.
type change struct {
	keyHash                    uint64
	previousRevision           int64
	checksum, previousChecksum uint32 // 0 if there is no such value
}

var keySeed = maphash.MakeSeed()

// A record is a change with its revision, which is 0 if it is unknown.
type record struct {
	change
	revision int64
}

type acknowledgement struct {
	revision int64
	at       time.Time
}

// A ledger has the acknowledged writes of one resource, and what one watch has received.
// The watch's lag is the time from a write's response to its event.
type ledger struct {
	sync.Mutex
	// Each change is removed when it is both acknowledged and received, in either order.
	undelivered    map[change]acknowledgement
	unacknowledged map[change]int64
	revision       int64 // the watch claims to have delivered everything up to here
	matched        int
	longestLag     time.Duration
}

func newLedger() *ledger {
	return &ledger{undelivered: map[change]acknowledgement{}, unacknowledged: map[change]int64{}}
}

func (l *ledger) acknowledge(write record, now time.Time) error {
	l.Lock()
	defer l.Unlock()
	if revision, isReceived := l.unacknowledged[write.change]; isReceived {
		delete(l.unacknowledged, write.change)
		return l.match(write.revision, revision)
	}
	l.undelivered[write.change] = acknowledgement{write.revision, now}
	return nil
}

func (l *ledger) receive(response clientv3.WatchResponse, now time.Time) error {
	l.Lock()
	defer l.Unlock()
	if response.IsProgressNotify() {
		l.revision = max(l.revision, response.Header.Revision)
	}
	for _, event := range response.Events {
		if event.Kv.ModRevision <= l.revision {
			return fmt.Errorf("the event of revision %d came after revision %d", event.Kv.ModRevision, l.revision)
		}
		l.revision = event.Kv.ModRevision
		received := change{maphash.Bytes(keySeed, event.Kv.Key), event.PrevKv.GetModRevision(),
			receivedChecksum(event.Kv), receivedChecksum(event.PrevKv)}
		write, isAcknowledged := l.undelivered[received]
		if !isAcknowledged {
			l.unacknowledged[received] = l.revision
			continue
		}
		delete(l.undelivered, received)
		l.longestLag = max(l.longestLag, now.Sub(write.at))
		if err := l.match(write.revision, l.revision); err != nil {
			return err
		}
	}
	return nil
}

func (l *ledger) match(written, received int64) error {
	if written != 0 && written != received {
		return fmt.Errorf("the write of revision %d has an event of revision %d", written, received)
	}
	l.matched++
	return nil
}

func (l *ledger) reached() int64 {
	l.Lock()
	defer l.Unlock()
	return l.revision
}

// takeLag returns the longest lag since the last call. Events that are still due count, so a stalled watch shows at once.
func (l *ledger) takeLag(now time.Time) time.Duration {
	l.Lock()
	defer l.Unlock()
	lag := l.longestLag
	l.longestLag = 0
	for _, write := range l.undelivered {
		lag = max(lag, now.Sub(write.at))
	}
	return lag
}

// check returns the number of correct events. No write may be in flight, and the watch must have reached the store's revision.
func (l *ledger) check() (int, error) {
	l.Lock()
	defer l.Unlock()
	var missed []int64
	for _, write := range l.undelivered {
		missed = append(missed, write.revision)
	}
	if len(missed) > 0 {
		return 0, fmt.Errorf("%d events are missing or differ from their writes, the first at revision %d", len(missed), slices.Min(missed))
	}
	if len(l.unacknowledged) > 0 {
		return 0, fmt.Errorf("%d events have no write", len(l.unacknowledged))
	}
	return l.matched, nil
}
