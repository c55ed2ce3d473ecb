package check

import (
	"slices"
	"strconv"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/linearizability/transcribe"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
)

// More of the checker "accounts": the settings are those that the log has set, and signups and messages are refused by them.

// OperatorSalt is the salt of the hashes that operators bring: see secrets in package world.
const OperatorSalt = "0$"

// managed follows a command of an operator that has succeeded, and tells the judge.
func (k *Checks) managed(e *raft.Entry, c chat.ByOperator) {
	l, uid := &k.Ledger, k.Ledger.outcome.Result.UID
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
		l.passwords[uid] = append(l.passwords[uid], Password{c.Hash[len(OperatorSalt):], e.Index})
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
		k.mark(coverage.DeletedByOperator)
		call.Kind, call.Name = lin.AdminDelete, c.Name
	default:
		return
	}
	k.operated = append(k.operated, OperatorCommand{call, e.Index})
}

// setting is the value that the committed log has set last.
func (k *Checks) setting(name string) string {
	if value, changed := k.Ledger.Rights.Settings[name]; changed {
		return value
	}
	first := k.w.Plan().Settings().Describe()
	return first[slices.IndexFunc(first, func(s chat.Setting) bool { return s.Name == name })].Value
}

// settingChanged follows a Set that has succeeded.
func (k *Checks) settingChanged(e *raft.Entry, c chat.Set) {
	l := &k.Ledger
	k.Looked(ofAccounts)
	k.mark(coverage.SettingChanged)
	k.markIf(len(l.outcome.Endings)+len(l.outcome.Closed) > 0, coverage.PolicyEndedDevice)
	if l.Rights.Settings == nil {
		l.Rights.Settings = map[string]string{}
	}
	if c.Name != "auth" {
		l.Rights.Settings[c.Name] = c.Value
	}
	for _, s := range l.Chat.DescribeSettings()[len(l.Chat.Settings().Describe()):] {
		if want, set := l.Rights.Settings[s.Name]; set && s.Value != want {
			k.fail(ofAccounts, "after entry %d the limit %s is %s, want %s", e.Index, s.Name, s.Value, want)
		}
	}
	for _, s := range l.Chat.Settings().Describe() {
		if want := k.setting(s.Name); s.Value != want {
			k.fail(ofAccounts, "after entry %d the setting %s is %s, want %s", e.Index, s.Name, s.Value, want)
		}
	}
	if err := l.Chat.Check(); err != nil {
		k.fail(ofAccounts, "entry %d, %s, leaves a state that cannot be: %v", e.Index, describe.Command(c), err)
	}
	for _, end := range l.outcome.Endings { // fenced together, so any may be evicted first
		l.Devices[session.DeviceID(end.Device)].login = e.Index
	}
}

// obeysSettings looks at a command of a device that has just run.
func (k *Checks) obeysSettings(e *raft.Entry, cmd chat.Command, invited bool) {
	code, set := k.Ledger.outcome.Result.Code, k.Ledger.Rights.Settings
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
		k.fail(ofAccounts, "entry %d, %s, comes to %q under the settings %v", e.Index, describe.Command(cmd), code, set)
	}
}

// OperatorCommand is a command of an operator that has taken effect, in the words of the history.
type OperatorCommand struct {
	Call lin.Event
	At   raft.Index
}

// TakeOperatorCommands returns those since the last call. No client waits for them, so only the log can tell the judge.
func (k *Checks) TakeOperatorCommands() []OperatorCommand {
	list := k.operated
	k.operated = nil
	return list
}
