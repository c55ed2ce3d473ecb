// Package chatmodel is the simulator's independent reference model of the chat, written from
// docs/programming/guarantees.md, the specifications in docs/internals/rules and docs/reference/limits.md. It uses only
// types, constants, the checksum function and row decoders from core.
//
// A Model follows the committed log, computes the expected result of each entry and compares it with core's result. It
// keeps the full history, so it also knows what an account may see at any log position. A Server uses that to check
// every response and event.
//
// To add a command, add a case to execute. To add a query, add a case to expectedResponse.
package chatmodel

import (
	"cmp"
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/sim/plan"
)

// Now represents the latest log position.
const Now = 1<<64 - 1

// Model holds the expected chat state at every position of one log.
type Model struct {
	observer Observer

	level    versioned[uint8]
	settings settings
	sizes    chat.Sizes

	accounts      []*Account // sorted by UID, including deleted accounts
	devices       map[chat.DeviceID]*Device
	invites       []*invite
	conversations []*Conversation // sorted by ID
	rooms         []*Conversation // the conversations that are rooms or group DMs
	// messagesWithActivity holds the messages that have ever had a reaction, pin, reply or follower.
	messagesWithActivity []*Message
	files                []*File       // sorted by ID
	buckets              []chat.Bucket // every bucket that was ever configured
	push                 webPush
	mail                 clusterEmailState
	scheduler            schedulerState
	operatorSeq          uint64
	warnings             []chat.Warn      // unresolved warnings, oldest first
	retention            versioned[int64] // cluster-wide retention, in seconds
	importDate           versioned[dateAtClusterTime]
	reports              []*moderationReport // including closed reports
	reportedTexts        []reportedText
	auditLog             []chat.Action
	integrations         []*Integration // bots, webhooks and imported integrations, sorted by UID
	tokens               []chat.InviteHash
	sourceLinks          []*sourceLink
	updates              []*importUpdate
	provider             chat.Provider
	issuer               versioned[string]
	hasRules             versioned[bool] // the provider admits only some domains or groups
	userGroups           []*UserGroup
	interactions         []*Interaction // including expired ones
	slashCommands        []*slashCommand
	privateItems         []*PrivateItem // sorted by ID, including those that are gone
	sweepStart           uint64         // index of the entry that started the running text sweep, or 0
	needsAnotherSweep    bool           // another sweep must follow the running one

	entries []*appliedEntry // entries[i] has index i+1; nil if it has no command

	// These fields describe the entry that is being applied.
	stamp    chat.Stamp
	evidence *chat.Evidence
	expected expectedOutcome
}

// An Observer receives the rule violations and coverage points that the model finds.
type Observer interface {
	// Fail reports a rule violation. The first line of text names the rule, and the rest gives details.
	Fail(checker, text string)
	RecordMark(plan.Mark)
}

// The checker names under which the model reports violations.
const (
	ofAccounts = "accounts" // command results
	ofFeed     = "feed"
	ofAnswers  = "answers"
	ofErasure  = "erasure"
	ofImports  = "imports"
	ofPrograms = "programs"
	ofLater    = "later"

	ofInteractions = "interactions"
)

// New returns the model of a cluster that is created with these settings.
func New(founded chat.Settings, sizes chat.Sizes, o Observer) *Model {
	m := &Model{observer: o, settings: newSettings(founded), sizes: withDefaults(sizes),
		devices: map[chat.DeviceID]*Device{}}
	m.level.set(0, chat.FirstLevel)
	if founded.InviteOnly {
		m.level.set(0, chat.Administrators)
	}
	return m
}

// Entry is a committed command to apply.
type Entry struct {
	chat.Stamp
	Command  chat.Command
	Numbered bool // true if sent by Device, false if proposed by the leader
	Device   chat.DeviceID
	Evidence chat.Evidence

	Term uint64
	// Show is the real state machine's function that renders a message's stored reactions, pin and thread for an
	// account.
	Show func(chat.UID, *chat.StoredActivity) *chat.Activity
}

