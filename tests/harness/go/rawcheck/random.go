package main

import (
	"fmt"
	"hash/crc64"
	"maps"
	"math/rand"
	"slices"
	"strings"

	"github.com/tikv/client-go/v2/rawkv"

	"quorate/tests/harness/must"
)

const keyCount = 600

// A model has what the cluster must have.
type model struct {
	client *rawkv.Client
	random *rand.Rand
	pairs  map[string][]byte
}

func keyOf(number int) []byte { return fmt.Appendf(nil, "go/key/%04d", number) }

func (m *model) key() []byte { return keyOf(m.random.Intn(keyCount)) }

// Some values are empty, which differs from a missing key.
func (m *model) value() []byte {
	return []byte(strings.Repeat(fmt.Sprint(m.random.Uint32()), m.random.Intn(20)))
}

func (m *model) keys(most int) (keys [][]byte) {
	for _, number := range m.random.Perm(keyCount)[:1+m.random.Intn(most)] {
		keys = append(keys, keyOf(number))
	}
	return keys
}

// interval returns two bounds, and the keys between them in order.
func (m *model) interval(most int) (from, to []byte, inside []string) {
	first := m.random.Intn(keyCount)
	from, to = keyOf(first), keyOf(first+1+m.random.Intn(most))
	for _, key := range slices.Sorted(maps.Keys(m.pairs)) {
		if key >= string(from) && key < string(to) {
			inside = append(inside, key)
		}
	}
	return from, to, inside
}

func (m *model) put() {
	key, value := m.key(), m.value()
	must.Succeed(m.client.Put(ctx, key, value))
	m.pairs[string(key)] = value
}

func (m *model) batchPut() {
	keys := m.keys(30)
	var values [][]byte
	for _, key := range keys {
		values = append(values, m.value())
		m.pairs[string(key)] = values[len(values)-1]
	}
	must.Succeed(m.client.BatchPut(ctx, keys, values))
}

func (m *model) get() {
	key := m.key()
	must.Equal("get of "+string(key), must.Get(m.client.Get(ctx, key)), m.pairs[string(key)])
}

func (m *model) batchGet() {
	keys := m.keys(30)
	for i, found := range must.Get(m.client.BatchGet(ctx, keys)) {
		must.Equal("batch get of "+string(keys[i]), found, m.pairs[string(keys[i])])
	}
}

func (m *model) delete() {
	key := m.key()
	must.Succeed(m.client.Delete(ctx, key))
	delete(m.pairs, string(key))
}

func (m *model) batchDelete() {
	keys := m.keys(5)
	must.Succeed(m.client.BatchDelete(ctx, keys))
	for _, key := range keys {
		delete(m.pairs, string(key))
	}
}

func (m *model) deleteRange() {
	from, to, inside := m.interval(15)
	must.Succeed(m.client.DeleteRange(ctx, from, to))
	for _, key := range inside {
		delete(m.pairs, key)
	}
}

func (m *model) compareAndSwap() {
	key, next := m.key(), m.value()
	former := m.pairs[string(key)]
	expected := [][]byte{former, nil, {}, next}[m.random.Intn(4)]
	found, swapped, err := m.client.CompareAndSwap(ctx, key, expected, next)
	must.Succeed(err)
	must.Equal("former value of "+string(key), found, former)
	must.Equal("swap of "+string(key), swapped, (expected == nil) == (former == nil) && string(expected) == string(former))
	if swapped {
		m.pairs[string(key)] = next
	}
}

func (m *model) scan() {
	from, to, wanted := m.interval(200)
	scan, limit, keysOnly := m.client.Scan, 1+m.random.Intn(150), m.random.Intn(4) == 0
	if m.random.Intn(2) == 0 {
		scan, from, to = m.client.ReverseScan, to, from
		slices.Reverse(wanted)
	}
	var options []rawkv.RawOption
	if keysOnly {
		options = append(options, rawkv.ScanKeyOnly())
	}
	keys, values, err := scan(ctx, from, to, limit, options...)
	must.Succeed(err)
	what := fmt.Sprintf("scan from %s to %s", from, to)
	must.Equal(what, fmt.Sprintf("%s", keys), fmt.Sprintf("%s", wanted[:min(limit, len(wanted))]))
	for i, key := range keys {
		if keysOnly {
			must.Equal(what, values[i], []byte{})
		} else {
			must.Equal(what, values[i], m.pairs[string(key)])
		}
	}
}

func (m *model) checksum() {
	from, to, inside := m.interval(200)
	var wanted rawkv.RawChecksum
	for _, key := range inside {
		pair := append([]byte(key), m.pairs[key]...)
		wanted.Crc64Xor ^= crc64.Checksum(pair, crc64.MakeTable(crc64.ECMA))
		wanted.TotalKvs++
		wanted.TotalBytes += uint64(len(pair))
	}
	must.Equal("checksum", must.Get(m.client.Checksum(ctx, from, to)), wanted)
}

// The client's routes become stale, because it does not learn of its own split.
func (m *model) split() {
	if m.random.Intn(8) == 0 {
		answer := must.Get(m.client.GetPDClient().SplitRegions(ctx, m.keys(2)))
		must.Equal("per cent of a split", answer.FinishedPercentage, uint64(100))
	}
}

func checkRandomCalls(client *rawkv.Client, steps int) {
	m := &model{client, rand.New(rand.NewSource(1)), map[string][]byte{}}
	must.Succeed(client.DeleteRange(ctx, []byte("go/"), []byte("go0")))
	calls := []func(){m.put, m.batchPut, m.get, m.batchGet, m.delete, m.batchDelete, m.deleteRange, m.compareAndSwap, m.scan,
		m.checksum, m.split}
	for range steps {
		calls[m.random.Intn(len(calls))]()
	}
}
