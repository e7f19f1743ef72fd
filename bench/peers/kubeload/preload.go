package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	preloadWriters   = 12
	preloadBatchSize = 32
)

// preload writes each slot once, or until isEnough. The order is random, as after a long churn: neighbouring replicas
// would compress too well.
func (r *resource) preload(isEnough func() bool) {
	batches := make(chan []int)
	var writers sync.WaitGroup
	for range preloadWriters {
		writers.Go(func() {
			buffers := make([][]byte, preloadBatchSize)
			for batch := range batches {
				r.writeBatch(batch, buffers)
			}
		})
	}
	for batch := range slices.Chunk(rand.Perm(len(r.slots)), preloadBatchSize) {
		if isEnough() {
			break
		}
		batches <- batch
	}
	close(batches)
	writers.Wait()
}

func (r *resource) writeBatch(indexes []int, buffers [][]byte) {
	var writes []write
	var operations []clientv3.Op
	var guard write // a put, if there is one: its key tells whether a failed attempt was applied, and at which revision
	for i, index := range indexes {
		next := r.nextWrite(index, &buffers[i])
		writes = append(writes, next)
		if guard.value == nil {
			guard = next
		}
		if next.value == nil {
			operations = append(operations, clientv3.OpDelete(next.key))
			continue
		}
		put := clientv3.OpPut(next.key, "")
		put.WithValueBytes(next.value)
		operations = append(operations, put)
	}
	isFirstAttempt := clientv3.Compare(clientv3.ModRevision(guard.key), "=", guard.slot.revision)
	var response *clientv3.TxnResponse
	retry(func(ctx context.Context) (err error) {
		response, err = r.anyCacher().client.Txn(ctx).If(isFirstAttempt).Then(operations...).Commit()
		return err
	})
	revision := response.Header.Revision
	if !response.Succeeded {
		revision = r.anyCacher().get(guard.key).KV.GetModRevision()
	}
	for _, each := range writes {
		each.complete(revision)
	}
}
