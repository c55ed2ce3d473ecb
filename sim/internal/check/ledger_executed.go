package check

import (
	"cmp"
	"slices"
	"strconv"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
)

// Executed is a command of the log that has run, and what core has made of it.
type Executed struct {
	At      raft.Index
	Device  session.DeviceID
	DSeq    uint64       // 0: it is the leader's or an operator's
	Command chat.Command // without the envelope of an operator
	Result  chat.Result
	Closed  []chat.DeviceID

	Replaces    bool // it is a login under the policy multi that has closed a device to get its place
	Claims      bool // it is a sign-in that has closed all other devices of its account
	BeyondJudge bool // the judge cannot tell what it does to rooms
}

// keepOutcome notes the command that has just run.
func (l *Ledger) keepOutcome(at raft.Index, req *replica.Request) {
	e := Executed{At: at, Device: req.Device, DSeq: req.DSeq, Command: req.Command, Result: l.outcome.Result,
		Closed: slices.Clone(l.outcome.Closed)}
	if by, ok := e.Command.(chat.ByOperator); ok {
		e.Command = by.Command
	}
	if IsLogin(e.Command) && len(e.Closed) > 0 {
		_, signIn := e.Command.(chat.SignIn)
		e.Claims = signIn && len(l.Open(e.Result.UID)) == len(e.Closed)+1
		e.Replaces = !e.Claims && l.Chat.Settings().MultiLogin
	}
	e.BeyondJudge = e.Result.Code == chat.OK && l.isBeyondJudge(e.Command)
	l.Executed = append(l.Executed, e)
}

// isBeyondJudge says that the judge has no rule for a command, or that its effect depends on the feature level at which
// rooms and tokens were made. No history shows that.
func (l *Ledger) isBeyondJudge(cmd chat.Command) bool {
	switch c := cmd.(type) {
	case chat.AdjustImport:
		return true
	case chat.CleanRooms, chat.LeaveRooms:
		return !l.Model.KnowsMakers()
	case chat.Offboard:
		return !c.KeepTokens && !l.Model.KnowsHolders()
	case chat.DeleteAccount, chat.DeleteUser, chat.EraseUser:
		// they archive the rooms that the account has made beyond its limit
		limit, _ := strconv.Atoi(l.Model.Setting("max-rooms"))
		return !l.Model.KnowsMakers() && limit < len(l.Model.Conversations())
	}
	return false
}

// ExecutedAt returns the command that an entry has run, or nil.
func (l *Ledger) ExecutedAt(at raft.Index) *Executed {
	i, found := slices.BinarySearchFunc(l.Executed, at, func(e Executed, at raft.Index) int {
		return cmp.Compare(e.At, at)
	})
	if !found {
		return nil
	}
	return &l.Executed[i]
}
