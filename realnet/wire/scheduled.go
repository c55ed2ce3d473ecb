package wire

import (
	"errors"
	"math"

	"parley/core/chat"
	"parley/core/replica"
)

// scheduledCodecs encode, decode and validate the calls for scheduled messages, reminders and status expiries. Unknown
// kinds, placements and operations are left for Apply to reject.
var scheduledCodecs = []*callCodec{
	newCallCodec(
		func(c chat.Schedule) *Call_Schedule {
			return &Call_Schedule{&Schedule{
				Kind: ScheduledKind(c.Kind), Due: c.Due, Repeat: encodeRepeat(c.Repeat), To: c.To,
				ToUid: uint64(c.ToUID),
				Body:  []byte(c.Body), ReplyTo: c.ReplyTo, Placement: Placement(c.Placement),
				Files: convertNumbers[uint64](c.Files.List()),
				About: encodeOptionalWhere(c.About), AboutSeq: c.AboutSeq,
			}}
		},
		func(w *Call) (chat.Schedule, error) {
			m := w.GetSchedule()
			return chat.Schedule{
				Kind: chat.ScheduledKind(enumByte(m.GetKind())), Due: m.GetDue(), Repeat: decodeRepeat(m.GetRepeat()),
				To: NormalizeRoomName(m.GetTo()), ToUID: chat.UID(m.GetToUid()), Body: string(m.GetBody()),
				ReplyTo:   m.GetReplyTo(),
				Placement: chat.Placement(enumByte(m.GetPlacement())),
				Files:     chat.FileIDsOf(convertNumbers[chat.FileID](m.GetFiles())...),
				About:     decodeWhere(m.GetAbout()), AboutSeq: m.GetAboutSeq(),
			}, nil
		},
		func(c chat.Schedule) error {
			return errors.Join(checkScheduled(c.Body, c.Files, c.Repeat), text("recipient", c.To),
				text("conversation", c.About.Name))
		},
	),
	newCallCodec(
		func(c chat.ChangeScheduled) *Call_ChangeScheduled {
			return &Call_ChangeScheduled{&ChangeScheduled{
				Id: uint64(c.ID), Parts: uint32(c.Parts), Body: []byte(c.Body), Files: convertNumbers[uint64](c.Files.List()),
				Due: c.Due, Repeat: encodeRepeat(c.Repeat),
			}}
		},
		func(w *Call) (chat.ChangeScheduled, error) {
			m := w.GetChangeScheduled()
			return chat.ChangeScheduled{
				ID: chat.ScheduledID(m.GetId()), Parts: chat.ScheduledParts(enumByte(m.GetParts())),
				Body:  string(m.GetBody()),
				Files: chat.FileIDsOf(convertNumbers[chat.FileID](m.GetFiles())...), Due: m.GetDue(),
				Repeat: decodeRepeat(m.GetRepeat()),
			}, nil
		},
		func(c chat.ChangeScheduled) error { return checkScheduled(c.Body, c.Files, c.Repeat) },
	),
	newCallCodec(
		func(c chat.ManageScheduled) *Call_ManageScheduled {
			return &Call_ManageScheduled{&ManageScheduled{Id: uint64(c.ID), Op: ScheduledOp(c.Op), Due: c.Due}}
		},
		func(w *Call) (chat.ManageScheduled, error) {
			m := w.GetManageScheduled()
			return chat.ManageScheduled{ID: chat.ScheduledID(m.GetId()), Op: chat.ScheduledOp(enumByte(m.GetOp())),
				Due: m.GetDue()}, nil
		},
		noTextToCheck[chat.ManageScheduled],
	),
	newCallCodec(
		func(c chat.HoldScheduled) *Call_HoldScheduled {
			return &Call_HoldScheduled{&HoldScheduled{Name: c.Name}}
		},
		func(w *Call) (chat.HoldScheduled, error) {
			return chat.HoldScheduled{Name: w.GetHoldScheduled().GetName()}, nil
		},
		func(c chat.HoldScheduled) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(q replica.ListScheduled) *Call_ListScheduled {
			return &Call_ListScheduled{&ListScheduled{After: uint64(q.After), Limit: encodeLimit(q.Limit)}}
		},
		func(w *Call) (replica.ListScheduled, error) {
			m := w.GetListScheduled()
			return replica.ListScheduled{After: chat.ScheduledID(m.GetAfter()), Limit: limit(m.GetLimit())}, nil
		},
		noTextToCheck[replica.ListScheduled],
	),
	newCallCodec(
		func(c chat.ManageReminder) *Call_ManageReminder {
			return &Call_ManageReminder{&ManageReminder{Id: uint64(c.ID), Op: ReminderOp(c.Op), Room: c.Room,
				Due: c.Due, Body: []byte(c.Body)}}
		},
		func(w *Call) (chat.ManageReminder, error) {
			m := w.GetManageReminder()
			return chat.ManageReminder{ID: chat.ScheduledID(m.GetId()), Op: chat.ReminderOp(enumByte(m.GetOp())),
				Room: NormalizeRoomName(m.GetRoom()), Due: m.GetDue(), Body: string(m.GetBody())}, nil
		},
		func(c chat.ManageReminder) error {
			return errors.Join(text("room", c.Room), checkScheduled(c.Body, "", chat.Repeat{}))
		},
	),
	newCallCodec(
		func(q replica.ListRoomReminders) *Call_ListRoomReminders {
			return &Call_ListRoomReminders{&ListRoomReminders{Room: encodeOptionalWhere(q.Room), After: uint64(q.After),
				Limit: encodeLimit(q.Limit)}}
		},
		func(w *Call) (replica.ListRoomReminders, error) {
			m := w.GetListRoomReminders()
			return replica.ListRoomReminders{Room: decodeWhere(m.GetRoom()), After: chat.ScheduledID(m.GetAfter()),
				Limit: limit(m.GetLimit())}, nil
		},
		func(q replica.ListRoomReminders) error { return text("room", q.Room.Name) },
	),
}

