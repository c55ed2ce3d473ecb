package webapi

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/slack"
	"parley/realnet/wire"
)

// tsFractionRange is the range of the fractional part of a ts, Slack's message ID. A ts consists of the message's date in
// seconds and the last six digits of its sequence number, so it never changes and can be resolved without an index.
// Exports use a date-based ts, which isn't suitable here because later messages can change it, but calls may still pass
// one.
const tsFractionRange = 1_000_000

func tsOf(dateMs int64, seq uint64) string {
	return fmt.Sprintf("%010d.%06d", max(dateMs, 0)/1000, seq%tsFractionRange)
}

// parseTS parses a Slack timestamp ID (ts) or a time in seconds. Trailing zeros may be missing, because some programs
// store a ts as a number.
func parseTS(text string) (seconds, millionths uint64, ok bool) {
	whole, fraction, _ := strings.Cut(text, ".")
	seconds, err := strconv.ParseUint(whole, 10, 40)
	if err != nil || strings.Trim(fraction, "0123456789") != "" {
		return 0, 0, false
	}
	millionths, _ = strconv.ParseUint((fraction + "000000")[:6], 10, 64) // already checked to be digits
	return seconds, millionths, true
}

// readHistory reads messages from a conversation, and charges their size to the connection.
func (c *apiCall) readHistory(in apiChannel, q replica.History) (*replica.Thread, error) {
	q.Conversation = in.ID
	if in.ID == 0 {
		return &replica.Thread{}, nil
	}
	r, err := c.query(q)
	for i := 0; err == nil && i < len(r.Thread.Messages); i++ {
		c.heldBytes.Add(len(r.Thread.Messages[i].Body) + len(r.Thread.Messages[i].Blocks))
	}
	return r.Thread, err
}

func (c *apiCall) messageAt(in apiChannel, seq uint64) (chat.Message, error) {
	return c.readMessage(in, replica.History{After: seq - 1})
}

// readMessage reads the message that directly follows q.After.
func (c *apiCall) readMessage(in apiChannel, q replica.History) (chat.Message, error) {
	if !in.Member { // the cluster would respond with an empty page
		return chat.Message{}, errNotMember
	}
	q.Limit = 1
	t, err := c.readHistory(in, q)
	if err != nil || len(t.Messages) == 0 || t.Messages[0].Seq != q.After+1 {
		return chat.Message{}, cmp.Or(err, errNoMessage)
	}
	return t.Messages[0], nil
}

// messageByTS finds a message by its Slack timestamp ID (ts). It accepts this API's format, and falls back to the
// date-based format of Slack and of exports.
func (c *apiCall) messageByTS(in apiChannel, ts string) (chat.Message, error) {
	seconds, millionths, ok := parseTS(ts)
	if !ok {
		return chat.Message{}, errNoMessage
	}
	if m, err := c.messageBySeqTS(in, seconds, millionths); err != errNoMessage {
		return m, err
	}
	t, err := c.timeline(in)
	if err != nil {
		return chat.Message{}, err
	}
	m, _, err := t.findByDate(dateOfTS(seconds, millionths))
	return m, err
}

func dateOfTS(seconds, millionths uint64) int64 { return int64(seconds*1000 + millionths/1000) }

// messageBySeqTS finds a message by a Slack timestamp ID (ts) whose fraction holds the last digits of the message's
// sequence number. The seconds must match too, so that a ts from before a restore can't resolve to a new message.
func (c *apiCall) messageBySeqTS(in apiChannel, seconds, millionths uint64) (chat.Message, error) {
	for millions := int64(in.Last / tsFractionRange); millions >= 0 && millionths < tsFractionRange; millions-- {
		seq := uint64(millions)*tsFractionRange + millionths
		if seq < in.First || seq > in.Last {
			continue
		}
		if m, err := c.messageAt(in, seq); err != errNoMessage &&
			(err != nil || uint64(max(m.Date, 0)/1000) == seconds) {
			return m, err
		}
	}
	return chat.Message{}, errNoMessage
}

// unambiguousMessageAt returns the message with sequence number seq if it has the date dateMs and that date can't refer
// to a neighbouring message. An export gives each message a unique millisecond, so it shifts the messages in a burst to
// later dates.
func unambiguousMessageAt(dateMs int64, seq uint64, around []chat.Message) (chat.Message, error) {
	i := slices.IndexFunc(around, func(m chat.Message) bool { return m.Seq == seq && m.Date == dateMs })
	mayBeMeant := func(m chat.Message) bool {
		return (m.Seq > seq && m.Date == dateMs) || (m.Seq < seq && m.Date+int64(seq-m.Seq) > dateMs)
	}
	if i < 0 || slices.ContainsFunc(around, mayBeMeant) {
		return chat.Message{}, errNoMessage
	}
	return around[i], nil
}

