package realnet_test

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet"
	"parley/realnet/realnettest"
)

// ended waits for the end of a session, and wants a limit to be the reason.
func ended(t *testing.T, p *realnettest.Puppet, flag string) {
	t.Helper()
	err := p.Await(patient(t), func([]replica.Attached, []replica.Push, []replica.Closing) bool { return false })
	if err == nil || !strings.Contains(err.Error(), flag) {
		t.Errorf("a session ended with %v, want %s to be named", err, flag)
	}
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
		ended(t, first, flag)
		ada.Say(t, "ada", "still here")
		bob := realnettest.NewPerson("bob", "pass", c.Addresses())
		defer bob.Close()
		bob.Signup(t)
	}
}

// If all for whom there is room have logged in, the next one is told so, and that nothing was applied. Other servers and
// parleyd status get in.
func TestFullServer(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Tuning: realnettest.Patient, Limits: realnet.Limits{Connections: 2, OfOne: 2}})
	leader := c.Leader()
	address := c.Addresses()[leader]
	for _, name := range []string{"ada", "bob"} {
		p := realnettest.NewPerson(name, "pass", []string{address})
		defer p.Close()
		p.Signup(t)
	}
	client, err := realnet.NewClient(realnet.ClientConfig{Servers: []string{address}})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	done := make(chan realnet.Outcome, 1)
	client.Start(realnet.Request{Command: chat.Signup{Name: "cy"}, Password: "pass", Timeout: 100 * time.Millisecond,
		Done: func(o realnet.Outcome) { done <- o }})
	var none *realnet.NotAppliedError
	if o := <-done; !errors.As(o.Err, &none) || none.Code != string(replica.Busy) || !strings.Contains(none.Cause.Error(), "--max-") {
		t.Errorf("it was told %v", o.Err)
	}
	other := (leader + 1) % 3
	c.Stop(other)
	c.Restart(other)
	c.Level() // asks each server, and needs links between all
}

// Whoever does not log in is shown out after a while; who has logged in stays.
func TestLoginWithin(t *testing.T) {
	c := realnettest.Start(t, realnettest.Options{Size: 1, Limits: realnet.Limits{Login: 300 * time.Millisecond}})
	ada := realnettest.NewPerson("ada", "pass", c.Addresses())
	defer ada.Close()
	ada.Signup(t)
	whoami := func(p *realnettest.Puppet) {
		t.Helper()
		r, _, err := p.Ask(context.Background(), replica.Call{Device: ada.Device, Query: replica.Whoami{}}, ada.Secrets)
		if err != nil || r.Class != session.Applied {
			t.Errorf("whoami: %+v %v", r, err)
		}
	}
	known := dialed(t, c.Addresses()[0])
	whoami(known)
	ended(t, dialed(t, c.Addresses()[0]), "--login-within")
	whoami(known)
}
