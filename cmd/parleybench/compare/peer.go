package main

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"parley/cmd/parleybench/gauge"
	"parley/cmd/parleybench/internal/delay"
	"parley/internal/sys/bounded"
)

// peers are those that Parley is measured beside, its own page among them. Each starts three nodes, except ejabberd.
var peers = map[string]func(ctx context.Context, o *options, c *cluster) error{
	"ejabberd":     startEjabberd,
	"etcd":         startEtcd,
	"nats":         startSyncingNATS,
	"nats-default": startDefaultNATS,
	"page":         startPage,
}

// cluster is the nodes of another system, and how to ask them.
type cluster struct {
	dir   string
	nodes []*exec.Cmd
	logs  []string

	addresses []string // for clients of NATS and ejabberd

	cert, key string      // files
	tls       *tls.Config // of clients
	http      *http.Client

	leader int // which of the nodes

	// connect makes one TCP connection to the leader; what it gives may be used by several at a time.
	// What connectAll gives finds another node when that one is gone.
	connect, connectAll func() (*session, error)

	// For -degraded.
	state   func(ctx context.Context, node int) (raftState, error)
	relays  []*delay.Relay // by node
	tracers []*tracer
}

// session is one TCP connection.
type session struct {
	write func(ctx context.Context, key string, body []byte) error // returns when a majority has synced it
	read  func(ctx context.Context, key string) error              // sees whatever was acknowledged before
	close func()
}

func startPeer(ctx context.Context, o *options, name, dir string) (*cluster, error) {
	c := &cluster{dir: dir}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	if err := c.makeCertificate(newKey(name)); err != nil {
		return nil, err
	}
	c.http = &http.Client{Transport: &http.Transport{TLSClientConfig: c.tls}}
	if err := peers[name](ctx, o, c); err != nil {
		c.stop()
		return nil, errors.Join(err, c.said())
	}
	return c, nil
}

// run starts one node.
func (c *cluster) run(program string, args ...string) error {
	cmd := exec.Command(program, args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // it ends when we do, however that is
	name := filepath.Join(c.dir, fmt.Sprintf("%d.log", len(c.nodes)))
	log, err := os.Create(name)
	if err != nil {
		return err
	}
	defer log.Close() // the process has its own
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		return err
	}
	c.nodes, c.logs = append(c.nodes, cmd), append(c.logs, name)
	return nil
}

// stop ends all nodes.
func (c *cluster) stop() {
	for _, t := range c.tracers {
		_ = t.cmd.Process.Kill()
		_ = t.cmd.Wait()
	}
	for _, n := range c.nodes {
		_ = n.Process.Kill()
	}
	for _, n := range c.nodes {
		_ = n.Wait() // says that it was killed
	}
	for _, r := range c.relays {
		r.Close()
	}
}

// ports has each kind of address for each of three nodes.
type ports struct {
	clients, monitors []string
	members           []string // that the other nodes dial
	listen            []string // the same as members, unless a relay is in between
}

// choosePorts finds free ports. With -degraded, it also starts a relay in front of each node.
func (c *cluster) choosePorts(o *options) (ports, error) {
	free, err := freeAddresses(12)
	if err != nil {
		return ports{}, err
	}
	p := ports{clients: free[:3], monitors: free[3:6], members: free[6:9], listen: free[6:9]}
	if !o.degraded {
		return p, nil
	}
	p.listen = free[9:]
	for i, address := range p.members {
		r, err := delay.Start(address, p.listen[i], 0)
		if err != nil {
			return p, err
		}
		c.relays = append(c.relays, r)
	}
	return p, nil
}

// said is the end of what the nodes logged, as an error.
func (c *cluster) said() error {
	var b strings.Builder
	for _, name := range c.logs {
		text, _ := bounded.ReadFile(name, bounded.Journal)
		b.Write(text[max(0, len(text)-1000):])
	}
	return errors.New(b.String())
}

func (c *cluster) cpu() (seconds float64) {
	for _, n := range c.nodes {
		seconds += gauge.CPU(n.Process.Pid)
	}
	return seconds
}

