package check

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The checker "accounts": each command has the result that package chatmodel works out. A password opens an account
// exactly while it is in force, and a device that nobody uses is closed after 90 days.
//
// Every Signup and Passwd sets a password that no other does. People learn it when it is committed, so attempts that
// are under way then carry the old one.

const ofAccounts = "accounts"

func accountsChecker() Checker {
	return Checker{
		Name:   ofAccounts,
		Demand: "each command is allowed or refused as the rules say, and only the password in force opens an account",
		Begin: func(k *Checks) Hooks {
			return Hooks{Applied: k.settingChanged, Answered: func(a Answer) {
				k.operatorAnswered(a.Server, a.Call, a.Reply)
			}}
		},
	}
}

// Password is one that an account has had.
type Password struct {
	Text  string // empty: none opens the account
	since raft.Index
}

// NewPassword is what the command under a number sets.
func NewPassword(dev session.DeviceID, dseq uint64) string {
	return fmt.Sprintf("%s.%d", describe.Device(dev), dseq)
}

// PasswordsFor lists the passwords of the account that a call is about, the newest last.
func (l *Ledger) PasswordsFor(c *replica.Call) []Password {
	if login, ok := c.Command.(chat.Login); ok {
		uid, _ := l.Chat.Lookup(login.Name)
		return l.passwords[uid]
	}
	if d := l.Devices[c.Device]; d != nil {
		return l.passwords[d.UID]
	}
	return nil
}

// authorized looks at a command that has just run.
func (k *Checks) authorized(d *Device, req *replica.Request, at raft.Index) {
	l := &k.Ledger
	if !k.w.Plan().Password || !NeedsSecret(req.Command) || l.outcome.Result.Code != chat.OK {
		return
	}
	switch req.Command.(type) {
	case chat.ResetPassword, chat.UseReset:
		uid := l.outcome.Result.UID
		l.passwords[uid] = append(l.passwords[uid], Password{NewPassword(d.ID, req.DSeq), at})
		return
	case chat.SignIn, chat.LinkProvider, chat.AddFactor:
		if list := l.passwords[d.UID]; k.wayAt(at) == chat.ByProvider &&
			(len(list) == 0 || list[len(list)-1].Text != "") {
			l.passwords[d.UID] = append(list, Password{"", at})
		}
		return
	}
	k.Looked(ofAccounts)
	// see the checker "sign-in"
	instead := []chat.Way{chat.ByProvider, chat.ByPasskey, chat.ByFreshProof, chat.BySinglePassword}
	if list := l.passwords[d.UID]; len(list) > 0 && !slices.Contains(instead, k.wayAt(at)) {
		if right := list[len(list)-1]; right.Text == "" ||
			!slices.Contains(k.attempts[commandOf(req)].passwords, right.Text) {
			k.fail(ofAccounts, "entry %d, %s of device %s, succeeds without the password that entry %d has set",
				at, describe.Command(req.Command), describe.Device(d.ID), right.since)
		}
	}
	switch req.Command.(type) {
	case chat.Signup, chat.Passwd:
		l.passwords[d.UID] = append(l.passwords[d.UID], Password{NewPassword(d.ID, req.DSeq), at})
	}
}

// wrongPassword demands that a password which is refused was not in force all the time since its call came.
func (k *Checks) wrongPassword(s *view.Server, c *OpenCall) {
	k.Looked(ofAccounts)
	if list := k.Ledger.PasswordsFor(&c.Call); len(list) > 0 {
		if right := list[len(list)-1]; right.Text == c.password && right.Text != "" && right.since <= c.committed {
			k.fail(ofAccounts, "n%d refuses the password that entry %d has set, and no entry has changed since",
				s.ID, right.since)
		}
	}
}

// IdleDevice names a device that is open though nobody has used it for too long. Up to the entry deserted
// it may have listened.
func (k *Checks) IdleDevice(deserted raft.Index) string {
	for _, d := range k.Ledger.Open(0) {
		if idle := k.between(max(d.used, deserted), raft.Index(len(k.Log))); idle > devicesKept+Day {
			return fmt.Sprintf("device %s is still open, %v after it was last used",
				describe.Device(d.ID), idle.Round(time.Second))
		}
	}
	return ""
}

// IsLogin says that a command opens a device: a signup, a login, a sign-in or the use of a reset link.
func IsLogin(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Signup, chat.Login, chat.UseReset, chat.SignIn:
		return true
	}
	return false
}

// NeedsSecret says that a command goes with a password or another proof.
func NeedsSecret(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Signup, chat.Login, chat.Passwd, chat.DeleteAccount, chat.ResetPassword, chat.UseReset, chat.SignIn,
		chat.Prove, chat.LinkProvider, chat.AddFactor:
		return true
	}
	return false
}
