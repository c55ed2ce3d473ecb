package profile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"

	"parley/core/session"
	"parley/internal/terminal/event"
)

// Inbox keeps what was received until it has been shown, together with the cursor: an event is acknowledged only when it stands
// here, so it can be neither lost nor received twice. inbox_file.go has its format. Only the conversations that somebody asks for
// are read from the file.
type Inbox struct {
	uid    uint64 // whose feed it is; 0: nobody's yet
	Cursor uint64 // all events up to here are stored
	inboxEpoch

	inboxFile
	folders map[[2]uint64]*folder // by Event.Members
	count   uint64                // how many events were ever stored: each has its number, its order
	earlier uint64                // count when the inbox was opened
}

// A folder has the unread events of one conversation.
type folder struct {
	section             // the part of the file that is not read yet; Bytes is 0 if there is none
	later   []inboxLine // the lines that follow that part

	entries []*entry            // in order, with those that were shown since the last rewrite
	about   map[uint64][]*entry // by the number of a message: its events, and the replies to it
	stale   bool                // the file has a text that entries have not
}

type entry struct {
	event.Event
	order uint64
	shown bool
}

// OpenInbox reads the inbox at path, or makes an empty one.
func OpenInbox(path string) (*Inbox, error) {
	in := &Inbox{inboxFile: inboxFile{path: path}, folders: map[[2]uint64]*folder{}}
	err := in.read()
	if errors.Is(err, os.ErrNotExist) {
		err = in.rewrite()
	}
	if err == nil {
		in.dropReplaced()
	}
	if err != nil {
		in.closeFile()
		return nil, err
	}
	in.earlier = in.count
	return in, nil
}

// base is the position of the inbox in its feed, as the file has it. setBase is its inverse.
func (in *Inbox) base() *inboxBase { return &inboxBase{in.uid, in.Cursor, in.inboxEpoch} }

func (in *Inbox) setBase(b *inboxBase) {
	newest := max(in.Newest, b.Newest) // a base may have been made before the events in front of it
	in.uid, in.Cursor, in.inboxEpoch = b.UID, b.Cursor, b.inboxEpoch
	in.Newest = newest
}

// Begin makes it the inbox of an account, whose device continues after cursor. What another account
// received and never read goes; it is in the history.
func (in *Inbox) Begin(uid, cursor uint64, anchor session.Anchor) error {
	if in.uid == uid && cursor <= in.Cursor {
		return nil
	}
	if in.uid == uid {
		return in.Store(nil, cursor, anchor)
	}
	clear(in.folders)
	in.uid, in.Cursor, in.Had, in.Anchor = uid, cursor, 0, anchor
	return in.rewrite()
}

// Store puts events on the disk, and that all up to number end are stored: there may be nothing to show of the last ones.
// anchor is that of their feed. It is written first, so the cursor is never newer.
func (in *Inbox) Store(events []event.Event, end uint64, anchor session.Anchor) error {
	var lines []inboxLine
	base := *in.base()
	if end > in.Cursor && anchor.Index > base.Anchor.Index {
		base.Anchor = anchor
		lines = append(lines, inboxLine{Base: new(base)})
	}
	last := in.Cursor
	for _, e := range events {
		if e.N > in.Cursor {
			lines, last = append(lines, inboxLine{Event: &e}), e.N
		}
	}
	if last < end {
		base.Cursor = end
		lines = append(lines, inboxLine{Base: &base})
	}
	if len(lines) == 0 {
		return nil
	}
	if err := in.append(lines...); err != nil {
		return err
	}
	if err := in.file.Sync(); err != nil {
		return err
	}
	in.dropReplaced()
	return nil
}

// dropReplaced writes the file anew if it has a text that an edit has replaced. The file is whole without that, so after a failure
// or a crash the next Store or OpenInbox tries again.
func (in *Inbox) dropReplaced() {
	stale := false
	for _, f := range in.folders {
		if slices.ContainsFunc(f.later, func(l inboxLine) bool { return l.Event != nil && l.Event.Kind == event.KindEdit }) {
			_ = in.load(f) // whoever asks for its events is told
		}
		stale = stale || f.stale
	}
	if stale {
		_ = in.rewrite()
	}
}

// Drop takes what is erased out of the file.
func (in *Inbox) Drop(x *event.Erased) error {
	stale := false
	for _, f := range in.folders {
		if err := in.load(f); err != nil {
			return err
		}
		for _, e := range f.entries {
			f.stale = x.Blank(&e.Event) || f.stale
		}
		stale = stale || f.stale
	}
	if !stale {
		return nil
	}
	return in.rewrite()
}

// Replace gives a message its new text wherever the inbox shows or quotes it, before the feed tells of that.
func (in *Inbox) Replace(epoch uint64, id event.MessageID, body, removedBy string) error {
	for _, f := range in.folders {
		if f.Members[0] == 0 && f.Members[1] != uint64(id.Conversation) { // another room
			continue
		}
		if err := in.load(f); err != nil {
			return err
		}
		for _, e := range f.about[id.Seq] {
			if e.Conversation != id.Conversation || e.Epoch != epoch || e.Former {
				continue
			}
			if e.Seq != id.Seq && e.Quote != nil {
				e.Quote, f.stale = &event.Quote{From: e.Quote.From, Body: body, RemovedBy: removedBy}, true
			} else if e.Seq == id.Seq && e.HasText() {
				e.Buttons = nil // every edit replaces them
				if e.Body, e.Edited, e.RemovedBy, f.stale = body, true, removedBy, true; body == "" {
					e.Files = nil
				}
			}
		}
	}
	in.dropReplaced()
	return nil
}

