// Package importer imports a Slack export into a cluster, for parleyd import. docs/reference/slack-mapping.md describes the
// result. Exports of other products are first converted to Slack's records (archive.Converted).
//
// Read is the first pass: it validates all files and builds an index of the messages without their text. Import
// computes a plan from that index and the cluster's current contents, then reads the messages again in chronological
// order. The importer stores no state of its own. The plan depends only on the export and the cluster, so a second run
// resumes where the first stopped.
//
// From feature level 8, a conversation that already exists is compared with the export (compare.go), and anything
// missing is added. Every run ends with the same comparison, which provides the numbers in the report.
package importer

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/realnet/progress"
	"parley/realnet/slack"
)

// Export is a validated and indexed export. It can be imported only once.
type Export struct {
	archive       *archive.Archive
	converted     *archive.Converted // nil for a Slack export
	days          []*archive.File
	people        *people
	conversations []*exportedConversation
	userGroups    []*archive.UserGroup
	report        Report
	// latestTime is the latest time in the export, in Unix nanoseconds, ignoring future times. It approximates the
	// export's age, because exports don't record when they were created.
	latestTime   int64
	sampleLinks  []*importFile // see checkDownloadToken
	filesAtSlack int           // see FilesAtSlack
	notImported  []string      // content other than messages that is lost, for Report.Lost
	blankRecords int           // empty records among those without a ts
}

// exportedConversation is a conversation in the export, with the index of its messages.
type exportedConversation struct {
	record          *archive.Conversation
	id              string
	stableID        string // replaces id in source keys, if set; see identities.go
	kind            conversationKind
	days            []*archive.File
	entries         []entry                  // sorted by ts, which is unique
	systemPosts     []entry                  // the ts and author of each archive.SystemPost
	edits           []entry                  // see indexEdit
	leftAt          map[string]int64         // each user's last leave time; nil if there is a member list
	joinedAt        map[string]int64         // each user's last join time
	pins            map[int64]archive.String // who pinned each ts, from the conversation's record
	overriddenDates map[int64][]int64        // date -> ts of messages whose date differs from their ts
}

func (c *exportedConversation) sourceID() string { return cmp.Or(c.stableID, c.id) }

type conversationKind uint8

const (
	direct conversationKind = iota
	group
	private
	public
)

// entry indexes one message between the two passes. There can be millions, so it is small and contains no pointers.
type entry struct {
	ts, threadTS int64 // Unix nanoseconds; threadTS is the root's ts, or 0
	offset       int64
	size         int32
	dayIndex     int32  // index into Export.days
	author       int32  // index into people.all, or noAuthor
	seq          uint32 // ordinal of the first part, once known
	editedAt     uint32 // Unix seconds, undatedEdit, or 0 if never edited
	reactionsSum uint32 // checksum of the reactions and pin; 0 if there are none
	textSum      uint32 // checksum of the converted text; 0 if that needs the record
	flags        entryFlags
	presence     entryState
}

const undatedEdit = 1

type entryFlags uint16

const (
	isEdited    entryFlags = 1 << iota
	isTombstone            // deleted in Slack
	isMissing              // has no record; only replies or edits refer to it
	isNotice
	opensThread
	endsThread
	needsRecord       // the record must be read for the report, e.g. to count attachments
	sharesMillisecond // another entry is in the same millisecond
	needsStandIn      // erased in Parley, but has new replies
	hasStandIn        // stored only as a deleted placeholder
	isNew             // imported by this run
	hasEditRecord     // with isMissing: dayIndex and offset locate its last edit record
)

func (e *entry) is(f entryFlags) bool { return e.flags&f != 0 }

func (e *entry) hasRecord() bool { return !e.is(isMissing) || e.is(hasEditRecord) }

func (e *entry) setEdited(ns int64) {
	e.editedAt = undatedEdit
	if zeroIfFuture(ns) != 0 && ns != e.ts {
		e.editedAt = max(uint32(ns/1e9), undatedEdit+1)
	}
}

func (e *entry) place() archive.RecordSpan { return archive.RecordSpan{Offset: e.offset, Size: e.size} }

func compareTS(e entry, ts int64) int { return cmp.Compare(e.ts, ts) }

