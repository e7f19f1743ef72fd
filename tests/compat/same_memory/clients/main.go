// Ordinary clients of etcd or ZooKeeper. Each line of the input is a JSON list of steps, which run at the same time.
// Each line of the output is the result of one such list. The program exits at the first thing that a user would notice.
package main

import (
	"encoding/json"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// Slowness is no failure, because the machine may be busy. Only this long without any response or event is one.
const patienceSeconds = 120

var (
	output       sync.Mutex
	idleSeconds  atomic.Int64
	keysCreated  atomic.Int64
	longRemovals atomic.Int64
	wasFull      atomic.Bool
	usesZnodes   = os.Args[1] == "zookeeper"
)

func report(failure string) {
	output.Lock()
	defer output.Unlock()
	json.NewEncoder(os.Stdout).Encode(map[string]any{"failure": failure, "keys": keysCreated.Load(), "long_removals": longRemovals.Load()})
	if failure != "" {
		os.Exit(1)
	}
}

func require(condition bool, format string, arguments ...any) {
	if !condition {
		report(fmt.Sprintf(format, arguments...))
	}
}

func check(what string, err error) {
	if err != nil {
		report(what + ": " + err.Error())
	}
}

func noteProgress() { idleSeconds.Store(0) }

// inParallel calls work for 0 to count-1, with at most width calls at a time.
func inParallel(count, width int, work func(int)) {
	var next atomic.Int64
	var group sync.WaitGroup
	for range min(count, width) {
		group.Go(func() {
			for i := int(next.Add(1)); i <= count; i = int(next.Add(1)) {
				work(i - 1)
				noteProgress()
			}
		})
	}
	group.Wait()
}

func runTogether(steps []step) {
	done := make(chan struct{})
	go func() {
		inParallel(len(steps), len(steps), func(i int) { actions[steps[i].Action](steps[i], folderOf(steps[i].Folder)) })
		close(done)
	}()
	for {
		select {
		case <-done:
			return
		case <-time.After(time.Second):
			require(idleSeconds.Add(1) < patienceSeconds, "no response or event for %d s", patienceSeconds)
		}
	}
}

func main() {
	input := json.NewDecoder(os.Stdin)
	input.DisallowUnknownFields()
	for input.More() {
		var steps []step
		if err := input.Decode(&steps); err != nil {
			panic(err)
		}
		runTogether(steps)
		report("")
	}
}
