package main

import (
	"bytes"
	"context"
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"sync"
	"time"

	"go.etcd.io/etcd/client/v3/kubernetes"
)

// A slot holds one object after another. It is locked until the outcome of a write is known, so writes never conflict.
type slot struct {
	sync.Mutex
	step     int   // selects the generation and the version of the next write
	created  int64 // Unix time
	revision int64 // 0 while the slot is empty
	size     int
	checksum uint32
}

// A resource has the objects of one kind. If its templates have several versions, each object goes through them and is then
// deleted. Otherwise it is updated forever.
type resource struct {
	templates        []*template
	slots            []slot
	cachers          []*cacher // one for each API server
	isIncompressible bool
}

// A write without a value is a deletion.
type write struct {
	slot  *slot
	key   string
	value []byte
}

func newResource(name string, templates []*template, chosen settings) *resource {
	r := &resource{templates: templates, isIncompressible: chosen.Incompressible}
	for range chosen.Servers {
		r.cachers = append(r.cachers, &cacher{"/registry/" + name + "/", connect(chosen), newLedger()})
	}
	count := chosen.Objects[name]
	if count > 0 && r.versions() > 1 {
		count += count / r.versions() // so many slots are empty at any time
	}
	r.slots = make([]slot, count)
	for i := range r.slots {
		r.slots[i].step = rand.IntN(r.versions() + 1)
		r.slots[i].created = time.Now().Add(-rand.N(30 * 24 * time.Hour)).Unix()
	}
	return r
}

func (r *resource) versions() int { return len(r.templates[0].Versions) }

func (r *resource) anyCacher() *cacher { return r.cachers[rand.IntN(len(r.cachers))] }

// objectAt returns what a slot holds after a step. The version after the last one stands for the deletion.
func (r *resource) objectAt(index, step int) (source *template, id identity, version int) {
	source = r.templates[index/replicas%len(r.templates)]
	if r.versions() == 1 {
		return source, identity{slot: index}, 0
	}
	return source, identity{index, step / (r.versions() + 1)}, step % (r.versions() + 1)
}

// nextWrite builds its value in the buffer.
func (r *resource) nextWrite(index int, buffer *[]byte) write {
	slot := &r.slots[index]
	source, id, version := r.objectAt(index, slot.step)
	if version == r.versions() {
		slot.created = time.Now().Unix()
		return write{slot: slot, key: source.key(id)}
	}
	*buffer = source.value(*buffer, id, version, time.Unix(slot.created, 0), time.Now())
	if r.isIncompressible {
		randomize(*buffer)
	}
	return write{slot, source.key(id), *buffer}
}

// send returns the write's revision, or 0 for a deletion whose response was lost.
func (w write) send(client *kubernetes.Client, options kubernetes.PutOptions) int64 {
	var response kubernetes.PutResponse
	options.GetOnFailure = true
	wasRepeated := retry(func(ctx context.Context) (err error) {
		if w.value != nil {
			response, err = client.OptimisticPut(ctx, w.key, w.value, w.slot.revision, options)
			return err
		}
		deleted, err := client.OptimisticDelete(ctx, w.key, w.slot.revision, kubernetes.DeleteOptions{GetOnFailure: true})
		response = kubernetes.PutResponse(deleted)
		return err
	})
	if response.Succeeded {
		return response.Revision
	}
	wasAppliedEarlier := wasRepeated && bytes.Equal(response.KV.GetValue(), w.value)
	if !wasAppliedEarlier {
		exitOn(fmt.Errorf("%s has revision %d, but its last write had %d", w.key, response.KV.GetModRevision(), w.slot.revision))
	}
	return response.KV.GetModRevision()
}

// complete updates the slot after the store has applied the write.
func (w write) complete(revision int64) record {
	slot, oldSize := w.slot, w.slot.size
	done := record{change{maphash.String(keySeed, w.key), slot.revision, checksum(w.value), slot.checksum}, revision}
	slot.step++
	slot.revision, slot.size, slot.checksum = revision, len(w.key)+len(w.value), done.checksum
	if w.value == nil {
		slot.revision, slot.size = 0, 0
	}
	measured.addWrite(revision, oldSize, slot.size)
	return done
}

// writeAny creates, updates or deletes a random object.
func (r *resource) writeAny(buffer *[]byte) {
	index := rand.IntN(len(r.slots))
	r.slots[index].Lock()
	defer r.slots[index].Unlock()
	next := r.nextWrite(index, buffer)
	done := next.complete(next.send(r.anyCacher().client, kubernetes.PutOptions{}))
	for _, each := range r.cachers {
		each.exitOn(each.ledger.acknowledge(done, time.Now()))
	}
}

// getAny reads a random object, and compares it with its last write.
func (r *resource) getAny(*[]byte) {
	index := rand.IntN(len(r.slots))
	slot := &r.slots[index]
	slot.Lock()
	defer slot.Unlock()
	source, id, _ := r.objectAt(index, slot.step)
	found := r.anyCacher().get(source.key(id)).KV
	if found.GetModRevision() != slot.revision || receivedChecksum(found) != slot.checksum {
		exitOn(fmt.Errorf("%s has revision %d and checksum %x, but its last write had %d and %x", source.key(id),
			found.GetModRevision(), receivedChecksum(found), slot.revision, slot.checksum))
	}
}
