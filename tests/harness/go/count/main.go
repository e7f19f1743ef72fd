// Prints the number of keys in a key space.
//
//	count 127.0.0.1:2479
package main

import (
	"context"
	"fmt"
	"log"
	"os"

	"quorate/tests/harness/connect"
)

func main() {
	sum, err := connect.Raw(os.Args[1]).Checksum(context.Background(), nil, nil)
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(sum.TotalKvs)
}
