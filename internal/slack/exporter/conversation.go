package exporter

import (
	"bufio"
	"cmp"
	"encoding/gob"
	"net/url"
	"path"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
	"parley/internal/text/safename"
	"parley/realnet/slack"
)

// conversationIndex holds what the first pass learns about a conversation, which the second pass needs before it writes
// any message. Messages are identified by their position in the export, starting at 0.
type conversationIndex struct {
	*Conversation
	id, folder string

	seqs    []uint64   // by position; a placeholder root has its first reply's number
	authors []chat.UID // by position
	ts      []int64    // by position; message dates until timestamps adjusts them
	replies map[int][]int
	quoted  map[int]string // excerpt of each quoted message, filled in when it is written
	pins    []pinRecord
}

// spooledMessage is a message as stored in the temporary file between the two passes.
type spooledMessage struct {
	Message
	Target  int // 1 + position of the thread root or quoted message; 0 if none
	Records []fileRecord
}

func (w *writer) writeConversation(c *Conversation) error {
	o := &conversationIndex{Conversation: c, id: w.names.conversation(c), folder: w.names.folders[c.ID],
		replies: map[int][]int{},
		quoted:  map[int]string{}}
	if err := w.spoolMessages(o); err != nil {
		return err
	}
	o.ts = timestamps(o.ts)
	if err := w.writeDays(o); err != nil {
		return err
	}
	w.lists[c.Type] = append(w.lists[c.Type], w.channelRecord(o))
	w.summary.countConversation(c.Type)
	return nil
}

// spoolMessages is the first pass. It writes the messages to the spool file, fills in o and adds the attachments to the
// zip.
func (w *writer) spoolMessages(o *conversationIndex) error {
	if err := w.spool.reset(); err != nil {
		return err
	}
	buffer := bufio.NewWriter(w.spool)
	enc := gob.NewEncoder(buffer)
	standIns := map[uint64]int{} // Target of the placeholder for each missing root
	put := func(s *spooledMessage, seq uint64) (target int, _ error) {
		o.seqs = append(o.seqs, seq)
		o.authors = append(o.authors, s.Author)
		o.ts = append(o.ts, s.Date)
		return len(o.seqs), enc.Encode(s)
	}
	for m, err := range w.Messages(o.Conversation) {
		if err = cmp.Or(err, w.ctx.Err()); err != nil {
			return err
		}
		// Attribute reminders in a self-DM to the user, because importers don't allow other authors in a DM.
		if m.Author == 0 && o.Type == Direct && len(o.Members) == 1 {
			m.Author = o.Members[0]
		}
		s := spooledMessage{Message: m.scrubIfDeleted(), Target: standIns[m.ReplyTo]}
		if behind, _ := slices.BinarySearch(o.seqs, m.ReplyTo+1); behind > 0 && o.seqs[behind-1] == m.ReplyTo {
			s.Target = behind
		}
		if m.Placement != chat.InConversation && s.Target == 0 {
			if s.Target, err = put(&spooledMessage{Message: o.placeholderRoot(&m)}, m.Seq); err != nil {
				return err
			}
			standIns[m.ReplyTo] = s.Target
		}
		if m.Placement != chat.InConversation {
			o.replies[s.Target-1] = append(o.replies[s.Target-1], len(o.seqs))
		} else if s.Target != 0 {
			o.quoted[s.Target-1] = ""
		}
		if s.Records, err = w.writeFiles(o, &s.Message); err != nil {
			return err
		}
		if _, err := put(&s, m.Seq); err != nil {
			return err
		}
	}
	return buffer.Flush()
}

// scrubIfDeleted clears any content that a deleted message still carries.
func (m Message) scrubIfDeleted() Message {
	if m.Deleted {
		return Message{Seq: m.Seq, Author: m.Author, Date: m.Date, Deleted: true, Placement: m.Placement,
			ReplyTo: m.ReplyTo}
	}
	return m
}

// placeholderRoot returns a deleted message to replace a thread root that has expired or predates the history that the
// user may read. Importers drop replies without a root.
func (o *conversationIndex) placeholderRoot(reply *Message) Message {
	m := Message{Date: reply.Date - 1, Deleted: true}
	if o.Type == Direct { // only members can post in a DM
		m.Author = reply.Author
	}
	return m
}

