package client

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"parley/core/replica"
	"parley/core/session"
)

// gatedNetwork makes no connection until open is closed.
type gatedNetwork struct {
	Network
	open chan struct{}
}

func (gatedNetwork) Lookup(ctx context.Context, name string) ([]netip.Addr, error) {
	return net.DefaultResolver.LookupNetIP(ctx, "ip", name)
}

func (g gatedNetwork) Dial(ctx context.Context, network, address string, _ time.Duration) (net.Conn, error) {
	select {
	case <-g.open:
		return new(net.Dialer).DialContext(ctx, network, address)
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// A message that is withdrawn before any server has seen it never arrives, whichever process connects first.
func TestWithdrawnMessageNeverArrives(t *testing.T) {
	for _, sender := range []string{"same process", "later process", "concurrent process"} {
		t.Run(sender, func(t *testing.T) {
			cluster := newFakeCluster(t, 1)
			network := gatedNetwork{open: make(chan struct{})}
			dir := t.TempDir()
			start := func() *Client {
				return newTestClient(t,
					Config{Servers: cluster.addresses(), Store: openOutbox(t, dir), Network: network})
			}
			author := start()
			author.Submit(send("regretted"))
			author.Submit(send("kept"))
			dseq := author.Pending()[0].DSeq
			c := author
			if sender == "concurrent process" {
				c = start()
			}
			author.Start(Request{Void: dseq, Withdraw: true})
			if lines := author.Pending(); !lines[0].Withdrawn || lines[1].Withdrawn {
				t.Fatalf("pending: %+v, want only the first message withdrawn", lines)
			}
			if sender != "same process" {
				author.Close()
			}
			if sender == "later process" {
				c = start()
			}
			close(network.open)
			mustDo(t, c, send("last"))
			wantSaid(t, cluster, "kept", "last")
		})
	}
}

// If the message was applied before the withdrawal, the next process gets its result, and its key stays in use.
func TestLateWithdrawalKeepsTheResult(t *testing.T) {
	cluster := newFakeCluster(t, 1)
	dir := t.TempDir()
	arrived, arrive := context.WithCancel(t.Context())
	defer arrive()
	cluster.setFault(func(int, *replica.Call) fakeFault {
		arrive()
		return mute
	})
	request := Request{Command: send("one"), Key: "key"}
	first := newTestClient(t, Config{Servers: cluster.addresses(), Store: openOutbox(t, dir)})
	first.Start(request)
	<-arrived.Done()
	first.Start(Request{Void: 1, Withdraw: true})
	first.Close()

	cluster.setFault(once(honest))
	for range 2 {
		c := newTestClient(t, Config{Servers: cluster.addresses(), Store: openOutbox(t, dir)})
		if o := <-c.channel(request, nil); o.Err != nil || o.Reply.Code != "" || o.Reply.Result.Seq != 1 {
			t.Errorf("got %+v, want the result of message 1", o)
		}
		c.Close()
	}
	wantSaid(t, cluster, "one")
}

// A process that renumbers its commands, as it does after a restore, cannot overwrite another process's withdrawal.
func TestRenumberingKeepsAWithdrawal(t *testing.T) {
	dir := t.TempDir()
	box := openOutbox(t, dir)
	load(t, box)
	save(t, box, 6, nil, 5)
	if err := openOutbox(t, dir).Withdraw(func(PendingLine) bool { return true }); err != nil {
		t.Fatal(err)
	}
	renumber := func(l session.Line) error {
		l.DSeq = 3
		return box.Save(&session.Save{Settle: []uint64{5}, Add: []session.Line{l}, Next: 4}, nil)
	}
	if err := renumber(line(5)); !errors.Is(err, ErrOutboxMoved) {
		t.Fatalf("got %v, want ErrOutboxMoved", err)
	}
	if err := renumber(load(t, box).Lines[0]); err != nil || !load(t, box).Lines[0].Withdrawn {
		t.Errorf("after reloading: %v, %+v", err, load(t, box).Lines)
	}
}
