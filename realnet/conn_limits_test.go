package realnet_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// endOf waits for the end of a session, and returns the reason.
func endOf(t *testing.T, p *realnettest.Puppet) error {
	return p.Await(patient(t), func([]replica.Attached, []replica.Push, []replica.Closing) bool { return false })
}

func dialed(t *testing.T, address string) *realnettest.Puppet {
	t.Helper()
	p, err := realnettest.Dial(address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Close)
	return p
}

// Many connect and do not log in. Whoever came first has to go, is told why, and people go on talking.
func TestStrangersKeepNobodyOut(t *testing.T) {
	for flag, limits := range map[string]realnet.Limits{
		"--max-connections": {Connections: 5, OfOne: 5}, "--max-per-address": {Connections: 9, OfOne: 5},
	} {
		c := realnettest.Start(t, realnettest.Options{Size: 1, Limits: limits})
		ada := realnettest.NewPerson("ada", "pass", c.Addresses())
		defer ada.Close()
		ada.Signup(t)
		first := dialed(t, c.Addresses()[0])
		for range 50 {
			dialed(t, c.Addresses()[0])
		}
		if err := endOf(t, first); !strings.Contains(err.Error(), flag) {
			t.Errorf("the first session ended with %v, want %s to be named", err, flag)
		}
		ada.Say(t, "ada", "still here")
		bob := realnettest.NewPerson("bob", "pass", c.Addresses())
		defer bob.Close()
		bob.Signup(t)
	}
}

// If all for whom there is room have logged in, the next one is told so, and that nothing was applied. Other servers
// and parleyd status get in.
func TestFullServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t,
		realnettest.Options{Tuning: realnettest.Patient, Limits: realnet.Limits{Connections: 2, OfOne: 2}})
	leader := c.Leader()
	address := c.Addresses()[leader]
	for _, name := range []string{"ada", "bob"} {
		p := realnettest.NewPerson(name, "pass", []string{address})
		defer p.Close()
		p.Signup(t)
	}
	p, err := realnettest.DialSilently(address)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	signup, err := wire.EncodeCall(&replica.Call{ID: 1, DSeq: 1, Command: chat.Signup{Name: "cy"}},
		&wire.Secrets{Password: "pass"})
	if err == nil {
		err = p.Send(&wire.ClientFrame{Hello: &wire.ClientHello{Protocol: wire.Protocol}, Calls: []*wire.Call{signup}})
	}
	if err != nil {
		t.Fatal(err)
	}
	answer, err := p.Stream.Recv()
	r := answer.GetReplies()
	isNotApplied := len(r) == 1 && r[0].GetId() == 1 && r[0].GetClass() == wire.Class_CLASS_NOT_APPLIED
	if !isNotApplied || r[0].GetCode() != string(replica.Busy) || !strings.Contains(r[0].GetWhy(), "--max-") {
		t.Errorf("it was told %v, %v", r, err)
	}
	other := (leader + 1) % 3
	c.Stop(other)
	c.Restart(other)
	c.Level() // asks each server, and needs links between all
}

// Whoever does not log in is shown out after a while; who has logged in stays.
func TestLoginWithin(t *testing.T) {
	const within = 300 * time.Millisecond
	c := realnettest.Start(t, realnettest.Options{Size: 1, Limits: realnet.Limits{Login: within}})
	ada := realnettest.NewPerson("ada", "pass", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	var known *realnettest.Puppet
	whoami := func() (replica.Reply, error) {
		r, _, err := known.Ask(patient(t), replica.Call{Device: ada.Device, Query: replica.Whoami{}}, ada.Secrets)
		return r, err
	}
	c.Until("a login in time", func() bool {
		begin := time.Now()
		var err error
		if known, err = realnettest.Dial(c.Addresses()[0]); err == nil {
			t.Cleanup(known.Close)
			_, err = whoami()
		}
		return err == nil && time.Since(begin) < within
	})
	stranger, err := realnettest.Dial(c.Addresses()[0])
	if err == nil { // else its time was up before the hello
		defer stranger.Close()
		err = endOf(t, stranger)
	}
	if !strings.Contains(err.Error(), "--login-within") {
		t.Errorf("a session without a login ended with %v", err)
	}
	if r, err := whoami(); err != nil || r.Class != session.Applied {
		t.Errorf("whoami: %+v %v", r, err)
	}
}
