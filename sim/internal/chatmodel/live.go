package chatmodel

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/coverage"
)

// The pushes that are no events: a change of an activity, and who is typing. Each goes to exactly the feeds that have
// asked for them and whose accounts may see it.

// typingBurst is how many Typings of an account a server passes on before it limits them.
const typingBurst = 3

// typing is a Typing that a server has taken.
type typing struct {
	replica.Typing
	device chat.DeviceID
}

// activityPush is what an account is to be told of the entry at a position, or nil.
func (m *Model) activityPush(a *Account, pos uint64) *replica.ActivityChange {
	e := m.entry(pos)
	if e == nil || e.subject == nil {
		return nil
	}
	msg := e.subject
	v := m.Conversation(e.subject.Conversation)
	if e.private && a != e.caller {
		return nil
	}
	mayRead := v.Member(a, pos) != nil && msg.Seq >= v.FirstFor(a, pos)
	if !mayRead || (v.IsDirect() && a.Blocks(e.actor, pos)) {
		return nil
	}
	return &replica.ActivityChange{Conversation: v.ID, Seq: msg.Seq, Activity: *m.shownActivity(a, msg, pos)}
}

func (s *Server) pushedActivity(f *subscription, got *replica.ActivityChange, pos uint64) {
	m := s.model
	switch want := m.activityPush(f.device.Account, pos); {
	case want == nil || !f.Live || pos <= f.toldActivity:
		s.wrongFeed(f, "tells a device of an activity that is not due", pos, m.changeText(got), "nothing")
	case got.Conversation != want.Conversation || got.Seq != want.Seq || !sameActivity(&got.Activity, &want.Activity):
		s.wrongFeed(f, "tells a device a wrong activity", pos, m.changeText(got), m.changeText(want))
	case want.Activity.Unread > 0:
		m.observer.Met(coverage.FollowerTold)
	}
	f.toldActivity = pos
}

// toldActivities demands that a feed has got all changes of the present step.
func (s *Server) toldActivities(f *subscription) {
	for pos := max(s.before, f.granted) + 1; pos <= s.applied && f.Live; pos++ {
		want := s.model.activityPush(f.device.Account, pos)
		if want != nil && !s.pushes(f, func(p *replica.Push) bool {
			return p.Activity != nil && uint64(p.Pos.Index) == pos
		}) {
			s.wrongFeed(f, "does not tell a device a new activity", pos, "nothing", s.model.changeText(want))
		}
	}
}

// pushes says that the present step gives a feed such a push.
func (s *Server) pushes(f *subscription, fits func(*replica.Push) bool) bool {
	for i := range s.out.Pushes {
		if p := &s.out.Pushes[i]; p.Conn == f.Conn && p.Sub == f.Sub && fits(p) {
			return true
		}
	}
	return false
}

// typist is what a server is to pass on for a Typing that it answers at a position, or nil.
func (m *Model) typist(t typing, pos uint64) *replica.Typist {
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

// hearsTyping says that a feed is to be told of a typist at a position.
func (m *Model) hearsTyping(f *subscription, t *replica.Typist, pos uint64) bool {
	a := f.device.Account
	v := m.Conversation(t.Conversation)
	if !f.Live || a.UID == t.UID {
		return false
	}
	return v.exists(pos) && v.Member(a, pos) != nil && !a.Blocks(m.Account(t.UID), pos)
}

// passesOn demands that a typist of the present step comes from another server, or from a device that may type there.
func (s *Server) passesOn(t *replica.Typist) {
	if s.heard != nil && *s.heard == *t {
		return
	}
	for _, asked := range slices.Backward(s.typings) {
		if s.sometime(0, func(pos uint64) bool {
			return *cmp.Or(s.model.typist(asked, pos), &replica.Typist{}) == *t
		}) {
			return
		}
	}
	s.model.broken(ofFeed, s.name+" says that somebody is typing who is not, or may not", "got", s.model.typistText(t))
}

func (s *Server) pushedTypist(f *subscription, t *replica.Typist, pos uint64) {
	s.passesOn(t)
	if !s.model.hearsTyping(f, t, pos) {
		s.wrongFeed(f, "tells a device who is typing, and it is not to know", pos, s.model.typistText(t), "nothing")
	}
	if s.heard != nil {
		s.model.observer.Met(coverage.TypingRelayed)
	}
}

// toldTypist demands that the present step tells the feeds of a typist, as of a position.
func (s *Server) toldTypist(t *replica.Typist, pos uint64) {
	for _, f := range s.feeds {
		if f.device != nil && f.grantedIn < s.steps && s.model.hearsTyping(f, t, pos) &&
			!s.pushes(f, func(p *replica.Push) bool { return p.Typist != nil && *p.Typist == *t }) {
			s.wrongFeed(f, "does not tell a device who is typing", pos, "nothing", s.model.typistText(t))
		}
	}
}

// typed follows the answer to a Typing. The model has no clock, so it demands only those that no limit can stop.
func (s *Server) typed(asked typing, pos uint64) {
	if t := s.model.typist(asked, pos); t != nil {
		if s.typists = append(s.typists, t.UID); count(
			s.typists, func(uid chat.UID) bool { return uid == t.UID },
		) <= typingBurst {
			s.toldTypist(t, pos)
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
