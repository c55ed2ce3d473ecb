package importer

import (
	"cmp"
	"context"
	"fmt"
	"regexp"
	"slices"

	"golang.org/x/sync/errgroup"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/slack/archive"
	"parley/realnet/progress"
)

// This file implements the second pass as a pipeline. One goroutine converts records into batches, and another uploads
// each batch's attachments and sends it. A conversation that is being extended is compared first, and only its missing
// messages are converted. Other conversations are converted in full, to number their messages.

// maxBatchFiles keeps the number of uploads not yet attached to a message well below the cluster's limit of 1,000, even
// after several killed runs.
const maxBatchFiles = 64

type batch struct {
	list []chat.ImportMessage
	// files holds attachments by message index. The bodies get their "[file: NAME]" lines after the uploads.
	files          map[int][]*importFile
	bytes          int
	pendingUploads int
}

type batchBuilder struct {
	*importRun
	checkOnly bool // only count what is stored; send nothing
	isErased  func(*person) (bool, error)
	batch     batch
	send      func(batch) error
}

func (r *importRun) checkOnlyBuilder() *batchBuilder {
	return &batchBuilder{importRun: r, checkOnly: true}
}

// importMessages runs the second pass and returns the number of batches sent. A dry run only counts them.
func (r *importRun) importMessages() (sent int, _ error) {
	tasks, ctx := errgroup.WithContext(r.ctx)
	batches := make(chan batch, 4)
	store := &fileUploader{cluster: r.cluster, transport: r.Download, maxFile: r.site.MaxFile}
	tasks.Go(func() error {
		defer close(batches)
		b := batchBuilder{importRun: r, isErased: r.cachedErasedLookup(ctx), send: func(full batch) error {
			select {
			case batches <- full:
			case <-ctx.Done():
			}
			return ctx.Err()
		}}
		if err := b.compareAll(); err != nil {
			return err
		}
		return b.addAll()
	})
	tasks.Go(func() error {
		for next := range batches {
			if err := r.sendBatch(ctx, store, next); err != nil {
				return err
			}
			sent++
			r.report.Changes.count(next)
		}
		return nil
	})
	err := tasks.Wait()
	for _, f := range store.failed {
		r.downloadFailures[f.key] = f.failure
		f.downloadFailed = true
		f.target.stats.files.Imported--
		f.target.stats.countSkippedFile(f)
	}
	return sent, err
}

func (b *batchBuilder) compareAll() (err error) {
	defer progress.From(b.ctx).Start("comparing conversations", int64(len(b.targets)), progress.Items)()
	for i := 0; i < len(b.targets) && err == nil; i++ {
		if t := b.targets[i]; t.isIncremental {
			if err = b.compare(t); err == nil {
				err = b.readRoots(t)
			}
		} else if t.imported.Done {
			err = b.checkOnlyBuilder().compare(t)
		}
	}
	return err
}

func (b *batchBuilder) addAll() error {
	order := b.entriesByDate()
	line := progress.From(b.ctx)
	what := "importing messages"
	done := 0
	if b.mode != importing {
		what = "converting messages"
	}
	defer line.Start(what, int64(len(order)), progress.Items)()
	err := b.reread(b.targets, order, windowBytes, func(t *target, e *entry, m *archive.Message) error {
		line.Add(1)
		done++
		if b.Progress != nil && len(b.batch.list) == 1 {
			b.Progress(done, len(order))
		}
		return cmp.Or(b.add(t, e, m), b.ctx.Err())
	})
	if err != nil {
		return err
	}
	return b.flush()
}

func (r *importRun) sendBatch(ctx context.Context, store *fileUploader, b batch) error {
	if r.mode != importing {
		return nil
	}
	if err := store.attach(ctx, b); err != nil {
		return err
	}
	ctx, stop := context.WithTimeout(ctx, callTimeout)
	defer stop()
	did, err := r.cluster.Messages(ctx, b.list)
	if err == nil {
		return nil
	}
	if did.Code == chat.Retry {
		err = errOutdated
	}
	if i := slices.IndexFunc(r.targets, func(t *target) bool { return t.id == did.Conversation }); i >= 0 {
		return fmt.Errorf("import message %d of %s: %w", did.Seq, r.targets[i].shownName(), err)
	}
	return fmt.Errorf("import messages: %w", err)
}

// add converts and counts one record, and queues the parts that the cluster doesn't have.
func (b *batchBuilder) add(t *target, e *entry, m *archive.Message) error {
	want := b.convert(t, e, m)
	if err := b.dropErasedFiles(e, want.parts); err != nil {
		return err
	}
	note := b.noteFor(t, e, &want) // depends on e.presence, which changes below
	e.seq = uint32(t.lastOrdinal + 1)
	for _, f := range want.files() {
		f.sentByEarlierRun = t.wasSent(uint64(e.seq)) && (f.link != nil || t.imported.Done)
	}
	erasedWithAuthor := b.erased[want.Author] && !want.isDeleted()
	if e.presence == erased || erasedWithAuthor {
		e.presence = erased
	} else {
		e.presence = present
		b.count(t, &want)
	}
	if err := b.sendParts(t, e, &want, note); err != nil {
		return err
	}
	if e.is(isNew) && len(want.parts) == 1 && !want.isDeleted() {
		// The run's final comparison can then check the text without reading the record.
		e.textSum = checksum(want.parts[0].text)
	}
	return nil
}

