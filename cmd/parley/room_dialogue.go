package main

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"parley/core/chat"
)

// What can be typed in line mode about rooms and replies, and how a job is shown.

type (
	// runJob asks for a job. If it succeeds, the dialogue goes on with then.
	runJob struct {
		do   job
		then func(*dialogue) []act
	}
	jobDone struct {
		result jobResult
		then   func(*dialogue) []act
		err    error
	}
	// findRoom asks whether one is a member of the room that a line begins with.
	findRoom  struct{ line string }
	roomFound struct {
		line string
		room chat.Summary
		past []event // the last few messages
		err  error
	}
)

func (runJob) isAct()      {}
func (findRoom) isAct()    {}
func (jobDone) isInput()   {}
func (roomFound) isInput() {}

// hash takes a line that begins with #. It goes to a room only if one is a member; every other such line is text.
func (d *dialogue) hash(line string) []act {
	switch room, text := cutWord(line); {
	case !goodName(room[1:]):
		return d.plain(line)
	case sameName(room, d.to) && text != "":
		return d.plain(text)
	}
	return d.work(findRoom{line})
}

func (d *dialogue) roomFound(in roomFound) []act {
	room, text := cutWord(in.line)
	if d.me == "" { // logged out meanwhile
		return d.unsaid(room, text)
	}
	d.mode = atWork
	switch {
	case in.room.Member:
		d.to, d.toUID, d.gone = in.room.Name, chat.UID(in.room.ID), ""
		d.noteRoom(d.to)
		if text != "" {
			return d.plain(text)
		}
		return append(d.hint("%s: %s", safe(d.to), aboutRoom(in.room)), d.recall(in.past)...)
	case in.err != nil && !hasCode(in.err, "E_NO_SUCH_ROOM", "E_OLDER_SERVER"), // who should get it is not known
		in.err != nil && d.rooms[strings.ToLower(room)]: // one was removed, or it was archived: the text is not for others
		d.to, d.toUID = "", 0
		return append(d.failure(in.err, ""), d.unsaid(room, text)...)
	case d.terminal && d.to == "":
		err := cmp.Or(in.err, error(refusal(0, "E_NOT_MEMBER", details{name: room})))
		return append(d.failure(err, ""), d.unsaid(room, text)...)
	case in.err == nil:
		return append(d.hint(`you are not a member of %s, so this is text for %s; \join %[1]s joins it`, room, d.to), d.plain(in.line)...)
	}
	return d.plain(in.line)
}

// noteRoom remembers that somebody at a terminal has seen a conversation, if it is a room.
func (d *dialogue) noteRoom(name string) {
	if !d.terminal || !chat.IsRoom(name) {
		return
	}
	if d.rooms == nil {
		d.rooms = map[string]bool{}
	}
	d.rooms[strings.ToLower(name)] = true
}

// notAMention tells somebody in a room that a line which begins with @NAME leaves it.
func (d *dialogue) notAMention(line string) []act {
	if name, text := cutWord(line[1:]); chat.IsRoom(d.to) && goodName(name) && text != "" {
		return d.hint("this goes to %s alone; %s @%[1]s TEXT is a mention in the room", name, d.to)
	}
	return nil
}

// reply looks the message up, for its quote, and then sends like any other line.
func (d *dialogue) reply(seq uint64, text string) []act {
	to, uid := d.to, d.toUID
	var answered event
	return d.work(runJob{
		func(ctx context.Context, s *seat) (_ jobResult, err error) {
			answered, err = s.toAnswer(ctx, to, seq)
			return jobResult{}, err
		},
		func(d *dialogue) []act {
			return []act{send{d.sent.add(letter{to: to, uid: uid, body: text, replyTo: answered.Seq, quote: answered.quoted()})}}
		},
	})
}

func (d *dialogue) jobDone(in jobDone) []act {
	if d.me != "" { // it may have ended meanwhile
		d.mode = atWork
	}
	if in.err != nil {
		return d.failure(in.err, "")
	}
	var acts []act
	for _, line := range in.result.lines {
		acts = append(acts, say{line.text, line.object, timeColumns})
	}
	for _, text := range in.result.notes {
		acts = append(acts, note{text})
	}
	if in.result.pos != 0 {
		d.told = append(d.told, in.result.pos)
	}
	if in.then != nil && d.me != "" {
		acts = append(acts, in.then(d)...)
	}
	return acts
}

// echoes reports whether an event only repeats what a job has told. The feed is in the order of the log.
func (d *dialogue) echoes(e *event) bool {
	d.told = slices.DeleteFunc(d.told, func(pos uint64) bool { return pos < e.Pos })
	return e.Kind != kindSkipped && slices.Contains(d.told, e.Pos)
}
