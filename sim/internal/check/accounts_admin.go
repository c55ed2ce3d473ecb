package check

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// More of the checker "accounts", for what the judge cannot see. Exactly the administrators administer. An invite is taken
// exactly while it has uses, time and its administrator, and is not revoked; from level Teams on it ends with its administrator's
// password. The list of invites shows just those. An operator's command takes effect at most once each time it is given,
// and its answer is that of an entry made for it.

// Rights is who may do what by the committed log. It follows docs/chat.md, and takes only results from core.
type Rights struct {
	Admins   map[chat.UID]bool
	Invites  []Invite // all that were made
	operated []operatedRecord
	Settings map[string]string // those that were set
}

// Invite is an invite that was made.
type Invite struct {
	chat.CreateInvite // Uses counts down
	by                chat.UID
	made              raft.ClusterTime
}

// operatedRecord is a command of an operator that has run.
type operatedRecord struct {
	at      raft.Index
	command chat.Command
	code    chat.Code
}

// change follows a command of an account, or of an operator (0), that has succeeded.
func (g *Rights) change(e *raft.Entry, by chat.UID, cmd chat.Command, named chat.UID) {
	withdraw := func(of chat.UID) {
		for i := range g.Invites {
			if g.Invites[i].by == of {
				g.Invites[i].Uses = 0
			}
		}
	}
	switch c := cmd.(type) {
	case chat.CreateInvite:
		g.Invites = append(g.Invites, Invite{c, by, e.Time})
	case chat.SetRole:
		if g.Admins[named] = c.Admin; !c.Admin {
			withdraw(named)
		}
	case chat.Suspend, chat.DeleteUser:
		if named != 0 {
			withdraw(named)
		}
	case chat.DeleteAccount:
		withdraw(by)
	case chat.RevokeInvite:
		for i := range g.Invites {
			if g.Invites[i].Hash == c.Hash {
				g.Invites[i].Uses = 0
			}
		}
	case chat.ResetPassword, chat.SetPassword, chat.Passwd:
		if level := e.Data[0]; level >= chat.Teams {
			withdraw(cmp.Or(named, by))
		}
	}
}

func (v *Invite) openAt(now raft.ClusterTime) bool {
	return v.Uses > 0 && int64(now-v.made) < v.LifeNs
}

// invitesAgree looks at the list of invites after a command that has succeeded.
func (k *Checks) invitesAgree(e *raft.Entry, cmd chat.Command) {
	made := k.Ledger.Rights.Invites
	if len(made) == 0 {
		return
	}
	k.Looked(ofAccounts)
	listed := k.Ledger.Chat.Invites(int64(e.Time))
	for i := range made {
		v := &made[i]
		shown := slices.ContainsFunc(listed, func(o chat.OpenInvite) bool { return o.Hash == v.Hash })
		open := slices.ContainsFunc(made, func(o Invite) bool { return o.Hash == v.Hash && o.openAt(e.Time) })
		if shown != open {
			k.fail(ofAccounts, "after entry %d, %s, invite %x is listed: %t; it is good: %t", e.Index, describe.Command(cmd), v.Hash[:2], shown, open)
		}
	}
}

// permitted looks at a command of a device that has just run.
func (k *Checks) permitted(e *raft.Entry, d *Device, req *replica.Request, invite chat.InviteHash) {
	g, result := &k.Ledger.Rights, &k.Ledger.outcome.Result
	k.markIf(result.Code == chat.Suspended, coverage.LoginSuspended)
	switch req.Command.(type) {
	case chat.CreateInvite, chat.RevokeInvite, chat.SetRole, chat.Suspend, chat.Resume, chat.ResetPassword, chat.Set, chat.CleanRooms:
		k.Looked(ofAccounts)
		if result.Code != chat.Fenced && g.Admins[d.UID] == (result.Code == chat.NotAdmin) {
			k.fail(ofAccounts, "entry %d, %s, comes to %q; its caller is an administrator: %t", e.Index, describe.Command(req.Command), result.Code, g.Admins[d.UID])
		}
	}
	k.obeysSettings(e, req.Command, invite != chat.InviteHash{})
	if invite != (chat.InviteHash{}) && result.Code != chat.RegistrationClosed {
		k.invited(e, req, invite)
	}
	if result.Code == chat.OK {
		g.change(e, d.UID, req.Command, result.UID)
		k.invitesAgree(e, req.Command)
	}
}