// appliedEntry is the model's record of an applied Entry.
type appliedEntry struct {
	command chat.Command
	// caller is the account that the command runs for, such as the author of a scheduled message that the leader sends.
	// It is nil for an operator, an unauthenticated client and the leader's own commands.
	caller        *Account
	result        chat.Result
	message       *Message // the message that the entry created
	changedCounts []unreadKey
	term          uint64
	time          int64
	// changesErasure is set if the entry erases in bulk, or changes a retention period or the take-back setting.
	changesErasure bool
	// actor is the account to which a change of a message's reactions, pin or thread is attributed.
	actor *Account
	// activityChangedOn is the message whose reactions, pin or thread the entry changed, or nil.
	activityChangedOn *Message
	// private is true if only the caller can see that change to the message, as when they follow its thread.
	private bool
	// evidenceAvailableAt is set if the entry lacks data that the leader should attach, such as the message being
	// edited. A leader that had applied the log up to this index could have supplied it.
	evidenceAvailableAt uint64

	device chat.DeviceID   // the device that sent the command
	invite chat.InviteHash // the invite sent with the command

	changesUserGroup bool           // changes a user group
	mentioned        *mentionedText // whom the text mentions; nil if not reported to readers
	// unreachedMembers names the members of mentioned user groups whom the text didn't reach, as reported to the sender.
	unreachedMembers []string
	newlyMentioned   []*Account // members whom the text mentions, unlike its previous version

	// deliveredItem is the scheduled message or reminder that the entry sends or tries to send.
	deliveredItem  *ScheduledItem
	itemsChanged   []*Account // accounts whose scheduled items changed
	privateChanged []*Account // accounts whose private items changed
	omitsOwnItems  bool       // the entry's notice lists none of its reader's own items; see NoticeOmitsOwnItems
}

// unreadKey identifies an account's unread count in a conversation.
type unreadKey struct {
	account      *Account
	conversation chat.ConversationID
}

// expectedOutcome is the expected effect of an entry.
type expectedOutcome struct {
	*appliedEntry
	events        []chat.Event
	feedEndings   []chat.Ending
	closedDevices []chat.DeviceID
	expiredLeases []chat.DeviceID
	files         []chat.FileRow
	// auditPrefix is the expected prefix of the audit log line, for erasure, bot, webhook and import commands, among
	// others.
	auditPrefix string
	checker     string // overrides the checker name for a wrong outcome
	silent      bool   // the entry's message is not announced to anyone

	got          *chat.Outcome
	pendingStops []chat.Stop // the revocations in got that applyStops has not applied yet
}

// Apply applies the next entry to the model, and compares the result with core's outcome.
func (m *Model) Apply(e *Entry, got *chat.Outcome) {
	w := &m.expected
	given := &appliedEntry{command: e.Command, term: e.Term, time: e.Time, device: e.Device,
		invite: e.Evidence.Invite}
	m.stamp = e.Stamp
	m.evidence = &e.Evidence
	*w = expectedOutcome{appliedEntry: given, events: w.events[:0], feedEndings: w.feedEndings[:0],
		closedDevices: w.closedDevices[:0], expiredLeases: w.expiredLeases[:0],
		files: w.files[:0], got: got, pendingStops: got.Overdue}
	m.entries = append(append(m.entries, make([]*appliedEntry, int(e.Index)-1-len(m.entries))...), w.appliedEntry)
	m.applyStops()
	m.expectStopNotices(got.Overdue)
	w.pendingStops = got.Stopped
	open := m.warnings
	warned := filter(valueIf(len(open) > 0, m.accounts), (*Account).receivesWarnings)
	if e.Numbered {
		w.result = m.runDeviceCommand(e, got)
	} else {
		w.result = m.execute(e, nil, e.Command, got)
	}
	m.applyStops()
	m.repeatWarnings(open, warned)
	m.updateAlerts(e.Command)
	for i := range w.events {
		if w.events[i].Kind != chat.InteractionEvent {
			m.expectUnreadPush(m.Account(w.events[i].Account), w.events[i].Conversation)
		}
	}
	for _, a := range m.accounts {
		a.online.set(e.Index, a.leaseHolder() != nil)
		a.suspended.set(e.Index, a.Suspended && a.Exists())
		a.ssoUnconfirmed.set(e.Index, a.LastRefreshFailed())
		a.ownershipSuspended.set(e.Index, a.Suspended)
	}
	m.expectStopNotices(got.Stopped)
	m.updateEmails(e.Command)
	m.compareOutcome(got)
	m.compareMentions(got)
	m.compareFiles(got)
	m.compareActivity(e, got.Activity)
	m.compareAuditLine(e, got)
}

