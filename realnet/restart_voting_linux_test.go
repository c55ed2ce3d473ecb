package realnet_test

import (
	"context"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// poweredNetwork is a loopback network in which connection attempts to one machine can time out.
type poweredNetwork struct {
	firewall
	off atomic.Value // the address of the machine that is switched off
}

func (n *poweredNetwork) Dial(ctx context.Context, network, address string, timeout time.Duration) (net.Conn, error) {
	if n.off.Load() == address {
		return nil, os.ErrDeadlineExceeded
	}
	return n.firewall.Dial(ctx, network, address, timeout)
}

// pledgeWatcher is an input log that records what a server learns about n2's pledges and about n3's connections.
type pledgeWatcher struct {
	holdsPledge, wasRefused atomic.Bool
}

func (*pledgeWatcher) Begin(replica.Config, store.Recovered, time.Duration) error { return nil }

func (*pledgeWatcher) Did(*replica.Output) error { return nil }

func (w *pledgeWatcher) Told(_ time.Duration, in replica.Input) {
	switch in := in.(type) {
	case replica.Dialed:
		if in.Peer == 3 {
			w.wasRefused.Store(in.Result == replica.DialRefused)
		}
	case replica.Peer:
		if m := in.Message; m != nil && m.From == 2 && m.Survey != nil && m.Survey.Notice != nil {
			pledge := m.Survey.Notice.Pledge
			w.holdsPledge.Store(pledge != nil && pledge.DateMs != 0)
		}
	}
}

// n3 stops, and then its machine is switched off. A restart of n2 skips the wait for n3, unless n2 can't read the list
// of absent voters. In that case, a request at n1 outlasts its timeout.
func TestRestartWhileAMachineIsOff(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const surveyWait = 6 * time.Second
	var network poweredNetwork
	var watchers [3]pledgeWatcher
	gateways := make(chan *realnet.Gateway, 10)
	c := realnettest.Start(t, realnettest.Options{
		Tuning:  replica.Config{SurveyWait: surveyWait, AbsentAfter: time.Second},
		Network: func(int) client.Network { return &network },
		Diary:   func(i int) realnet.Diary { return &watchers[i] },
		Web:     func(_ context.Context, g *realnet.Gateway) { gateways <- g },
	}).Upgraded()
	c.Stop(0) // to identify n1's gateway
	for range 3 {
		<-gateways
	}
	c.Restart(0)
	n1 := <-gateways
	c.Level()

	c.Stop(2)
	c.Until("a refused connection", watchers[1].wasRefused.Load)
	network.off.Store(c.Addresses()[2])
	c.Until("a pledge", watchers[0].holdsPledge.Load)
	file := filepath.Join(c.Dir(1), "absent.json")
	if text, err := os.ReadFile(file); err != nil || !strings.Contains(string(text), "n3") {
		t.Fatalf("n2 has pledged, but has stored %q: %v", text, err)
	}
	c.Abort(1)
	c.Restart(1)
	began := time.Now()
	c.Leader()
	if took := time.Since(began); took >= surveyWait-time.Second {
		t.Errorf("a quick restart paused the cluster for %v", took)
	}

	c.Abort(1)
	if err := os.WriteFile(file, []byte("corrupt"), 0o600); err != nil {
		t.Fatal(err)
	}
	c.Restart(1)
	c.Until("a reported wait", func() bool {
		return slices.Contains(c.Status(1).GetAwaitedPeers(), 3) && n1.WaitedForRestart(time.Second)
	})
	const timeout = 2 * time.Second
	began = time.Now()
	ctx, cancel := n1.WithClusterTimeout(t.Context(), timeout)
	defer cancel()
	if err := n1.ReadState(ctx, func(*chat.State) {}); err != nil || time.Since(began) < timeout {
		t.Errorf("the request ended after %v: %v", time.Since(began), err)
	}
}
