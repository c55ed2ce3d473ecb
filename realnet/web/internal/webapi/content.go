package webapi

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/slack"
)

// These warning codes are used by both the Web API and webhooks.
const (
	partsLeftOut     = "parts_left_out" // unsupported elements, such as external menus, were dropped
	messageTruncated = "message_truncated"
	noSuchSubteam    = "no_such_subteam" // <!subteam^ID> matches no user group
	// mentionMissed means that a mentioned user group is empty, or that one of its members is suspended or not in the
	// conversation.
	mentionMissed = "mention_missed"
)

// blocksNotStored is the warning for a message that keeps its buttons, but whose layout is too large.
const blocksNotStored = "blocks_not_stored"

// turnsMentionsOff reports whether the link_names and parse arguments disable bare @name mentions, which are enabled by
// default. As in Slack, either parse=full or link_names=true enables them regardless of the other argument.
func turnsMentionsOff(linkNames, parse string) bool {
	linkNames = keyword(linkNames)
	parse = keyword(parse)
	isOn := parse == "full" || slices.Contains([]string{"true", "1", "yes", "on"}, linkNames)
	return (parse == "none" || isOff(linkNames)) && !isOn
}

func isOff(value string) bool {
	return slices.Contains([]string{"false", "0", "no", "off"}, keyword(value))
}

func (c *apiCall) hasMentionsOff() bool {
	return turnsMentionsOff(c.args["link_names"], c.args["parse"])
}

func postOf(content slack.Content, mentionsOff bool, names slack.Names) slack.Post {
	if mentionsOff {
		return content.VerbatimPost(names)
	}
	return content.Post(names)
}

// mentionPattern matches a mention, including the inert form with a full-width ＠ that chat.EscapeMentions produces.
var mentionPattern = regexp.MustCompile(`[@＠][A-Za-z0-9][A-Za-z0-9._-]*`)

// restoreMentions turns the neutralised ＠ of mentions back into @ in the response to a call that disabled mentions, so
// that the caller sees the text it sent. Later readers still get ＠, because they might repost the text with mentions
// enabled.
func (c *apiCall) restoreMentions(stored string) string {
	if !c.hasMentionsOff() || !strings.Contains(stored, "＠") {
		return stored
	}
	wasSent := map[string]bool{}
	for argument := range strings.FieldsSeq(contentArgs) {
		for _, mention := range mentionPattern.FindAllString(c.args[argument], maxLookupBatch) {
			wasSent[mention] = true
		}
	}
	return mentionPattern.ReplaceAllStringFunc(stored, func(mention string) string {
		if narrow := strings.Replace(mention, "＠", "@", 1); wasSent[narrow] {
			return narrow
		}
		return mention
	})
}

// controlMethods lists the methods whose messages can have buttons. The others list them as left out.
var controlMethods = []string{"chat.postMessage", "chat.postEphemeral", "chat.update", "files.completeUploadExternal",
	responseMethod}

// convertContent converts the message content in args to Parley's text format. Whether mentions are enabled is taken
// from the call's own arguments.
func (c *apiCall) convertContent(args apiArguments) (text slack.Post, err error) {
	keepsControls := slices.Contains(controlMethods, c.method)
	keepsMenus := c.hasPrivateItems
	ids := newSlackIDs()
	size := len(args["text"]) + len(args["blocks"]) + len(args["attachments"]) + len(args["markdown_text"])
	convert := func() error {
		content, err := args.content()
		content.KeepsControls = keepsControls
		content.IsUnformatted = isOff(c.args["mrkdwn"])
		content.KeepsMenus = keepsMenus
		text = postOf(content, c.hasMentionsOff(), ids.names())
		if keepsMenus && (chat.Blocks{Buttons: text.Blocks.Buttons}).Check() != nil { // the buttons alone may fit
			keepsMenus = false
			content.KeepsMenus = false
			text = postOf(content, c.hasMentionsOff(), ids.names())
		}
		if exceeded := (chat.Blocks{Buttons: text.Blocks.Buttons}).Check(); exceeded != nil {
			c.warnOfLostControls(exceeded)
			keepsControls = false
			content.KeepsControls = false
			text = postOf(content, c.hasMentionsOff(), ids.names())
		}
		return err
	}
	err = c.serializeIfLarge(c.convertSlot, size, convert)
	if len(text.LeftOut) > 0 {
		c.warn(partsLeftOut, "Parley cannot show: "+strings.Join(text.LeftOut, ", "))
	}
	if args["markdown_text"] != "" && (args["text"] != "" || isSet(args["blocks"])) {
		c.warn("markdown_text_conflict", "text and blocks are ignored when markdown_text is set")
	}
	if err != nil || ids.isEmpty() {
		return text, err
	}
	err = c.lookUpIDs(&ids)
	if err == nil && ids.foundAny() {
		err = c.serializeIfLarge(c.convertSlot, size, convert)
	}
	if id := ids.unknownGroupID(); id != "" {
		c.warn(noSuchSubteam,
			fmt.Sprintf("no user group has the ID %.40s, so only its label can mention a group", id))
	}
	return text, err
}

// lookUpIDs looks up the IDs that a first conversion has collected.
func (c *apiCall) lookUpIDs(ids *slackIDs) error {
	wanted := slices.Sorted(maps.Keys(ids.wantedIDs))
	return c.withViewAt(!c.caughtUp, func(v botView) {
		for i, number := range v.resolveIDs(wanted[:min(len(wanted), maxLookupBatch)]...) {
			ids.namesByID[wanted[i]] = v.nameOf(number)
		}
		c.addUserGroups(v.state, v.bot, ids)
	})
}

