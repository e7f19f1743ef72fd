package main

// The operations of each key, and their check with porcupine. A history is linearizable if that of each key is.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/anishathalye/porcupine"
)

type kind string

const (
	read  kind = "read"
	put   kind = "put"
	erase kind = "delete"
	swap  kind = "compare-and-swap"
)

type outcome int8

const (
	done outcome = iota
	refused
	unknown
)

type operation struct {
	kind                  kind
	outcome               outcome
	value, expected, seen stamp
	began, ended          int64
}

func (o operation) String() string {
	return fmt.Sprintf("%10.6f to %10.6f s: %s value=%d expected=%d seen=%d %s", float64(o.began)/1e9, float64(o.ended)/1e9,
		o.kind, o.value, o.expected, o.seen, [...]string{"done", "refused", "unknown"}[o.outcome])
}

var start = time.Now()

func now() int64 { return int64(time.Since(start)) }

type history struct {
	lock       sync.Mutex
	keys       map[string][]operation
	outcomes   [3]int // of writes
	violations []string
}

func newHistory() *history { return &history{keys: map[string][]operation{}} }

func (h *history) add(key string, one operation) {
	h.lock.Lock()
	defer h.lock.Unlock()
	h.keys[key] = append(h.keys[key], one)
	if one.kind != read {
		h.outcomes[one.outcome]++
	}
}

func (h *history) violate(text string) {
	h.lock.Lock()
	defer h.lock.Unlock()
	h.violations = append(h.violations, text)
}

// check returns all violations. It runs when nothing is added any more.
func (h *history) check() []string {
	for _, key := range slices.Sorted(maps.Keys(h.keys)) {
		operations := h.keys[key]
		switch result, search := porcupine.CheckOperationsVerbose(model, settle(operations), time.Minute); result {
		case porcupine.Illegal:
			h.violate(key + " is not linearizable:\n" + surroundings(operations, search))
		case porcupine.Unknown:
			h.violate(key + " could not be checked within a minute")
		}
	}
	return h.violations
}

// settle leaves no write open, because each open write would double the search. A write without an answer whose value was
// seen has taken effect before that. If nobody saw the value, the history is legal with the write exactly if it is without.
// A delete without an answer becomes a credit in the state.
func settle(operations []operation) (settled []porcupine.Operation) {
	firstSeen := map[stamp]int64{}
	for _, one := range operations {
		if earlier, isSeen := firstSeen[one.seen]; one.outcome == done && (!isSeen || one.ended < earlier) {
			firstSeen[one.seen] = one.ended
		}
	}
	for _, one := range operations {
		seenAt, isSeen := firstSeen[one.value]
		switch {
		case one.outcome == done:
		case one.outcome == unknown && one.kind == erase:
			one.ended = one.began
		case one.outcome == unknown && isSeen:
			one.ended, one.seen = max(one.began, seenAt), one.expected
		default:
			continue
		}
		settled = append(settled, porcupine.Operation{Input: one, Call: one.began, Return: one.ended})
	}
	return settled
}

type state struct {
	value       stamp
	lateDeletes int // deletes without an answer that may still take effect
}

var model = porcupine.Model{
	Init: func() any { return state{} },
	Step: func(before, input, _ any) (bool, any) {
		key, one := before.(state), input.(operation)
		switch {
		case one.kind == erase && one.outcome == unknown:
			key.lateDeletes++
		case one.kind == erase || one.kind == put:
			key.value = one.value
		default:
			if one.seen == absent && key.value != absent && key.lateDeletes > 0 {
				key = state{absent, key.lateDeletes - 1}
			}
			if one.seen != key.value {
				return false, key
			}
			if one.kind == swap && one.seen == one.expected {
				key.value = one.value
			}
		}
		return true, key
	},
}

// surroundings lists the operations around the place where the search came furthest.
func surroundings(operations []operation, search porcupine.LinearizationInfo) string {
	var longest []porcupine.Operation
	for _, order := range search.PartialLinearizationsOperations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	slices.SortFunc(operations, func(a, b operation) int { return cmp.Compare(a.began, b.began) })
	place := 0
	if len(longest) > 0 {
		place = slices.IndexFunc(operations, func(one operation) bool { return one.began >= longest[len(longest)-1].Call })
	}
	var text strings.Builder
	for _, one := range operations[max(place-10, 0):min(place+10, len(operations))] {
		fmt.Fprintln(&text, "  ", one)
	}
	return text.String()
}
