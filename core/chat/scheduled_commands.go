package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
)

// A scheduled item is a message, reminder or status expiry that is waiting for its due time (see
// docs/internals/rules/later.md). Only its author can see it, unless it is a room's reminder (scheduled_room.go). This
// file and scheduled_manage.go contain the author's commands, and scheduled_fire.go the leader's. scheduled.go tells
// the leader what is due, and scheduled.go stores the items.

// ScheduledID identifies a scheduled message, reminder or status expiry. It is the log index of the entry that created
// the item.
type ScheduledID uint64

// ScheduledKind says whether a scheduled item is a message, a reminder or a status expiry.
type ScheduledKind uint8

// The kinds of scheduled item.
const (
	ScheduledMessage ScheduledKind = iota + 1 // sent like a Send by its author
	// Reminder without To is a personal reminder, which is delivered as a system message. With To, it is sent in its
	// author's name.
	Reminder
	StatusExpiry // clears the author's status
)

// ScheduledState is the outcome of the last occurrence of a scheduled message or reminder. Scheduled.Due shows whether
// there is another.
type ScheduledState uint8

// The states of a scheduled message or reminder.
const (
	Pending ScheduledState = iota + 1
	Failed                 // rejected when it was due
	// Held means that sending was withheld, either because the cluster was restored from a backup and the message may
	// already have been sent, or for review (see ReviewLabel).
	Held
	Reminded // a personal reminder that was delivered but not marked as done
	SentLate // sent, and kept only until its author is told about the delay
)

// Scheduled is a scheduled message, reminder or status expiry, as its author sees it. Dates are Unix milliseconds.
type Scheduled struct {
	ID    ScheduledID
	Kind  ScheduledKind
	State ScheduledState
	// Due is when the item is next sent. It is 0 if nothing more will be sent unless its author acts.
	Due     int64
	Repeat  Repeat
	Created int64

	// To is the conversation's current name, or the last name that the author may know. It is empty for a personal
	// reminder or a status expiry.
	To        string
	ToUID     UID // the recipient, room or group DM. 0 if there is none, or the group DM did not exist yet
	Body      string
	ReplyTo   uint64
	Placement Placement
	Files     *Attachments

	// A reminder about a message stores only a reference to it. About.Name is empty if the author may not read the
	// message.
	About    Where
	AboutSeq uint64

	// If State is Failed, Cause and Label are the code and label of the error that rejected the message.
	Cause Code
	Label string

	LastDue int64          // due time of the last occurrence that was sent, failed or held
	SentIn  ConversationID // SentIn and SentSeq identify the last message that the item sent
	SentSeq uint64

	Author string // set only by Schedules.RoomReminders
}

// The limits on scheduled messages and reminders, in addition to the max-scheduled and cluster-scheduled settings.
const (
	maxAheadMs  int64 = 366 * dayMs
	maxReminder       = 4000 // maximum bytes of a personal reminder's text

	// bytesPerItem bounds the average text size of an account's scheduled messages and reminders, because every server
	// keeps them in memory.
	bytesPerItem = 4096
)

// The errors for scheduled messages and reminders.
const (
	// BadTime means that the scheduled time is invalid. `Result.Label` is `past`, `max-ahead=366d` (too far ahead),
	// `repeat` (invalid recurrence) or `zone` (unknown time zone).
	// Rejected: choose another time, or compare your clock with the server's time in `Result.Date`.
	BadTime Code = "E_BAD_TIME"
	// TooManyScheduled means that there are too many scheduled messages and reminders, or their total size is too
	// large. `Result.Label` identifies the limit: `max-scheduled`, `cluster-scheduled` or `scheduled-bytes`.
	// Rejected: use `parley later` to cancel some items or mark them as done, or ask for a higher limit.
	TooManyScheduled Code = "E_TOO_MANY_SCHEDULED"
	// Gone means that the caller has no scheduled item with that ID. It was sent, cancelled or marked as done.
	// Rejected: run `parley later` to list pending items. If the message was sent, you can edit or delete it.
	Gone Code = "E_GONE"
	// BadSchedule means that this kind of scheduled item does not support the field or operation. For example,
	// reminders cannot have attachments, and only personal reminders can be snoozed.
	// Rejected: omit the field, or schedule a different kind of item.
	BadSchedule Code = "E_BAD_SCHEDULE"
)

// Schedule creates a scheduled message, reminder or status expiry. Result.Seq is its ScheduledID, and Result.Date its
// due time. A StatusExpiry also sets the status to Body, and replaces the account's earlier StatusExpiry.
type Schedule struct {
	Kind   ScheduledKind
	Due    int64  // Unix milliseconds of the first occurrence; see Repeat.Next
	Repeat Repeat // only for a Reminder

	// The following fields describe the message to send, and mean the same as in a Send command. A Reminder uses only
	// To, ToUID and Body.
	To        string
	ToUID     UID
	Body      string
	ReplyTo   uint64
	Placement Placement
	Files     FileIDs

	// A personal reminder can refer to a message.
	About    Where
	AboutSeq uint64
}