// threadRoot finds the first message of a thread by the ts of any of its messages.
func (c *apiCall) threadRoot(in apiChannel, ts string) (chat.Message, error) {
	m, err := c.messageByTS(in, ts)
	if err == nil && m.Placement != chat.InConversation {
		m, err = c.messageAt(in, m.ReplyTo)
	}
	return m, remapError(err, "message_not_found", "thread_not_found")
}

// resolveBoundary converts the "oldest" or "latest" argument to a cut, which is a position between two messages. If the
// argument identifies a message, side says whether the cut is before or after it.
func (c *apiCall) resolveBoundary(t timeline, argument string, side side, unset timelineCut) (timelineCut, error) {
	seconds, millionths, ok := parseTS(cmp.Or(c.args[argument], "0"))
	if !ok {
		return unset, slackError("invalid_ts_"+argument, "")
	} else if seconds+millionths == 0 {
		return unset, nil
	}
	if _, fraction, _ := strings.Cut(c.args[argument], "."); side == before && len(fraction) > 6 && fraction[6] >= '5' {
		millionths++ // round up, to correct floating-point error in the caller
	}
	// Programs add or subtract 0.000001 to skip a message, so also try the neighbouring ts values. Read as a date, such
	// a value would mean the start of its second.
	readings := []boundaryCandidate{{millionths, side}}
	if c.args["oldest"] != c.args["latest"] {
		readings = append(readings, boundaryCandidate{millionths - 1, after}, boundaryCandidate{millionths + 1, before})
	}
	for _, r := range readings {
		if m, err := c.messageBySeqTS(t.in, seconds, r.millionths); err == nil {
			return t.cutBeside(m, r.side)
		} else if err != errNoMessage {
			return unset, err
		}
	}
	m, at, err := t.findByDate(dateOfTS(seconds, millionths))
	if err == nil {
		return t.cutBeside(m, side)
	} else if err != errNoMessage {
		return unset, err
	}
	return at, nil
}

// boundaryCandidate is one way to interpret the "oldest" or "latest" argument: the fractional part of a message's
// timestamp ID, and whether the range boundary lies before or after that message.
type boundaryCandidate struct {
	millionths uint64
	side       side
}

// historyRange is the range of messages that a call requests.
type historyRange struct {
	apiPage
	timelineWindow
	cursor uint64 // sequence number at the end of the previous page, or 0
}

// forwardCursorPrefix is the cursor prefix for a history that is read from oldest to newest.
const forwardCursorPrefix = "+"

func (c *apiCall) parseRange() (s historyRange, err error) {
	in, err := c.findChannel(c.args["channel"])
	if err != nil {
		return s, err
	}
	if s.apiPage, err = c.args.page(fmt.Sprint(c.method, in.ID), 100); err != nil {
		return s, err
	}
	if s.cursor, err = strconv.ParseUint(strings.TrimPrefix(cmp.Or(s.after, "0"), forwardCursorPrefix), 10, 63); err != nil {
		return s, errBadCursor
	}
	if s.timeline, err = c.timeline(in); err != nil {
		return s, err
	}
	oldest := after
	latest := before
	if c.args.flag("inclusive") {
		oldest = before
		latest = after
	}
	if s.from, err = c.resolveBoundary(s.timeline, "oldest", oldest, s.start()); err != nil {
		return s, err
	}
	s.to, err = c.resolveBoundary(s.timeline, "latest", latest, s.end())
	s.limit = min(s.limit, c.maxPageMessages)
	return s, err
}

// listHistory implements conversations.history. Each page lists the newest message first. If only "oldest" is given,
// pagination starts there and moves forward.
func (c *apiCall) listHistory() (object, error) {
	s, err := c.parseRange()
	if err != nil {
		return nil, err
	}
	s.forward = s.from != s.start() && s.to == s.end()
	if s.cursor != 0 {
		s.forward = strings.HasPrefix(s.after, forwardCursorPrefix)
		if err := s.skipThrough(s.cursor); err != nil {
			return nil, err
		}
	}
	list, err := s.firstN(s.limit + 1)
	if err != nil {
		return nil, err
	}
	next := ""
	if len(list) > s.limit {
		next = fmt.Sprint(list[s.limit-1].Seq)
		list = list[:s.limit]
	}
	if s.forward {
		slices.Reverse(list)
		if next != "" {
			next = forwardCursorPrefix + next
		}
	}
	return c.rangeResponse(s, list, next)
}

