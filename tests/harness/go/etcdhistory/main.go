// Judges a recorded history of etcd's API (docs/internals/formats/history.md) with Porcupine. It shares no code with
// `quorate sim check-history`. Usage: etcdhistory FILE. Exit code 0: linearizable; 1: not; 2: no verdict.
package main

import (
	"cmp"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Porcupine's memory grows with the square of the operations, so a long history is judged in parts of at least this length.
const partLength = 1000

func main() {
	operations := settle(parse(os.Args[1]))
	slices.SortFunc(operations, func(a, b *operation) int { return cmp.Compare(a.invoked, b.invoked) })
	state := store{revision: 1, keys: map[string]keyValue{}}
	for rest := operations; len(rest) > 0; {
		part := firstPart(rest)
		state, rest = judge(state, part), rest[len(part):]
	}
	fmt.Printf("linearizable: %d operations, %d revisions\n", len(operations), state.revision-1)
}

// firstPart ends at a moment without an open operation, so each linearization has all of it before the rest.
func firstPart(operations []*operation) []*operation {
	var returned int64
	for i, one := range operations {
		if i >= partLength && one.invoked > returned {
			return operations[:i]
		}
		returned = max(returned, one.returned)
	}
	return operations
}

// judge returns the state after the part, or ends the program.
func judge(state store, part []*operation) store {
	model := porcupine.Model{
		Init:  func() any { return state },
		Step:  func(before, input, _ any) (bool, any) { return before.(store).step(input.(*operation)) },
		Equal: func(a, b any) bool { return a.(store).equal(b.(store)) },
	}
	var history []porcupine.Operation
	for _, one := range part {
		history = append(history, porcupine.Operation{Input: one, Call: one.invoked, Return: one.returned})
	}
	result, search := porcupine.CheckOperationsVerbose(model, history, time.Minute)
	if result == porcupine.Unknown {
		fmt.Printf("no verdict within a minute on %d operations from line %d\n", len(part), part[0].line)
		os.Exit(2)
	}
	var longest []porcupine.Operation
	for _, order := range search.PartialLinearizationsOperations()[0] {
		if len(order) > len(longest) {
			longest = order
		}
	}
	ordered := map[*operation]bool{}
	for _, one := range longest {
		_, state = state.step(one.Input.(*operation))
		ordered[one.Input.(*operation)] = true
	}
	if result == porcupine.Illegal {
		rest := slices.DeleteFunc(part, func(one *operation) bool { return ordered[one] })
		next := slices.MinFunc(rest, func(a, b *operation) int { return cmp.Compare(a.returned, b.returned) })
		fmt.Printf("not linearizable: the longest order ends at revision %d, without line %d\n", state.revision, next.line)
		os.Exit(1)
	}
	return state
}
