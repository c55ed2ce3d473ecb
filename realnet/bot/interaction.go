package bot

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/client"
)

// Button is a button below one of the bot's messages. See [Message.Ask] and [Bot.Ask].
type Button struct {
	Label string // plain text
	ID    string // returned as Click.Button; defaults to Label
	Value string // returned as Click.Value. Everyone who can read the message can read it too.
	Style ButtonStyle
	// Confirm is a question that users must confirm before their click is sent. It is optional.
	Confirm string
}

// ButtonStyle is the appearance of a button. The zero value is a plain button.
type ButtonStyle = chat.ButtonStyle

// These styles highlight a button as the main choice or as destructive.
const (
	Primary = chat.PrimaryButton
	Danger  = chat.DangerButton
)

func encodeButtons(buttons []Button) chat.EncodedBlocks {
	var blocks chat.Blocks
	for _, b := range buttons {
		stored := chat.Button{BlockID: "buttons", ActionID: cmp.Or(b.ID, b.Label), Label: b.Label, Value: b.Value,
			Style: b.Style}
		if b.Confirm != "" {
			stored.Confirm = chat.Confirmation{Title: b.Label, Text: b.Confirm}
		}
		blocks.Buttons = append(blocks.Buttons, stored)
	}
	return blocks.Encode()
}

// Click is a click on one of the bot's buttons. Any member of the conversation can click, so check From before you act.
// Several users may click before the message is updated.
type Click struct {
	ID           string // uniquely identifies the click
	From         string // the account name of the user who clicked
	Conversation string // as in Message
	Button       string // the button's ID
	Value        string
	Text         string // the current text of the message
	// Changed is true if the message was edited or deleted after the click, as when the bot has already responded to
	// another user's click.
	Changed bool

	messageResponse
}

// Update replaces the text and buttons of the message that was clicked. Without buttons, it can't be clicked again.
func (c *Click) Update(text string, buttons ...Button) {
	c.add(chat.Edit{In: c.location, Seq: c.seq, Body: text, Blocks: encodeButtons(buttons)})
}

// Delete deletes the message that was clicked.
func (c *Click) Delete() { c.add(chat.Unsend{In: c.location, Seq: c.seq}) }

// Command is a slash command that an administrator has registered for the bot. It may come from a conversation that the
// bot isn't in, in which case replies go to the user as direct messages.
type Command struct {
	ID           string // uniquely identifies this use of the command
	From         string // the account name of the user who typed it
	Conversation string // as in Message; the user's name if the bot can't see their direct conversation or group DM
	Name         string // such as "/deploy"
	Text         string // the rest of the line

	response
}

// Reaction is a reaction that a user added to or removed from a message. A bot receives reactions only if its events
// setting includes reaction_added or reaction_removed.
type Reaction struct {
	ID           string // uniquely identifies the change, and stays the same if it is yielded again
	From         string // the account name of the user who reacted
	Conversation string // as in Message
	Emoji        string // the emoji itself, or the :name: of a custom emoji
	Removed      bool
	Author, Text string // the message's author and current text

	messageResponse
}

// readMessage reads message seq of a conversation, or its last message if seq is 0. The page is empty if the bot may not
// read the message.
func (r *feedReader) readMessage(ctx context.Context, in chat.ConversationID, seq uint64) (*replica.Thread, error) {
	if in == 0 {
		return &replica.Thread{}, nil
	}
	q := replica.History{Conversation: in, After: max(seq, 1) - 1, Latest: seq == 0, Limit: 1}
	page, err := r.readHistory(ctx, "read the message of an event", q)
	if len(page.Messages) > 0 && seq != 0 && page.Messages[0].Seq != seq {
		page = &replica.Thread{}
	}
	return page, err
}

func eventID(p *replica.Push) string { return fmt.Sprintf("%d-%d", p.Pos.Epoch, p.Event.Index) }

// deliverInteraction claims a click or slash command and yields it. Only one claim succeeds, and only within a minute,
// so the loop body never runs twice or late for it.
func (r *feedReader) deliverInteraction(ctx context.Context, p *replica.Push, behind feedPosition) error {
	in := p.Interaction
	if in.Item.ID != 0 { // only the Web API creates private replies and forms
		return nil
	}
	page, err := r.readMessage(ctx, in.Conversation, cmp.Or(in.Seq, in.Thread))
	if err != nil || (in.Seq != 0 && len(page.Messages) == 0) {
		return err
	}
	claim := chat.HandleInteraction{ID: in.ID, Step: chat.ClaimInteraction}
	reply, err := r.awaitReply(ctx, "claim a click or slash command", client.Request{Command: claim})
	if chat.Code(reply.Code) == chat.InteractionExpired || (err == nil && in.IsExpired(time.Now().UnixMilli())) {
		return nil
	} else if err != nil {
		return err
	}
	to := newResponse(page.Room, in.Conversation, in.UserName, in.User)
	to.ack = chat.HandleInteraction{ID: in.ID, Step: chat.AcknowledgeInteraction}
	if in.Seq == 0 {
		to.origin = cmp.Or(to.origin, in.Room)
		if in.Thread != 0 && len(page.Messages) > 0 {
			to.replyTemplate.ReplyTo = in.Thread
			to.replyTemplate.Placement = chat.InThread
		}
		return r.yieldEvent(ctx, in.ID, behind, &Command{ID: eventID(p), From: in.UserName,
			Conversation: cmp.Or(to.origin, in.UserName), Name: in.Command, Text: in.Text, response: to})
	}
	m := &page.Messages[0]
	return r.yieldEvent(ctx, in.ID, behind, &Click{ID: eventID(p), From: in.UserName,
		Conversation: to.replyTemplate.To, Button: in.Button.ActionID, Value: in.Button.Value, Text: m.Text(),
		Changed: m.Version() != in.Version, messageResponse: to.about(m)})
}

func (r *feedReader) deliverReaction(ctx context.Context, p *replica.Push, behind feedPosition) error {
	e := p.Event
	if e.Emoji == "" { // the user has been erased
		return nil
	}
	page, err := r.readMessage(ctx, e.Conversation, e.From)
	if err != nil || len(page.Messages) == 0 || page.Messages[0].Unsent() {
		return err
	}
	m := &page.Messages[0]
	to := newResponse(page.Room, e.Conversation, p.Author, e.Actor)
	return r.yieldEvent(ctx, e.Index, behind, &Reaction{ID: eventID(p), From: p.Author,
		Conversation: to.replyTemplate.To, Emoji: e.Emoji, Removed: e.Kind == chat.ReactionRemovedEvent,
		Author: page.Author(0), Text: m.Text(), messageResponse: to.about(m)})
}
