package main

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
)

// A folder is what the clients expect of the keys with one prefix, or of the children of one znode.
type folder struct {
	sync.Mutex
	path     string
	keys     []string
	owners   []client
	watchers []client
	// The keys whose ZooKeeper watches have not fired yet.
	armed map[string]bool
	// The events that each watcher must get, and those that each has got.
	expected int64
	received []atomic.Int64
}

var folders sync.Map

func folderOf(name string) *folder {
	f, _ := folders.LoadOrStore(name, &folder{path: "/" + name, armed: map[string]bool{}})
	return f.(*folder)
}

// key spreads consecutive numbers over the folder.
func (f *folder) key(number, bytes int) string {
	key := fmt.Sprintf("%s/%08x", f.path, uint32(number)*0x9E3779B1)
	return key + strings.Repeat("k", max(0, bytes-len(key)))
}

func (f *folder) noteCreated(keys []string) {
	f.noteChanged(keys...)
	f.Lock()
	defer f.Unlock()
	f.keys = append(f.keys, keys...)
	keysCreated.Add(int64(len(keys)))
}

func (f *folder) noteChanged(keys ...string) {
	f.Lock()
	defer f.Unlock()
	for _, key := range keys {
		if !usesZnodes || f.armed[key] {
			f.expected++
			delete(f.armed, key)
		}
	}
}

func (f *folder) noteEmptied() {
	f.noteChanged(f.keys...)
	f.keys = nil
}

var noise = func() []byte {
	bytes := make([]byte, 8<<20)
	rand.NewChaCha8([32]byte{}).Read(bytes)
	return bytes
}()

// value cannot be compressed.
func value(bytes int) []byte { return noise[rand.IntN(len(noise)-bytes):][:bytes] }