func (c Schedule) info() Info {
	info := Info{Kind: 226, Name: "schedule", Level: c.Repeat.requiredLevel(), From: FromAccounts, Rate: Writing,
		Bytes: len(c.Body), Account: c.To}
	info.In = c.About
	info.Quiet = true
	// For a thread reply, have the leader read the root message, because only its stored row shows whether it is itself
	// a reply.
	if c.Placement != InConversation && c.About == (Where{}) {
		info.In = Where{Name: c.To}
		info.Seq = c.ReplyTo
		info.NeedsMessage = true
	}
	return info
}

func (c Schedule) fields(v *codec.Visitor) Command {
	v.Byte(&c.Kind)
	v.Signed(&c.Due)
	c.Repeat.fields(v)
	v.Text(&c.To)
	v.Number(&c.ToUID)
	v.Text(&c.Body)
	v.Number(&c.ReplyTo)
	v.Byte(&c.Placement)
	v.Text(&c.Files)
	c.About.fields(v)
	v.Number(&c.AboutSeq)
	c.Repeat.intervalFields(v)
	return c
}

// hasValidFieldsForKind reports whether the command sets only the fields that its Kind allows.
func (c Schedule) hasValidFieldsForKind() bool {
	isAbout := c.About != Where{}
	hasTarget := c.To != "" || c.ToUID != 0
	isPlain := c.ReplyTo == 0 && c.Placement == InConversation && c.Files == ""
	switch {
	case isAbout != (c.AboutSeq != 0):
		return false
	case c.Kind == ScheduledMessage:
		return !isAbout && c.Placement.Known()
	case c.Kind == Reminder:
		return isPlain && (!hasTarget || (c.To != "" && !isAbout))
	}
	return c.Kind == StatusExpiry && isPlain && !hasTarget && !isAbout
}

func (c Schedule) apply(s *State, x execution) {
	l := &s.schedules
	a := x.caller()
	it := scheduledItem{account: a.uid, version: x.at.Index, files: FileIDs(strings.Clone(string(c.Files)))}
	it.Scheduled = Scheduled{
		ID: ScheduledID(x.at.Index), Kind: c.Kind, Created: x.at.Date, To: c.To, ToUID: c.ToUID,
		Body:    strings.Clone(c.Body),
		ReplyTo: c.ReplyTo, Placement: c.Placement, About: c.About, AboutSeq: c.AboutSeq,
	}
	if !c.hasValidFieldsForKind() {
		x.out.Result.Code = BadSchedule
		return
	}
	refusal := it.setTime(x, c.Due, c.Repeat)
	if refusal.Code == OK {
		refusal = l.resolveItem(x, &it)
	}
	if refusal.Code == OK && (c.Kind != StatusExpiry || l.findStatusExpiry(a) == nil) {
		refusal = cmp.Or(l.checkItemLimits(a), l.checkByteLimit(a, len(c.Body)))
	}
	x.out.Result = refusal
	if refusal.Code != OK {
		return
	}
	if c.Kind == StatusExpiry {
		l.cancelStatusExpiry(a, x.out)
		l.setStatus(a, it.Body)
	}
	l.retainFiles(&it, "", x.out)
	l.put(it, x.out)
	if it.sendsMessage() {
		s.revocations.recordCreator(x, it.credential())
	}
	x.out.Result = Result{Seq: uint64(it.ID), Date: it.Due}
}

// setTime validates and sets the due time and recurrence of a scheduled message or reminder.
func (it *scheduledItem) setTime(x execution, due int64, repeat Repeat) Result {
	why := ""
	switch repeats := repeat != (Repeat{}); {
	case repeats && (it.Kind != Reminder || !repeat.isValid()):
		why = "repeat"
	case repeats && x.evidence.UnknownZone:
		why = "zone"
	case due <= max(x.at.Date, 0):
		why = "past"
	case due-maxAheadMs > x.at.Date:
		why = fmt.Sprintf("max-ahead=%dd", maxAheadMs/dayMs)
	}
	if why != "" {
		return Result{Code: BadTime, Label: why, Date: x.at.Date}
	}
	it.Due = due
	it.Repeat = repeat
	it.Repeat.Zone = strings.Clone(repeat.Zone)
	it.suspectedJump = clockJump{}
	it.setState(Pending)
	return Result{}
}

