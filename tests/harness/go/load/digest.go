package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"quorate/tests/harness/connect"
	"quorate/tests/harness/must"
)

const pageKeys = 200

// A pager returns the first pairs from a key on.
type pager func(start []byte) (keys, values [][]byte)

// printDigest prints the total size of all values, and a hash of all pairs. No client may write meanwhile.
func printDigest(keySpace string) {
	newPager := txnPager
	if keySpace == "raw" {
		newPager = rawPager
	}
	page, hash, size := newPager(), sha256.New(), 0
	keys, values := page(nil)
	for len(keys) > 0 {
		for i, key := range keys {
			hash.Write(key)
			hash.Write(values[i])
			size += len(values[i])
		}
		keys, values = page(slices.Concat(keys[len(keys)-1], []byte{0}))
	}
	fmt.Printf("%d %x\n", size, hash.Sum(nil))
}

func rawPager() pager {
	client := connect.Raw(*addresses)
	return func(start []byte) (keys, values [][]byte) {
		keys, values, err := client.Scan(context.Background(), start, nil, pageKeys)
		must.Succeed(err)
		return keys, values
	}
}

// txnPager reads each page at a new timestamp, because the safe point may pass that of a long scan.
func txnPager() pager {
	client := connect.Txn(*addresses)
	return func(start []byte) (keys, values [][]byte) {
		iterator := must.Get(must.Get(client.Begin()).GetSnapshot().Iter(start, nil))
		defer iterator.Close()
		for ; iterator.Valid() && len(keys) < pageKeys; must.Succeed(iterator.Next()) {
			keys, values = append(keys, iterator.Key()), append(values, iterator.Value())
		}
		return keys, values
	}
}
