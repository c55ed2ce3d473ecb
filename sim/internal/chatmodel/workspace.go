package chatmodel

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/sim/internal/describe"
)

// Workspace is a made-up export of another chat. Its uids are places in People, from 1 on.
type Workspace struct {
	People   []chat.ImportAccount
	Channels []*Channel
}

// Channel is one conversation of a workspace.
type Channel struct {
	Begin    chat.BeginImport
	Messages []Exported
	Finish   chat.FinishImport
	Later    []Exported // the steps that a later export needs: amendments, and then at least one message
}

// Exported is a message of a channel. An importer may leave out its file, if the cluster's limits refuse that.
type Exported struct {
	chat.ImportMessage
	FileName, FileBytes string
}

// WithoutFile ends the text of a message whose file is left out.
const WithoutFile = " (no file)"

// Difference says how the conversation that the newest entry has finished differs from its channel, or nothing.
func (m *Model) Difference(ws *Workspace, ch *Channel, v *Conversation) string {
	if len(v.Messages) != len(ch.Messages) {
		return fmt.Sprintf("it has %d messages, and the export has %d", len(v.Messages), len(ch.Messages))
	}
	person := func(place chat.UID) *Account {
		if place == 0 {
			return nil
		}
		return m.importedAs(ws.People[place-1].Source)
	}
	for i, msg := range v.Messages {
		if got, want := m.essenceOf(msg), m.essenceOfExported(ch, i, person, msg.files != nil); got != want {
			return fmt.Sprintf("message %d differs\n%s", i+1, describe.Mismatch(got, want))
		}
	}
	return ""
}

// essence is what an import keeps of a message.
type essence struct {
	Author, PinnedBy chat.UID
	Date             int64
	Body, Reactions  string
	Notice, Edited   bool
	ReplyTo          uint64
	Placement        chat.Placement
	Replies          int
}

func (m *Model) essenceOf(msg *Message) essence {
	shown := msg.At(Now)
	t := msg.activityAt(Now)
	e := essence{Author: msg.Author, PinnedBy: t.pinnedBy.uid(), Date: msg.Date, Body: shown.Body, Notice: msg.Notice,
		Edited: shown.Body != "" && shown.Edited != 0, ReplyTo: msg.ReplyTo, Placement: msg.Placement,
		Replies: len(t.replies)}
	for _, r := range t.reactions {
		e.Reactions += fmt.Sprint(r.emoji, r.by.UID, " ")
	}
	return e
}

// essenceOfExported leaves out what has gone with an erased account.
func (m *Model) essenceOfExported(ch *Channel, i int, person func(chat.UID) *Account, withFile bool) essence {
	x := &ch.Messages[i]
	e := essence{Author: person(x.Author).uid(), Date: x.Date, Notice: x.Notice, ReplyTo: max(x.Root, x.Quote),
		Placement: x.Placement,
		Replies:   count(ch.Messages, func(other Exported) bool { return other.Root == x.Seq })}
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

// uid is 0 for no account.
func (a *Account) uid() chat.UID {
	if a == nil {
		return 0
	}
	return a.UID
}
