package main

// The sequential specification: etcd's key-value store, by its API reference.

import "maps"

type keyValue struct {
	value                             string
	created, modified, version, lease int64
}

// A store is immutable.
type store struct {
	revision int64
	keys     map[string]keyValue
}

func (s store) equal(other store) bool {
	return s.revision == other.revision && maps.Equal(s.keys, other.keys)
}

// step executes the operation, and says whether its recorded answer is the store's.
func (s store) step(one *operation) (bool, store) {
	isRight := true
	switch one.kind {
	case "range":
		isRight = maps.Equal(one.kvs, s.within(one))
	case "put":
		s = s.put(one, one.argument)
	case "txn":
		if isRight = one.succeeded == (s.keys[one.key].modified == one.argument); one.succeeded {
			s = s.put(one, 0)
		} else {
			isRight = isRight && maps.Equal(one.kvs, s.within(one))
		}
	case "delete":
		found := s.within(one)
		isRight = one.deleted == int64(len(found)) && (one.argument != 1 || maps.Equal(one.kvs, found))
		s = s.without(found)
	case "removal":
		s = s.without(one.kvs)
	}
	return isRight && s.revision == one.revision, s
}

func (s store) within(one *operation) map[string]keyValue {
	found := maps.Clone(s.keys)
	maps.DeleteFunc(found, func(key string, _ keyValue) bool { return !one.covers(key) })
	return found
}

func (s store) put(one *operation, lease int64) store {
	next := store{s.revision + 1, maps.Clone(s.keys)}
	for _, key := range []string{one.key, one.other} {
		if old, exists := s.keys[key]; exists {
			next.keys[key] = keyValue{one.value, old.created, next.revision, old.version + 1, lease}
		} else if key != "" {
			next.keys[key] = keyValue{one.value, next.revision, next.revision, 1, lease}
		}
	}
	return next
}

func (s store) without(keys map[string]keyValue) store {
	next := store{s.revision + 1, maps.Clone(s.keys)}
	maps.DeleteFunc(next.keys, func(key string, _ keyValue) bool { _, is := keys[key]; return is })
	if len(next.keys) == len(s.keys) {
		return s
	}
	return next
}
