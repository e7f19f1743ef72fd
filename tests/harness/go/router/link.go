package main

import (
	"io"
	"math/rand/v2"
	"sync"
	"time"
)

const (
	maxQueueDelay      = 100 * time.Millisecond
	maxPacketsInFlight = 1 << 15 // 1 Gbit/s for more than 300 ms
)

// With zero values a link is perfect.
type settings struct {
	Source      int     `json:"source"`
	Target      int     `json:"target"`
	DelayMs     float64 `json:"delay_ms"`
	Mbit        float64 `json:"mbit"`
	LossPercent float64 `json:"loss_percent"`
	Mtu         int     `json:"mtu"` // larger packets are dropped, without an ICMP message
}

type packetInFlight struct {
	bytes   []byte
	arrival time.Time
}

// link is one direction between two hosts: a tail-drop queue, a line with a rate, and then the delay. It keeps the packets' order.
type link struct {
	inFlight chan packetInFlight

	mutex     sync.Mutex
	settings  settings
	busyUntil time.Time // when the line will have sent its queue
	sent      int       // bytes that entered the queue, with their IP headers
}

func newLink(target io.Writer) *link {
	l := &link{inFlight: make(chan packetInFlight, maxPacketsInFlight)}
	go func() {
		for packet := range l.inFlight {
			time.Sleep(time.Until(packet.arrival))
			_, _ = target.Write(packet.bytes) // fails while the device is down
		}
	}()
	return l
}

func (l *link) configure(to settings) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	l.settings = to
}

func (l *link) sentBytes() int {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	return l.sent
}

func (l *link) send(packet []byte) {
	l.mutex.Lock()
	defer l.mutex.Unlock()
	now := time.Now()
	if l.busyUntil.Before(now) {
		l.busyUntil = now
	}
	isFull := l.busyUntil.Sub(now) > maxQueueDelay || len(l.inFlight) == maxPacketsInFlight
	isTooLarge := l.settings.Mtu > 0 && len(packet) > l.settings.Mtu
	if isFull || isTooLarge || 100*rand.Float64() < l.settings.LossPercent {
		return
	}
	if l.settings.Mbit > 0 {
		l.busyUntil = l.busyUntil.Add(time.Duration(float64(8*len(packet)) / l.settings.Mbit * float64(time.Microsecond)))
	}
	l.sent += len(packet)
	l.inFlight <- packetInFlight{packet, l.busyUntil.Add(time.Duration(l.settings.DelayMs * float64(time.Millisecond)))}
}
