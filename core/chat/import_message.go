package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// ImportMessage is the leader command, submitted for an operator, that adds message Seq to a conversation that is being
// imported. It does nothing if the message already exists, and returns E_RETRY if Seq is not the next number. It
// produces no feed events or mentions.
type ImportMessage struct {
	Conversation ConversationID
	Seq          uint64
	// Mark is the message's ID in the export. The last Mark is stored, so an importer can verify that it has the same
	// export.
	Mark string

	Author UID // 0 for a system message
	Date   int64
	Body   string // empty for a deleted message
	Notice bool
	Edited bool
	Quote  uint64 // sequence number of the quoted message

	// Root is the first message of the thread that this message replies in. The root must have been imported with
	// OpensThread, and the thread must not have been closed since by a reply with EndsThread.
	Root        uint64
	Placement   Placement
	OpensThread bool
	EndsThread  bool

	Reactions []ImportedReaction
	PinnedBy  UID
	Files     FileIDs // stored files that an operator uploaded. Body must name them; see WithFiles

	// The remaining fields require feature level Upkeep.
	Note string // opaque importer data; see import_note.go
	// Time is set for a message from a backup. It is the cluster time from which the message's age is measured, and
	// must not decrease within a conversation.
	Time int64
	Late LateImport
}

func (c *ImportMessage) hasOptionalFields() bool {
	return c.Note != "" || c.Time != 0 || c.Late.Update != 0
}

// messageTime returns the Message.Time of the imported message: the time from the backup if there is one, but never later
// than cluster time now.
func (c *ImportMessage) messageTime(now int64) int64 { return min(cmp.Or(c.Time, now), now) }

// ImportedReaction is an emoji and the users who reacted with it, in order.
type ImportedReaction struct {
	Emoji string // see ValidImportedEmoji
	By    []UID
}

const (
	// MaxImportedEmoji and MaxImportedReactions limit the distinct emoji and the total reactions on one message.
	MaxImportedEmoji     = 200
	MaxImportedReactions = MaxTotalReactions

	maxOpenThreads = 100_000 // per conversation
)

// ValidImportedEmoji reports whether a string is a single emoji or a custom emoji's :name:. The custom emoji need not
// exist.
func ValidImportedEmoji(emoji string) bool {
	name := strings.TrimSuffix(strings.TrimPrefix(emoji, ":"), ":")
	betweenColons := name != "" && len(name) == len(emoji)-2
	custom := betweenColons && len(emoji) <= maxReactionBytes && chars.ValidLine(name) &&
		!strings.ContainsFunc(name, func(r rune) bool { return !chars.IsVisible(r) || r == ':' })
	return custom || validEmoji(emoji)
}

// Size returns an upper bound on the command's encoded size.
func (c *ImportMessage) Size() int {
	n := 100 + len(c.Mark) + len(c.Body) + len(c.Files)
	if c.hasOptionalFields() {
		n += 150 + len(c.Note) + len(c.Late.Basis.Activity)
	}
	for _, r := range append(slices.Clip(c.Reactions), c.Late.Withdrawn...) {
		n += 4 + len(r.Emoji) + 10*len(r.By)
	}
	return n
}

func (c ImportMessage) info() Info {
	info := Info{Kind: 77, Name: "importmessage", Level: Teams, From: FromLeader, Rate: Unlimited, Bytes: len(c.Body)}
	if c.hasOptionalFields() || !c.Late.isZero() {
		info.Level = Upkeep
	}
	return info
}

func (c ImportMessage) fields(v *codec.Visitor) Command {
	v.Number(&c.Conversation)
	v.Number(&c.Seq)
	v.Text(&c.Mark)
	v.Number(&c.Author)
	v.Signed(&c.Date)
	v.Text(&c.Body)
	v.Flag(&c.Notice, &c.Edited)
	v.Number(&c.Quote, &c.Root)
	v.Byte(&c.Placement)
	v.Flag(&c.OpensThread, &c.EndsThread)
	for i := range v.List(&c.Reactions, 2) {
		c.Reactions[i].fields(v)
	}
	v.Number(&c.PinnedBy)
	v.Text(&c.Files)
	hasMore := c.hasOptionalFields()
	v.OptionalBits(&hasMore)
	if hasMore {
		v.Text(&c.Note)
		v.Signed(&c.Time)
		c.Late.fields(v)
		v.Require(c.hasOptionalFields(), codec.ErrNotCanonical)
	}
	return c
}

func (r *ImportedReaction) fields(v *codec.Visitor) {
	v.Text(&r.Emoji)
	v.NumberList(&r.By)
}

func importedReactions(reactions []reaction) (list []ImportedReaction) {
	for _, r := range reactions {
		list = append(list, ImportedReaction{r.emoji, r.reactors})
	}
	return list
}

// HasMessage reports whether message seq was imported while its conversation was hidden. It does not cover messages
// that updates have added since.
func (im *Imports) HasMessage(id ConversationID, seq uint64) bool {
	c := im.find(id)
	return c != nil && 1 <= seq && seq <= c.messages
}