// skippedSubtypes maps the record subtypes that aren't messages to the reason reported for skipping them.
var skippedSubtypes = map[archive.String]SkipReason{
	"channel_join": joinNotice, "group_join": joinNotice, "channel_leave": leaveNotice, "group_leave": leaveNotice,
	"channel_topic": topicNotice, "group_topic": topicNotice, "channel_purpose": topicNotice, "group_purpose": topicNotice,
	"channel_archive": archiveNotice, "group_archive": archiveNotice, "channel_unarchive": archiveNotice,
	"group_unarchive": archiveNotice,
	"pinned_item":     pinNotice, "unpinned_item": pinNotice,
	"message_changed": changeNotice, "message_deleted": changeNotice, "message_replied": changeNotice,
	archive.SystemPost: systemNotice, archive.UnsupportedPost: unsupported, archive.UnplacedPost: unplaced,
}

// Read validates and indexes everything that an import will read. Problems with the export are returned as
// *archive.Error.
func Read(ctx context.Context, files *archive.Archive) (*Export, error) {
	x := &Export{archive: files, report: newReport()}
	x.adoptConverted()
	var err error
	if x.people, err = readPeople(files.List(archive.Users)); err != nil {
		return nil, err
	}
	if err := x.readLists(); err != nil {
		return nil, err
	}
	var total int64
	for _, c := range x.conversations {
		for _, day := range c.days {
			total += day.Size
			x.days = append(x.days, day)
		}
	}
	defer progress.From(ctx).Start("checking the export", total, progress.Bytes)()
	days, stop := decodeDays(ctx, x.days)
	defer stop()
	shared := map[string]bool{} // IDs of the attachments that messages refer to
	next := int32(0)
	x.latestTime = max(x.latestTime, x.people.lastProfileUpdate)
	for _, c := range x.conversations {
		c.initIndexes()
		for range c.days {
			day := <-days
			if day == nil {
				return nil, ctx.Err()
			}
			if err := x.readDay(ctx, c, day, next, shared); err != nil {
				return nil, err
			}
			next++
		}
		x.sortAndDedupe(c)
		c.sortEdits()
		// DMs and group DMs need all their members, even those missing from users.json.
		if c.kind <= group && len(c.entries) > 0 {
			for _, id := range append(slices.Clip(c.record.Members), c.record.User) {
				x.people.findOrAdd(id, nil)
			}
		}
	}
	x.people.assignFallbackNames()
	x.readUserGroups()
	if err := x.reportUnsupported(shared); err != nil {
		return nil, err
	}
	return x, nil
}

// decodeAll calls each for every non-blank record of a list file.
func decodeAll[T archive.User | archive.UserGroup | archive.Conversation | archive.Attachment](
	list *archive.File, each func(*T),
) error {
	if list == nil {
		return nil
	}
	return list.Records(func(raw []byte, at archive.RecordSpan) error {
		record, err := archive.Decode[T](raw)
		if err != nil {
			return list.ErrorAt(at, err)
		}
		if !archive.IsBlank(raw) {
			each(record)
		}
		return nil
	})
}

// readLists finds the export's conversations, and the day files of each.
func (x *Export) readLists() error {
	// Read the private lists first, so that a conversation that appears in two lists doesn't become public.
	lists := []string{
		direct:  archive.DMs,
		group:   archive.GroupDMs,
		private: archive.Groups,
		public:  archive.Channels,
	}
	known := map[string]*archive.Conversation{}
	for k, name := range lists {
		add := func(r *archive.Conversation) { x.addListed(r, conversationKind(k), known) }
		if err := decodeAll(x.archive.List(name), add); err != nil {
			return err
		}
	}
	slices.SortStableFunc(x.conversations, func(a, b *exportedConversation) int { return cmp.Compare(a.kind, b.kind) })
	// Exact names come first, so that no conversation takes the folder of another with a similar name.
	x.takeFolders(true)
	x.takeFolders(false)
	for _, folder := range x.archive.RemainingFolders() {
		x.report.addAdaptation("folder", "the folder %q is skipped, because it is not in any list of conversations", folder)
	}
	return nil
}

// addListed adds the conversation for a list record, unless it is already in known. Records with the same ID but
// different names are treated as separate conversations.
func (x *Export) addListed(r *archive.Conversation, listed conversationKind,
	known map[string]*archive.Conversation) {
	id := string(cmp.Or(r.ID, r.Name))
	first := known[id]
	sharesID := first != nil && first.Name != r.Name && r.Name != "" && first.Name != ""
	if sharesID {
		id += "/" + string(r.Name)
	}
	if id != "" && known[id] == nil {
		known[id] = r
		x.conversations = append(x.conversations, &exportedConversation{record: r, id: id, kind: kindOf(r, listed)})
	}
}

// takeFolders assigns each conversation without a folder the one that matches its name, or else its ID.
func (x *Export) takeFolders(exact bool) {
	for _, c := range x.conversations {
		if x.converted != nil {
			c.days = x.converted.Messages[c.id]
			continue
		}
		if c.days == nil {
			c.days = x.archive.TakeDays(string(c.record.Name), exact)
		}
		if c.days == nil {
			c.days = x.archive.TakeDays(string(c.record.ID), exact)
		}
	}
}

