package main

import (
	"regexp"
	"sync/atomic"
	"time"
)

// A step is described in ../README.md.
type step struct {
	Action, Folder, Sort          string
	Endpoints                     []string
	Clients, Keys, Requests, Page int
	Owned                         bool
	KeyBytes                      int  `json:"key_bytes"`
	ValueBytes                    int  `json:"value_bytes"`
	InFlight                      int  `json:"in_flight"`
	UntilFull                     bool `json:"until_full"`
	PrevKV                        bool `json:"prev_kv"`
	KeysOnly                      bool `json:"keys_only"`
}

var actions = map[string]func(step, *folder){
	"fill": fill, "put": put, "get": get, "list": list, "watch": watch, "events": awaitEvents, "delete": remove, "compact": compact,
	"revoke": func(s step, f *folder) { endOwners(s, f, client.close) },
	"expire": func(s step, f *folder) { endOwners(s, f, client.abandon) },
}

var storeIsFull = regexp.MustCompile(`database space exceeded|-125`)

func fill(s step, f *folder) {
	clients := connect(s)
	clients[0].makeFolder(f.path)
	if s.Owned {
		forAll(clients, client.own)
		f.owners = clients
	} else {
		defer forAll(clients, client.close)
	}
	if s.UntilFull {
		s.Keys = 100_000_000
	}
	batchBytes := 200_000
	if usesZnodes {
		batchBytes = 20_000 // ZooKeeper keeps its last 500 writes in memory, so large ones would lower its capacity
	}
	batch := max(1, min(100, batchBytes/(s.KeyBytes+s.ValueBytes+1), s.Keys/len(clients)))
	var next atomic.Int64
	inParallel(4, 4, func(int) {
		for number := int(next.Add(1) - 1); number*batch < s.Keys; number = int(next.Add(1) - 1) {
			keys := make([]string, min(batch, s.Keys-number*batch))
			for i := range keys {
				keys[i] = f.key(number*batch+i, s.KeyBytes)
			}
			err := clients[number%len(clients)].create(keys, s.ValueBytes)
			if s.UntilFull && err != nil && storeIsFull.MatchString(err.Error()) {
				wasFull.Store(true)
				return
			}
			check("create", err)
			f.noteCreated(keys)
			noteProgress()
		}
	})
}

// burst sends requests for the folder's keys in turn.
func burst(s step, f *folder, request func(client, string)) {
	var next atomic.Int64
	withNewClients(s, func(c client) {
		inParallel(max(s.Requests, 1), max(s.InFlight, 1), func(int) { request(c, f.keys[int(next.Add(1)-1)%len(f.keys)]) })
	})
}

func put(s step, f *folder) {
	burst(s, f, func(c client, key string) {
		c.put(key, s.ValueBytes)
		f.noteChanged(key)
	})
}

func get(s step, f *folder) { burst(s, f, client.get) }

func list(s step, f *folder) {
	withNewClients(s, func(c client) {
		listed := c.list(f.path, s)
		require(listed == len(f.keys), "%s lists %d of %d keys", f.path, listed, len(f.keys))
	})
}

func watch(s step, f *folder) {
	keys := f.keys
	if s.Keys > 0 {
		keys = keys[:min(s.Keys, len(keys))]
	}
	clear(f.armed)
	for _, key := range keys {
		f.armed[key] = true
	}
	f.watchers = connect(s)
	f.expected, f.received = 0, make([]atomic.Int64, len(f.watchers))
	inParallel(len(f.watchers), 100, func(i int) {
		received := &f.received[i]
		f.watchers[i].watch(f.path, keys, s, func(count int) {
			received.Add(int64(count))
			noteProgress()
		})
	})
}

func awaitEvents(_ step, f *folder) {
	for i := range f.received {
		for f.received[i].Load() < f.expected {
			time.Sleep(20 * time.Millisecond)
		}
		require(f.received[i].Load() == f.expected, "a watcher got %d events for %d changes", f.received[i].Load(), f.expected)
	}
	forAll(f.watchers, client.close)
}

func remove(s step, f *folder) {
	withNewClients(s, func(c client) {
		c.remove(f.path, f.keys, s)
		require(c.count(f.path) == 0, "deleted keys remain")
	})
	f.noteEmptied()
}

func endOwners(s step, f *folder, end func(client)) {
	withNewClients(s, func(c client) {
		require(c.count(f.path) == len(f.keys), "a renewed lease or session has lost keys")
		forAll(f.owners, end)
		for c.count(f.path) > 0 {
			time.Sleep(200 * time.Millisecond)
		}
	})
	f.noteEmptied()
}

func compact(s step, _ *folder) {
	if !usesZnodes {
		withNewClients(s, func(c client) { c.(*etcdClient).compact(s.Endpoints) })
	}
}
