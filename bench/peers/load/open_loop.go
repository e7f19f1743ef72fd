package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math/rand"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// An open loop of puts that costs next to nothing, so that one core can overload several members. Like a gRPC client, it
// sends each put's -timeout to the server, and cancels the put when that has passed.

const (
	frameReset    = 3
	flagEndStream = 1
	errorCancel   = 8
	tick          = 2 * time.Millisecond
)

type outcomes struct{ succeeded, refused, timedOut atomic.Int64 }

type openPut struct {
	stream   uint32
	deadline time.Time
}

type openConnection struct {
	conn   net.Conn
	counts *outcomes

	sync.Mutex
	hasMessage map[uint32]bool // of each put in progress
	replies    []byte          // frames that the reader owes the server
}

// indexed is like literal, but adds the field to HPACK's dynamic table.
func indexed(index byte, value string) []byte {
	return append([]byte{0x40 | index, byte(len(value))}, value...)
}

// putHeaders returns the header block of a connection's first put, and that of all later ones.
func putHeaders(authority string) (first, later []byte) {
	millis := fmt.Sprintf("%dm", timeout.Milliseconds())
	first = bytes.Join([][]byte{{0x83, 0x86}, indexed(4, "/etcdserverpb.KV/Put"), indexed(1, authority),
		indexed(31, "application/grpc"), []byte("\x40\x02te\x08trailers\x40\x0cgrpc-timeout"), {byte(len(millis))}, []byte(millis)}, nil)
	return first, []byte{0x83, 0x86, 0x80 | 66, 0x80 | 65, 0x80 | 64, 0x80 | 63, 0x80 | 62}
}

func putMessage(key, value string) []byte {
	request := append(binary.AppendUvarint([]byte{0x0A}, uint64(len(key))), key...)
	request = append(binary.AppendUvarint(append(request, 0x12), uint64(len(value))), value...)
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...)
}

// send offers perSecond puts a second, whatever the server does with them, until the connection ends.
func (c *openConnection) send(endpoint string, perSecond float64, random *rand.Rand) {
	out := append([]byte("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"), frame(frameSettings, 0, 0, nil)...)
	out = append(out, frame(frameWindowUpdate, 0, 0, binary.BigEndian.AppendUint32(nil, largestWindow-65535))...)
	headers, later := putHeaders(endpoint)
	value := valueSource(random)
	var byAge []openPut
	began, sent := time.Now(), uint32(0)
	for range time.Tick(tick) {
		now := time.Now()
		c.Lock()
		for ; len(byAge) > 0 && now.After(byAge[0].deadline); byAge = byAge[1:] {
			if _, isOpen := c.hasMessage[byAge[0].stream]; isOpen {
				delete(c.hasMessage, byAge[0].stream)
				c.counts.timedOut.Add(1)
				out = append(out, frame(frameReset, 0, byAge[0].stream, []byte{0, 0, 0, errorCancel})...)
			}
		}
		for ; float64(sent) < now.Sub(began).Seconds()*perSecond; sent++ {
			put := openPut{2*sent + 1, began.Add(time.Duration(float64(sent)/perSecond*1e9) + *timeout)}
			byAge = append(byAge, put)
			c.hasMessage[put.stream] = false
			out = append(out, frame(frameHeaders, flagEndHeaders, put.stream, headers)...)
			out = append(out, frame(frameData, flagEndStream, put.stream, putMessage(key(random), value()))...)
			headers = later
		}
		out, c.replies = append(out, c.replies...), nil
		c.Unlock()
		if _, err := c.conn.Write(out); err != nil {
			c.Lock()
			defer c.Unlock()
			c.counts.timedOut.Add(int64(len(c.hasMessage)))
			clear(c.hasMessage)
			return
		}
		out = out[:0]
	}
}

// receive counts a put as successful if it ends with a message. It decodes no headers. It closes the connection if the server
// sends its clients away.
func (c *openConnection) receive() {
	defer c.conn.Close()
	in := bufio.NewReaderSize(c.conn, 64<<10)
	payload := make([]byte, 1<<14)
	var head [9]byte
	for {
		if _, err := io.ReadFull(in, head[:]); err != nil || head[3] == frameGoAway {
			return
		}
		payload = payload[:int(head[1])<<8|int(head[2])]
		if _, err := io.ReadFull(in, payload); err != nil {
			return
		}
		kind, flags, stream := head[3], head[4], binary.BigEndian.Uint32(head[5:])
		c.Lock()
		hasMessage, isOpen := c.hasMessage[stream]
		switch {
		case isOpen && kind == frameData:
			c.hasMessage[stream] = true
		case isOpen && (kind == frameReset || kind == frameHeaders && flags&flagEndStream != 0):
			delete(c.hasMessage, stream)
			if hasMessage {
				c.counts.succeeded.Add(1)
			} else {
				c.counts.refused.Add(1)
			}
		case kind == frameSettings && flags&flagAck == 0:
			c.replies = append(c.replies, frame(frameSettings, flagAck, 0, nil)...)
		case kind == framePing && flags&flagAck == 0:
			c.replies = append(c.replies, frame(framePing, flagAck, 0, payload)...)
		}
		c.Unlock()
	}
}

// openLoop offers -total puts at -rate. It prints the outcomes per second, for each -interval and then for the whole run.
func openLoop() {
	var counts outcomes
	all := strings.Split(*endpoints, ",")
	for i := range *connections {
		go func() {
			random := rand.New(rand.NewSource(*seed + int64(i)))
			for next := i; ; next++ {
				endpoint := strings.TrimPrefix(all[next%len(all)], "http://")
				conn, err := net.Dial("tcp", endpoint)
				exitOn(err)
				c := &openConnection{conn: conn, counts: &counts, hasMessage: map[uint32]bool{}}
				go c.receive()
				c.send(endpoint, float64(*rate)/float64(*connections), random)
			}
		}()
	}
	show := func(succeeded, refused, timedOut int64, elapsed time.Duration) {
		seconds := elapsed.Seconds()
		fmt.Printf("rate=%.0f refused=%.0f timed_out=%.0f\n", float64(succeeded)/seconds, float64(refused)/seconds, float64(timedOut)/seconds)
	}
	length := time.Duration(*total) * time.Second / time.Duration(*rate)
	end, ticks := time.After(length), time.Tick(*interval)
	var succeeded, refused, timedOut int64
	for {
		select {
		case <-ticks:
			a, b, c := counts.succeeded.Load(), counts.refused.Load(), counts.timedOut.Load()
			show(a-succeeded, b-refused, c-timedOut, *interval)
			succeeded, refused, timedOut = a, b, c
		case <-end:
			show(counts.succeeded.Load(), counts.refused.Load(), counts.timedOut.Load(), length)
			return
		}
	}
}
