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

// messageLedger records each acknowledged message, edit and deletion with its log position. Backups, exports and search
// indexes are compared with it, and it shares no code with them. The zero value is empty.
type messageLedger struct {
	mu      sync.Mutex
	pending map[uint64]chat.Command // by Observation.Op
	acknowledgedHistory
}

// acknowledgedHistory holds the acknowledged messages and erasures. It stays valid across a restore, which loses none
// of them (see disasters.go).
type acknowledgedHistory struct {
	highestPosition uint64 // the highest position of an acknowledged command
	entries         map[messageKey]*ledgerMessage

	hasRetention map[chat.ConversationID]bool   // conversations with a retention period
	deletedRooms map[chat.ConversationID]uint64 // with the position of the deletion
	erasedUsers  map[string]uint64              // likewise
}

// ledgerMessage is a message with all its texts.
type ledgerMessage struct {
	author            string
	hasFile, inThread bool
	textByPosition    map[uint64]string // "" means that the message was deleted at that position
}

// observer returns a client.Config.Record that updates the ledger and then calls next, which may be nil.
func (l *messageLedger) observer(name string, next func(client.Observation)) func(client.Observation) {
	return func(o client.Observation) {
		l.observe(name, &o)
		if next != nil {
			next(o)
		}
	}
}

func (l *messageLedger) observe(name string, o *client.Observation) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.pending == nil {
		l.pending = map[uint64]chat.Command{}
		l.acknowledgedHistory = acknowledgedHistory{entries: map[messageKey]*ledgerMessage{},
			hasRetention: map[chat.ConversationID]bool{},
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
			l.entryAt(messageKey{m.Conversation, m.Seq}).textByPosition[m.Index] = uniquePart(m.Body)
		}
	}
}

func (h *acknowledgedHistory) apply(name string, command chat.Command, r *replica.Reply) {
	position := uint64(r.Pos.Index)
	h.highestPosition = max(h.highestPosition, position)
	at := messageKey{r.Result.Conversation, r.Result.Seq}
	switch c := command.(type) {
	case chat.Send:
		e := h.entryAt(at)
		e.author = name
		e.hasFile = c.Files != ""
		e.textByPosition[position] = uniquePart(c.Body)
		if c.Placement != chat.InConversation {
			e.inThread = true
			h.entryAt(messageKey{at.conversation, c.ReplyTo}).inThread = true
		}
	case chat.Edit:
		h.entryAt(at).textByPosition[position] = uniquePart(c.Body)
	case chat.Unsend, chat.RemoveMessage:
		h.entryAt(at).textByPosition[position] = ""
	case chat.SetRetention:
		h.hasRetention[c.Room] = true
	case chat.DeleteRoom:
		h.deletedRooms[c.Room] = position
	case chat.EraseUser:
		h.erasedUsers[c.Name] = position
	}
}

func (h *acknowledgedHistory) entryAt(at messageKey) *ledgerMessage {
	if h.entries[at] == nil {
		h.entries[at] = &ledgerMessage{textByPosition: map[uint64]string{}}
	}
	return h.entries[at]
}

// lastAcknowledgedPosition returns the highest acknowledged log position, which a backup or export that starts now must
// include.
func (l *messageLedger) lastAcknowledgedPosition() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.highestPosition
}

// uniquePart returns the unique part of a text. It omits the lines that name files and a leading mention, which an
// export rewrites.
func uniquePart(body string) string {
	line, _, _ := strings.Cut(body, "\n")
	if strings.HasPrefix(line, "@") || strings.HasPrefix(line, "<") {
		_, line, _ = strings.Cut(line, " ")
	}
	return line
}

// textAt returns the message's text at a log position, or "" if it didn't exist yet or was deleted.
func (e *ledgerMessage) textAt(position uint64) (text string) {
	for _, at := range slices.Sorted(maps.Keys(e.textByPosition)) {
		if at <= position {
			text = e.textByPosition[at]
		}
	}
	return text
}

// mayBeErased reports whether a message can be missing at a position although nobody deleted it individually. A visitor
// may erase their own account before the moderator does.
func (h *acknowledgedHistory) mayBeErased(at messageKey, position uint64) bool {
	return h.hasRetention[at.conversation] || h.erasedUsers[h.entries[at].author] != 0 || h.isErased(at, position)
}

func (h *acknowledgedHistory) isErased(at messageKey, position uint64) bool {
	since := cmp.Or(h.deletedRooms[at.conversation], h.erasedUsers[h.entries[at].author])
	return since != 0 && since <= position
}

func (h *acknowledgedHistory) sortedKeys() []messageKey {
	return slices.SortedFunc(maps.Keys(h.entries), func(a, b messageKey) int {
		return cmp.Or(cmp.Compare(a.conversation, b.conversation), cmp.Compare(a.seq, b.seq))
	})
}

// backupContents is the content of a backup or an export.
type backupContents struct {
	name             string
	position         uint64
	countByText      map[string]int      // number of messages with each unique text
	sumByFileName    map[string][32]byte // SHA-256 of each attachment; nil if the command reported missing ones
	mayContainErased bool                // it may contain erased messages that the server has yet to sweep

	listedFiles       []chat.File // the attachments that a backup's rows refer to
	suspendedAccounts int         // how many accounts are suspended in a backup
}

// compare requires that a backup or export contains each message exactly once, with the text that it had at the
// backup's log position and no other. All commands must have an outcome.
func (h *acknowledgedHistory) compare(s *backupContents, files []*sharedFile) error {
	for _, at := range h.sortedKeys() {
		e := h.entries[at]
		present := e.textAt(s.position)
		for position, text := range e.textByPosition {
			want := 0
			if text == present && (s.mayContainErased || !h.isErased(at, s.position)) {
				want = 1
			}
			got := s.countByText[text]
			if text != "" && got != want && (got > want || !h.mayBeErased(at, s.position)) {
				return fmt.Errorf("%s is at position %d and has %.40q %d times, want %d: it is the text of "+
					"message %d of conversation %d from position %d", s.name, s.position, text, got, want,
					at.seq, at.conversation, position)
			}
		}
	}
	return h.compareFiles(s, s.position, files)
}

// compareFiles requires that a backup or export contains every attachment that was sent up to a log position and has
// not been deleted since.
func (h *acknowledgedHistory) compareFiles(s *backupContents, position uint64, files []*sharedFile) error {
	for _, f := range files {
		e := h.entries[messageKey{f.message.in.ID, f.message.seq}]
		isDue := s.sumByFileName != nil && e != nil && e.hasFile && e.textAt(position) != ""
		if isDue && s.sumByFileName[f.Name] != f.Sum {
			return fmt.Errorf("%s lacks file %d, or has other bytes than were uploaded", s.name, f.ID)
		}
	}
	return nil
}
