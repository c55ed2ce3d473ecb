package chat

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"unicode/utf8"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A post is a message that a webhook or bot sends with only its token.
//
// Posts have no device or command number, so the session table cannot deduplicate them. Yet the sender may retry at any
// server, and that server may send the post to the leader several times (core/replica/relay.go). Each post therefore
// has an idempotency key. The state keeps the keys of each sender's most recent successful posts, and Apply returns
// the original result for a key that it knows.
//
// Forgetting old keys would allow a very late copy to be stored again. To prevent this, the server that accepts a post
// records a log position at which the key was unknown (Post.Since). If the state has forgotten any key that was stored
// after that position, Apply cannot rule out a duplicate and rejects the copy with E_RETRY.
//
// This protects copies of one request however late they arrive. A sender's own retry is a new request, and is
// recognised only while its key is among the last KeptPosts. Rejected posts are not recorded, so another copy may still
// succeed.

// MaxIdempotencyKeys is the number of idempotency keys that are kept for each bot or webhook.
const MaxIdempotencyKeys = 1000

// PostKey is the idempotency key of a post. It is scoped to one bot or webhook.
type PostKey [16]byte

// Post is the leader command that sends a message as the bot or webhook whose token has this hash. It does nothing if a
// post with this key is already stored. Result.UID is the sender.
type Post struct {
	Hash InviteHash
	Key  PostKey
	// To names the recipient, room or group DM. It is ignored for a webhook, which always posts to its own room.
	To   string
	Body string
	// Date is the wall-clock time on the receiving server. It is needed because the leader learns the date only from
	// client calls.
	Date int64
	// Since is a log index at which no post had this key. If a key stored after Since has been forgotten, it may have
	// been this one, and the result is E_RETRY. A duplicate is therefore never stored, however late it arrives.
	Since uint64

	// Command is an encoded bot command that is applied instead of To and Body (see InnerCommand). The first attempt
	// returns that command's own result.
	Command string
	// Evidence holds the encoded rows that the leader read for Command, such as the message to edit.
	Evidence string

	// AttachmentsLine is the 1-based line at which the Slack attachments start or would start, or 0 if unknown. It
	// counts lines because TruncateText and EscapeMentions do not change line numbers.
	AttachmentsLine uint64

	// Files lists the sender's uploads to attach. Body must name them, as for Send. It is ignored with Command.
	Files FileIDs
}

// postRecord is the deduplication record of a successful Post.
type postRecord struct {
	index        uint64
	conversation ConversationID
	seq          uint64
	key          PostKey
}

func (c Post) info() Info {
	info := Info{Kind: 78, Name: "post", Level: Teams, From: FromLeader, Rate: Unlimited,
		Bytes: len(c.Body) + len(c.Command)}
	if c.Command != "" || c.Evidence != "" {
		info.Level = Upkeep
	}
	if c.AttachmentsLine != 0 {
		info.Level = Level9
	}
	if c.Files != "" {
		info.Level = Level13
	}
	return info
}

func (c Post) fields(v *codec.Visitor) Command {
	v.Array(c.Hash[:])
	v.Array(c.Key[:])
	v.Text(&c.To, &c.Body)
	v.Signed(&c.Date)
	v.Number(&c.Since)
	hasCommand := c.Command != "" || c.Evidence != ""
	hasLayout := c.AttachmentsLine != 0
	hasFiles := c.Files != ""
	v.OptionalBits(&hasCommand, &hasLayout, &hasFiles)
	if hasCommand {
		v.Text(&c.Command, &c.Evidence)
		v.Require(c.Command != "" || c.Evidence != "", codec.ErrNotCanonical)
	}
	if hasLayout {
		v.Number(&c.AttachmentsLine)
		v.Require(c.AttachmentsLine != 0, codec.ErrNotCanonical)
	}
	if hasFiles {
		v.NonEmptyText(&c.Files)
	}
	return c
}

