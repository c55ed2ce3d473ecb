package linemode

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// This file handles line-mode input for rooms and replies, and prints the results of jobs.

type (
	// runJob is the action that starts a job. If the job succeeds, the dialogue calls then.
	runJob struct {
		do   cluster.Job
		then func(*Dialogue) []Action
	}
	jobDone struct {
		result cluster.JobResult
		then   func(*Dialogue) []Action
		err    error
	}
	// findRoom is the action that checks whether the user is a member of the room named at the start of line.
	findRoom  struct{ line string }
	roomFound struct {
		line string
		room chat.Summary
		past []event.Event // the last few messages
		like []string      // the user's rooms with similar names, if there is no such room
		err  error
	}
)

func (runJob) isAct()      {}
func (findRoom) isAct()    {}
func (jobDone) isInput()   {}
func (roomFound) isInput() {}

// hash handles a line that starts with #. It addresses a room, unless its first word has only # signs, as in a heading.
func (d *Dialogue) hash(line string) []Action {
	switch room, text := CutWord(line); {
	case strings.Trim(room, "#") == "":
		return d.plain(line)
	case !format.ValidRoom(room):
		return d.roomNotOpened(roomFound{line: line,
			err: problem.Refusal(0, "E_BAD_NAME", problem.Details{Name: room}).Local()})
	case format.SameName(room, d.to) && text != "":
		d.thread = thread{}
		return d.plain(text)
	}
	return d.work(findRoom{line})
}

func (d *Dialogue) roomFound(in roomFound) []Action {
	room, text := CutWord(in.line)
	if d.me == "" { // signed out in the meantime
		return d.unsaid(room, text)
	}
	d.mode = atWork
	if !in.room.Member {
		return d.roomNotOpened(in)
	}
	d.to = in.room.Name
	d.toUID = chat.UID(in.room.ID)
	d.gone = ""
	d.thread = thread{}
	if text != "" {
		return d.plain(text)
	}
	return append(d.hint("%s: %s", safe.Text(d.to), render.RoomLine(in.room)), d.recall(in.past)...)
}

// roomNotOpened rejects a line for a room that the user can't write to. The name may be mistyped, so neither this line
// nor the following ones go to the previous conversation.
func (d *Dialogue) roomNotOpened(in roomFound) []Action {
	room, text := CutWord(in.line)
	previous := d.to
	d.Deselect(room)
	isUnknown := in.err == nil || problem.HasCode(in.err, "E_NO_SUCH_ROOM", "E_BAD_NAME")
	if isUnknown && previous == "" && !d.terminal {
		return d.toWhom(in.line)
	}
	err := cmp.Or(in.err, error(problem.Refusal(0, "E_NOT_MEMBER", problem.Details{Name: room})))
	acts := append(d.failure(err, ""), d.unsaid(room, text)...)
	switch {
	case len(in.like) > 0:
		return append(acts, d.hint("did you mean %s?", safe.Text(strings.Join(in.like, " or ")))...)
	case isUnknown && previous != "":
		return append(acts, d.hint("to send text that starts with #, put the recipient first: %s %s",
			d.address(previous), safe.Line(in.line, 20))...)
	}
	return acts
}

// notAMention warns a user in a room or group DM that a line starting with @NAME is a DM, not a mention.
func (d *Dialogue) notAMention(line string) []Action {
	switch name, text := CutWord(line[1:]); {
	case !format.HasMembers(d.to) || !format.ValidName(name) || text == "":
		return nil
	case d.thread.root != 0:
		return d.hint(`this goes to %s alone; \thread %s %d @%[1]s TEXT is a mention in the thread`,
			name, d.address(d.to), d.thread.root)
	case chat.IsGroup(d.to):
		return d.hint("this goes to %s alone; %s @%[1]s TEXT is a mention in the group", name, d.address(d.to))
	default:
		return d.hint("this goes to %s alone; %s @%[1]s TEXT is a mention in the room", name, d.to)
	}
}

// followRename updates the current conversation's name if a message shows that the room was renamed.
func (d *Dialogue) followRename(e *event.Event) {
	if chat.IsRoom(d.to) && chat.IsRoom(e.Peer()) && chat.UID(e.Conversation) == d.toUID && !e.Former {
		d.to = e.Peer()
		if d.thread.root != 0 {
			d.thread.in = d.to
		}
	}
}

// Reply fetches message seq in order to quote it, and then sends text as a reply.
func (d *Dialogue) Reply(seq uint64, text string) []Action {
	to := d.to
	uid := d.toUID
	var answered event.Event
	return d.work(runJob{
		func(ctx context.Context, s *cluster.Session) (_ cluster.JobResult, err error) {
			answered, err = s.MessageToAnswer(ctx, to, seq)
			return cluster.JobResult{}, err
		},
		func(d *Dialogue) []Action {
			return d.submit(pendingSend{to: to, uid: uid, body: text, replyTo: answered.Seq, quote: answered.AsQuote()})
		},
	})
}

func (d *Dialogue) jobDone(in jobDone) []Action {
	if d.me != "" { // the session may have ended during the job
		d.mode = atWork
	}
	if in.err != nil {
		return d.failure(in.err, "")
	}
	var acts []Action
	for _, line := range in.result.Lines {
		acts = append(acts, say{line.Text, line.Object, timeColumns})
	}
	for _, text := range in.result.Notes {
		acts = append(acts, note{d.withSlashes(text)})
	}
	acts = append(acts, d.failure(in.result.Failed, "")...)
	if from := in.result.UnreadFrom; from.Seq != 0 {
		d.reading.KeepUnread(from)
		d.unreadFrom = from
	}
	if in.result.Pos != 0 {
		d.told = append(d.told, in.result.Pos)
	}
	if in.then != nil && d.me != "" {
		acts = append(acts, in.then(d)...)
	}
	return acts
}

// isAlreadyReported reports whether an event only repeats a job's printed result. It relies on the feed being in log
// order to discard older positions.
func (d *Dialogue) isAlreadyReported(e *event.Event) bool {
	d.told = slices.DeleteFunc(d.told, func(pos uint64) bool { return pos < e.Pos })
	return e.Kind != event.KindSkipped && slices.Contains(d.told, e.Pos)
}