// listReplies implements conversations.replies. It lists replies in thread order, and the first page starts with the
// thread's root.
func (c *apiCall) listReplies() (object, error) {
	s, err := c.parseRange()
	if err != nil {
		return nil, err
	}
	root, err := c.threadRoot(s.in, c.args["ts"])
	if err != nil {
		return nil, err
	}
	list, next, err := s.repliesTo(root.Seq)
	if err != nil {
		return nil, err
	}
	if s.cursor == 0 {
		list = slices.Insert(list, 0, root)
	}
	return c.rangeResponse(s, list, next)
}

func (s historyRange) repliesTo(root uint64) (list []chat.Message, next string, _ error) {
	done := s.cursor
	end := s.in.Last + 1
	if len(s.unorderedRuns) == 0 {
		done = max(done, s.from.nextSeq-1)
		end = s.to.nextSeq
	}
	for reads := range maxReads {
		page, err := s.c.readHistory(s.in, replica.History{Root: root, After: done, Limit: pageSize(s.limit, reads)})
		if err != nil {
			return nil, "", err
		}
		for _, m := range page.Messages {
			if m.Seq != root && s.contains(m) && !isDeletedWithoutReplies(&m) {
				if len(list) == s.limit {
					return list, fmt.Sprint(done), nil
				}
				list = append(list, m)
			}
			done = max(done, m.Seq)
		}
		if !page.More || done+1 >= end {
			return list, "", nil
		} else if len(list) == s.limit {
			break
		}
	}
	return list, fmt.Sprint(done), nil
}

// isDeletedWithoutReplies reports whether m was deleted and has no replies, in which case history shows no tombstone
// for it.
func isDeletedWithoutReplies(m *chat.Message) bool {
	return m.Unsent() && (m.Activity == nil || m.Activity.Replies == 0)
}

func (c *apiCall) rangeResponse(s historyRange, list []chat.Message, next string) (object, error) {
	shown, err := c.formatMessages(s.in,
		slices.DeleteFunc(list, func(m chat.Message) bool { return isDeletedWithoutReplies(&m) })...)
	return s.response("messages", shown, next), err
}

func (c *apiCall) permalink() (object, error) {
	in, m, err := c.targetMessage("message_ts")
	return object{"channel": c.channelID(in), "permalink": c.linkTo(&m)}, err
}

func (c *apiCall) linkTo(m *chat.Message) string {
	thread := ""
	if m.Placement == chat.InThread {
		thread = fmt.Sprint("/t/", m.ReplyTo)
	}
	return fmt.Sprintf("%s#/c/%d%s/%d", c.pageURL(), m.Conversation, thread, m.Seq)
}

// apiMessage is Slack's JSON form of a message, used in responses and events.
type apiMessage struct {
	Type        string   `json:"type"`
	Subtype     string   `json:"subtype,omitempty"`
	TS          string   `json:"ts"`
	User        string   `json:"user"`
	BotID       string   `json:"bot_id,omitempty"`
	Team        string   `json:"team"`
	Text        string   `json:"text"`
	Edited      object   `json:"edited,omitempty"`
	ThreadTS    string   `json:"thread_ts,omitempty"`
	ReplyCount  uint64   `json:"reply_count,omitempty"`
	LatestReply string   `json:"latest_reply,omitempty"`
	Reactions   []object `json:"reactions,omitempty"`
	Files       []object `json:"files,omitempty"`
	PinnedTo    []string `json:"pinned_to,omitempty"`
	Permalink   string   `json:"permalink,omitempty"` // set only for pins, reactions and search results

	// These are set for the bot's own messages that have buttons or other controls. Attachments also has link previews.
	Blocks      json.RawMessage `json:"blocks,omitempty"`
	Attachments json.RawMessage `json:"attachments,omitempty"`

	Channel     string `json:"channel,omitempty"`
	ChannelType string `json:"channel_type,omitempty"`
	EventTS     string `json:"event_ts,omitempty"`
}

func (m *apiMessage) setBlocks(stored chat.EncodedBlocks) {
	blocks, _ := stored.Decode() // Apply has validated them
	content := slack.ContentOf(blocks)
	m.Blocks = content.Blocks
	m.Attachments = content.Attachments
}

