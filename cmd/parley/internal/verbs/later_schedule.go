package verbs

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"time"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/render"
	"parley/internal/terminal/textinput"
	"parley/internal/text/when"
	"parley/realnet/client"
)

// This file contains \schedule and the code shared by scheduled messages, reminders and status expiry. later.go lists
// and manages them.

// scheduleRequest is a chat.Schedule whose time has not been parsed yet.
type scheduleRequest struct {
	chat.Schedule
	at    typedTime
	files []event.File // uploaded attachments, which Body lists at its end
	key   string       // idempotency key from --id
	notes []string     // warnings about mentions that notify no one
}

func scheduledSend(c chat.Send) chat.Schedule {
	return chat.Schedule{Kind: chat.ScheduledMessage, To: c.To, ToUID: c.ToUID, Body: c.Body, ReplyTo: c.ReplyTo,
		Placement: c.Placement,
		Files:     c.Files}
}

func withTime(c chat.Schedule, due when.Time) chat.Schedule {
	c.Due = due.DueMs()
	c.Repeat = due.Every
	return c
}

func (o *scheduleRequest) job(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	due, done, err := o.at.readOnce(ctx, s, o.key)
	defer done()
	if err != nil {
		s.DropFiles(ctx, o.files, err)
		return r, err
	}
	c := withTime(o.Schedule, due)
	// A message to oneself would not trigger a notification, so make it a personal reminder.
	if c.Kind == chat.Reminder && format.SameName(c.To, s.Profile.Device.Account) {
		c.To = ""
		c.ToUID = 0
	}
	_, reply, err := cluster.InThread(c.ReplyTo, func(root uint64) (replica.Reply, error) {
		c.ReplyTo = root
		return s.Await(ctx, client.Request{Command: c, Key: o.key}, render.DetailsOf(c), nil)
	})
	s.DropFiles(ctx, o.files, err)
	r.Lines = []cluster.JobLine{s.NewlyScheduled(c, reply, due.At.Location(), o.files...)}
	r.Notes = o.notes
	r.Pos = uint64(reply.Pos.Index)
	return r, explainKey(o.key, "parley later", err)
}

// resolveAndWarn runs the checks that precede any message. It resolves typed names to account names, and
// returns a plan with a question if the recipient's name was reused or a mention would notify many people.
func (o *scheduleRequest) resolveAndWarn(ctx context.Context, s *cluster.Session) (p cluster.Plan, _ error) {
	due, err := o.at.read(ctx, s, time.Now())
	if err != nil || o.To == "" {
		return p, err
	}
	o.Body, o.notes = s.WithAccountNames(ctx, o.To, o.Body, "")
	if o.ToUID == 0 && !format.HasMembers(o.To) {
		meant := lookUpBriefly(ctx, s, o.To)
		o.ToUID = meant.UID
		if meant.Namesake != 0 {
			p.Question = s.Painter().ReusedNameWarning(meant.Name, meant.Namesake) + ". Write to the new account?"
		}
	}
	if p.Question == "" {
		p.Question = s.MentionQuestion(ctx, o.To, o.Body, nil)
	}
	if p.Question != "" {
		p.Warning = []string{"it is for " + due.String()}
	}
	return p, nil
}

// confirm asks the line-mode user to confirm the time and the recipients if necessary, and then calls yes.
func (o *scheduleRequest) confirm(d *linemode.Dialogue, yes func(*linemode.Dialogue) []linemode.Action) []linemode.Action {
	return o.at.confirmAmPm(d, func(d *linemode.Dialogue) []linemode.Action { return d.Prepare(o.resolveAndWarn, yes) })
}

// check validates the recipient and the text. needsText is false only for a reminder about a message or a message with
// attachments.
func (o *scheduleRequest) check(needsText bool) error {
	if o.To != "" {
		if err := cluster.CheckRecipient(o.To); err != nil {
			return err
		}
	}
	if o.Body == "" && !needsText {
		return nil
	}
	return textinput.CheckBody(o.Body)
}

// handleScheduleLine handles \schedule [#ROOM|@NAME] TIME [--file FILE…] [--] TEXT.
func handleScheduleLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	const usage = `usage: \schedule TIME TEXT, or \schedule TIME --file FILE… -- TEXT; TIME is such as tomorrow 9:00`
	o := &scheduleRequest{Schedule: scheduledSend(d.Draft())}
	if err := d.CheckRecipients(c.Rest); err != nil {
		return d.Refuse(err)
	}
	to, rest := cutRecipient(c.Rest)
	if to != "" {
		o.Schedule = scheduledSend(chat.Send{To: d.ResolveName(to)})
	}
	o.at, o.Body = cutTime(rest)
	var paths []string
	whole := true
	if at, files, found := strings.Cut(rest, " --file "); found && !strings.Contains(at+" ", " -- ") &&
		!strings.Contains(at, "\n") {
		o.at = typedTime{text: at}
		paths, o.Body, whole = linemode.CutPaths(files)
	}
	paths, keepLocation := cutFlag(paths, "--keep-location")
	paths, _ = cutFlag(paths, "--file") // --file may be repeated, as in a shell
	switch {
	case o.To == "":
		return d.Invalid(c.Line, noConversationHint)
	case o.at.text == "", !whole, slices.Contains(paths, "-"), o.Body == "" && len(paths) == 0:
		return d.Invalid(c.Line, usage)
	}
	list, err := outgoingFiles(paths, "", keepLocation)
	if err = cmp.Or(err, o.check(len(list) == 0)); err != nil {
		return d.Refuse(err)
	}
	return o.confirm(d, func(d *linemode.Dialogue) []linemode.Action {
		if len(list) == 0 {
			return d.Run(o.job)
		}
		return d.TransferAndRun(o.upload(list), o.job)
	})
}

func (o *scheduleRequest) upload(list []outgoingFile) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		if o.files, err = uploadFromLineMode(ctx, s, `\schedule TIME --file`, o.To, o.Body, list); err != nil {
			return r, err
		}
		o.Body = event.WithFiles(o.Body, o.files)
		o.Files = cluster.Attach(chat.Send{}, o.files).Files
		return r, nil
	}
}

// cutRecipient splits off a first word that is #ROOM or @NAME.
func cutRecipient(line string) (name, rest string) {
	word, rest := linemode.CutWord(strings.TrimLeft(line, " "))
	if name, _ = cutConversation([]string{word}); name == "" {
		return "", line
	}
	return name, rest
}