// WithoutErasedContent removes the text, reactions and files from an imported message if its author has been erased,
// because an export may still contain them. Servers call it before the message enters the log.
func (im *Imports) WithoutErasedContent(c ImportMessage) ImportMessage {
	if c.Late.Update != 0 {
		return im.updateStepWithoutErased(c)
	}
	if im.s.erasure.IsErased(c.Author) || c.Body == "" {
		c.Body = ""
		c.Edited = false
		c.Reactions = nil
		c.PinnedBy = 0
		c.Files = ""
	}
	return c
}

func (c ImportMessage) apply(s *State, x execution) {
	x.at.Date = c.Date
	switch to := s.imports.find(c.Conversation); {
	case to == nil:
		x.out.Result.Code = NoSuchRoom
	case s.imports.HasAppliedMessage(&c):
	case c.Late.Update != 0:
		code := s.imports.applyUpdateStep(x, to, s.imports.WithoutErasedContent(c))
		x.out.Result.Code = code
		x.out.Message = nil
	case to.done:
		x.out.Result.Code = NotAllowed
	case c.Seq != to.messages+1 || s.erasure.IsImportPaused():
		x.out.Result.Code = Retry
	default:
		code := s.imports.addMessage(x, to, s.imports.WithoutErasedContent(c))
		x.out.Result = Result{Code: code}
		// Imported messages notify nobody.
		x.out.Message = nil
		x.out.Activity = nil
	}
	x.out.Result.Conversation = c.Conversation
	x.out.Result.Seq = c.Seq
}

func (im *Imports) addMessage(x execution, to *imported, c ImportMessage) Code {
	s := im.s
	root := lookup(to.openThreads, c.Root, compareOpenThread)
	attached, refusedActivity := im.reactionsAndPinOf(&c)
	files, refusedFiles := s.files.resolveSendAttachments(&account{}, &Send{Body: c.Body, Files: c.Files})
	if code := cmp.Or(im.refuseMessage(to, &c, root != nil), refusedActivity, refusedFiles); code != OK {
		return code
	}
	im.invalidateUpdate(to.id, 0)
	x.at.Time = c.messageTime(x.at.Time)
	v := view{viewer: cmp.Or(s.byUID(c.Author), &account{}), thread: &s.rooms.byID(to.id).thread}
	s.postToRoom(x.at, s.rooms.byID(to.id), v.viewer,
		Message{Notice: c.Notice, Body: c.Body, ReplyTo: c.Root + c.Quote, Placement: c.Placement}, x.out)
	msg := x.out.Message
	to.messages = c.Seq
	to.lastSourceMessageID = strings.Clone(c.Mark)
	im.touch(to.id)
	im.writeMessageMetadata(x, v, &c, files, attached)
	if c.OpensThread {
		t := &openThread{Message{Index: msg.Index, Conversation: to.id, Seq: c.Seq, Author: c.Author},
			encodedActivity(x.out.Activity)}
		to.openThreads = append(to.openThreads, t)
		im.touchOpenThread(t)
	}
	if root != nil {
		im.addReply(x, v, root, c.EndsThread)
	}
	return OK
}

// writeMessageMetadata writes the remaining rows of the message that was just imported: its importer note, edit,
// attachments, reactions and pin.
func (im *Imports) writeMessageMetadata(x execution, v view, c *ImportMessage, files []*file, attached activity) {
	s := im.s
	msg := x.out.Message
	if c.Note != "" {
		saveMessageNote(msg, msg.Index, c.Note, x.out)
	}
	// The message's row has the same text, so the search index needs no edit log row.
	if c.Edited || (c.Body == "" && !s.erasure.IsErased(c.Author)) {
		x.out.Effects = appendEdit(x.out.Effects, x.at, msg)
		v.thread.edited = true
	}
	s.files.attach(files, msg, x.out)

	own := s.newActivityTarget(v, Evidence{Message: msg})
	own.activity = attached
	s.saveActivity(x, own)
}

func (im *Imports) refuseMessage(to *imported, c *ImportMessage, hasRoot bool) Code {
	direct := to.directMembers != [2]UID{}
	switch reply := c.Root != 0; {
	case len(c.Mark) > maxSourceIDBytes || !validText(c.Mark) || len(c.Note) > maxMessageNote, !c.Placement.Known(),
		reply != (c.Placement != InConversation),
		reply && (c.Quote != 0 || c.OpensThread || c.Notice), direct && c.Notice:
		return BadImport
	case c.Author != 0 && im.s.byUID(c.Author) == nil:
		return NoSuchUser
	case direct && !slices.Contains(to.directMembers[:], c.Author):
		return NotMember
	case reply && !hasRoot, c.Quote >= c.Seq:
		return NoSuchMessage
	case c.Seq >= maxReplySeq, c.OpensThread && len(to.openThreads) >= maxOpenThreads:
		return TooLarge
	case c.Body == "":
		return OK
	}
	return im.s.refuseBody(c.Body)
}

