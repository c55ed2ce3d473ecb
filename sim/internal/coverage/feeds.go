package coverage

import (
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/view"
	"parley/sim/plan"
)

// Coverage points for feeds.
const (
	FeedOpened      plan.Mark = "feed attached"
	FeedWaits       plan.Mark = "attach has to wait"
	FeedEnds        plan.Mark = "feed to be resumed elsewhere"
	FeedResumed     plan.Mark = "feed resumed in its middle"
	FeedFenced      plan.Mark = "feed fenced"
	FeedTakenOver   plan.Mark = "feed taken over"
	FeedLoggedOut   plan.Mark = "feed ended by a logout"
	FeedAccountGone plan.Mark = "feed ended with its account"
	FeedUnknown     plan.Mark = "feed of an unknown device"
	FeedCatchUp     plan.Mark = "catch-up event shown"
	FeedByFollower  plan.Mark = "event shown by a follower"
	FeedLong        plan.Mark = "eight events shown at once"
	FeedHungUp      plan.Mark = "connection hung up"
)

var feedMarks = []plan.Mark{
	FeedOpened, FeedWaits, FeedEnds, FeedResumed, FeedFenced, FeedTakenOver,
	FeedLoggedOut, FeedAccountGone, FeedUnknown, FeedCatchUp, FeedByFollower, FeedLong,
	FeedHungUp,
}

// watchFeeds records a step's coverage points for feeds.
func (w *Watcher) watchFeeds(s *view.Server, in replica.Input) {
	for i := range s.Out.Attached {
		w.mark(FeedOpened, s.Name)
		if s.Out.Attached[i].After > 0 {
			w.mark(FeedResumed, s.Name)
		}
	}
	for i := range s.Out.Closings {
		switch s.Out.Closings[i].Why {
		case replica.Resume:
			w.mark(FeedEnds, s.Name)
		case replica.Fenced:
			w.mark(FeedFenced, s.Name)
		case replica.TakenOver:
			w.mark(FeedTakenOver, s.Name)
		case replica.LoggedOut:
			w.mark(FeedLoggedOut, s.Name)
		case replica.AccountDeleted:
			w.mark(FeedAccountGone, s.Name)
		case replica.NoSession:
			w.mark(FeedUnknown, s.Name)
		}
	}
	if len(s.Out.Pushes) >= 8 {
		w.mark(FeedLong, s.Name)
	}
	for i := range s.Out.Pushes {
		if s.Out.Pushes[i].Event.Kind == chat.CatchUpEvent {
			w.mark(FeedCatchUp, s.Name)
		}
		if s.Status.Raft.Role.Kind != raft.Leader {
			w.mark(FeedByFollower, s.Name)
		}
	}
	switch in.(type) {
	case replica.Attach:
		if len(s.Out.Attached) == 0 && len(s.Out.Closings) == 0 {
			w.mark(FeedWaits, s.Name)
		}
	case replica.Hangup:
		w.mark(FeedHungUp, s.Name)
	}
}

// watchPushes marks pushes that report an undeliverable message.
func (w *Watcher) watchPushes(s *view.Server) {
	for i := range s.Out.Pushes {
		w.markIf(s.Out.Pushes[i].Event.Kind == chat.UndeliverableEvent, Undeliverable, s.Name)
	}
}
