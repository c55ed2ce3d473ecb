package wire

import (
	"errors"
	"math"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
)

// This file encodes and decodes erasure, moderation and retention. The encoders of lists and previews return nil for a
// nil argument.

// erasureCodecs encode, decode and validate the commands and queries for erasure, moderation and retention.
var erasureCodecs = []*callCodec{
	newCallCodec(
		func(c chat.RemoveMessage) *Call_RemoveMessage {
			return &Call_RemoveMessage{&RemoveMessage{In: encodeWhere(c.In), Seq: c.Seq}}
		},
		func(w *Call) (chat.RemoveMessage, error) {
			m := w.GetRemoveMessage()
			return chat.RemoveMessage{In: decodeWhere(m.GetIn()), Seq: m.GetSeq()}, nil
		},
		func(c chat.RemoveMessage) error { return text("conversation", c.In.Name) },
	),
	newCallCodec(
		func(c chat.ReportMessage) *Call_ReportMessage {
			return &Call_ReportMessage{&ReportMessage{In: encodeWhere(c.In), Seq: c.Seq, Reason: c.Reason}}
		},
		func(w *Call) (chat.ReportMessage, error) {
			m := w.GetReportMessage()
			return chat.ReportMessage{In: decodeWhere(m.GetIn()), Seq: m.GetSeq(), Reason: m.GetReason()}, nil
		},
		func(c chat.ReportMessage) error {
			return errors.Join(text("conversation", c.In.Name), longText("reason", c.Reason))
		},
	),
	newCallCodec(
		func(c chat.DismissReport) *Call_DismissReport {
			return &Call_DismissReport{&DismissReport{In: encodeWhere(c.In), Seq: c.Seq}}
		},
		func(w *Call) (chat.DismissReport, error) {
			m := w.GetDismissReport()
			return chat.DismissReport{In: decodeWhere(m.GetIn()), Seq: m.GetSeq()}, nil
		},
		func(c chat.DismissReport) error { return text("conversation", c.In.Name) },
	),
	newCallCodec(
		func(c chat.DeleteRoom) *Call_DeleteRoom {
			return &Call_DeleteRoom{&DeleteRoom{Room: uint64(c.Room), Name: c.Name}}
		},
		func(w *Call) (chat.DeleteRoom, error) {
			m := w.GetDeleteRoom()
			return chat.DeleteRoom{Room: chat.ConversationID(m.GetRoom()), Name: NormalizeRoomName(m.GetName())}, nil
		},
		func(c chat.DeleteRoom) error { return text("room", c.Name) },
	),
	newCallCodec(
		func(c chat.EraseUser) *Call_EraseUser {
			return &Call_EraseUser{&EraseUser{Name: c.Name, Uid: uint64(c.UID)}}
		},
		func(w *Call) (chat.EraseUser, error) {
			m := w.GetEraseUser()
			return chat.EraseUser{Name: m.GetName(), UID: chat.UID(m.GetUid())}, nil
		},
		func(c chat.EraseUser) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.ReleaseName) *Call_ReleaseName { return &Call_ReleaseName{&ReleaseName{Name: c.Name}} },
		func(w *Call) (chat.ReleaseName, error) {
			return chat.ReleaseName{Name: w.GetReleaseName().GetName()}, nil
		},
		func(c chat.ReleaseName) error { return text("name", c.Name) },
	),
	newCallCodec(
		func(c chat.SetRetention) *Call_SetRetention {
			return &Call_SetRetention{&SetRetention{Cluster: c.Cluster, Room: uint64(c.Room), Seconds: c.Seconds}}
		},
		func(w *Call) (chat.SetRetention, error) {
			m := w.GetSetRetention()
			return chat.SetRetention{Cluster: m.GetCluster(), Room: chat.ConversationID(m.GetRoom()),
				Seconds: m.GetSeconds()}, nil
		},
		noTextToCheck[chat.SetRetention],
	),
	newCallCodec(
		func(q replica.ListErased) *Call_ListErased {
			return &Call_ListErased{&ListErased{After: uint64(q.After)}}
		},
		func(w *Call) (replica.ListErased, error) {
			return replica.ListErased{After: raft.Index(w.GetListErased().GetAfter())}, nil
		},
		noTextToCheck[replica.ListErased],
	),
	newCallCodec(
		func(q replica.PreviewErasure) *Call_PreviewErasure {
			return &Call_PreviewErasure{EncodePreviewErasure(q)}
		},
		func(w *Call) (replica.PreviewErasure, error) { return DecodePreviewErasure(w.GetPreviewErasure()), nil },
		func(q replica.PreviewErasure) error {
			if !q.Kind.IsValid() {
				return unknown("preview of an erasure: kind %d is not known", q.Kind)
			}
			return text("name", q.Name)
		},
	),
	newCallCodec(
		func(q replica.ListReports) *Call_ListReports { return &Call_ListReports{&ListReports{After: q.After}} },
		func(w *Call) (replica.ListReports, error) {
			return replica.ListReports{After: w.GetListReports().GetAfter()}, nil
		},
		noTextToCheck[replica.ListReports],
	),
	newCallCodec(
		func(q replica.ListActions) *Call_ListActions {
			return &Call_ListActions{&ListActions{Before: q.Before, Limit: encodeLimit(q.Limit)}}
		},
		func(w *Call) (replica.ListActions, error) {
			m := w.GetListActions()
			return replica.ListActions{Before: m.GetBefore(), Limit: limit(m.GetLimit())}, nil
		},
		noTextToCheck[replica.ListActions],
	),
}

// EncodePreviewErasure converts a PreviewErasure query from a client or an operator to its wire form.
func EncodePreviewErasure(q replica.PreviewErasure) *PreviewErasure {
	return &PreviewErasure{Kind: PreviewKind(q.Kind), Name: q.Name, Seconds: q.Seconds, Deleted: q.Deleted,
		DateMs: q.DateMs, Pins: q.Pins}
}

