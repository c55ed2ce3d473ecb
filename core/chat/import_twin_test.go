package chat

import (
	"cmp"
	"slices"
	"strings"
)

// The part of teamTwin that is core/chat/rules/imports.md.

// twinImport is what a teamConv has if an import has begun it.
type twinImport struct {
	source, mark string
	count        uint64        // of the imported messages
	between      []*teamPerson // who alone may write, if it is to become a direct conversation
	open         map[uint64]bool
}

func (tw *teamTwin) importedFrom(source string) *teamConv {
	if i := slices.IndexFunc(tw.convs, func(c *teamConv) bool { return c.source == source && source != "" && !c.deleted }); i >= 0 {
		return tw.convs[i]
	}
	return nil
}

// importedAs gives the conversation with an id, if an import has begun it.
func (tw *teamTwin) importedAs(id ConversationID) *teamConv {
	if c := tw.conv(id); c != nil && c.source != "" && !c.deleted {
		return c
	}
	return nil
}

// talkers gives the accounts with these uids, unless one is none or a label.
func (tw *teamTwin) talkers(uids ...UID) (list []*teamPerson, ok bool) {
	for _, uid := range uids {
		if p := tw.byUID(uid); p == nil || p.isLabel() {
			return nil, false
		} else if !slices.Contains(list, p) {
			list = append(list, p)
		}
	}
	return list, true
}

func (tw *teamTwin) importAccount(c ImportAccount) Code {
	lives, bearer := c.Role != AsDeleted && c.Role != AsLabel, tw.named(c.Name)
	switch {
	case tw.sources[c.Source] != nil:
		return OK
	case c.Source == "":
		return BadImport
	case c.Existing != 0 && (bearer == nil || bearer.UID != c.Existing):
		return NoSuchUser
	case c.Existing != 0:
		tw.sources[c.Source] = bearer
		return OK
	case !twinName(c.Name):
		return BadName
	case lives && bearer != nil:
		return NameTaken
	}
	p := tw.add(c.Name, lives, c.Role == AsBot || c.Role == AsLabel)
	if tw.sources[c.Source] = p; lives {
		p.DisplayName, p.Title, p.Guest = c.DisplayName, c.Title, c.Role == AsGuest
	}
	if in := tw.room(general); in != nil && !in.private && c.Role == AsMember {
		in.join(p)
	}
	return OK
}

func (tw *teamTwin) beginImport(c BeginImport) Code {
	between, ok := tw.talkers(c.Pair[:]...)
	switch {
	case tw.importedFrom(c.Source) != nil:
		return OK
	case c.Source == "":
		return BadImport
	case strings.Contains(c.Name, " "):
		return BadName
	case c.Pair != [2]UID{} && !ok:
		return NoSuchUser
	}
	r := tw.open(c.Name)
	r.hidden, r.archived, r.private = true, true, c.Private || ok
	r.twinImport = twinImport{source: c.Source, between: between, open: map[uint64]bool{}}
	return OK
}

// importMessage is told whether the sweep of an erased account is under way, of which the twin knows nothing.
func (tw *teamTwin) importMessage(m ImportMessage, sweeping bool) Code {
	c, author := tw.importedAs(m.Conversation), tw.byUID(m.Author)
	if tw.at.Date = m.Date; m.Author == 0 {
		author = twinSystem
	}
	switch {
	case c == nil:
		return NoSuchRoom
	case 1 <= m.Seq && m.Seq <= c.count:
		return OK
	case !c.hidden:
		return NotAllowed
	case m.Seq != c.count+1 || sweeping:
		return Retry
	case m.Root != 0 && (m.OpensThread || m.Notice), c.between != nil && m.Notice:
		return BadImport
	case author == nil:
		return NoSuchUser
	case c.between != nil && !slices.Contains(c.between, author):
		return NotMember
	case m.Root != 0 && !c.open[m.Root], m.Quote >= m.Seq:
		return NoSuchMessage
	}
	msg := tw.say(c, author, Send{ReplyTo: m.Root + m.Quote, Placement: m.Placement})
	c.count, c.mark, c.open[m.Seq], msg.notice = m.Seq, m.Mark, m.OpensThread, m.Notice
	switch {
	case author.erasedAt != 0:
		msg.edited = author.erasedAt
	case m.Body == "":
		msg.unsent, msg.edited = true, tw.at.Index
	default:
		tw.fill(msg, m)
	}
	if m.Root != 0 {
		tw.importReply(c.messages[m.Root-1], msg, m.EndsThread)
	}
	return OK
}

