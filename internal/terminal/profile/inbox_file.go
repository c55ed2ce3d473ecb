package profile

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"parley/core/chat"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// inboxFile is the inbox's storage: a JSON Lines file with three parts.
//
//   - The first line holds the feed position and an index.
//   - One section per conversation holds its unread events. The index records the length of each section.
//   - The tail is an append-only log of later changes: events, feed positions, and records of events that were shown.
//
// The first two parts change only when the whole file is rewritten. A torn last line is the result of a crash and was
// never acknowledged. Versions 0.1 and 0.2 treat the whole file as a tail and write no index.

type inboxFile struct {
	path string
	file *os.File
	size int64
	// packed is the file offset at which the compacted sections end and the append-only tail begins.
	packed int64
	shown  int // events shown since the file was opened or rewritten
}

// inboxLine is one line of the file: a feed position (Base), an event, or a record that an event was shown.
type inboxLine struct {
	Base  *inboxBase   `json:"base,omitempty"`
	Index *inboxIndex  `json:"index,omitempty"` // only on the first line
	Event *event.Event `json:"event,omitempty"`
	// Order is the event's position in arrival order across all conversations. It is set only for events in a section.
	Order uint64      `json:"order,omitempty"`
	Shown *inboxShown `json:"shown,omitempty"`
}

type inboxBase struct {
	UID    uint64 `json:"uid"`
	Cursor uint64 `json:"cursor"`
	inboxEpoch
}

type inboxIndex struct {
	// Count is the counter from which stored events get their Order.
	Count    uint64    `json:"count"`
	Sections []section `json:"sections"`
}

type section struct {
	Members [2]uint64 `json:"members"`
	Names   []string  `json:"names"` // every name that the conversation has in its events
	Bytes   int64     `json:"bytes"`
	offset  int64
}

// mayBe reports whether the section may contain events of the named conversation, without loading it.
func (s *section) mayBe(name string) bool {
	if id := chat.ParseWhere(name).ID; id != 0 {
		return s.Members == event.MembersOf([2]chat.UID{}, id)
	}
	return slices.ContainsFunc(s.Names, func(own string) bool { return format.SameName(own, name) })
}

// inboxShown records that an event was shown. In a file without an index, it has no Members and may instead mark the
// first First unread events.
type inboxShown struct {
	First   int        `json:"first,omitempty"`
	N       uint64     `json:"n,omitempty"`
	Seq     uint64     `json:"seq,omitempty"`
	Epoch   uint64     `json:"epoch,omitempty"`
	Members *[2]uint64 `json:"members,omitempty"`
	Former  bool       `json:"former,omitempty"`
}

func (s *inboxShown) names(e *event.Event) bool {
	epochFits := s.Epoch == 0 || e.Epoch == s.Epoch
	historyFits := s.Members == nil || e.Former == s.Former
	return e.N == s.N && e.Seq == s.Seq && epochFits && historyFits
}

// read opens the file and reads the index and the tail. Sections are loaded on demand.
func (in *Inbox) read() error {
	info, err := os.Stat(in.path)
	if err != nil {
		return fmt.Errorf("open inbox: %w", err)
	}
	if err := privateFile(in.path); err != nil {
		return err
	}
	if err := in.openFile(info.Size()); err != nil {
		return err
	}
	if err := in.readIndex(); err != nil {
		return err
	}
	tail, torn, err := in.readLines(in.packed, in.size-in.packed)
	if err != nil {
		return err
	}
	for _, l := range tail {
		in.advance(l)
	}
	whole := len(tail)
	for whole > 0 && tail[whole-1].Event != nil && tail[whole-1].Event.More && tail[whole-1].Event.N > in.Cursor {
		whole-- // drop an incomplete multi-part event; the feed resends it
		torn = true
	}
	if in.packed == 0 {
		in.sortUnindexed(tail[:whole])
		return in.rewrite()
	}
	for _, l := range tail[:whole] {
		if l.Shown != nil && l.Shown.Members == nil {
			return in.corruptError(errors.New("a note names no conversation"))
		}
		in.sort(l)
	}
	if torn {
		return in.rewrite()
	}
	return nil
}

func (f *inboxFile) openFile(size int64) (err error) {
	f.closeFile()
	if f.file, err = os.OpenFile(f.path, os.O_RDWR|os.O_APPEND, 0o600); err != nil {
		return fmt.Errorf("open inbox: %w", err)
	}
	f.size = size
	return nil
}

// readIndex loads the first line if it contains an index.
func (in *Inbox) readIndex() error {
	text, err := bufio.NewReader(bounded.NewReader(in.file, bounded.Journal)).ReadBytes('\n')
	var l inboxLine
	if err != nil || json.Unmarshal(text, &l) != nil || l.Base == nil || l.Index == nil {
		return nil // any error recurs when the line is read as part of the tail
	}
	in.setBase(l.Base)
	in.count = l.Index.Count
	in.packed = int64(len(text))
	for _, s := range l.Index.Sections {
		if s.Bytes <= 0 || s.Bytes > in.size-in.packed || in.folders[s.Members] != nil {
			return in.corruptError(errors.New("its index does not fit"))
		}
		s.offset = in.packed
		in.folders[s.Members] = &folder{section: s}
		in.packed += s.Bytes
	}
	return nil
}

