package main

import (
	"net"
	"sync/atomic"
	"time"
)

const ttl = 20 * time.Second // of leases and sessions

// A client has one connection to one member. Its methods report all failures that they do not return.
type client interface {
	makeFolder(path string)
	// own makes the keys of later creates depend on this client's lease or session.
	own()
	create(keys []string, valueBytes int) error
	put(key string, valueBytes int)
	get(key string)
	count(path string) int
	list(path string, s step) int
	watch(path string, keys []string, s step, onEvents func(int))
	remove(path string, keys []string, s step)
	// close ends the lease or session, and abandon lets it expire.
	close()
	abandon()
}

// A link notices the reconnects that client libraries hide.
type link struct {
	socket   atomic.Pointer[net.TCPConn]
	isClosed atomic.Bool
}

func (l *link) dial(address string) (net.Conn, error) {
	if l.isClosed.Load() {
		return nil, net.ErrClosed
	}
	require(l.socket.Load() == nil, "a client lost its connection")
	socket, err := net.Dial("tcp", address)
	check("connect", err)
	l.socket.Store(socket.(*net.TCPConn))
	return observedSocket{socket}, nil
}

// An observedSocket counts the parts of a long response as progress. Renewals and pings are too short to count.
type observedSocket struct{ net.Conn }

func (s observedSocket) Read(bytes []byte) (int, error) {
	count, err := s.Conn.Read(bytes)
	if count > 4096 {
		noteProgress()
	}
	return count, err
}

// connect spreads the step's clients over the members.
func connect(s step) []client {
	clients := make([]client, max(s.Clients, 1))
	inParallel(len(clients), 32, func(i int) {
		if endpoint := s.Endpoints[i%len(s.Endpoints)]; usesZnodes {
			clients[i] = connectToZookeeper(endpoint)
		} else {
			clients[i] = connectToEtcd(endpoint)
		}
	})
	return clients
}

func forAll(clients []client, work func(client)) {
	inParallel(len(clients), len(clients), func(i int) { work(clients[i]) })
}

// withNewClients connects all clients first, so that their work is one burst.
func withNewClients(s step, work func(client)) {
	clients := connect(s)
	forAll(clients, work)
	forAll(clients, client.close)
}
