package main

import (
	"bufio"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"

	"quorate/tests/harness/must"
)

// serve lets another program choose the keys and the pace. It prints its port, and returns when the input is closed.
// Each line on a connection is a key. The response is a line with "ok", or with the operation's error.
func serve(operate operation) {
	listener := must.Get(net.Listen("tcp", "127.0.0.1:0"))
	fmt.Println(listener.Addr().(*net.TCPAddr).Port)
	go func() {
		for {
			go serveConnection(must.Get(listener.Accept()), operate)
		}
	}()
	io.Copy(io.Discard, os.Stdin)
}

func serveConnection(connection net.Conn, operate operation) {
	defer connection.Close()
	for lines := bufio.NewScanner(connection); lines.Scan(); {
		value := make([]byte, *valueSize)
		rand.Read(value)
		ctx, cancel := context.WithTimeout(context.Background(), *timeout)
		_, err := operate(ctx, must.Get(strconv.ParseUint(lines.Text(), 10, 64)), value)
		cancel()
		if err != nil {
			fmt.Fprintf(connection, "%q\n", err.Error())
		} else {
			fmt.Fprintln(connection, "ok")
		}
	}
}
