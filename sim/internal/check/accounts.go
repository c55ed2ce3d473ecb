package check

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/sim/internal/describe"
	"parley/sim/internal/view"
)

// The "accounts" checker verifies that each command has the result that package chatmodel computes. A password grants
// access exactly while it is the account's current password, and an unused device is signed out after 90 days.
//
// Every Signup and Passwd sets a unique password. Simulated users learn it when it is committed, so attempts that are
// in flight at that time carry the old password.

const ofAccounts = "accounts"

func accountsChecker() Checker {
	return Checker{
		Name:   ofAccounts,
		Demand: "every command is accepted or rejected, and changes the state, as the chat model predicts",
		Begin: func(k *Checks) Hooks {
			return Hooks{Applied: k.checkSettingsAfterCommand, Answered: func(a Response) {
				k.checkOperatorResponse(a.Server, a.Call, a.Reply)
			}}
		},
	}
}

// Password is a current or former password of an account.
type Password struct {
	Text  string // empty if the account has no password
	since raft.Index
}

// NewPassword returns the unique password that a device's command with the number dseq sets.
func NewPassword(dev session.DeviceID, dseq uint64) string {
	return fmt.Sprintf("%s.%d", describe.Device(dev), dseq)
}

// PasswordsFor returns the passwords of the account that a call refers to, oldest first.
func (l *Ledger) PasswordsFor(c *replica.Call) []Password {
	if login, ok := l.Model.NormalizeCommand(c.Command).(chat.Login); ok {
		uid, _ := l.Chat.Lookup(login.Name)
		return l.passwords[uid]
	}
	if d := l.Devices[c.Device]; d != nil {
		return l.passwords[d.UID]
	}
	return nil
}

// checkAuthorization verifies that a command which has just succeeded carried the current password, and records any
// password that it sets.
func (k *Checks) checkAuthorization(d *Device, req *store.Request, at raft.Index) {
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
		if list := l.passwords[d.UID]; k.authMethodAt(at) == chat.ByProvider &&
			(len(list) == 0 || list[len(list)-1].Text != "") {
			l.passwords[d.UID] = append(list, Password{"", at})
		}
		return
	}
	k.Looked(ofAccounts)
	// These authentication methods replace the password. The "sign-in" checker verifies them.
	instead := []chat.Way{chat.ByProvider, chat.ByPasskey, chat.BySinglePassword}
	way := k.authMethodAt(at)
	// Recent authentication can also replace the password. The leader requires it for an account with 2FA.
	isReplaced := way == chat.ByFreshProof ||
		(slices.Contains(instead, way) && k.presentedProofs[proofKey{commandIDOf(req), way}] != nil)
	if list := l.passwords[d.UID]; len(list) > 0 && !isReplaced {
		if right := list[len(list)-1]; right.Text == "" ||
			!slices.Contains(k.attempts[commandIDOf(req)].passwords, right.Text) {
			k.fail(ofAccounts,
				"entry %d (%s, from device %s) succeeded without the current password, which entry %d set",
				at, describe.Command(req.Command), describe.Device(d.ID), right.since)
		}
	}
	switch req.Command.(type) {
	case chat.Signup, chat.Passwd:
		l.passwords[d.UID] = append(l.passwords[d.UID], Password{NewPassword(d.ID, req.DSeq), at})
	}
}

// checkPasswordRejection fails if a server rejects a password that has been current ever since the call arrived.
func (k *Checks) checkPasswordRejection(s *view.Server, c *OpenCall) {
	k.Looked(ofAccounts)
	if list := k.Ledger.PasswordsFor(&c.Call); len(list) > 0 {
		if right := list[len(list)-1]; right.Text == c.password && right.Text != "" && right.since <= c.commitAtArrival {
			k.fail(ofAccounts, "n%d rejected the correct password, which entry %d set and no later entry changed",
				s.ID, right.since)
		}
	}
}

// IdleDevice describes a device that is still signed in although it has been unused for too long, or returns "". An
// open event feed counts as use, so the caller passes the last log index at which any device may have had one.
func (k *Checks) IdleDevice(lastFeedIndex raft.Index) string {
	for _, d := range k.Ledger.SignedInDevices(0) {
		if idle := k.clusterTimeBetween(max(d.lastUsed, lastFeedIndex),
			raft.Index(len(k.Log))); idle > deviceIdleLimit+Day {
			return fmt.Sprintf("device %s should have expired, but is still open %v after its last use",
				describe.Device(d.ID), idle.Round(time.Second))
		}
	}
	return ""
}

// IsLogin reports whether a command signs a device in: a signup, a login, another sign-in or the use of a reset link.
func IsLogin(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Signup, chat.Login, chat.UseReset, chat.SignIn:
		return true
	}
	return false
}

// NeedsSecret reports whether a command is sent with a password or another credential.
func NeedsSecret(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.Signup, chat.Login, chat.Passwd, chat.DeleteAccount, chat.ResetPassword, chat.UseReset, chat.SignIn,
		chat.Prove, chat.LinkProvider, chat.AddFactor:
		return true
	}
	return false
}
