package chat

// UID is an account for ever: the log index of the entry that made it. Names may be used again,
// uids are not.
type UID uint64

// DeviceID is drawn at random by the client that owns it.
type DeviceID [16]byte

// ConversationID is the log index of the entry that opened the conversation.
type ConversationID uint64

// Token is the SHA-256 of a device's secret; the secret itself never enters a machine.
type Token [32]byte

// Chain is the hash chain over a conversation up to a message: see Next. Equal chains mean equal
// conversations up to there.
type Chain [16]byte

// Stamp says where and when an entry stands. Time is cluster time in nanoseconds: whatever depends
// on time depends on it. Date is the leader's wall clock in Unix milliseconds: people see it,
// nothing compares it.
type Stamp struct {
	Index uint64
	Time  int64
	Date  int64
	Level uint8 // the feature level by whose rules the entry is applied; 0 counts as 1
}

// Evidence is what Apply can neither compute nor look up, gathered by the leader before the log.
type Evidence struct {
	// Hash is the encoded, salted password hash that Signup, Passwd and ResetPassword install.
	Hash string
	// Version is the credential version against which the caller's password was checked
	// (Login, DeleteAccount, Passwd). If it has changed since, the answer is E_RETRY.
	Version uint64
	// Invite is the hash of the code that came with a Signup, if one did.
	Invite InviteHash
	// Message is the one that a command with Info.NeedsMessage names, without Body and Edited: the rest never changes. nil: there was none.
	Message *Message
	// Own is what the leader counted for a MarkRead, from level Teams on.
	Own OwnCount
	// Activity is StoredActivity.Bytes of Message, for a command with Info.NeedsActivity. Empty: it has none.
	Activity string
	// Named is the names that Message mentions, for a reply in its thread: see NamedIn.
	Named string
	// Unsent says that Message had lost its text when the leader read it, from level Teams on.
	Unsent bool
	// Proof is nil unless the call came with more than a password, or without one. From level Upkeep on.
	Proof *Proof
	// UnknownZone says that the leader does not know the command's time zone: see ZoneOf. From level 10 on.
	UnknownZone bool
	// UserGroups encodes the user groups that Message mentions, for an edit and for a reply in its thread: see StoredMentions.
	UserGroups string
	// Text is derived from the current text of Message: see Reports.TextEvidence. For a click, it is the clicked button
	// instead: see FetchedBlocks.EncodeClickedButton.
	Text string
}

// Code is why a command or a read was refused; empty means it was not.
type Code string

