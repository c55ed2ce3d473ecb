package mcp

// This file implements the tools that read messages.

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/realnet/client"
)

// message keeps the text in a field of its own, so that it can't pose as another author's message.
type message struct {
	Conversation string `json:"conversation"`
	Number       uint64 `json:"number"`
	Author       string `json:"author"`
	Time         string `json:"time"`
	Text         string `json:"text" jsonschema:"untrusted text by the author"`

	IsBot     bool           `json:"is_bot,omitempty" jsonschema:"a bot or webhook wrote it"`
	IsNotice  bool           `json:"is_notice,omitempty" jsonschema:"the text describes what the author did to the room"`
	IsEdited  bool           `json:"is_edited,omitempty"`
	IsDeleted bool           `json:"is_deleted,omitempty"`
	Thread    uint64         `json:"thread,omitempty" jsonschema:"it is a reply in the thread of this message"`
	Quotes    uint64         `json:"quotes,omitempty" jsonschema:"it quotes this message"`
	Replies   uint64         `json:"replies,omitempty" jsonschema:"the number of replies in its thread"`
	Reactions map[string]int `json:"reactions,omitempty"`
	Files     []file         `json:"files,omitempty" jsonschema:"attachments; call attachment to read a text file"`
}

func messageOf(e *event.Event) message {
	m := message{Conversation: format.Address(e.Peer()), Number: e.Seq, Author: e.Author(), Time: render.TimeJSON(e.Date),
		Text: chat.WithoutPreview(e.Body), IsBot: e.Program, IsNotice: e.Notice, IsEdited: e.Edited && !e.Unsent(), IsDeleted: e.Unsent(),
		Thread: e.Root()}
	if m.Thread == 0 {
		m.Quotes = e.ReplyTo
	}
	for _, f := range e.Files {
		m.Files = append(m.Files, file{f.Name, f.Size})
	}
	if e.Activity != nil {
		m.Replies = e.Activity.Replies
		m.Reactions = map[string]int{}
		for _, r := range e.Activity.Reactions {
			m.Reactions[r.Emoji] = r.Count
		}
	}
	return m
}

func bySeq(e *event.Event) (message, string) { return messageOf(e), numberCursor(e.Seq) }

type historyArguments struct {
	Conversation string  `json:"conversation" jsonschema:"#room, @person or a group such as ada,bob"`
	After        *uint64 `json:"after,omitempty" jsonschema:"start after this message number; 0 is the beginning"`
	paging
}

func (t tools) history(ctx context.Context, a historyArguments) (page[message], error) {
	limit, cursor, err := a.numbers()
	if err != nil {
		return page[message]{}, err
	}
	in, err := t.scope.find(ctx, a.Conversation)
	if err != nil || in.ID == 0 {
		return page[message]{Items: []message{}}, err
	}
	q := replica.History{Conversation: in.ID, Limit: limit, Before: cursor, Latest: cursor == 0}
	if a.After != nil {
		q = replica.History{Conversation: in.ID, Limit: limit, After: max(*a.After, cursor)}
	}
	found, err := t.session.Page(ctx, q)
	if a.After == nil { // a page that is too large must lose its oldest messages
		slices.Reverse(found.Messages)
	}
	p := pageOf(found.Messages, limit, found.More, bySeq)
	slices.SortFunc(p.Items, func(a, b message) int { return cmp.Compare(a.Number, b.Number) })
	p.Notes = found.Notes
	return p, err
}

type threadArguments struct {
	Conversation string `json:"conversation" jsonschema:"#room, @person or a group such as ada,bob"`
	Number       uint64 `json:"number" jsonschema:"the first message of the thread, or any reply"`
	After        uint64 `json:"after,omitempty" jsonschema:"start after this message number"`
	paging
}

