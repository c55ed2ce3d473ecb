package check

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	lin "parley/linearizability"
	"parley/sim/internal/chatmodel"
)

// ExecutedCommand is a command from the log that has run, with the result that core produced.
type ExecutedCommand struct {
	At      raft.Index
	Device  session.DeviceID
	DSeq    uint64       // 0 for a command of the leader or of an operator
	Command chat.Command // unwrapped from chat.ByOperator
	Result  chat.Result
	Closed  []chat.DeviceID
	// AlsoClosed holds the devices that a revocation rule has closed, such as those of a paused bot. Closed omits them.
	AlsoClosed []chat.DeviceID

	// Replaces is true for a sign-in that evicted another of the account's devices under the login policy "multi".
	Replaces bool
	Claims   bool // a sign-in that signed out all other devices of its account
}

// recordExecuted records the command that has just run.
func (l *Ledger) recordExecuted(at raft.Index, req *replica.Request) {
	e := ExecutedCommand{At: at, Device: req.Device, DSeq: req.DSeq, Command: req.Command, Result: l.outcome.Result,
		Closed: l.closedDirectly(), AlsoClosed: l.Model.ClosedByRevocation()}
	if by, ok := e.Command.(chat.ByOperator); ok {
		e.Command = by.Command
	}
	if IsLogin(e.Command) && len(e.Closed) > 0 {
		_, signIn := e.Command.(chat.SignIn)
		e.Claims = signIn && len(l.Open(e.Result.UID)) == len(e.Closed)+1
		e.Replaces = !e.Claims && l.Chat.Settings().MultiLogin
	}
	l.Executed = append(l.Executed, e)
}

// recordUnmodeled notes whether the command that has just run is one whose effect a linearizability checker lacks.
// Porcupine's model has only names and messages, so it can continue if it is told of the notices that the command posted.
func (k *Checks) recordUnmodeled() {
	l := &k.Ledger
	e := &l.Executed[len(l.Executed)-1]
	isNew := l.followsSafeDefaults(e)
	if isNew || (e.Result.Code == chat.OK && l.isBeyondJudge(e.Command)) {
		l.FirstUnmodeled = cmp.Or(l.FirstUnmodeled, e.At)
	}
	switch {
	case !isNew:
	case e.Result.Label == chat.DeletedNameLabel:
		l.FirstBeyondPorcupine = cmp.Or(l.FirstBeyondPorcupine, e.At)
	default:
		k.recordNotices(e.At)
	}
}

// recordNotices adds a synthetic call to the history for each notice that an entry has posted in a room. It is a change
// of the topic, because that call too posts a notice whose text is not checked.
func (k *Checks) recordNotices(at raft.Index) {
	for _, v := range k.Ledger.Model.Conversations() {
		n := len(v.Messages)
		if v.IsDirect() || n == 0 || v.Messages[n-1].Index != uint64(at) || !v.Messages[n-1].Notice {
			continue
		}
		call := lin.Event{Op: lin.OpRoom, Kind: lin.RoomTopic, Dev: lin.Operator, Dseq: uint64(at), To: v.Name}
		k.operatorEvents = append(k.operatorEvents,
			OperatorCommand{Call: call, At: at, Result: chat.Result{Conversation: v.ID, Seq: v.Last()}})
	}
}

// closedDirectly returns the devices that the last command has closed, except through a revocation rule.
func (l *Ledger) closedDirectly() []chat.DeviceID {
	return slices.DeleteFunc(slices.Clone(l.outcome.Closed), func(id chat.DeviceID) bool {
		return slices.Contains(l.Model.ClosedByRevocation(), id)
	})
}

