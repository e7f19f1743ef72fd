package main

import (
	"bytes"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/proto"
)

type responses = []*pb.WatchResponse

// lifeOfPod returns a creation, two updates and a deletion at the revisions 10, 20, 30 and 40, and what a correct watch sends.
func lifeOfPod() (writes []record, sent responses) {
	var state slot
	var previous *mvccpb.KeyValue
	for i, value := range [][]byte{[]byte("pending"), bytes.Repeat([]byte("running"), 100), []byte("terminating"), nil} {
		kv := &mvccpb.KeyValue{Key: bytes.Repeat([]byte("pod"), 50), Value: value, ModRevision: int64(10 * (i + 1))}
		writes = append(writes, write{&state, string(kv.Key), value}.complete(kv.ModRevision))
		sent = append(sent, &pb.WatchResponse{Events: []*mvccpb.Event{{Kv: kv, PrevKv: previous}}})
		previous = proto.CloneOf(kv)
	}
	return writes, sent
}

// transmit passes a response through the codec, in frames that split its fields.
func transmit(t *testing.T, sent *pb.WatchResponse) clientv3.WatchResponse {
	encoded, _ := proto.Marshal(sent)
	var frames mem.BufferSlice
	for frame := range slices.Chunk(encoded, 5) {
		frames = append(frames, mem.SliceBuffer(frame))
	}
	var received pb.WatchResponse
	if err := (checksumCodec{}).Unmarshal(frames, &received); err != nil {
		t.Fatal(err)
	}
	return clientv3.WatchResponse{Header: received.Header, Events: received.Events}
}

// verdict acknowledges `early` writes before the events arrive, and the others after them.
func verdict(t *testing.T, writes []record, sent responses, early int) string {
	l := newLedger()
	var found []error
	for _, each := range writes[:early] {
		found = append(found, l.acknowledge(each, time.Time{}))
	}
	for _, each := range sent {
		found = append(found, l.receive(transmit(t, each), time.Time{}))
	}
	for _, each := range writes[early:] {
		found = append(found, l.acknowledge(each, time.Time{}))
	}
	_, err := l.check()
	if err = errors.Join(append(found, err)...); err != nil {
		return err.Error()
	}
	return "correct"
}

func TestFaultyWatchesAreFound(t *testing.T) {
	progress := &pb.WatchResponse{Header: &pb.ResponseHeader{Revision: 25}}
	invented := &pb.WatchResponse{Events: []*mvccpb.Event{{Kv: &mvccpb.KeyValue{Key: []byte("other"), ModRevision: 50}}}}
	for _, test := range []struct {
		name, expected string
		alter          func(responses) responses
	}{
		{"no fault", "correct", func(r responses) responses { return slices.Insert(r, 2, progress) }},
		{"missed creation", "first at revision 10", func(r responses) responses { return r[1:] }},
		{"missed update", "first at revision 20", func(r responses) responses { return slices.Delete(r, 1, 2) }},
		{"missed deletion", "missing", func(r responses) responses { return r[:3] }},
		{"duplicate", "40 came after revision 40", func(r responses) responses { return append(r, r[3]) }},
		{"wrong order", "20 came after revision 30", func(r responses) responses { return responses{r[0], r[2], r[1], r[3]} }},
		{"early progress", "20 came after revision 25", func(r responses) responses { return slices.Insert(r, 1, progress) }},
		{"invented event", "no write", func(r responses) responses { return append(r, invented) }},
		{"wrong revision", "event of revision 21", func(r responses) responses { r[1].Events[0].Kv.ModRevision++; return r }},
		{"wrong value", "first at revision 20", func(r responses) responses { r[1].Events[0].Kv.Value[300]++; return r }},
		{"wrong previous value", "first at revision 30", func(r responses) responses { r[2].Events[0].PrevKv.Value[0]++; return r }},
	} {
		for early := range 5 {
			writes, sent := lifeOfPod()
			writes[3].revision = 0 // the response to the deletion was lost
			if got := verdict(t, writes, test.alter(sent), early); !strings.Contains(got, test.expected) {
				t.Errorf("%s, after %d responses: %q, expected %q", test.name, early, got, test.expected)
			}
		}
	}
}

func TestLagGrowsUntilTheEventArrives(t *testing.T) {
	writes, sent := lifeOfPod()
	l := newLedger()
	_ = l.acknowledge(writes[0], time.Unix(100, 0))
	lags := []time.Duration{l.takeLag(time.Unix(102, 0))}
	_ = l.receive(transmit(t, sent[0]), time.Unix(103, 0))
	lags = append(lags, l.takeLag(time.Unix(104, 0)), l.takeLag(time.Unix(105, 0)))
	if !slices.Equal(lags, []time.Duration{2 * time.Second, 3 * time.Second, 0}) {
		t.Error(lags)
	}
}
