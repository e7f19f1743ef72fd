package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
)

const maxInFlight = 400 // requests of one kind

// A controlPlane models all API servers.
type controlPlane struct {
	resources map[string]*resource
	largest   *resource // has the preloaded history, the gets and the consistent lists
	events    *events
	stop      chan struct{} // closing it ends the offered load
	requests  sync.WaitGroup
}

func newControlPlane(chosen settings) *controlPlane {
	text, err := os.ReadFile(chosen.Templates)
	exitOn(err)
	var templates map[string][]*template
	exitOn(json.Unmarshal(text, &templates))
	for _, ofResource := range templates {
		for _, each := range ofResource {
			exitOn(each.locateVariables())
		}
	}
	p := &controlPlane{resources: map[string]*resource{}, events: newEvents(templates["events"], chosen), stop: make(chan struct{})}
	for name := range chosen.Objects {
		added := newResource(name, templates[name], chosen)
		p.resources[name] = added
		if p.largest == nil || len(added.slots) > len(p.largest.slots) {
			p.largest = added
		}
	}
	return p
}

// execute only starts an offer, a list or a compaction. The next "settle" waits for them.
func (p *controlPlane) execute(next command) {
	switch next.Name {
	case "preload":
		p.preload(next.History)
	case "offer":
		for kind, rate := range next.Rates {
			p.requests.Go(func() { p.offer(kind, rate) })
		}
	case "list":
		p.requests.Go(func() { p.list(next.Server) })
	case "compact":
		p.requests.Go(func() { p.compact(next.Revision) })
	case "settle":
		p.settle()
	default:
		exitOn(fmt.Errorf("unknown command %q", next.Name))
	}
}

// preload fills the store, and then starts the watches.
func (p *controlPlane) preload(historyBytes int64) {
	for _, each := range p.resources {
		each.preload(func() bool { return false })
	}
	hasHistory := func() bool { return measured.historyBytes() >= historyBytes }
	for !hasHistory() {
		p.largest.preload(hasHistory)
	}
	p.forAllResources(func(each *resource) {
		for _, cacher := range each.cachers {
			go cacher.watch(cacher.storeRevision())
		}
	})
}

// forAllResources does the work concurrently, and waits for it.
func (p *controlPlane) forAllResources(work func(*resource)) {
	var all sync.WaitGroup
	for _, each := range p.resources {
		all.Go(func() { work(each) })
	}
	all.Wait()
}

// request returns the function that sends one request of a kind. It may use the buffer for a value.
func (p *controlPlane) request(kind string) func(buffer *[]byte) {
	switch kind {
	case "events":
		return p.events.create
	case "gets":
		return p.largest.getAny
	case "consistent_lists":
		return func(*[]byte) { measured.addLatency("cache_waits", p.largest.anyCacher().waitUntilFresh()) }
	default:
		return p.resources[kind].writeAny
	}
}

// offer is an open loop with random arrivals. A latency counts from the time when the request was due, so it includes the backlog.
func (p *controlPlane) offer(kind string, rate float64) {
	send, arrivals, workers := p.request(kind), make(chan time.Time), 0
	defer close(arrivals)
	work := func() {
		var buffer []byte
		for due := range arrivals {
			send(&buffer)
			measured.addLatency(kind, time.Since(due))
		}
	}
	for due := time.Now(); ; {
		due = due.Add(time.Duration(rand.ExpFloat64() / rate * float64(time.Second)))
		if !p.sleepUntil(due) {
			return
		}
		select {
		case arrivals <- due:
		default:
			if workers < maxInFlight {
				workers++
				p.requests.Go(work)
			}
			arrivals <- due
		}
	}
}

// sleepUntil returns false if the load is stopped.
func (p *controlPlane) sleepUntil(due time.Time) bool {
	for {
		select {
		case <-p.stop:
			return false
		default:
		}
		remaining := time.Until(due)
		if remaining <= 0 {
			return true
		}
		time.Sleep(min(remaining, 100*time.Millisecond))
	}
}

// list reads every watched resource in full, as an API server does to check its caches.
func (p *controlPlane) list(server int) {
	began := time.Now()
	var hasFailed atomic.Bool
	p.forAllResources(func(each *resource) {
		if err := each.cachers[server].list(); err != nil {
			measured.addError(fmt.Errorf("list: %w", err))
			hasFailed.Store(true)
		}
	})
	name := "list"
	if hasFailed.Load() {
		name = "failed list"
	}
	emit("span", fields{"name": name, "seconds": time.Since(began).Seconds(), "server": server})
}

func (p *controlPlane) compact(revision int64) {
	began := time.Now()
	retry(func(ctx context.Context) error {
		_, err := p.events.servers[0].client.Compact(ctx, revision)
		if errors.Is(err, rpctypes.ErrCompacted) { // by an earlier attempt
			return nil
		}
		return err
	})
	emit("span", fields{"name": "compaction", "seconds": time.Since(began).Seconds()})
}

// settle stops the load, waits for all responses and events, and checks each watch.
func (p *controlPlane) settle() {
	close(p.stop)
	p.requests.Wait()
	p.stop = make(chan struct{})
	var total atomic.Int64
	p.forAllResources(func(each *resource) {
		for _, cacher := range each.cachers {
			cacher.waitUntilFresh()
			matched, err := cacher.ledger.check()
			cacher.exitOn(err)
			total.Add(int64(matched))
		}
	})
	emit("check", fields{"events": total.Load()})
}

func (p *controlPlane) printSamples() {
	for {
		delay := longestSchedulingDelay(time.Second)
		lags := map[string][]float64{}
		for name, each := range p.resources {
			if len(each.slots) == 0 {
				continue
			}
			for _, cacher := range each.cachers {
				lags[name] = append(lags[name], milliseconds(cacher.ledger.takeLag(time.Now())))
			}
		}
		sample := measured.take()
		sample["lag_ms"], sample["client_delay_ms"] = lags, milliseconds(delay)
		emit("sample", sample)
	}
}