// runDeviceCommand runs a device's command. It covers steps 5 to 7 of "Checks before a command runs" in
// docs/reference/protocol.md.
func (m *Model) runDeviceCommand(e *Entry, got *chat.Outcome) (r chat.Result) {
	d := m.Device(e.Device)
	_, login := e.Command.(chat.Login)
	_, signIn := e.Command.(chat.SignIn)
	login = login || signIn
	_, signup := e.Command.(chat.Signup)
	_, reset := e.Command.(chat.UseReset)
	_, logout := e.Command.(chat.Logout)
	_, unsubscribe := e.Command.(chat.Unsubscribe)
	if d != nil {
		m.expected.caller = d.Account
		m.expected.actor = d.Account
	}
	passesFence := login || logout || unsubscribe
	switch {
	case d == nil && !login && !signup && !reset:
		m.fail(ofAccounts, "a device that should be closed has run a command", "entry", m.entryText(m.stamp.Index))
		return errorResult(chat.NotAllowed)
	case d != nil && d.fenced.now() && !passesFence:
		return errorResult(chat.Fenced)
	case d != nil && d.Account.integration.pausedAt(Now) != 0 && !logout:
		return m.checkNotPaused(d.Account.integration, chat.InfoOf(e.Command).Name)
	case e.hasWrongMethod():
		r = errorResult(chat.BadProof)
	case requiresAdministrator(e.Command) && !d.Account.Admin():
		r = errorResult(chat.NotAdmin)
	default:
		r = m.withDailyLimit(d, e.Command, func() chat.Result { return m.execute(e, d, e.Command, got) })
	}
	if _, sends := e.Command.(chat.Send); sends && r.Code == chat.OK {
		r.Label = m.suspendedRecipients(m.Conversation(r.Conversation))
	}
	if d = m.Device(e.Device); d != nil && !d.fenced.now() && (!login || r.Code == chat.OK) {
		d.leased = true
		m.renewLease(d)
	}
	return r
}

func requiresAdministrator(cmd chat.Command) bool {
	switch cmd.(type) {
	case chat.CreateInvite, chat.RevokeInvite, chat.SetRole, chat.Suspend, chat.Resume, chat.ResetPassword, chat.Set,
		chat.CleanRooms, chat.CreateReset,
		chat.DismissReport, chat.DeleteRoom, chat.EraseUser, chat.SetRetention, chat.CreateBot, chat.SetBotToken,
		chat.Offboard, chat.Unlink, chat.ResetFactors,
		chat.SetBotOption, chat.MailInvite, chat.ResendInvite, chat.ReleaseName, chat.SetSlashCommand:
		return true
	}
	return false
}

