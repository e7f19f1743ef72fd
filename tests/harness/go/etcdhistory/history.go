package main

import (
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"

	"quorate/tests/harness/must"
)

// An operation is an `op` record. A revision of the trail has the same form: its kind is that of its changes, and its
// `returned` is their `at`.
type operation struct {
	line                                           int
	kind, outcome, key, end, value, other          string
	invoked, returned, argument, revision, deleted int64
	succeeded                                      bool
	kvs                                            map[string]keyValue
}

func (o *operation) covers(key string) bool {
	return key == o.key || (o.end != "" && key > o.key && (o.end == "\x00" || key < o.end))
}

func parse(path string) (operations, trail []*operation) {
	for index, line := range strings.Split(string(must.Get(os.ReadFile(path))), "\n") {
		word, rest, _ := strings.Cut(line, " ")
		if word != "op" && word != "kv" && word != "change" {
			continue
		}
		text := map[string]string{}
		for field := range strings.SplitSeq(rest, " ") {
			name, value, _ := strings.Cut(field, "=")
			text[name] = must.Get(url.PathUnescape(value))
		}
		number := func(name string) int64 { return must.Get(strconv.ParseInt("0"+text[name], 10, 64)) }
		kv := keyValue{text["value"], number("created"), number("modified"), number("version"), number("lease")}
		one := &operation{index + 1, text["kind"], text["outcome"], text["key"], text["end"], text["value"], text["other"],
			number("invoked"), number("returned") + number("at"), number("argument"), number("revision"), number("deleted"),
			number("succeeded") == 1, map[string]keyValue{}}
		switch word {
		case "op":
			operations = append(operations, one)
		case "kv":
			operations[len(operations)-1].kvs[one.key] = kv
		case "change":
			if len(trail) == 0 || trail[len(trail)-1].revision != one.revision {
				trail = append(trail, one)
			}
			trail[len(trail)-1].kvs[one.key] = kv
		}
	}
	return operations, trail
}

// settle returns the writes and the linearizable reads, none of them open: each open write would double the search. As in
// etcd's robustness tests, watchers say which writes without an answer took effect. A deletion that no answer names becomes a
// `removal`, if a delete without an answer or the end of a lease can have caused it.
func settle(operations, trail []*operation) (settled []*operation) {
	answered := map[int64]bool{}
	byValue := map[string]*operation{}
	var openDeletes []*operation
	for _, one := range operations {
		byValue[one.value] = one
		switch {
		case one.outcome == "ok" && slices.Contains([]string{"range", "put", "txn", "delete"}, one.kind):
			settled = append(settled, one)
			answered[one.revision] = answered[one.revision] || one.kind == "put" || one.succeeded || one.deleted > 0
		case one.outcome == "unknown" && one.kind == "delete":
			openDeletes = append(openDeletes, one)
		}
	}
	lastPut := map[string]*operation{}
	for _, change := range trail {
		if write := byValue[change.value]; change.kind == "put" && write != nil {
			for key := range change.kvs {
				lastPut[key] = write
			}
			if write.outcome == "unknown" {
				write.revision, write.returned, write.succeeded = change.revision, change.returned, true
				settled = append(settled, write)
			}
		} else if put := lastPut[change.key]; change.kind == "delete" && put != nil && !answered[change.revision] {
			isLeased := put.kind == "put" && put.argument != 0
			isCause := func(one *operation) bool { return one.invoked <= change.returned && one.covers(change.key) }
			if isLeased || slices.ContainsFunc(openDeletes, isCause) {
				change.kind, change.invoked = "removal", put.invoked
				settled = append(settled, change)
			}
		}
	}
	return settled
}