func kindOf(r *archive.Conversation, listed conversationKind) conversationKind {
	switch {
	case bool(r.Direct):
		return direct
	case bool(r.Multiple):
		return group
	case bool(r.Private):
		return min(listed, private)
	}
	return listed
}

func (c *exportedConversation) initIndexes() {
	c.joinedAt = map[string]int64{}
	c.pins = map[int64]archive.String{}
	c.overriddenDates = map[int64][]int64{}
	if c.record.Members == nil {
		c.leftAt = map[string]int64{}
	}
	for _, pin := range c.record.Pins {
		c.pins[pin.Is.TS.Time()] = pin.Is.User
	}
}

func (x *Export) readDay(
	ctx context.Context, c *exportedConversation, day *decodedDay, number int32, shared map[string]bool,
) error {
	line := progress.From(ctx)
	shown := int64(0)
	garbled := 0
	for piece := range day.chunks {
		for _, m := range piece {
			line.Add(m.at.Offset - shown)
			if m.Subtype == "message_changed" {
				x.indexEdit(c, m, number)
			}
			shown = m.at.Offset
			if x.countAndSkip(c, m) {
				continue
			}
			if m.invalidUTF8 {
				garbled++
			}
			e := x.entryOf(m.Message)
			e.dayIndex = number
			e.offset = m.at.Offset
			e.size = m.at.Size
			c.summarize(&e, m.Message, x.referenceMarks())
			c.entries = append(c.entries, e)
			if !e.is(needsRecord) {
				continue
			}
			if err := x.checkUploads(m.Message, shared); err != nil {
				return err
			}
		}
	}
	line.Add(day.Size - shown)
	if garbled > 0 {
		x.report.addAdaptation("text", "%q is not UTF-8: some characters become \uFFFD in %s",
			day.Name, english.Plural(garbled, "message", ""))
	}
	return day.err
}

// countAndSkip counts a record and reports whether it should be skipped because it isn't a message.
func (x *Export) countAndSkip(c *exportedConversation, m decodedMessage) bool {
	reason := x.skipReason(c, m.Message)
	ts := m.TS.Time()
	user := string(m.User)
	x.report.Read++
	x.latestTime = max(x.latestTime, zeroIfFuture(ts), zeroIfFuture(m.Edited.Time))
	switch {
	case reason == "":
		return false
	case m.blank:
		x.blankRecords++
	case reason == systemNotice && ts != 0:
		author, isKnown := x.people.byID[user]
		if !isKnown {
			author = noAuthor
		}
		c.systemPosts = append(c.systemPosts, entry{ts: ts, author: author})
	case reason == joinNotice:
		c.joinedAt[user] = max(c.joinedAt[user], ts)
	case reason == leaveNotice && c.leftAt != nil:
		c.leftAt[user] = max(c.leftAt[user], ts)
	}
	x.report.skip(reason)
	return true
}

// summarize stores the checksums and flags that a comparison needs in the entry, so that most records don't have to be
// read again.
func (c *exportedConversation) summarize(e *entry, m *archive.Message, referenceMarks string) {
	if e.is(isEdited) {
		e.setEdited(m.Edited.Time)
	}
	if _, listed := c.pins[e.ts]; listed || bool(m.PinnedTo) {
		e.reactionsSum = pinSum
	}
	reactions := 0
	for _, r := range m.Reactions {
		for _, id := range r.Is.Users {
			// Hash twice, because CRCs are linear and swapped reactions could otherwise have the same total.
			e.reactionsSum += checksum(fmt.Sprint(checksum(string(r.Is.Name + " " + id))))
		}
		reactions += len(r.Is.Users)
		if r.Is.Count.Number() > int64(len(r.Is.Users)) || r.Is.Name == "" || slices.Contains(r.Is.Users, "") {
			e.flags |= needsRecord
		}
	}
	if date := dateOf(e, m); date != e.ts/1e6 {
		c.overriddenDates[date] = append(c.overriddenDates[date], e.ts)
	}
	if len(filesOf(m)) > 0 || reactions > chat.MaxImportedEmoji {
		e.flags |= needsRecord
	} else if len(m.Attachments) == 0 && m.BotID == "" && !strings.ContainsAny(string(m.Body), referenceMarks) {
		e.textSum = checksum(strings.TrimSpace(string(m.Body)))
	}
}