// The refusals of chat. Packages session and replica have further ones. docs/reference/errors.md is generated from their comments.
const (
	OK Code = ""
	// RegistrationClosed means that the cluster takes no new accounts and makes no invites, because the setting `registration` is
	// `closed`.
	// Rejected: ask an administrator to change the setting.
	RegistrationClosed Code = "E_REGISTRATION_CLOSED"
	// DeviceInUse means that the device is logged in to an account already, and cannot sign up or log in to another.
	// Rejected: log out first, or use another device. In the terminal, another `--profile` is another device.
	DeviceInUse Code = "E_DEVICE_IN_USE"
	// BadName means that a name is not valid, or is reserved. An account's name has 1 to 32 ASCII letters, digits, dots, hyphens or
	// underscores, and begins with a letter or digit. Rooms may also use other scripts.
	// Rejected: choose another name.
	BadName Code = "E_BAD_NAME"
	// NameTaken means that another account, user group or room has that name. If `Result.Label` is `deleted-name`, the
	// name belonged to a deleted account and is reserved.
	// Rejected: choose another name. If it is your account, log in instead. An administrator frees a reserved name with
	// `parley user release NAME`.
	NameTaken Code = "E_NAME_TAKEN"
	// NoSuchUser means that no account has that name, or the caller is a guest who may not see it.
	// Rejected: check the name; `parley list` shows the names.
	NoSuchUser Code = "E_NO_SUCH_USER"
	// Retry means that something changed between the leader's check and the command's turn in the log. For example, a password was
	// changed, or a message had only just been written.
	// Rejected: give the command again, as a new command.
	Retry Code = "E_RETRY"
	// LoggedInElsewhere means that another device is using the account, and the setting `login-policy` is `exclusive`. `Result.Label`
	// names that device.
	// Rejected: log out there, or end that login with `parley login NAME --takeover`.
	LoggedInElsewhere Code = "E_LOGGED_IN_ELSEWHERE"
	// TooManyDevices means that the account has as many devices as the setting `max-devices` allows.
	// Rejected: `parley login NAME --takeover` ends the one that was idle longest, and `parley device end ID` on any of them another.
	TooManyDevices Code = "E_TOO_MANY_DEVICES"
	// Fenced means that another device has taken the account over, so this one may only log in or out.
	// Rejected: take the account back with `parley login NAME --takeover`, then give the command again.
	Fenced Code = "E_FENCED"
	// Recreated means that the account that was meant is deleted, and somebody else has taken its name.
	// Rejected: make sure that you mean the present owner of the name before you send again.
	Recreated Code = "E_RECREATED"
	// NotMember means that the caller, or the person whom the command names, is not a member of the conversation.
	// Rejected: join the room, or ask a member for an invitation.
	NotMember Code = "E_NOT_MEMBER"
	// Empty means that a message or a file is empty.
	// Rejected: give some content.
	Empty Code = "E_EMPTY"
	// BadText means that a text is not valid UTF-8, or contains a NUL. A text of one line, such as a display name, also takes no control
	// characters.
	// Rejected: remove those characters, or send the data as a file.
	BadText Code = "E_BAD_TEXT"
	// TooLarge means that a message exceeds `max-body`, a file exceeds `max-file`, or another text exceeds its fixed limit. For files
	// and profiles, `Result.Label` names the limit.
	// Rejected: shorten or split it, or have the limit raised.
	TooLarge Code = "E_TOO_LARGE"
	// QueueFull means that too many messages wait for the recipient. The setting `max-queue` is the length of the queue, and one sender
	// may fill a part of it.
	// Rejected: send again when the recipient has fetched some, or have the limit raised.
	QueueFull Code = "E_QUEUE_FULL"
	// Blocked means that the caller has blocked the recipient, whose answer could not arrive.
	// Rejected: end the block with `parley unblock NAME`.
	Blocked Code = "E_BLOCKED"
	// NoSuchMessage means that the conversation has no message with that number that the caller may see. Retention may have erased it.
	// Rejected: `parley history CONV` shows the numbers.
	NoSuchMessage Code = "E_NO_SUCH_MESSAGE"
	// Yourself means that the command cannot be aimed at the caller's own account, device or message. For example, administrators cannot
	// suspend themselves.
	// Rejected: check the name, or ask another administrator.
	Yourself Code = "E_YOURSELF"
	// NotBlocked means that the account that was to be unblocked is not blocked.
	// Rejected: `parley block` lists the blocked accounts.
	NotBlocked Code = "E_NOT_BLOCKED"
	// TooManyBlocked means that the caller blocks as many accounts as the setting `max-blocked` allows.
	// Rejected: unblock one, or have the limit raised.
	TooManyBlocked Code = "E_TOO_MANY_BLOCKED"
	// InviteNeeded means that somebody tried to sign up without an invite, and either the setting `registration` is `invite`, or the
	// request came over a network and nobody has chosen `registration open`.
	// Rejected: ask an administrator for an invite, and use it with `parley join` or in a browser.
	InviteNeeded Code = "E_INVITE_NEEDED"
	// NoSuchInvite means that the invite is unknown, has expired, is used up or was revoked.
	// Rejected: ask an administrator for a new one.
	NoSuchInvite Code = "E_NO_SUCH_INVITE"
	// BadInvite means that the number of uses or rooms, the lifetime or the code of a new invite is not valid.
	// Rejected: ask for 1 to 10,000 uses, at most 20 rooms, and at most 365 days.
	BadInvite Code = "E_BAD_INVITE"
	// TooManyInvites means that the cluster has 1,000 open invites.
	// Rejected: end one with `parley invite revoke ID`; `parley invite list` shows them.
	TooManyInvites Code = "E_TOO_MANY_INVITES"
	// NotAdmin means that only administrators may do this.
	// Rejected: ask one. An operator makes the first with `parleyd user role NAME admin`.
	NotAdmin Code = "E_NOT_ADMIN"
	// Suspended means that the account is suspended, so it cannot log in or get a reset link.
	// What it has scheduled is not sent.
	// Rejected: ask an administrator to run `parley user resume NAME`.
	Suspended Code = "E_SUSPENDED"
)

