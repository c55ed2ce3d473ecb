// Package slackexport writes conversations to a zip file in Slack's export format, for parleyd export and parley
// export. docs/reference/import.md describes the output.
//
// Because the first message of a thread lists its replies, each conversation takes two passes: from the caller into a
// temporary file, and from that file into the zip. Only the zip's central directory and a few numbers per message of
// the current conversation are kept in memory.
package slackexport

import (
	"context"
	"io"
	"iter"
	"time"

	"parley/core/chat"
)

// Source is what is exported.
type Source struct {
	Cluster       string // its id, from which the export's ids are made
	Conversations []Conversation

	// Account describes one that is named anywhere. It is not asked for the uid 0.
	Account func(chat.UID) Account
	// Living are the accounts that a text can mention. They are listed even if nothing names them.
	Living []chat.UID
	// Messages yields those of a conversation, in order.
	Messages func(*Conversation) iter.Seq2[Message, error]
	// Fetch writes the bytes of a file, or says why they are missing. An error ends the export.
	Fetch func(f chat.File, to io.Writer) (missing string, err error)

	UserGroups []chat.UserGroup
	Emoji      []chat.CustomEmoji
	// Scheduled is what waits for the account Owner. It is private, so only a person's own export has it.
	Scheduled []chat.Scheduled
	Owner     chat.UID
	// Sections is the sidebar of Owner, and is also private.
	Sections []chat.Section
}

// Account is a person or a program.
type Account struct {
	Name               string
	Kind               Kind
	DisplayName, Title string
	Email              string // private: set only for the Owner, or at the operator's request
	Admin, Suspended   bool
}

// Conversation is a room, a group or a direct conversation.
type Conversation struct {
	ID              chat.ConversationID
	Type            Type
	Name, Topic     string // of a room: "#ops"
	Archived        bool
	Members, Owners []chat.UID
}

// Type says who may read a conversation, and so in which list it stands.
type Type uint8

// The types of conversations.
const (
	PublicRoom Type = iota
	PrivateRoom
	Group
	Direct
)

func (t Type) isRoom() bool { return t <= PrivateRoom }

// Message is a message as it is now.
type Message struct {
	Seq     uint64
	Author  chat.UID
	Date    int64
	Text    string // without the lines that name its files
	Deleted bool   // it has lost its text. Then only its author, date and place are written
	Notice  bool
	Edited  bool

	Placement chat.Placement
	ReplyTo   uint64 // the thread's root, or else what it quotes

	Reactions []Reaction
	Pinned    bool
	PinnedBy  chat.UID
	Files     []chat.File
}

// Reaction is one emoji on a message.
type Reaction struct {
	Emoji string
	By    []chat.UID
	Count int // if not all who gave it are known
}

// MessageOf gives a stored or received message, without its reactions and its pin.
func MessageOf(m *chat.Message) Message {
	out := Message{Seq: m.Seq, Author: m.Author, Date: m.Date, Text: m.Text(), Deleted: m.Unsent(), Notice: m.Notice,
		Edited:    m.Edited != 0,
		Placement: m.Placement, ReplyTo: m.ReplyTo}
	if m.Files != nil {
		out.Files = m.Files.List
	}
	return out
}

// writer is one export under way.
type writer struct {
	Source
	ctx     context.Context
	zip     *archive
	names   *names
	summary Summary

	spool, fileCopy *tempFile // the messages of the present conversation, and the bytes of the present file
	lists           [Direct + 1][]channelRecord
}

// Write writes an export to out. Its two temporary files are in the directory scratch, private, and gone
// when it returns.
func Write(ctx context.Context, out io.Writer, scratch string, from Source) (_ Summary, err error) {
	w := &writer{Source: from, ctx: ctx, zip: newArchive(out), names: newNames(&from),
		summary: Summary{Missing: []MissingFile{}}}
	for _, f := range []**tempFile{&w.spool, &w.fileCopy} {
		if *f, err = newTempFile(scratch); err != nil {
			return Summary{}, err
		}
		defer (*f).remove()
	}
	for i := range from.Conversations {
		if err := w.conversation(&from.Conversations[i]); err != nil {
			return Summary{}, err
		}
	}
	for _, write := range []func() error{
		w.writeScheduled, w.writeSections, w.writeEmoji, w.writeUserGroups, w.writeLists,
	} {
		if err := write(); err != nil {
			return Summary{}, err
		}
	}
	return w.summary, w.zip.close()
}

// listFiles are the lists of conversations, by type.
var listFiles = [Direct + 1]string{"channels.json", "groups.json", "mpims.json", "dms.json"}

// writeLists comes last, because only then it is known which deleted accounts are named.
func (w *writer) writeLists() error {
	for t, list := range w.lists {
		if len(list) == 0 && Type(t) != PublicRoom { // as in Slack's export of public channels
			continue
		}
		if err := writeList(w.zip, listFiles[t], list); err != nil {
			return err
		}
	}
	users := w.names.userRecords()
	w.summary.Accounts = len(users)
	if w.names.named[0] {
		w.summary.Accounts--
	}
	return writeList(w.zip, "users.json", users)
}

func writeList[T any](a *archive, name string, list []T) error {
	err := a.beginList(name, time.Now())
	for i := 0; i < len(list) && err == nil; i++ {
		err = a.add(&list[i])
	}
	return err
}
