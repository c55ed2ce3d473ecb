package chat

import (
	"slices"

	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// A private item is something that only one user sees: a bot's private reply, a notice about a failed interaction, or
// a form. It is not a message, so history, search, feeds and exports need no rule for it. Items are few and short-lived,
// so they stay in memory, and clients fetch their whole list whenever Outcome.NotifyChanged names their account.

// ItemGone means that a private reply or form has expired, or was closed or deleted.
// Rejected: run the command or click the button again.
const ItemGone Code = "E_ITEM_GONE"

const (
	privateItemLifeNs = dayNs

	// MaxPrivateBytes and maxPrivateItems limit a user's forms, and separately their other items.
	MaxPrivateBytes = 512 << 10
	maxPrivateItems = 50
	// These limit the items of one bot, and therefore the memory that it can fill.
	maxBotPrivateItems = 10_000
	maxBotPrivateBytes = 32 << 20
)

// PrivateKind is the type of a PrivateItem.
type PrivateKind uint8

// The kinds of private item.
const (
	PrivateReply  PrivateKind = iota + 1
	PrivateNotice             // Parley's own notice about a failed interaction
	PrivateForm
)

// PrivateItem is a reply, notice or form that only one user can see.
type PrivateItem struct {
	ID      uint64 // the log index of the entry that created it or, for a notice, of the interaction
	Kind    PrivateKind
	Version uint64 // the log index of the entry that wrote its content
	Bot     UID
	BotName string
	Date    int64

	Conversation ConversationID // may be 0 for a form
	Thread       uint64         // the first message of the thread that it belongs to, or 0
	After        uint64         // the message below which it is shown

	// Text is the markup of a reply, the plain text of a notice, or an error that concerns a whole form.
	Text   string
	Blocks EncodedBlocks // the controls of a reply
	Seen   bool
	// Trigger is the interaction that led to the item, or 0. Forms with the same Trigger are one stack.
	Trigger uint64

	Form       EncodedForm // empty once the form is accepted
	State      FormState
	Submission uint64 // the interaction that last submitted the form, or 0
}

// Buttons returns the controls of a reply.
func (p *PrivateItem) Buttons() []Button {
	b, _ := p.Blocks.Decode()
	return b.Buttons
}

// Bytes returns the size of the item's content.
func (p *PrivateItem) Bytes() int { return len(p.Text) + len(p.Blocks) + len(p.Form) }

// fieldsForBot visits the fields that an Interaction includes.
func (p *PrivateItem) fieldsForBot(v *codec.Visitor) {
	v.Number(&p.ID, &p.Version)
	v.Byte(&p.Kind)
	v.Signed(&p.Date)
	v.Text(&p.Blocks)
	v.Text(&p.Form)
}

// PrivateItems holds the private items of all users.
type PrivateItems struct {
	s *State

	records rowSet[privateRecord] // sorted by ID, and therefore also by time
}

// PrivateItems returns the private items of all users.
func (s *State) PrivateItems() *PrivateItems { return &s.privateItems }

// privateRecord is a stored item. Its BotName is empty.
type privateRecord struct {
	PrivateItem
	user       UID
	time       int64  // the cluster time of entry ID
	externalID string // Form.ExternalID of an open form
}

// IsEmpty reports whether no user has an item.
func (ps *PrivateItems) IsEmpty() bool { return len(ps.records) == 0 }

// For returns the items that a user may see, oldest first, without the parts that only their bots may read.
func (ps *PrivateItems) For(user UID) (list []PrivateItem) {
	for i := range ps.records {
		if r := &ps.records[i]; r.user == user && ps.isVisible(r) {
			item := r.PrivateItem
			item.BotName = ps.s.ShownName(r.Bot)
			item.Blocks = Blocks{Buttons: item.Buttons()}.Encode()
			item.Form = item.Form.forUser()
			list = append(list, item)
		}
	}
	return list
}

// Of returns one of a bot's replies or forms.
func (ps *PrivateItems) Of(bot UID, id uint64) (_ PrivateItem, found bool) {
	r, found := ps.findOwn(bot, id)
	return r.PrivateItem, found
}

func (ps *PrivateItems) findOwn(bot UID, id uint64) (_ privateRecord, found bool) {
	if r, _ := findRow(ps.records, rowKey{id}); r.Bot == bot && r.Kind != PrivateNotice {
		return r, true
	}
	return privateRecord{}, false
}

// findVisible returns the item that a user refers to.
func (ps *PrivateItems) findVisible(user UID, id uint64) (_ PrivateItem, found bool) {
	r, _ := findRow(ps.records, rowKey{id})
	return r.PrivateItem, r.user == user && ps.isVisible(&r)
}

// isVisible hides the items in a conversation that the user has left. It also hides those of a suspended bot, because
// administrators can't remove them one by one.
func (ps *PrivateItems) isVisible(r *privateRecord) bool {
	user := ps.s.byUID(r.user)
	if bot := ps.s.byUID(r.Bot); r.Kind != PrivateNotice && (bot.suspended || user.blocks(bot)) {
		return false
	}
	return r.Kind == PrivateForm || ps.s.canReadMessage(user, r.Conversation, 0)
}

// put stores a new or changed item, and removes the oldest others that exceed a limit.
func (ps *PrivateItems) put(r privateRecord, out *Outcome) {
	putRow(ps.s, &ps.records, r)
	ps.signal(r.user, out)
	ps.trim(r.ID, ps.s.sizes.PrivateItems, MaxPrivateBytes, out, func(other *privateRecord) bool {
		return other.user == r.user && (other.Kind == PrivateForm) == (r.Kind == PrivateForm)
	})
	ps.trim(r.ID, maxBotPrivateItems, maxBotPrivateBytes, out, func(other *privateRecord) bool {
		return other.Bot == r.Bot
	})
}

// trim removes the oldest items of a group, except the one with the ID keep, until the group is within the limits.
func (ps *PrivateItems) trim(keep uint64, items, bytes int, out *Outcome, isInGroup func(*privateRecord) bool) {
	for i := range ps.records {
		if r := &ps.records[i]; isInGroup(r) {
			items--
			bytes -= r.Bytes()
		}
	}
	for i := 0; min(items, bytes) < 0 && i < len(ps.records); {
		if r := &ps.records[i]; isInGroup(r) && r.ID != keep {
			items++
			bytes += r.Bytes()
			ps.discard(*r, out)
		} else {
			i++
		}
	}
}

func (ps *PrivateItems) remove(r privateRecord, out *Outcome) {
	removeRow(ps.s, &ps.records, r.key())
	ps.signal(r.user, out)
}

// discard removes an item that its user hasn't dismissed. An unseen notice becomes a direct message, so it isn't lost.
func (ps *PrivateItems) discard(r privateRecord, out *Outcome) {
	ps.remove(r, out)
	if r.Kind == PrivateNotice && !r.Seen {
		ps.s.schedules.queueNotice([]*account{ps.s.byUID(r.user)}, r.Text)
	}
}

func (ps *PrivateItems) discardWhere(out *Outcome, matches func(privateRecord) bool) {
	for _, r := range slices.Clone(ps.records) {
		if matches(r) {
			ps.discard(r, out)
		}
	}
}

// discardIn removes the replies and notices in a room that is being deleted.
func (ps *PrivateItems) discardIn(room ConversationID, out *Outcome) {
	ps.discardWhere(out, func(r privateRecord) bool { return r.Conversation == room && r.Kind != PrivateForm })
}

// discardAll empties the table after a restore, because a form in the backup may have been submitted since.
func (ps *PrivateItems) discardAll(out *Outcome) {
	ps.discardWhere(out, func(privateRecord) bool { return true })
}

func (*PrivateItems) signal(user UID, out *Outcome) {
	if !slices.Contains(out.NotifyChanged, user) {
		out.NotifyChanged = append(out.NotifyChanged, user)
	}
}

func (ps *PrivateItems) nextExpiry() (time int64, exists bool) {
	if len(ps.records) == 0 {
		return 0, false
	}
	return ps.records[0].time + privateItemLifeNs, true
}

func (ps *PrivateItems) expire(x execution) {
	for range MaxItems {
		if expiry, exists := ps.nextExpiry(); !exists || x.at.Time < expiry {
			return
		}
		ps.discard(ps.records[0], x.out)
	}
}

// addNotice shows a notice about an interaction where the user acted. It returns false if there is no such place.
func (ps *PrivateItems) addNotice(x execution, in interactionRecord, text string) bool {
	if in.conversation == 0 || !ps.s.canReadMessage(ps.s.byUID(in.user), in.conversation, 0) {
		return false
	}
	after := in.seq
	if reply, _ := ps.findOwn(in.bot, in.item); reply.Kind == PrivateReply {
		after = reply.After
	} else if after == 0 {
		after = ps.s.threadOf(in.conversation).last
	}
	ps.put(privateRecord{user: in.user, time: in.time, PrivateItem: PrivateItem{
		ID: in.id, Kind: PrivateNotice, Version: x.at.Index, Bot: in.bot, Date: in.date,
		Conversation: in.conversation, Thread: in.thread, After: after, Text: text, Trigger: in.id,
	}}, x.out)
	return true
}

// MarkPrivate marks one of the caller's private items as seen, or dismisses it. Dismissing a form closes it. The command
// is idempotent, and succeeds if the item no longer exists.
type MarkPrivate struct {
	ID      uint64
	Dismiss bool
}

func (MarkPrivate) info() Info {
	return Info{Kind: 166, Name: "markprivate", Level: LevelPrivateItems, From: FromAccounts, Rate: Marking}
}

func (c MarkPrivate) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	v.Flag(&c.Dismiss)
	return c
}