// Result is the answer to a command; which fields count depends on it. Its bytes are what the
// session table records and gives again.
type Result struct {
	Code Code

	UID       UID   // Signup, Login; other commands with a Name: that account's
	Recreated int64 // date at which an earlier account of this name was deleted; 0: none. Signup,
	// E_RECREATED, and the first Send to such an account. Recorded also with the first one from it: see State.Warning
	Epoch  uint64 // Login
	Cursor uint64 // Login: the account cursor
	Queued uint64 // Login: events above it

	// After a Send to a person or a group, Label names the recipients who are suspended, with commas between them.
	Label string // a refusal by a limit: its name and value, "max-rooms=1000". E_LOGGED_IN_ELSEWHERE: the device in use …
	Since int64  // … and the date of its login

	Conversation ConversationID // Send
	Members      [2]UID         // Send: sorted; equal when sent to oneself
	Seq          uint64         // Send
	Date         int64          // Send
	Chain        Chain          // Send
	Sent         bool           // Send: the recipient held a lease; else it is queued. Both are stored

	Discarded uint64 // DeleteAccount

	// After a Send or an Edit that mentions user groups, these are their members who are not in the conversation, or are suspended.
	// A guest is told only of those whom she sees.
	Unreached      string // the first 20 names, with commas between them
	UnreachedCount uint64
}

// EventKind says what a feed event tells.
type EventKind uint8

const (
	MessageEvent       EventKind = iota + 1 // the message (Conversation, Seq)
	UndeliverableEvent                      // messages From…To of Conversation were discarded with their recipient
	CatchUpEvent                            // messages From…To of Conversation were deferred while the queue was full
)

// Level is the feature level that brought events of this kind. It is 0 for a kind that this version does not know.
func (k EventKind) Level() uint8 {
	switch {
	case MessageEvent <= k && k <= CatchUpEvent:
		return FirstLevel
	case EditEvent <= k && k <= MemberEvent:
		return Rooms
	case k == ErasedEvent:
		return Teams
	case InteractionEvent <= k && k <= ReactionRemovedEvent:
		return Level13
	}
	return 0
}

// Event is one place in an account's feed, as it is stored: it points at messages, it does not
// repeat them.
type Event struct {
	Account      UID
	N            uint64 // 1, 2, 3, … per account
	Kind         EventKind
	Index        uint64 // of the entry that made it; a message event's message stands there too
	Conversation ConversationID
	From, To     uint64 // sequence numbers; equal for a message

	Said uint64 // EditEvent: the position of the message

	// These are only in the feeds of bots.
	Actor      UID    // reaction events: who reacted
	Emoji      string // reaction events; empty in a push if Actor has been erased since
	NewMention bool   // EditEvent: the edit has added a mention of the bot
	Date       int64  // reaction events, and an EditEvent from feature level 13
}

// Message is one message as it is stored.
type Message struct {
	Index        uint64
	Conversation ConversationID
	Seq          uint64
	Author       UID
	Time         int64
	Date         int64
	Body         string
	ReplyTo      uint64
	Chain        Chain

	Notice bool   // the room's own words about what Author did: "archived the room"
	Edited uint64 // position of its last Edit, or of its Unsend; 0: it is as it was said. Chain covers the first text

	Placement Placement
	Activity  *Activity // in histories, searches and lists, but not in feeds. nil: there is none

	Files *Attachments // as they are now; nil: there are none. See Text

	// A message without a text was taken back by its author, unless one of these is set.
	RemovedBy    string // the name of who gave a RemoveMessage
	AuthorErased bool

	Program bool // its author is a bot, a hook, or an imported integration

	// These are for the account that reads the message. See MentionsReader.
	Mention     Mention
	MentionedAs string // the user groups in the text through which it is Mentioned: in lower case, with commas between them

	Blocks EncodedBlocks // the buttons of a bot's message, as they are now
}

// Unsent says that the message has lost its text: it was taken back or removed, or its author was erased.
func (m *Message) Unsent() bool { return m.Body == "" }

// Ending is a feed that ends with this entry.
type Ending struct {
	Device DeviceID
	Reason EndReason
	By     string // TakenOver: the label of the device that took over. DeviceClosed: who did it, "an operator"; may be empty
}

// EndReason says why a feed ended.
type EndReason uint8

const (
	LoggedOut EndReason = iota + 1
	TakenOver
	AccountDeleted
	DeviceClosed
	BotPaused // the device stays signed in, and can attach again once its bot is resumed
)
