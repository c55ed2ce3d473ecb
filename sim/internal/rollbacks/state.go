package rollbacks

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/session"
)

// state is one node of the search. States share their slices, so nothing is modified in place.
type state struct {
	device
	cluster    *server
	oldCluster *server // the cluster before a restore, while a request may still reach it

	requests, replies []packet // in flight, oldest first
	delayed           []packet // each may arrive at any time, or never
	losesRequests     bool     // the network drops all requests, and the client doesn't know yet

	// links holds, for the connection to each address, 1 + historyOrigin.dataLosses of the history that has responded
	// on it, or 0 if none has.
	links [addresses]uint8

	movesLeft moveBounds
	ruleState
}

// The client reaches the cluster at two addresses, so it can talk to a new history while responses from the lost one
// are still in flight.
const addresses = 2

// isLinkBroken reports whether a connection leads to a cluster that no longer exists. The responses in it may still
// arrive.
func (s *state) isLinkBroken(link int) bool {
	return s.links[link] != 0 && s.links[link] != 1+s.cluster.dataLosses
}

// A packet is a request, or the response to it.
type packet struct {
	id   uint64 // the attempt ID; 0 if the connection has closed, so the response is dropped
	link int
	*request
	*serverResponse // nil for a request
}

func withPacket(list []packet, p packet) []packet { return append(slices.Clip(list), p) }

func withoutPackets(list []packet, drop func(packet) bool) []packet {
	return slices.DeleteFunc(slices.Clone(list), drop)
}

func (p packet) String() string {
	name := fmt.Sprintf("%c as #%d", p.kind, p.dseq)
	switch {
	case p.kind == read:
		name = "a read"
	case p.dseq > 1<<32:
		name = "the probe"
	case p.kind == cancelRequest:
		name = fmt.Sprintf("a Void as #%d", p.dseq)
	}
	if p.serverResponse == nil {
		return name
	}
	return fmt.Sprintf("the reply of s%d to %s (%s)", p.link, name, describe(&p.reply))
}

func describe(r *session.Reply) string {
	text := fmt.Sprintf("%s at entry %d", cmp.Or(r.Code, "done"), r.Pos.Index)
	if r.Expected != 0 {
		text += fmt.Sprintf(", #%d is free", r.Expected)
	}
	if r.Replayed {
		text += ", from its record"
	}
	return text
}

// hash identifies a state. It is the same in every process.
type hash uint64

func (h hash) add(words ...uint64) hash {
	for _, w := range words {
		h = (h + 0x9e3779b97f4a7c15 ^ hash(w)) * 0xbf58476d1ce4e5b9
		h = (h ^ h>>32) * 0x94d049bb133111eb
		h ^= h >> 29
	}
	return h
}

func (h hash) text(s string) hash {
	var word uint64
	for i := range len(s) {
		word = word<<8 | uint64(s[i])
		if i%8 == 7 {
			h = h.add(word)
		}
	}
	return h.add(word, uint64(len(s)))
}

func boolToBit(b bool) uint64 {
	if b {
		return 1
	}
	return 0
}

func (s *state) hash() hash {
	h := s.stateHash.add(s.cluster.id, boolToBit(s.losesRequests), uint64(s.ruleState.hash())).
		text(string(s.movesLeft[:])).text(string(s.links[:]))
	if s.oldCluster != nil {
		h = h.add(s.oldCluster.id)
	}
	for _, list := range [][]packet{s.requests, s.replies} {
		for _, p := range list {
			h = h.add(uint64(p.hash()))
		}
	}
	for _, p := range s.delayed { // addition makes the hash independent of their order
		h += p.hash()
	}
	return h
}

// hash covers every field of a packet that the receiver or the rules read.
func (p packet) hash() hash {
	h := hash(0).add(p.id, uint64(p.link), uint64(p.kind), p.dseq)
	if p.serverResponse == nil {
		return h.add(p.through, p.pos.Epoch, p.pos.Index, p.anchor.Index, p.anchor.Check)
	}
	r := &p.reply
	return h.add(uint64(r.Class), r.Expected, r.Pos.Epoch, r.Pos.Index, r.Check, boolToBit(r.Replayed),
		uint64(p.from.dataLosses)).add(p.from.executedAt[:]...).text(r.Code)
}
