package raft

import (
	"bytes"
	"encoding/hex"
	"reflect"
	"strings"
	"testing"
)

func sampleMembers() *Members {
	return &Members{Index: 300, Level: 5, Next: 6, Voters: []ID{2, 4}, Old: []ID{2},
		Servers: []Server{{ID: 2}, {ID: 4, Address: "a:1", Key: Key{0: 0xaa, 17: 0xbb}}, {ID: 5, InsteadOf: 2}},
		Tickets: []Ticket{
			{Hash: [32]byte{0: 0xcc, 31: 0xdd}, UntilMs: 1000, InsteadOf: 2, Uses: 3, UsedBy: []Key{{0xee}}},
		}}
}

// These bytes stand in logs and stores for ever.
func TestGoldenMembers(t *testing.T) {
	golden, err := hex.DecodeString(strings.Join(strings.Fields(`
		05 ac02 06  02 0204  01 02
		03  02 00        000000000000000000000000000000000000 00
		    04 03 613a31 aa00000000000000000000000000000000bb 00
		    05 00        000000000000000000000000000000000000 02
		01  cc000000000000000000000000000000000000000000000000000000000000dd e807 02 03
		    01 ee0000000000000000000000000000000000`), ""))
	if got := sampleMembers().Encode(); err != nil || !bytes.Equal(got, golden) {
		t.Fatalf("encoded as\n%x, want\n%x (%v)", got, golden, err)
	}
	if got, err := DecodeMembers(golden); err != nil || !reflect.DeepEqual(got, sampleMembers()) {
		t.Errorf("decoded as %#v, %v", got, err)
	}
	for n, longer := 1, append(golden, 0); n <= len(longer); n++ {
		if _, err := DecodeMembers(longer[:n]); err == nil && n != len(golden) {
			t.Errorf("%d of %d bytes are read", n, len(golden))
		}
	}
}

// What no leader appends is not read.
func TestBadMembersAreRefused(t *testing.T) {
	for name, spoil := range map[string]func(*Members){
		"no voters":             func(c *Members) { c.Voters = nil },
		"a voter twice":         func(c *Members) { c.Voters = []ID{2, 2} },
		"a voter is no member":  func(c *Members) { c.Old = []ID{3} },
		"servers out of order":  func(c *Members) { c.Servers[2].ID = 1 },
		"the next id is in use": func(c *Members) { c.Next = 5 },
		"too long an address":   func(c *Members) { c.Servers[0].Address = strings.Repeat("a", MaxAddress+1) },
		"too many tickets":      func(c *Members) { c.Tickets = make([]Ticket, MaxTickets+1) },
		"too many uses":         func(c *Members) { c.Tickets[0].UsedBy = make([]Key, 256) },
	} {
		c := sampleMembers()
		spoil(c)
		if _, err := DecodeMembers(c.Encode()); err == nil || c.Check() == nil {
			t.Errorf("%s: reading says %v, checking %v", name, err, c.Check())
		}
	}
}

// Whatever is read has one encoding, and a machine can stand for election with it.
func FuzzDecodeMembers(f *testing.F) {
	f.Add(sampleMembers().Encode())
	f.Add(Founders([]ID{1}).Encode())
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := DecodeMembers(b)
		if c == nil || err != nil {
			return
		}
		if again := c.Clone().Encode(); !bytes.Equal(again, b) {
			t.Fatalf("%x is written again as %x", b, again)
		}
		c.Index = 0
		m, err := New(Config{ID: c.Voters[0], Voters: c.Voters}, Recovered{Members: c}, 0)
		if err != nil {
			t.Fatal(err)
		}
		var out Output
		m.Step(m.Deadline(), Tick{}, &out)
		m.Step(m.now, Saved{out.Save.Seq}, &out)
		if err := m.Check(); err != nil || out.Role.Kind == Follower {
			t.Fatalf("%v among %v: %v", out.Role, c, err)
		}
	})
}
