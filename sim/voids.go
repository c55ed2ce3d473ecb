package sim

import (
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
)

// sentVoid is the first Void under a number. A Void takes its device's lease, so the judge must know of each one in the
// log: also of those that the client machine sends by itself, and whose answers nobody sees.
type sentVoid struct {
	dev      session.DeviceID
	dseq     uint64
	op       *operation
	answered bool // the history has an answer to some Void under this number
}

func (r *recorder) void(dev session.DeviceID, dseq uint64) *sentVoid {
	for i := range r.voids {
		if v := &r.voids[i]; v.dseq == dseq && v.dev == dev {
			return v
		}
	}
	return nil
}

// sentVoid notes an attempt that carries a Void. One that only asks which number is free never applies.
func (c *client) sentVoid(s *session.ClientSend) {
	h := &c.w.history
	if probe := s.DSeq == 1<<62; probe || h.void(c.dev.id, s.DSeq) != nil {
		return
	}
	v := sentVoid{dev: c.dev.id, dseq: s.DSeq}
	if e := c.open[s.For]; e != nil && e.burns {
		v.op = e.op
	} else {
		v.op = h.begin(c.proc(), lin.Event{Op: lin.OpVoid, Dev: device(v.dev), Dseq: v.dseq})
		h.unknown(v.op, "nobody waits for it")
	}
	h.voids = append(h.voids, v)
}

// resolveVoids tells the judge where the log has applied the Voids without an answer.
func (r *recorder) resolveVoids(l *ledger) {
	void := chat.Fingerprint(chat.EncodeCommand(chat.Void{}))
	for _, v := range r.voids {
		if was := l.devices[v.dev].decided(v.dseq); !v.answered && was != nil && was.code == chat.OK && was.fingerprint == void {
			r.answer(v.op, &replica.Reply{Pos: replica.Pos{Index: was.at}})
		}
	}
}
