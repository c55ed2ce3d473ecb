package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

// startEtcd starts etcd as it is delivered: it syncs before it answers. A write puts a new key.
func startEtcd(ctx context.Context, o *options, c *cluster) error {
	at, err := c.choosePorts(o)
	if err != nil {
		return err
	}
	clients := at.clients
	members := at.members
	var all []string
	for i, address := range members {
		all = append(all, fmt.Sprintf("n%d=https://%s", i, address))
	}
	for i := range clients {
		err := c.run(filepath.Join(o.bin, "etcd"),
			"--name", fmt.Sprintf("n%d", i), "--data-dir", filepath.Join(c.dir, fmt.Sprint(i)), "--log-level", "error",
			"--listen-client-urls", "https://"+clients[i], "--advertise-client-urls", "https://"+clients[i],
			"--listen-peer-urls", "https://"+at.listen[i], "--initial-advertise-peer-urls", "https://"+members[i],
			"--cert-file", c.cert, "--key-file", c.key, "--peer-cert-file", c.cert, "--peer-key-file", c.key, "--peer-trusted-ca-file", c.cert,
			"--initial-cluster", strings.Join(all, ","), "--initial-cluster-state", "new")
		if err != nil {
			return err
		}
	}
	c.state = func(ctx context.Context, i int) (raftState, error) { return c.etcdState(ctx, clients[i]) }
	c.connect = func() (*session, error) { return c.connectEtcd(clients[c.leader]) }
	c.connectAll = func() (*session, error) { return c.connectEtcd(clients...) }
	return until(ctx, func(ctx context.Context) (err error) {
		c.leader, err = c.etcdLeader(ctx, clients)
		return err
	})
}

// quiet keeps etcd's client from logging that a server is not up yet.
var quiet = zap.NewNop()

func (c *cluster) etcdLeader(ctx context.Context, addresses []string) (int, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: addresses, Logger: quiet, TLS: c.tls})
	if err != nil {
		return 0, err
	}
	defer client.Close()
	for i, address := range addresses {
		s, err := client.Status(ctx, address)
		if err != nil {
			return 0, err
		}
		if s.Leader != 0 && s.Leader == s.Header.MemberId {
			return i, nil
		}
	}
	return 0, errors.New("no leader")
}

func (c *cluster) connectEtcd(addresses ...string) (*session, error) {
	client, err := clientv3.New(clientv3.Config{Endpoints: addresses, Logger: quiet, TLS: c.tls})
	if err != nil {
		return nil, err
	}
	return &session{
		write: func(ctx context.Context, key string, body []byte) error {
			_, err := client.Put(ctx, key, string(body))
			return err
		},
		read: func(ctx context.Context, key string) error {
			r, err := client.Get(ctx, key)
			if err == nil && len(r.Kvs) != 1 {
				err = fmt.Errorf("%d values of %s", len(r.Kvs), key)
			}
			return err
		},
		close: func() { _ = client.Close() },
	}, nil
}