// followsSafeDefaults reports whether a command's outcome differs from what it was below feature level 13, in
// a way that a history would show. The linearizability checker has only the earlier rules. If core has wrongly accepted
// the command, the model may lack the account or room that it names.
func (l *Ledger) followsSafeDefaults(e *ExecutedCommand) bool {
	m := l.Model
	at := uint64(e.At)
	switch {
	case m.Level() < chat.Level13:
		return false
	case l.leavesReportOpen(e):
		return true
	case namesInviteRooms(e.Command):
		return true
	case e.Result.Code != chat.OK:
		return e.Result.Label == chat.DeletedNameLabel && e.DSeq != 0
	}
	cmd := e.Command
	if post, ok := cmd.(chat.Post); ok {
		if p := m.TokenOwner(post.Hash, at); p != nil && p.Room != nil {
			return p.TokenIssuer().Suspended
		}
		cmd = chatmodel.EmbeddedCommand(post)
	}
	switch c := cmd.(type) {
	case chat.TellWriter:
		// The checker accepts no notices in rooms, and none for users in a history without scheduled items.
		return l.outcome.Message != nil && (l.outcome.Message.Notice || len(m.AllItems()) == 0)
	case chat.Signup, chat.SignIn:
		a := m.Account(e.Result.UID)
		return a != nil && a.HasInviter()
	case chat.SetNotify:
		return c.Settings.Keywords != ""
	case chat.DismissReport:
		return e.DSeq == 0
	case chat.ChangeRoom:
		return c.Op == chat.JoinRoom && l.outcome.Message != nil
	case chat.SetRole:
		return c.Guest && slices.ContainsFunc(m.Conversations(), func(v *chatmodel.Conversation) bool {
			a := m.Account(e.Result.UID)
			return v.Name != chat.WarningRoom && v.Member(a, at-1) != nil && v.Member(a, at) == nil
		})
	case chat.ManageRoom:
		v := m.Conversation(c.Room)
		return c.Owner != "" && v != nil && !v.Active(at-1)
	case chat.CreateBot, chat.SetBotToken:
		caller := m.Device(chat.DeviceID(e.Device))
		return caller != nil && caller.Account.IsIntegration()
	case chat.DeleteAccount, chat.DeleteUser, chat.EraseUser, chat.Refreshed, chat.RefreshFailed:
		return slices.ContainsFunc(m.Accounts(), func(bot *chatmodel.Account) bool {
			return bot.Exists() && bot.HasToken(at-1) && !bot.HasToken(at)
		})
	}
	return false
}

func namesInviteRooms(cmd chat.Command) bool {
	created, _ := cmd.(chat.CreateInvite)
	emailed, _ := cmd.(chat.MailInvite)
	return created.Rooms+emailed.Rooms != ""
}

// leavesReportOpen reports whether a command may have closed a report below feature level 13, but has not.
func (l *Ledger) leavesReportOpen(e *ExecutedCommand) bool {
	caller := l.Model.Device(chat.DeviceID(e.Device))
	return caller != nil && slices.ContainsFunc(l.Model.Reported(), func(msg *chatmodel.Message) bool {
		isOwn := msg.Author == caller.Account.UID
		switch c := e.Command.(type) {
		case chat.DismissReport:
			return isOwn && c.Seq == msg.Seq
		case chat.RemoveMessage:
			return c.Seq == msg.Seq && (isOwn || e.Result.Conversation == msg.Conversation)
		case chat.DeleteRoom, chat.EraseUser:
			return isOwn
		}
		return false
	})
}

// isBeyondJudge reports whether the linearizability checker cannot model a command.
func (l *Ledger) isBeyondJudge(cmd chat.Command) bool {
	switch c := cmd.(type) {
	case chat.AdjustImport:
		return true
	case chat.ImportMessage:
		// Histories leave out the servers' warning room, so they don't know its webhooks as authors.
		room := l.Model.RoomOfHook(c.Author)
		return room != nil && room.Name == chat.WarningRoom
	}
	return false
}

// ExecutedAt returns the command that the entry at has executed, or nil.
func (l *Ledger) ExecutedAt(at raft.Index) *ExecutedCommand {
	i, found := slices.BinarySearchFunc(l.Executed, at, func(e ExecutedCommand, at raft.Index) int {
		return cmp.Compare(e.At, at)
	})
	if !found {
		return nil
	}
	return &l.Executed[i]
}