// writeFiles adds a message's attachments at the paths that slackdump uses and Mattermost's importer expects.
func (w *writer) writeFiles(o *conversationIndex, m *Message) (list []fileRecord, _ error) {
	for _, f := range m.Files {
		r := fileRecord{ID: w.names.cluster.ID('F', uint64(f.ID)), Name: f.Name, Title: f.Name, Mode: "hosted",
			Mimetype: f.Type, Size: f.Size,
			Filetype: strings.ToLower(strings.TrimPrefix(path.Ext(f.Name), ".")), Created: m.Date / 1000,
			Timestamp: m.Date / 1000, User: w.names.user(m.Author)}
		name := path.Join("__uploads", r.ID, safename.Sanitize(f.Name))
		missing, err := w.writeFile(f, name, m.Date)
		switch {
		case err != nil:
			return nil, err
		case missing != "":
			r.Mode = "tombstone"
			w.summary.noteMissing(f, o.folder, m.Seq, missing)
		default:
			r.URL = (&url.URL{Path: name}).EscapedPath()
			w.summary.Files++
			w.summary.FileBytes += f.Size
		}
		list = append(list, r)
	}
	return list, nil
}

// writeFile adds an attachment to the zip, or returns the reason why it is missing. It fetches the whole file first,
// because a partly written zip entry can't be removed.
func (w *writer) writeFile(f chat.File, name string, date int64) (missing string, err error) {
	if f.State == chat.FileLost {
		return whyLost, nil
	}
	if err := w.fileCopy.reset(); err != nil {
		return "", err
	}
	if missing, err = w.Fetch(f, w.fileCopy); missing != "" || err != nil {
		return missing, err
	}
	if err := w.fileCopy.rewind(); err != nil {
		return "", err
	}
	return "", w.zip.addFile(name, time.UnixMilli(date), w.fileCopy, f.Size)
}

// writeDays is the second pass. It writes the spooled messages to one file per UTC day.
func (w *writer) writeDays(o *conversationIndex) error {
	if err := w.spool.rewind(); err != nil {
		return err
	}
	dec := gob.NewDecoder(w.spool)
	day := ""
	for place, ts := range o.ts {
		var s spooledMessage
		if err := cmp.Or(w.ctx.Err(), dec.Decode(&s)); err != nil {
			return err
		}
		if date := time.UnixMilli(ts).UTC(); date.Format(time.DateOnly) != day {
			day = date.Format(time.DateOnly)
			if err := w.zip.beginList(o.folder+"/"+day+".json", date); err != nil {
				return err
			}
		}
		if err := w.zip.add(w.messageRecord(o, place, &s)); err != nil {
			return err
		}
		if s.Deleted {
			w.summary.Deleted++
		} else {
			w.summary.Messages++
		}
	}
	return nil
}

// deletedText is what Slack writes for a deleted message.
const deletedText = "This message was deleted."

func (w *writer) messageRecord(o *conversationIndex, place int, s *spooledMessage) *messageRecord {
	author := w.names.account(s.Author)
	r := &messageRecord{Type: "message", TS: formatTS(o.ts[place]), User: w.names.user(s.Author), Files: s.Records,
		Extra: MessageExtra{Notice: s.Notice, Deleted: s.Deleted}}
	var exact bool
	if r.Text, exact = w.names.mrkdwn(s.Text, author.Kind); !exact {
		r.Extra.Text = s.Text
	}
	if s.Deleted {
		r.Text = deletedText
	}
	if o.ts[place] != s.Date {
		r.Extra.Date = s.Date
	}
	if author.Kind.isBotOrWebhook() {
		r.BotID = r.User
		r.Username = author.Name
	}
	if s.Edited { // Parley doesn't store the time of an edit
		r.Edited = &userAndTS{r.User, r.TS}
	}
	w.addThread(o, place, s, r)
	w.addQuote(o, place, s, r)
	w.addReactionsAndPin(o, place, s, r)
	r.Subtype = subtype(s, author.Kind, r.ReplyCount > 0)
	return r
}

func subtype(s *spooledMessage, by Kind, hasReplies bool) string {
	switch {
	case s.Placement == chat.InBoth:
		return "thread_broadcast"
	case s.Deleted && !hasReplies:
		// Mattermost's importer skips a tombstone and all of its replies.
		return "tombstone"
	case s.Notice:
		return "me_message"
	case by == Label:
		return "bot_message"
	}
	return ""
}

// maxReplyUsers is Slack's limit on the length of reply_users.
const maxReplyUsers = 5

