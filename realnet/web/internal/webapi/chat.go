package webapi

import (
	"cmp"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/slack"
)

// idempotencyKey returns the key that the caller supplied, or "". It also accepts client_msg_id, because few Slack
// libraries can set a header for a single call.
func (c *apiCall) idempotencyKey() string {
	return cmp.Or(strings.Trim(c.r.Header.Get("Idempotency-Key"), `"`), c.args["client_msg_id"])
}

// submit applies a command at most once per idempotency key. If refusal is not nil, submit returns that error instead,
// unless an earlier call with the same key succeeded. The earlier call may be the cause of the error: for example, a
// retried reactions.add finds its own reaction.
func (c *apiCall) submit(key string, cmd chat.Command, refusal error) (replica.Reply, error) {
	return c.submitPost(key, replica.Post{Command: cmd}, refusal)
}

// submitPost is like submit, but takes a complete replica.Post.
func (c *apiCall) submitPost(key string, post replica.Post, refusal error) (replica.Reply, error) {
	post.Hash = c.tokenHash
	if send, sends := c.args.retryFingerprint(post.Command); sends && key == "" {
		post.Key = derivedKey(c.token, send)
	} else if key == "" {
		rand.Read(post.Key[:]) // rand.Read never fails
	} else {
		post.Key = c.postKey(key)
	}
	if refusal == nil {
		r, err := c.query(post)
		if chat.Code(r.Code) == chat.NoSuchFile && c.fullTextFile != 0 {
			if post.Command, err = c.withOwnFullText(post.Command); err == nil {
				r, err = c.query(post)
			}
		}
		if send, sends := post.Command.(chat.Send); sends && err == nil {
			if missed := c.cfg.Gateway.ExplainMissedMentions(c.ctx, post.Hash, r.Result.Conversation, send.Body); missed != "" {
				c.warn(mentionMissed, "not everyone was notified: "+missed)
			}
		}
		return r, err
	}
	post.Command = nil
	post.CheckOnly = true
	if key != "" && c.bot != 0 && isPermanent(refusal) {
		if r, err := c.query(post); err != nil || r.Replayed {
			return r, err
		}
	}
	return replica.Reply{}, refusal
}

// postKey converts an idempotency key of the current method to its stored form. It returns zero for "".
func (c *apiCall) postKey(key string) (stored chat.PostKey) {
	if key != "" {
		sum := sha256.Sum256([]byte(c.method + "\x00" + key))
		copy(stored[:], sum[:])
	}
	return stored
}

// apiDraft is a message that is about to be sent.
type apiDraft struct {
	send            chat.Send
	attachmentsLine int
	in              apiChannel
	root            chat.Message // the thread's first message, if this is a reply
}

func (d apiDraft) post() replica.Post {
	return replica.Post{Command: d.send, AttachmentsLine: uint64(d.attachmentsLine)}
}

// draftMessage prepares a new message. If thread is not empty, it is the Slack timestamp ID (ts) of a message in the
// thread to reply to.
func (c *apiCall) draftMessage(in apiChannel, thread string, text slack.Post, files []chat.File) (apiDraft, error) {
	d := apiDraft{in: in, send: chat.Send{To: in.Name}, attachmentsLine: text.AttachmentsLine}
	if text.Text == "" && len(files) == 0 {
		return d, slackError("no_text", "")
	}
	if d.in.byID {
		d.send.ToUID = cmp.Or(d.in.Partner, chat.UID(d.in.ID))
	}
	d.send.Blocks = c.encodeBlocks(text.Blocks)
	outgoing, err := c.outgoing(text, in)
	if err == nil && thread != "" {
		d.root, err = c.threadRoot(d.in, thread)
		d.send.ReplyTo = d.root.Seq
		d.send.Placement = chat.InThread
		if c.args.flag("reply_broadcast") {
			d.send.Placement = chat.InBoth
		}
	}
	if err != nil {
		return d, err
	}
	body, files, wasLong := outgoing.fit(files, func() (chat.File, bool) {
		// Don't store a file for a message that will be rejected.
		if _, err := c.writableChannel(c.channelID(in)); err != nil {
			return chat.File{}, false
		}
		c.fullText = text.Text
		return c.storeCallText(sharedUploadKey(c.tokenHash, text.Text))
	})
	if wasLong {
		c.warnOfTruncation()
	}
	d.send.Body = body
	d.send.Files = fileIDsOf(files)
	return d, nil
}

