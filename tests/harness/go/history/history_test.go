package main

import "testing"

func TestCheck(t *testing.T) {
	write := func(value stamp, how outcome) operation { return operation{kind: put, value: value, outcome: how} }
	see := func(value stamp) operation { return operation{kind: read, seen: value} }
	exchange := func(expected, value stamp, how outcome) operation {
		return operation{kind: swap, expected: expected, seen: expected, value: value, outcome: how}
	}
	lateDelete := operation{kind: erase, outcome: unknown}
	for name, example := range map[string]struct {
		isLegal    bool
		operations []operation // one after the other
	}{
		"an unanswered write comes late":   {true, []operation{write(1, unknown), write(2, done), see(2), see(1)}},
		"an unanswered write never comes":  {true, []operation{write(1, unknown), see(absent)}},
		"an unanswered delete comes late":  {true, []operation{lateDelete, write(1, done), see(1), see(absent)}},
		"an acknowledged write is lost":    {false, []operation{write(1, done), see(absent)}},
		"a read is stale":                  {false, []operation{write(1, done), write(2, done), see(1)}},
		"a refused write takes effect":     {false, []operation{write(1, refused), see(1)}},
		"a write is seen before it began":  {false, []operation{see(1), write(1, unknown)}},
		"one request takes effect twice":   {false, []operation{write(1, unknown), see(1), write(2, done), see(1)}},
		"one delete takes effect twice":    {false, []operation{lateDelete, write(1, done), see(absent), write(2, done), see(absent)}},
		"two swaps replace the same value": {false, []operation{write(1, done), exchange(1, 2, done), exchange(1, 3, unknown), see(3)}},
	} {
		history := newHistory()
		for i, one := range example.operations {
			one.began, one.ended = int64(2*i), int64(2*i+1)
			history.add("key", one)
		}
		if violations := history.check(); (len(violations) == 0) != example.isLegal {
			t.Errorf("%s: %q", name, violations)
		}
	}
}
