package main

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
)

// The defaults of the API server.
const (
	eventTTL     = time.Hour
	leaseReuse   = time.Minute
	keysPerLease = 1000
)

// events creates Kubernetes' Event objects. They are not watched, and never updated.
type events struct {
	templates        []*template
	servers          []*leaseManager
	isIncompressible bool
	count            atomic.Int64
}

func newEvents(templates []*template, chosen settings) *events {
	e := &events{templates: templates, isIncompressible: chosen.Incompressible}
	for range chosen.Servers {
		e.servers = append(e.servers, &leaseManager{client: connect(chosen)})
	}
	return e
}

func (e *events) create(buffer *[]byte) {
	id := identity{slot: int(e.count.Add(1))}
	source, server := e.templates[id.slot%len(e.templates)], e.servers[id.slot%len(e.servers)]
	*buffer = source.value(*buffer, id, 0, time.Now(), time.Now())
	if e.isIncompressible {
		randomize(*buffer)
	}
	next := write{&slot{}, source.key(id), *buffer}
	next.complete(next.send(server.client, kubernetes.PutOptions{LeaseID: server.leaseForKey()}))
}

// A leaseManager has the lease that one API server's events currently share.
type leaseManager struct {
	sync.Mutex
	client  *kubernetes.Client
	lease   *clientv3.LeaseGrantResponse
	granted time.Time
	keys    int
}

func (m *leaseManager) leaseForKey() clientv3.LeaseID {
	m.Lock()
	defer m.Unlock()
	if m.keys == keysPerLease || time.Since(m.granted) > leaseReuse {
		retry(func(ctx context.Context) (err error) {
			m.lease, err = m.client.Grant(ctx, int64((eventTTL + leaseReuse).Seconds()))
			return err
		})
		m.granted, m.keys = time.Now(), 0
	}
	m.keys++
	return m.lease.ID
}