// draftOfCall prepares a message from the call's own content, preceded by heading if that is not empty. It attaches the
// files that the content links to.
func (c *apiCall) draftOfCall(channel, thread, heading string) (apiDraft, error) {
	if thread != "" {
		if err := c.catchUp(); err != nil {
			return apiDraft{}, err
		}
	}
	in, err := c.findChannel(channel)
	if err != nil || in.Archived {
		return apiDraft{}, cmp.Or(err, errArchived)
	}
	text, err := c.convertContent(c.args)
	if err != nil {
		return apiDraft{}, err
	}
	files, err := c.linkedFiles(in, chat.MaxFiles)
	if err != nil {
		return apiDraft{}, err
	}
	if heading != "" && text.Text != "" {
		text = withHeading(heading, text)
	}
	return c.draftMessage(in, thread, text, files)
}

func (c *apiCall) postMessage() (object, error) {
	d, err := c.draftOfCall(c.args["channel"], c.args["thread_ts"], "")
	r, err := c.submitPost(c.idempotencyKey(), d.post(), err)
	if err != nil {
		return nil, err
	}
	if r.Replayed || r.Result.Conversation != d.in.ID || d.send.Files != "" {
		return c.storedMessageResponse(r.Result)
	}
	ts := tsOf(r.Result.Date, r.Result.Seq)
	id := c.userID(c.bot)
	message := apiMessage{Type: "message", TS: ts, User: id, BotID: id, Team: c.teamID(),
		Text: chat.TruncateText(c.args["text"], c.maxBody)}
	message.setBlocks(d.send.Blocks)
	if d.root.Seq != 0 {
		message.ThreadTS = tsOf(d.root.Date, d.root.Seq)
	}
	return object{"channel": c.channelID(d.in), "ts": ts, "message": message}, nil
}

func (c *apiCall) postEphemeral() (object, error) {
	reply, from, err := c.ephemeralRecipient()
	r, err := c.postPrivately(reply, from, err)
	if err != nil {
		return nil, err
	}
	if r.Result.Conversation != 0 { // it is a direct message
		stored, err := c.storedMessageResponse(r.Result)
		return object{"message_ts": stored["ts"]}, err
	}
	var item chat.PrivateItem
	err = c.withView(func(v botView) { item, _ = v.state.PrivateItems().Of(v.bot, uint64(r.Pos.Index)) })
	return object{"message_ts": tsOf(cmp.Or(item.Date, time.Now().UnixMilli()), uint64(r.Pos.Index))}, err
}

// postPrivately completes a private reply with the call's content, and shows it. It sends a direct message instead if the
// reply needs an attachment or has no place, or the feature level is too low. from names the conversation that such a
// message is about, or is empty. See submit for refusal.
func (c *apiCall) postPrivately(reply chat.Respond, from string, refusal error) (replica.Reply, error) {
	if refusal == nil && c.hasPrivateItems && reply.In != 0 && len(c.args.fileReferences()) == 0 {
		if text, err := c.convertContent(c.args); err == nil && len(text.Text) <= c.maxBody {
			reply.Body = text.Text
			reply.Blocks = c.encodeBlocks(text.Blocks)
			r, err := c.submit(c.idempotencyKey(), reply, nil)
			if err == nil || !isPermanent(err) || chat.Code(r.Code) == chat.Empty {
				return r, err
			}
		}
	}
	heading := ""
	if from != "" {
		heading = fmt.Sprintf("Only for you, from %s:", from)
	}
	var d apiDraft
	if refusal == nil {
		d, refusal = c.draftOfCall(c.userID(reply.User), "", heading)
	}
	return c.submitPost(c.idempotencyKey(), d.post(), refusal)
}