func (c *cluster) peakMB() (mb float64) {
	for _, n := range c.nodes {
		mb = max(mb, gauge.PeakMB(n.Process.Pid))
	}
	return mb
}

// freeAddresses finds ports on loopback that nobody uses now.
func freeAddresses(n int) (list []string, err error) {
	for range n {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		defer l.Close()
		list = append(list, l.Addr().String())
	}
	return list, nil
}

// until repeats something that a cluster cannot do before it has a leader.
func until(ctx context.Context, do func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	for {
		try, done := context.WithTimeout(ctx, 2*time.Second)
		err := do(try)
		done()
		if err == nil {
			return nil
		}
		select {
		case <-time.After(20 * time.Millisecond):
		case <-ctx.Done():
			return fmt.Errorf("not ready: %w", err)
		}
	}
}

func (o *options) measurePeer(ctx context.Context, c cell, dir string) (r result, err error) {
	cluster, err := startPeer(ctx, o, c.system, dir)
	if err != nil {
		return r, err
	}
	defer cluster.stop()
	l := &load{o: o, cell: c, latencies: gauge.NewLatencies(), body: []byte(strings.Repeat("m", o.size))}
	defer l.close()
	if err := l.connect(ctx, cluster); err != nil {
		return r, err
	}
	return l.run(ctx, cluster)
}

// load is a closed loop on all connections.
type load struct {
	o         *options
	cell      cell
	body      []byte
	sessions  []*session
	latencies *gauge.Latencies
	measuring atomic.Bool
	stopping  atomic.Bool
	answers   atomic.Int64
	failed    atomic.Pointer[error]
}

func (l *load) connect(ctx context.Context, c *cluster) error {
	for range (l.cell.connections + l.o.share - 1) / l.o.share {
		s, err := c.connect()
		if err != nil {
			return err
		}
		l.sessions = append(l.sessions, s)
		// No handshake is left for the time that is measured.
		if err := until(ctx, func(ctx context.Context) error { return s.write(ctx, "first", l.body) }); err != nil {
			return err
		}
	}
	return nil
}

func (l *load) close() {
	for _, s := range l.sessions {
		s.close()
	}
}

func (l *load) run(ctx context.Context, c *cluster) (r result, err error) {
	var over sync.WaitGroup
	for i := range l.cell.connections {
		over.Go(func() { l.ask(ctx, i) })
	}
	time.Sleep(l.o.warmup)
	cpu, own, begin := c.cpu(), gauge.CPU(os.Getpid()), time.Now()
	l.measuring.Store(true)
	time.Sleep(l.o.duration)
	l.measuring.Store(false)
	seconds, answers := time.Since(begin).Seconds(), float64(l.answers.Load())
	cpu, own = c.cpu()-cpu, gauge.CPU(os.Getpid())-own
	l.stopping.Store(true)
	over.Wait()
	if failed := l.failed.Load(); failed != nil {
		return r, *failed
	}
	s := l.latencies.Summary()
	return result{
		PerSecond: answers / seconds, P50: s.P50, P99: s.P99,
		ServerCPU: cpu * 1000 / answers, ClientCPU: own * 1000 / answers, ServerMB: c.peakMB(),
	}, nil
}

// ask is one connection's work: the next request when the one before is answered.
func (l *load) ask(ctx context.Context, i int) {
	s := l.sessions[i/l.o.share]
	for n := 0; !l.stopping.Load(); n++ {
		counts, begin := l.measuring.Load(), time.Now()
		var err error
		if l.cell.what == read {
			err = s.read(ctx, "first")
		} else {
			err = s.write(ctx, fmt.Sprintf("%d/%d", i, n), l.body)
		}
		if err != nil {
			l.failed.CompareAndSwap(nil, &err)
			return
		}
		if counts {
			l.latencies.Add(time.Since(begin))
		}
		if l.measuring.Load() {
			l.answers.Add(1)
		}
	}
}