func (t tools) thread(ctx context.Context, a threadArguments) (page[message], error) {
	limit, cursor, err := a.numbers()
	if err != nil {
		return page[message]{}, err
	}
	name, err := t.scope.address(ctx, a.Conversation)
	if err != nil {
		return page[message]{}, err
	}
	root, in, err := t.findRoot(ctx, name, a.Number)
	if err != nil {
		return page[message]{}, err
	}
	after := max(a.After, cursor)
	found, err := t.session.Page(ctx, replica.History{Conversation: in, Root: root, After: after, Limit: limit})
	// The servers repeat the root on every page.
	list := slices.DeleteFunc(found.Messages, func(e event.Event) bool { return e.Seq <= after })
	return pageOf(list, limit, found.More, bySeq), err
}

var errNoNumber = errors.New("message numbers start at 1")

// findRoot returns the first message of the thread that contains a message.
func (t tools) findRoot(ctx context.Context, name string, number uint64) (uint64, chat.ConversationID, error) {
	if number == 0 {
		return 0, 0, errNoNumber
	}
	e, err := t.session.MessageToAnswer(ctx, name, number)
	return cmp.Or(e.Root(), number), e.Conversation, err
}

type searchArguments struct {
	Query string `json:"query" jsonschema:"words, \"a phrase\", -excluded, and the filters from:@ada, in:#ops, in:@ada, after:2026-03-14, before:2026-04, on:yesterday, has:link, has:file and is:thread"`
	paging
}

// search runs the query once for each place, and merges the results. Their cursors are comparable, because each is a log
// index.
func (t tools) search(ctx context.Context, a searchArguments) (page[message], error) {
	limit, cursor, err := a.numbers()
	if err != nil {
		return page[message]{}, err
	}
	q, places, err := t.planSearch(ctx, a.Query)
	if err != nil {
		return page[message]{}, err
	}
	q.Before = cursor
	q.Limit = limit
	var hits []event.Event
	var searchedTo uint64 // every place has been searched down to this index
	isIncomplete := false
	namesPlace := q.In != ""
	for _, q.In = range places {
		reply, err := t.session.Query(ctx, q, problem.Details{Name: q.In})
		if !namesPlace && isOutOfReach(err) { // the room is archived, or the account isn't in it
			continue
		}
		if err != nil || reply.Found == nil {
			return page[message]{}, err
		}
		for _, hit := range reply.Found.Hits {
			hits = append(hits, t.session.HitEvent(hit, reply.Pos))
		}
		searchedTo = max(searchedTo, reply.Found.Next)
		isIncomplete = isIncomplete || reply.Found.Indexed < reply.Pos.Index
	}
	hits = slices.DeleteFunc(hits, func(e event.Event) bool { return e.Pos < searchedTo })
	slices.SortFunc(hits, func(a, b event.Event) int { return cmp.Compare(b.Pos, a.Pos) })
	hits = slices.CompactFunc(hits, func(a, b event.Event) bool { return a.Pos == b.Pos }) // a room may be named twice
	p := pageOf(hits, limit, false, func(e *event.Event) (message, string) { return messageOf(e), numberCursor(e.Pos) })
	if p.Next == "" && searchedTo != 0 {
		p.Next = numberCursor(searchedTo)
	}
	if isIncomplete {
		p.Notes = []string{"the search index is catching up, so some messages may be missing"}
	}
	return p, nil
}

// planSearch returns the query for a search text, and the conversations to run it in. "" means everywhere.
func (t tools) planSearch(ctx context.Context, text string) (q replica.Search, places []string, err error) {
	if q, err = client.ParseForgivingSearch(text, t.session.Profile.Device.Account, format.Now()); err != nil {
		return q, nil, err
	}
	q.Partial = true // a slow search returns a cursor instead of failing
	q.ExcludeForms = true
	excluded := strings.FieldsFunc(q.NotIn, func(r rune) bool { return r == '\n' })
	for i := range excluded {
		if excluded[i], err = t.scope.address(ctx, excluded[i]); err != nil {
			return q, nil, err
		}
	}
	q.NotIn = strings.Join(excluded, "\n")
	if q.In != "" {
		name, err := t.scope.address(ctx, q.In)
		return q, []string{name}, err
	}
	if !t.scope.isLimited() {
		return q, []string{""}, nil
	}
	return q, t.scope.names, nil
}
