package main

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
)

// probe prints the time from sending a put to receiving its event, again and again. This process does nothing else, so the
// time is the member's. It never returns.
func probe(client *kubernetes.Client) {
	key := "/probe/" + client.Endpoints()[0]
	responses := client.Watch(context.Background(), key, clientv3.WithPrevKV(), clientv3.WithCreatedNotify())
	<-responses
	for range time.Tick(200 * time.Millisecond) {
		began := time.Now()
		var put *clientv3.PutResponse
		retry(func(ctx context.Context) (err error) {
			put, err = client.Put(ctx, key, "probe")
			return err
		})
		for seen := int64(0); seen < put.Header.Revision; {
			response, isOpen := <-responses
			if !isOpen || response.Err() != nil {
				exitOn(fmt.Errorf("the watch of %s ended: %v", key, response.Err()))
			}
			for _, event := range response.Events {
				seen = event.Kv.ModRevision
			}
		}
		emit("probe", fields{"ms": milliseconds(time.Since(began))})
	}
}