func (c *apiCall) ephemeralRecipient() (reply chat.Respond, from string, err error) {
	in, err := c.writableChannel(c.args["channel"])
	if err != nil {
		return reply, "", err
	}
	var to chat.Person
	var found bool
	err = c.withView(func(v botView) {
		to, found = v.findAccount(v.resolveIDs(c.args["user"])[0])
		found = found && v.isMember(to.UID, in)
	})
	if !found {
		return reply, "", cmp.Or(err, slackError("user_not_in_channel", ""))
	}
	if in.Partner == 0 {
		from = in.Name
	}
	thread, err := c.threadOfPrivateReply(in)
	return chat.Respond{User: to.UID, In: in.ID, Thread: thread}, from, err
}

// threadOfPrivateReply returns the thread that the argument thread_ts names. It returns 0 with a warning if that can't be
// used, so that the user still gets the reply.
func (c *apiCall) threadOfPrivateReply(in apiChannel) (uint64, error) {
	if c.args["thread_ts"] == "" {
		return 0, nil
	}
	if !c.hasPrivateItems {
		c.warn("argument_ignored", "thread_ts is ignored until the cluster is upgraded")
		return 0, nil
	}
	if in.Member {
		if root, err := c.threadRoot(in, c.args["thread_ts"]); !isPermanent(err) {
			return root.Seq, err
		}
	}
	c.warn("argument_ignored", "thread_ts is ignored, because the bot can read no such message in this conversation")
	return 0, nil
}

// writableChannel finds a conversation that is not archived, and of which the bot is a member.
func (c *apiCall) writableChannel(text string) (apiChannel, error) {
	in, err := c.findChannel(text)
	if err == nil && !in.Archived && !in.Member {
		return in, errNotMember
	}
	return in, rejectIfArchived(in, err)
}

// storedMessageResponse builds the response for a stored message. This server has already applied it, so no majority is
// needed.
func (c *apiCall) storedMessageResponse(stored chat.Result) (object, error) {
	in, _, shown, err := c.formatStoredMessage(stored.Conversation, stored.Seq)
	shown.Text = c.restoreMentions(shown.Text)
	return object{"channel": c.channelID(in), "ts": shown.TS, "message": shown}, err
}

func (c *apiCall) formatStoredMessage(
	id chat.ConversationID, seq uint64,
) (in apiChannel, m chat.Message, _ apiMessage, err error) {
	if in, err = c.channelByID(id); err == nil {
		m, err = c.messageAt(in, seq)
	}
	if err != nil {
		return in, m, apiMessage{}, err
	}
	shown, err := c.formatMessages(in, m)
	if err != nil {
		return in, m, apiMessage{}, err
	}
	return in, m, shown[0], nil
}

// targetMessage finds the message identified by the "channel" argument and by the Slack timestamp ID (ts) in the named
// argument.
func (c *apiCall) targetMessage(argument string) (in apiChannel, m chat.Message, err error) {
	if in, err = c.findChannel(c.args["channel"]); err == nil {
		m, err = c.messageByTS(in, c.args[argument])
	}
	if err == nil && m.Unsent() {
		err = errNoMessage
	}
	return in, m, err
}

// rejectIfArchived returns err if it is not nil, and otherwise errArchived if the conversation is archived.
func rejectIfArchived(in apiChannel, err error) error {
	if err == nil && in.Archived {
		return errArchived
	}
	return err
}

func (c *apiCall) updateMessage() (object, error) {
	post, err := c.draftUpdate()
	for tries := 1; err == errConcurrentEdit && tries < 5; tries++ {
		post, err = c.draftUpdate()
	}
	r, err := c.submitPost(c.idempotencyKey(), post, err)
	if err != nil {
		return nil, remapError(err, "restricted_action", "cant_update_message")
	}
	answer, err := c.storedMessageResponse(r.Result)
	if err == nil {
		answer["text"] = answer["message"].(apiMessage).Text
	}
	return answer, err
}

