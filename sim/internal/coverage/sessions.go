package coverage

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Coverage points for calls and sessions.
const (
	CallRedirected        plan.Mark = "answered with another leader"
	CallLeaderless        plan.Mark = "answered that nobody leads"
	CallHeld              plan.Mark = "call held until a leader is there"
	CallReplayed          plan.Mark = "answered from the table"
	CallGap               plan.Mark = "answered with a gap in the numbers"
	CallReused            plan.Mark = "number used for another command"
	CallForgotten         plan.Mark = "number behind the window"
	CallUnknown           plan.Mark = "device not known"
	CallFenced            plan.Mark = "answered that the device is fenced"
	CallQueueFull         plan.Mark = "answered that a queue is full"
	CallNameTaken         plan.Mark = "name taken"
	CallSignedInElsewhere plan.Mark = "logged in elsewhere"
	CallUnknownUser       plan.Mark = "no such user"
	CallPassword          plan.Mark = "password refused"
	CallRetry             plan.Mark = "credential changed under a login"
	CallBusy              plan.Mark = "asked to come again"
	ConnectionCut         plan.Mark = "connection ended for answers that nobody takes"
	AccountOpened         plan.Mark = "account made"
	AccountClosed         plan.Mark = "account ended"
	DeviceOpened          plan.Mark = "device opened"
	LeaseOver             plan.Mark = "lease ended"
	FormerLeaderResponded plan.Mark = "answered by one who leads no more"
)

var sessionMarks = []plan.Mark{
	CallRedirected, CallLeaderless, CallHeld, CallReplayed, CallGap, CallReused,
	CallForgotten, CallUnknown, CallFenced, CallQueueFull, CallNameTaken, CallSignedInElsewhere,
	CallUnknownUser, CallPassword, CallRetry, CallBusy, ConnectionCut, AccountOpened,
	AccountClosed, DeviceOpened, LeaseOver, FormerLeaderResponded,
}

// watchCalls records a step's coverage points for calls and sessions.
func (w *Watcher) watchCalls(s *view.Server, in replica.Input) {
	for i := range s.Out.Replies {
		r := &s.Out.Replies[i]
		if m := codeMark(r.Code); m != "" {
			w.mark(m, s.Name)
		}
		if r.Replayed {
			w.mark(CallReplayed, s.Name)
		}
		if r.Code == "" && r.Result.Seq != 0 && s.Status.Raft.Role.Kind != raft.Leader {
			w.mark(FormerLeaderResponded, s.Name)
		}
	}
	for i := range s.Out.Notes {
		switch s.Out.Notes[i].Kind {
		case replica.AccountMade:
			w.mark(AccountOpened, s.Name)
		case replica.AccountEnded:
			w.mark(AccountClosed, s.Name)
		case replica.DeviceOpened:
			w.mark(DeviceOpened, s.Name)
		case replica.LeaseEnded:
			w.mark(LeaseOver, s.Name)
		}
	}
	if calls, ok := in.(replica.Calls); ok && calls.List[0].Command != nil && len(s.Out.Replies) == 0 &&
		s.Status.Raft.Role.Leader == 0 {
		w.mark(CallHeld, s.Name)
	}
}

// codeMark returns the coverage point for a response's error code, or "".
func codeMark(code string) plan.Mark {
	switch code {
	case "":
	case string(replica.NotLeader):
		return CallRedirected
	case string(replica.Unavailable):
		return CallLeaderless
	case string(replica.BadPassword):
		return CallPassword
	case string(session.SeqGap):
		return CallGap
	case string(session.SeqReused):
		return CallReused
	case string(session.Window):
		return CallForgotten
	case string(session.NoSession):
		return CallUnknown
	case string(chat.Fenced):
		return CallFenced
	case string(chat.QueueFull):
		return CallQueueFull
	case string(chat.NameTaken):
		return CallNameTaken
	case string(chat.LoggedInElsewhere):
		return CallSignedInElsewhere
	case string(chat.NoSuchUser):
		return CallUnknownUser
	case string(chat.Retry):
		return CallRetry
	case string(replica.Busy):
		return CallBusy
	}
	return ""
}