// DecodePreviewErasure decodes a PreviewErasure query without validating it. Use Check for that.
func DecodePreviewErasure(w *PreviewErasure) replica.PreviewErasure {
	return replica.PreviewErasure{
		Kind: replica.PreviewKind(enumByte(w.GetKind())), Name: NormalizeRoomName(w.GetName()), Seconds: w.GetSeconds(),
		Deleted: w.GetDeleted(),
		DateMs:  w.GetDateMs(), Pins: w.GetPins(),
	}
}

func encodeErased(l *replica.ErasedList) *ErasedList {
	if l == nil {
		return nil
	}
	w := &ErasedList{Rooms: convertNumbers[uint64](l.Rooms), Accounts: convertNumbers[uint64](l.Accounts),
		RetentionSec: l.RetentionSec, UnsendAlways: l.UnsendAlways}
	for _, span := range l.Conversations {
		w.Conversations = append(w.Conversations,
			&ErasedSpan{Conversation: uint64(span.Conversation), Through: span.Through})
	}
	return w
}

// decodeErased decodes the list of erased data. It accepts more than MaxPage elements, because the list isn't paginated
// and a device that rejected it would keep its cached copies.
func decodeErased(w *ErasedList) *replica.ErasedList {
	l := &replica.ErasedList{RetentionSec: w.GetRetentionSec(), UnsendAlways: w.GetUnsendAlways()}
	l.Rooms = convertNumbers[chat.ConversationID](w.GetRooms())
	l.Accounts = convertNumbers[chat.UID](w.GetAccounts())
	for _, span := range w.GetConversations() {
		l.Conversations = append(l.Conversations,
			chat.ErasedSpan{Conversation: chat.ConversationID(span.GetConversation()), Through: span.GetThrough()})
	}
	return l
}

func encodePreview(p *chat.Preview) *ErasurePreview {
	if p == nil {
		return nil
	}
	return &ErasurePreview{
		Room: uint64(p.Room), Uid: uint64(p.UID), Name: p.Name, Deleted: p.Deleted, Messages: p.Messages,
		Conversations: p.Conversations,
		Files:         &FileCount{Files: p.Files.Files, Bytes: p.Files.Bytes}, Seconds: p.Seconds, ByDate: p.ByDate,
		Imported: p.Imported,
		Pins:     p.Pins,
	}
}

func decodePreview(w *ErasurePreview) (*chat.Preview, error) {
	return &chat.Preview{
		Room: chat.ConversationID(w.GetRoom()), UID: chat.UID(w.GetUid()), Name: w.GetName(), Deleted: w.GetDeleted(),
		Messages: w.GetMessages(), Conversations: w.GetConversations(),
		Files: chat.FileCount{Files: w.GetFiles().GetFiles(), Bytes: w.GetFiles().GetBytes()}, Seconds: w.GetSeconds(),
		ByDate: w.GetByDate(), Imported: w.GetImported(), Pins: w.GetPins(),
	}, text("name", w.GetName())
}

func encodeReports(l *replica.ReportList) *ReportList {
	if l == nil {
		return nil
	}
	w := &ReportList{Next: l.Next, Open: uint32(l.Open)}
	for i := range l.Reports {
		r := &l.Reports[i]
		w.Reports = append(w.Reports,
			&Report{Hit: encodeHit(&r.Hit), Id: r.ID, By: r.By, Date: r.Date, Reason: r.Reason, ReportedText: r.ReportedText})
	}
	return w
}

func decodeReports(w *ReportList) (*replica.ReportList, error) {
	list, err := decodeEach("reports", w.GetReports(), func(m *Report) (replica.Report, error) {
		hit, err := decodeHit(m.GetHit())
		r := replica.Report{Hit: hit, ID: m.GetId(), By: m.GetBy(), Date: m.GetDate(), Reason: m.GetReason(),
			ReportedText: m.GetReportedText()}
		return r, errors.Join(err, text("reporter", r.By), longText("reason", r.Reason),
			longText("reported text", r.ReportedText))
	})
	return &replica.ReportList{Reports: list, Next: w.GetNext(), Open: int(min(w.GetOpen(), math.MaxInt32))}, err
}

func encodeActions(l *replica.ActionList) *ActionList {
	if l == nil {
		return nil
	}
	w := &ActionList{Next: l.Next}
	for _, a := range l.Actions {
		w.Actions = append(w.Actions, &Action{Index: a.Index, Date: a.Date, By: a.By, Kind: a.Kind, Text: a.Text})
	}
	return w
}

func decodeActions(w *ActionList) (*replica.ActionList, error) {
	list, err := decodeEach("actions", w.GetActions(), func(m *Action) (chat.Action, error) {
		a := chat.Action{Index: m.GetIndex(), Date: m.GetDate(), By: m.GetBy(), Kind: m.GetKind(), Text: m.GetText()}
		return a, errors.Join(text("name", a.By), text("kind of action", a.Kind), longText("action", a.Text))
	})
	return &replica.ActionList{Actions: list, Next: w.GetNext()}, err
}

// EncodeErasureStatus converts a server's erasure progress to its wire form.
func EncodeErasureStatus(s *replica.ErasureStatus) *ErasureStatus {
	return &ErasureStatus{
		Last: uint64(s.Last), Purged: uint64(s.Purged), WaitingMs: s.Waiting.Milliseconds(), Why: s.Why,
		ToDelete: s.ToDelete, Blanking: s.Blanking, RetentionSec: s.RetentionSec, Reports: uint32(s.Reports),
		SweepingMs: s.Sweeping.Milliseconds(), Files: int64(s.Files),
	}
}
