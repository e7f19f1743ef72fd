package main

import (
	"encoding/json"
	"os"
	"sync"
	"time"

	"quorate/tests/harness/must"
)

// record is what the clients of one member have seen.
type record struct {
	mutex       sync.Mutex
	lastSuccess time.Time

	Losses       map[string][]string `json:"losses"`        // errors, by what was lost
	Seen         map[string]int      `json:"seen"`          // the highest number that the watcher has seen in each key
	Acknowledged int                 `json:"acknowledged"`  // the number of the last small write that succeeded
	LatenciesMs  []float64           `json:"latencies_ms"`  // of the small writes that succeeded
	LongestPause float64             `json:"longest_pause"` // seconds from a small write's success to the next one's, or to the last failure
}

func newRecord() *record {
	return &record{Losses: map[string][]string{}, Seen: map[string]int{}, LatenciesMs: []float64{}}
}

func (r *record) lost(what string, err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.Losses[what] = append(r.Losses[what], err.Error())
}

func (r *record) lostOnce(what string, err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.Losses[what] == nil {
		r.Losses[what] = []string{err.Error()}
	}
}

func (r *record) saw(key string, number int) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	r.Seen[key] = max(r.Seen[key], number)
}

func (r *record) wrote(number int, began time.Time, err error) {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	if r.lastSuccess.IsZero() {
		r.lastSuccess = began
	}
	r.LongestPause = max(r.LongestPause, time.Since(r.lastSuccess).Seconds())
	if err != nil {
		r.Losses["write"] = append(r.Losses["write"], err.Error())
		return
	}
	r.lastSuccess, r.Acknowledged = time.Now(), number
	r.LatenciesMs = append(r.LatenciesMs, float64(time.Since(began).Microseconds())/1000)
}

func (r *record) print() {
	r.mutex.Lock()
	defer r.mutex.Unlock()
	must.Succeed(json.NewEncoder(os.Stdout).Encode(r))
}
