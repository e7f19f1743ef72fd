// leaseholder ENDPOINT PREFIX holds a lease of 10 s and writes new keys, with the defaults of etcd's client.
//
// It prints a line of JSON for each put, and exits if it loses the lease.
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"os"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"quorate/tests/harness/must"
)

const (
	leaseSeconds = 10
	putInterval  = 50 * time.Millisecond
	putTimeout   = time.Minute
)

type outcome struct {
	Key   string  `json:"key"`
	Time  string  `json:"time"`
	Pause float64 `json:"pause"` // seconds since the previous success, by the monotonic clock
	Error string  `json:"error,omitempty"`
}

func holdLease(client *clientv3.Client, key string) {
	lease := must.Get(client.Grant(context.Background(), leaseSeconds))
	must.Get(client.Put(context.Background(), key, "", clientv3.WithLease(lease.ID)))
	renewals := must.Get(client.KeepAlive(context.Background(), lease.ID))
	go func() {
		for range renewals {
		}
		log.Fatal("the lease is lost")
	}()
}

func put(client *clientv3.Client, key string) error {
	ctx, cancel := context.WithTimeout(context.Background(), putTimeout)
	defer cancel()
	_, err := client.Put(ctx, key, "")
	return err
}

func main() {
	endpoint, prefix := os.Args[1], os.Args[2]
	client := must.Get(clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()}))
	holdLease(client, prefix+"lease")
	output := json.NewEncoder(os.Stdout)
	lastSuccess := time.Now()
	for number := 0; ; number++ {
		key := fmt.Sprint(prefix, number)
		err := put(client, key)
		result := outcome{Key: key, Time: time.Now().Format(time.TimeOnly), Pause: time.Since(lastSuccess).Seconds()}
		if err == nil {
			lastSuccess = time.Now()
		} else {
			result.Error = err.Error()
		}
		must.Succeed(output.Encode(result))
		time.Sleep(putInterval)
	}
}
