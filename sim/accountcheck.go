package sim

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// The checker "accounts": a password opens an account exactly while it is in force. An account has no more devices than it
// may. A device is refused or evicted only at that limit, and closed as idle only after 90 days.
//
// Every Signup and Passwd sets a password that no other does. People learn it when it is committed, so attempts that are
// under way then carry the old one.

// password is one that an account has had.
type password struct {
	text  string
	since raft.Index
}

// newPassword is what the command under a number sets.
func newPassword(dev session.DeviceID, dseq uint64) string {
	return fmt.Sprintf("%s.%d", device(dev), dseq)
}

// passwordsFor lists the passwords of the account that a call is about, the newest last.
func (l *ledger) passwordsFor(c *replica.Call) []password {
	if login, ok := c.Command.(chat.Login); ok {
		uid, _ := l.chat.Lookup(login.Name)
		return l.passwords[uid]
	}
	if d := l.devices[c.Device]; d != nil {
		return l.passwords[d.uid]
	}
	return nil
}

// typed is what a person types for a call: the right password or, after DoMistype, the one before.
func (c *client) typed(in *replica.Call) passwords {
	if !in.Secret {
		return passwords{}
	}
	list, p := c.w.checks.ledger.passwordsFor(in), passwords{"wrong", newPassword(in.Device, in.DSeq)}
	if n := len(list) - int(bit(c.mistypes)); n > 0 {
		p.old = list[n-1].text
	}
	return p
}

// authorized looks at a command that has just run.
func (k *checks) authorized(d *deviceRecord, req *replica.Request, at raft.Index) {
	l := &k.ledger
	if login, ok := req.Command.(chat.Login); ok {
		k.withinLimit(login.Name, at)
	}
	if !k.w.plan.Password || !needsSecret(req.Command) || l.outcome.Result.Code != chat.OK {
		return
	}
	if _, reset := req.Command.(chat.ResetPassword); reset {
		uid := l.outcome.Result.UID
		l.passwords[uid] = append(l.passwords[uid], password{newPassword(d.id, req.DSeq), at})
		return
	}
	k.looked(ofAccounts)
	if list := l.passwords[d.uid]; len(list) > 0 {
		if right := list[len(list)-1]; !slices.Contains(k.attempts[commandOf(req)].passwords, right.text) {
			k.fail(ofAccounts, "entry %d, %s of device %s, succeeds without the password that entry %d has set", at, commandText(req.Command), device(d.id), right.since)
		}
	}
	switch req.Command.(type) {
	case chat.Signup, chat.Passwd:
		l.passwords[d.uid] = append(l.passwords[d.uid], password{newPassword(d.id, req.DSeq), at})
	}
}

// wrongPassword demands that a password which is refused was not in force all the time since its call came.
func (k *checks) wrongPassword(s *server, c *openCall) {
	k.looked(ofAccounts)
	if list := k.ledger.passwordsFor(&c.Call); len(list) > 0 {
		if right := list[len(list)-1]; right.text == c.password && right.since <= c.committed {
			k.fail(ofAccounts, "n%d refuses the password that entry %d has set, and no entry has changed since", s.id, right.since)
		}
	}
}

// withinLimit counts the devices of an account after a login.
func (k *checks) withinLimit(name string, at raft.Index) {
	l := &k.ledger
	uid, ok := l.chat.Lookup(name)
	if !ok {
		return
	}
	k.looked(ofAccounts)
	n, limit := len(l.open(uid))-len(l.outcome.Closed), l.chat.Settings().MaxDevices
	met := l.outcome.Result.Code == chat.TooManyDevices || len(l.outcome.Closed) > 0
	k.w.markIf(met, DeviceLimitMet, k.w.servers[0].name)
	switch {
	case n > limit && l.outcome.Opened && !met: // a limit that was lowered closes nobody
		k.fail(ofAccounts, "with entry %d %q has %d devices, and may have %d", at, name, n, limit)
	case n < limit && met:
		k.fail(ofAccounts, "entry %d refuses or evicts a device of %q, who is left with %d and may have %d", at, name, n, limit)
	}
}

// closing looks at a device that a command closes.
func (k *checks) closing(d *deviceRecord, by chat.Command, at raft.Index) {
	switch by.(type) {
	case chat.Login:
		for _, o := range k.ledger.open(d.uid) {
			if o.login < d.login {
				k.fail(ofAccounts, "entry %d evicts the device that logged in with entry %d, and keeps that of entry %d", at, d.login, o.login)
			}
		}
	case chat.CloseIdle:
		k.w.mark(IdleDeviceClosed, k.w.servers[0].name)
		if idle := k.between(d.used, at); idle < devicesKept {
			k.fail(ofAccounts, "entry %d closes device %s as idle, %v after its last command", at, device(d.id), idle.Round(time.Second))
		}
	}
}