// FindPost looks up the post with this key by the holder of this token. It returns the original result and the post's log
// index, which is 0 if the key is unknown.
func (bs *Bots) FindPost(hash InviteHash, key PostKey) (r Result, position uint64) {
	p := bs.byHash[hash]
	if p == nil {
		return Result{Code: NoSuchHook}, 0
	}
	if known := bs.findPost(p, key); known != nil {
		members, _ := bs.s.Members(known.conversation)
		return Result{UID: p.account.uid, Conversation: known.conversation, Members: members, Seq: known.seq},
			known.index
	}
	return Result{UID: p.account.uid}, 0
}

func (c Post) apply(s *State, x execution) {
	if x.out.Result, _ = s.bots.FindPost(c.Hash, c.Key); x.out.Result.Code != OK || x.out.Result.Seq != 0 {
		return
	}
	p := s.bots.byHash[c.Hash]
	x.at.Date = c.Date
	switch answerable := s.byUID(p.quotaKey() &^ hookUsageBit); {
	case c.Since < p.lastEvictedPost:
		x.out.Result = Result{Code: Retry}
	case answerable.suspended && (!p.isHook() || s.level < levelRevocation):
		x.out.Result = Result{Code: Suspended}
	case s.revocations.pauseOf(p.account.uid) != 0:
		x.out.Result = Result{Code: Paused}
	case c.Command != "":
		s.bots.applyCommand(x, p, &c)
	case s.settings.SendPerSec == 0:
		s.bots.sendPost(x, p, &c)
	default:
		if day, ok := s.dailyLimit.projectedUsage(x, p.quotaKey(), int64(len(c.Body))+rowBytes); ok {
			s.bots.sendPost(x, p, &c)
			s.dailyLimit.save(p.quotaKey(), day, x.out)
		}
	}
}

// quotaKey returns the key of the daily write limit that this bot's or webhook's posts are charged to. All webhooks of
// one creator share a limit that is separate from the creator's own, so creating more webhooks gains nothing, and a
// flooding webhook does not silence its creator.
func (p *integration) quotaKey() UID {
	if p.room == 0 {
		return p.account.uid
	}
	return p.responsible | hookUsageBit
}

// PostFanout returns the key of the daily limit that a post is charged to, and the number of room members who receive
// the post.
func (bs *Bots) PostFanout(c *Post) (payer UID, members int) {
	p := bs.byHash[c.Hash]
	to := Where{Name: c.To}
	switch {
	case p == nil:
		return 0, 0
	case p.room != 0:
		to = Where{ID: p.room}
	case c.Command != "":
		if info := InfoOf(c.InnerCommand()); !info.Quiet {
			to = info.In
		}
	}
	if r := bs.s.rooms.find(to); r != nil {
		members = len(r.members)
	}
	return p.quotaKey(), members
}

func (bs *Bots) sendPost(x execution, p *integration, c *Post) {
	s := bs.s
	out := x.out
	files, code := s.files.resolveSendAttachments(p.account, &Send{Body: c.Body, Files: c.Files})
	if r := s.rooms.byID(p.room); code != OK {
		out.Result = Result{Code: code}
	} else if r == nil {
		s.send(x.at, &device{owner: p.account}, &Send{To: c.To, Body: c.Body}, out)
	} else if r.archived {
		out.Result = Result{Code: NoSuchRoom, Label: "archived"}
	} else if out.Result = (Result{Code: s.refuseBody(c.Body)}); out.Result.Code == OK {
		s.postToRoom(x.at, r, p.account, Message{Body: c.Body}, out)
		s.recordMentions(x.at, r, p.account, out)
	}
	if out.Result.Code != OK {
		return
	}
	s.files.attach(files, out.Message, out)
	bs.savePost(x, p, c)
	out.Result = Result{UID: p.account.uid, Conversation: out.Result.Conversation, Members: out.Result.Members,
		Seq: out.Result.Seq}
}

// savePost completes a successful post and stores its idempotency key. If the post did not create or change a message,
// it is stored with sequence number 1.
func (bs *Bots) savePost(x execution, p *integration, c *Post) {
	saveLayout(x, c.AttachmentsLine)
	noteReferences(x.at, x.out)
	bs.s.schedules.reportMissedMentionsInPost(x.at, p, x.out)
	p.posts = append(p.posts, postRecord{x.at.Index, x.out.Result.Conversation, max(x.out.Result.Seq, 1), c.Key})
	p.lastDate = c.Date
	bs.s.touchRow(postTable, rowKey{uint64(p.account.uid), x.at.Index})
	bs.evictPostKeys(p, max(len(p.posts)-bs.s.sizes.KeptPosts, 0))
}

