package client

import (
	"bytes"
	"os"
	"slices"

	"parley/core/session"
	"parley/realnet/wire"
)

// A user can withdraw a pending command. core/session stores the withdrawal and never sends the command again. This
// file covers the two copies that its state machine cannot see: an attempt that is queued for a connection, and the
// same command in another process that shares the outbox.

// Withdraw marks the matching pending commands as withdrawn, without contacting the cluster. Every client that uses
// this outbox then sends a Void instead of the command. A device's first login cannot be withdrawn.
func (s *OutboxFile) Withdraw(matches func(PendingLine) bool) error {
	return s.locked(func() error {
		if err := s.refresh(); err != nil {
			return err
		}
		var changes []byte
		for _, line := range s.box.recovered().Lines {
			if !line.First && !line.Void && !line.Withdrawn && matches(pendingLine(line)) {
				line.Withdrawn = true
				changes = appendLine(changes, line)
				s.box.put(line)
			}
		}
		if len(changes) == 0 {
			return nil
		}
		err := s.append(changes, true)
		if err != nil {
			s.forget()
		}
		return err
	})
}

// withdrawnCommands returns the pending commands that any process sharing this outbox has withdrawn.
func (s *OutboxFile) withdrawnCommands() (lines []session.Line, err error) {
	err = s.locked(func() error {
		if _, err := os.Stat(s.path); os.IsNotExist(err) { // refresh would recreate the file of a deleted device
			return nil
		}
		err := s.refresh()
		for _, line := range s.box.lines {
			if line.Withdrawn {
				lines = append(lines, line)
			}
		}
		return err
	})
	return lines, err
}

// undoesWithdrawal reports whether a Save renumbers a command without knowing that another process has withdrawn it.
func (b *outboxState) undoesWithdrawal(save *session.Save, answers map[uint64][]byte) bool {
	return slices.ContainsFunc(save.Settle, func(dseq uint64) bool {
		old := b.lines[dseq]
		addsAgain := func(withdrawn bool) bool {
			return slices.ContainsFunc(save.Add, func(l session.Line) bool {
				return l.Withdrawn == withdrawn && bytes.Equal(l.Command, old.Command)
			})
		}
		return old.Withdrawn && answers[dseq] == nil && addsAgain(false) && !addsAgain(true)
	})
}

// awaitsVoid reports whether a caller in this process is waiting for the Void command that cancels sequence number
// dseq.
func (c *Client) awaitsVoid(dseq uint64) bool {
	for _, o := range c.ops {
		if o.request.Void == dseq {
			return true
		}
	}
	return false
}

// adoptWithdrawals tells the state machine which of its commands other processes have withdrawn.
func (c *Client) adoptWithdrawals(box *OutboxFile) {
	withdrawn, err := box.withdrawnCommands()
	if err != nil {
		c.shut(err)
	}
	for _, theirs := range withdrawn {
		isStillSending := slices.ContainsFunc(c.machine.Outbox(), func(ours session.Line) bool {
			return ours.DSeq == theirs.DSeq && !ours.Withdrawn && bytes.Equal(ours.Command, theirs.Command)
		})
		if isStillSending && !c.dead {
			c.step(session.Void{DSeq: theirs.DSeq, Withdraw: true})
		}
	}
}

// dropWithdrawnCalls removes the queued commands that have been withdrawn, just before the queue is written to the
// stream. To the state machine, a dropped attempt looks like one that the network lost.
func (t *trunk) dropWithdrawnCalls() {
	var sharing []*Client
	for _, w := range t.calls {
		if l := t.commandLink(w); l != nil {
			if _, isFile := l.client.cfg.Store.(*OutboxFile); isFile && !slices.Contains(sharing, l.client) {
				sharing = append(sharing, l.client)
			}
		}
	}
	for _, c := range sharing {
		c.adoptWithdrawals(c.cfg.Store.(*OutboxFile))
	}
	t.calls = slices.DeleteFunc(t.calls, func(w *wire.Call) bool {
		l := t.commandLink(w)
		if l == nil || !l.client.machine.IsWithdrawn(w.Dseq) {
			return false
		}
		_, _, _ = l.answered(w.Id) // no response will come
		return true
	})
}

// commandLink returns the link of a queued command, or nil for a query or a Void.
func (t *trunk) commandLink(w *wire.Call) *clientLink {
	if w.Dseq == 0 || w.GetVoid() != nil {
		return nil
	}
	return t.link(w.Id)
}
