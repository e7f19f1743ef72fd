// One of three nodes of hashicorp/raft with a counter, for bench/library.py, which explains the arguments and the input.
// It has the log raft-wal and the largest batches, the fastest settings.
package main

import (
	"errors"
	"fmt"
	"io"
	"log"
	"os"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
)

type counter struct{ value uint64 }

func (c *counter) Apply(*raft.Log) any {
	c.value++
	return c.value
}
func (*counter) Snapshot() (raft.FSMSnapshot, error) { return nil, errors.New("no snapshots") }
func (*counter) Restore(io.ReadCloser) error         { return nil }

// One goroutine keeps all commands in flight. That costs less than a goroutine for each.
func commit(node *raft.Raft, inFlight int, end time.Time) (commits int) {
	command := make([]byte, 16)
	waiting := make(chan raft.ApplyFuture, inFlight)
	for {
		for len(waiting) < inFlight && time.Now().Before(end) {
			waiting <- node.Apply(command, 0)
		}
		if len(waiting) == 0 {
			return commits
		}
		if (<-waiting).Error() == nil {
			commits++
		}
	}
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	var members raft.Configuration
	var address string
	for i, peer := range os.Args[3:6] {
		id := fmt.Sprint(i + 1)
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(id), Address: raft.ServerAddress(peer)})
		if id == os.Args[1] {
			address = peer
		}
	}
	settings := raft.DefaultConfig()
	settings.LocalID, settings.LogOutput = raft.ServerID(os.Args[1]), io.Discard
	settings.MaxAppendEntries, settings.BatchApplyCh = 1024, true
	store := must(wal.Open(os.Args[2]))
	transport := must(raft.NewTCPTransport(address, nil, 3, 10*time.Second, io.Discard))
	cached := must(raft.NewLogCache(4096, store))
	node := must(raft.NewRaft(settings, &counter{}, cached, store, raft.NewDiscardSnapshotStore(), transport))
	node.BootstrapCluster(members)
	for {
		var inFlight, milliseconds, commits int
		if _, err := fmt.Scan(&inFlight, &milliseconds); err != nil {
			return
		}
		if node.State() == raft.Leader {
			commits = commit(node, inFlight, time.Now().Add(time.Duration(milliseconds)*time.Millisecond))
		}
		fmt.Println(commits)
	}
}
