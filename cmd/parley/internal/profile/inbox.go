package profile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"slices"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/problem"
)

// Inbox keeps what was received until it has been shown, together with the cursor: an event is
// acknowledged only when it stands here, so it can be neither lost nor received twice.
//
// The file is one JSON object a line: a base (account and cursor), events, and notes that events
// have been shown. A torn last line is what a crash left, and was not acknowledged.
type Inbox struct {
	path   string
	file   *os.File
	uid    uint64        // whose feed it is; 0: nobody's yet
	Cursor uint64        // all events up to here are stored
	Unread []event.Event // stored, and not shown
	lines  int
	inboxEpoch
}

// inboxLine is one line of the file: one of the three.
type inboxLine struct {
	Base  *inboxBase   `json:"base,omitempty"`
	Event *event.Event `json:"event,omitempty"`
	Shown *inboxShown  `json:"shown,omitempty"`
}

type inboxBase struct {
	UID    uint64 `json:"uid"`
	Cursor uint64 `json:"cursor"`
	inboxEpoch
}

// inboxShown says that the first few of the unread events have been shown, or else a single one.
type inboxShown struct {
	First int    `json:"first,omitempty"`
	N     uint64 `json:"n,omitempty"`
	Seq   uint64 `json:"seq,omitempty"`
	Epoch uint64 `json:"epoch,omitempty"`
}

// OpenInbox reads the inbox at path, or makes an empty one.
func OpenInbox(path string) (*Inbox, error) {
	data, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("open inbox: %w", err)
	}
	in := &Inbox{path: path}
	if err == nil {
		if err := privateFile(path); err != nil {
			return nil, err
		}
	}
	if err := in.read(data); err != nil {
		return nil, problem.BadConfig("move it away: everything is still in the history", "%s: %v", path, err)
	}
	return in, in.rewrite()
}

func (in *Inbox) read(data []byte) error {
	for n := 1; ; n++ {
		text, rest, whole := bytes.Cut(data, []byte("\n"))
		if !whole {
			in.Unread = slices.DeleteFunc(in.Unread, func(e event.Event) bool { return e.N > in.Cursor && max(e.Epoch, 1) == in.CurrentEpoch() })
			return nil
		}
		var l inboxLine
		if err := json.Unmarshal(text, &l); err != nil {
			return fmt.Errorf("line %d: %w", n, err)
		}
		in.apply(l)
		data = rest
	}
}

func (in *Inbox) apply(l inboxLine) {
	switch {
	case l.Base != nil:
		in.uid, in.Cursor, in.inboxEpoch = l.Base.UID, l.Base.Cursor, l.Base.inboxEpoch
	case l.Event != nil:
		if l.Event.Kind == event.KindEdit {
			event.ApplyEdit(in.Unread, l.Event)
		}
		in.Unread = append(in.Unread, *l.Event)
		if !l.Event.More {
			in.Cursor = max(in.Cursor, l.Event.N)
		}
	case l.Shown != nil && l.Shown.First > 0:
		in.Unread = in.Unread[min(l.Shown.First, len(in.Unread)):]
	case l.Shown != nil:
		in.Unread = slices.DeleteFunc(in.Unread, func(e event.Event) bool {
			return e.N == l.Shown.N && e.Seq == l.Shown.Seq && (l.Shown.Epoch == 0 || e.Epoch == l.Shown.Epoch)
		})
	}
}

// rewrite puts a short file in place of the long one and keeps it open for more.
func (in *Inbox) rewrite() error {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	err := enc.Encode(inboxLine{Base: &inboxBase{in.uid, in.Cursor, in.inboxEpoch}})
	for i := range in.Unread {
		err = errors.Join(err, enc.Encode(inboxLine{Event: &in.Unread[i]}))
	}
	if err := errors.Join(err, ReplaceFile(in.path, out.Bytes())); err != nil {
		return fmt.Errorf("write inbox: %w", err)
	}
	in.Close()
	in.lines = 1 + len(in.Unread)
	in.file, err = os.OpenFile(in.path, os.O_WRONLY|os.O_APPEND, 0o600)
	return err
}

// Begin makes it the inbox of an account, whose device continues after cursor. What another account
// received and never read goes; it is in the history.
func (in *Inbox) Begin(uid, cursor uint64) error {
	if in.uid == uid && cursor <= in.Cursor {
		return nil
	}
	if in.uid != uid {
		in.Unread, in.Cursor, in.Had = nil, 0, 0
	}
	in.uid, in.Cursor = uid, max(in.Cursor, cursor)
	return in.rewrite()
}

// Store puts events on the disk, and that all up to number end are stored: there may be nothing to show of the last ones.
func (in *Inbox) Store(events []event.Event, end uint64) error {
	var fresh []event.Event
	for _, e := range events {
		if e.N > in.Cursor {
			fresh = append(fresh, e)
		}
	}
	lines := make([]inboxLine, len(fresh), len(fresh)+1)
	for i := range fresh {
		lines[i].Event = &fresh[i]
	}
	if last := len(fresh) - 1; end > in.Cursor && (last < 0 || fresh[last].N < end) {
		lines = append(lines, inboxLine{Base: &inboxBase{in.uid, end, in.inboxEpoch}})
	}
	if len(lines) == 0 {
		return nil
	}
	if err := in.append(lines...); err != nil {
		return err
	}
	return in.file.Sync()
}

// MarkShown says that these unread events have been shown. It is not synced: after a power cut a line
// may be printed again.
func (in *Inbox) MarkShown(list ...event.Event) error {
	same := func(a, b event.Event) bool { return a.N == b.N && a.Seq == b.Seq && a.Epoch == b.Epoch }
	var lines []inboxLine
	if n := len(list); n <= len(in.Unread) && slices.EqualFunc(list, in.Unread[:n], same) {
		lines = []inboxLine{{Shown: &inboxShown{First: n}}}
	} else {
		for _, e := range list {
			lines = append(lines, inboxLine{Shown: &inboxShown{N: e.N, Seq: e.Seq, Epoch: e.Epoch}})
		}
	}
	if len(list) == 0 {
		return nil
	}
	if err := in.append(lines...); err != nil {
		return err
	}
	if in.lines > 1000 && in.lines > 4*len(in.Unread) {
		return in.rewrite()
	}
	return nil
}

func (in *Inbox) append(lines ...inboxLine) error {
	var out bytes.Buffer
	enc := json.NewEncoder(&out)
	for _, l := range lines {
		if err := enc.Encode(l); err != nil {
			return fmt.Errorf("write inbox: %w", err)
		}
	}
	if _, err := in.file.Write(out.Bytes()); err != nil {
		return fmt.Errorf("write inbox: %w", err)
	}
	for _, l := range lines {
		in.apply(l)
	}
	in.lines += len(lines)
	return nil
}

// Close closes the file.
func (in *Inbox) Close() {
	if in.file != nil {
		in.file.Close()
		in.file = nil
	}
}
