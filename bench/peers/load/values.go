package main

import (
	"encoding/binary"
	"fmt"
	"math/rand"
	"strings"
)

// valueSource returns a function that makes the next value of -value bytes, as -content says.
func valueSource(random *rand.Rand) func() string {
	if *content == "constant" {
		value := strings.Repeat("v", *valueSize)
		return func() string { return value }
	}
	if *content != "random" {
		exitOn(fmt.Errorf("unknown -content %s", *content))
	}
	var value []byte
	return func() string {
		for value = value[:0]; len(value) < *valueSize; {
			value = binary.LittleEndian.AppendUint64(value, random.Uint64())
		}
		return string(value[:*valueSize])
	}
}