func checkScheduled(body string, files chat.FileIDs, repeat chat.Repeat) error {
	return errors.Join(
		atMost("bytes of the body", len(body), MaxBody), atMost("bytes of the list of files", len(files), MaxText),
		text("zone", repeat.Zone),
	)
}

func encodeOptionalWhere(w chat.Where) *Where {
	if w == (chat.Where{}) {
		return nil
	}
	return encodeWhere(w)
}

// encodeRepeat encodes a recurrence. Out-of-range numbers are clamped to values that are still invalid.
func encodeRepeat(r chat.Repeat) *Repeat {
	if r == (chat.Repeat{}) {
		return nil
	}
	number := func(n int) uint32 { return uint32(min(uint(n), math.MaxInt32)) }
	return &Repeat{Zone: r.Zone, Minute: number(r.Minute), Days: uint32(r.Days), MonthDay: number(r.MonthDay),
		Interval: uint32(r.Interval), Phase: uint32(r.Phase)}
}

func decodeRepeat(w *Repeat) chat.Repeat {
	number := func(n uint32) int { return int(min(n, math.MaxInt32)) }
	return chat.Repeat{
		Zone: w.GetZone(), Minute: number(w.GetMinute()), Days: chat.Weekdays(enumByte(w.GetDays())),
		MonthDay: number(w.GetMonthDay()), Interval: enumByte(w.GetInterval()), Phase: enumByte(w.GetPhase()),
	}
}

func encodeScheduledList(l *replica.ScheduledList) *ScheduledList {
	if l == nil {
		return nil
	}
	w := &ScheduledList{More: l.More}
	for i := range l.List {
		s := &l.List[i]
		w.List = append(w.List, &Scheduled{
			Id: uint64(s.ID), Kind: ScheduledKind(s.Kind), State: ScheduledState(s.State), Due: s.Due,
			Repeat:  encodeRepeat(s.Repeat),
			Created: s.Created, To: s.To, ToUid: uint64(s.ToUID), Body: []byte(s.Body), ReplyTo: s.ReplyTo,
			Placement: Placement(s.Placement), Files: encodeAttachments(s.Files), About: encodeOptionalWhere(s.About),
			AboutSeq: s.AboutSeq,
			Cause:    string(s.Cause), Label: s.Label, LastDue: s.LastDue, SentIn: uint64(s.SentIn), SentSeq: s.SentSeq,
			Author: s.Author,
		})
	}
	return w
}

func decodeScheduledList(w *ScheduledList) (*replica.ScheduledList, error) {
	list, err := decodeEach("scheduled messages", w.GetList(), decodeScheduled)
	return &replica.ScheduledList{List: list, More: w.GetMore()}, err
}

func decodeScheduled(w *Scheduled) (chat.Scheduled, error) {
	files, badFiles := decodeAttachments(w.GetFiles())
	s := chat.Scheduled{
		ID: chat.ScheduledID(w.GetId()), Kind: chat.ScheduledKind(enumByte(w.GetKind())),
		State: chat.ScheduledState(enumByte(w.GetState())),
		Due:   w.GetDue(), Repeat: decodeRepeat(w.GetRepeat()), Created: w.GetCreated(), To: w.GetTo(),
		ToUID: chat.UID(w.GetToUid()),
		Body:  string(w.GetBody()), ReplyTo: w.GetReplyTo(),
		Placement: chat.Placement(enumByte(w.GetPlacement())), Files: files,
		About: decodeWhere(w.GetAbout()), AboutSeq: w.GetAboutSeq(), Cause: chat.Code(w.GetCause()),
		Label:   w.GetLabel(),
		LastDue: w.GetLastDue(), SentIn: chat.ConversationID(w.GetSentIn()), SentSeq: w.GetSentSeq(),
		Author: w.GetAuthor(),
	}
	badTexts := texts("names", []string{s.To, s.About.Name, s.Label, s.Author})
	return s, errors.Join(badFiles, badTexts, checkScheduled(s.Body, "", s.Repeat), code(w.GetCause()))
}

func encodeLeftReminders(list []chat.LeftReminder) (w []*LeftReminder) {
	for _, r := range list {
		w = append(w, &LeftReminder{Id: uint64(r.ID), Room: r.Room})
	}
	return w
}

func decodeLeftReminder(w *LeftReminder) (chat.LeftReminder, error) {
	return chat.LeftReminder{ID: chat.ScheduledID(w.GetId()), Room: w.GetRoom()}, text("room", w.GetRoom())
}
