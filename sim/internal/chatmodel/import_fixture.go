package chatmodel

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/sim/internal/describe"
)

// Workspace is a generated export from another chat system. Its UIDs are 1-based indexes into People.
type Workspace struct {
	People   []chat.ImportAccount
	Channels []*Channel
}

// Channel is one conversation of a workspace.
type Channel struct {
	Begin    chat.BeginImport
	Messages []ExportedMessage
	Finish   chat.FinishImport
	// Later holds the steps for importing a newer export: amendments, and then at least one message.
	Later []ExportedMessage
}

// ExportedMessage is a message of a channel. An importer may omit its file if the cluster's limits reject it.
type ExportedMessage struct {
	chat.ImportMessage
	FileName, FileBytes string
}

// WithoutFile is appended to the text of a message whose file is omitted.
const WithoutFile = " (no file)"

// DescribeImportDifference describes how a conversation whose import has just finished differs from its channel, or
// returns "".
func (m *Model) DescribeImportDifference(ws *Workspace, ch *Channel, v *Conversation) string {
	if len(v.Messages) != len(ch.Messages) {
		return fmt.Sprintf("it has %d messages, and the export has %d", len(v.Messages), len(ch.Messages))
	}
	person := func(place chat.UID) *Account {
		if place == 0 {
			return nil
		}
		return m.accountForExportID(ws.People[place-1].Source)
	}
	for i, msg := range v.Messages {
		if got, want := m.importedFieldsOf(msg), m.exportedFields(ch, i, person, msg.files != nil); got != want {
			return fmt.Sprintf("message %d differs\n%s", i+1, describe.Mismatch(got, want))
		}
	}
	return ""
}

// importedFields holds the fields of a message that an import must preserve.
type importedFields struct {
	Author, PinnedBy chat.UID
	Date             int64
	Body, Reactions  string
	Notice, Edited   bool
	ReplyTo          uint64
	Placement        chat.Placement
	Replies          int
}

func (m *Model) importedFieldsOf(msg *Message) importedFields {
	shown := msg.At(Now)
	t := msg.activityAt(Now)
	e := importedFields{Author: msg.Author, PinnedBy: t.pinnedBy.uid(), Date: msg.Date, Body: shown.Body, Notice: msg.Notice,
		Edited: shown.Body != "" && shown.Edited != 0, ReplyTo: msg.ReplyTo, Placement: msg.Placement,
		Replies: len(t.replies)}
	for _, r := range t.reactions {
		e.Reactions += fmt.Sprint(r.emoji, r.by.UID, " ")
	}
	return e
}

// exportedFields returns the expected fields of a channel's message i, without the content of erased accounts.
func (m *Model) exportedFields(ch *Channel, i int, person func(chat.UID) *Account, withFile bool) importedFields {
	x := &ch.Messages[i]
	e := importedFields{Author: person(x.Author).uid(), Date: x.Date, Notice: x.Notice, ReplyTo: max(x.Root, x.Quote),
		Placement: x.Placement,
		Replies:   count(ch.Messages, func(other ExportedMessage) bool { return other.Root == x.Seq })}
	if x.Body == "" || person(x.Author).Erased(Now) {
		return e
	}
	e.Body = x.Body
	e.Edited = x.Edited
	e.PinnedBy = person(x.PinnedBy).uid()
	if withFile {
		e.Body += "\n[file: " + x.FileName + "]"
	} else if x.FileName != "" {
		e.Body += WithoutFile
	}
	for _, r := range x.Reactions {
		for _, by := range slices.DeleteFunc(slices.Clone(r.By), func(by chat.UID) bool {
			return person(by).Erased(Now)
		}) {
			e.Reactions += fmt.Sprint(plainEmoji(r.Emoji), person(by).UID, " ")
		}
	}
	return e
}

// uid returns the account's UID, or 0 if a is nil.
func (a *Account) uid() chat.UID {
	if a == nil {
		return 0
	}
	return a.UID
}
