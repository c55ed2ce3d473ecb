package chat

import (
	"fmt"
	"slices"

	"parley/core/chat/internal/codec"
)

// Command is a request from a client, an operator or the leader. The set of commands is closed. EncodeCommand and
// DecodeCommand convert a command to and from its canonical encoding, and InfoOf describes it.
//
// Each command is defined in its feature's file. Input logs store the type names, so they must never change.
type Command interface {
	info() Info
	// fields passes each field to v in the order of the encoding, and returns the command. It encodes the bytes that
	// follow the kind, or decodes them when it is called on the zero value.
	fields(v *codec.Visitor) Command
	// apply executes the command. It is called only for a sender that Info.From allows.
	apply(s *State, x execution)
}

// commands contains the zero value of each command type.
var commands = []Command{
	Signup{}, Login{}, Logout{}, Passwd{}, DeleteAccount{},
	Send{}, Void{}, Block{}, Unblock{},
	ChangeRoom{}, Edit{}, Unsend{}, MarkRead{},
	CreateInvite{}, SetRole{}, Suspend{}, Resume{}, ResetPassword{}, Set{}, SetPassword{}, DeleteUser{},
	CleanRooms{}, LeaveRooms{}, RevokeInvite{}, Offboard{}, TakeHook{}, SetHookOption{},
	ResumeProgram{},
	Warn{}, ReleaseName{},
	ChangeUserGroup{},
	React{}, Pin{}, Follow{}, MarkThread{}, SetProfile{}, ConfigureRoom{}, SetRoomOption{}, SetChoice{},
	ChangeSidebar{},
	EndDevices{}, CreateReset{}, UseReset{}, ManageRoom{},
	SignIn{}, Prove{}, LinkProvider{}, Unlink{}, ApproveDevice{}, CreateSinglePassword{},
	AddFactor{}, RemoveFactor{}, ResetFactors{},
	SetProvider{}, MoveProvider{}, CreateRescue{}, EndProviderSession{}, SetClaimAddress{},
	Refreshed{}, RefreshFailed{},
	DropFile{}, SetPhoto{}, LoseFiles{}, SetBucket{}, ReserveFile{}, StoreFiles{}, ExpireFiles{},
	AddEmoji{}, RemoveEmoji{},
	SetNotify{}, SetNotifyLevel{}, AskPushKey{}, Subscribe{}, Unsubscribe{}, SetPushKey{}, Notified{},
	SetMailRelay{}, SetEmail{}, ConfirmEmail{}, RemoveEmail{}, SetEmailNotify{}, StopMail{}, RequestReset{},
	MailInvite{}, ResendInvite{}, AnswerEmailOffer{}, Mailed{}, NoteMailFailures{}, ResumeMail{},
	SetDomain{}, BeginOrder{}, UpdateOrder{}, RenewCertificates{}, ConfirmRestore{}, AmendRestore{},
	RestrictRestore{},
	RemoveMessage{}, ReportMessage{}, DismissReport{}, DeleteRoom{}, EraseUser{}, SetRetention{}, ExpireMessages{},
	DeleteErased{}, BlankErased{},
	IndexThreads{},
	AgeImports{}, ExpireImported{},
	CreateHook{}, RevokeHook{}, CreateBot{}, SetBotToken{}, Post{}, SetBotOption{}, NoteRefusal{}, NoteDelivery{},
	NoteSkipped{}, Interact{}, HandleInteraction{}, ExpireInteractions{}, SetSlashCommand{},
	MarkPrivate{}, Respond{}, RespondPublicly{}, ChangeForm{},
	RecordImport{}, ImportAccount{}, BeginImport{}, ImportMessage{}, FinishImport{}, RecordExport{},
	UpdateImport{}, NoteImport{}, AdjustImport{}, RematchImport{}, FinishRestore{}, FinishLimitedImport{},
	Schedule{}, ChangeScheduled{}, ManageScheduled{}, HoldScheduled{}, Fire{}, TellWriter{},
	ManageReminder{}, Rewind{},
	Heard{}, Expire{}, CloseIdle{}, Raise{}, ByOperator{},
}