func (x *Export) skipReason(c *exportedConversation, m *archive.Message) SkipReason {
	switch {
	case skippedSubtypes[m.Subtype] != "":
		return skippedSubtypes[m.Subtype]
	case m.TS.Time() == 0:
		return noTS
	case m.Subtype == "tombstone" || bool(m.Parley.Is.Deleted) || len(filesOf(m)) > 0:
	case strings.TrimSpace(string(m.Body)) == "" && x.textIn(c, m, slack.Names{}, true) == "":
		return empty
	}
	return ""
}

func (x *Export) entryOf(m *archive.Message) entry {
	e := entry{ts: m.TS.Time(), threadTS: m.ThreadTS.Time(), author: noAuthor}
	if e.threadTS >= e.ts {
		e.threadTS = 0
	}
	if m.Subtype == "tombstone" && !m.Parley.Is.Deleted { // Slack attributes tombstones to Slackbot
		e.flags = isTombstone
		return e
	}
	if m.Edited.Is {
		e.flags |= isEdited
	}
	if m.Parley.Is.Notice {
		e.flags |= isNotice
	}
	e.author = x.people.authorOf(m)
	for _, reaction := range m.Reactions {
		for _, id := range reaction.Is.Users {
			x.people.findOrAdd(id, nil)
		}
	}
	return e
}

func (x *Export) checkUploads(m *archive.Message, shared map[string]bool) error {
	for _, f := range filesOf(m) {
		if upload := x.archive.UploadOf(f); upload == nil {
			x.sampleLink(f)
		} else if !shared[string(f.ID)] {
			if err := upload.Check(); err != nil {
				return err
			}
		}
		shared[string(f.ID)] = f.ID != ""
	}
	return nil
}

// sortAndDedupe sorts the entries by ts, regardless of which day file they were in. Among entries with the same ts, it
// keeps the most recently edited, or else the first. It also drops tombstones without replies.
func (x *Export) sortAndDedupe(c *exportedConversation) {
	slices.SortFunc(c.entries, func(a, b entry) int {
		if a.ts != b.ts {
			return cmp.Compare(a.ts, b.ts)
		}
		return cmp.Or(cmp.Compare(a.flags&isTombstone, b.flags&isTombstone), cmp.Compare(b.editedAt, a.editedAt),
			cmp.Compare(a.dayIndex, b.dayIndex), cmp.Compare(a.offset, b.offset))
	})
	roots := map[int64]bool{} // for each tombstone, whether it has replies
	kept := c.entries[:0]
	for _, e := range c.entries {
		if len(kept) > 0 && kept[len(kept)-1].ts == e.ts {
			x.report.skip(duplicate)
			continue
		}
		kept = append(kept, e)
		if e.is(isTombstone) {
			roots[e.ts] = false
		} else if _, ok := roots[e.threadTS]; ok {
			roots[e.threadTS] = true
		}
	}
	c.entries = slices.DeleteFunc(kept, func(e entry) bool {
		useless := e.is(isTombstone) && !roots[e.ts]
		if useless {
			x.report.skip(deleted)
		}
		return useless
	})
}

// linkThreads points every reply at a top-level root, adds entries for missing roots, and flags the root and last reply
// of each thread.
func linkThreads(entries []entry) []entry {
	var missing []entry
	for i := range entries {
		e := &entries[i]
		if e.threadTS == 0 {
			continue
		}
		if root, found := slices.BinarySearchFunc(entries[:i], e.threadTS, compareTS); !found {
			missing = append(missing, entry{ts: e.threadTS, author: noAuthor, flags: isMissing})
		} else if entries[root].threadTS != 0 {
			e.threadTS = entries[root].threadTS
		}
	}
	if len(missing) > 0 {
		entries = append(entries, missing...)
		slices.SortFunc(entries, func(a, b entry) int { return cmp.Compare(a.ts, b.ts) })
		entries = slices.Compact(entries)
	}
	for i := len(entries) - 1; i >= 0; i-- {
		if i > 0 && entries[i-1].ts/1e6 == entries[i].ts/1e6 {
			entries[i-1].flags |= sharesMillisecond
			entries[i].flags |= sharesMillisecond
		}
		if e := &entries[i]; e.threadTS != 0 {
			if root, _ := slices.BinarySearchFunc(entries, e.threadTS, compareTS); !entries[root].is(opensThread) {
				entries[root].flags |= opensThread
				e.flags |= endsThread
			}
		}
	}
	return entries
}

// formatTS formats Unix nanoseconds as a Slack ts.
func formatTS(ns int64) string {
	return strings.TrimSuffix(fmt.Sprintf("%d.%09d", ns/1e9, ns%1e9), "000")
}
