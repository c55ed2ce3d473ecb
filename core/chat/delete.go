package chat

import "parley/core/chat/internal/codec"

// DeleteAccount ends the account (chat semantics: "Deleting an account").
type DeleteAccount struct {
	Erase bool // its messages, reactions and files go too: see EraseUser
}

func (c DeleteAccount) info() Info {
	info := Info{
		Kind: 5, Name: "deleteaccount", Level: FirstLevel, From: FromAccounts, Rate: Unlimited,
		ChecksPassword: true, WhenDiskIsShort: true, Ways: waysOf(ByFreshProof),
	}
	if c.Erase {
		info.Level = Teams
	}
	return info
}

func (c DeleteAccount) fields(v *codec.Visitor) Command {
	v.OptionalBits(&c.Erase)
	return c
}

func (c DeleteAccount) apply(s *State, x execution) {
	a := x.caller()
	if s.deleteAccount(x.at, x.device, x.evidence, x.out); c.Erase && x.out.Result.Code == OK {
		s.erasure.eraseAccount(x, a)
	}
}

// deleteAccount ends an account in one entry. What it wrote stays; what waited for it is discarded,
// and whoever wrote that is told.
func (s *State) deleteAccount(at Stamp, d *device, ev Evidence, out *Outcome) {
	a := d.owner
	if out.Result.Code = s.auth.refuseHolder(at, d, ev); out.Result.Code != OK {
		return
	}
	s.endAccount(at, revocation{event: OnDeparture, account: a, sparesOthersInvites: true}, out)
}

// endAccount has each table forget an account, and keeps of it what is shown.
func (s *State) endAccount(at Stamp, departure revocation, out *Outcome) {
	a := departure.account
	out.Result.Discarded = a.queued()
	out.Name = a.name
	s.revocations.revoke(execution{at: at, out: out}, departure)
	s.forgetAccount(at, a, out)
}

func (s *State) forgetAccount(at Stamp, a *account, out *Outcome) {
	for _, t := range tables {
		t.forget(s, deletion{at, a, out})
	}
	*a = account{
		uid: a.uid, name: a.name, key: a.key, recreated: a.recreated,
		ended: at.Index, extra: &extras{endedDate: at.Date}, dirty: a.dirty, busy: a.busy, program: a.program,
	}
}

// tellUndelivered tells the partners of an account which messages never reached it.
func (s *State) tellUndelivered(d deletion) {
	a := d.account
	for _, c := range a.conversations {
		side := c.side(a)
		if side.deferred != 0 {
			side.deferred = 0
			s.touchConversation(c)
		}
		if p := c.partner(a); p != a && p.ended == 0 && side.delivered < c.last {
			s.tell(p, Event{
				Kind: UndeliverableEvent, Index: d.at.Index, Conversation: c.id,
				From: side.delivered + 1, To: c.last,
			}, d.out)
		}
	}
}

// freeName lets somebody else have the name of an account.
func (s *State) freeName(d deletion) {
	a := d.account
	delete(s.names, a.key)
	s.removeKey(a.key)
	s.deleted[a.key] = d.at.Date
	s.touch(a)
}
