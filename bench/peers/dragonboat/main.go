// One of three dragonboat nodes with many empty groups. It has Quorate's timers: a heartbeat every 100 ms, and an election
// after a second.
//
//	dragonboat -peers 127.0.0.1:1,127.0.0.1:2,127.0.0.1:3 -node 1 -groups 1000 -dir DIR -http 127.0.0.1:4
//
// GET / tells how many groups each node leads, as far as this node knows, and how many elections this node has won.
package main

import (
	"encoding/json"
	"flag"
	"io"
	"log"
	"net/http"
	"strings"
	"sync"

	"github.com/lni/dragonboat/v4"
	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/logger"
	"github.com/lni/dragonboat/v4/raftio"
	"github.com/lni/dragonboat/v4/statemachine"
)

var (
	peers     = flag.String("peers", "", "comma-separated host:port of all nodes")
	node      = flag.Uint64("node", 1, "this node's place among them, from 1")
	groups    = flag.Uint64("groups", 1000, "Raft groups")
	directory = flag.String("dir", "", "for the data")
	address   = flag.String("http", "", "host:port")
	quiesce   = flag.Bool("quiesce", false, "dragonboat's option for idle groups")
)

type emptyMachine struct{}

func (emptyMachine) Update(statemachine.Entry) (statemachine.Result, error) {
	return statemachine.Result{}, nil
}
func (emptyMachine) Lookup(any) (any, error) { return nil, nil }
func (emptyMachine) Close() error            { return nil }
func (emptyMachine) SaveSnapshot(io.Writer, statemachine.ISnapshotFileCollection, <-chan struct{}) error {
	return nil
}
func (emptyMachine) RecoverFromSnapshot(io.Reader, []statemachine.SnapshotFile, <-chan struct{}) error {
	return nil
}

type leaders struct {
	lock      sync.Mutex
	ofGroup   map[uint64]uint64
	Leaders   [4]int // by node; at 0, the groups without a leader
	Elections int
}

func (l *leaders) LeaderUpdated(news raftio.LeaderInfo) {
	l.lock.Lock()
	defer l.lock.Unlock()
	if news.LeaderID == *node && l.ofGroup[news.ShardID] != *node {
		l.Elections++
	}
	l.Leaders[l.ofGroup[news.ShardID]]--
	l.Leaders[news.LeaderID]++
	l.ofGroup[news.ShardID] = news.LeaderID
}

func (l *leaders) ServeHTTP(out http.ResponseWriter, _ *http.Request) {
	l.lock.Lock()
	defer l.lock.Unlock()
	json.NewEncoder(out).Encode(l)
}

func main() {
	flag.Parse()
	for _, name := range []string{"config", "dragonboat", "logdb", "pebblekv", "raft", "rsm", "transport"} {
		logger.GetLogger(name).SetLevel(logger.CRITICAL)
	}
	members := map[uint64]string{}
	for i, peer := range strings.Split(*peers, ",") {
		members[uint64(i+1)] = peer
	}
	known := &leaders{ofGroup: map[uint64]uint64{}, Leaders: [4]int{int(*groups)}}
	go func() { log.Fatal(http.ListenAndServe(*address, known)) }()
	host, err := dragonboat.NewNodeHost(config.NodeHostConfig{
		NodeHostDir: *directory, RTTMillisecond: 100, RaftAddress: members[*node], RaftEventListener: known,
		Expert: config.ExpertConfig{LogDB: config.GetTinyMemLogDBConfig()},
	})
	if err != nil {
		log.Fatal(err)
	}
	create := func(uint64, uint64) statemachine.IStateMachine { return emptyMachine{} }
	for group := range *groups {
		settings := config.Config{ShardID: group + 1, ReplicaID: *node, HeartbeatRTT: 1, ElectionRTT: 10, CheckQuorum: true,
			PreVote: true, Quiesce: *quiesce}
		if err := host.StartReplica(members, false, create, settings); err != nil {
			log.Fatal(err)
		}
	}
	select {}
}