// sendParts numbers all parts of a record, and sends those that no earlier run has sent.
func (b *batchBuilder) sendParts(t *target, e *entry, want *convertedMessage, note messageNote) error {
	msg := want.ImportMessage
	for i, part := range want.parts {
		msg.Seq = t.takeOrdinal()
		msg.Body = part.text
		msg.EndsThread = e.is(endsThread) && i == len(want.parts)-1
		interruptedHere := !t.imported.Done && msg.Seq == t.imported.Messages
		if interruptedHere && msg.Mark != t.imported.Mark { // the interrupted run gave this number to another record
			return t.mismatchError()
		}
		if note.ts != 0 {
			note.part = i
			msg.Note = note.encode()
			note.baseline = nil // only the first part has a baseline
		}
		attachToRoot(&msg, t.roots[msg.Root])
		if !t.wasSent(msg.Seq) {
			if err := b.append(t, msg, part.files); err != nil {
				return err
			}
			e.flags |= isNew
		}
		msg = asContinuationPart(msg)
	}
	return nil
}

// asContinuationPart clears the fields that only a record's first part carries: reactions, pin, quote and the
// thread-root flag.
func asContinuationPart(msg chat.ImportMessage) chat.ImportMessage {
	msg.Reactions = nil
	msg.PinnedBy = 0
	msg.Quote = 0
	msg.OpensThread = false
	return msg
}

// takeOrdinal counts one more message and returns its ordinal, which is its 1-based position among the target's
// imported messages.
func (t *target) takeOrdinal() uint64 {
	t.stats.messages++
	t.lastOrdinal++
	return t.lastOrdinal
}

// wasSent reports whether an earlier run already sent a converted message. It is always false for a target that is
// being extended, because only missing messages are converted for it.
func (t *target) wasSent(ordinal uint64) bool {
	return !t.isIncremental && (t.imported.Done || ordinal <= t.imported.Messages)
}

// noteFor returns the note to store with a message. It returns the zero note if a later run can identify the message by
// its date and needs no other information.
func (b *batchBuilder) noteFor(t *target, e *entry, want *convertedMessage) messageNote {
	note := messageNote{ts: e.ts, parts: len(want.parts), editedAt: e.editedAt, reactionsSum: e.reactionsSum,
		baseline: reactionAndPinSums(want.Reactions, want.PinnedBy)}
	if t.isIncremental {
		note.flags = noteLate
	}
	if e.is(isMissing) || e.presence == erased {
		note.flags |= noteStandIn
	}
	if b.converted != nil && e.is(sharesMillisecond) {
		note.flags |= noteSharesMillisecond
	}
	isPlain := note.flags == 0 && note.parts == 1 && e.editedAt == 0 && e.reactionsSum == 0
	if isPlain && !e.is(sharesMillisecond) && len(t.exported.overriddenDates) == 0 {
		return messageNote{}
	}
	return note
}

// convertedMessage is a record converted to Parley's format.
type convertedMessage struct {
	chat.ImportMessage      // Seq and Body are set per part
	parts                   []messagePart
	lostReactions, external int
}

func (c *convertedMessage) isDeleted() bool {
	return c.parts[0].text == "" && len(c.parts[0].files) == 0
}

func (c *convertedMessage) files() (list []*importFile) {
	for _, part := range c.parts {
		list = append(list, part.files...)
	}
	return list
}