// invited looks at a signup with a code.
func (k *Checks) invited(e *raft.Entry, req *replica.Request, invite chat.InviteHash) {
	k.Looked(ofAccounts)
	g, result := &k.Ledger.Rights, &k.Ledger.outcome.Result
	i := slices.IndexFunc(g.Invites, func(v Invite) bool { return v.Hash == invite && v.openAt(e.Time) })
	switch {
	case req.Level < chat.Administrators:
		k.fail(ofLevels, "entry %d has an invite, which a version of its feature level %d cannot read", e.Index, req.Level)
	case (i < 0) != (result.Code == chat.NoSuchInvite):
		k.fail(ofAccounts, "entry %d, a signup, comes to %q; its invite is good: %t", e.Index, result.Code, i >= 0)
	case i < 0:
		k.mark(coverage.InviteRefused)
	case result.Code == chat.OK:
		k.mark(coverage.InviteUsed)
		g.Invites[i].Uses--
		g.Admins[result.UID] = g.Invites[i].Admin
	}
}

// operatorEntry looks at an entry of the leader's that has just been applied.
func (k *Checks) operatorEntry(e *raft.Entry, cmd chat.Command) {
	g, result := &k.Ledger.Rights, &k.Ledger.outcome.Result
	switch c, ok := cmd.(chat.ByOperator); {
	case !ok:
	case result.Code == chat.Retry:
		k.mark(coverage.OperatorCopyLate)
	default:
		g.operated = append(g.operated, operatedRecord{e.Index, c.Command, result.Code})
		k.operatorGave(c.Command, 0)
		if result.Code == chat.OK {
			g.change(e, 0, c.Command, result.UID)
			k.invitesAgree(e, c.Command)
			k.managed(e, c)
		}
	}
}

// operatorGave counts more calls with a command, or fewer, and demands that it has not run more often.
func (k *Checks) operatorGave(cmd chat.Command, more int) {
	k.Looked(ofAccounts)
	id := commandID{fingerprint: chat.Fingerprint(chat.EncodeCommand(cmd))}
	a, ran := k.attempts[id], 0
	a.standing[0] += more
	k.attempts[id] = a
	for _, o := range k.Ledger.Rights.operated {
		ran += int(bit(o.command == cmd))
	}
	if ran > a.standing[0] {
		k.fail(ofAccounts, "an operator's command has run %d times, and %d calls may have caused that: %s", ran, a.standing[0], describe.Command(cmd))
	}
}

// operatorAnswered looks at what a server tells an operator.
func (k *Checks) operatorAnswered(s *view.Server, c *OpenCall, r *replica.Reply) {
	if _, upgrade := c.Query.(replica.Require); upgrade {
		k.attempts[upgradeAsked()] = attempts{}
	}
	switch q, ok := c.Query.(replica.Operate); {
	case !ok:
	case r.Class == session.NotApplied:
		k.operatorGave(q.Command, -1)
	case r.Class == session.Unknown:
		k.found.Mark(coverage.OperatorInDoubt, s.Name)
	case r.Pos.Index <= c.committed || !slices.Contains(k.Ledger.Rights.operated, operatedRecord{r.Pos.Index, q.Command, r.Result.Code}):
		k.fail(ofAccounts, "n%d answers an operator with entry %d, which has not decided that call: %s", s.ID, r.Pos.Index, describe.Command(q.Command))
	default:
		k.markOn(s.Status.Raft.Role.Kind != raft.Leader, coverage.OperatedOnFollower, s.Name)
	}
}
