package main

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
)

// What can be typed in line mode about rooms, edits, replies, read marks and search.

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

// shortForm takes the commands that are short forms of parley room, edit and so on.
func (d *dialogue) shortForm(word, rest, line string) []act {
	if i := slices.IndexFunc(roomVerbs, func(v roomVerb) bool { return v.name == word }); i >= 0 {
		return d.roomVerb(roomVerbs[i], strings.Fields(rest), line)
	}
	switch word {
	case "rooms":
		return d.work(runJob{do: listRooms(false)})
	case "unread":
		return d.work(runJob{do: countUnread(strings.TrimPrefix(strings.TrimSpace(rest), "@"))})
	case "mark":
		return d.mark(strings.Fields(rest), line)
	case "search":
		in, words := cutConversation(strings.Fields(rest))
		if len(words) == 0 {
			return d.invalid(line, `\search WORDS, \search #ROOM WORDS or \search @NAME WORDS`)
		}
		return d.work(runJob{do: search(strings.Join(words, " "), in, usualHits)})
	case "edit", "unsend", "reply":
		return d.aboutMessage(word, strings.TrimLeft(rest, " "), line)
	}
	return d.unknownCommand(word, line)
}

// cutConversation splits off a first word that is #ROOM or @NAME.
func cutConversation(words []string) (name string, rest []string) {
	if len(words) == 0 || words[0][0] != '#' && words[0][0] != '@' {
		return "", words
	}
	return strings.TrimPrefix(words[0], "@"), words[1:]
}

// roomVerb is \join and the like. Most are about the room in the prompt unless they name another.
func (d *dialogue) roomVerb(v roomVerb, words []string, line string) []act {
	private := false
	if i := slices.Index(words, "--private"); v.op == chat.CreateRoom && i >= 0 {
		private, words = true, slices.Delete(words, i, i+1)
	}
	room, enters := d.to, v.op == chat.CreateRoom || v.op == chat.JoinRoom
	switch {
	case len(words) > 0 && (chat.IsRoom(words[0]) || enters || len(words) > v.most):
		room, words = roomName(words[0]), words[1:]
	case enters, v.op == chat.ArchiveRoom:
		room = ""
	}
	switch {
	case !chat.IsRoom(room) || len(words) < v.least || len(words) > v.most:
		return d.invalid(line, `it is \`+v.name+" #ROOM"+v.arguments)
	case v.op == chat.CreateRoom && !private && len(words) == 1 && strings.TrimLeft(words[0], "-") == "private":
		return d.invalid(line, `\create `+safe(room)+" --private makes a private room")
	case v.op == chat.SetTopic && slices.Equal(words, []string{"''"}):
		words[0] = ""
	}
	do, err := v.job(room, words, private)
	if err != nil {
		return d.failure(err, "")
	}
	return d.work(runJob{do, func(d *dialogue) []act {
		if enters {
			d.to, d.toUID = "", 0
			return d.work(findRoom{room})
		}
		if (v.op == chat.LeaveRoom || v.op == chat.ArchiveRoom) && sameName(room, d.to) {
			d.to, d.toUID = "", 0
		}
		return nil
	}})
}

// mark is \mark read|unread [CONV] [N].
func (d *dialogue) mark(words []string, line string) []act {
	const how = `\mark unread or \mark read, then #ROOM or @NAME, then perhaps the number of a message`
	if len(words) == 0 {
		return d.invalid(line, how)
	}
	move := map[string]func(string, uint64) job{"read": markRead, "unread": markUnread}[words[0]]
	name, words := cutConversation(words[1:])
	seq, err := parseSeq(cmp.Or(strings.Join(words, " "), "last"))
	if name = cmp.Or(name, d.to); move == nil || name == "" || err != nil {
		return d.invalid(line, how)
	}
	return d.work(runJob{do: move(name, seq)})
}

// aboutMessage is \edit, \unsend and \reply, in the conversation of the prompt. Alone, each shows the numbers.
func (d *dialogue) aboutMessage(verb, rest, line string) []act {
	how := `\` + verb + " N TEXT; without N, or with . for it, the last message is meant"
	if verb == "unsend" {
		how = `\unsend N takes message N back, \unsend . your last one`
	}
	first, text := cutWord(rest)
	seq, err := strconv.ParseUint(first, 10, 63)
	if first != "." && (err != nil || seq == 0) {
		seq, text = lastMessage, rest
	}
	switch bad := checkBody(text); {
	case d.to == "":
		return d.invalid(line, "in which conversation? Type @NAME or #ROOM first")
	case rest == "":
		return d.work(runJob{do: showNumbers(d.to, how)})
	case (verb == "unsend") != (text == ""):
		return d.invalid(line, how)
	case text != "" && bad != nil:
		return d.failure(bad, "")
	case verb == "reply":
		return d.reply(seq, text)
	case seq == lastMessage && len(d.sent.under) > 0: // the one before it would be changed
		return d.failure(&problem{exit: exitNotApplied, text: "your last message is still on its way", hint: "try again when it is sent"}, "")
	}
	return d.work(runJob{do: revise(d.to, seq, text)})
}

// showNumbers shows the last messages with their numbers, and how to use those.
func showNumbers(name, how string) job {
	return func(ctx context.Context, s *seat) (r jobResult, _ error) {
		list, err := s.messages(ctx, replica.History{With: name, Latest: true}, 10)
		r.addMessages(s.painter(), list)
		r.notes = []string{how}
		return r, err
	}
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
		line.hang = timeColumns
		acts = append(acts, line)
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

// shortHint turns a hint about parley room into one for line mode.
var shortHint = strings.NewReplacer("parley room list", `\rooms`, "parley room ", `\`, "'", "")
