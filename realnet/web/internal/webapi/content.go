package webapi

import (
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/slack"
)

// These warning codes are used by both the Web API and webhooks.
const (
	partsLeftOut     = "parts_left_out" // unsupported elements, such as buttons, were dropped
	messageTruncated = "message_truncated"
	noSuchSubteam    = "no_such_subteam" // <!subteam^ID> matches no user group
	// mentionMissed means that a mentioned user group is empty, or that one of its members is suspended or not in the
	// conversation.
	mentionMissed = "mention_missed"
)

// turnsMentionsOff reports whether the link_names and parse arguments disable bare @name mentions, which are enabled by
// default. As in Slack, either parse=full or link_names=true enables them regardless of the other argument.
func turnsMentionsOff(linkNames, parse string) bool {
	linkNames = keyword(linkNames)
	parse = keyword(parse)
	isOn := parse == "full" || slices.Contains([]string{"true", "1", "yes", "on"}, linkNames)
	isOff := parse == "none" || slices.Contains([]string{"false", "0", "no", "off"}, linkNames)
	return isOff && !isOn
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

// convertContent converts the message content in args to Parley's text format. Whether mentions are enabled is taken
// from the call's own arguments.
func (c *apiCall) convertContent(args apiArguments) (text slack.Post, err error) {
	ids := newSlackIDs()
	size := len(args["text"]) + len(args["blocks"]) + len(args["attachments"]) + len(args["markdown_text"])
	convert := func() error {
		content, err := args.content()
		text = postOf(content, c.hasMentionsOff(), ids.names())
		return err
	}
	err = c.serializeIfLarge(c.convertSlot, size, convert)
	if len(text.LeftOut) > 0 {
		c.warn(partsLeftOut, "Parley cannot show: "+strings.Join(text.LeftOut, ", "))
	}
	if args["markdown_text"] != "" && !(isHarmless("text", args["text"]) && isHarmless("blocks", args["blocks"])) {
		c.warn("markdown_text_conflict", "text and blocks are ignored when markdown_text is set")
	}
	if err != nil || ids.isEmpty() {
		return text, err
	}
	wanted := slices.Sorted(maps.Keys(ids.wantedIDs))
	err = c.withViewAt(!c.caughtUp, func(v botView) {
		for i, number := range v.resolveIDs(wanted[:min(len(wanted), maxLookupBatch)]...) {
			ids.namesByID[wanted[i]] = v.nameOf(number)
		}
		c.addUserGroups(v.state, v.bot, &ids)
	})
	if err == nil {
		err = c.serializeIfLarge(c.convertSlot, size, convert)
	}
	if id := ids.unknownGroupID(); id != "" {
		c.warn(noSuchSubteam,
			fmt.Sprintf("no user group has the ID %.40s, so only its label can mention a group", id))
	}
	return text, err
}

// finalText returns the text to store in a conversation. It neutralises literal @ signs that would act as mentions and,
// like Slack, truncates the text to most bytes.
func (c *apiCall) finalText(text slack.Post, in apiChannel, most int) (string, error) {
	mentions := func(string) bool { return true }
	if len(text.Literals) > 0 && !c.isScheduled {
		err := c.withViewAt(!c.caughtUp, func(v botView) { mentions = v.state.Mentionable(c.tokenHash, in.Name) })
		if err != nil {
			return "", err
		}
	}
	if len(text.Text) <= most {
		if whole := chat.EscapeMentions(text.Text, text.Literals, math.MaxInt, mentions); len(whole) <= most {
			return whole, nil
		}
	}
	c.warn(messageTruncated, fmt.Sprintf("the text was truncated to %d bytes (max-body)", most))
	return chat.EscapeMentions(text.Text, text.Literals, most, mentions), nil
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

// mergeUnchangedParts fills in the part of a message that an update doesn't specify from the existing message.
func (c *apiCall) mergeUnchangedParts(m chat.Message, parts textParts) (textParts, error) {
	_, namesText := c.args["text"]
	namesOwn := namesText || parts.own != ""
	if namesOwn == c.args.hasList("attachments") {
		return parts, nil
	}
	r, err := c.query(replica.FindAttachments{Conversation: m.Conversation, Seq: m.Seq, Written: max(m.Index, m.Edited)})
	switch old := splitText(m.Text(), int(r.Result.Seq)); {
	case r.Result.Code == chat.Retry:
		return parts, errConcurrentEdit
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