func (w *writer) addThread(o *conversationIndex, place int, s *spooledMessage, r *messageRecord) {
	if s.Placement != chat.InConversation {
		r.ThreadTS = formatTS(o.ts[s.Target-1])
		r.ParentUser = w.names.user(o.authors[s.Target-1])
	}
	seen := map[string]bool{}
	for _, reply := range o.replies[place] {
		by := userAndTS{w.names.user(o.authors[reply]), formatTS(o.ts[reply])}
		if !seen[by.User] && len(seen) < maxReplyUsers {
			r.ReplyUsers = append(r.ReplyUsers, by.User)
		}
		seen[by.User] = true
		r.ThreadTS = r.TS
		r.LatestReply = by.TS
		r.Replies = append(r.Replies, by)
	}
	r.ReplyCount = len(r.Replies)
	r.ReplyUsersCount = len(seen)
}

// maxQuoteBytes limits the excerpt of a quoted message.
const maxQuoteBytes = 200

func (w *writer) addQuote(o *conversationIndex, place int, s *spooledMessage, r *messageRecord) {
	if _, is := o.quoted[place]; is {
		text := cmp.Or(s.Text, chat.WithFiles("", (&chat.Attachments{List: s.Files}).Names()...), deletedText)
		if len(text) > maxQuoteBytes {
			text = strings.ToValidUTF8(text[:maxQuoteBytes], "") + "…"
		}
		o.quoted[place] = text
	}
	if s.Placement != chat.InConversation || s.Target == 0 {
		return
	}
	r.Extra.Quote = formatTS(o.ts[s.Target-1])
	// Without an exact text in Extra, Parley's importer would use the quote attachment as the message text.
	if s.Text == "" {
		return
	}
	name := w.names.account(o.authors[s.Target-1]).Name
	text := slack.Mrkdwn(o.quoted[s.Target-1], nil, nil)
	r.Attachments = []attachmentRecord{
		{IsShare: true, TS: r.Extra.Quote, AuthorName: name, Text: text, Fallback: name + ": " + text},
	}
	r.Extra.Text = s.Text
}

func (w *writer) addReactionsAndPin(o *conversationIndex, place int, s *spooledMessage, r *messageRecord) {
	for _, reaction := range s.Reactions {
		record := reactionRecord{Name: slack.EmojiName(reaction.Emoji), Users: w.names.users(reaction.By),
			Count: max(reaction.Count, len(reaction.By))}
		if back, _ := slack.Emoji(record.Name); back != reaction.Emoji {
			record.Extra.Emoji = reaction.Emoji
		}
		r.Reactions = append(r.Reactions, record)
	}
	if s.Pinned { // Parley doesn't store the time of a pin
		by := w.names.user(s.PinnedBy)
		date := o.ts[place] / 1000
		r.PinnedTo = []string{o.id}
		r.PinnedInfo = &pinnedRecord{o.id, by, date}
		o.pins = append(o.pins, pinRecord{TS: r.TS, Type: "C", Created: date, User: by, Owner: r.User})
	}
}

// channelRecord returns the list record for a conversation. Its creation and update times come from the messages,
// because Parley doesn't store them.
func (w *writer) channelRecord(o *conversationIndex) channelRecord {
	first := time.Now().UnixMilli()
	last := time.Now().UnixMilli()
	if len(o.ts) > 0 {
		first = o.ts[0]
		last = o.ts[len(o.ts)-1]
	}
	r := channelRecord{ID: o.id, Created: first / 1000, Members: slices.Compact(w.names.users(o.Members)), Pins: o.pins}
	if o.Type == Direct {
		return r
	}
	r.roomRecord = &roomRecord{Name: o.folder, Updated: last, IsArchived: o.Archived,
		IsGeneral: chat.Key(o.Name) == chat.General && !o.Archived}
	owners := w.names.users(o.Owners)
	if candidates := slices.Concat(owners, r.Members); len(candidates) > 0 {
		r.Creator = candidates[0]
	}
	if o.Type.isRoom() {
		r.Topic.Value, _ = w.names.mrkdwn(o.Topic, Member)
		r.Extra = &RoomExtra{Name: o.Name, Topic: o.Topic, Owners: owners, SharedHistory: o.SharedHistory,
			FirstReadable: w.readers(o)}
	}
	return r
}

// readers converts each member's first readable sequence number to a ts, because an import renumbers the messages.
func (w *writer) readers(o *conversationIndex) (list []MemberAccess) {
	for _, uid := range o.Members {
		first, isKnown := o.FirstReadable[uid]
		if !isKnown {
			continue
		}
		ts := int64(1)
		if i, _ := slices.BinarySearch(o.seqs, first); i < len(o.ts) {
			ts = o.ts[i]
		} else if i > 0 {
			ts = o.ts[i-1] + 1
		}
		list = append(list, MemberAccess{w.names.user(uid), formatTS(ts)})
	}
	return list
}
