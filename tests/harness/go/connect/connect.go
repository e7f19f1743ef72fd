// Package connect makes the clients of the programs in this module.
package connect

import (
	"context"
	"log"
	"os"
	"strings"

	clientlog "github.com/pingcap/log"
	"github.com/tikv/client-go/v2/config"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/txnkv"
	"github.com/tikv/pd/client/opt"
)

// client-go logs to standard output by default; here its errors go to standard error.
func init() {
	logger, properties, err := clientlog.InitLoggerWithWriteSyncer(&clientlog.Config{Level: "error"}, os.Stderr, os.Stderr)
	if err != nil {
		log.Fatal(err)
	}
	clientlog.ReplaceGlobals(logger, properties)
}

// Txn connects to comma-separated HOST:PORT addresses, or ends the program.
func Txn(addresses string) *txnkv.Client {
	client, err := txnkv.NewClient(strings.Split(addresses, ","))
	if err != nil {
		log.Fatal(err)
	}
	return client
}

// Raw is like Txn, for the raw key space.
func Raw(addresses string) *rawkv.Client {
	return RawWith(addresses, config.DefaultConfig().Security)
}

// RawWith is like Raw, with certificates and options for PD's client.
func RawWith(addresses string, security config.Security, options ...opt.ClientOption) *rawkv.Client {
	client, err := rawkv.NewClient(context.Background(), strings.Split(addresses, ","), security, options...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}
