package chat

import (
	"cmp"
	"slices"
	"strings"
)

// The part of teamTwin that is core/chat/rules/erasure.md. It erases at once, and knows nothing of sweeps.

type twinErasure struct {
	retention    int64 // of the cluster
	unsendAlways bool
	reports      []twinReport
	actions      []string // "eve deleteroom", or without a name for an operator
	erasedTexts  []string
}

type twinReport struct {
	Report
	msg *teamMessage
	by  *teamPerson
}

// twinSystem writes in the WarningRoom.
var twinSystem = &teamPerson{Person: Person{Name: "system"}}

// gone says that a message is erased with all before it.
func (msg *teamMessage) gone() bool { return msg.seq <= msg.in.erased }

func (msg *teamMessage) hasText() bool { return !msg.unsent && msg.author.erasedAt == 0 }

func (tw *teamTwin) setText(msg *teamMessage, text string) {
	if msg.text != "" {
		tw.erasedTexts = append(tw.erasedTexts, msg.text)
	}
	msg.text = text
}

// strip takes a message's reactions and pin, and says whether it had any.
func (msg *teamMessage) strip() (had bool) {
	had = len(msg.emoji) > 0 || msg.pinnedBy != nil
	msg.emoji, msg.reactors, msg.pinnedBy = nil, nil, nil
	return had
}

func (tw *teamTwin) takeBack(msg *teamMessage) {
	tw.setText(msg, "")
	if msg.unsent, msg.edited = true, tw.at.Index; msg.strip() {
		tw.touch(msg)
	}
	for other, m := range msg.in.members {
		if m.joined < msg.seq {
			delete(msg.mentions, other)
		}
	}
}

// did adds to the record of actions. nil stands for an operator.
func (tw *teamTwin) did(p *teamPerson, kind string) {
	tw.actions = append(tw.actions, cmp.Or(p, &teamPerson{}).Name+" "+kind)
}

func (tw *teamTwin) closeReports(closes func(twinReport) bool) {
	tw.reports = slices.DeleteFunc(tw.reports, closes)
}

// reported gives a message with an open report. The id of its conversation is enough, also for somebody who may not read it.
func (tw *teamTwin) reported(p *teamPerson, in Where, seq uint64) *teamMessage {
	readable, _ := tw.find(p, in)
	for _, r := range tw.reports {
		if r.msg.seq == seq && (r.msg.in == readable || r.msg.in.id == in.ID) {
			return r.msg
		}
	}
	return nil
}

func (tw *teamTwin) readable(p *teamPerson, in Where, seq uint64) (*teamMessage, Code) {
	switch c, code := tw.find(p, in); {
	case code != OK:
		return nil, code
	case seq < c.first(p) || seq > c.last():
		return nil, NoSuchMessage
	default:
		return c.messages[seq-1], OK
	}
}

func (tw *teamTwin) remove(p *teamPerson, c RemoveMessage) Code {
	msg := tw.reported(p, c.In, c.Seq)
	if msg == nil || !p.Admin {
		var code Code
		if msg, code = tw.readable(p, c.In, c.Seq); code != OK {
			return code
		}
		if m := msg.in.members[p]; msg.in.pair != nil || msg.in.group || !p.Admin && (m == nil || !m.owner) {
			return NotAllowed
		}
	}
	switch {
	case tw.blind:
		return Retry
	case !msg.hasText():
		return Unsent
	case p.Admin:
		tw.did(p, "removemessage")
	}
	tw.takeBack(msg)
	tw.closeReports(func(r twinReport) bool { return r.msg == msg })
	msg.removedBy = p
	return OK
}

func (tw *teamTwin) report(p *teamPerson, c ReportMessage) Code {
	msg, code := tw.readable(p, c.In, c.Seq)
	switch {
	case code != OK:
		return code
	case tw.blind:
		return Retry
	case !msg.hasText():
		return Unsent
	case msg.author == p:
		return Yourself
	case len(c.Reason) > 500:
		return TooLarge
	case strings.Contains(c.Reason, "\n"):
		return BadText
	case slices.ContainsFunc(tw.reports, func(r twinReport) bool { return r.msg == msg && r.by == p }):
		return OK
	case tw.reported(p, c.In, c.Seq) == nil:
		tw.tellAdministrators()
	}
	tw.reports = append(tw.reports, twinReport{Report{ID: tw.at.Index, Message: msg.index, Date: tw.at.Date, Reason: c.Reason}, msg, p})
	return OK
}

func (tw *teamTwin) tellAdministrators() {
	c := tw.room(Where{Name: WarningRoom})
	if c == nil {
		c = tw.open(WarningRoom)
		c.private, c.topic = true, warningRoomTopic
	}
	for _, p := range tw.living() {
		if !p.Admin {
			delete(c.members, p)
		} else if c.members[p] == nil {
			c.join(p)
		}
	}
	tw.say(c, twinSystem, Send{Body: reportedText})
}

