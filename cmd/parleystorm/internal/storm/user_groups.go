//go:build linux

package storm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// Users mention a user group while others change its members. Every acknowledgement includes a log position, so at the
// end the test can compute the members at each mention and check what each recipient was told.

const mentionedGroup = "oncall"

var mentionWorkload = []operation{
	{"mention-group", 8, (*person).mentionGroup},
	{"change-group", 5, (*person).changeGroup},
}

// groupAdminWorkload runs concurrently with the moderator's other work. The linearizability checker verifies that names
// already in use are rejected.
var groupAdminWorkload = []operation{
	{"rename-group", 1, func(p *person) bool {
		first := "g" + p.uniqueText()
		second := "g" + p.uniqueText()
		p.do(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: first})
		p.do(chat.ChangeUserGroup{Op: chat.RenameUserGroup, Name: first, NewName: p.randomUser()})
		p.do(chat.ChangeUserGroup{Op: chat.RenameUserGroup, Name: first, NewName: second})
		p.do(chat.CreateBot{Name: second, Hash: chat.InviteHash(secretOf(second))})
		return p.ask(replica.ListUserGroups{Only: second}) &&
			p.do(chat.ChangeUserGroup{Op: chat.DeleteUserGroup, Name: second})
	}},
}

// mentionChecker records the membership changes and mentions of mentionedGroup.
type mentionChecker struct {
	mu       sync.Mutex
	changes  []memberChange
	mentions map[string]mention // keyed by message text
	received map[receivedMention]bool
}

type memberChange struct {
	position uint64
	op       chat.UserGroupOp
	people   []string
}

type mention struct {
	position         uint64
	writer           string
	unreachedMembers []string
}

// receivedMention is a message that mentions the group, as one user received it.
type receivedMention struct {
	text, reader string
	mention      chat.Mention
	pushed       bool // it came from the feed, so the user was in the conversation
}

// startGroupAdmin creates mentionedGroup, makes every user a manager of it, and starts groupAdminWorkload. p must be
// the moderator.
func (p *person) startGroupAdmin(seed, stream uint64) {
	p.startConcurrentWorkload(seed, stream, func(twin *person) {
		create := chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: mentionedGroup}
		share := chat.ChangeUserGroup{Op: chat.SetUserGroupManagers, Name: mentionedGroup, People: strings.Join(names, ",")}
		if !twin.do(create) || !twin.do(share) {
			twin.failf("the user group %s cannot be made", mentionedGroup)
		}
		twin.work(groupAdminWorkload, 5*maxModeratorThinking)
	})
}

func (p *person) changeGroup() bool {
	op := []chat.UserGroupOp{chat.AddToUserGroup, chat.RemoveFromUserGroup, chat.SetUserGroupMembers}[p.random.IntN(3)]
	people := []string{p.randomUser(), p.randomUser()}
	r := p.request(
		client.Request{Command: chat.ChangeUserGroup{Op: op, Name: mentionedGroup, People: strings.Join(people, ",")}},
	)
	p.groupMentions.mu.Lock()
	defer p.groupMentions.mu.Unlock()
	if r.Code == "" {
		p.groupMentions.changes = append(p.groupMentions.changes, memberChange{uint64(r.Pos.Index), op, people})
	}
	return r.Code == ""
}

func (p *person) mentionGroup() bool {
	text := "@" + mentionedGroup + " " + p.uniqueText()
	r := p.request(client.Request{Command: chat.Send{To: p.randomConversation().Name, Body: text}})
	p.groupMentions.mu.Lock()
	defer p.groupMentions.mu.Unlock()
	if r.Code == "" {
		unreached := strings.FieldsFunc(r.Result.Unreached, func(c rune) bool { return c == ',' })
		p.groupMentions.mentions[text] = mention{uint64(r.Pos.Index), p.name, unreached}
	}
	return r.Code == ""
}

// observe records a message from a feed or a page of history.
func (r *mentionChecker) observe(reader string, m *chat.Message, pushed bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if strings.HasPrefix(m.Body, "@"+mentionedGroup) {
		r.received[receivedMention{m.Body, reader, m.Mention, pushed}] = true
	}
}

// membersAt returns the group's members at a log position. r.changes must be sorted.
func (r *mentionChecker) membersAt(at uint64) map[string]bool {
	members := map[string]bool{}
	for _, c := range r.changes {
		if c.position > at {
			break
		}
		if c.op == chat.SetUserGroupMembers {
			clear(members)
		}
		for _, name := range c.people {
			members[name] = c.op != chat.RemoveFromUserGroup
		}
	}
	return members
}

// check verifies that each mention notified exactly the group's members at that position, except for those reported to
// the sender as unreached. All writes must have finished. It returns the number of received copies that mention their
// recipient.
func (r *mentionChecker) check() (reached int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	slices.SortFunc(r.changes, func(a, b memberChange) int { return cmp.Compare(a.position, b.position) })
	for text, m := range r.mentions {
		members := r.membersAt(m.position)
		if slices.ContainsFunc(m.unreachedMembers, func(name string) bool { return !members[name] || name == m.writer }) {
			return 0, fmt.Errorf("the writer of %q is told that it did not reach %v, and the members were %v",
				text, m.unreachedMembers, members)
		}
	}
	for c := range r.received {
		m := r.mentions[c.text]
		isUnreached := slices.Contains(m.unreachedMembers, c.reader)
		want := chat.NotMentioned
		if r.membersAt(m.position)[c.reader] && c.reader != m.writer && !isUnreached {
			want = chat.Mentioned
			reached++
		}
		if c.mention != want || (c.pushed && isUnreached) {
			const text = "the mention %q at position %d comes to %s as %+v, but the members were %v, and its writer was told of %v"
			return 0, fmt.Errorf(text, c.text, m.position, c.reader, c, r.membersAt(m.position), m.unreachedMembers)
		}
	}
	return reached, nil
}
