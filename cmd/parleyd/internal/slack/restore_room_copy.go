package slack

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strconv"
	"time"

	"parley/cmd/internal/backupfiles"
	"parley/cmd/internal/slackimport"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/progress"
)

// roomCopy copies a room from a backup into a new, hidden room. Each message keeps its cluster time, so retention
// applies as if the room had never been deleted.
type roomCopy struct {
	*roomRestore
	// Dest is the new room, as left by any earlier run. Its Mark is the backup's sequence number of the last message
	// copied.
	to      chat.ImportedConversation
	skipped uint64            // number of oldest messages that retention has erased or would erase
	replies map[uint64]uint64 // replies not yet copied, by thread root
	missing []string          // names of attachments that weren't found

	backup    uint64            // the backup's log index
	continues bool              // later Slack imports will extend the copy
	notes     map[uint64]string // import notes for the current page, by sequence number

	batch []chat.ImportMessage
	bytes int
}

func (c *roomCopy) write(ctx context.Context, begin chat.BeginImport, record string) error {
	var did chat.Result
	var err error
	operate := func(cmd chat.Command) {
		if err == nil {
			ctx, stop := context.WithTimeout(ctx, restoreCallTime)
			defer stop()
			did, err = c.cluster.Operate(ctx, cmd)
		}
	}
	operate(begin)
	c.to.ID = did.Conversation
	operate(chat.AdjustImport{Op: chat.AdjustRecordRestore, Room: c.to.ID, Text: record})
	operate(chat.SetRetention{Room: c.to.ID, Seconds: c.ownRetentionSec()})
	if err == nil {
		err = c.copyMessages(ctx, cmp.Or(c.ownRetentionSec(), c.now.state.RetentionSec()))
	}
	for _, cmd := range c.lastCommands(begin.Name) {
		operate(cmd)
	}
	switch {
	case did.Code == chat.Suspended:
		return cli.Fail(cli.ExitNo, errors.New("a member was suspended meanwhile"),
			"give the command again: it goes on from here")
	case err != nil:
		return (&importFlags{data: c.data}).explain(ctx, err)
	}
	return nil
}

// finishCommands returns the commands that make the room visible.
func (c *roomCopy) lastCommands(name string) (list []chat.Command) {
	then := c.then.state
	id := c.room.ID
	cmd := chat.FinishRestore{Finish: chat.FinishImport{Conversation: c.to.ID, Name: name, Topic: c.room.Topic},
		Former: id, Backup: c.backup}
	c.readers.admitTo(&cmd, c.skipped)
	if c.now.state.Level() < chat.Continuity {
		return []chat.Command{cmd.Finish}
	}
	if c.continues {
		cmd.Origin = then.ImportOrigin(id, c.skipped)
		for _, note := range slackimport.NotesOfCopy(
			then.ImportSite(), id, c.to.ID, cmd.Finish.Members, then.ImportedThrough(id, c.skipped),
		) {
			list = append(list, note)
		}
	}
	return append(list, cmd)
}

// readPage reads a range of messages from the backup. If continuesImport is set, it also loads their import notes into
// c.notes.
func (c *roomCopy) readPage(from, to uint64) ([]chat.ExportedMessage, error) {
	then := c.then.state
	id := c.room.ID
	var ordinals []uint64
	for n, last := then.ImportedThrough(id, from-1), then.ImportedThrough(id, to); c.continues && n < last; n++ {
		ordinals = append(ordinals, n+1)
	}
	look := func(see func(*chat.State)) error { see(then); return nil }
	imported, err := chat.ReadImported(id, ordinals, look, c.then.fetchSets)
	if err != nil {
		return nil, err
	}
	c.notes = map[uint64]string{}
	for i := range imported {
		c.notes[imported[i].Basis.Message.Seq] = slackimport.NoteOfCopy(&imported[i])
	}
	return then.ReadMessages(id, from, to, c.then.fetch)
}

func (c *roomCopy) copyMessages(ctx context.Context, retentionSec int64) error {
	c.skipped = c.room.First - 1
	if last, err := strconv.ParseUint(c.to.Mark, 10, 64); err == nil {
		c.skipped = last - c.to.Messages
		retentionSec = 0
	}
	line := progress.From(ctx)
	defer line.Start("restoring messages", int64(c.room.Last-c.skipped), progress.Items)()
	for from := c.skipped + 1; from <= c.room.Last; from += exportPage {
		page, err := c.readPage(from, min(from+exportPage-1, c.room.Last))
		for i := 0; i < len(page) && err == nil; i++ {
			if m := &page[i]; m.Seq == c.skipped+1 && retentionSec > 0 &&
				m.Time <= c.now.time-retentionSec*int64(time.Second) {
				c.skipped++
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
	msg := c.now.state.WithoutErased(chat.ImportMessage{
		Conversation: c.to.ID, Seq: m.Seq - c.skipped, Mark: fmt.Sprint(m.Seq), Author: m.Author, Date: m.Date,
		Time: max(m.Time, 1),
		Body: m.Body, Notice: m.Notice, Edited: m.Edited != 0, OpensThread: m.Replies > 0, Reactions: m.Reactions,
		PinnedBy: m.PinnedBy,
		Note:     c.notes[m.Seq],
	})
	switch {
	case m.ReplyTo <= c.skipped: // not a reply, or its root has expired: post at the top level
	case m.Placement == chat.InConversation || c.replies[m.ReplyTo] == 0:
		msg.Quote = m.ReplyTo - c.skipped
	default:
		c.replies[m.ReplyTo]--
		msg.Root = m.ReplyTo - c.skipped
		msg.Placement = m.Placement
		msg.EndsThread = c.replies[m.ReplyTo] == 0
	}
	if msg.OpensThread {
		c.replies[m.Seq] = m.Replies
	}
	if msg.Seq <= c.to.Messages {
		return nil
	}
	if m.Files != nil && msg.Body != "" {
		if err := c.upload(ctx, m, &msg); err != nil {
			return err
		}
	}
	c.batch = append(c.batch, msg)
	c.bytes += msg.Size()
	if msg.Files == "" && len(c.batch) < replica.MaxImportMessages && c.bytes < replica.MaxImportBytes/2 {
		return nil
	}
	return c.flush(ctx)
}

func (c *roomCopy) upload(ctx context.Context, m *chat.ExportedMessage, msg *chat.ImportMessage) error {
	var ids []chat.FileID
	var stored, missing []string
	for _, f := range m.Files.List {
		lacking, err := backupfiles.Copy(ctx, "restoring a file", []chat.File{f}, c.files, func(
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
	c.missing = append(c.missing, missing...)
	msg.Body = chat.WithFiles(m.Text(), append(missing, stored...)...)
	msg.Files = chat.FileIDsOf(ids...)
	return nil
}

func (c *roomCopy) flush(ctx context.Context) error {
	ctx, stop := context.WithTimeout(ctx, restoreCallTime)
	defer stop()
	did, err := c.cluster.Messages(ctx, c.batch)
	c.batch = nil
	c.bytes = 0
	if err != nil {
		return fmt.Errorf("restore message %d: %w", did.Seq+c.skipped, err)
	}
	return nil
}
