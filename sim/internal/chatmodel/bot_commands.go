package chatmodel

import (
	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// Commands that a bot gives with its token alone. No world uses one key both for a command and for a plain post.

// TokenOf returns the hash of an account's token, or zero.
func (m *Model) TokenOf(a *Account) chat.InviteHash {
	if a == nil || !a.IsProgram() {
		return chat.InviteHash{}
	}
	return a.program.token.now()
}

// Carried returns the command in a post, whether or not a bot may give it. nil: there is none.
func Carried(c chat.Post) chat.Command {
	cmd, _ := chat.DecodeCommand([]byte(c.Command))
	return cmd
}

// Commanded returns the entry in which the command with a key took effect, or 0.
func (p *Program) Commanded(key chat.PostKey) uint64 { return p.commands[key] }

// RepeatedResult is that of a command whose key has taken effect before.
func (m *Model) RepeatedResult(p *Program, key chat.PostKey) chat.Result {
	first := m.entry(p.commands[key]).result
	return m.PostResult(&Message{Message: chat.Message{Author: p.Account.UID, Conversation: first.Conversation, Seq: max(first.Seq, 1)}})
}

func mayBeCarried(cmd chat.Command) bool {
	switch c := cmd.(type) {
	case chat.Send, chat.Edit, chat.Unsend, chat.React:
		return true
	case chat.ChangeRoom:
		return c.Op == chat.JoinRoom
	}
	return false
}

// runCarried runs the first command with a key by the rules for a device, without its lease.
func (m *Model) runCarried(e *Entry, p *Program, c chat.Post, got *chat.Outcome) chat.Result {
	cmd, d := Carried(c), &Device{Account: p.Account}
	switch {
	case p.Commanded(c.Key) != 0:
		return m.RepeatedResult(p, c.Key)
	case p.Room == nil && p.Account.Suspended, p.Room != nil && p.Maker().Suspended:
		return refusal(chat.Suspended)
	case p.Room != nil || !mayBeCarried(cmd):
		return refusal(chat.NotAllowed)
	}
	e.Evidence, _ = chat.DecodeEvidence([]byte(c.Evidence))
	m.want.caller, m.want.actor = p.Account, p.Account
	r := m.withinDay(d, cmd, func() chat.Result { return m.execute(e, d, cmd, got) })
	if r.Code != chat.OK {
		return r
	}
	if _, sends := cmd.(chat.Send); sends {
		r.Label = m.suspendedIn(m.Conversation(r.Conversation))
	}
	if p.commands == nil {
		p.commands = map[chat.PostKey]uint64{}
	}
	p.commands[c.Key] = m.at.Index
	p.lastDate.set(m.at.Index, c.Date)
	m.observer.Met(coverage.BotCommanded)
	return r
}
