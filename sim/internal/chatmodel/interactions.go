package chatmodel

import (
	"cmp"
	"time"

	"parley/core/chat"
	"parley/sim/internal/coverage"
)

// This file models clicks and slash commands (G26), as specified in docs/internals/rules/interactions.md. The model
// takes a button from the message's own history, so it detects a leader that attaches an outdated one to an entry.

const (
	interactionLifetime = time.Minute
	// InteractionNoticeDelay is how long after an interaction its user is told that it has failed.
	InteractionNoticeDelay = 65 * time.Second
	maxClockLead           = 5 * time.Second
)

// Interaction is an accepted click or slash command.
type Interaction struct {
	logRange  // until the leader expires it
	User, Bot *Account
	Time      int64

	command chat.Interact
	date    int64
	in      *Conversation // nil if the conversation had no messages
	button  chat.Button
	thread  uint64
	item    chat.PrivateItem // the parts of a private reply or form that the bot receives
	action  chat.FormAction
	values  chat.EncodedValues

	badField     uint64 // the index of the value that made the interaction fail
	openedForm   uint64
	withdrawnAt  uint64 // log index at which its private reply was replaced or deleted
	claimedAt    uint64 // log index of the successful claim
	acknowledged bool
}

// ID returns the ID by which a bot claims the interaction.
func (in *Interaction) ID() uint64 { return in.since }

// Claimed reports whether the bot has claimed the interaction.
func (in *Interaction) Claimed() bool { return in.claimedAt != 0 }

// Interactions returns the interactions that have not expired, oldest first.
func (m *Model) Interactions() []*Interaction {
	return filter(m.interactions, func(in *Interaction) bool { return in.has(Now) && in.User.Exists() })
}

func (in *Interaction) isLate(at chat.Stamp) bool {
	return at.Time-in.Time > int64(interactionLifetime) || in.date < at.Date-interactionLifetime.Milliseconds()
}

// isWaiting reports whether the interaction may be claimed at a log position, apart from its age.
func (in *Interaction) isWaiting(pos uint64) bool {
	isClaimed := in.Claimed() && in.claimedAt <= pos
	isWithdrawn := in.withdrawnAt != 0 && in.withdrawnAt <= pos
	if isClaimed || isWithdrawn {
		return false
	}
	if !in.has(pos) || !in.User.has(pos) || in.User.suspended.at(pos) {
		return false
	}
	if in.in == nil {
		return true
	}
	seq := in.command.Seq
	if !in.in.readableBy(in.User, pos) || in.in.Member(in.User, pos) == nil {
		return false
	}
	if seq == 0 {
		return true
	}
	return seq >= in.in.FirstReadableSeq(in.User, pos) && in.in.messageAt(seq).At(pos).Body != ""
}

func (m *Model) interact(e *Entry, by *Account, c chat.Interact) chat.Result {
	m.expected.checker = ofInteractions
	if c.Item != 0 { // an item takes precedence over a message, and a message over a command
		c.Seq = 0
	}
	if c.Item != 0 || c.Seq != 0 {
		c.Command = ""
	}
	in := &Interaction{logRange: logRange{since: m.stamp.Index}, User: by, Time: m.stamp.Time, command: c,
		date: min(c.Date, m.stamp.Date)}
	code := m.locateInteraction(in)
	same := m.repeatedClick(in)
	switch {
	case code != chat.OK:
	case same != nil && !same.Claimed() && same.isLate(m.stamp):
		code = chat.InteractionExpired
	case same != nil:
		m.observer.RecordMark(coverage.ClickRepeated)
		return chat.Result{UID: same.Bot.UID, Label: same.Bot.displayedName(Now), Cursor: same.ID()}
	case c.Item != 0:
		code = m.useItem(in)
	case c.Seq == 0:
		code = m.findSlashCommand(in)
	default:
		code = m.findButton(e, in)
	}
	if code == chat.OK {
		code = m.validateInteraction(in)
	}
	if code != chat.OK { // the wording of a label is not modelled
		return chat.Result{Code: code, Date: m.stamp.Date, Seq: in.badField,
			Label: valueIf(code == chat.BadValue, m.expected.got.Result.Label)}
	}
	m.addInteraction(in)
	if c.Submit {
		m.markSubmitted(in)
	} else {
		m.observer.RecordMark(cmp.Or(valueIf(c.Command != "", coverage.SlashCommandRun), coverage.ButtonClicked))
	}
	return chat.Result{UID: in.Bot.UID, Label: in.Bot.Name, Cursor: in.ID(), Sent: true}
}

func (m *Model) addInteraction(in *Interaction) {
	m.interactions = append(m.interactions, in)
	m.appendEvent(in.Bot, chat.Event{Kind: chat.InteractionEvent})
}

