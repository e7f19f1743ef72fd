// Package must has the assertions of the programs in this module. Each one panics, so the failure comes with its stack.
package must

import (
	"fmt"
	"log"
	"strings"
)

func Succeed(err error) {
	if err != nil {
		log.Panic(err)
	}
}

// Get returns the result of a call that must succeed.
func Get[T any](result T, err error) T {
	Succeed(err)
	return result
}

// Equal compares the values as Go would write them.
func Equal(what string, got, wanted any) {
	if a, b := fmt.Sprintf("%#v", got), fmt.Sprintf("%#v", wanted); a != b {
		log.Panicf("%s: got %.2000s, wanted %.2000s", what, a, b)
	}
}

// Fail wants an error that contains the text.
func Fail(err error, text string) {
	if err == nil || !strings.Contains(err.Error(), text) {
		log.Panicf("got the error %v, wanted %q", err, text)
	}
}