func (c *apiCall) draftUpdate() (none replica.Post, _ error) {
	in, m, err := c.targetMessage("ts")
	if err != nil || in.Archived {
		return none, cmp.Or(err, errArchived)
	}
	text, err := c.convertContent(c.args)
	if err != nil {
		return none, err
	}
	outgoing, err := c.outgoing(text, in)
	if err != nil {
		return none, err
	}
	// An edit can't add files, so this is called only for its warnings.
	if _, err := c.linkedFiles(in, 0); err != nil {
		return none, err
	}
	given := splitText(outgoing.upTo(math.MaxInt), text.AttachmentsLine)
	parts, err := c.mergeUnchangedParts(m, given)
	if err != nil {
		return none, err
	}
	edit := chat.Edit{In: in.where(), Seq: m.Seq, Body: chat.WithFiles(parts.text(), m.Files.Names()...)}
	edit.Blocks = c.encodeBlocks(c.mergeUnchangedControls(m, given, text.Blocks))
	if len(edit.Body) > c.maxBody {
		// Truncating can expose an @ that was inside code, so treat each @ in a part that was kept as literal.
		switch {
		case parts.own != given.own:
			text = withLiteralLines(slack.Post{}, parts.text())
		case parts.attachments != given.attachments:
			text = withLiteralLines(text, parts.attachments)
		}
		outgoing, err = c.outgoing(text, in)
		c.warnOfTruncation()
		edit.Body = outgoing.truncated(m.Files.Names())
	}
	return replica.Post{Command: edit, AttachmentsLine: uint64(parts.attachmentsLine())}, err
}

func (c *apiCall) deleteMessage() (object, error) {
	in, m, err := c.targetMessage("ts")
	_, err = c.submit(c.idempotencyKey(), chat.Unsend{In: in.where(), Seq: m.Seq}, err)
	err = remapError(remapError(err, "restricted_action", "cant_delete_message"), "edit_window_closed", "cant_delete_message")
	return object{"channel": c.channelID(in), "ts": c.args["ts"]}, err
}

// targetItem finds the message that a reaction or pin method refers to. It is like targetMessage, but those methods use
// other argument and error names.
func (c *apiCall) targetItem() (apiChannel, chat.Message, error) {
	if c.args["timestamp"] == "" && (isSet(c.args["file"]) || isSet(c.args["file_comment"])) {
		return apiChannel{}, chat.Message{},
			slackError("invalid_arguments", "only messages have reactions and pins. Pass channel and timestamp")
	}
	in, m, err := c.targetMessage("timestamp")
	if _, _, wellFormed := parseTS(c.args["timestamp"]); !wellFormed {
		err = remapError(err, "message_not_found", "bad_timestamp")
	}
	return in, m, err
}

func (c *apiCall) react(remove bool) (object, error) {
	in, m, err := c.targetItem()
	name := chat.TruncateText(c.args["name"], maxNameBytes)
	emoji, known := slack.Emoji(name)
	// Accept a literal emoji, because that is how emoji without a name are listed.
	if !known && name != "" && name[0] >= 0x80 {
		emoji = name
	}
	has := m.Activity != nil && slices.ContainsFunc(m.Activity.Reactions, func(r chat.Reaction) bool {
		return r.Mine && slack.EmojiName(r.Emoji) == slack.EmojiName(emoji)
	})
	switch {
	case err != nil:
	case has && !remove:
		err = slackError("already_reacted", "")
	case !has && remove:
		err = slackError("no_reaction", "")
	}
	_, err = c.submit(c.idempotencyKey(), chat.React{In: in.where(), Seq: m.Seq, Emoji: emoji, Remove: remove},
		rejectIfArchived(in, err))
	return object{}, err
}

func (c *apiCall) pin(remove bool) (object, error) {
	in, m, err := c.targetItem()
	switch pinned := m.Activity != nil && m.Activity.PinnedBy != ""; {
	case c.args["timestamp"] == "":
		err = remapError(err, "bad_timestamp", "no_item_specified")
	case err != nil:
	case pinned && !remove:
		err = slackError("already_pinned", "")
	case !pinned && remove:
		err = slackError("no_pin", "")
	}
	_, err = c.submit(c.idempotencyKey(), chat.Pin{In: in.where(), Seq: m.Seq, Remove: remove}, rejectIfArchived(in, err))
	return object{}, err
}