// repeatedClick returns the click that an interaction repeats, or nil.
func (m *Model) repeatedClick(in *Interaction) *Interaction {
	control := func(c chat.Interact) [4]uint64 { return [...]uint64{c.Seq, c.Item, c.Version, c.Button} }
	earlier := filter(m.Interactions(), func(old *Interaction) bool {
		return old.User == in.User && old.in == in.in && old.action == 0 && control(old.command) == control(in.command)
	})
	if len(earlier) == 0 || in.command.Submit || in.command.Seq+in.command.Item == 0 {
		return nil
	}
	last := earlier[len(earlier)-1]
	form := m.privateItem(last.openedForm)
	wasClosed := last.openedForm != 0 && (form == nil || form.At(Now).Form == "")
	return valueIf(last.command.Values == in.command.Values && !wasClosed, last)
}

func (m *Model) locateInteraction(in *Interaction) chat.Code {
	c := in.command
	member, code := m.findOwnMembership(in.User, c.In)
	switch {
	case in.User.IsIntegration():
		return chat.NotAllowed
	case c.Item != 0:
		return m.locateInItem(in)
	case c.Submit:
		return chat.NoSuchButton
	case code != chat.OK:
		return valueIf(code != chat.NoSuchMessage || c.Seq != 0, code)
	}
	v := member.Conversation
	in.in = v
	in.thread = c.Thread
	switch seq := cmp.Or(c.Seq, c.Thread); {
	case seq != 0 && (seq < v.FirstReadableSeq(in.User, Now) || seq > v.Last()):
		return chat.NoSuchMessage
	case v.archived.now():
		return chat.NoSuchRoom
	}
	return valueIf(v.IsDirect() && in.User.Blocks(v.Partner(in.User), Now), chat.Blocked)
}

func (m *Model) findButton(e *Entry, in *Interaction) chat.Code {
	c := in.command
	source := in.in.messageAt(c.Seq)
	msg := source.At(Now)
	buttons := msg.Buttons()
	in.Bot = m.Account(msg.Author)
	switch {
	case !m.hasAttachedMessage(e.Evidence.Message, in.in.Member(in.User, Now), source):
		return chat.Retry
	case msg.Body == "":
		return chat.Unsent
	case in.Bot == nil || !in.Bot.IsIntegration() || in.Bot.isAuthorOnly():
		return chat.NoSuchButton
	case msg.Blocks == "" || c.Version != max(msg.Index, msg.Edited):
		m.observer.RecordMark(coverage.ClickOnChangedMessage)
		return chat.MessageChanged
	case e.Evidence.Text == "": // allowed only if the click arrived before this version was written
		m.expected.evidenceAvailableAt = c.Version
		return chat.MessageChanged
	}
	in.thread = valueIf(msg.Placement == chat.InThread && m.stamp.Level >= levelPrivateItems, msg.ReplyTo)
	return cmp.Or(m.useControl(in, chat.FieldsOf(buttons)), valueIf(!m.isReader(in.Bot, in.in, c.Seq), chat.BotUnavailable))
}

// isReader reports whether an account is a member that may read message seq.
func (m *Model) isReader(a *Account, v *Conversation, seq uint64) bool {
	return a.Exists() && v.Member(a, Now) != nil && seq >= v.FirstReadableSeq(a, Now)
}

func (m *Model) validateInteraction(in *Interaction) chat.Code {
	bot := in.Bot
	switch {
	case in.User.Blocks(bot, Now):
		return chat.Blocked
	case !bot.HasToken(Now) || m.checkNotStopped(bot.integration) != chat.OK || bot.Blocks(in.User, Now):
		return chat.BotUnavailable
	case in.isLate(m.stamp) || in.command.Date > m.stamp.Date+maxClockLead.Milliseconds():
		return chat.InteractionExpired
	case count(m.Interactions(), func(old *Interaction) bool { return old.User == in.User }) >= m.sizes.Interactions:
		return chat.TooManyInteractions
	}
	return valueIf(bot.Waiting() >= uint64(m.settings.maxQueue), chat.QueueFull)
}

func (m *Model) handleInteraction(by *Account, c chat.HandleInteraction) chat.Result {
	m.expected.checker = ofInteractions
	in := firstMatch(m.Interactions(), func(in *Interaction) bool { return in.ID() == c.ID && in.Bot == by })
	switch {
	case in == nil:
	case c.Step == chat.AcknowledgeInteraction && in.Claimed():
		in.acknowledged = true
		if form := m.submittedBy(in); form != nil {
			m.acceptForm(form)
		}
		return chat.Result{}
	case c.Step != chat.ClaimInteraction:
	case !in.isWaiting(Now):
		m.markIf(in.Claimed(), coverage.SecondClaimRejected)
	case in.isLate(m.stamp):
		m.observer.RecordMark(coverage.LateClaimRejected)
	default:
		m.observer.RecordMark(coverage.InteractionClaimed)
		m.markIf(m.entry(in.ID()).term != m.expected.term, coverage.ClaimedAcrossTerms)
		in.claimedAt = m.stamp.Index
		return chat.Result{}
	}
	return chat.Result{Code: chat.InteractionExpired, Date: m.stamp.Date}
}

