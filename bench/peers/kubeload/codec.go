package main

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"io"
	"slices"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/grpc/encoding"
	grpcproto "google.golang.org/grpc/encoding/proto"
	"google.golang.org/grpc/mem"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

// checksumCodec replaces each value in a range or watch response by its checksum. gRPC's codec would copy a page of 100 MB
// twice, on cores that a real API server does not share with its store. Nothing changes on the wire.
type checksumCodec struct{ encoding.CodecV2 }

func init() {
	encoding.RegisterCodecV2(checksumCodec{encoding.GetCodecV2(grpcproto.Name)})
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

func checksum(value []byte) uint32 { return crc32.Checksum(value, castagnoli) }

// receivedChecksum is for a key that checksumCodec has decoded. It is 0 if there is no value.
func receivedChecksum(kv *mvccpb.KeyValue) uint32 {
	if len(kv.GetValue()) == 0 {
		return 0
	}
	return binary.LittleEndian.Uint32(kv.Value)
}

// valuePaths has the fields of a message that lead to values. For a value itself, the entry is nil.
type valuePaths map[protowire.Number]valuePaths

var (
	inKeyValue      = valuePaths{5: nil}
	inRangeResponse = valuePaths{2: inKeyValue}
	inWatchResponse = valuePaths{11: {2: inKeyValue, 3: inKeyValue}}
)

func (c checksumCodec) Unmarshal(data mem.BufferSlice, message any) error {
	var paths valuePaths
	switch message.(type) {
	case *pb.RangeResponse:
		paths = inRangeResponse
	case *pb.WatchResponse:
		paths = inWatchResponse
	default:
		return c.CodecV2.Unmarshal(data, message)
	}
	reader := frameReader{frames: data}
	short := reader.appendMessage(make([]byte, 0, 320), data.Len(), paths)
	if reader.err != nil {
		return reader.err
	}
	return proto.Unmarshal(short, message.(proto.Message))
}

// frameReader reads a message from the frames in which it arrived.
type frameReader struct {
	frames  mem.BufferSlice
	current []byte
	offset  int
	err     error
}

func (r *frameReader) appendMessage(out []byte, size int, paths valuePaths) []byte {
	for end := r.offset + size; r.offset < end && r.err == nil; {
		tag := r.varint()
		out = protowire.AppendVarint(out, tag)
		number, kind := protowire.DecodeTag(tag)
		if kind == protowire.VarintType {
			out = protowire.AppendVarint(out, r.varint())
			continue
		}
		if kind != protowire.BytesType {
			r.err = fmt.Errorf("field %d has the unexpected wire type %d", number, kind)
			break
		}
		length, start := int(r.varint()), len(out)
		if inner, leadsToValue := paths[number]; !leadsToValue {
			r.read(length, func(part []byte) { out = append(out, part...) })
		} else if inner != nil {
			out = r.appendMessage(out, length, inner)
		} else {
			var sum uint32
			r.read(length, func(part []byte) { sum = crc32.Update(sum, castagnoli, part) })
			out = binary.LittleEndian.AppendUint32(out, sum)
		}
		var prefix [binary.MaxVarintLen64]byte
		out = slices.Insert(out, start, protowire.AppendVarint(prefix[:0], uint64(len(out)-start))...)
	}
	return out
}

func (r *frameReader) varint() (value uint64) {
	for shift := 0; ; shift += 7 {
		var next byte
		r.read(1, func(part []byte) { next = part[0] })
		value |= uint64(next&0x7f) << shift
		if next < 0x80 {
			return value
		}
	}
}

func (r *frameReader) read(size int, consume func([]byte)) {
	r.offset += size
	for size > 0 {
		for len(r.current) == 0 {
			if len(r.frames) == 0 {
				r.err = io.ErrUnexpectedEOF
				return
			}
			r.current, r.frames = r.frames[0].ReadOnlyData(), r.frames[1:]
		}
		taken := min(size, len(r.current))
		consume(r.current[:taken])
		r.current, size = r.current[taken:], size-taken
	}
}