// Commands returns the zero value of each type of command.
func Commands() []Command { return slices.Clone(commands) }

// byKind maps the first byte of an encoded command to the zero value of its type.
var byKind = func() (list [256]Command) {
	for _, c := range commands {
		kind := c.info().Kind
		if other := list[kind]; other != nil {
			panic(fmt.Sprintf("chat: %T and %T both have the kind %d", other, c, kind))
		}
		list[kind] = c
	}
	return list
}()

// Info describes a command to the other layers, which call InfoOf instead of switching on types. Every command must set
// the first five fields, whose zero values are invalid.
type Info struct {
	Kind byte   // first byte of the encoding. Kinds 64 to 127 are leader commands. Kinds are never reused
	Name string // one lower-case word, for logs
	// Level is the lowest feature level whose log entries may contain the command. A new command or field requires the
	// level that introduced it.
	Level uint8
	From  Senders
	Rate  RateLimitKind

	// Bytes is the total size of the strings that may be longer than a name. It counts towards the server's memory
	// limit while the command is pending.
	Bytes int
	// In is the conversation that the command targets. In a room, the rate limiter charges the command once per member,
	// unless Quiet is set. From feature level Teams on, a ChangeRoom in a private room is charged even then, because it
	// may post a notice.
	In    Where
	Quiet bool
	// If NeedsMessage is set, the leader reads message Seq of In and passes it to Apply as Evidence.Message.
	Seq          uint64
	NeedsMessage bool
	// Account is an account name whose canonical spelling the response should include.
	Account string

	ChecksPassword bool // the leader verifies the caller's password first
	SetsPassword   bool // the leader hashes a new password first
	// FirstContact means that the command can be a new device's first command. Token is then that device's token, and
	// comes last in the encoding.
	FirstContact bool
	Token        Token
	WhenFenced   bool // allowed even after another device has taken over the account

	// WhenDiskIsShort allows the command while disk space is low, because it frees space or is small and urgent.
	WhenDiskIsShort bool
	Background      bool // sent automatically, so it must not cause the cluster to raise its feature level

	// If NeedsActivity is set, the leader also reads the reactions, pin and thread summary of message Seq, which the
	// command may change. See activity.go.
	NeedsActivity bool

	Ways AuthMethods // authentication methods accepted in addition to or instead of a password
}

// InfoOf describes a command. It returns the zero value for nil.
func InfoOf(cmd Command) Info {
	if cmd == nil {
		return Info{}
	}
	return cmd.info()
}

// Senders is the set of parties that may submit a command.
type Senders uint8

// The senders of commands.
const (
	FromAccounts  Senders = 1 << iota // a device of any account
	FromAdmins                        // a device of an administrator
	FromOperators                     // an operator, through a ByOperator; see IsOperatorCommand
	FromLeader
	FromPosts // a bot, but only through a Post; see bot_command.go

	// FromClients covers the commands that clients send in a session, with a sequence number.
	FromClients = FromAccounts | FromAdmins
)

// Any reports whether the two sets have a sender in common.
func (s Senders) Any(of Senders) bool { return s&of != 0 }

// RateLimitKind identifies the per-account rate limit that applies to a command.
type RateLimitKind uint8

// The rate limits.
const (
	Unlimited RateLimitKind = iota + 1
	Writing                 // limited by Settings.SendPerSec, which all such commands share
	Marking                 // limited separately, at a multiple of Settings.SendPerSec
)

// execution is the context in which a command is applied. It is passed by value so that it stays off the heap.
type execution struct {
	at Stamp
	id DeviceID // ID of the calling device
	// device is the calling device. It is nil for a new device's first command, and for commands from operators and the
	// leader.
	device   *device
	evidence Evidence
	out      *Outcome
}

// caller returns the account of the calling device.
func (x execution) caller() *account { return x.device.owner }

// Void is a no-op command that only uses up its sequence number in the client's session.
type Void struct{}

func (Void) info() Info {
	return Info{Kind: 7, Name: "void", Level: FirstLevel, From: FromAccounts, Rate: Unlimited, WhenDiskIsShort: true}
}
func (c Void) fields(*codec.Visitor) Command { return c }

func (Void) apply(*State, execution) {}
