// Prints the number of keys in a key space.
//
//	count 127.0.0.1:2479 raw|txn
package main

import (
	"context"
	"fmt"
	"os"

	"quorate/tests/harness/connect"
	"quorate/tests/harness/must"
)

func main() {
	if os.Args[2] == "raw" {
		fmt.Println(must.Get(connect.Raw(os.Args[1]).Checksum(context.Background(), nil, nil)).TotalKvs)
		return
	}
	snapshot, count := must.Get(connect.Txn(os.Args[1]).Begin()).GetSnapshot(), 0
	snapshot.SetKeyOnly(true)
	for iterator := must.Get(snapshot.Iter(nil, nil)); iterator.Valid(); must.Succeed(iterator.Next()) {
		count++
	}
	fmt.Println(count)
}
