package webapi

import (
	"cmp"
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

// A ts has the second of a message's date, and then the last six digits of its number. So it never changes, and leads back to the
// message without an index. The ts of an export would not do, because it may change with later messages. Calls may still give one.
const tsNumbers = 1_000_000

func tsOf(dateMs int64, seq uint64) string {
	return fmt.Sprintf("%010d.%06d", max(dateMs, 0)/1000, seq%tsNumbers)
}

// parseTS reads a ts or a time in seconds. Zeros at the end may be missing, because some programs keep a ts as a number.
func parseTS(text string) (seconds, millionths uint64, ok bool) {
	whole, fraction, _ := strings.Cut(text, ".")
	seconds, err := strconv.ParseUint(whole, 10, 40)
	if err != nil || strings.Trim(fraction, "0123456789") != "" {
		return 0, 0, false
	}
	millionths, _ = strconv.ParseUint((fraction + "000000")[:6], 10, 64) // they are digits
	return seconds, millionths, true
}

// read asks for messages of a conversation.
func (c *apiCall) read(in apiChannel, q replica.History) (*replica.Thread, error) {
	q.Conversation = in.ID
	if in.ID == 0 {
		return &replica.Thread{}, nil
	}
	r, err := c.ask(q)
	for i := 0; err == nil && i < len(r.Thread.Messages); i++ {
		c.held.Add(len(r.Thread.Messages[i].Body))
	}
	return r.Thread, err
}

func (c *apiCall) messageAt(in apiChannel, seq uint64) (chat.Message, error) {
	t, err := c.read(in, replica.History{After: seq - 1, Limit: 1})
	if err != nil || len(t.Messages) == 0 || t.Messages[0].Seq != seq {
		return chat.Message{}, cmp.Or(err, errNoMessage)
	}
	return t.Messages[0], nil
}

// message finds the message with a ts.
func (c *apiCall) message(in apiChannel, ts string) (chat.Message, error) {
	seconds, millionths, ok := parseTS(ts)
	if !ok {
		return chat.Message{}, errNoMessage
	}
	m, _, err := c.locate(in, seconds, millionths)
	return m, err
}

// locate reads a ts as this API writes it. The second must fit too, so a ts from before a restore does not name a new message.
// Failing that, it reads the ts as a date, as Slack and exports write it. With errNoMessage, seq is the first message since that date.
func (c *apiCall) locate(in apiChannel, seconds, millionths uint64) (m chat.Message, seq uint64, err error) {
	for millions := int64(in.Last / tsNumbers); millions >= 0; millions-- {
		if seq = uint64(millions)*tsNumbers + millionths; seq < in.First || seq > in.Last {
			continue
		}
		if m, err = c.messageAt(in, seq); err != errNoMessage && (err != nil || uint64(max(m.Date, 0)/1000) == seconds) {
			return m, seq, err
		}
	}
	dateMs := int64(seconds*1000 + millionths/1000)
	if seq, err = c.firstSince(in, dateMs); err != nil || seq > in.Last {
		return chat.Message{}, seq, cmp.Or(err, errNoMessage)
	}
	around, err := c.read(in, replica.History{Before: seq + 2, Limit: 32})
	if err == nil {
		m, err = onlyOneAt(dateMs, seq, around.Messages)
	}
	return m, seq, err
}

// firstSince returns the number of the first message that is not older than a date, if the dates are in order.
func (c *apiCall) firstSince(in apiChannel, dateMs int64) (uint64, error) {
	from, to := in.First, in.Last+1
	for from < to {
		middle := (from + to) / 2
		if m, err := c.messageAt(in, middle); err != nil && err != errNoMessage { // one that was erased just now counts as old
			return 0, err
		} else if m.Date < dateMs {
			from = middle + 1
		} else {
			to = middle
		}
	}
	return from, nil
}

// onlyOneAt returns message seq if it has a date, and no message around it can be meant. An export gives each message a millisecond of
// its own, so it moves those of a burst to later ones.
func onlyOneAt(dateMs int64, seq uint64, around []chat.Message) (chat.Message, error) {
	i := slices.IndexFunc(around, func(m chat.Message) bool { return m.Seq == seq && m.Date == dateMs })
	mayBeMeant := func(m chat.Message) bool {
		return m.Seq > seq && m.Date == dateMs || m.Seq < seq && m.Date+int64(seq-m.Seq) > dateMs
	}
	if i < 0 || slices.ContainsFunc(around, mayBeMeant) {
		return chat.Message{}, errNoMessage
	}
	return around[i], nil
}

// threadRoot finds the first message of a thread by the ts of any of its messages.
func (c *apiCall) threadRoot(in apiChannel, ts string) (chat.Message, error) {
	m, err := c.message(in, ts)
	if err == nil && m.Placement != chat.InConversation {
		m, err = c.messageAt(in, m.ReplyTo)
	}
	return m, reword(err, "message_not_found", "thread_not_found")
}

// boundary returns the number of the first message after the ts or time in an argument, or with orAt at it. 0: the argument is not set.
func (c *apiCall) boundary(in apiChannel, argument string, orAt bool) (uint64, error) {
	seconds, millionths, ok := parseTS(cmp.Or(c.args[argument], "0"))
	if !ok {
		return 0, refusedAs("invalid_ts_"+argument, "")
	} else if seconds+millionths == 0 {
		return 0, nil
	}
	_, seq, err := c.locate(in, seconds, millionths)
	if err == errNoMessage {
		return seq, nil
	} else if !orAt {
		seq++
	}
	return seq, err
}

// apiSpan is the messages that a call asks for.
type apiSpan struct {
	apiPage
	in           apiChannel
	from, before uint64
	cursor       uint64 // the last number of the page before, or 0
}

func (c *apiCall) span() (s apiSpan, err error) {
	if s.in, err = c.channel(c.args["channel"]); err != nil {
		return s, err
	}
	if s.apiPage, err = c.args.page(fmt.Sprint(c.method, s.in.ID), 100); err != nil {
		return s, err
	}
	if s.cursor, err = strconv.ParseUint(cmp.Or(s.after, "0"), 10, 63); err != nil {
		return s, errBadCursor
	}
	if s.from, err = c.boundary(s.in, "oldest", c.args.flag("inclusive")); err != nil {
		return s, err
	}
	s.before, err = c.boundary(s.in, "latest", !c.args.flag("inclusive"))
	s.from, s.before = max(s.from, 1), cmp.Or(s.before, s.in.Last+1)
	return s, err
}

// history lists the newest first. It reads on past a few pages that have only messages which were taken back.
func (c *apiCall) history() (object, error) {
	s, err := c.span()
	if err != nil {
		return nil, err
	}
	var list []chat.Message
	next := min(s.before, cmp.Or(s.cursor, s.before))
	for pages := 0; next != 0 && len(list) == 0 && pages < 20; pages++ {
		t, err := c.read(s.in, replica.History{Before: next, Limit: s.limit, WithoutReplies: true})
		if err != nil {
			return nil, err
		}
		next = 0
		if t.More && t.Messages[0].Seq > s.from {
			next = t.Messages[0].Seq
		}
		list = slices.DeleteFunc(t.Messages, func(m chat.Message) bool { return m.Seq < s.from || leavesNothing(&m) })
	}
	slices.Reverse(list)
	return c.answerSpan(s, list, next)
}

// replies lists the oldest first. The first page begins with the thread's first message.
func (c *apiCall) replies() (object, error) {
	s, err := c.span()
	if err != nil {
		return nil, err
	}
	root, err := c.threadRoot(s.in, c.args["ts"])
	if err != nil {
		return nil, err
	}
	t, err := c.read(s.in, replica.History{Root: root.Seq, After: max(s.from-1, s.cursor), Limit: s.limit})
	if err != nil {
		return nil, err
	}
	var next uint64
	if t.More && t.Messages[len(t.Messages)-1].Seq+1 < s.before {
		next = t.Messages[len(t.Messages)-1].Seq
	}
	return c.answerSpan(s, slices.DeleteFunc(t.Messages, func(m chat.Message) bool {
		return m.Seq == root.Seq && s.cursor != 0 || m.Seq != root.Seq && m.Seq >= s.before || leavesNothing(&m)
	}), next)
}

func leavesNothing(m *chat.Message) bool {
	return m.Unsent() && (m.Activity == nil || m.Activity.Replies == 0)
}

func (c *apiCall) answerSpan(s apiSpan, list []chat.Message, next uint64) (object, error) {
	shown, err := c.show(s.in, list...)
	if next == 0 {
		return s.answer("messages", shown, ""), err
	}
	return s.answer("messages", shown, fmt.Sprint(next)), err
}

func (c *apiCall) permalink() (object, error) {
	in, m, err := c.target("message_ts")
	thread := ""
	if m.Placement == chat.InThread {
		thread = fmt.Sprint("/t/", m.ReplyTo)
	}
	return object{"channel": c.channelID(in), "permalink": fmt.Sprintf("%s#/c/%d%s/%d", c.pageURL(), in.ID, thread, m.Seq)}, err
}

// apiMessage is a message in an answer or an event.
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

	Channel     string `json:"channel,omitempty"`
	ChannelType string `json:"channel_type,omitempty"`
	EventTS     string `json:"event_ts,omitempty"`
}

