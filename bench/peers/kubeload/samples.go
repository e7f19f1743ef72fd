package main

import (
	"encoding/json"
	"math"
	"os"
	"sync"
	"time"
)

const bucketsPerDoubling = 16 // bench/kubernetes/figures.py has the same

type fields map[string]any

// emit prints one line. It is a single write, so lines never mix.
func emit(kind string, line fields) {
	line["kind"], line["time"] = kind, float64(time.Now().UnixMilli())/1000
	exitOn(json.NewEncoder(os.Stdout).Encode(line))
}

func milliseconds(duration time.Duration) float64 { return float64(duration.Microseconds()) / 1000 }

// A histogram counts latencies by the logarithm of their microseconds.
type histogram map[int]int

// measurements collects the next sample. The revision and the sizes are totals; the rest starts anew with each sample.
type measurements struct {
	sync.Mutex
	latencies map[string]histogram
	errors    map[string]int
	revision  int64
	// Keys and values: of the current versions, and of all that were ever overwritten or deleted.
	liveBytes, supersededBytes int64
}

var measured = measurements{latencies: map[string]histogram{}, errors: map[string]int{}}

func (m *measurements) addLatency(kind string, took time.Duration) {
	bucket := math.Round(bucketsPerDoubling * math.Log2(float64(max(1, took.Microseconds()))))
	m.Lock()
	defer m.Unlock()
	if m.latencies[kind] == nil {
		m.latencies[kind] = histogram{}
	}
	m.latencies[kind][int(bucket)]++
}

func (m *measurements) addError(err error) {
	m.Lock()
	defer m.Unlock()
	m.errors[err.Error()]++
}

func (m *measurements) addWrite(revision int64, oldBytes, newBytes int) {
	m.Lock()
	defer m.Unlock()
	m.revision = max(m.revision, revision)
	m.liveBytes += int64(newBytes - oldBytes)
	m.supersededBytes += int64(oldBytes)
}

func (m *measurements) historyBytes() int64 {
	m.Lock()
	defer m.Unlock()
	return m.supersededBytes
}

func (m *measurements) take() fields {
	m.Lock()
	defer m.Unlock()
	sample := fields{"latencies": m.latencies, "errors": m.errors, "revision": m.revision,
		"live_bytes": m.liveBytes, "superseded_bytes": m.supersededBytes}
	m.latencies, m.errors = map[string]histogram{}, map[string]int{}
	return sample
}

// longestSchedulingDelay sleeps in short steps, and returns how late it woke up at worst. The kernel's scheduler, Go's scheduler
// and the garbage collector delay the watchers of this process in the same way.
func longestSchedulingDelay(duration time.Duration) (longest time.Duration) {
	const step = 20 * time.Millisecond
	for began := time.Now(); time.Since(began) < duration; {
		before := time.Now()
		time.Sleep(step)
		longest = max(longest, time.Since(before)-step)
	}
	return longest
}
