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
}

// Code is why a command or a read was refused; empty means it was not.
type Code string

// The refusals that belong to chat. session has four more, replica those of the door.
const (
	OK                 Code = ""
	RegistrationClosed Code = "E_REGISTRATION_CLOSED"
	DeviceInUse        Code = "E_DEVICE_IN_USE"
	BadName            Code = "E_BAD_NAME"
	NameTaken          Code = "E_NAME_TAKEN"
	NoSuchUser         Code = "E_NO_SUCH_USER"
	Retry              Code = "E_RETRY"
	LoggedInElsewhere  Code = "E_LOGGED_IN_ELSEWHERE"
	TooManyDevices     Code = "E_TOO_MANY_DEVICES"
	Fenced             Code = "E_FENCED"
	Recreated          Code = "E_RECREATED"
	NotMember          Code = "E_NOT_MEMBER"
	Empty              Code = "E_EMPTY"
	BadText            Code = "E_BAD_TEXT"
	TooLarge           Code = "E_TOO_LARGE"
	QueueFull          Code = "E_QUEUE_FULL"
	Blocked            Code = "E_BLOCKED"         // by the sender: no answer would reach them
	NoSuchMessage      Code = "E_NO_SUCH_MESSAGE" // that is answered
	Yourself           Code = "E_YOURSELF"
	NotBlocked         Code = "E_NOT_BLOCKED"
	TooManyBlocked     Code = "E_TOO_MANY_BLOCKED"
	InviteNeeded       Code = "E_INVITE_NEEDED"
	NoSuchInvite       Code = "E_NO_SUCH_INVITE" // or not any more
	BadInvite          Code = "E_BAD_INVITE"     // CreateInvite: its uses, lifetime or hash
	TooManyInvites     Code = "E_TOO_MANY_INVITES"
	NotAdmin           Code = "E_NOT_ADMIN"
	Suspended          Code = "E_SUSPENDED"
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

	Label string // a refusal by a limit: its name and value, "max-rooms=1000". E_LOGGED_IN_ELSEWHERE: the device in use …
	Since int64  // … and the date of its login

	Conversation ConversationID // Send
	Members      [2]UID         // Send: sorted; equal when sent to oneself
	Seq          uint64         // Send
	Date         int64          // Send
	Chain        Chain          // Send
	Sent         bool           // Send: the recipient held a lease; else it is queued. Both are stored

	Discarded uint64 // DeleteAccount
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
)