// fill gives an imported message its text, reactions and pin.
func (tw *teamTwin) fill(msg *teamMessage, m ImportMessage) {
	if msg.edited = tw.at.Index * bit(m.Edited); !m.Notice {
		msg.text = m.Body
	}
	for _, r := range m.Reactions {
		for _, uid := range r.By {
			p, key := tw.byUID(uid), twinEmoji[r.Emoji]
			if p.erasedAt != 0 || slices.Contains(msg.reactors[key], p) {
				continue
			}
			if msg.reactors[key] = append(msg.reactors[key], p); len(msg.reactors[key]) == 1 {
				msg.emoji = append(msg.emoji, r.Emoji)
			}
		}
	}
	if msg.pinnedBy = tw.byUID(m.PinnedBy); msg.pinnedBy != nil || len(msg.emoji) > 0 {
		tw.touch(msg)
	}
}

func (tw *teamTwin) importReply(root, msg *teamMessage, last bool) {
	root.replies = append(root.replies, msg)
	tw.touch(root)
	if root.in.open[root.seq] = !last; !last {
		return
	}
	for _, said := range append([]*teamMessage{root}, root.replies...) {
		if !said.author.gone && said.author != twinSystem {
			root.followers[said.author] = msg.seq
		}
	}
}

func (tw *teamTwin) finishImport(f FinishImport) Code {
	c := tw.importedAs(f.Conversation)
	people, ok := tw.talkers(f.Members...)
	switch {
	case c == nil:
		return NoSuchRoom
	case !c.hidden:
		return OK
	case !ok:
		return NoSuchUser
	case f.Name != "":
		return tw.finishRoom(c, f, people)
	case c.last() == 0:
		return Empty
	case c.between != nil:
		return tw.finishDirect(c)
	}
	return tw.finishGroup(c, f, people)
}

// show lets a room appear for those of some people who live.
func (c *teamConv) show(name string, archived bool, people []*teamPerson) {
	c.name, c.hidden, c.archived, c.shared = name, false, archived, c.private
	for _, p := range people {
		if !p.gone {
			c.join(p)
		}
	}
}

func anyLives(people []*teamPerson) bool {
	return slices.ContainsFunc(people, func(p *teamPerson) bool { return !p.gone })
}

func (tw *teamTwin) finishRoom(c *teamConv, f FinishImport, people []*teamPerson) Code {
	archived := f.Archived || c.private && !anyLives(people)
	switch old := tw.room(Where{Name: f.Name}); {
	case strings.Contains(f.Name, " "):
		return BadName
	case old == nil || archived:
	case old.name != General || old.last() > 0 || c.private:
		return NameTaken
	default:
		for p := range old.members {
			people = append(people, p)
		}
		old.archive()
		c.retention, old.retention, old.deleted, old.members = cmp.Or(c.retention, old.retention), 0, true, nil
		tw.eraseThrough(old, 0)
	}
	c.show(f.Name, archived, people)
	for p, m := range c.members {
		m.owner = slices.Contains(f.Owners, p.UID)
	}
	c.topic = f.Topic
	return OK
}

func (tw *teamTwin) finishGroup(c *teamConv, f FinishImport, people []*teamPerson) Code {
	var names []string
	for _, p := range people {
		names = append(names, p.Name)
	}
	slices.Sort(names)
	name, archived := strings.Join(names, ","), f.Archived || slices.ContainsFunc(people, func(p *teamPerson) bool { return p.gone })
	switch {
	case len(slices.Compact(names)) < len(f.Members), len(people) < 3, !c.private:
		return BadGroup
	case !archived && tw.room(Where{Name: name}) != nil:
		return NameTaken
	}
	c.show(name, archived, people)
	c.group, c.retention = true, 0
	return OK
}

func (tw *teamTwin) finishDirect(c *teamConv) Code {
	a, b := c.between[0], c.between[len(c.between)-1]
	if slices.ContainsFunc(tw.convs, func(other *teamConv) bool { return slices.Contains(other.pair, a) && other.partner(a) == b }) {
		return NameTaken
	}
	c.pair, c.hidden, c.archived, c.private, c.retention = []*teamPerson{a, b}, false, false, false, 0
	c.members[a], c.members[b] = &teamMember{read: c.last()}, &teamMember{read: c.last()}
	return OK
}
