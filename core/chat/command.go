package chat

import (
	"fmt"
	"slices"
)

// Command is what a client, an operator or the leader itself asks of the chat; the set is closed.
// EncodeCommand and DecodeCommand give it canonical bytes, and InfoOf describes it.
//
// A command and these methods stand in the file of its feature. Input logs store the names of the types,
// so those never change.
type Command interface {
	info() Info
	// appendTo appends the bytes that follow the kind, and decode reads them. See encode.go for the forms of values.
	appendTo(b []byte) []byte
	decode(r *reader) Command
	// apply changes the state. It is called only for a sender that Info.From allows.
	apply(s *State, x execution)
}

// commands has one value of each type of command.
var commands = []Command{
	Signup{}, Login{}, Logout{}, Passwd{}, DeleteAccount{},
	Send{}, Void{}, Block{}, Unblock{},
	ChangeRoom{}, Edit{}, Unsend{}, MarkRead{},
	CreateInvite{}, SetRole{}, Suspend{}, Resume{}, ResetPassword{}, Set{}, SetPassword{}, DeleteUser{},
	CleanRooms{}, LeaveRooms{}, RevokeInvite{}, Offboard{}, TakeHook{}, SetHookOption{},
	Warn{},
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
	MailInvite{}, Mailed{},
	SetDomain{}, BeginOrder{}, UpdateOrder{}, RenewCertificates{}, ConfirmRestore{},
	RemoveMessage{}, ReportMessage{}, DismissReport{}, DeleteRoom{}, EraseUser{}, SetRetention{}, ExpireMessages{},
	DeleteErased{}, BlankErased{},
	IndexThreads{},
	AgeImports{}, ExpireImported{},
	CreateHook{}, RevokeHook{}, CreateBot{}, SetBotToken{}, Post{}, SetBotOption{}, NoteRefusal{}, NoteDelivery{},
	RecordImport{}, ImportAccount{}, BeginImport{}, ImportMessage{}, FinishImport{}, RecordExport{},
	UpdateImport{}, NoteImport{}, AdjustImport{}, RematchImport{}, FinishRestore{},
	Schedule{}, ChangeScheduled{}, ManageScheduled{}, HoldScheduled{}, Fire{}, TellWriter{},
	ManageReminder{}, Rewind{},
	Heard{}, Expire{}, CloseIdle{}, Raise{}, ByOperator{},
}

// Commands gives the zero value of each type of command.
func Commands() []Command { return slices.Clone(commands) }

// byKind finds the type of a command by its first byte.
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

// Info is what other layers need to know of a command. They ask InfoOf instead of listing types.
// Every command sets the first five fields: their zero values are invalid.
type Info struct {
	Kind byte   // the first of its bytes. Kinds 64 to 127 are the leader's own. None is ever used again
	Name string // one word in lower case, for logs
	// no entry of a lower feature level may hold it. A new command, or a new field, has the level that brought it
	Level uint8
	From  Senders
	Rate  Rate

	// Bytes counts the texts that may be longer than a name. They count against the server's memory while
	// the command waits.
	Bytes int
	// In is the conversation that the command names. In a room it costs an event for each member, unless it is Quiet.
	In    Where
	Quiet bool
	// With NeedsMessage the leader reads message Seq of In, and gives it to Apply as Evidence.Message.
	Seq          uint64
	NeedsMessage bool
	// Account is a name whose true spelling the reply is to tell.
	Account string

	ChecksPassword bool // the leader verifies the caller's password first
	SetsPassword   bool // the leader hashes a new one first
	// FirstContact says that a new device may begin with the command. Token is then that device's, and
	// the last of the bytes.
	FirstContact bool
	Token        Token
	WhenFenced   bool // a device may give it after another one has taken over

	// it passes while the disk is short of space, because it frees space, or needs little and cannot wait
	WhenDiskIsShort bool
	Background      bool // programs give it without being asked, so it never raises the feature level

	// With NeedsActivity the leader also reads the activity of message Seq, which the command may change:
	// see activity.go.
	NeedsActivity bool

	Ways Ways // the proofs that it takes beside a password, or in its place
}

// InfoOf describes a command. The Info of nil is zero.
func InfoOf(cmd Command) Info {
	if cmd == nil {
		return Info{}
	}
	return cmd.info()
}

// Senders is a set of those who may give a command.
type Senders uint8

// Who gives commands.
const (
	FromAccounts  Senders = 1 << iota // a device of any account
	FromAdmins                        // a device of an administrator
	FromOperators                     // inside a ByOperator: see OperatorMay
	FromLeader

	// FromClients are those whose commands come over the wire, under a number.
	FromClients = FromAccounts | FromAdmins
)

// Any says whether the two sets have a sender in common.
func (s Senders) Any(of Senders) bool { return s&of != 0 }

// Rate names the limit on how often one account may give a command.
type Rate uint8

// The rates.
const (
	Unlimited Rate = iota + 1
	Writing        // Settings.SendPerSec, which all such commands share
	Marking        // a multiple of that, counted apart
)

// execution is what a command is applied with. It is passed by value, so that it stays off the heap.
type execution struct {
	at       Stamp
	id       DeviceID // of the calling device
	device   *device  // nil at a first contact, and for operators and the leader
	evidence Evidence
	out      *Outcome
}

// caller is the account of the calling device.
func (x execution) caller() *account { return x.device.owner }

// Void does nothing; its number is burnt.
type Void struct{}

func (Void) info() Info {
	return Info{Kind: 7, Name: "void", Level: FirstLevel, From: FromAccounts, Rate: Unlimited, WhenDiskIsShort: true}
}
func (Void) appendTo(b []byte) []byte { return b }
func (Void) decode(*reader) Command   { return Void{} }
func (Void) apply(*State, execution)  {}