// formatMessages converts messages to Slack's format. A first pass collects the names in them, so that the server's
// event loop has to do only the lookups.
func (c *apiCall) formatMessages(in apiChannel, list ...chat.Message) ([]apiMessage, error) {
	ids := map[string]string{}
	dates := map[uint64]int64{}
	for i := range list {
		dates[list[i].Seq] = list[i].Date
		c.formatMessage(&list[i], func(name string) string {
			if len(ids) < 20*maxLookupBatch { // more than a single message can contain
				ids[name] = ""
			}
			return ""
		})
	}
	for names := range slices.Chunk(slices.Collect(maps.Keys(ids)), maxLookupBatch) {
		err := c.withView(func(v botView) {
			for _, name := range names {
				ids[name] = v.idOf(name)
			}
		})
		if err != nil {
			return nil, err
		}
	}
	shown := make([]apiMessage, len(list))
	for i := range list {
		m := &list[i]
		shown[i] = c.formatMessage(m, func(name string) string { return ids[name] })
		// Blocks aren't validated, so those of another bot could make a strictly typed library reject the whole page.
		if m.Author == c.bot {
			shown[i].setBlocks(m.Blocks)
		}
		if m.Activity != nil && m.Activity.PinnedBy != "" {
			shown[i].PinnedTo = []string{c.channelID(in)}
		}
		if m.Placement == chat.InConversation {
			continue
		}
		if _, known := dates[m.ReplyTo]; !known {
			root, err := c.messageAt(in, m.ReplyTo)
			dates[m.ReplyTo] = root.Date
			if err != nil && !isPermanent(err) { // if the bot may not read the root, its date is 0
				return nil, err
			}
		}
		shown[i].ThreadTS = tsOf(dates[m.ReplyTo], m.ReplyTo)
	}
	return shown, nil
}

func (c *apiCall) formatMessage(m *chat.Message, idOf func(name string) string) apiMessage {
	ids := slack.IDs{
		User:    idOf,
		Channel: func(room string) string { return idOf(wire.NormalizeRoomName("#" + room)) },
		Group:   func(handle string) string { return idOf("@" + handle) },
	}
	attachments := previewAttachments(m.Body)
	m = new(m.WithoutPreview())
	shown := apiMessage{Attachments: attachments, Type: "message", Subtype: subtypeOf(m), TS: tsOf(m.Date, m.Seq),
		User: c.userID(m.Author), Team: c.teamID(),
		Text: ids.Mrkdwn(m.Text())}
	if m.Program {
		shown.BotID = shown.User
	}
	if m.Edited != 0 && !m.Unsent() {
		// Libraries require a ts here, but an edit has no date, so use the message's own.
		shown.Edited = object{"user": shown.User, "ts": shown.TS}
	}
	for _, f := range cmp.Or(m.Files, &chat.Attachments{}).List {
		shown.Files = append(shown.Files, c.formatFile(f, m.Author, titleIn(m, f)))
	}
	a := cmp.Or(m.Activity, &chat.Activity{})
	if a.Replies > 0 {
		shown.ThreadTS = shown.TS
		shown.ReplyCount = a.Replies
		shown.LatestReply = tsOf(a.LastReplyDate, a.LastReply)
	}
	for _, r := range a.Reactions {
		users := []string{}
		for _, name := range r.Names {
			if id := idOf(name); id != "" {
				users = append(users, id)
			}
		}
		shown.Reactions = append(shown.Reactions,
			object{"name": slack.EmojiName(r.Emoji), "count": r.Count, "users": users})
	}
	return shown
}

var slackEscaper = strings.NewReplacer("&", "&amp;", "<", "&lt;", ">", "&gt;")

// previewAttachments returns a body's link preview in the form of Slack's unfurled links, or nil.
func previewAttachments(body string) json.RawMessage {
	_, p, found := chat.CutPreview(body)
	if !found {
		return nil
	}
	list, _ := json.Marshal([]object{{"id": 1, "from_url": p.URL, "title_link": p.URL, "service_name": p.Host(), // plain data
		"title": slackEscaper.Replace(p.Title), "text": slackEscaper.Replace(p.Description)}})
	return list
}

func subtypeOf(m *chat.Message) string {
	switch {
	case m.Unsent():
		return "tombstone"
	case m.Notice:
		return "channel_notice"
	case m.Placement == chat.InBoth:
		return "thread_broadcast"
	case m.Files != nil:
		return "file_share"
	}
	return ""
}
