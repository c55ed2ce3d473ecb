package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/loopback"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// cluster is one that this program started, each replica a process of its own.
type cluster struct {
	dir      string
	keep     bool
	replicas []*process
	release  func() // their ports
}

// startCluster makes a fresh cluster without passwords and rates, and with long queues, and waits
// until all of it listens.
func startCluster(o *options) (_ *cluster, err error) {
	c := &cluster{dir: o.keep, keep: o.keep != ""}
	if !c.keep {
		if c.dir, err = os.MkdirTemp("", "parleybench-"); err != nil {
			return nil, err
		}
	}
	defer func() {
		if err != nil {
			err = errors.Join(err, c.close())
		}
	}()
	var addresses []string
	if addresses, c.release, err = loopback.Reserve(3 * o.start); err != nil {
		return nil, err
	}
	var members []serverdir.Member
	for i, address := range addresses[:o.start] {
		members = append(members, serverdir.Member{ID: raft.ID(i + 1), Address: address})
	}
	settings := chat.DefaultSettings()
	settings.OpenAuth, settings.SendPerSec, settings.MaxQueue = o.signIns == 0, 0, 1_000_000
	settings.MultiLogin, settings.MaxDevices = o.busy > 0 || o.push != "" || o.erase != nil || o.floods != nil, mostDevices
	settings.MaxFile = int64(o.fileMiB) << 20
	birth, err := serverdir.NewBirth("bench", members, settings)
	if err != nil {
		return nil, err
	}
	for i, m := range members {
		p := &process{id: m.ID, address: m.Address, listen: m.Address, dir: filepath.Join(c.dir, serverdir.NodeName(m.ID)), env: o.serverEnv}
		if o.distanceMs > 0 {
			p.listen, p.oneWay = addresses[o.start+i], o.oneWay(i)
		}
		if err := serverdir.CreateHome(p.dir, serverdir.Home{Birth: birth, ID: m.ID, Listen: p.listen}, nil); err != nil {
			return nil, err
		}
		if o.files == "memory" || o.workday || o.signIns > 0 || o.distanceMs > 0 {
			if err := writeCertificate(certificateOf(p.dir)); err != nil {
				return nil, err
			}
		}
		if o.workday {
			p.env = append(slices.Clip(p.env), pageVariable+"="+addresses[2*o.start+i])
		}
		if o.recordPauses {
			p.env = append(slices.Clip(p.env), recordVariable+"=1")
		}
		if o.paceRooms {
			p.env = append(slices.Clip(p.env), paceVariable+"=1")
		}
		if o.profile {
			p.profile = p.dir + ".cpu"
		}
		if err := p.start(); err != nil {
			return nil, err
		}
		c.replicas = append(c.replicas, p)
	}
	return c, nil
}

// accounts is how many there are. Only who can read a server's directory is told that, so it is 0 for a cluster that is not ours.
func (c *cluster) accounts(ctx context.Context) (n int) {
	if c == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	for _, p := range c.replicas {
		keys, _ := realnet.ReadKeys(p.dir)
		status, _ := keys.AskStatus(ctx, p.address) // a server that is down adds nothing
		n = max(n, int(status.GetAccounts()))
	}
	return n
}

// set changes settings, which come as pairs of name and value.
func (c *cluster) set(ctx context.Context, pairs ...string) error {
	for pair := range slices.Chunk(pairs, 2) {
		if _, err := operator.Operate(ctx, c.replicas[0].dir, chat.Set{Name: pair[0], Value: pair[1]}); err != nil {
			return fmt.Errorf("set %s: %w", pair[0], err)
		}
	}
	return nil
}

// origins waits until all servers serve the page, and says where.
func (c *cluster) origins(ctx context.Context) (list []string, err error) {
	for _, p := range c.replicas {
		if err := until(ctx, "the page to listen", func() bool { return strings.HasPrefix(p.status(ctx).GetPage(), "https://") }); err != nil {
			return nil, err
		}
		list = append(list, p.status(ctx).GetPage())
	}
	return list, nil
}

// cpu is the processor time of all servers so far, in seconds.
func (c *cluster) cpu() (sum float64) {
	for _, p := range c.replicas {
		sum += p.cpu()
	}
	return sum
}

// close ends all. Data that are kept get a proper end.
func (c *cluster) close() error {
	if c == nil {
		return nil
	}
	errs := make([]error, len(c.replicas))
	var wait sync.WaitGroup
	for i, p := range c.replicas {
		switch {
		case p.down: // it has ended, and nobody started it again
		case c.keep:
			wait.Go(func() { errs[i] = p.stop() })
		default:
			errs[i] = p.kill()
		}
	}
	wait.Wait()
	for _, p := range c.replicas {
		p.tellPauses(os.Stderr)
	}
	if c.release != nil {
		c.release()
	}
	if !c.keep {
		errs = append(errs, os.RemoveAll(c.dir))
	}
	return errors.Join(errs...)
}

func (c *cluster) addresses() (list []string) {
	for _, p := range c.replicas {
		list = append(list, p.address)
	}
	return list
}

// leader asks the replicas who leads. They agree when the one that leads says so itself.
func (c *cluster) leader(ctx context.Context, status func(context.Context) []client.ServerStatus) *process {
	for ctx.Err() == nil {
		for _, s := range status(ctx) {
			if s.Err == nil && s.Role == "leader" {
				for _, p := range c.replicas {
					if p.id == raft.ID(s.Node) {
						return p
					}
				}
			}
		}
		wait(ctx, 10*time.Millisecond, nil)
	}
	return nil
}
