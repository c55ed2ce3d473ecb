package slackimport

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"golang.org/x/sync/errgroup"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/progress"
)

// The second pass. One goroutine turns records into batches, and another stores each batch's files and sends it. Every run converts
// all messages, because that gives their numbers, and leaves out those that the cluster has.

// maxBatchFiles keeps the files that wait for their messages well below the cluster's limit of 1,000, even after some kills.
const maxBatchFiles = 64

type batch struct {
	list    []chat.ImportMessage
	files   map[int][]*file // of the messages that have some. Their bodies lack the files' lines until those are stored
	bytes   int
	waiting int // files to be stored
}

type builder struct {
	*plan
	downloads bool
	isErased  func(*person) (bool, error)
	batch     batch
	send      func(batch) error
	pins      map[*conversation]map[int64]slackarchive.String // who pinned which ts, as the lists tell
}

// importMessages sends nothing if to is nil.
func (p *plan) importMessages(ctx context.Context, to Cluster, o Options) error {
	order, line, what := p.byDate(), progress.From(ctx), "importing messages"
	if to == nil {
		what = "converting messages"
	}
	defer line.Start(what, int64(len(order)), progress.Items)()
	tasks, ctx := errgroup.WithContext(ctx)
	batches, store := make(chan batch, 4), &fileStore{to: to, transport: o.Download, maxFile: p.site.MaxFile}
	tasks.Go(func() error {
		defer close(batches)
		done := 0
		b := builder{plan: p, downloads: o.Download != nil, isErased: o.erasures(ctx), pins: listedPins(p.conversations), send: func(full batch) error {
			if o.Progress != nil {
				o.Progress(done, len(order))
			}
			select {
			case batches <- full:
			case <-ctx.Done():
			}
			return ctx.Err()
		}}
		err := p.reread(order, windowBytes, func(t *target, e *entry, m *slackarchive.Message) error {
			line.Add(1)
			done++
			return cmp.Or(b.add(t, e, m), ctx.Err())
		})
		if err != nil {
			return err
		}
		return b.flush()
	})
	tasks.Go(func() error {
		for next := range batches {
			if to != nil {
				if err := p.sendBatch(ctx, to, store, next); err != nil {
					return err
				}
			}
		}
		return nil
	})
	if err := tasks.Wait(); err != nil {
		return err
	}
	for _, f := range store.failed {
		p.report.Files.Imported--
		p.leaveOut(f)
	}
	return nil
}

func (p *plan) sendBatch(ctx context.Context, to Cluster, store *fileStore, b batch) error {
	if err := store.attach(ctx, b); err != nil {
		return err
	}
	ctx, stop := context.WithTimeout(ctx, callTime)
	defer stop()
	did, err := to.Messages(ctx, b.list)
	if err == nil {
		return nil
	}
	if i := slices.IndexFunc(p.targets, func(t *target) bool { return t.id == did.Conversation }); i >= 0 {
		return fmt.Errorf("import message %d of %s: %w", did.Seq, p.targets[i].shownName(), err)
	}
	return fmt.Errorf("import messages: %w", err)
}

func listedPins(conversations []*conversation) map[*conversation]map[int64]slackarchive.String {
	pins := map[*conversation]map[int64]slackarchive.String{}
	for _, c := range conversations {
		for _, pin := range c.record.Pins {
			if pins[c] == nil {
				pins[c] = map[int64]slackarchive.String{}
			}
			pins[c][pin.Is.TS.Time()] = pin.Is.User
		}
	}
	return pins
}

