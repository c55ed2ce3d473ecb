package check

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// The checker "accounts": a password opens an account exactly while it is in force. An account has no more devices than it
// may. A device is refused or evicted only at that limit, and closed as idle only after 90 days.
//
// Every Signup and Passwd sets a password that no other does. People learn it when it is committed, so attempts that are
// under way then carry the old one.

const ofAccounts = "accounts"

func accountsChecker() Checker {
	return Checker{
		Name:   ofAccounts,
		Demand: "only the password in force opens an account; devices are limited, evicted and closed as promised; invites and roles count as they were given",
		Marks:  []plan.Mark{RoomLimitReached, DailyLimitReached, RoomsCleaned, InvitationUndone},
		Begin: func(k *Checks) Hooks {
			return Hooks{Answered: func(a Answer) { k.operatorAnswered(a.Server, a.Call, a.Reply) }}
		},
	}
}

// Password is one that an account has had.
type Password struct {
	Text  string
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
	if login, ok := req.Command.(chat.Login); ok {
		k.withinLimit(login.Name, at)
	}
	if !k.w.Plan().Password || !NeedsSecret(req.Command) || l.outcome.Result.Code != chat.OK {
		return
	}
	if _, reset := req.Command.(chat.ResetPassword); reset {
		uid := l.outcome.Result.UID
		l.passwords[uid] = append(l.passwords[uid], Password{NewPassword(d.ID, req.DSeq), at})
		return
	}
	k.Looked(ofAccounts)
	if list := l.passwords[d.UID]; len(list) > 0 {
		if right := list[len(list)-1]; !slices.Contains(k.attempts[commandOf(req)].passwords, right.Text) {
			k.fail(ofAccounts, "entry %d, %s of device %s, succeeds without the password that entry %d has set", at, describe.Command(req.Command), describe.Device(d.ID), right.since)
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
		if right := list[len(list)-1]; right.Text == c.password && right.since <= c.committed {
			k.fail(ofAccounts, "n%d refuses the password that entry %d has set, and no entry has changed since", s.ID, right.since)
		}
	}
}

// withinLimit counts the devices of an account after a login.
func (k *Checks) withinLimit(name string, at raft.Index) {
	l := &k.Ledger
	uid, ok := l.Chat.Lookup(name)
	if !ok {
		return
	}
	k.Looked(ofAccounts)
	n, limit := len(l.Open(uid))-len(l.outcome.Closed), l.Chat.Settings().MaxDevices
	met := l.outcome.Result.Code == chat.TooManyDevices || len(l.outcome.Closed) > 0
	k.markIf(met, coverage.DeviceLimitMet)
	switch {
	case n > limit && l.outcome.Opened && !met: // a limit that was lowered closes nobody
		k.fail(ofAccounts, "with entry %d %q has %d devices, and may have %d", at, name, n, limit)
	case n < limit && met:
		k.fail(ofAccounts, "entry %d refuses or evicts a device of %q, who is left with %d and may have %d", at, name, n, limit)
	}
}

// closing looks at a device that a command closes.
func (k *Checks) closing(d *Device, by chat.Command, at raft.Index) {
	switch by.(type) {
	case chat.Login:
		for _, o := range k.Ledger.Open(d.UID) {
			if o.login < d.login {
				k.fail(ofAccounts, "entry %d evicts the device that logged in with entry %d, and keeps that of entry %d", at, d.login, o.login)
			}
		}
	case chat.CloseIdle:
		k.mark(coverage.IdleDeviceClosed)
		if idle := k.between(d.used, at); idle < devicesKept {
			k.fail(ofAccounts, "entry %d closes device %s as idle, %v after its last command", at, describe.Device(d.ID), idle.Round(time.Second))
		}
	}
}

// IdleDevice names a device that is open though nobody has used it for too long. Up to the entry deserted it may have listened.
func (k *Checks) IdleDevice(deserted raft.Index) string {
	for _, d := range k.Ledger.Open(0) {
		if idle := k.between(max(d.used, deserted), raft.Index(len(k.Log))); idle > devicesKept+Day {
			return fmt.Sprintf("device %s is still open, %v after it was last used", describe.Device(d.ID), idle.Round(time.Second))
		}
	}
	return ""
}

// IsLogin says that a command opens a device: a signup or a login.
func IsLogin(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Signup, chat.Login:
		return true
	}
	return false
}

// NeedsSecret says that a command goes with a password.
func NeedsSecret(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Signup, chat.Login, chat.Passwd, chat.DeleteAccount, chat.ResetPassword:
		return true
	}
	return false
}