// outgoing adds the rules of a conversation to a text.
func (c *apiCall) outgoing(text slack.Post, in apiChannel) (t outgoingText, err error) {
	t = outgoingText{Post: text, mentions: func(string) bool { return true }}
	if len(text.Literals) > 0 && !c.isScheduled {
		err = c.withViewAt(!c.caughtUp, func(v botView) { t.mentions = v.state.Mentionable(c.tokenHash, in.Name) })
	}
	t.maxBody = c.maxBody
	return t, err
}

func (c *apiCall) warnOfTruncation() {
	c.warn(messageTruncated, fmt.Sprintf("the message shows only the first %d bytes of the text (max-body)", c.maxBody))
}

// encodeBlocks returns a message's controls in their stored form. A message is never rejected for its length, so it loses
// first its layout and then its controls if they exceed a limit.
func (c *apiCall) encodeBlocks(blocks chat.Blocks) chat.EncodedBlocks {
	if exceeded := blocks.Check(); exceeded != nil {
		blocks.JSON = ""
		if exceeded := blocks.Check(); exceeded != nil { // an update has added to the controls that it keeps
			c.warnOfLostControls(exceeded)
			return ""
		}
		c.warn(blocksNotStored, "the buttons work, but clicks and reads omit the message's blocks: "+exceeded.Error())
	}
	for _, b := range blocks.Buttons {
		if b.Style == chat.UnavailableControl && b.Input == "" {
			c.warn(partsLeftOut, "Parley shows a control as unavailable, because of its type or size")
		}
	}
	return blocks.Encode()
}

func (c *apiCall) warnOfLostControls(exceeded error) {
	c.warn(partsLeftOut, "the message has no buttons: "+exceeded.Error())
}

// withHeading prepends heading to text and adjusts its offsets.
func withHeading(heading string, text slack.Post) slack.Post {
	text.Text = heading + "\n" + text.Text
	text.AttachmentsLine += 1 + strings.Count(heading, "\n")
	for i := range text.Literals {
		text.Literals[i] += len(heading) + 1
	}
	return text
}

// withLiteralLines appends lines to the attachments part of text, marking any @ in them as not a mention.
func withLiteralLines(text slack.Post, lines string) slack.Post {
	from := len(text.Text)
	text.Text = textParts{text.Text, lines}.text()
	for i := from; i < len(text.Text); i++ {
		if text.Text[i] == '@' {
			text.Literals = append(text.Literals, i)
		}
	}
	return text
}

// textParts are the two parts of a message that chat.update replaces independently: its own text and its attachments.
type textParts struct{ own, attachments string }

func splitText(text string, attachmentsLine int) textParts {
	lines := strings.Split(text, "\n")
	own := min(max(attachmentsLine, 1)-1, len(lines))
	return textParts{strings.Join(lines[:own], "\n"), strings.Join(lines[own:], "\n")}
}

func (p textParts) text() string {
	if p.own == "" || p.attachments == "" {
		return p.own + p.attachments
	}
	return p.own + "\n" + p.attachments
}

func (p textParts) attachmentsLine() int {
	if p.own == "" {
		return 1
	}
	return strings.Count(p.own, "\n") + 2
}

var errConcurrentEdit = busyError("other calls keep changing this message")

// replacedParts reports which parts of a message an update replaces. parts holds the update's converted content.
func (c *apiCall) replacedParts(parts textParts) (own, attachments bool) {
	_, namesText := c.args["text"]
	return namesText || parts.own != "", c.args.hasList("attachments")
}

// mergeUnchangedControls returns the controls of a message after an update whose own content has the given controls.
func (c *apiCall) mergeUnchangedControls(m chat.Message, parts textParts, controls chat.Blocks) chat.Blocks {
	stored, _ := m.Blocks.Decode() // Apply has validated them
	old := slack.ContentOf(stored)
	merged := slack.ContentOf(controls)
	own, attachments := c.replacedParts(parts)
	keepsBlocks := !own && !c.args.hasList("blocks") && old.Blocks != nil
	keepsAttachments := !attachments && old.Attachments != nil
	if keepsBlocks {
		merged.Blocks = old.Blocks
	}
	if keepsAttachments {
		merged.Attachments = old.Attachments
	}
	if !keepsBlocks && !keepsAttachments {
		return controls
	}
	merged.KeepsMenus = c.hasPrivateItems
	return merged.Controls(slack.Names{})
}

// mergeUnchangedParts fills in the part of a message that an update doesn't specify from the existing message.
func (c *apiCall) mergeUnchangedParts(m chat.Message, parts textParts) (textParts, error) {
	namesOwn, namesAttachments := c.replacedParts(parts)
	onlyRemovesControls := !namesOwn && !namesAttachments && c.args.hasList("blocks") && m.Blocks != ""
	if namesOwn == namesAttachments && !onlyRemovesControls {
		return parts, nil
	}
	r, err := c.query(replica.FindAttachments{Conversation: m.Conversation, Seq: m.Seq, Written: max(m.Index, m.Edited)})
	switch old := splitText(m.Text(), int(r.Result.Seq)); {
	case r.Result.Code == chat.Retry:
		return parts, errConcurrentEdit
	case onlyRemovesControls:
		parts = old
	case r.Result.Seq == 0:
		c.warn("whole_text_replaced",
			"the whole text was replaced, because the message was scheduled, sent by a regular client or posted with a version before 0.5")
	case namesOwn:
		parts.attachments = old.attachments
	default:
		parts.own = old.own
	}
	return parts, err
}