// add makes the messages of one record. The first has its reactions, its pin and its thread, and the last has its files.
func (b *builder) add(t *target, e *entry, m *slackarchive.Message) error {
	msg, parts := b.convert(t, e, m)
	if err := b.dropErasedFiles(e, parts); err != nil {
		return err
	}
	e.seq = uint32(t.messages + 1)
	for i, part := range parts {
		t.messages++
		msg.Seq, msg.Body, msg.EndsThread = t.messages, part.text, e.is(endsThread) && i == len(parts)-1
		if !t.earlier.Done && msg.Seq == t.earlier.Messages && msg.Mark != t.earlier.Mark {
			return t.differs()
		}
		isThere := t.earlier.Done || msg.Seq <= t.earlier.Messages
		if b.countFiles(part.files, isThere); !isThere {
			if err := b.append(msg, part.files); err != nil {
				return err
			}
		}
		msg.Reactions, msg.PinnedBy, msg.Quote, msg.OpensThread = nil, 0, 0, false
	}
	if len(parts) > 1 {
		t.split++
	}
	if !e.is(isMissing) {
		t.records++
		b.report.Imported++
		if t.earlier.Done || t.messages <= t.earlier.Messages {
			b.report.Already++
		}
	}
	return nil
}

func (b *builder) convert(t *target, e *entry, m *slackarchive.Message) (chat.ImportMessage, []part) {
	extra := &m.Parley.Is
	msg := chat.ImportMessage{
		Conversation: t.id, Mark: markOf(t.first, e.ts), Date: e.ts / 1e6, Root: t.seqAt(e.thread), OpensThread: e.is(opensThread),
	}
	if date := extra.Date.Number(); date > 0 && date/1000 < 1<<33 {
		msg.Date = date
	}
	switch {
	case msg.Root == 0:
		msg.Notice, msg.Quote = e.is(isNotice), t.seqAt(extra.Quote.Time())
	case m.Subtype == "thread_broadcast" || m.Subtype == "reply_broadcast" || bool(m.Broadcast):
		msg.Placement = chat.InBoth
	default:
		msg.Placement = chat.InThread
	}
	fromProgram := m.BotID != "" || m.Subtype == "bot_message"
	if e.author != nobody {
		author := b.people.all[e.author]
		msg.Author, fromProgram = author.uid, fromProgram || author.isProgram()
	} else if t.from.kind == direct && len(t.members) > 0 && e.is(isMissing|isTombstone) { // the system cannot write there
		msg.Author = t.members[0].uid
	}
	if e.is(isMissing|isTombstone) || bool(extra.Deleted) {
		return msg, []part{{}}
	}
	var lost int
	msg.Reactions, lost = b.people.reactionsOf(m)
	t.lostReactions += lost
	msg.Edited, msg.PinnedBy = e.is(isEdited), b.pinnedBy(t, e, m, msg.Author)
	text, files := b.withFiles(t, e, m, textOf(m, b.names, fromProgram))
	return msg, split(text, files, b.site.MaxBody)
}

// seqAt gives the number of the earlier message with a ts, or 0.
func (t *target) seqAt(ts int64) uint64 {
	if ts == 0 {
		return 0
	}
	if i, found := slices.BinarySearchFunc(t.entries, ts, compareTS); found {
		return uint64(t.entries[i].seq)
	}
	return 0
}

// pinnedBy names the author, or else a member, if the export does not say who it was.
func (b *builder) pinnedBy(t *target, e *entry, m *slackarchive.Message, author chat.UID) chat.UID {
	listed, isListed := b.pins[t.from][e.ts]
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

func (b *builder) append(msg chat.ImportMessage, files []*file) error {
	size := msg.Size()
	for _, f := range files {
		size += len(chat.WithFiles("\n", f.name)) + 8
	}
	if len(b.batch.list) == replica.MaxImportMessages || b.batch.bytes+size > replica.MaxImportBytes || b.batch.waiting >= maxBatchFiles {
		if err := b.flush(); err != nil {
			return err
		}
	}
	if len(files) > 0 {
		if b.batch.files == nil {
			b.batch.files = map[int][]*file{}
		}
		b.batch.files[len(b.batch.list)] = files
	}
	for _, f := range files {
		if f.hasSource() {
			b.batch.waiting++
		}
	}
	b.batch.list, b.batch.bytes = append(b.batch.list, msg), b.batch.bytes+size
	return nil
}

func (b *builder) flush() error {
	full := b.batch
	if len(full.list) == 0 {
		return nil
	}
	b.batch = batch{list: make([]chat.ImportMessage, 0, len(full.list))}
	return b.send(full)
}
