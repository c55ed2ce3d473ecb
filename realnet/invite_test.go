package realnet_test

import (
	"context"
	"crypto/rand"
	"errors"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

func byInvite(o realnettest.Options) realnettest.Options {
	settings := realnettest.Settings()
	settings.InviteOnly = true
	o.Settings = &settings
	return o
}

// invitee is a client that has tried to sign up.
type invitee struct {
	*client.Client
	t *testing.T
}

func signUpWith(t *testing.T, c *realnettest.Cluster, name string, invite []byte, want chat.Code) invitee {
	t.Helper()
	cfg := client.Config{Servers: c.Addresses(), Timeout: realnettest.Patience}
	rand.Read(cfg.Device[:])
	rand.Read(cfg.Secret[:])
	device, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { device.Close() })
	done := make(chan client.Outcome, 1)
	device.Start(client.Request{Command: chat.Signup{Name: name}, Password: name + "-first-password", Invite: invite,
		Timeout: realnettest.Patience, Done: func(o client.Outcome) { done <- o }})
	if o := <-done; o.Err != nil || o.Reply.Code != string(want) {
		t.Fatalf("signup of %s: %q, %v; want %q", name, o.Reply.Code, o.Err, want)
	}
	return invitee{device, t}
}

func (p invitee) must(cmd chat.Command) {
	p.t.Helper()
	if r, err := p.Do(p.t.Context(), cmd); err != nil || r.Code != "" {
		p.t.Fatalf("%T: %q, %v", cmd, r.Code, err)
	}
}

func (p invitee) isAdmin(want bool) {
	p.t.Helper()
	if r, err := p.Ask(p.t.Context(), replica.Whoami{}, false); err != nil || r.Identity.Admin != want {
		p.t.Fatalf("whoami: %+v, %v; want administrator: %t", r.Identity, err, want)
	}
}

// A cluster founded with InviteOnly takes only those who have a code: of the founders, an administrator or an operator.
// Operators can use any server.
func TestInviteOnlyCluster(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, memory(byInvite(realnettest.Options{})))
	ctx, cancel := context.WithTimeout(t.Context(), realnettest.Patience)
	defer cancel()
	first := c.Birth.FirstInvite()
	hash := wire.HashInvite(first)
	signUpWith(t, c, "eve", nil, chat.InviteNeeded)
	signUpWith(t, c, "eve", hash[:wire.InviteLen], chat.NoSuchInvite)
	ada := signUpWith(t, c, "ada", first, chat.OK)
	bob := signUpWith(t, c, "bob", first, chat.OK)
	ada.isAdmin(true)
	bob.isAdmin(false)
	if s, err := ada.AnyStatus(ctx); err != nil || !s.Policy.InviteOnly {
		t.Errorf("policy %+v, %v", s.Policy, err)
	}

	code, cmd := trust.NewInvite(1, time.Hour, false)
	ada.must(cmd)
	signUpWith(t, c, "cat", code, chat.OK)
	signUpWith(t, c, "eve", code, chat.NoSuchInvite)

	for i, admin := range []bool{true, false, true} {
		if _, err := operator.Operate(ctx, c.Dir(i), chat.SetRole{Name: "bob", Admin: admin}); err != nil {
			t.Fatal(err)
		}
		bob.isAdmin(admin)
	}
	follower := c.Dir((c.Leader() + 1) % 3)
	code, err := operator.CreateInvite(ctx, follower, 1, time.Hour, true)
	if err != nil {
		t.Fatal(err)
	}
	signUpWith(t, c, "dan", code, chat.OK).isAdmin(true)
	var refused *operator.RejectedError
	if _, err := operator.Operate(ctx, follower, chat.Send{To: "ada", Body: "hi"}); !errors.As(err, &refused) {
		t.Errorf("an operator sends a message: %v", err)
	}
}

// The first rows of an invite-only cluster name feature level 4, as they do for founders that run 0.8. Otherwise the
// founders' digests would differ.
func TestInviteOnlyGenesisHasItsLevel(t *testing.T) {
	genesis := store.Genesis(*byInvite(realnettest.Options{}).Settings)
	if level := chat.StoredLevel(genesis); level != chat.Administrators {
		t.Errorf("the first rows are at level %d", level)
	}
}
