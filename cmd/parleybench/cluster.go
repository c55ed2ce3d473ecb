package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/realnet"
	"parley/realnet/loopback"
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
	if addresses, c.release, err = loopback.Reserve(o.start); err != nil {
		return nil, err
	}
	var members []realnet.Member
	for i, address := range addresses {
		members = append(members, realnet.Member{ID: raft.ID(i + 1), Address: address})
	}
	settings := chat.DefaultSettings()
	settings.OpenAuth, settings.SendPerSec, settings.MaxQueue = true, 0, 1_000_000
	settings.MultiLogin, settings.MaxDevices = o.busy > 0 || o.push != "" || o.erase != nil, mostDevices
	settings.MaxFile = int64(o.fileMiB) << 20
	birth, err := realnet.NewBirth("bench", members, settings)
	if err != nil {
		return nil, err
	}
	for _, m := range members {
		p := &process{id: m.ID, address: m.Address, dir: filepath.Join(c.dir, realnet.NodeName(m.ID)), env: o.serverEnv}
		if err := realnet.CreateHome(p.dir, realnet.Home{Birth: birth, ID: m.ID, Listen: m.Address}, nil); err != nil {
			return nil, err
		}
		if o.files == "memory" || o.workday {
			if err := writeCertificate(certificateOf(p.dir)); err != nil {
				return nil, err
			}
		}
		if o.recordPauses {
			p.env = append(slices.Clip(p.env), recordVariable+"=1")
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

// close ends all. Data that are kept get a proper end.
func (c *cluster) close() error {
	if c == nil {
		return nil
	}
	errs := make([]error, len(c.replicas))
	var wait sync.WaitGroup
	for i, p := range c.replicas {
		switch {
		case p.cmd.ProcessState != nil: // it has ended, and nobody started it again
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
func (c *cluster) leader(ctx context.Context, status func(context.Context) []realnet.ServerStatus) *process {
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