// sortUnindexed loads the lines of a file written by an older version, whose "shown" records don't identify their
// conversation.
func (in *Inbox) sortUnindexed(lines []inboxLine) {
	var unread []*entry
	byNumbers := map[[2]uint64][]*entry{}
	for _, l := range lines {
		switch s := l.Shown; {
		case l.Event != nil:
			in.sort(l)
			all := in.folders[l.Event.Members].entries
			numbers := [2]uint64{l.Event.N, l.Event.Seq}
			unread = append(unread, all[len(all)-1])
			byNumbers[numbers] = append(byNumbers[numbers], all[len(all)-1])
		case s != nil && s.First > 0:
			for n := s.First; n > 0 && len(unread) > 0; unread = unread[1:] {
				if !unread[0].shown {
					unread[0].shown = true
					n--
				}
			}
		case s != nil:
			for _, e := range byNumbers[[2]uint64{s.N, s.Seq}] {
				e.shown = e.shown || s.names(&e.Event)
			}
		}
	}
}

func (f *inboxFile) readBytes(offset, size int64) ([]byte, error) {
	if size > bounded.Journal {
		return nil, fmt.Errorf("read inbox: %w", &bounded.TooLargeError{Limit: bounded.Journal})
	}
	data := make([]byte, size)
	if _, err := f.file.ReadAt(data, offset); err != nil {
		return nil, fmt.Errorf("read inbox: %w", err)
	}
	return data, nil
}

// readLines parses a byte range of the file. torn is true if the range ends in the middle of a line.
func (f *inboxFile) readLines(offset, size int64) (lines []inboxLine, torn bool, err error) {
	data, err := f.readBytes(offset, size)
	for err == nil {
		text, rest, whole := bytes.Cut(data, []byte("\n"))
		if !whole {
			return lines, len(text) > 0, nil
		}
		var l inboxLine
		if err := json.Unmarshal(text, &l); err != nil {
			return nil, false, f.corruptError(fmt.Errorf("the line at byte %d: %w", offset, err))
		}
		lines = append(lines, l)
		data = rest
		offset = offset + int64(len(text)) + 1
	}
	return nil, false, err
}

func (f *inboxFile) corruptError(err error) error {
	return problem.BadConfig("move the file away; the messages are still on the servers", "%s: %v", f.path, err)
}

// load reads a conversation's section into memory.
func (in *Inbox) load(f *folder) error {
	if f.Bytes == 0 {
		return nil
	}
	lines, torn, err := in.readLines(f.offset, f.Bytes)
	if err != nil {
		return err
	}
	if torn || slices.ContainsFunc(lines, func(l inboxLine) bool {
		return l.Event == nil || l.Event.Members != f.Members
	}) {
		return in.corruptError(errors.New("its index does not fit"))
	}
	for _, l := range append(lines, f.later...) {
		f.apply(l)
	}
	f.Bytes = 0
	f.later = nil
	return nil
}

// rewrite compacts the inbox into a new file without a tail, and reopens it for appending.
func (in *Inbox) rewrite() error {
	folders := slices.SortedFunc(maps.Values(in.folders), func(a, b *folder) int {
		return cmp.Or(cmp.Compare(a.Members[0], b.Members[0]), cmp.Compare(a.Members[1], b.Members[1]))
	})
	var sections bytes.Buffer
	index := inboxIndex{Count: in.count}
	for _, f := range folders {
		before := sections.Len()
		if err := in.writeSection(&sections, f); err != nil {
			return err
		}
		if size := int64(sections.Len() - before); size > 0 {
			index.Sections = append(index.Sections, section{f.Members, f.Names, size, int64(before)})
		}
	}
	first, err := json.Marshal(inboxLine{Base: in.base(), Index: &index})
	data := slices.Concat(first, []byte("\n"), sections.Bytes())
	if err == nil {
		err = replaceCopies(in.path, data)
	}
	if err != nil && !in.isReplaced() {
		return fmt.Errorf("write inbox: %w", err)
	}
	for _, s := range index.Sections {
		if f := in.folders[s.Members]; f.Bytes > 0 {
			f.offset = int64(len(first)) + 1 + s.offset
			f.Bytes = s.Bytes
			f.later = nil
		}
	}
	for _, f := range folders {
		f.stale = false
		if f.Bytes == 0 && len(f.entries) == 0 {
			delete(in.folders, f.Members)
		}
	}
	in.packed = int64(len(data))
	in.shown = 0
	return errors.Join(err, in.openFile(in.packed))
}

// isReplaced reports whether the path no longer refers to the open file. A replacement can fail after its rename,
// during the sync.
func (f *inboxFile) isReplaced() bool {
	open, err1 := f.file.Stat()
	named, err2 := os.Stat(f.path)
	return err1 == nil && err2 == nil && !os.SameFile(open, named)
}

// writeSection writes a conversation's unread events. A section that is not loaded is copied verbatim, unless some of
// its events have been shown.
func (in *Inbox) writeSection(out io.Writer, f *folder) error {
	if slices.ContainsFunc(f.later, func(l inboxLine) bool { return l.Shown != nil }) {
		if err := in.load(f); err != nil {
			return err
		}
	}
	var err error
	if f.Bytes > 0 {
		_, err = io.CopyN(out, io.NewSectionReader(in.file, f.offset, f.Bytes), f.Bytes)
	}
	enc := json.NewEncoder(out)
	for _, l := range f.later {
		err = errors.Join(err, enc.Encode(l))
	}
	f.forgetShown()
	for _, e := range f.entries {
		err = errors.Join(err, enc.Encode(inboxLine{Event: &e.Event, Order: e.order}))
	}
	if err != nil {
		return fmt.Errorf("write inbox: %w", err)
	}
	return nil
}
