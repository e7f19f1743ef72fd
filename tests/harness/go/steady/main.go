// steady etcd|zookeeper ADDRESS NAME WRITER... is the clients of the member NAME: a watcher of each WRITER's key and, after the
// command "start", a small writer and the holder of a lease or session.
//
// It prints a line when it watches. Then it answers each command, a line of JSON, with a line that has its report.
package main

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
)

const (
	leaseTime     = 10 * time.Second
	writeInterval = 100 * time.Millisecond
	writeTimeout  = 30 * time.Second
)

// A client has one connection.
type client interface {
	// create makes a key that can be watched and put.
	create(key string, value []byte) error
	put(key string, value []byte) error
	// watch returns once it watches. It calls record.saw with each number that is put, or at least with the last one.
	watch(key string, record *record)
	// hold returns once it has a lease or session that owns the key.
	hold(key string, record *record)
	exists(key string) (bool, error)
}

type command struct {
	Action   string `json:"action"` // start, create, stop, or report
	Count    int    `json:"count"`
	Bytes    int    `json:"bytes"`
	InFlight int    `json:"in_flight"`
}

// untilSuccess is for the preparations, whose failures are not judged.
func untilSuccess(attempt func() error) {
	for attempt() != nil {
		time.Sleep(writeInterval)
	}
}

// write puts 1, 2, 3, ... until `stop` is closed. It repeats no write.
func write(c client, key string, record *record, stop <-chan struct{}) {
	ticker := time.NewTicker(writeInterval)
	defer ticker.Stop()
	for number := 1; ; number++ {
		began := time.Now()
		record.wrote(number, began, c.put(key, []byte(strconv.Itoa(number))))
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
	}
}

// createMany makes new keys with random values.
func createMany(c client, order command, record *record) {
	var begun atomic.Int64
	var group sync.WaitGroup
	for range order.InFlight {
		group.Go(func() {
			for begun.Add(1) <= int64(order.Count) {
				value := make([]byte, order.Bytes)
				_, _ = rand.Read(value)
				if err := c.create("/bulk-"+rand.Text(), value); err != nil {
					record.lost("bulk write", err)
				}
			}
		})
	}
	group.Wait()
}

// checkOwned reports a lease that the servers ended without the client's notice.
func checkOwned(c client, key string, record *record) {
	if exists, err := c.exists(key); err == nil && !exists {
		record.lostOnce("lease", fmt.Errorf("%s is gone", key))
	}
}

func main() {
	api, address, name, writers := os.Args[1], os.Args[2], os.Args[3], os.Args[4:]
	connect := map[string]func(string) client{"etcd": connectEtcd, "zookeeper": connectZookeeper}[api]
	small, bulk := connect(address), sync.OnceValue(func() client { return connect(address) })
	record := newRecord()
	for _, writer := range writers {
		small.watch("/"+writer, record)
	}

	var writing sync.WaitGroup
	stop, owned := make(chan struct{}), "/owned-"+name
	input := json.NewDecoder(os.Stdin)
	for {
		record.print()
		var order command
		if input.Decode(&order) != nil {
			return
		}
		switch order.Action {
		case "start":
			small.hold(owned, record)
			writing.Go(func() { write(small, "/"+name, record, stop) })
		case "create":
			createMany(bulk(), order, record)
		case "stop":
			close(stop)
			writing.Wait()
			checkOwned(small, owned, record)
		}
	}
}
