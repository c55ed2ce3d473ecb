package realnet_test

import (
	"strings"
	"testing"

	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// Somebody asks for far more at once than the server keeps for clients. He gets all of it, as fast as he reads, and
// meanwhile others are served.
func TestMoreThanTheServerKeeps(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const (
		pages    = 40
		messages = 64
		size     = 16 << 10
	)
	tuning := replica.Config{Raft: realnettest.Patient.Raft, HoldCalls: realnettest.Patience,
		AnswerBytes: 8 << 20, Share: 100}
	c := realnettest.Start(t, memory(realnettest.Options{Tuning: tuning}))
	ada := realnettest.NewPerson("ada", "pass", c.Addresses())
	bob := realnettest.NewPerson("bob", "word", c.Addresses())
	defer ada.Close()
	defer bob.Close()
	ada.Signup(t)
	bob.Signup(t)
	for range messages {
		ada.Say(t, "ada", strings.Repeat("x", size))
	}
	p, err := realnettest.DialSilently(c.Addresses()[c.Leader()])
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	ask := ada.QueryFrame(pages, replica.History{With: "ada", Latest: true, Limit: messages})
	ask.Hello = &wire.ClientHello{Protocol: wire.Protocol}
	if err := p.Stream.Send(ask); err != nil {
		t.Fatal(err)
	}
	for range 10 {
		bob.Say(t, "ada", "hello")
		if _, err := bob.Query(patient(t), replica.History{With: "ada", Latest: true, Limit: 5}); err != nil {
			t.Fatal(err)
		}
	}
	for got := 0; got < pages; {
		f, err := p.Stream.Recv()
		if err != nil {
			t.Fatalf("after %d of %d pages: %v", got, pages, err)
		}
		for _, r := range f.GetReplies() {
			if n := len(r.GetThread().GetMessages()); n != messages {
				t.Fatalf("a page has %d messages, want %d: %v", n, messages, r.GetCode())
			}
			got++
		}
	}
}
