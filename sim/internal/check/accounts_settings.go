package check

import (
	"parley/core/chat"
	"parley/core/raft"
	lin "parley/linearizability"
	"parley/sim/internal/coverage"
	"parley/sim/internal/describe"
)

// This file adds a rule to the "accounts" checker: the settings must have the values that the log has set.

// OperatorSalt is the salt of the password hashes that simulated operators supply. Package world creates those hashes.
const OperatorSalt = "0$"

// recordOperatorCommand records a successful operator's command for the linearizability checker, and tracks any
// password that it sets.
func (k *Checks) recordOperatorCommand(e *raft.Entry, c chat.ByOperator) {
	l := &k.Ledger
	uid := k.Ledger.outcome.Result.UID
	seq := c.Seq
	result := chat.Result{}
	call := lin.Event{Op: lin.OpAdmin, Dev: lin.Operator, Dseq: seq}
	switch c := c.Command.(type) {
	case chat.SetPassword:
		l.passwords[uid] = append(l.passwords[uid], Password{c.Hash[len(OperatorSalt):], e.Index})
		call.Kind = lin.AdminReset
		call.Name = c.Name
	case chat.Set, chat.Suspend, chat.Resume, chat.EndDevices, chat.ManageRoom, chat.SetRole, chat.CreateInvite, chat.MailInvite,
		chat.DeleteRoom, chat.EraseUser, chat.SetRetention, chat.AgeImports, chat.Offboard, chat.Unlink:
		call = describe.Call(c)
		call.Dev = lin.Operator
		call.Dseq = seq
	case chat.CleanRooms, chat.CreateBot, chat.SetBotToken, chat.ImportAccount, chat.BeginImport,
		chat.FinishImport, chat.FinishRestore,
		chat.ChangeUserGroup:
		// The import matched an existing account instead of creating one.
		if _, person := c.(chat.ImportAccount); person && uint64(uid) != uint64(e.Index) {
			return
		}
		call = describe.Call(c)
		result = l.outcome.Result
		call.Dev = lin.Operator
		call.Dseq = seq
	case chat.FinishLimitedImport:
		// The linearizability checker models this in the same way as restoring a room.
		call = describe.Call(chat.FinishRestore{Finish: c.Finish, First: c.First})
		result = l.outcome.Result
		call.Dev = lin.Operator
		call.Dseq = seq
	case chat.DeleteUser:
		if uid == 0 {
			return
		}
		call.Kind = lin.AdminDelete
		call.Name = c.Name
	default:
		return
	}
	k.operatorEvents = append(k.operatorEvents, OperatorCommand{Call: call, At: e.Index, Result: result})
}

// checkSettingsAfterCommand verifies that a Set command leaves every setting with the value that the chat model
// expects.
func (k *Checks) checkSettingsAfterCommand(a AppliedCommand) {
	c, ok := unwrapOperatorCommand(a.Command).(chat.Set)
	if !ok || a.Outcome.Result.Code != chat.OK {
		return
	}
	k.mark(coverage.SettingChanged)
	if err := c.Check(); err != nil {
		k.fail(ofAccounts, "entry %d (%s) succeeded, but clients would refuse to send it: %v",
			a.Entry.Index, describe.Command(c), err)
	}
	k.markIf(len(a.Outcome.Endings)+len(a.Outcome.Closed) > 0, coverage.PolicyEndedDevice)
	for _, s := range k.Ledger.Chat.DescribeSettings() {
		if want := k.Ledger.Model.Setting(s.Name); s.Value != want {
			k.fail(ofAccounts, "after entry %d (%s), the setting %s is %s, expected %s",
				a.Entry.Index, describe.Command(c), s.Name, s.Value, want)
		}
	}
}

// OperatorCommand is an operator's command or a post that has taken effect, expressed as an event for the
// linearizability checker.
type OperatorCommand struct {
	Call   lin.Event
	At     raft.Index
	Result chat.Result // set only where the linearizability checker needs it
}

// TakeOperatorCommands returns the commands recorded since the last call. No simulated client waits for them, so the
// linearizability checker can learn of them only from the log.
func (k *Checks) TakeOperatorCommands() []OperatorCommand {
	list := k.operatorEvents[k.operatorEventsTaken:]
	k.operatorEventsTaken = len(k.operatorEvents)
	return list
}

// OperatorCommands returns all commands recorded from the log.
func (k *Checks) OperatorCommands() []OperatorCommand { return k.operatorEvents }
