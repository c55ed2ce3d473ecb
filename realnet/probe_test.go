package realnet_test

import (
	"context"
	"crypto/sha256"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/core/session"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/internal/transport"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// A server tells a probe whether it is current.
func TestProbeFindsServerCutOff(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, memory(realnettest.Options{Tuning: replica.Config{HoldCalls: 100 * time.Millisecond}}))
	p := dial(t, c.Addresses()[0])
	call, secrets, err := wire.DecodeCall(transport.NewProbe(0))
	if err != nil {
		t.Fatal(err)
	}
	answers := func(code string) func() bool {
		return func() bool {
			r, _, err := p.Ask(patient(t), call, secrets)
			return err == nil && r.Code == code
		}
	}
	c.Until("a current server", answers(string(session.NoSession)))
	c.Abort(1)
	c.Abort(2)
	c.Until("a server that is cut off", answers(string(replica.Unavailable)))
}

// hungReads is a store whose reads hang from when hung ends until well does.
type hungReads struct {
	store.Store
	hung, well context.Context
}

func (s hungReads) Rows(ranges []row.Range) (store.Rows, error) {
	if s.hung.Err() != nil {
		<-s.well.Done()
	}
	return s.Store.Rows(ranges)
}

// A feed that has to catch up leaves a server whose disk does not answer, though that server is current.
func TestFeedLeavesHungDisk(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	hung, hang := context.WithCancel(t.Context())
	defer hang()
	o := memory(realnettest.Options{Tuning: replica.Config{EffectDelay: 1}, NoSearch: true})
	open := o.OpenStore
	if open == nil {
		tier.Lacks(t, "the stores in memory: leave out -disk")
	}
	o.OpenStore = func(dir string, h *serverdir.Home) (store.Store, error) {
		s, err := open(dir, h)
		if h.ID == 1 {
			s = hungReads{s, hung, t.Context()}
		}
		return s, err
	}
	c := realnettest.Start(t, o)
	// its feed asks n1 first
	cfg := client.Config{Servers: c.Addresses(), Device: session.DeviceID{0, 1}, Timeout: realnettest.Patience}
	ada, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	defer ada.Close()
	<-ada.Submit(chat.Signup{Name: "ada", Token: sha256.Sum256(cfg.Secret[:])}, "a password")
	<-ada.Submit(chat.Send{To: "ada", Body: "hi"})
	c.Level()
	hang()
	feed, err := ada.Watch(patient(t), client.WatchFrom{})
	if err != nil {
		t.Fatal(err)
	}
	if p, err := feed.Next(patient(t)); err != nil || p.Message.Body != "hi" {
		t.Errorf("got %+v, %v", p, err)
	}
}
