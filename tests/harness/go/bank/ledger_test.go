package main

import (
	"errors"
	"strings"
	"testing"

	tikverr "github.com/tikv/client-go/v2/error"
)

// Two transfers between two accounts, and a snapshot between them. Each case spoils one thing.
func TestViolationsAreFound(t *testing.T) {
	type spoiler func(first, second *transfer, between, last *snapshot)
	for _, one := range []struct {
		wanted string
		spoil  spoiler
	}{
		{"", func(_, _ *transfer, _, _ *snapshot) {}},
		{"", func(_, second *transfer, _, _ *snapshot) {
			second.commit, second.err = 0, tikverr.ErrResultUndetermined
		}},
		{"is lost", func(_, _ *transfer, _, last *snapshot) { last.writers = []uint64{10, 10} }},
		{"half of it", func(_, _ *transfer, _, last *snapshot) { last.writers = []uint64{30, 10} }},
		{"did not commit", func(first, _ *transfer, _, _ *snapshot) { first.err = errors.New("write conflict") }},
		{"missed a commit", func(_, _ *transfer, between, _ *snapshot) { between.writers = []uint64{0, 0} }},
		{"saw a later commit", func(_, _ *transfer, between, _ *snapshot) { between.at = 15 }},
		{"not in its history", func(_, _ *transfer, between, _ *snapshot) { between.writers = []uint64{11, 11} }},
	} {
		first := &transfer{start: 10, commit: 20, accounts: [2]int{0, 1}}
		second := &transfer{start: 30, commit: 40, accounts: [2]int{1, 0}, previous: [2]uint64{10, 10}}
		between, last := snapshot{25, []uint64{10, 10}}, snapshot{50, []uint64{30, 30}}
		one.spoil(first, second, &between, &last)
		book := ledger{transfers: map[uint64]*transfer{10: first, 30: second}, snapshots: []snapshot{between}}
		if err := book.check(last); (err == nil) != (one.wanted == "") || err != nil && !strings.Contains(err.Error(), one.wanted) {
			t.Errorf("got %v, wanted %q", err, one.wanted)
		}
	}
}
