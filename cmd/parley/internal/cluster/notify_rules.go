package cluster

import (
	"context"
	"slices"
	"time"
	_ "time/tzdata" // the account's zone need not be one that this machine knows

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/problem"
	"parley/core/chat"
	"parley/core/replica"
)

// NotifyRules are an account's notification settings. The zero value has the defaults, which also hold
// below feature level 7.
type NotifyRules struct {
	chat.NotifySettings
	levels map[chat.ConversationID]chat.NotifyLevel
	zone   *time.Location // nil: Zone is not known here, and OffsetMin stands for it
}

// NotifyRulesOf makes rules of a server's answer, which may be nil.
func NotifyRulesOf(state *replica.NotifyState) NotifyRules {
	if state == nil {
		return NotifyRules{}
	}
	rules := NotifyRules{NotifySettings: state.Settings, levels: map[chat.ConversationID]chat.NotifyLevel{}}
	for _, c := range state.Levels {
		rules.levels[c.Conversation] = c.Level
	}
	rules.zone, _ = LoadZone(state.Settings.Zone)
	return rules
}

// LoadZone finds a time zone by its IANA name. Those begin with a capital; a machine may have other files among its
// zones, such as "localtime", which would mean something else on a server.
func LoadZone(name string) (_ *time.Location, known bool) {
	if name == "" || name[0] < 'A' || name[0] > 'Z' || name == "Local" {
		return nil, false
	}
	zone, err := time.LoadLocation(name)
	return zone, err == nil
}

// OffsetMin is how many minutes a zone is east of UTC at that time.
func OffsetMin(zone *time.Location, now time.Time) int {
	_, seconds := now.In(zone).Zone()
	return seconds / 60
}

// Level is what the account chose for a conversation.
func (n NotifyRules) Level(id chat.ConversationID) chat.NotifyLevel { return n.levels[id] }

// SilentAt reports whether a pause or quiet hours hold at that time.
func (n NotifyRules) SilentAt(now time.Time) bool {
	offset := n.OffsetMin
	if n.zone != nil {
		offset = OffsetMin(n.zone, now)
	}
	return n.Silent(now.UnixMilli(), offset)
}

// Notifies reports whether an event that comes at that time calls for attention.
func (n NotifyRules) Notifies(e *event.Event, now time.Time) bool {
	return mayNotify(e) && !n.SilentAt(now) && n.Level(e.Conversation).Notifies(chat.Reasons{
		InRoom: chat.IsRoom(e.Peer()), Mentioned: mentionsReader(e), Followed: e.Followed,
		InThread: e.Placement == chat.InThread,
	})
}

// mentionsReader is chat.Reasons.Mentioned, which also holds for a warning of the servers.
func mentionsReader(e *event.Event) bool { return e.MentionsMe() || (e.InRoom() && e.From == 0) }

// mayNotify reports whether an event can call for attention under any settings.
func mayNotify(e *event.Event) bool {
	isOthersMessage := e.Kind == event.KindMessage && !e.Own()
	return isOthersMessage && !e.Notice && !e.Unsent() && !e.Blocked
}

// notifyRulesWithin is how long messages wait for the account's settings.
const notifyRulesWithin = 2 * time.Second

// PrepareAlerts gives the rules for events that are about to be shown, and sets Blocked on those that would notify. It
// asks for the settings only if the feed has said that they may have changed, so a change holds for each message that
// was sent after it. It needs Live.
//
// Without an answer the rules from before hold, but texts are hidden: that may be what has changed.
func (r *Reader) PrepareAlerts(ctx context.Context, events []event.Event) NotifyRules {
	ctx, cancel := context.WithTimeout(ctx, r.session.Settings.Scaled(notifyRulesWithin))
	defer cancel()
	if !r.notifyCurrent && slices.ContainsFunc(events, func(e event.Event) bool { return mayNotify(&e) }) {
		reply, err := r.session.askQuietly(ctx, replica.ShowNotify{})
		if r.notifyCurrent = err == nil || problem.HasCode(err, string(replica.OlderServer)); r.notifyCurrent {
			r.notify = NotifyRulesOf(reply.Notify)
		} else {
			r.notify.HideText = true
		}
	}
	blocks := blockList{session: r.session}
	now := time.Now()
	for i := range events {
		// the feed brings no direct message of somebody who is blocked
		if e := &events[i]; e.InRoom() && r.notify.Notifies(e, now) {
			e.Blocked = blocks.has(ctx, e.Author())
		}
	}
	return r.notify
}