// evictPostKeys evicts the n oldest idempotency keys of a bot or webhook.
func (bs *Bots) evictPostKeys(p *integration, n int) {
	for _, old := range p.posts[:n] {
		p.lastEvictedPost = old.index
		bs.s.touchRow(postTable, rowKey{uint64(p.account.uid), old.index})
	}
	p.posts = p.posts[n:]
	bs.touch(p)
}

// TruncateText truncates text so that its length in bytes, including an ellipsis that marks the cut, does not exceed the
// given maximum.
func TruncateText(text string, most int) string {
	mark := "…"
	if len(text) <= most {
		return text
	}
	if most < len(mark) {
		mark = ""
	}
	end := most - len(mark)
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	return text[:end] + mark
}

var postTable = &row.Table{
	Name: "post", Key: 2, Hot: true, Later: true,
	Columns: columnsOf(new(storedPost)),
}

// storedPost is a row of postTable.
type storedPost struct {
	account UID
	postRecord
}

func (v *storedPost) columns(c *columnVisitor) {
	c.number("account", &v.account)
	c.number("entry", &v.index)
	c.number("conversation", &v.conversation)
	c.number("seq", &v.seq)
	c.array("post_key", v.key[:])
}

var postState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: postTable, check: checkedElsewhere,
	// Deleting an account needs no work here, because Bots.revokePermanently deletes its rows.
	forget:  outlivesAccounts,
	loadRow: func(s *State, v []row.Value) error { return s.bots.loadPost(v) }, level: Teams,
	rows: func(s *State, each func(row.Row)) {
		for _, p := range s.bots.all {
			for i := range p.posts {
				each(p.postRow(i))
			}
		}
	},
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		p := s.bots.find(UID(key[0]))
		if i, found := slices.BinarySearchFunc(p.posts, key[1], func(p postRecord, index uint64) int {
			return cmp.Compare(p.index, index)
		}); found {
			return p.postRow(i), true
		}
		return row.Row{}, false
	},
	restore: restoresAsInBackup,
}

func (p *integration) postRow(i int) row.Row {
	return rowOf(postTable, &storedPost{p.account.uid, p.posts[i]})
}

func (bs *Bots) loadPost(v []row.Value) error {
	var stored storedPost
	keyFits := readRow(v, &stored)
	p := bs.find(stored.account)
	if p == nil || len(p.posts) == bs.s.sizes.KeptPosts || int64(stored.seq) < 1 || !keyFits {
		return fmt.Errorf("no program %d that can have made the post of entry %d", stored.account, stored.index)
	}
	p.posts = append(p.posts, stored.postRecord)
	return nil
}

// DeriveIdempotencyKey returns an idempotency key for a message whose sender supplied none. sum is a hash of the
// message and its destination. Keys survive erasure, so the hash must be keyed with the token. The key consists of 6
// bytes of sum, 6 bytes of random and the date in seconds.
//
// Derived keys are normally as distinct as random ones. For a bot with BotOptions.RepeatSec, however, two keys match if
// they have the same sum and are at most that many seconds apart. The deduplication window therefore needs no extra
// state, and starts at the stored post.
func DeriveIdempotencyKey(sum, random uint64, dateMs int64) (key PostKey) {
	binary.LittleEndian.PutUint64(key[:], sum)
	binary.LittleEndian.PutUint64(key[keySumBytes:], random)
	binary.LittleEndian.PutUint32(key[keySecondAt:], uint32(dateMs/1000))
	return key
}

const (
	keySumBytes = 6
	keySecondAt = 12
)

func (k PostKey) unixSeconds() uint64 { return uint64(binary.LittleEndian.Uint32(k[keySecondAt:])) }

