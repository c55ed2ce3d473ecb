package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

const natsConfig = `server_name: n%d
listen: %q
http: %q
jetstream { store_dir: %q, %s max_file_store: 20GB }
cluster { name: compare, listen: %q, advertise: %q, routes: [%s], tls { cert_file: %q, key_file: %q, ca_file: %[9]q } }
tls { cert_file: %[9]q, key_file: %[10]q }
`

// startSyncingNATS makes JetStream sync each write.
func startSyncingNATS(ctx context.Context, o *options, c *cluster) error {
	return startNATS(ctx, o, c, "sync_interval: always,")
}

// startDefaultNATS lets JetStream sync every two minutes, so that a power cut can lose acknowledged writes.
func startDefaultNATS(ctx context.Context, o *options, c *cluster) error {
	return startNATS(ctx, o, c, "")
}

// startNATS starts a stream with three replicas in files. A write publishes a message to it.
func startNATS(ctx context.Context, o *options, c *cluster, syncSetting string) error {
	at, err := c.choosePorts(o)
	if err != nil {
		return err
	}
	clients := at.clients
	members := at.members
	c.addresses = clients
	routes := "nats://" + strings.Join(members, ", nats://")
	for i := range clients {
		file := filepath.Join(c.dir, fmt.Sprintf("%d.conf", i))
		text := fmt.Sprintf(natsConfig, i, clients[i], at.monitors[i], filepath.Join(c.dir, fmt.Sprint(i)), syncSetting,
			at.listen[i], members[i], routes, c.cert, c.key)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			return err
		}
		if err := c.run(filepath.Join(o.bin, "nats"), "--config", file); err != nil {
			return err
		}
	}
	c.state = func(ctx context.Context, i int) (raftState, error) { return c.natsState(ctx, at.monitors[i]) }
	c.connect = func() (*session, error) { return c.connectNATS(clients[c.leader]) }
	c.connectAll = func() (*session, error) { return c.connectNATS(clients...) }
	return until(ctx, func(ctx context.Context) (err error) {
		c.leader, err = c.natsLeader(ctx, clients)
		return err
	})
}

const subject = "messages"

// natsLeader makes the stream, if it is not there yet, and finds out who leads it.
func (c *cluster) natsLeader(ctx context.Context, addresses []string) (int, error) {
	conn, err := c.dialNATS(addresses)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	js, err := jetstream.New(conn)
	if err != nil {
		return 0, err
	}
	stream, err := js.CreateOrUpdateStream(ctx, jetstream.StreamConfig{
		Name: "compare", Subjects: []string{subject}, Replicas: 3, Storage: jetstream.FileStorage,
	})
	if err != nil {
		return 0, err
	}
	info, err := stream.Info(ctx)
	if err != nil {
		return 0, err
	}
	if info.Cluster == nil || len(info.Cluster.Replicas) != 2 {
		return 0, errors.New("the stream has no three replicas")
	}
	var leader int
	if _, err := fmt.Sscanf(info.Cluster.Leader, "n%d", &leader); err != nil {
		return 0, fmt.Errorf("no leader: %w", err)
	}
	return leader, nil
}

// dialNATS connects to one of these, and to the next at once when that is gone.
func (c *cluster) dialNATS(addresses []string) (*nats.Conn, error) {
	return nats.Connect("nats://"+strings.Join(addresses, ",nats://"), nats.ReconnectWait(10*time.Millisecond), nats.MaxReconnects(-1),
		nats.Secure(c.tls))
}

func (c *cluster) connectNATS(addresses ...string) (*session, error) {
	conn, err := c.dialNATS(addresses)
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(conn)
	if err != nil {
		return nil, err
	}
	return &session{
		write: func(ctx context.Context, _ string, body []byte) error {
			_, err := js.Publish(ctx, subject, body)
			return err
		},
		close: conn.Close,
	}, nil
}
