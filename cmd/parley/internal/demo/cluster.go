package demo

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/sys/process"
	"parley/internal/terminal/app"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/loopback"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// ServeReplica runs one server of the demo. It ends with its standard input, whatever becomes of its parent.
func ServeReplica(ctx context.Context, a *app.App, dir string) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		io.Copy(io.Discard, a.Stdin)
		cancel()
	}()
	server, err := realnet.OpenServer(realnet.ServerConfig{
		Dir: dir, Logger: slog.New(slog.NewTextHandler(a.Stderr, nil)),
	})
	if err != nil {
		return err
	}
	return server.Serve(ctx)
}

// Cluster is three server processes.
type Cluster struct {
	Dir     string
	nodes   []*Node
	visitor *client.Client // asks them how they are
	release func()         // their ports

	started    time.Time
	killed     time.Time
	KilledTerm uint64
}

// Node is one of them; process is nil while it is not running.
type Node struct {
	name    string
	id      uint64
	address string
	dir     string
	process *process.Process
}

// NewCluster makes the directories of three servers on free ports, open to everybody and without
// a limit on the rate.
func NewCluster(dir string) (_ *Cluster, err error) {
	addresses, release, err := loopback.Reserve(3)
	if err != nil {
		return nil, err
	}
	defer func() {
		if err != nil {
			release()
		}
	}()
	c := &Cluster{Dir: dir, release: release}
	var members []serverdir.Member
	for i, address := range addresses {
		id := raft.ID(i + 1)
		name := serverdir.NodeName(id)
		c.nodes = append(c.nodes, &Node{name: name, id: uint64(id), address: address, dir: filepath.Join(dir, name)})
		members = append(members, serverdir.Member{ID: id, Address: address})
	}
	settings := chat.DefaultSettings()
	settings.OpenAuth, settings.SendPerSec = true, 0
	birth, err := serverdir.NewBirth("demo", members, settings)
	if err != nil {
		return nil, err
	}
	for i, n := range c.nodes {
		if err := serverdir.CreateHome(n.dir, serverdir.Home{Birth: birth, ID: raft.ID(i + 1), Listen: n.address}, nil); err != nil {
			return nil, err
		}
	}
	keys, err := realnet.ReadKeys(c.nodes[0].dir) // for the number of feeds
	if err != nil {
		return nil, err
	}
	ring := trust.NewKeyring(trust.ClusterKeys{StatusKey: keys.StatusKey}, nil)
	c.visitor, err = client.New(client.Config{Servers: c.Servers(), Keys: ring, Agent: "parley demo"})
	return c, err
}

// Servers returns the addresses of the servers.
func (c *Cluster) Servers() []string {
	var list []string
	for _, n := range c.nodes {
		list = append(list, n.address)
	}
	return list
}

// StartAll starts all server processes.
func (c *Cluster) StartAll() error {
	c.started = time.Now()
	for _, n := range c.nodes {
		if err := n.Start(); err != nil {
			return fmt.Errorf("start %s: %w", n.name, err)
		}
	}
	return nil
}

// Start starts the server's process.
func (n *Node) Start() error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	log, err := process.OpenLog(n.dir + ".log")
	if err != nil {
		return err
	}
	defer log.Close()
	cmd := exec.Command(self, "demo-replica", n.dir)
	cmd.Stderr, cmd.Stdout = log, log
	cmd.SysProcAttr = process.OwnGroup()
	n.process, err = process.StartAttached(cmd)
	return err
}

// stop lets a server go in order.
func (n *Node) stop(ctx context.Context) error {
	n.process.CloseStdin()
	select {
	case <-n.process.Exited():
		err := n.process.Wait()
		n.process = nil
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}

func (c *Cluster) stopAll(ctx context.Context) error {
	var failed error
	for _, n := range c.nodes {
		if n.process != nil {
			if err := n.stop(ctx); err != nil {
				failed = errors.Join(failed, fmt.Errorf("stop %s: %w (see %s.log)", n.name, err, n.dir))
			}
		}
	}
	return failed
}

// Kill is kill -9.
func (c *Cluster) Kill(lead Leader) error {
	n := lead.Node
	c.killed, c.KilledTerm = time.Now(), lead.Term
	if err := n.process.Signal(os.Kill); err != nil {
		return err
	}
	<-n.process.Exited()
	n.process = nil
	return nil
}

// Close kills the servers that still run, and frees their ports.
func (c *Cluster) Close() {
	for _, n := range c.nodes {
		if n.process != nil {
			n.process.Kill()
			n.process = nil
		}
	}
	if c.visitor != nil {
		c.visitor.Close()
	}
	c.release()
}

// Leader is who leads, and in which term.
type Leader struct {
	name string
	Node *Node
	Term uint64
}

// Leader waits until one server leads, in a term after the given one.
func (c *Cluster) Leader(ctx context.Context, after uint64) (lead Leader, err error) {
	err = c.until(ctx, "no leader", func(list []client.ServerStatus) bool {
		for _, s := range list {
			if s.Err == nil && s.Role == "leader" && s.Term > after {
				n := c.nodes[s.Node-1]
				lead = Leader{n.name, n, s.Term}
				return true
			}
		}
		return false
	})
	return lead, err
}

// digest waits until the given number of servers hold the same, saved, and nothing is under way.
func (c *Cluster) digest(ctx context.Context, servers int) (digest string, err error) {
	err = c.until(ctx, "the servers do not reach the same state", func(list []client.ServerStatus) bool {
		var up []client.ServerStatus
		for _, s := range list {
			if s.Err == nil {
				up = append(up, s)
			}
		}
		for _, s := range up {
			if s.Feeds > 0 || s.Durable != up[0].Commit || s.Commit != up[0].Commit || s.Digest != up[0].Digest || s.Leader == 0 {
				return false
			}
		}
		if len(up) != servers {
			return false
		}
		digest = up[0].Digest.String()
		return true
	})
	return digest, err
}

// until asks all servers how they are until it is as it should be.
func (c *Cluster) until(ctx context.Context, otherwise string, good func([]client.ServerStatus) bool) error {
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for {
		if good(c.visitor.Status(ctx)) {
			return nil
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			if errors.Is(ctx.Err(), context.DeadlineExceeded) {
				return errors.New(otherwise)
			}
			return ctx.Err()
		}
	}
}
