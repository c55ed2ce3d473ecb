package replica

import (
	"slices"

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
	list := m.chat.ReportStops(caller, cmd, &m.outcome)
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