// execute runs a command. d is nil for a device's first command, an operator or the leader.
func (m *Model) execute(e *Entry, d *Device, cmd chat.Command, got *chat.Outcome) chat.Result {
	by := m.expected.caller
	switch c := cmd.(type) {
	case chat.Void:
	case chat.Signup:
		return m.signup(e, d, c)
	case chat.Login:
		return m.login(e, d, c)
	case chat.SignIn, chat.Prove, chat.ApproveDevice, chat.CreateSinglePassword, chat.CreateRescue, chat.AddFactor,
		chat.RemoveFactor, chat.ResetFactors,
		chat.SetProvider, chat.LinkProvider, chat.Unlink, chat.SetClaimAddress, chat.EndProviderSession,
		chat.Refreshed, chat.RefreshFailed:
		return m.signInCommand(e, d, c)
	case chat.MoveProvider:
		return m.moveProvider(c)
	case chat.Logout:
		m.closeDevice(d, chat.LoggedOut)
	case chat.Passwd:
		return m.passwd(e, d, c)
	case chat.DeleteAccount:
		if code := m.validateReauth(e, d); code != chat.OK {
			return errorResult(code)
		}
		r := m.deleteAccount(by)
		if c.Erase {
			m.eraseAccount(by)
		}
		return r
	case chat.EraseUser:
		return m.eraseUser(by, c)
	case chat.DeleteRoom:
		return m.deleteRoom(by, c)
	case chat.SetRetention:
		return m.setRetention(by, c)
	case chat.ExpireMessages:
		m.expireMessages(c)
	case chat.AgeImports:
		return m.setImportDate(c)
	case chat.ExpireImported:
		m.expireImported(c)
	case chat.DeleteErased:
		m.applyRowSweep(c)
	case chat.BlankErased:
		m.applyTextSweep(e, c, got)
	case chat.IndexThreads: // affects no response
	case chat.RemoveMessage:
		return m.removeMessage(e, by, c)
	case chat.ReportMessage:
		return m.reportMessage(e, by, c)
	case chat.DismissReport:
		return m.dismissReport(by, c)
	case chat.Send:
		if c.Blocks != "" {
			return m.sendBlocks(e, d, c, got)
		}
		if c.Files != "" {
			return m.sendFiles(e, d, c, got)
		}
		if c.Placement != chat.InConversation {
			return m.reply(e, by, c)
		}
		return m.send(e, by, c)
	case chat.React:
		return m.react(e, by, c)
	case chat.Pin:
		return m.pin(e, by, c)
	case chat.Follow:
		return m.follow(e, by, c)
	case chat.MarkThread:
		return m.markThread(e, by, c)
	case chat.SetProfile:
		return m.setProfile(by, c)
	case chat.SetPhoto:
		return m.setPhoto(by, c)
	case chat.AddEmoji:
		return m.addEmoji(by, c)
	case chat.RemoveEmoji:
		return m.removeEmoji(by, c)
	case chat.DropFile:
		return m.dropFile(by, c)
	case chat.ReserveFile:
		return m.reserveFile(c)
	case chat.StoreFiles:
		m.storeFiles(c)
	case chat.LoseFiles:
		return m.loseFiles(c)
	case chat.ExpireFiles:
		m.expireFiles()
	case chat.SetBucket:
		m.setBucket(c)
	case chat.ConfirmRestore:
		m.confirmRestore(c)
		m.confirmItems(c.Epoch)
		m.confirmMail(c.Epoch)
	case chat.SetMailRelay, chat.SetEmail, chat.ConfirmEmail, chat.RemoveEmail, chat.SetEmailNotify, chat.StopMail,
		chat.RequestReset, chat.MailInvite, chat.ResendInvite, chat.AnswerEmailOffer, chat.Mailed, chat.NoteMailFailures,
		chat.ResumeMail:
		return m.emailCommand(d, c)
	case chat.Schedule, chat.ChangeScheduled, chat.ManageScheduled, chat.HoldScheduled, chat.Fire, chat.TellWriter,
		chat.ManageReminder, chat.Rewind:
		return m.scheduleCommand(e, by, c, got)
	case chat.SetNotify, chat.SetNotifyLevel, chat.AskPushKey, chat.SetPushKey, chat.Subscribe,
		chat.Unsubscribe, chat.Notified:
		return m.notifyCommand(d, c)
	case chat.ConfigureRoom:
		return m.configureRoom(by, c)
	case chat.SetRoomOption:
		return m.setRoomOption(by, c)
	case chat.ChangeUserGroup:
		return m.changeUserGroup(by, c)
	case chat.SetChoice:
		return m.setPreference(by, c)
	case chat.ChangeSidebar:
		return m.changeSidebar(by, c)
	case chat.Block:
		return m.block(by, c)
	case chat.Unblock:
		return m.unblock(by, c)
	case chat.ChangeRoom:
		return m.changeRoom(by, c)
	case chat.Edit:
		return m.editMessage(e, by, c, false)
	case chat.Unsend:
		return m.editMessage(e, by, chat.Edit{In: c.In, Seq: c.Seq}, true)
	case chat.MarkRead:
		return m.markRead(by, c, e.Evidence.Own, got.Result.Code == chat.Retry)
	case chat.CleanRooms:
		return m.cleanRooms(c)
	case chat.LeaveRooms:
		return m.leaveRooms(by, c)
	case chat.CreateInvite:
		return m.createInvite(by, c)
	case chat.RevokeInvite:
		m.endInvites(func(v *invite) bool { return v.hash == c.Hash })
		m.revokePersonalInvite(c.Hash)
	case chat.SetRole:
		return m.changeRole(by, c)
	case chat.Suspend:
		return m.manageUser(by, c.Name, m.suspendUser)
	case chat.Resume:
		return m.manageUser(by, c.Name, m.resumeUser)
	case chat.ResetPassword:
		return m.setPassword(by, c.Name, c.Keep)
	case chat.SetPassword:
		return m.setPassword(by, c.Name, c.Keep)
	case chat.ResumeProgram:
		return m.resumeIntegration(by, c)
	case chat.ReleaseName:
		return m.releaseName(c)
	case chat.CreateHook:
		return m.createHook(by, c)
	case chat.RevokeHook:
		return m.revokeHook(by, c)
	case chat.SetHookOption:
		return m.setHookOption(by, c)
	case chat.TakeHook:
		return m.takeOverWebhook(by, c)
	case chat.Offboard:
		return m.offboard(by, c)
	case chat.CreateBot:
		return m.createBot(c)
	case chat.SetBotToken:
		return m.setBotToken(by, c)
	case chat.SetBotOption:
		return m.setBotOption(c)
	case chat.NoteDelivery:
		return m.recordBotDelivery(c)
	case chat.NoteSkipped:
		return m.recordSkippedEvents(c)
	case chat.Interact:
		return m.interact(e, by, c)
	case chat.HandleInteraction:
		return m.handleInteraction(by, c)
	case chat.ExpireInteractions:
		m.expireInteractions()
	case chat.MarkPrivate:
		return m.markPrivate(by, c)
	case chat.Respond:
		return m.respond(by, c)
	case chat.RespondPublicly:
		return m.respondPublicly(e, by, c)
	case chat.ChangeForm:
		return m.changeForm(by, c)
	case chat.SetSlashCommand:
		return m.setSlashCommand(c)
	case chat.NoteRefusal:
		return m.recordBotError(c)
	case chat.Post:
		return m.storePost(e, c, got)
	case chat.RecordImport, chat.ImportAccount, chat.BeginImport, chat.ImportMessage, chat.FinishImport,
		chat.UpdateImport, chat.NoteImport, chat.AdjustImport, chat.RematchImport, chat.FinishRestore,
		chat.FinishLimitedImport:
		return m.importCommand(e, c, got)
	case chat.RecordExport:
		m.expected.auditPrefix = "exported "
	case chat.EndDevices:
		return m.endDevices(by, d, c)
	case chat.CreateReset:
		return m.createReset(by, c)
	case chat.UseReset:
		return m.useReset(e, d, c)
	case chat.ManageRoom:
		return m.manageRoom(c)
	case chat.DeleteUser:
		return m.deleteUser(c)
	case chat.Set:
		return m.applySetting(c, got.Result)
	case chat.Warn:
		return m.warn(c)
	case chat.SetDomain, chat.BeginOrder, chat.UpdateOrder, chat.RenewCertificates:
		// The "certificates" checker verifies these commands.
		return got.Result
	case chat.ByOperator:
		if c.Seq != m.operatorSeq+1 {
			return errorResult(chat.Retry)
		}
		m.operatorSeq++
		m.stamp.Date = cmp.Or(c.Date, m.stamp.Date)
		return m.execute(e, nil, c.Command, got)
	case chat.Raise:
		m.raiseFeatureLevel(c.Level)
	case chat.Heard:
		m.applyAcks(c)
	case chat.Expire:
		m.expireLeases(c)
	case chat.CloseIdle:
		m.closeIdleDevices(c)
	default:
		m.observer.Fail(ofAccounts,
			fmt.Sprintf("the model has no rule for %T: add one in sim/internal/chatmodel/model.go", cmd))
	}
	return chat.Result{}
}