// reactionsAndPinOf builds the reactions and pin of an imported message. Duplicate reactions count once.
func (im *Imports) reactionsAndPinOf(c *ImportMessage) (a activity, code Code) {
	total := 0
	for _, r := range c.Reactions {
		switch total += len(r.By); {
		case len(c.Reactions) > MaxImportedEmoji || total > MaxImportedReactions:
			return a, TooManyReactions
		case !ValidImportedEmoji(r.Emoji):
			return a, BadEmoji
		case slices.ContainsFunc(r.By, func(uid UID) bool { return im.s.byUID(uid) == nil }):
			return a, NoSuchUser
		}
		for _, uid := range r.By {
			a.addReaction(r.Emoji, uid)
		}
	}
	if c.PinnedBy != 0 && im.s.byUID(c.PinnedBy) == nil {
		return a, NoSuchUser
	}
	a.pinnedBy = c.PinnedBy
	return im.s.erasure.withoutErasedActivity(a, c.Author), OK
}

// addReply adds the message that was just imported to its thread. After the last reply, the root's author and the
// recent repliers follow the thread, which is marked as read for them.
func (im *Imports) addReply(x execution, v view, t *openThread, last bool) {
	msg := x.out.Message
	root := im.s.newActivityTarget(v, Evidence{Message: &t.root, Activity: t.encodedActivity})
	if last {
		for _, r := range append([]reply{{author: t.root.Author}, {author: msg.Author}}, root.recent...) {
			if a := im.s.byUID(r.author); a != nil && a.ended == 0 {
				root.follow(a.uid, msg.Seq)
			}
		}
		to := im.find(msg.Conversation)
		to.openThreads = without(to.openThreads, t.root.Seq, compareOpenThread)
	}
	im.s.saveReply(x, root, msg)
	t.encodedActivity = encodedActivity(x.out.Activity)
	im.touchOpenThread(t)
}

// encodedActivity returns the encoding of a message's reactions, pin and thread summary, or "" for nil.
func encodedActivity(a *StoredActivity) string {
	if a == nil {
		return ""
	}
	return a.Bytes
}

// openThread is a thread whose replies are not all imported yet. It caches the root message with its reactions, pin and
// thread summary, so that importing a reply does not wait for a store read. An import update caches other messages in
// the same way (see cacheActivity).
type openThread struct {
	root            Message // only Index, Conversation, Seq and Author are set
	encodedActivity string  // the root's encoded reactions, pin and thread summary
}

func compareOpenThread(t *openThread, seq uint64) int { return cmp.Compare(t.root.Seq, seq) }

// pruneOpenThreads removes the reactions of erased accounts from the threads that imports have cached in memory, as the
// background erasure will do for the stored rows.
func (im *Imports) pruneOpenThreads() {
	for _, c := range im.conversations {
		for _, t := range c.openThreads {
			if a, _ := decodeActivity(t.encodedActivity); t.encodedActivity != "" {
				a = im.s.erasure.withoutErasedActivity(a, t.root.Author)
				t.encodedActivity = string(a.appendTo(nil))
				im.touchOpenThread(t)
			}
		}
	}
}

var openThreadTable = &row.Table{
	Name: "imported_thread", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(openThread)),
}

func (t *openThread) columns(c *columnVisitor) {
	c.number("conversation", &t.root.Conversation)
	c.number("seq", &t.root.Seq)
	c.number("message", &t.root.Index)
	c.number("author", &t.root.Author)
	c.blob("activity", &t.encodedActivity)
}

var openThreadState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: openThreadTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: func(s *State, v []row.Value) error { return s.imports.loadOpenThread(v) }, salvage: salvagedElsewhere, // salvage abandons unfinished imports
	rows: func(s *State, each func(row.Row)) {
		for _, c := range s.imports.conversations {
			for _, t := range c.openThreads {
				each(t.row())
			}
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if c := s.imports.find(ConversationID(key[0])); c != nil {
			if t := lookup(c.openThreads, key[1], compareOpenThread); t != nil {
				return t.row(), true
			}
		}
		return row.Row{}, false
	},
	restore: restoresAsInBackup,
}

func (im *Imports) touchOpenThread(t *openThread) {
	im.s.touchRow(openThreadTable, rowKey{uint64(t.root.Conversation), t.root.Seq})
}

func (t *openThread) row() row.Row { return rowOf(openThreadTable, t) }

func (im *Imports) loadOpenThread(v []row.Value) error {
	t := new(openThread)
	readRow(v, t)
	root := &t.root
	c := im.find(root.Conversation)
	if _, err := decodeActivity(t.encodedActivity); err != nil || c == nil || root.Seq == 0 ||
		root.Seq > im.s.threadOf(c.id).last {
		return fmt.Errorf("no import of conversation %d that can have a thread at message %d",
			root.Conversation, root.Seq)
	}
	c.openThreads = append(c.openThreads, t)
	return nil
}