// administer is a command of an administrator, or with nil of an operator.
func (tw *teamTwin) administer(p *teamPerson, cmd Command) Code {
	if p != nil && !p.Admin {
		return NotAdmin
	}
	switch c := cmd.(type) {
	case DismissReport:
		msg := tw.reported(p, c.In, c.Seq)
		if msg == nil {
			return NoSuchReport
		}
		tw.closeReports(func(r twinReport) bool { return r.msg == msg })
		tw.did(p, "dismissreport")
		return OK
	case DeleteRoom:
		return tw.deleteRoom(p, c)
	case EraseUser:
		return tw.eraseUser(p, c)
	case CreateBot:
		return tw.createBot(c)
	case SetBotToken:
		return tw.setBotToken(p, c)
	}
	return tw.setRetention(p, cmd.(SetRetention))
}

func (tw *teamTwin) conv(id ConversationID) *teamConv {
	if i := slices.IndexFunc(tw.convs, func(c *teamConv) bool { return c.id == id }); i >= 0 {
		return tw.convs[i]
	}
	return nil
}

func (tw *teamTwin) deleteRoom(p *teamPerson, cmd DeleteRoom) Code {
	switch c := tw.conv(cmd.Room); {
	case c == nil || c.pair != nil || c.group:
		return NoSuchRoom
	case c.name == General && !c.archived:
		return NotAllowed
	case twinKey(cmd.Name) != twinKey(c.name):
		return NotConfirmed
	case !c.deleted:
		c.archive()
		c.deleted, c.members, c.retention = true, nil, 0
		tw.eraseThrough(c, c.last())
		tw.did(p, "deleteroom")
	}
	return OK
}

func (tw *teamTwin) eraseThrough(c *teamConv, through uint64) {
	for _, msg := range c.messages[c.erased:through] {
		tw.setText(msg, "")
	}
	for _, m := range c.members {
		m.read = max(m.read, through)
	}
	c.erased, c.erasedAt = through, tw.at.Index
	tw.closeReports(func(r twinReport) bool { return r.msg.gone() })
}

func (tw *teamTwin) eraseUser(p *teamPerson, c EraseUser) Code {
	i := slices.IndexFunc(tw.people, func(other *teamPerson) bool { return other.UID == c.UID && other.Name == twinKey(c.Name) })
	switch {
	case i < 0:
		return NoSuchUser
	case tw.people[i] == p:
		return Yourself
	case tw.people[i].erasedAt == 0:
		tw.delete(tw.people[i])
		tw.erase(tw.people[i])
		tw.did(p, "eraseuser")
	}
	return OK
}

func (tw *teamTwin) erase(p *teamPerson) {
	p.erasedAt = tw.at.Index
	for _, c := range tw.convs {
		for _, msg := range c.messages {
			for key := range msg.reactors {
				msg.dropReaction(key, p)
			}
			if msg.author == p {
				tw.setText(msg, "")
				msg.strip()
				msg.edited, msg.removedBy = tw.at.Index, nil
			}
		}
	}
	tw.closeReports(func(r twinReport) bool { return r.by == p || r.msg.author == p })
}

func (tw *teamTwin) setRetention(p *teamPerson, c SetRetention) Code {
	own := &tw.retention
	switch room := tw.room(Where{ID: c.Room}); {
	case c.Cluster == (c.Room != 0), c.Seconds > 36_500*24*3600, c.Seconds < -1, c.Seconds == -1 && c.Cluster:
		return BadRetention
	case c.Cluster:
	case room == nil || room.group:
		return NoSuchRoom
	default:
		own = &room.retention
	}
	if *own != c.Seconds {
		*own = c.Seconds
		tw.did(p, "setretention")
	}
	return OK
}

func (c *teamConv) retentionInForce() int64 {
	switch {
	case c.retention == -1 || c.hidden:
		return 0
	case c.retention == 0:
		return c.twin.retention
	}
	return c.retention
}

// overdue is the last message that is too old now. If none is, it is the last erased one.
func (tw *teamTwin) overdue(c *teamConv) uint64 {
	seq, seconds := c.erased, c.retentionInForce()
	for seconds > 0 && seq < c.last() && tw.at.Time-c.messages[seq].time >= seconds*second {
		seq++
	}
	return seq
}

// expire believes nothing of an ExpireMessages but the numbers.
func (tw *teamTwin) expire(cmd ExpireMessages) {
	for _, item := range cmd.Items {
		if c := tw.conv(item.Conversation); c.erased < item.Through && item.Through <= tw.overdue(c) {
			tw.eraseThrough(c, item.Through)
		}
	}
}

// erasures is what p is to drop of its copies, after a position.
func (tw *teamTwin) erasures(p *teamPerson, after uint64) (list Erasures) {
	for _, c := range tw.convs {
		switch {
		case c.erasedAt <= after:
		case c.deleted:
			list.Rooms = append(list.Rooms, c.id)
		case c.readableBy(p):
			list.Conversations = append(list.Conversations, ErasedSpan{c.id, c.erased})
		}
	}
	for _, other := range tw.people {
		if other.erasedAt > after {
			list.Accounts = append(list.Accounts, other.UID)
		}
	}
	return list
}
