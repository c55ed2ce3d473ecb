package chat

import "slices"

// The part of teamTwin that is about hooks, bots and their posts.

// twinProgram is what a teamPerson has if it is a program.
type twinProgram struct {
	token          InviteHash
	room           *teamConv // of a hook
	maker          *teamPerson
	date, lastDate int64
	posts          map[PostKey]*teamMessage
}

// add makes an account without a device.
func (tw *teamTwin) add(name string, lives, program bool) *teamPerson {
	p := &teamPerson{Person: Person{UID: UID(tw.at.Index), Name: name, Bot: program}, gone: !lives, neverLived: !lives, blocks: map[*teamPerson]bool{}}
	p.posts = map[PostKey]*teamMessage{}
	tw.people = append(tw.people, p)
	return p
}

func (tw *teamTwin) byUID(uid UID) *teamPerson {
	if i := slices.IndexFunc(tw.people, func(p *teamPerson) bool { return p.UID == uid }); i >= 0 {
		return tw.people[i]
	}
	return nil
}

func (p *teamPerson) isLabel() bool { return p.neverLived && p.Bot }

// works says that p has a token that is good.
func (p *teamPerson) works() bool {
	if p.room == nil {
		return p.token != InviteHash{} && !p.gone
	}
	return p.token != InviteHash{} && p.erasedAt == 0 && !p.room.deleted
}

func (tw *teamTwin) holder(token InviteHash) *teamPerson {
	if i := slices.IndexFunc(tw.people, func(p *teamPerson) bool { return p.works() && p.token == token }); i >= 0 {
		return tw.people[i]
	}
	return nil
}

func (tw *teamTwin) refusesToken(token InviteHash) bool {
	return token == InviteHash{} || tw.holder(token) != nil
}

func (c *teamConv) ownedBy(p *teamPerson) bool { return c.members[p] != nil && c.members[p].owner }

func (tw *teamTwin) createHook(p *teamPerson, c CreateHook) Code {
	r := tw.room(c.Room)
	switch {
	case r == nil || r.archived || !r.readableBy(p):
		return NoSuchRoom
	case !r.managedBy(p) && r.members[p] == nil:
		return NotMember
	case !r.managedBy(p) || p.Guest:
		return NotAllowed
	case !twinName(c.Name):
		return BadName
	case tw.refusesToken(c.Hash):
		return BadToken
	}
	hook := tw.add(c.Name, false, true)
	hook.token, hook.room, hook.maker, hook.date = c.Hash, r, p, tw.at.Date
	tw.notice(r, p)
	return OK
}

func (tw *teamTwin) revokeHook(p *teamPerson, c RevokeHook) Code {
	hook := tw.byUID(c.ID)
	if hook == nil || hook.room == nil || !hook.works() || !p.Admin && !hook.room.ownedBy(p) {
		return NoSuchHook
	}
	hook.token = InviteHash{}
	return OK
}

// hooks lists those of a room, or with nil all.
func (tw *teamTwin) hooks(in *teamConv) (list []Hook) {
	for _, p := range tw.people {
		if p.room != nil && p.works() && (in == nil || p.room == in) {
			list = append(list, Hook{p.UID, p.Name, p.room.id, p.room.name, p.maker.shown(), p.date, p.lastDate})
		}
	}
	return list
}

func (tw *teamTwin) createBot(c CreateBot) Code {
	switch bearer := tw.named(c.Name); {
	case !twinName(c.Name):
		return BadName
	case bearer != nil && bearer == tw.holder(c.Hash):
		return OK
	case bearer != nil:
		return NameTaken
	case tw.refusesToken(c.Hash):
		return BadToken
	}
	tw.add(c.Name, true, true).token = c.Hash
	return OK
}

func (tw *teamTwin) setBotToken(p *teamPerson, c SetBotToken) Code {
	switch bot := tw.named(c.Name); {
	case bot == nil:
		return NoSuchUser
	case bot == p:
		return Yourself
	case !bot.Bot:
		return NotBot
	case bot.token == c.Hash:
	case tw.holder(c.Hash) != nil:
		return BadToken
	default:
		bot.token, bot.device, bot.Online = c.Hash, DeviceID{}, false
	}
	return OK
}

// post gives the message of a Post, which may be an earlier one.
func (tw *teamTwin) post(c Post) (*teamMessage, Code) {
	tw.at.Date, tw.blind = c.Date, false
	p := tw.holder(c.Hash)
	switch {
	case p == nil:
		return nil, NoSuchHook
	case p.posts[c.Key] != nil:
		return p.posts[c.Key], OK
	case p.suspended || p.maker != nil && p.maker.suspended:
		return nil, Suspended
	}
	in := p.room
	switch {
	case in == nil:
		if code := tw.send(p, Send{To: c.To, Body: c.Body}); code != OK {
			return nil, code
		}
		in, _ = tw.find(p, Where{Name: c.To})
	case in.archived:
		return nil, NoSuchRoom
	case c.Body == "":
		return nil, Empty
	default:
		tw.say(in, p, Send{Body: c.Body}).mentionAddressed()
	}
	p.posts[c.Key], p.lastDate = in.messages[in.last()-1], c.Date
	return p.posts[c.Key], OK
}

// endHooksOf ends the hooks of an account that is deleted while it is suspended.
func (tw *teamTwin) endHooksOf(p *teamPerson) {
	for _, hook := range tw.people {
		if hook.maker == p && p.suspended {
			hook.token = InviteHash{}
		}
	}
}
