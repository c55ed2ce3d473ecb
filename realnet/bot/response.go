package bot

import (
	"parley/core/chat"
	"parley/realnet/client"
	"parley/realnet/emoji"
)

// response collects the bot's response to an event. Every event type embeds it.
type response struct {
	replyTemplate chat.Send // addresses the conversation by ID, in case its name is reused
	user          chat.Send // addresses the user who caused the event
	origin        string    // the room or group DM that a private reply names, if any
	commands      []chat.Command
	ack           chat.Command                        // acknowledges a click or slash command; nil once it is sent, and for other events
	flush         func(commands []chat.Command) error // nil once the loop body has finished
}

// newResponse returns the response to an event that a user caused in a conversation. If room is empty, replies go to
// that user.
func newResponse(room string, id chat.ConversationID, user string, uid chat.UID) response {
	r := response{replyTemplate: chat.Send{To: room, ToUID: chat.UID(id)}, user: chat.Send{To: user, ToUID: uid},
		origin: room}
	if room == "" {
		r.replyTemplate = r.user
	}
	return r
}

func (r *response) collector() *response { return r }

// Reply adds a reply in the event's conversation, or in its message's thread if that is in one. Outside a thread, a
// reply in a room or group DM quotes the message.
func (r *response) Reply(text string, files ...File) {
	reply := r.replyTemplate
	reply.Body = text
	r.add(client.Attach(reply, files...))
}

// Ask is like Reply, but shows buttons below the text. [Bot.Events] yields the clicks on them.
func (r *response) Ask(text string, buttons ...Button) {
	reply := r.replyTemplate
	reply.Body = text
	reply.Blocks = encodeButtons(buttons)
	r.add(reply)
}

// ReplyPrivately adds a direct message to the user who caused the event. It names the room that the event came from.
func (r *response) ReplyPrivately(text string, files ...File) {
	reply := r.user
	reply.Body = text
	if r.origin != "" {
		reply.Body = "Only for you, from " + r.origin + ":\n" + text
	}
	r.add(client.Attach(reply, files...))
}

// Send adds a message to "ada", "#ops" or "ada,bob" to the response.
func (r *response) Send(to, text string, files ...File) {
	r.add(client.Attach(chat.Send{To: to, Body: text}, files...))
}

// Flush sends the response collected so far, and waits until the cluster has accepted or rejected it. Use it before
// slow work, or to detect a rejection, which is returned as a [*RefusedError].
//
// If the bot is killed later in the loop body, it receives a message or reaction again. Each Flush call that had already
// completed, identified by its position in the sequence of calls, then discards the collected commands and returns nil.
// Each part of the response is therefore sent once, but different parts may come from different runs.
func (r *response) Flush() error {
	r.checkOpen()
	return r.flush(r.takePart())
}

// takePart removes and returns the collected commands. The acknowledgement ends the first part, and sendPending drops it
// if that part is rejected, so that the user is told.
func (r *response) takePart() []chat.Command {
	part := r.commands
	if r.ack != nil {
		part = append(part, r.ack)
	}
	r.commands = nil
	r.ack = nil
	return part
}

func (r *response) add(cmd chat.Command) {
	r.checkOpen()
	r.commands = append(r.commands, cmd)
}

// checkOpen panics if the loop body has finished, so that a late response isn't silently lost.
func (r *response) checkOpen() {
	if r.flush == nil {
		panic("bot: a message is answered outside the body of the loop that got it; use Bot.Send there")
	}
}

// messageResponse is the response to an event that concerns a message.
type messageResponse struct {
	response
	location   chat.Where
	seq        uint64
	threadRoot uint64 // the root of the message's thread, or the message itself if it isn't in one
}

// about returns the response to an event that concerns m.
func (r response) about(m *chat.Message) messageResponse {
	root := m.Seq
	if m.Placement != chat.InConversation {
		root = m.ReplyTo
		r.replyTemplate.ReplyTo = root
		r.replyTemplate.Placement = chat.InThread
	} else if r.origin != "" {
		r.replyTemplate.ReplyTo = m.Seq
	}
	return messageResponse{r, chat.Where{Name: r.replyTemplate.To, ID: m.Conversation}, m.Seq, root}
}

// ReplyInThread adds a reply in the message's thread, starting a thread at the message if it isn't in one.
func (r *messageResponse) ReplyInThread(text string, files ...File) {
	reply := r.replyTemplate
	reply.Body = text
	reply.ReplyTo = r.threadRoot
	reply.Placement = chat.InThread
	r.add(client.Attach(reply, files...))
}

// React adds a reaction to the message. with is an emoji or its shortcode, such as "tada" or ":+1:".
func (r *messageResponse) React(with string) {
	r.add(chat.React{In: r.location, Seq: r.seq, Emoji: emoji.Typed(with)})
}