// show converts messages. A first pass finds the names in them, so that the server's loop only looks these up.
func (c *apiCall) show(in apiChannel, list ...chat.Message) ([]apiMessage, error) {
	ids, dates := map[string]string{}, map[uint64]int64{}
	for i := range list {
		dates[list[i].Seq] = list[i].Date
		c.showMessage(&list[i], func(name string) string {
			if len(ids) < 20*namesAtOnce { // which is more than one message can have
				ids[name] = ""
			}
			return ""
		})
	}
	for names := range slices.Chunk(slices.Collect(maps.Keys(ids)), namesAtOnce) {
		err := c.look(func(v botView) {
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
		shown[i] = c.showMessage(m, func(name string) string { return ids[name] })
		if m.Placement == chat.InConversation {
			continue
		}
		if _, known := dates[m.ReplyTo]; !known {
			root, err := c.messageAt(in, m.ReplyTo)
			dates[m.ReplyTo] = root.Date
			if err != nil && !isFinal(err) { // a root that the bot may not read has no date
				return nil, err
			}
		}
		shown[i].ThreadTS = tsOf(dates[m.ReplyTo], m.ReplyTo)
	}
	return shown, nil
}

func (c *apiCall) showMessage(m *chat.Message, idOf func(name string) string) apiMessage {
	shown := apiMessage{Type: "message", Subtype: subtypeOf(m), TS: tsOf(m.Date, m.Seq), User: c.userID(m.Author), Team: c.teamID(),
		Text: slack.Mrkdwn(m.Text(), idOf, func(room string) string { return idOf(wire.NormalRoomName("#" + room)) })}
	if m.Program {
		shown.BotID = shown.User
	}
	if m.Edited != 0 && !m.Unsent() {
		shown.Edited = object{"user": shown.User}
	}
	for _, f := range cmp.Or(m.Files, &chat.Attachments{}).List {
		shown.Files = append(shown.Files, c.showFile(f))
	}
	a := cmp.Or(m.Activity, &chat.Activity{})
	if a.Replies > 0 {
		shown.ThreadTS, shown.ReplyCount, shown.LatestReply = shown.TS, a.Replies, tsOf(a.LastReplyDate, a.LastReply)
	}
	for _, r := range a.Reactions {
		users := []string{}
		for _, name := range r.Names {
			if id := idOf(name); id != "" {
				users = append(users, id)
			}
		}
		shown.Reactions = append(shown.Reactions, object{"name": slack.EmojiName(r.Emoji), "count": r.Count, "users": users})
	}
	return shown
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