// expireInteractions requires a notice for each expired interaction that was not acknowledged. The notice must say
// truthfully whether the bot may have acted.
func (m *Model) expireInteractions() {
	for _, in := range m.Interactions() {
		if m.stamp.Time-in.Time < int64(InteractionNoticeDelay) {
			break
		}
		in.until = m.stamp.Index
		if in.acknowledged || in.action > chat.FormSubmission {
			continue
		}
		m.observer.RecordMark(cmp.Or(valueIf(in.Claimed(), coverage.InteractionUnanswered), coverage.InteractionDropped))
		m.showFailure(in, cmp.Or(in.command.Command, valueIf(in.command.Submit, "form"), "click"),
			cmp.Or(valueIf(in.Claimed(), "did not answer"), "will not run"))
	}
	m.discardItems(func(p *PrivateItem, _ chat.PrivateItem) bool { return m.stamp.Time-p.time >= day })
}

// shownInteraction returns what an interaction event carries at a log position.
func (m *Model) shownInteraction(id, pos uint64) chat.Interaction {
	in := firstMatch(m.interactions, func(in *Interaction) bool { return in.ID() == id })
	if !in.isWaiting(pos) {
		return chat.Interaction{}
	}
	c := in.command
	shown := chat.Interaction{ID: id, Date: in.date, User: in.User.UID, UserName: in.User.Name, Thread: in.thread,
		Item: in.item, Action: in.action, Values: in.values}
	if v := in.in; v != nil {
		shown.Conversation = v.ID
		shown.Room = valueIf(!v.IsGroup(), v.name.at(pos))
	}
	if c.Command != "" {
		shown.Command = c.Command
		shown.Text = c.Text
	} else {
		shown.Seq = c.Seq
		shown.Version = c.Version
		shown.Button = in.button
	}
	return shown
}

// validateBlocks checks who may send blocks. Workloads send only well-formed blocks.
func validateBlocks(by *Account, blocks chat.EncodedBlocks) chat.Code {
	return valueIf(blocks != "" && !by.IsIntegration(), chat.NotBot)
}

func (m *Model) sendBlocks(e *Entry, d *Device, c chat.Send, got *chat.Outcome) chat.Result {
	blocks := c.Blocks
	if code := validateBlocks(m.expected.caller, blocks); code != chat.OK {
		return errorResult(code)
	}
	c.Blocks = ""
	r := m.execute(e, d, c, got)
	if r.Code == chat.OK {
		m.expected.message.Blocks = blocks
	}
	return r
}

// SampleButtons returns blocks with two buttons whose values contain a text, and a control that cannot be clicked.
func SampleButtons(text string) chat.EncodedBlocks {
	return chat.Blocks{JSON: "[]", Buttons: []chat.Button{
		{ActionID: "yes", Label: "Approve", Value: "yes " + text, Style: chat.PrimaryButton},
		{ActionID: "no", Label: "Deny", Value: "no " + text},
		{Label: "Menu", Style: chat.UnavailableControl},
	}}.Encode()
}

// checkLayout checks that a message's author, and no other reader, receives the layout of its blocks.
func (s *Server) checkLayout(checker string, reader *Account, got *chat.Message, source *Message) {
	if source == nil || got.Blocks == "" {
		return
	}
	m := s.model
	is, _ := got.Blocks.Decode()
	stored, _ := source.At(got.Version()).Blocks.Decode()
	if due := valueIf(reader.UID == got.Author, stored.JSON); is.JSON != due {
		m.mismatch(checker, s.name+" sent a reader the wrong layout of a message's blocks", textDifference(is.JSON, due),
			"message", m.messageText(got),
			"reader", m.accountText(reader.UID))
	}
}

func withoutLayout(msg chat.Message) chat.Message {
	msg.Blocks = chat.Blocks{Buttons: msg.Buttons()}.Encode()
	return msg
}

// addReactionEvents reports a changed reaction to the bots that have subscribed and may read the message.
func (m *Model) addReactionEvents(v *Conversation, by *Account, c chat.React) {
	e := chat.Event{Kind: chat.ReactionAddedEvent, Conversation: v.ID, From: c.Seq, To: c.Seq, Actor: by.UID,
		Emoji: c.Emoji, Date: m.stamp.Date}
	wanted := chat.ReactionsAdded
	if c.Remove {
		e.Kind = chat.ReactionRemovedEvent
		wanted = chat.ReactionsRemoved
	}
	for _, member := range v.Members {
		a := member.Account
		if !a.IsIntegration() || a == by || a.integration.options.now().Events&wanted == 0 || a.Blocks(by, Now) {
			continue
		}
		if m.isReader(a, v, c.Seq) && m.hasFeedSpace(a) && (v.IsDirect() || member.isFeedUpToDate()) {
			m.observer.RecordMark(coverage.ReactionReported)
			m.appendEvent(a, e)
		}
	}
}
