package main

// client-go sends a write again after a broken connection, so one call may take effect twice. The server promises nothing
// about calls, only about requests. So the history has each request that the client sends for a write:
//   - after an answer, it took effect once, before that answer;
//   - after a region error, it never takes effect;
//   - without an answer, it takes effect at most once, at any later time.
//
// Each request writes a value of its own, so a read tells which request it saw.

import (
	"context"
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/pingcap/kvproto/pkg/kvrpcpb"
	"github.com/tikv/client-go/v2/rawkv"
	"github.com/tikv/client-go/v2/tikv"
	"github.com/tikv/client-go/v2/tikvrpc"
)

// A stamp is the first 8 bytes of a value.
type stamp int64

const (
	absent  stamp = 0
	damaged stamp = -1
)

func stampOf(value []byte) stamp {
	switch {
	case value == nil:
		return absent
	case len(value) < 8:
		return damaged
	}
	return stamp(binary.BigEndian.Uint64(value))
}

type recorder struct {
	tikv.Client
	history *history
	stamps  atomic.Int64
}

func recordAttempts(client *rawkv.Client, history *history) {
	sender := tikv.NewRPCClient(tikv.WithCodec(tikv.NewCodecV1(tikv.ModeRaw)))
	rawkv.ClientProbe{Client: client}.SetRPCClient(&recorder{Client: sender, history: history})
}

func (r *recorder) stamped(padding []byte) (stamp, []byte) {
	next := r.stamps.Add(1)
	return stamp(next), append(binary.BigEndian.AppendUint64(nil, uint64(next)), padding...)
}

func (r *recorder) SendRequest(ctx context.Context, address string, original *tikvrpc.Request, timeout time.Duration) (*tikvrpc.Response, error) {
	var key []byte
	var write operation
	request := *original
	switch body := original.Req.(type) {
	case *kvrpcpb.RawPutRequest:
		copied := *body
		write.value, copied.Value = r.stamped(body.Value)
		key, write.kind, request.Req = body.Key, put, &copied
	case *kvrpcpb.RawCASRequest:
		copied := *body
		write.value, copied.Value = r.stamped(body.Value)
		write.expected = stampOf(body.PreviousValue)
		key, write.kind, request.Req = body.Key, swap, &copied
	case *kvrpcpb.RawDeleteRequest:
		key, write.kind = body.Key, erase
	default:
		return r.Client.SendRequest(ctx, address, original, timeout)
	}
	write.began = now()
	response, err := r.Client.SendRequest(ctx, address, &request, timeout)
	write.ended, write.outcome = now(), outcomeOf(response, err)
	if write.kind == swap && write.outcome == done {
		answer := response.Resp.(*kvrpcpb.RawCASResponse)
		write.seen = stampOf(answer.PreviousValue)
		if answer.Succeed != (write.seen == write.expected) || answer.PreviousNotExist != (write.seen == absent) {
			r.history.violate("an answer contradicts itself: " + write.String() + ": " + answer.String())
		}
	}
	r.history.add(string(key), write)
	return response, err
}

func outcomeOf(response *tikvrpc.Response, err error) outcome {
	if err != nil {
		return unknown
	}
	if regionError, err := response.GetRegionError(); err != nil {
		return unknown
	} else if regionError != nil {
		return refused
	}
	if answer, ok := response.Resp.(interface{ GetError() string }); !ok || answer.GetError() != "" {
		return unknown
	}
	return done
}
