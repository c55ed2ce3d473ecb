//go:build linux

package storm

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/client"
)

// ledger records each acknowledged message, edit and deletion with its position in the log. It is the reference for
// the derived copies, and shares no code with them. The zero value is empty.
type ledger struct {
	mu      sync.Mutex
	pending map[uint64]chat.Command // by Observation.Op
	history
}

// history is what was acknowledged. It continues across a restore, which loses none of it: see disaster.
type history struct {
	highest uint64 // the highest position of an acknowledged command
	entries map[messageKey]*entry

	expiring     map[chat.ConversationID]bool   // they have a retention period
	deletedRooms map[chat.ConversationID]uint64 // with the position of the deletion
	erasedUsers  map[string]uint64              // likewise
}

// entry is a message with all its texts.
type entry struct {
	author            string
	hasFile, inThread bool
	texts             map[uint64]string // by position; "": the message was deleted there
}

// observer returns a client.Config.Record that updates the ledger and then calls next, which may be nil.
func (l *ledger) observer(name string, next func(client.Observation)) func(client.Observation) {
	return func(o client.Observation) {
		l.observe(name, &o)
		if next != nil {
			next(o)
		}
	}
}

func (l *ledger) observe(name string, o *client.Observation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending == nil {
		l.pending = map[uint64]chat.Command{}
		l.history = history{entries: map[messageKey]*entry{}, expiring: map[chat.ConversationID]bool{},
			deletedRooms: map[chat.ConversationID]uint64{}, erasedUsers: map[string]uint64{}}
	}
	switch o.Kind {
	case client.Called:
		l.pending[o.Op] = o.Command
	case client.Answered:
		command := l.pending[o.Op]
		isApplied := command != nil && o.Reply.Class == session.Applied && o.Reply.Code == ""
		if isApplied {
			l.apply(name, command, &o.Reply)
		}
		delete(l.pending, o.Op)
	case client.Failed, client.Unsettled:
		delete(l.pending, o.Op)
	case client.Pushed: // a webhook's response doesn't say where its message is
		m := o.Push.Message
		isPost := m != nil && m.Program && m.Edited == 0 && strings.HasPrefix(m.Body, "post")
		if isPost {
			l.entryAt(messageKey{m.Conversation, m.Seq}).texts[m.Index] = gist(m.Body)
		}
	}
}

func (h *history) apply(name string, command chat.Command, r *replica.Reply) {
	position := uint64(r.Pos.Index)
	h.highest = max(h.highest, position)
	at := messageKey{r.Result.Conversation, r.Result.Seq}
	switch c := command.(type) {
	case chat.Send:
		e := h.entryAt(at)
		e.author = name
		e.hasFile = c.Files != ""
		e.texts[position] = gist(c.Body)
		if c.Placement != chat.InConversation {
			e.inThread = true
			h.entryAt(messageKey{at.in, c.ReplyTo}).inThread = true
		}
	case chat.Edit:
		h.entryAt(at).texts[position] = gist(c.Body)
	case chat.Unsend, chat.RemoveMessage:
		h.entryAt(at).texts[position] = ""
	case chat.SetRetention:
		h.expiring[c.Room] = true
	case chat.DeleteRoom:
		h.deletedRooms[c.Room] = position
	case chat.EraseUser:
		h.erasedUsers[c.Name] = position
	}
}

func (h *history) entryAt(at messageKey) *entry {
	if h.entries[at] == nil {
		h.entries[at] = &entry{texts: map[uint64]string{}}
	}
	return h.entries[at]
}

// acknowledged returns the position that a copy must reach if it is started now.
func (l *ledger) acknowledged() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.highest
}

// gist returns the unique part of a text. It omits the lines that name files and a leading mention, which an export
// rewrites.
func gist(body string) string {
	line, _, _ := strings.Cut(body, "\n")
	if strings.HasPrefix(line, "@") || strings.HasPrefix(line, "<") {
		_, line, _ = strings.Cut(line, " ")
	}
	return line
}

// textAt returns "" if the message didn't exist at a position, or was deleted.
func (e *entry) textAt(position uint64) (text string) {
	for _, at := range slices.Sorted(maps.Keys(e.texts)) {
		if at <= position {
			text = e.texts[at]
		}
	}
	return text
}

// mayBeErased reports whether a message can be missing at a position although nobody deleted it individually. A visitor
// may erase their own account before the moderator does.
func (h *history) mayBeErased(at messageKey, position uint64) bool {
	return h.expiring[at.in] || h.erasedUsers[h.entries[at].author] != 0 || h.isErased(at, position)
}

func (h *history) isErased(at messageKey, position uint64) bool {
	since := cmp.Or(h.deletedRooms[at.in], h.erasedUsers[h.entries[at].author])
	return since != 0 && since <= position
}

func (h *history) places() []messageKey {
	return slices.SortedFunc(maps.Keys(h.entries), func(a, b messageKey) int {
		return cmp.Or(cmp.Compare(a.in, b.in), cmp.Compare(a.seq, b.seq))
	})
}

// snapshot is the content of a backup or an export.
type snapshot struct {
	name        string
	position    uint64
	texts       map[string]int      // how many messages have each gist
	files       map[string][32]byte // the SHA-256 of each attachment, by name; nil: the command reported gaps
	keepsErased bool                // it may contain erased messages that the server has yet to sweep

	listedFiles []chat.File // the attachments that a backup's rows refer to
	suspended   int         // how many accounts are suspended in a backup
}

// compare requires each message once, with the text that it had at the snapshot's position, and no earlier or later
// text. All commands must have been decided.
func (h *history) compare(s *snapshot, files []*sharedFile) error {
	for _, at := range h.places() {
		e := h.entries[at]
		present := e.textAt(s.position)
		for position, text := range e.texts {
			want := 0
			if text == present && (s.keepsErased || !h.isErased(at, s.position)) {
				want = 1
			}
			got := s.texts[text]
			if text != "" && got != want && (got > want || !h.mayBeErased(at, s.position)) {
				return fmt.Errorf("%s is at position %d and has %.40q %d times, want %d: it is the text of "+
					"message %d of conversation %d from position %d", s.name, s.position, text, got, want,
					at.seq, at.in, position)
			}
		}
	}
	return h.compareFiles(s, s.position, files)
}

// compareFiles requires the attachments that were sent up to a position, out of those that are not deleted yet.
func (h *history) compareFiles(s *snapshot, position uint64, files []*sharedFile) error {
	for _, f := range files {
		e := h.entries[messageKey{f.message.in.ID, f.message.seq}]
		isDue := s.files != nil && e != nil && e.hasFile && e.textAt(position) != ""
		if isDue && s.files[f.Name] != f.Sum {
			return fmt.Errorf("%s lacks file %d, or has other bytes than were uploaded", s.name, f.ID)
		}
	}
	return nil
}
