package main

// Reads on followers, large reads, and the lookup of new ranges.

import (
	"bytes"
	"fmt"
	"time"

	"github.com/tikv/client-go/v2/kv"
	"github.com/tikv/client-go/v2/oracle"

	"quorate/tests/harness/must"
)

// The caller checks by the servers' metrics that followers have served these reads.
func checkReplicaReads() {
	for round := range 20 {
		value := fmt.Sprint(round)
		commit(inOnePhase(pairs{"a": value}))
		snapshot := client.GetSnapshot(now())
		snapshot.SetReplicaRead(kv.ReplicaReadFollower)
		must.Equal("a replica read", string(must.Get(snapshot.Get(ctx, key("a"))).Value), value)
	}
	at := now()
	commit(inOnePhase(pairs{"a": "later"}))
	for began := time.Now(); client.GetMinSafeTS(oracle.GlobalTxnScope) < at; time.Sleep(50 * time.Millisecond) {
		must.Equal("the safe timestamp advances", time.Since(began) < time.Minute, true)
	}
	for range 20 {
		snapshot := client.GetSnapshot(at)
		snapshot.SetIsStalenessReadOnly(true)
		snapshot.SetReplicaRead(kv.ReplicaReadMixed)
		must.Equal("a stale read", string(must.Get(snapshot.Get(ctx, key("a"))).Value), "19")
	}
}

// One batch of a scan has 256 keys, which are 70 MB here.
func checkLargeScan() {
	const count, size = 256, 270 << 10
	value := func(number int) []byte { return bytes.Repeat([]byte{byte(number)}, size) }
	var keys [][]byte
	for number := range count {
		keys = append(keys, key(fmt.Sprintf("a%03d", number)))
		txn := inOnePhase(nil)
		must.Succeed(txn.Set(keys[number], value(number)))
		commit(txn)
	}
	rows := must.Get(client.GetSnapshot(now()).Iter(key(""), end()))
	for number := range count {
		must.Equal("a row", rows.Valid() && bytes.Equal(rows.Key(), keys[number]) && bytes.Equal(rows.Value(), value(number)), true)
		must.Succeed(rows.Next())
	}
	must.Equal("more rows", rows.Valid(), false)
	must.Equal("the rows of a batch get", len(must.Get(client.GetSnapshot(now()).BatchGet(ctx, keys))), count)
}

func checkScatter() {
	regions := must.Get(client.SplitRegions(ctx, [][]byte{key("c"), key("d")}, true, nil))
	must.Equal("new regions", len(regions), 2)
	for _, region := range regions {
		must.Succeed(client.WaitScatterRegionFinish(ctx, region, 0))
	}
}
