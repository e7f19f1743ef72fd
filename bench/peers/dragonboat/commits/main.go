// One of three dragonboat nodes with counters, for bench/library.py, which explains the arguments and the input.
// It has the log "tan", the faster one. Many shards use the default, Pebble, because tan syncs one file for each.
package main

import (
	"fmt"
	"io"
	"log"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/plugin/tan"
	"github.com/lni/dragonboat/v4/statemachine"
)

type counter struct{ value uint64 }

func (c *counter) Update(statemachine.Entry) (statemachine.Result, error) {
	c.value++
	return statemachine.Result{Value: c.value}, nil
}
func (*counter) Lookup(any) (any, error) { return nil, nil }
func (*counter) Close() error            { return nil }
func (*counter) SaveSnapshot(io.Writer, statemachine.ISnapshotFileCollection, <-chan struct{}) error {
	return nil
}
func (*counter) RecoverFromSnapshot(io.Reader, []statemachine.SnapshotFile, <-chan struct{}) error {
	return nil
}

// One goroutine keeps all commands of a shard in flight. That costs less than a goroutine for each.
func commit(host *dragonboat.NodeHost, shard uint64, inFlight int, end time.Time) (commits int) {
	session, command := host.GetNoOPSession(shard), make([]byte, 16)
	waiting := make(chan *dragonboat.RequestState, inFlight)
	for {
		for len(waiting) < inFlight && time.Now().Before(end) {
			request, err := host.Propose(session, command, 10*time.Second)
			if err != nil {
				break
			}
			waiting <- request
		}
		if len(waiting) == 0 {
			return commits
		}
		request := <-waiting
		if result := <-request.AppliedC(); result.Completed() {
			commits++
		}
		request.Release()
	}
}

func main() {
	for _, name := range []string{"config", "dragonboat", "logdb", "raft", "rsm", "tan", "transport"} {
		logger.GetLogger(name).SetLevel(logger.CRITICAL)
	}
	self, _ := strconv.ParseUint(os.Args[1], 10, 64)
	members := map[uint64]string{1: os.Args[3], 2: os.Args[4], 3: os.Args[5]}
	shards, _ := strconv.ParseUint(os.Args[6], 10, 64)
	var logs config.LogDBFactory = tan.Factory
	if shards > 1 {
		logs = nil
	}
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{NodeHostDir: os.Args[2], RTTMillisecond: 100,
		RaftAddress: members[self], Expert: config.ExpertConfig{LogDBFactory: logs}})
	if err != nil {
		log.Fatal(err)
	}
	create := func(uint64, uint64) statemachine.IStateMachine { return &counter{} }
	for shard := uint64(1); shard <= shards; shard++ {
		settings := config.Config{ShardID: shard, ReplicaID: self, HeartbeatRTT: 1, ElectionRTT: 10, CheckQuorum: true}
		if err := host.StartReplica(members, false, create, settings); err != nil {
			log.Fatal(err)
		}
	}
	for {
		var inFlight, milliseconds, led int
		if _, err := fmt.Scan(&inFlight, &milliseconds); err != nil {
			return
		}
		var commits atomic.Int64
		var running sync.WaitGroup
		end := time.Now().Add(time.Duration(milliseconds) * time.Millisecond)
		for shard := uint64(1); shard <= shards; shard++ {
			if leader, _, _, _ := host.GetLeaderID(shard); leader == self {
				led++
				running.Add(1)
				go func(shard uint64) {
					defer running.Done()
					commits.Add(int64(commit(host, shard, inFlight, end)))
				}(shard)
			}
		}
		running.Wait()
		fmt.Println(commits.Load(), led)
	}
}
