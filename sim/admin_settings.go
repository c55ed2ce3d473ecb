package sim

import (
	"fmt"
	"slices"
	"strconv"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
)

// Settings change and operators manage accounts. The judge has a model of both. The checker "accounts" adds what it cannot see:
// the settings are those that the log has set, and signups and messages are refused by them.

// The operations.
const (
	DoSet    OpKind = "set"    // change a setting, as an administrator or else as an operator
	DoManage OpKind = "manage" // as an operator: suspend, resume or delete an account, or set its password
)

// Their marks.
const (
	SettingChanged    Mark = "setting changed"
	PolicyEndedDevice Mark = "device fenced or closed by a new login policy"
	DeletedByOperator Mark = "account deleted by an operator"
)

// drawSet prefers the login policy, which changes most. It leaves registration mostly open, or nobody would get in.
func drawSet(r *roll) chat.Set {
	choices := [][]string{
		{"login-policy", "multi", "exclusive"},
		{"registration", "open", "open", "invite", "closed"},
		{"max-devices", "1", "3", "16"},
		{"max-queue", "4", "50", "10000"},
		{"max-body", "8", "100", "16384"},
		{"lease", "20", "60"},
		{"page-accounts", "2", "1000"},
		{"send-rate", "0", "1000"},
		{"auth", "open"},
	}
	c := choices[max(0, r.upTo(len(choices)+5)-5)]
	return chat.Set{Name: c[0], Value: c[1+r.upTo(len(c)-1)]}
}

func (c *client) set(r *roll) {
	if c.w.checks.ledger.chat.Whoami(chat.DeviceID(c.dev.id)).Admin {
		c.submit(drawSet(r), false, c.answeredOp)
	} else {
		c.w.askServer(r, drawSet(r))
	}
}

// operatorSalt is the salt of the hashes that operators bring: see server.secrets.
const operatorSalt = "0$"

func (c *client) manage(r *roll, op Op) {
	whom := name(op.To)
	uid, _ := c.w.checks.ledger.chat.Lookup(whom)
	choices := []chat.Command{
		chat.Suspend{Name: whom}, chat.Resume{Name: whom}, chat.DeleteUser{Name: whom, UID: uid, Date: birthday},
		chat.SetPassword{Name: whom, Hash: fmt.Sprint(operatorSalt, op.ID)},
	}
	cmd := choices[r.upTo(len(choices))]
	c.w.askServer(r, cmd)
	if r.upTo(2) == 0 { // as after an answer that did not come
		c.later(r.between(0, 3*time.Second), "operate again", func() { c.w.askServer(r, cmd) })
	}
}

// managed follows a command of an operator that has succeeded, and tells the judge.
func (k *checks) managed(e *raft.Entry, c chat.ByOperator) {
	l, uid := &k.ledger, k.ledger.outcome.Result.UID
	call := lin.Event{Op: lin.OpAdmin, Dev: lin.Operator, Dseq: c.Seq}
	switch c := c.Command.(type) {
	case chat.Set:
		k.settingChanged(e, c)
		call.Kind, call.Name = lin.AdminSet, c.Name+"="+c.Value
	case chat.Suspend:
		call.Kind, call.Name = lin.AdminSuspend, c.Name
	case chat.Resume:
		call.Kind, call.Name = lin.AdminResume, c.Name
	case chat.SetPassword:
		l.passwords[uid] = append(l.passwords[uid], password{c.Hash[len(operatorSalt):], e.Index})
		call.Kind, call.Name = lin.AdminReset, c.Name
	case chat.CleanRooms:
		cleaning := transcribe.Command(c)
		call.Kind, call.Name = cleaning.Kind, cleaning.Name
	case chat.DeleteUser:
		if uid == 0 {
			return
		}
		if uid != c.UID {
			k.fail(ofAccounts, "entry %d deletes account %d, and the operator meant %d", e.Index, uid, c.UID)
		}
		k.w.mark(DeletedByOperator, k.w.servers[0].name)
		call.Kind, call.Name = lin.AdminDelete, c.Name
	default:
		return
	}
	if h := &k.w.history; !h.closed {
		h.procs++
		h.answer(h.begin(h.procs, call), &replica.Reply{Class: session.Applied, Pos: replica.Pos{Index: e.Index}})
	}
}

// setting is the value that the committed log has set last.
func (k *checks) setting(name string) string {
	if value, changed := k.ledger.rights.settings[name]; changed {
		return value
	}
	first := k.w.plan.settings().Describe()
	return first[slices.IndexFunc(first, func(s chat.Setting) bool { return s.Name == name })].Value
}

// settingChanged follows a Set that has succeeded.
func (k *checks) settingChanged(e *raft.Entry, c chat.Set) {
	l := &k.ledger
	k.looked(ofAccounts)
	k.w.mark(SettingChanged, k.w.servers[0].name)
	k.w.markIf(len(l.outcome.Endings)+len(l.outcome.Closed) > 0, PolicyEndedDevice, k.w.servers[0].name)
	if l.rights.settings == nil {
		l.rights.settings = map[string]string{}
	}
	if c.Name != "auth" {
		l.rights.settings[c.Name] = c.Value
	}
	for _, s := range l.chat.DescribeSettings()[len(l.chat.Settings().Describe()):] {
		if want, set := l.rights.settings[s.Name]; set && s.Value != want {
			k.fail(ofAccounts, "after entry %d the limit %s is %s, want %s", e.Index, s.Name, s.Value, want)
		}
	}
	for _, s := range l.chat.Settings().Describe() {
		if want := k.setting(s.Name); s.Value != want {
			k.fail(ofAccounts, "after entry %d the setting %s is %s, want %s", e.Index, s.Name, s.Value, want)
		}
	}
	if err := l.chat.Check(); err != nil {
		k.fail(ofAccounts, "entry %d, %s, leaves a state that cannot be: %v", e.Index, commandText(c), err)
	}
	for _, end := range l.outcome.Endings { // fenced together, so any may be evicted first
		l.devices[session.DeviceID(end.Device)].login = e.Index
	}
}

// obeysSettings looks at a command of a device that has just run.
func (k *checks) obeysSettings(e *raft.Entry, cmd chat.Command, invited bool) {
	code, set := k.ledger.outcome.Result.Code, k.ledger.rights.settings
	refused, due := false, false
	switch c := cmd.(type) {
	case chat.Set:
		if code == chat.OK {
			k.settingChanged(e, c)
		}
	case chat.Signup:
		refused = code == chat.RegistrationClosed || code == chat.InviteNeeded
		due = set["registration"] == "closed" || set["registration"] == "invite" && !invited
	case chat.Send:
		if limit, changed := set["max-body"]; changed {
			n, _ := strconv.Atoi(limit)
			refused, due = code == chat.TooLarge, len(c.Body) > n
		}
	}
	if refused && !due || due && code == chat.OK {
		k.fail(ofAccounts, "entry %d, %s, comes to %q under the settings %v", e.Index, commandText(cmd), code, set)
	}
}