func errorResult(code chat.Code) chat.Result { return chat.Result{Code: code} }

// Level returns the current feature level.
func (m *Model) Level() uint8 { return m.level.now() }

// Time returns the cluster time of the last applied command.
func (m *Model) Time() int64 { return m.stamp.Time }

func (m *Model) raiseFeatureLevel(level uint8) {
	if m.Level() < chat.FloorLevel { // the first command of every log
		m.addRoom(general, false)
	}
	m.level.set(m.stamp.Index, max(level, m.Level()))
}

// compareOutcome checks that core's outcome matches the model's.
func (m *Model) compareOutcome(got *chat.Outcome) {
	w := &m.expected
	differs := func(checker, what string, diff *difference) {
		m.mismatch(cmp.Or(w.checker, checker), what, diff, "entry", m.entryText(m.stamp.Index))
	}
	var message chat.Message
	if w.message != nil && !w.silent {
		message = w.message.Message
	}
	gotMessage := *cmp.Or(got.Message, &chat.Message{})
	gotMessage.Files = nil // checked by compareFiles
	switch {
	case got.Result.Code != w.result.Code:
		differs(ofAccounts, "a command's result code differs from the chat model",
			m.resultDifference(got.Result, w.result))
	case gotMessage != message:
		differs(ofFeed, "the message that an entry wrote differs from the chat model",
			valueDifference(gotMessage, message, m.messageText))
	case got.Result != w.result:
		differs(ofAccounts, "a command's result differs from the chat model", m.resultDifference(got.Result, w.result))
	case !sameItems(got.Closed, w.closedDevices) || !sameItems(got.Lapsed, w.expiredLeases) ||
		!sameItems(got.Endings, w.feedEndings):
		differs(ofAccounts, "the devices, leases or feeds that an entry closed differ from the chat model",
			textDifference(m.describeEndings(got.Closed, got.Lapsed, got.Endings),
				m.describeEndings(w.closedDevices, w.expiredLeases, w.feedEndings)))
	case !slices.Equal(got.Events, w.events):
		m.compareEvents(got.Events)
	}
}

