// go-ycsb with only its TiKV driver. Its own program links twenty databases. This module keeps the client-go that
// go-ycsb names, which is of 2022.
//
//	ycsb NAME=VALUE...    the properties of go-ycsb; dotransactions=false loads the records
//
// It ends after `operationcount` operations, or when its input is closed.
package main

import (
	"context"
	"io"
	"log"
	"os"
	"strings"

	"github.com/magiconair/properties"
	_ "github.com/pingcap/go-ycsb/db/tikv"
	"github.com/pingcap/go-ycsb/pkg/client"
	"github.com/pingcap/go-ycsb/pkg/measurement"
	_ "github.com/pingcap/go-ycsb/pkg/workload"
	"github.com/pingcap/go-ycsb/pkg/ycsb"
)

func main() {
	settings := properties.MustLoadString(strings.Join(os.Args[1:], "\n"))
	measurement.InitMeasure(settings)
	workload, err := ycsb.GetWorkloadCreator("core").Create(settings)
	if err != nil {
		log.Fatal(err)
	}
	database, err := ycsb.GetDBCreator("tikv").Create(settings)
	if err != nil {
		log.Fatal(err)
	}
	running, stop := context.WithCancel(context.Background())
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	client.NewClient(settings, workload, client.DbWrapper{DB: database}).Run(running)
	measurement.Output()
}
