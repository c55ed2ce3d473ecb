package chatmodel

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// This file checks that the log records no more than devices have acknowledged, and eventually records all of it.

// Acknowledgements holds what each device has acknowledged to any server. It survives a restore from backup.
type Acknowledgements map[chat.DeviceID]*ackState

type ackState struct {
	cursor uint64
	marks  []chat.Mark
}

func (all Acknowledgements) of(id chat.DeviceID) *ackState {
	if all[id] == nil {
		all[id] = &ackState{}
	}
	return all[id]
}

func (a *ackState) add(cursor uint64, marks []chat.Mark) {
	a.cursor = max(a.cursor, cursor)
	for _, mark := range marks {
		if i := slices.IndexFunc(a.marks, func(had chat.Mark) bool {
			return had.Conversation == mark.Conversation
		}); i >= 0 {
			a.marks[i].Seq = max(a.marks[i].Seq, mark.Seq)
		} else {
			a.marks = append(a.marks, mark)
		}
	}
}

// Exceeded describes how an acknowledgement in the log exceeds what the device really acknowledged. It returns "" if it
// doesn't.
func (all Acknowledgements) Exceeded(item *chat.HeardItem) string {
	acked := all.of(item.Device)
	if item.Cursor > acked.cursor {
		return fmt.Sprintf("its feed up to event %d, but it acknowledged only up to %d of the events that it was sent",
			item.Cursor, acked.cursor)
	}
	for _, mark := range item.Marks {
		if !slices.ContainsFunc(acked.marks, func(m chat.Mark) bool {
			return m.Conversation == mark.Conversation && m.Seq >= mark.Seq
		}) {
			return fmt.Sprintf("conversation %d up to message %d, which it never acknowledged",
				mark.Conversation, mark.Seq)
		}
	}
	return ""
}

// recordAck records a device's acknowledgement of feed events and messages. A server must ignore acknowledgements of
// events that it has not sent. It is required to log a delivery position only for a direct conversation that it knows
// the account may read.
func (s *Server) recordAck(in *replica.Ack) {
	f := s.feed(in.Conn, in.Sub, true)
	if f == nil {
		return
	}
	s.acks.of(f.device.ID).add(min(in.N, f.lastPushed), in.Marks)
	f.acked.add(min(in.N, f.lastPushed), nil)
	for _, mark := range in.Marks {
		if v := s.model.Conversation(mark.Conversation); v.readableBy(f.device.Account, s.appliedBefore) && v.IsDirect() {
			f.acked.add(0, []chat.Mark{{Conversation: v.ID, Seq: min(mark.Seq, v.lastAt(s.appliedBefore))}})
		}
	}
}

// feedWindow is a lower bound on a server's send window: it must keep pushing while fewer events are unacknowledged.
const feedWindow = 32

// PendingWork describes work that the server has yet to do for a feed, or returns "" if there is none.
func (s *Server) PendingWork() string {
	m := s.model
	for _, f := range s.feeds {
		owes := func(format string, args ...any) string {
			return fmt.Sprintf("%s %s\n  device:   %s",
				s.name, fmt.Sprintf(format, args...), m.deviceText(chat.DeviceID(f.Device)))
		}
		if f.device == nil {
			return owes("has neither accepted nor rejected a feed")
		}
		a := f.device.Account
		if next := m.Event(a.UID, f.lastPushed+1); next != nil && f.lastPushed < max(f.acked.cursor, f.After)+feedWindow {
			return owes("has not pushed %s\n  entry:    %s", m.eventText(next), m.entryText(next.Index))
		}
		if cursor := m.cursorOf(f.device, Now); cursor < f.acked.cursor {
			return owes("received a device's acknowledgement of event %d, but the log has its cursor at %d",
				f.acked.cursor, cursor)
		}
		for _, mark := range f.acked.marks {
			if delivered := m.Conversation(mark.Conversation).Member(a, Now).delivered; delivered < mark.Seq {
				return owes("received a device's acknowledgement of message %d of %s, but the log has only %d",
					mark.Seq, m.conversationText(mark.Conversation), delivered)
			}
		}
	}
	return ""
}
