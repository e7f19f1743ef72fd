package main

import (
	"context"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
)

const requestTimeout = time.Minute // the API server's default

// connect opens one connection to each endpoint.
func connect(chosen settings) *kubernetes.Client {
	tls, err := transport.TLSInfo{TrustedCAFile: chosen.Authority, CertFile: chosen.Certificate, KeyFile: chosen.Key}.ClientConfig()
	exitOn(err)
	// With gRPC's default of two minutes, a run would end before its clients try a member that has returned.
	reconnect := grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: 20 * time.Second}
	reconnect.Backoff.MaxDelay = 5 * time.Second
	client, err := kubernetes.New(clientv3.Config{
		Endpoints: chosen.Endpoints, TLS: tls, Logger: zap.NewNop(),
		DialTimeout: 20 * time.Second, DialKeepAliveTime: 30 * time.Second, DialKeepAliveTimeout: 10 * time.Second,
		DialOptions: []grpc.DialOption{grpc.WithConnectParams(reconnect)},
	})
	exitOn(err)
	return client
}

// retry repeats a request until it succeeds, as controllers do, and counts its failures. It returns true if there were any.
func retry(request func(context.Context) error) (hasFailed bool) {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
		err := request(ctx)
		cancel()
		if err == nil {
			return hasFailed
		}
		hasFailed = true
		measured.addError(err)
		time.Sleep(100 * time.Millisecond)
	}
}