func (b *batchBuilder) convert(t *target, e *entry, m *archive.Message) convertedMessage {
	if e.is(isMissing) {
		m = &archive.Message{} // a stand-in must not show an edit record's content
	}
	extra := &m.Parley.Is
	msg := chat.ImportMessage{
		Conversation: t.id, Mark: encodeMark(t.firstTS, e.ts), Date: dateOf(e, m), Root: t.seqAt(e.threadTS),
		OpensThread: e.is(opensThread),
	}
	switch {
	case msg.Root == 0:
		msg.Notice = e.is(isNotice)
		msg.Quote = t.seqAt(cmp.Or(extra.Quote.Time(), linkedMessageTS(t.exported, e, m)))
	case m.Subtype == "thread_broadcast" || m.Subtype == "reply_broadcast" || bool(m.Broadcast):
		msg.Placement = chat.InBoth
	default:
		msg.Placement = chat.InThread
	}
	fromProgram := m.BotID != "" || m.Subtype == "bot_message"
	if e.author != noAuthor {
		author := b.people.all[e.author]
		msg.Author = author.uid
		fromProgram = fromProgram || author.isBotOrLabel()
	} else if t.current.Pair[0] != 0 && (len(t.members) == 0 || !slices.Contains(t.current.Pair[:], t.members[0].uid)) {
		msg.Author = t.current.Pair[0]
	} else if t.exported.kind == direct && len(t.members) > 0 && e.is(isMissing|isTombstone) {
		// The system user can't post in a DM.
		msg.Author = t.members[0].uid
	}
	if e.is(isMissing|isTombstone) || bool(extra.Deleted) || e.presence == erased {
		return convertedMessage{ImportMessage: msg, parts: []messagePart{{}}}
	}
	var lost int
	msg.Reactions, lost = b.people.reactionsOf(m)
	if len(b.erased) > 0 {
		msg.Reactions = reactionsWhere(msg.Reactions, func(_ uint32, by chat.UID) bool { return !b.erased[by] })
	}
	msg.Edited = e.is(isEdited)
	msg.PinnedBy = b.pinnedBy(t, e, m, msg.Author)
	text, files := b.withFiles(t, e, m, b.textIn(t.exported, m, b.names, fromProgram))
	return convertedMessage{msg, splitIntoParts(text, files, b.site.MaxBody), lost, len(filesOf(m)) - len(files)}
}

// dateOf returns a message's date in milliseconds. It comes from the ts, unless a Parley export overrides it.
func dateOf(e *entry, m *archive.Message) int64 {
	if m.Parley.Present {
		if date := m.Parley.Is.Date.Number(); date > 0 && date/1000 < 1<<33 {
			return date
		}
	}
	return e.ts / 1e6
}

var messageLink = regexp.MustCompile(`\.slack\.com/archives/(\w+)/p(\d+)(\d{6})\b`)

// linkedMessageTS returns the ts of an earlier message in the same conversation that the record links to, or 0. It also
// returns 0 if the record may already include a quote.
func linkedMessageTS(c *exportedConversation, e *entry, m *archive.Message) int64 {
	if link := messageLink.FindStringSubmatch(string(m.Body)); link != nil && link[1] == c.id &&
		len(m.Attachments) == 0 && !m.Parley.Present {
		if ts := archive.String(link[2] + "." + link[3]).Time(); ts < e.ts {
			return ts
		}
	}
	return 0
}

// entryAt returns the entry with the given ts, or nil.
func (t *target) entryAt(ts int64) *entry {
	if i, found := slices.BinarySearchFunc(t.entries, ts, compareTS); found {
		return &t.entries[i]
	}
	return nil
}

// seqAt returns the ordinal of the earlier message with the given ts, or 0.
func (t *target) seqAt(ts int64) uint64 {
	if ts == 0 {
		return 0
	}
	if e := t.entryAt(ts); e != nil {
		return uint64(e.seq)
	}
	return 0
}

// pinnedBy returns the user who pinned a message, or 0 if it isn't pinned. If the export doesn't say who, it falls back
// to the author and then to a member.
func (b *batchBuilder) pinnedBy(t *target, e *entry, m *archive.Message, author chat.UID) chat.UID {
	listed, isListed := t.exported.pins[e.ts]
	switch who := cmp.Or(b.people.find(m.PinnedInfo.Is.By), b.people.find(listed)); {
	case !isListed && !bool(m.PinnedTo):
		return 0
	case who != nil:
		return who.uid
	case author == 0 && len(t.members) > 0:
		return t.members[0].uid
	}
	return author
}

func (b *batchBuilder) append(t *target, msg chat.ImportMessage, files []*importFile) error {
	if t.isIncremental {
		b.stepCount++
		msg.Late.Update = b.updateID
		msg.Late.Step = b.stepCount
	}
	size := msg.Size()
	for _, f := range files {
		size += len(chat.WithFiles("\n", f.name)) + 8
	}
	if len(b.batch.list) == replica.MaxImportMessages || b.batch.bytes+size > replica.MaxImportBytes ||
		b.batch.pendingUploads >= maxBatchFiles {
		if err := b.flush(); err != nil {
			return err
		}
	}
	if len(files) > 0 {
		if b.batch.files == nil {
			b.batch.files = map[int][]*importFile{}
		}
		b.batch.files[len(b.batch.list)] = files
	}
	for _, f := range files {
		if f.needsUpload() {
			b.batch.pendingUploads++
		}
	}
	b.batch.list = append(b.batch.list, msg)
	b.batch.bytes += size
	return nil
}

func (b *batchBuilder) flush() error {
	full := b.batch
	if len(full.list) == 0 {
		return nil
	}
	shown := map[chat.ConversationID]bool{}
	for i := len(full.list) - 1; i >= 0; i-- {
		if step := &full.list[i]; step.Late.Update != 0 && !shown[step.Conversation] {
			step.Late.Shows = true
			shown[step.Conversation] = true
		}
	}
	b.batch = batch{list: make([]chat.ImportMessage, 0, len(full.list))}
	return b.send(full)
}
