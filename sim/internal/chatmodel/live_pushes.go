package chatmodel

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// This file checks two kinds of push that are not feed events: activity changes and typing indicators. Each must go to
// exactly the feeds that requested them and whose accounts may see them.

// typingBurst is how many of an account's Typing requests a server forwards before it rate-limits them.
const typingBurst = 3

// typingRequest is a Typing request that a server has received.
type typingRequest struct {
	replica.Typing
	device chat.DeviceID
}

// activityPush returns the change to a message's reactions, pin or thread that a server must push to an account for the
// log entry at pos, or nil.
func (m *Model) activityPush(a *Account, pos uint64) *replica.ActivityChange {
	e := m.entry(pos)
	if e == nil || e.activityChangedOn == nil {
		return nil
	}
	msg := e.activityChangedOn
	v := m.Conversation(e.activityChangedOn.Conversation)
	if e.private && a != e.caller {
		return nil
	}
	mayRead := v.Member(a, pos) != nil && msg.Seq >= v.FirstReadableSeq(a, pos)
	if !mayRead || (v.IsDirect() && a.Blocks(e.actor, pos)) {
		return nil
	}
	return &replica.ActivityChange{Conversation: v.ID, Seq: msg.Seq, Activity: *m.shownActivity(a, msg, pos)}
}

func (s *Server) checkActivityPush(f *observedFeed, got *replica.ActivityChange, pos uint64) {
	m := s.model
	switch want := m.activityPush(f.device.Account, pos); {
	case want == nil || !f.Live || pos <= f.lastActivity:
		s.reportFeedViolation(f, "pushed an unexpected activity update to a device", pos, m.changeText(got), "nothing")
	case got.Conversation != want.Conversation || got.Seq != want.Seq || !sameActivity(&got.Activity, &want.Activity):
		s.feedMismatch(f, "pushed the wrong activity (reactions, pin and replies) to a device",
			pos, knownDifference(got, want, m.changeText(got), m.changeText(want)))
	case want.Activity.Unread > 0:
		m.observer.RecordMark(coverage.FollowerNotified)
	}
	f.lastActivity = pos
}

// checkActivitiesSent checks that a feed received all activity changes of the current step.
func (s *Server) checkActivitiesSent(f *observedFeed) {
	for pos := max(s.appliedBefore, f.grantedAt) + 1; pos <= s.applied && f.Live; pos++ {
		want := s.model.activityPush(f.device.Account, pos)
		if want != nil && !s.hasPush(f, func(p *replica.Push) bool {
			return p.Activity != nil && uint64(p.Pos.Index) == pos
		}) {
			s.reportFeedViolation(f, "did not push an activity update to a device", pos, "nothing", s.model.changeText(want))
		}
	}
}

// hasPush reports whether the current step sends a matching push to a feed.
func (s *Server) hasPush(f *observedFeed, fits func(*replica.Push) bool) bool {
	for i := range s.out.Pushes {
		if p := &s.out.Pushes[i]; p.Conn == f.Conn && p.Sub == f.Sub && fits(p) {
			return true
		}
	}
	return false
}

// expectedTypingIndicator returns the typing indicator that a server should forward for a request that it handles at pos, or nil.
func (m *Model) expectedTypingIndicator(t typingRequest, pos uint64) *replica.Typist {
	d := m.devices[t.device]
	if !d.MayRead(pos) {
		return nil
	}
	a := d.Account
	v, code := m.Find(a, t.In, pos)
	mayWrite := code == chat.OK && v.Member(a, pos) != nil && !v.archived.at(pos)
	if !mayWrite || (v.IsDirect() && a.Blocks(v.Partner(a), pos)) {
		return nil
	}
	return &replica.Typist{Conversation: v.ID, Root: t.Root, UID: a.UID, Name: a.Name}
}

// receivesTyping reports whether a feed should receive a typing indicator at a log position.
func (m *Model) receivesTyping(f *observedFeed, t *replica.Typist, pos uint64) bool {
	a := f.device.Account
	v := m.Conversation(t.Conversation)
	if !f.Live || a.UID == t.UID {
		return false
	}
	return v.exists(pos) && v.Member(a, pos) != nil && !a.Blocks(m.Account(t.UID), pos)
}

// checkTypistSource checks that a typing indicator in the current step came from another server, or from a device that
// may write in the conversation.
func (s *Server) checkTypistSource(t *replica.Typist) {
	if s.peerTypist != nil && *s.peerTypist == *t {
		return
	}
	for _, asked := range slices.Backward(s.typingRequests) {
		if s.isTrueDuringStep(0, func(pos uint64) bool {
			return *cmp.Or(s.model.expectedTypingIndicator(asked, pos), &replica.Typist{}) == *t
		}) {
			return
		}
	}
	s.model.fail(ofFeed, s.name+" reported somebody as typing who is not typing or may not write there",
		"got", s.model.typistText(t))
}

func (s *Server) checkTypistPush(f *observedFeed, t *replica.Typist, pos uint64) {
	s.checkTypistSource(t)
	if !s.model.receivesTyping(f, t, pos) {
		s.reportFeedViolation(f, "sent a typing indicator to a device that may not see it", pos, s.model.typistText(t), "nothing")
	}
	if s.peerTypist != nil {
		s.model.observer.RecordMark(coverage.TypingRelayed)
	}
}

// checkTypistSent checks that the current step sends a typing indicator to every feed that should receive it at pos.
func (s *Server) checkTypistSent(t *replica.Typist, pos uint64) {
	for _, f := range s.feeds {
		if f.device != nil && f.grantStep < s.steps && s.model.receivesTyping(f, t, pos) &&
			!s.hasPush(f, func(p *replica.Push) bool { return p.Typist != nil && *p.Typist == *t }) {
			s.reportFeedViolation(f, "did not send a typing indicator to a device", pos, "nothing", s.model.typistText(t))
		}
	}
}

// checkTyping runs when a server responds to a Typing request. The model has no clock, so it requires only the
// indicators that the rate limit can't drop.
func (s *Server) checkTyping(asked typingRequest, pos uint64) {
	if t := s.model.expectedTypingIndicator(asked, pos); t != nil {
		if s.typists = append(s.typists, t.UID); count(
			s.typists, func(uid chat.UID) bool { return uid == t.UID },
		) <= typingBurst {
			s.checkTypistSent(t, pos)
		}
	}
}

func (m *Model) typistText(t *replica.Typist) string {
	return join(fmt.Sprintf("%q (account %d) types in %s", t.Name, t.UID, m.conversationText(t.Conversation)),
		unlessZero("in the thread of %d", t.Root))
}

func (m *Model) changeText(c *replica.ActivityChange) string {
	return fmt.Sprintf("message %d of %s has %s", c.Seq, m.conversationText(c.Conversation), activityText(&c.Activity))
}
