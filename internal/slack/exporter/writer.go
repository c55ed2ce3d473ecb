// Package exporter writes conversations to a zip file in Slack's export format, for parleyd export and parley
// export. docs/admin/export.md describes the output.
//
// Because the first message of a thread lists its replies, each conversation takes two passes: from the caller into a
// temporary file, and from that file into the zip. Only the zip's central directory and a few numbers per message of
// the current conversation are kept in memory.
package exporter

import (
	"context"
	"io"
	"iter"
	"time"

	"parley/core/chat"
)

// Source supplies the data to export.
type Source struct {
	Cluster       string // cluster ID, from which the Slack IDs are derived
	Conversations []Conversation

	// Account looks up any account that the export refers to. It is never called for UID 0.
	Account func(chat.UID) Account
	// ExistingAccounts lists the accounts that aren't deleted and can therefore be mentioned. They are exported even if nothing
	// refers to them.
	ExistingAccounts []chat.UID
	// Messages yields a conversation's messages in order.
	Messages func(*Conversation) iter.Seq2[Message, error]
	// Fetch writes an attachment's contents, or returns the reason why they are missing. An error aborts the export.
	Fetch func(f chat.File, to io.Writer) (missing string, err error)

	UserGroups []chat.UserGroup
	Emoji      []chat.CustomEmoji
	// Scheduled lists the pending scheduled items of Owner. They are private, so only a personal export includes them.
	Scheduled []chat.Scheduled
	Owner     chat.UID
	// Sections is the sidebar of Owner, and is also private.
	Sections []chat.Section
}

// Account describes a user or bot.
type Account struct {
	Name               string
	Kind               Kind
	DisplayName, Title string
	Email              string // private: set only for the Owner, or at the operator's request
	Admin, Suspended   bool
	Zone               string // an IANA name; may be empty
}

// Conversation is a room, a group DM or a DM.
type Conversation struct {
	ID              chat.ConversationID
	Type            Type
	Name, Topic     string // rooms only; Name is like "#ops"
	Archived        bool
	Members, Owners []chat.UID

	// SharedHistory means that all members of a private room can read its whole history. Otherwise, FirstReadable has
	// the first sequence number that each member can read, as far as that is known.
	SharedHistory bool
	FirstReadable map[chat.UID]uint64
}

// Type is a conversation's visibility, which determines its list file.
type Type uint8

// The types of conversations.
const (
	PublicRoom Type = iota
	PrivateRoom
	Group
	Direct
)

func (t Type) isRoom() bool { return t <= PrivateRoom }

// Message is the current state of a message.
type Message struct {
	Seq     uint64
	Author  chat.UID
	Date    int64
	Text    string // without the lines that name attachments
	Deleted bool   // if set, only the author, date and position are exported
	Notice  bool
	Edited  bool

	Placement chat.Placement
	ReplyTo   uint64 // the thread root, or else the quoted message

	Reactions []Reaction
	Pinned    bool
	PinnedBy  chat.UID
	Files     []chat.File
}

// Reaction is one emoji on a message.
type Reaction struct {
	Emoji string
	By    []chat.UID
	Count int // total, if By is incomplete
}

// MessageOf converts a chat message. The caller must add the reactions and pin.
func MessageOf(m *chat.Message) Message {
	out := Message{Seq: m.Seq, Author: m.Author, Date: m.Date, Text: m.Text(), Deleted: m.Unsent(), Notice: m.Notice,
		Edited:    m.Edited != 0,
		Placement: m.Placement, ReplyTo: m.ReplyTo}
	if m.Files != nil {
		out.Files = m.Files.List
	}
	return out
}

// writer holds the state of one export.
type writer struct {
	Source
	ctx     context.Context
	zip     *zipWriter
	names   *nameTable
	summary Summary

	// spool holds the current conversation's messages, and fileCopy the current attachment.
	spool, fileCopy *tempFile
	lists           [Direct + 1][]channelRecord
}

// Write writes an export to out. It uses two private temporary files in the scratch directory and deletes them before
// returning.
func Write(ctx context.Context, out io.Writer, scratch string, from Source) (_ Summary, err error) {
	w := &writer{Source: from, ctx: ctx, zip: newZipWriter(out), names: newNameTable(&from),
		summary: Summary{Missing: []MissingFile{}}}
	for _, f := range []**tempFile{&w.spool, &w.fileCopy} {
		if *f, err = newTempFile(scratch); err != nil {
			return Summary{}, err
		}
		defer (*f).remove()
	}
	for i := range from.Conversations {
		if err := w.writeConversation(&from.Conversations[i]); err != nil {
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

// listFiles holds the name of the list file for each conversation type.
var listFiles = [Direct + 1]string{"channels.json", "groups.json", "mpims.json", "dms.json"}

// writeLists writes the conversation lists and users.json. It must run last, when all referenced accounts are known.
func (w *writer) writeLists() error {
	for t, list := range w.lists {
		// Like Slack's export of public channels, omit empty lists other than channels.json.
		if len(list) == 0 && Type(t) != PublicRoom {
			continue
		}
		if err := writeList(w.zip, listFiles[t], list); err != nil {
			return err
		}
	}
	users := w.names.userRecords()
	w.summary.Accounts = len(users)
	if w.names.referenced[0] {
		w.summary.Accounts--
	}
	return writeList(w.zip, "users.json", users)
}

func writeList[T any](a *zipWriter, name string, list []T) error {
	err := a.beginList(name, time.Now())
	for i := 0; i < len(list) && err == nil; i++ {
		err = a.add(&list[i])
	}
	return err
}
