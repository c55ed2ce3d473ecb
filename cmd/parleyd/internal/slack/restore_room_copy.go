package slack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/backup/backupfiles"
	"parley/internal/slack/importer"
	"parley/realnet/progress"
)

// roomCopy copies a room from a backup into a new, hidden room. Each message keeps its cluster time, so retention
// applies as if the room had never been deleted.
type roomCopy struct {
	*roomRestore
	// dest is the new room, as left by any earlier run. Its Mark is the backup's sequence number of the last message
	// copied.
	dest            chat.ImportedConversation
	skippedMessages uint64            // number of oldest messages that retention has erased or would erase
	pendingReplies  map[uint64]uint64 // replies not yet copied, by thread root
	missingFiles    []string          // names of attachments that weren't found

	backupIndex     uint64            // the backup's log index
	continuesImport bool              // later Slack imports will extend the copy
	importNotes     map[uint64]string // import notes for the current page, by sequence number

	batch      []chat.ImportMessage
	batchBytes int
}

func (c *roomCopy) write(ctx context.Context, begin chat.BeginImport, record string) error {
	var did chat.Result
	var err error
	operate := func(cmd chat.Command) {
		if err == nil {
			ctx, stop := context.WithTimeout(ctx, restoreCallTimeout)
			defer stop()
			did, err = c.cluster.Operate(ctx, cmd)
		}
	}
	operate(begin)
	c.dest.ID = did.Conversation
	operate(chat.AdjustImport{Op: chat.AdjustRecordRestore, Room: c.dest.ID, Text: record})
	operate(chat.SetRetention{Room: c.dest.ID, Seconds: c.ownRetentionSec()})
	if err == nil {
		err = c.copyMessages(ctx, cmp.Or(c.ownRetentionSec(), c.liveRows.state.Erasure().RetentionSec()))
	}
	for _, cmd := range c.finishCommands(begin.Name) {
		operate(cmd)
	}
	switch {
	case did.Code == chat.Suspended:
		return cli.Fail(cli.ExitNo, errors.New("a member was suspended during the restore"),
			"run the command again to continue")
	case err != nil:
		return (&importFlags{data: c.data}).explainError(ctx, err)
	}
	return nil
}

// finishCommands returns the commands that make the room visible.
func (c *roomCopy) finishCommands(name string) (list []chat.Command) {
	then := c.backupRows.state
	id := c.room.ID
	cmd := chat.FinishRestore{Finish: chat.FinishImport{Conversation: c.dest.ID, Name: name, Topic: c.room.Topic},
		Former: id, Backup: c.backupIndex}
	c.access.addTo(&cmd, c.skippedMessages)

	if c.continuesImport {
		cmd.Origin = then.Imports().Origin(id, c.skippedMessages)
		for _, note := range importer.NotesOfCopy(
			then.Imports().ImportSite(), id, c.dest.ID, cmd.Finish.Members,
			then.Imports().ImportedCountThrough(id, c.skippedMessages),
		) {
			list = append(list, note)
		}
	}
	return append(list, cmd)
}

// readPage reads a range of messages from the backup. If continuesImport is set, it also loads their import notes into
// c.importNotes.
func (c *roomCopy) readPage(from, to uint64) ([]chat.ExportedMessage, error) {
	then := c.backupRows.state
	id := c.room.ID
	var ordinals []uint64
	for n, last := then.Imports().ImportedCountThrough(id, from-1), then.Imports().ImportedCountThrough(id,
		to); c.continuesImport && n < last; n++ {
		ordinals = append(ordinals, n+1)
	}
	look := func(see func(*chat.State)) error { see(then); return nil }
	imported, err := chat.ReadImported(id, ordinals, look, c.backupRows.fetchRowSets)
	if err != nil {
		return nil, err
	}
	c.importNotes = map[uint64]string{}
	for i := range imported {
		c.importNotes[imported[i].Basis.Message.Seq] = importer.NoteOfCopy(&imported[i])
	}
	return then.ReadMessages(id, from, to, c.backupRows.fetch)
}