// resolveItem checks the recipient and text of a new scheduled message or reminder. It resolves names to IDs, so that a
// later holder of a name receives nothing.
func (l *Schedules) resolveItem(x execution, it *scheduledItem) Result {
	if it.Kind == ScheduledMessage || it.To != "" {
		return l.resolveTarget(x, it)
	}
	if it.AboutSeq != 0 {
		v, code := l.s.view(x.caller(), it.About)
		if code != OK || !v.canReadSeq(it.AboutSeq) {
			return Result{Code: cmp.Or(code, NoSuchMessage)}
		}
		it.About = Where{ID: v.thread.id}
	}
	return l.refuseText(it)
}

// resolveTarget resolves the destination of a scheduled message and applies the checks of an immediate Send. It ignores
// a full recipient queue, which may have drained by the due time.
func (l *Schedules) resolveTarget(x execution, it *scheduledItem) Result {
	s := l.s
	from := x.caller()
	c := it.originalSend()
	c.Files = it.files
	if _, code := s.files.resolveSendAttachments(from, &c); code != OK {
		return Result{Code: code}
	}
	if c.Placement != InConversation {
		if _, refusal := s.findThreadRoot(x, Where{Name: c.To}, c.ReplyTo); refusal.Code != OK {
			return refusal
		}
	}
	switch {
	case IsRoom(c.To):
		return l.resolveRoomTarget(from, s.rooms.find(Where{Name: c.To}), &c, it)
	case IsGroup(c.To):
		return l.resolveGroupTarget(x.at, from, &c, it)
	}
	to := s.seen(from, c.To)
	if refusal := s.refuseSend(x.at, from, to, &c); refusal.Code != OK && refusal.Code != QueueFull {
		return refusal
	}
	it.To = to.name
	it.ToUID = to.uid
	return Result{}
}

func (l *Schedules) resolveRoomTarget(from *account, r *room, c *Send, it *scheduledItem) Result {
	if code := l.s.refuseRoomSend(r, from, c); code != OK {
		return Result{Code: code}
	}
	if c.Placement != InThread && l.s.rooms.mayOnlyReply(from, r) {
		return Result{Code: NotAllowed, Label: OwnersOnlyLabel}
	}
	it.To = r.name
	it.ToUID = UID(r.thread.id)
	return Result{}
}

func (l *Schedules) resolveGroupTarget(at Stamp, from *account, c *Send, it *scheduledItem) Result {
	people, r, code := l.s.rooms.resolveGroupDM(from, c.To)
	switch {
	case code != OK:
		return Result{Code: code}
	case r != nil:
		return l.resolveRoomTarget(from, r, c, it)
	}
	var uids []uint64
	for _, a := range people {
		uids = append(uids, uint64(a.uid))
	}
	slices.Sort(uids)
	it.To = groupDMName(people)
	it.groupMembers = encodeNumberSet(uids, len(uids))
	return l.s.rooms.refuseNewGroupDM(at, from, people, c)
}

func (l *Schedules) refuseText(it *scheduledItem) Result {
	switch {
	case it.Kind == StatusExpiry && it.Body != "":
		return profile{status: it.Body}.refusal()
	case !it.isPersonalReminder():
		return Result{Code: l.s.refuseBody(it.originalSend().Body)}
	case it.Body == "" && it.AboutSeq != 0:
		return Result{}
	}
	if code := l.s.refuseBody(it.Body); code != OK || len(it.Body) <= maxReminder {
		return Result{Code: code}
	}
	return Result{Code: TooLarge, Label: fmt.Sprint("reminder=", maxReminder)}
}

func (l *Schedules) checkItemLimits(a *account) Result {
	switch {
	case l.s.isAtLimit(limitScheduled, len(l.scheduleOf(a.uid).items)):
		return l.s.limitError(limitScheduled, TooManyScheduled)
	case l.s.isAtLimit(limitClusterScheduled, l.totals.all):
		return l.s.limitError(limitClusterScheduled, TooManyScheduled)
	}
	return Result{}
}

func (l *Schedules) checkByteLimit(a *account, more int) Result {
	if most := bytesPerItem * l.s.limit(limitScheduled); more > 0 && l.scheduleOf(a.uid).bytes+int64(more) > most {
		return Result{Code: TooManyScheduled, Label: fmt.Sprint("scheduled-bytes=", most)}
	}
	return Result{}
}

// retainFiles attaches a scheduled message's files to it, so that they do not expire. had lists its previous files, and
// any that it no longer lists are removed.
func (l *Schedules) retainFiles(it *scheduledItem, had FileIDs, out *Outcome) {
	ids := it.files.List()
	for _, id := range had.List() {
		if f := l.attachedFile(it, id); f != nil && !slices.Contains(ids, id) {
			l.s.files.remove(f, out)
		}
	}
	for _, id := range ids {
		if f := l.s.files.byID(id); f.attachedTo == unattached {
			l.s.files.change(f, out, func() {
				f.attachedTo = isScheduled
				f.expiresAt = 0
				f.message = uint64(it.ID)
			})
		}
	}
}

