package replica

import (
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
)

// The response to a command that ends access lists what has stopped. The list is too large for the recorded result, so
// each replica remembers the latest ones for clients that retry. A retry that finds none gets a response without a list.

// maxRecentStopLists is the number of lists that a replica remembers.
const maxRecentStopLists = 64

// recentStopLists is never modified in place, so a clone of the machine can share it.
type recentStopLists []entryStopList

type entryStopList struct {
	index raft.Index
	list  *chat.StopList
}

// reportStops returns the list for the entry that was just applied, or nil if its response has none. caller is 0 for an
// operator.
func (lists *recentStopLists) reportStops(m *Machine, caller chat.UID, cmd chat.Command) *chat.StopList {
	if m.outcome.Result.Code != chat.OK || !chat.ReportsStops(cmd) {
		return nil
	}
	list := m.chat.Revocations().ReportStops(caller, cmd, &m.outcome)
	*lists = lists.with(m.applied, list)
	return list
}

func (lists recentStopLists) with(index raft.Index, list *chat.StopList) recentStopLists {
	kept := lists[max(0, len(lists)+1-maxRecentStopLists):]
	return append(slices.Clip(kept), entryStopList{index, list})
}

func (lists recentStopLists) find(index raft.Index) *chat.StopList {
	for _, l := range lists {
		if l.index == index {
			return l.list
		}
	}
	return nil
}

// botPaused is the Closing.By of a feed that is closed or refused because its bot is paused. Its client keeps retrying,
// and continues from its cursor once the bot is resumed.
const botPaused = "the bot is paused"

// endPaused closes the feeds of the bots that the entry has paused, before they can receive the entry's events.
func (f *feeds) endPaused(m *Machine, out *Output) {
	for _, e := range m.outcome.Endings {
		if e.Reason != chat.BotPaused {
			continue
		}
		for _, sub := range slices.Clone(f.byDevice[e.Device]) {
			f.close(m, sub, Resume, botPaused, out)
		}
	}
}

// ListBelongings asks for the rooms, bots and other resources that an account would leave behind if it were offboarded
// (see chat.Admin.Belongings). It changes nothing, so it is available at every feature level.
type ListBelongings struct {
	Name string
	// To optionally names the account that would take over (see chat.Admin.CheckHandover).
	To string
	// Event is the event whose effect Belongings.AtRisk shows. Device is the device to sign out for chat.OnSignOut, or
	// zero for all but the caller.
	Event  chat.RevocationEvent
	Device chat.DeviceID
}

func (ListBelongings) price(*Machine) (messages, bytes int) {
	return 0, 2 * maxListItems * listItemBytes
}

func (q ListBelongings) answer(m *Machine, a asking) {
	// Charge the caller's read quota for every account, because the query scans them all.
	m.shares.chargeRead(m, a.fetch.place, time.Duration(m.chat.Len())*costOfName)
	b, code := m.chat.Admin().PreviewOffboarding(a.uid, q.Name, m.clusterNow(m.now))
	if code != chat.OK {
		m.rejectQuery(a.call, code, a.out)
		return
	}
	m.chat.Admin().CheckHandover(b, a.uid, q.To)
	m.chat.Revocations().PreviewStops(b, new(chat.DeviceID(a.call.Device)), q.Event, q.Device, m.clusterNow(m.now))
	m.respondWithList(a, Reply{Belongings: b})
}

// Belongings returns the rooms, bots and other resources that an account would leave behind if it were offboarded. It
// is the operator's version of ListBelongings, and reflects the state after the last Step.
func (m *Machine) Belongings(q ListBelongings) (*chat.Belongings, chat.Code) {
	b, code := m.chat.Admin().PreviewOffboarding(0, q.Name, m.clusterNow(m.now))
	if code == chat.OK {
		m.chat.Admin().CheckHandover(b, 0, q.To)
		m.chat.Revocations().PreviewStops(b, nil, q.Event, q.Device, m.clusterNow(m.now))
	}
	return b, code
}
