package mcp

// This file implements the tools that list conversations and people.

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
)

// maxUnreadThreads limits the threads that are listed for one conversation.
const maxUnreadThreads = 20

type unreadConversation struct {
	Conversation string         `json:"conversation"`
	Unread       int            `json:"unread"`
	Mentions     int            `json:"mentions,omitempty"`
	ReadThrough  uint64         `json:"read_through" jsonschema:"the number of the last message that was read"`
	Threads      []unreadThread `json:"threads,omitempty" jsonschema:"up to 20 followed threads with unread replies"`

	lastIndex uint64
}

type unreadThread struct {
	Number      uint64 `json:"number"`
	Unread      uint64 `json:"unread"`
	ReadThrough uint64 `json:"read_through"`
}

// unread counts like the other clients, so a muted conversation is listed only for its mentions.
func (t tools) unread(ctx context.Context, a paging) (p page[unreadConversation], _ error) {
	limit, cursor, err := a.numbers()
	if err != nil {
		return p, err
	}
	list, err := t.scope.summaries(ctx, t.session.Conversations)
	if err != nil {
		return p, err
	}
	list = slices.DeleteFunc(list, func(c chat.Summary) bool { return !c.Member || (cursor != 0 && c.LastIndex >= cursor) })
	slices.SortFunc(list, func(a, b chat.Summary) int { return cmp.Compare(b.LastIndex, a.LastIndex) })
	badges, err := t.session.Badges(ctx, list, nil)
	if err != nil {
		return p, err
	}
	roots, err := t.session.UnreadThreadRoots(ctx, 0)
	var unread []unreadConversation
	for i, c := range list {
		if threads := threadsIn(c.ID, roots); badges[i].IsUnread() || len(threads) > 0 {
			unread = append(unread, unreadConversation{format.Address(c.FullName()), badges[i].Unread,
				badges[i].Mentions, c.Read, threads, c.LastIndex})
		}
	}
	return pageOf(unread, limit, false, func(c *unreadConversation) (unreadConversation, string) {
		return *c, numberCursor(c.lastIndex)
	}), err
}

func threadsIn(id chat.ConversationID, roots []event.Event) (threads []unreadThread) {
	for _, root := range roots {
		if root.Conversation == id && len(threads) < maxUnreadThreads {
			threads = append(threads, unreadThread{root.Seq, root.Activity.Unread, root.Activity.Read})
		}
	}
	return threads
}

type roomItem struct {
	Name      string `json:"name"`
	Topic     string `json:"topic,omitempty"`
	Members   int    `json:"members"`
	IsPrivate bool   `json:"is_private,omitempty"`
	IsMember  bool   `json:"is_member,omitempty" jsonschema:"your account has joined it"`
}

func (t tools) rooms(ctx context.Context, a paging) (page[roomItem], error) {
	limit, err := a.limit()
	if err != nil {
		return page[roomItem]{}, err
	}
	more := false
	list, err := t.scope.summaries(ctx, func(ctx context.Context) ([]chat.Summary, error) {
		listing, err := t.session.Listing(ctx, replica.ListRooms{After: a.Cursor, Limit: limit}, "")
		if err != nil {
			return nil, err
		}
		more = listing.More
		return listing.Conversations, nil
	})
	if t.scope.isLimited() {
		list = slices.DeleteFunc(list, func(c chat.Summary) bool { return c.Name <= a.Cursor })
		slices.SortFunc(list, func(a, b chat.Summary) int { return cmp.Compare(a.Name, b.Name) })
	}
	return pageOf(list, limit, more, func(c *chat.Summary) (roomItem, string) {
		return roomItem{c.Name, c.Topic, c.Members, c.Private, c.Member}, c.Name
	}), err
}

type peopleArguments struct {
	Query string `json:"query,omitempty" jsonschema:"a part of the name, display name or title"`
	paging
}

type person struct {
	Name        string `json:"name" jsonschema:"write @name to mention or address this person"`
	DisplayName string `json:"display_name,omitempty"`
	Title       string `json:"title,omitempty"`
	Status      string `json:"status,omitempty"`
	IsBot       bool   `json:"is_bot,omitempty"`
	IsGuest     bool   `json:"is_guest,omitempty"`
	IsSuspended bool   `json:"is_suspended,omitempty"`
}

func (t tools) people(ctx context.Context, a peopleArguments) (page[person], error) {
	limit, err := a.limit()
	if err != nil {
		return page[person]{}, err
	}
	members, err := t.membersInScope(ctx)
	if err != nil {
		return page[person]{}, err
	}
	wanted := strings.ToLower(strings.TrimPrefix(a.Query, "@"))
	var found []chat.Person
	for q, more := (replica.ListPeople{After: a.Cursor}), true; more && len(found) <= limit; {
		reply, err := t.session.Ask(ctx, q)
		if err != nil || reply.People == nil {
			return page[person]{}, err
		}
		for _, p := range reply.People.List {
			matches := strings.Contains(strings.ToLower(p.Name+"\n"+p.DisplayName+"\n"+p.Title), wanted)
			if matches && (!t.scope.isLimited() || members[p.UID]) {
				found = append(found, p)
			}
			q.After = p.Name
		}
		more = reply.People.More && len(reply.People.List) > 0
	}
	return pageOf(found, limit, false, func(p *chat.Person) (person, string) {
		return person{p.Name, p.DisplayName, p.Title, p.Status, p.Bot, p.Guest, p.Suspended}, p.Name
	}), nil
}

// membersInScope returns the members of a limited scope's rooms.
func (t tools) membersInScope(ctx context.Context) (map[chat.UID]bool, error) {
	members := map[chat.UID]bool{}
	for _, name := range t.scope.names {
		listing, err := t.session.Listing(ctx, replica.ListMembers{Room: chat.Where{Name: name}}, name)
		if isOutOfReach(err) {
			continue
		}
		if err != nil {
			return nil, err
		}
		for _, m := range listing.Members {
			members[m.UID] = true
		}
	}
	return members, nil
}