// isWithin reports whether two keys are derived from one message, and at most a window apart.
func (k PostKey) isWithin(windowSec uint64, other PostKey) bool {
	earlier := min(k.unixSeconds(), other.unixSeconds())
	later := max(k.unixSeconds(), other.unixSeconds())
	return [keySumBytes]byte(k[:]) == [keySumBytes]byte(other[:]) && earlier != 0 && later-earlier <= windowSec
}

// findPost returns the stored post with this key, or else the oldest post that matches it within the bot's
// deduplication window, or nil.
func (bs *Bots) findPost(p *integration, key PostKey) *postRecord {
	for i := range p.posts {
		if p.posts[i].key == key {
			return &p.posts[i]
		}
	}
	windowSec := bs.Options(p.account.uid).RepeatSec
	for i := 0; windowSec > 0 && i < len(p.posts); i++ {
		if p.posts[i].key.isWithin(windowSec, key) {
			return &p.posts[i]
		}
	}
	return nil
}

// IsDuplicatePost reports whether a post duplicates an earlier one (first) within the bot's deduplication window, although
// their idempotency keys differ.
func (bs *Bots) IsDuplicatePost(c, first *Post) bool {
	if c.Hash != first.Hash || c.Key == first.Key {
		return false
	}
	b, _ := bs.recordWithToken(c.Hash)
	return b.options.RepeatSec > 0 && c.Key.isWithin(b.options.RepeatSec, first.Key)
}

// Slack attachments are rendered as lines below a message's own text. A bot may replace either part and keep the other,
// so each text that it posts gets a row that records the boundary. The row contains no text, and is deleted with the
// message.

// Layout records where the Slack-style attachments begin in the text of a bot's message.
type Layout struct {
	Author UID
	// Written is the log index of the text that the layout describes. An edit from a signed-in device makes the layout
	// stale.
	Written uint64
	// AttachmentsLine is the 1-based line at which the attachments start, or would start.
	AttachmentsLine uint64
}

var layoutTable = &row.Table{
	Name: "message_layout", Key: 2, Later: true,
	Columns: columnsOf(new(storedLayout)),
}

// storedLayout is a row of layoutTable.
type storedLayout struct {
	messageRef
	Layout
}

func (v *storedLayout) columns(c *columnVisitor) {
	v.messageRef.columns(c)
	c.number("author", &v.Author)
	c.number("written", &v.Written)
	c.number("attachments_line", &v.AttachmentsLine)
}

var layoutState = &table{
	Table: layoutTable, forget: outlivesAccounts,
	salvage: func(m *mender, rows []row.Row) {
		m.keepRowsWithMessage(rows)
		if len(rows) > 0 {
			m.s.level = max(m.s.level, Level9)
		}
	},
	restore: restoresAsInBackup,
}

// saveLayout records the line at which the Slack-style attachments start in the message that a bot or webhook has just
// sent or edited, if any.
func saveLayout(x execution, attachmentsLine uint64) {
	msg := cmp.Or(x.out.Message, x.out.Edited)
	if attachmentsLine == 0 || msg == nil || msg.Unsent() || msg.Notice {
		return
	}
	r := rowOf(layoutTable, &storedLayout{msg.ref(), Layout{msg.Author, x.at.Index, attachmentsLine}})
	x.out.Effects = append(x.out.Effects, row.Effect{Op: row.Put, Row: r})
	layoutKeys.put(x.at, msg, x.out)
}

// dropLayout deletes the layout row of a deleted or erased message.
func (s *State) dropLayout(msg *Message, out *Outcome) {
	if s.level >= levelPostLayouts && s.bots.IsIntegration(msg.Author) {
		s.erasure.deleteRow(layoutTable, rowKey{uint64(msg.Conversation), msg.Seq}, out)
		layoutKeys.drop(s, msg, out)
	}
}

// LayoutRange selects the layouts of the messages from…to of a conversation.
func LayoutRange(id ConversationID, from, to uint64) row.Range {
	return row.Range{Table: layoutTable, Eq: int64(id), From: int64(from), To: int64(to)}
}

// LayoutOf decodes a row of a LayoutRange.
func LayoutOf(r row.Row) Layout {
	var stored storedLayout
	readRow(r.Values, &stored)
	return stored.Layout
}