func (c *roomCopy) copyMessages(ctx context.Context, retentionSec int64) error {
	c.skippedMessages = c.room.First - 1
	if last, err := strconv.ParseUint(c.dest.Mark, 10, 64); err == nil {
		c.skippedMessages = last - c.dest.Messages
		retentionSec = 0
	}
	line := progress.From(ctx)
	defer line.Start("restoring messages", int64(c.room.Last-c.skippedMessages), progress.Items)()
	for from := c.skippedMessages + 1; from <= c.room.Last; from += exportPageSize {
		page, err := c.readPage(from, min(from+exportPageSize-1, c.room.Last))
		for i := 0; i < len(page) && err == nil; i++ {
			if m := &page[i]; m.Seq == c.skippedMessages+1 && retentionSec > 0 &&
				m.Time <= c.liveRows.time-retentionSec*int64(time.Second) {
				c.skippedMessages++
			} else {
				err = c.add(ctx, m)
			}
		}
		line.Add(int64(len(page)))
		if err != nil {
			return err
		}
	}
	return c.flush(ctx)
}

func (c *roomCopy) add(ctx context.Context, m *chat.ExportedMessage) error {
	msg := c.liveRows.state.Imports().WithoutErasedContent(chat.ImportMessage{
		Conversation: c.dest.ID, Seq: m.Seq - c.skippedMessages, Mark: fmt.Sprint(m.Seq), Author: m.Author, Date: m.Date,
		Time: max(m.Time, 1),
		Body: m.Body, Notice: m.Notice, Edited: m.Edited != 0, OpensThread: m.Replies > 0, Reactions: m.Reactions,
		PinnedBy: m.PinnedBy,
		Note:     c.importNotes[m.Seq],
	})
	switch {
	case m.ReplyTo <= c.skippedMessages: // not a reply, or its root has expired: post at the top level
	case m.Placement == chat.InConversation || c.pendingReplies[m.ReplyTo] == 0:
		msg.Quote = m.ReplyTo - c.skippedMessages
	default:
		c.pendingReplies[m.ReplyTo]--
		msg.Root = m.ReplyTo - c.skippedMessages
		msg.Placement = m.Placement
		msg.EndsThread = c.pendingReplies[m.ReplyTo] == 0
	}
	if msg.OpensThread {
		c.pendingReplies[m.Seq] = m.Replies
	}
	if msg.Seq <= c.dest.Messages {
		return nil
	}
	if m.Files != nil && msg.Body != "" {
		if err := c.upload(ctx, m, &msg); err != nil {
			return err
		}
	}
	c.batch = append(c.batch, msg)
	c.batchBytes += msg.Size()
	if msg.Files == "" && len(c.batch) < replica.MaxImportMessages && c.batchBytes < replica.MaxImportBytes/2 {
		return nil
	}
	return c.flush(ctx)
}

func (c *roomCopy) upload(ctx context.Context, m *chat.ExportedMessage, msg *chat.ImportMessage) error {
	var ids []chat.FileID
	var stored, missing []string
	for _, f := range m.Files.List {
		lacking, err := backupfiles.CopyWithRetries(ctx, "restoring a file", []chat.File{f}, c.files, func(
			ctx context.Context, f chat.File, from io.Reader,
		) error {
			made, err := c.cluster.Upload(ctx, uint64(f.ID), f.Name, f.Size, from)
			if err == nil {
				ids = append(ids, made.ID)
				stored = append(stored, made.Name)
			}
			return err
		})
		if err != nil {
			return fmt.Errorf("store the file %q: %w", f.Name, err)
		}
		if len(lacking) > 0 {
			missing = append(missing, f.Name)
		}
	}
	c.missingFiles = append(c.missingFiles, missing...)
	msg.Body = chat.WithFiles(m.Text(), append(missing, stored...)...)
	msg.Files = chat.FileIDsOf(ids...)
	return nil
}

func (c *roomCopy) flush(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, restoreCallTimeout)
	defer stop()
	did, err := c.cluster.Messages(ctx, c.batch)
	c.batch = nil
	c.batchBytes = 0
	if err != nil {
		return fmt.Errorf("restore message %d: %w", did.Seq+c.skippedMessages, err)
	}
	return nil
}