// attachedFile returns a file that is attached to a scheduled message. It returns nil if the file is not attached to
// it, or a corrupt store has lost the row.
func (l *Schedules) attachedFile(it *scheduledItem, id FileID) *file {
	if f := l.s.files.byID(id); f != nil && f.attachedTo == isScheduled && f.message == uint64(it.ID) {
		return f
	}
	return nil
}

func (l *Schedules) findStatusExpiry(a *account) *scheduledItem {
	due := l.scheduleOf(a.uid).due
	if i := slices.IndexFunc(due, func(it *scheduledItem) bool { return it.Kind == StatusExpiry }); i >= 0 {
		return due[i]
	}
	return nil
}

// cancelStatusExpiry cancels the status expiry when an account sets its status, so that the new status does not expire
// at the old time.
func (l *Schedules) cancelStatusExpiry(a *account, out *Outcome) {
	if it := l.findStatusExpiry(a); it != nil {
		l.remove(it, out)
	}
}

func (l *Schedules) setStatus(a *account, status string) {
	p := a.profile()
	p.status = status
	l.s.putProfile(a, p)
}

// ChangeScheduled edits the text or time of a scheduled message or reminder, as selected by Parts. The result is the
// same as for Schedule.
type ChangeScheduled struct {
	ID    ScheduledID
	Parts ScheduledParts

	Body  string
	Files FileIDs // the complete list, including files that are already attached

	Due    int64
	Repeat Repeat
}

// ScheduledParts is a bit mask that selects fields of a scheduled item.
type ScheduledParts uint8

// The bits of ScheduledParts. An item's kind and target cannot be changed.
const (
	ScheduledText ScheduledParts = 1 << iota // Body and Files
	ScheduledTime                            // Due and Repeat. A failed or held item becomes pending again
)

func (c ChangeScheduled) info() Info {
	return Info{Kind: 227, Name: "changescheduled", Level: c.Repeat.requiredLevel(), From: FromAccounts,
		Rate: Writing, Bytes: len(c.Body)}
}

func (c ChangeScheduled) fields(v *codec.Visitor) Command {
	v.Number(&c.ID)
	v.Byte(&c.Parts)
	v.Text(&c.Body)
	v.Text(&c.Files)
	v.Signed(&c.Due)
	c.Repeat.fields(v)
	c.Repeat.intervalFields(v)
	return c
}

func (c ChangeScheduled) apply(s *State, x execution) {
	l := &s.schedules
	old := l.find(x.caller().uid, c.ID)
	if old == nil || old.isFinished() {
		x.out.Result.Code = Gone
		return
	}
	it := *old
	x.out.Result = c.change(l, x, &it)
	if x.out.Result.Code != OK {
		return
	}
	if it.Body != old.Body {
		s.erasure.recordChange(x.at)
	}
	if c.Parts&ScheduledText != 0 {
		l.retainFiles(&it, old.files, x.out)
	}
	l.reschedule(x, it)
}

func (c ChangeScheduled) change(l *Schedules, x execution, it *scheduledItem) Result {
	changesText := c.Parts&ScheduledText != 0
	fitsKind := !(changesText && it.Kind == StatusExpiry) && (c.Files == "" || it.Kind == ScheduledMessage)
	if c.Parts == 0 || c.Parts > ScheduledText|ScheduledTime || !fitsKind {
		return Result{Code: BadSchedule}
	}
	if c.Parts&ScheduledTime != 0 {
		if refusal := it.setTime(x, c.Due, c.Repeat); refusal.Code != OK {
			return refusal
		}
	}
	if !changesText {
		return Result{}
	}
	usable := func(id FileID) *file { return cmp.Or(l.attachedFile(it, id), l.s.files.attachable(x.caller(), id)) }
	_, code := resolveAttachments(c.Body, c.Files, usable)
	grown := len(c.Body) - len(it.Body)
	it.Body = strings.Clone(c.Body)
	it.files = FileIDs(strings.Clone(string(c.Files)))
	return cmp.Or(Result{Code: code}, l.refuseText(it), l.checkByteLimit(x.caller(), grown))
}

// reschedule stores a scheduled message or reminder that its author has changed. Its new version makes Apply ignore any
// Fire for the old one that is still in flight.
func (l *Schedules) reschedule(x execution, it scheduledItem) {
	it.version = x.at.Index
	it.unreportedOutcome = 0
	l.put(it, x.out)
	l.s.revocations.addCallerAsKnower(x, it.credential())
	x.out.Result = Result{Seq: uint64(it.ID), Date: it.Due}
}