func (c MarkPrivate) apply(s *State, x execution) {
	ps := &s.privateItems
	switch r, _ := findRow(ps.records, rowKey{c.ID}); {
	case r.user != x.caller().uid:
	case c.Dismiss && r.isOpenForm():
		x.out.Result.Code = ps.closeForm(x, r)
	case c.Dismiss:
		ps.remove(r, x.out)
	case !r.Seen:
		r.Seen = true
		ps.put(r, x.out)
	}
}

func (r *privateRecord) columns(c *columnVisitor) {
	c.number("entry", &r.ID)
	c.number("time", &r.time)
	c.number("date", &r.Date)
	c.number("account", &r.user)
	c.number("bot", &r.Bot)
	c.number("kind", &r.Kind)
	c.number("version", &r.Version)
	c.number("conversation", &r.Conversation)
	c.number("thread", &r.Thread)
	c.number("after_seq", &r.After)
	c.number("interaction", &r.Trigger)
	c.flag("seen", &r.Seen)
	c.number("state", &r.State)
	c.number("submission", &r.Submission)
	c.blob("external_id", &r.externalID)
	c.blob("body", &r.Text)
	c.blob("blocks", (*string)(&r.Blocks))
	c.blob("form", (*string)(&r.Form))
}

func (r privateRecord) key() rowKey  { return rowKey{r.ID} }
func (r privateRecord) row() row.Row { return rowOf(privateItemTable, &r) }

var privateItemTable = &row.Table{Name: "private_item", Key: 1, Hot: true, Later: true,
	Columns: columnsOf(new(privateRecord))}

var privateItemState = func() *table {
	t := unownedRowSetTable(privateItemTable, LevelPrivateItems,
		func(s *State) *rowSet[privateRecord] { return &s.privateItems.records },
		validatingDecoder(func(s *State, r privateRecord) bool {
			hasAccounts := s.byUID(r.user).isLiving() && s.bots.IsIntegration(r.Bot)
			isKnown := PrivateReply <= r.Kind && r.Kind <= PrivateForm && r.State <= FormAccepted
			return hasAccounts && isKnown && validText(r.Text)
		}))
	t.forget = func(s *State, d deletion) {
		for _, r := range slices.Clone(s.privateItems.records) {
			if r.user == d.account.uid {
				removeRow(s, &s.privateItems.records, r.key())
			} else if r.Bot == d.account.uid && r.Kind != PrivateNotice {
				s.privateItems.remove(r, d.out)
			}
		}
	}
	// A corrupt store may have lost a form's submission, which could then be repeated.
	t.salvage = func(*mender, []row.Row) {}
	return t.onRestore(restoresNothingPending)
}()
