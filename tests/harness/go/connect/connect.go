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

// UseTLS names the PEM files for later calls of Txn and Raw. Without an authority, they use plaintext.
func UseTLS(authority, certificate, key string) {
	config.UpdateGlobal(func(all *config.Config) { all.Security = config.NewSecurity(authority, certificate, key, nil) })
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
	return RawWith(addresses, config.GetGlobalConfig().Security)
}

// RawWith is like Raw, with certificates and options for PD's client.
func RawWith(addresses string, security config.Security, options ...opt.ClientOption) *rawkv.Client {
	client, err := rawkv.NewClient(context.Background(), strings.Split(addresses, ","), security, options...)
	if err != nil {
		log.Fatal(err)
	}
	return client
}
