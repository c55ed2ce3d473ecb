package cluster

import (
	"context"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/sys/tzdb"
	"parley/internal/terminal/event"
)

// NotifyRules holds an account's notification settings. The zero value has the defaults.
type NotifyRules struct {
	chat.NotifySettings
	levels map[chat.ConversationID]chat.NotifyLevel
	zone   *time.Location // nil if Zone is unknown on this machine; OffsetMin is then used
}

// NotifyRulesOf builds NotifyRules from a server's response, which may be nil.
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

// LoadZone loads a time zone by its IANA name. It requires an initial capital, because a machine's zone database may
// contain other files, such as "localtime", that would mean something else on a server.
func LoadZone(name string) (_ *time.Location, known bool) {
	if name == "" || name[0] < 'A' || name[0] > 'Z' {
		return nil, false
	}
	zone, err := tzdb.Load(name)
	return zone, err == nil
}

// OffsetMin returns the zone's offset at the given time, in minutes east of UTC.
func OffsetMin(zone *time.Location, now time.Time) int {
	_, seconds := now.In(zone).Zone()
	return seconds / 60
}

// Level returns the account's notification level for a conversation.
func (n NotifyRules) Level(id chat.ConversationID) chat.NotifyLevel { return n.levels[id] }

// SilentAt reports whether notifications are paused or quiet hours are in effect at the given time.
func (n NotifyRules) SilentAt(now time.Time) bool {
	offset := n.OffsetMin
	if n.zone != nil {
		offset = OffsetMin(n.zone, now)
	}
	return n.Silent(now.UnixMilli(), offset)
}

// Notifies reports whether an event that arrives at the given time should trigger a notification.
func (n NotifyRules) Notifies(e *event.Event, now time.Time) bool {
	return mayNotify(e) && !n.SilentAt(now) && n.Level(e.Conversation).Notifies(chat.Reasons{
		InRoom: chat.IsRoom(e.Peer()), Mentioned: mentionsReader(e), Followed: e.Followed,
		InThread: e.Placement == chat.InThread,
	})
}

// mentionsReader reports whether a message counts as a mention of this account for notifications. That includes a
// warning that the servers posted in a room.
func mentionsReader(e *event.Event) bool { return e.MentionsMe() || (e.InRoom() && e.From == 0) }

// mayNotify reports whether any settings could make an event trigger a notification.
func mayNotify(e *event.Event) bool {
	isOthersMessage := e.Kind == event.KindMessage && !e.Own()
	return isOthersMessage && !e.Notice && !e.Unsent() && !e.Blocked
}

// notifyRulesTimeout is how long fetching the notification settings may delay messages.
const notifyRulesTimeout = 2 * time.Second

// PrepareAlerts returns the notification rules for events that are about to be shown, and sets Blocked on room messages
// from blocked users that would otherwise notify. It refetches the settings only when the feed has announced a possible
// change, so a change applies to every message sent after it. It requires Reader.Live.
//
// If the fetch fails, the previous rules apply, but message text is hidden in case that is the setting that changed.
func (r *Reader) PrepareAlerts(ctx context.Context, events []event.Event) NotifyRules {
	ctx, cancel := context.WithTimeout(ctx, r.session.Settings.Scaled(notifyRulesTimeout))
	defer cancel()
	if !r.notifyCurrent && slices.ContainsFunc(events, func(e event.Event) bool { return mayNotify(&e) }) {
		reply, err := r.session.askOptional(ctx, replica.ShowNotify{})
		if r.notifyCurrent = err == nil; r.notifyCurrent {
			r.notifyRules = NotifyRulesOf(reply.Notify)
		} else {
			r.notifyRules.HideText = true
		}
	}
	blocks := blockList{session: r.session}
	now := time.Now()
	for i := range events {
		// Only rooms need this check, because the feed never delivers DMs from blocked users.
		if e := &events[i]; e.InRoom() && r.notifyRules.Notifies(e, now) {
			e.Blocked = blocks.has(ctx, e.Author())
		}
	}
	return r.notifyRules
}
