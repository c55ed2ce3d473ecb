package wire

import (
	"errors"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// EncodeChange converts a membership change request to its wire form.
func EncodeChange(r *replica.ChangeRequest) *ChangeRequest {
	c := &r.Change
	w := &ChangeRequest{
		Nonce: r.Nonce, DateMs: r.DateMs, Kind: uint32(c.Kind), Level: uint32(c.Level), Ready: c.Ready,
		Hash: clone(c.Ticket.Hash[:]), UntilMs: c.Ticket.UntilMs, InsteadOf: uint64(c.Ticket.InsteadOf),
		Uses:    uint32(c.Ticket.Uses),
		Address: c.Server.Address, Key: clone(c.Server.Key[:]),
	}
	for _, id := range c.IDs {
		w.Ids = append(w.Ids, uint64(id))
	}
	return w
}

// DecodeChange decodes and validates a membership change request.
func DecodeChange(w *ChangeRequest) (*replica.ChangeRequest, error) {
	c := replica.Change{
		Kind: replica.ChangeKind(min(w.GetKind(), 255)), Level: Level(w.GetLevel()), Ready: w.GetReady(),
		Ticket: raft.Ticket{UntilMs: w.GetUntilMs(), InsteadOf: raft.ID(w.GetInsteadOf()),
			Uses: uint8(min(w.GetUses(), 255))},
		Server: raft.Server{Address: w.GetAddress()},
	}
	if err := errors.Join(atMost("servers", len(w.GetIds()), 64),
		fillAll("ticket", c.Ticket.Hash[:], w.GetHash()), fillAll("key", c.Server.Key[:], w.GetKey())); err != nil {
		return nil, err
	}
	for _, id := range w.GetIds() {
		c.IDs = append(c.IDs, raft.ID(id))
	}
	return &replica.ChangeRequest{Nonce: w.GetNonce(), DateMs: w.GetDateMs(), Change: c}, nil
}

func encodeChanged(a *replica.ChangeAnswer) *ChangeAnswer {
	return &ChangeAnswer{Nonce: a.Nonce, Class: Class(a.Class), Code: string(a.Code), Why: a.Why,
		Index: uint64(a.Index)}
}

func decodeChanged(w *ChangeAnswer) *replica.ChangeAnswer {
	return &replica.ChangeAnswer{
		Nonce: w.GetNonce(), Class: session.Class(w.GetClass()), Code: replica.Code(w.GetCode()), Why: w.GetWhy(),
		Index: raft.Index(w.GetIndex()),
	}
}