// Revise gives unread events the texts that these copies of them have.
func (in *Inbox) Revise(events []event.Event) {
	for _, now := range events {
		f := in.folders[now.Members]
		if f == nil {
			continue
		}
		for _, e := range f.about[now.Seq] {
			same := e.N == now.N && e.Seq == now.Seq && e.Kind == now.Kind && e.Epoch == now.Epoch && e.Former == now.Former
			if same && (e.Body != now.Body || e.Quote != nil && now.Quote != nil && *e.Quote != *now.Quote) {
				now.Names = e.Names // the index has them
				e.Event, f.stale = now, true
			}
		}
	}
	in.dropReplaced()
}

// Unread gives the events that are stored and not shown, in their order: those of the conversations that are named, or else all.
// The first few came to an earlier process, so their texts may have changed without an event.
func (in *Inbox) Unread(names ...string) (events []event.Event, earlier int, err error) {
	var list []*entry
	for _, f := range in.folders {
		if len(names) > 0 && !slices.ContainsFunc(names, f.mayBe) {
			continue
		}
		if err := in.load(f); err != nil {
			return nil, 0, err
		}
		for _, e := range f.entries {
			if !e.shown && (len(names) == 0 || slices.ContainsFunc(names, e.IsIn)) {
				list = append(list, e)
			}
		}
	}
	slices.SortFunc(list, func(a, b *entry) int { return cmp.Compare(a.order, b.order) })
	events = make([]event.Event, len(list))
	for i, e := range list {
		if events[i] = e.Event; e.order <= in.earlier {
			earlier++
		}
	}
	return events, earlier, nil
}

// MarkShown says that these unread events have been shown. It is not synced: after a power cut a line
// may be printed again.
func (in *Inbox) MarkShown(list ...event.Event) error {
	if len(list) == 0 {
		return nil
	}
	lines := make([]inboxLine, len(list))
	for i, e := range list {
		lines[i].Shown = &inboxShown{N: e.N, Seq: e.Seq, Epoch: e.Epoch, Members: &e.Members, Former: e.Former}
	}
	if err := in.append(lines...); err != nil {
		return err
	}
	if in.shown += len(list); in.shown >= 500 && in.size > 3*in.packed {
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
		return fmt.Errorf("write inbox: %w", errors.Join(err, in.file.Truncate(in.size))) // a part would spoil the next line
	}
	in.size += int64(out.Len())
	for _, l := range lines {
		in.advance(l)
		in.sort(l)
	}
	return nil
}

// advance moves the position over a line. An unread event of an earlier history says nothing about it.
func (in *Inbox) advance(l inboxLine) {
	switch {
	case l.Base != nil:
		in.setBase(l.Base)
	case l.Event != nil && !l.Event.More && !l.Event.Former && max(l.Event.Epoch, 1) == in.CurrentEpoch():
		in.Cursor, in.Newest = max(in.Cursor, l.Event.N), max(in.Newest, l.Event.Date)
	}
}

// sort gives a line to the folder of its conversation.
func (in *Inbox) sort(l inboxLine) {
	var f *folder
	switch {
	case l.Event != nil:
		if f = in.folders[l.Event.Members]; f == nil {
			f = &folder{section: section{Members: l.Event.Members}}
			in.folders[f.Members] = f
		}
		if peer := l.Event.Peer(); !slices.Contains(f.Names, peer) {
			f.Names = append(f.Names, peer)
		}
		in.count++
		l.Order = in.count
	case l.Shown != nil:
		f = in.folders[*l.Shown.Members]
	}
	switch {
	case f == nil:
	case f.Bytes > 0:
		f.later = append(f.later, l)
	default:
		f.apply(l)
	}
}

func (f *folder) apply(l inboxLine) {
	if s := l.Shown; s != nil {
		for _, e := range f.about[s.Seq] {
			e.shown = e.shown || s.names(&e.Event)
		}
		return
	}
	e := &entry{Event: *l.Event, order: l.Order}
	if e.Kind == event.KindEdit {
		for _, before := range f.about[e.Seq] {
			f.stale = before.Follow(&e.Event) || f.stale
		}
	}
	f.add(e)
}

func (f *folder) add(e *entry) {
	if f.about == nil {
		f.about = map[uint64][]*entry{}
	}
	f.entries, f.about[e.Seq] = append(f.entries, e), append(f.about[e.Seq], e)
	if e.Quote != nil {
		f.about[e.ReplyTo] = append(f.about[e.ReplyTo], e)
	}
}

// forgetShown frees the entries that were shown.
func (f *folder) forgetShown() {
	all := f.entries
	f.entries, f.about = nil, nil
	for _, e := range all {
		if !e.shown {
			f.add(e)
		}
	}
}

// Close closes the file. It first takes out what was shown, and shortens the tail that the next process has to read, if that is
// worth a copy of the file.
func (in *Inbox) Close() {
	if in.file == nil {
		return
	}
	if tail := in.size - in.packed; tail > in.packed/64 && (in.shown > 0 || tail > 32<<10) {
		_ = in.rewrite() // the file is whole without it
	}
	in.closeFile()
}

func (f *inboxFile) closeFile() {
	if f.file != nil {
		f.file.Close()
		f.file = nil
	}
}
