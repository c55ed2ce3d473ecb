package sim

import (
	"encoding/binary"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// What people do in the worlds that have administration. Registration begins open, so that the other workloads need no invites.
const (
	DoOperate    OpKind = "operate"    // as an operator, on any server: give a role, or make or revoke an invite
	DoAdminister OpKind = "administer" // invite, revoke, give a role, suspend, resume or reset a password; members mostly ask for the role
	DoJoin       OpKind = "join"       // sign up as a guest with a recent invite, for a while
)

// The marks of administration.
const (
	OperatedOnFollower Mark = "operator's command done through a follower"
	OperatorInDoubt    Mark = "operator's command left in doubt"
	OperatorCopyLate   Mark = "late copy of an operator's command"
	InviteUsed         Mark = "signed up with an invite"
	InviteRefused      Mark = "invite refused"
	LoginSuspended     Mark = "login of a suspended account"
	PasswordReset      Mark = "password reset by an administrator"
)

func adminMarks() (list []markInfo) {
	for _, m := range []Mark{OperatedOnFollower, OperatorInDoubt, OperatorCopyLate, InviteUsed, InviteRefused, LoginSuspended, PasswordReset,
		SettingChanged, PolicyEndedDevice, DeletedByOperator, SearchHit} {
		list = append(list, markInfo{m, false})
	}
	return list
}

// addAdministration replaces a fifth of the ops, in a fifth of the plans. Half of these also change settings.
func (p *Plan) addAdministration(r *roll) {
	if !r.ppm(200_000) {
		return
	}
	kinds := []OpKind{DoOperate, DoAdminister, DoAdminister, DoAdminister, DoJoin}
	if r.upTo(2) == 0 {
		kinds = []OpKind{DoOperate, DoAdminister, DoJoin, DoSet, DoSet, DoSet, DoSet, DoManage, DoManage, DoSearch, DoSearch}
	}
	for i := range p.Ops {
		if r.ppm(200_000) {
			p.Ops[i].Kind = kinds[r.upTo(len(kinds))]
		}
	}
}

// operate gives one command, or two at once. Sometimes it asks for the newest feature level first.
func (c *client) operate(r *roll, op Op) {
	if r.upTo(2) == 0 {
		c.w.askUpgrade(r)
	}
	for range 1 + r.upTo(2) {
		if r.upTo(2) == 0 {
			c.w.askServer(r, c.w.inviteOrRevoke(r))
		} else {
			c.w.askServer(r, chat.SetRole{Name: name(op.To), Admin: r.upTo(3) > 0})
		}
	}
}

// askUpgrade is parleyd upgrade on some server: no command brings the levels above Rooms.
func (w *world) askUpgrade(r *roll) {
	w.servers[r.upTo(len(w.servers))].askAside(replica.Call{ID: r.next(), Query: replica.Require{Level: chat.NewestLevel}})
}

// askServer gives an operator's command to some server. Only the checker waits for the answer.
func (w *world) askServer(r *roll, cmd chat.Command) {
	w.servers[r.upTo(len(w.servers))].operate(r, cmd)
}

func (s *server) operate(r *roll, cmd chat.Command) {
	s.askAside(replica.Call{ID: r.next(), Query: replica.Operate{Command: cmd}})
}

// askAside makes a call without a connection.
func (s *server) askAside(call replica.Call) {
	if s.up && !s.older {
		s.later(0, "operate", func() { s.take(replica.Calls{List: []replica.Call{call}}) })
	}
}

func drawInvite(r *roll) chat.CreateInvite {
	cmd := chat.CreateInvite{Uses: uint64(1 + r.upTo(3)), LifeNs: int64(r.between(time.Millisecond, 10*time.Second)), Admin: r.upTo(3) == 0}
	binary.BigEndian.PutUint64(cmd.Hash[:], r.next()|1)
	return cmd
}

// inviteOrRevoke mostly makes an invite. Otherwise it revokes one of those that guests try, or one that never was.
func (w *world) inviteOrRevoke(r *roll) chat.Command {
	switch made := w.checks.ledger.rights.invites; {
	case r.upTo(3) > 0:
		return drawInvite(r)
	case len(made) > 0:
		return chat.RevokeInvite{Hash: made[len(made)-1-r.upTo(min(2, len(made)))].Hash}
	}
	return chat.RevokeInvite{Hash: drawInvite(r).Hash}
}

func (c *client) administer(r *roll, op Op) {
	// The judge has no model of E_NOT_ADMIN and E_YOURSELF, so these stay rare.
	if !c.w.checks.ledger.chat.Whoami(chat.DeviceID(c.dev.id)).Admin && r.upTo(10) > 0 {
		c.w.askServer(r, chat.SetRole{Name: name(c.account), Admin: true})
		return
	}
	if r.upTo(4) == 0 {
		c.inviteAsThief(r, op)
		return
	}
	if op.To == c.account && r.upTo(10) > 0 || r.upTo(3) == 0 {
		c.submit(c.w.inviteOrRevoke(r), false, c.answeredOp)
		return
	}
	other := name(op.To)
	if open := c.w.checks.ledger.chat.Invites(0); len(open) > 0 && open[0].By != "" && open[0].By != name(c.account) {
		other = open[0].By // so that invites end with their creators' rights and passwords
	}
	switch r.upTo(4) {
	case 0:
		c.submit(chat.SetRole{Name: other, Admin: r.upTo(2) == 0}, false, c.answeredOp)
	case 1:
		c.submit(chat.ResetPassword{Name: other}, false, c.answeredOp)
	case 2:
		c.submit(chat.Suspend{Name: other}, false, c.answeredOp)
	default:
		c.submit(chat.Resume{Name: other}, false, c.answeredOp)
	}
}

// inviteAsThief makes an invite that lasts, while an operator makes one that ends earlier. Then the operator revokes the thief's, or
// resets the password.
func (c *client) inviteAsThief(r *roll, op Op) {
	stolen := drawInvite(r)
	stolen.LifeNs = int64(time.Minute)
	remedies := []chat.Command{chat.RevokeInvite{Hash: stolen.Hash}, chat.SetPassword{Name: name(c.account), Hash: fmt.Sprint(operatorSalt, op.ID)}}
	c.w.askUpgrade(r)
	c.w.askServer(r, drawInvite(r))
	c.submit(stolen, false, func(reply *replica.Reply, code string) {
		later := c.roll("thief", uint64(op.ID))
		c.w.askServer(later, remedies[later.upTo(len(remedies))])
		c.answeredOp(reply, code)
	})
}

// join begins a visit as a guest. While nobody has made an invite, it sometimes tries a code all the same.
func (c *client) join(r *roll) {
	switch made := c.w.checks.ledger.rights.invites; {
	case c.account != c.n:
		return
	case len(made) > 0:
		c.invite = made[len(made)-1-r.upTo(min(2, len(made)))].Hash
	case r.upTo(4) == 0:
		c.invite = drawInvite(r).Hash
	default:
		return
	}
	c.account, c.visit, c.member, c.relogin, c.signup, c.takeover = firstGuest+r.upTo(guests), 3, false, false, true, true
}

// The accounts of guests are few, so that some find their name taken.
const firstGuest, guests = 1000, 16

// inviteFor is the invite that goes with a command.
func (c *client) inviteFor(cmd chat.Command) chat.InviteHash {
	if _, signup := cmd.(chat.Signup); signup && c.account >= firstGuest {
		return c.invite
	}
	return chat.InviteHash{}
}

// shutOut has a person try their own account a little later. Each try costs a part of the script: nobody may ever resume it.
func (c *client) shutOut() {
	if c.n >= c.w.plan.Clients { // the probe of the liveness phase has to get in
		for i, s := range c.w.core() {
			s.operate(c.roll("reopen", uint64(c.entrance<<8|i)), chat.Set{Name: "registration", Value: "open"})
		}
		c.pause(50 * time.Millisecond)
		return
	}
	if c.account == c.n {
		c.item = min(c.item+3, len(c.script))
		c.finished = c.item == len(c.script)
	}
	c.account, c.signup, c.takeover = c.n, false, true
	c.pause(300 * time.Millisecond)
}