func (m *Model) resultDifference(got, want chat.Result) *difference {
	return knownDifference(got, want, m.resultText(got), m.resultText(want))
}

func sameItems[T comparable](a, b []T) bool {
	return len(a) == len(b) && !slices.ContainsFunc(b, func(item T) bool { return !slices.Contains(a, item) })
}

// compareEvents compares each feed separately, because the order of events across feeds is unspecified.
func (m *Model) compareEvents(got []chat.Event) {
	for _, e := range slices.Concat(m.expected.events, got) {
		ofOthers := func(other chat.Event) bool { return other.Account != e.Account }
		is := slices.DeleteFunc(slices.Clone(got), ofOthers)
		want := slices.DeleteFunc(slices.Clone(m.expected.events), ofOthers)
		if !slices.Equal(is, want) {
			m.mismatch(cmp.Or(m.expected.checker, ofFeed),
				"the events that an entry added to a feed differ from the chat model",
				knownDifference(is, want, m.eventsText(is), m.eventsText(want)),
				"entry", m.entryText(m.stamp.Index),
				"feed", m.feedText(e.Account))
			return
		}
	}
}

// versioned is a value with its full history, indexed by log position.
type versioned[T comparable] []version[T]

type version[T comparable] struct {
	since uint64
	value T
}

// at returns the value after the log has been applied up to pos, or the zero value if it had not been set by then.
func (p versioned[T]) at(pos uint64) (value T) {
	for i := len(p) - 1; i >= 0; i-- {
		if p[i].since <= pos {
			return p[i].value
		}
	}
	return value
}

func (p versioned[T]) now() T { return p.at(Now) }

func (p *versioned[T]) set(pos uint64, value T) {
	if p.now() != value {
		*p = append(*p, version[T]{pos, value})
	}
}

// changed returns the log position of the last change.
func (p versioned[T]) changed() uint64 {
	if len(p) == 0 {
		return 0
	}
	return p[len(p)-1].since
}

// logRange is the range of log positions [since, until) in which something exists.
type logRange struct {
	since uint64
	until uint64 // 0 while it still exists
}

func (s logRange) has(pos uint64) bool { return s.since <= pos && (s.until == 0 || pos < s.until) }

func firstMatch[T any](list []*T, fits func(*T) bool) *T {
	if i := slices.IndexFunc(list, fits); i >= 0 {
		return list[i]
	}
	return nil
}

func filter[T any](list []*T, fits func(*T) bool) (kept []*T) {
	for _, item := range list {
		if fits(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

func count[T any](list []T, fits func(T) bool) (n int) {
	for _, item := range list {
		if fits(item) {
			n++
		}
	}
	return n
}
