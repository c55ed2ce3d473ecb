package chat

import "parley/core/row"

// Outcome is all that one entry did; the caller owns it and resets it between entries.
type Outcome struct {
	Result  Result
	Effects []row.Effect // cold rows: messages, feeds. Hot rows come from State.Flush
	Events  []Event      // new feed events, in order
	Message *Message     // the message that was said, if one was
	Endings []Ending     // feeds that end with this entry
	Opened  bool         // first contact succeeded: the calling device is open from here on
	Lapsed  []DeviceID   // devices whose lease this entry ended because it had run out
	Closed  []DeviceID   // devices closed by this entry, the caller's own included
	Name    string       // DeleteAccount: the name that has become free. Logout: whose device it was. Others: for Audit
	Edited  *Message     // Edit, Unsend: the message as it is now
	Reader  UID          // MarkRead: whose mark it was

	Activity *StoredActivity // that has changed, as it is now
	Actor    UID             // who has changed it
	Unseen   bool            // it was a Follow or a MarkThread, which is pushed to nobody else

	Files []FileRow // whose rows were made, changed or removed

	// NotifyChanged lists the accounts whose notification settings, subscriptions, choices, private items or shown roles have
	// changed.
	NotifyChanged  []UID
	WebPushChanged bool // the cluster's Web Push settings have changed

	ErasedChanged    bool // Erasure.Erasures, a retention or Settings.UnsendAlways has changed
	RetentionChanged bool
	Swept            bool // it was a step of a sweep, whose rows are to be written without waiting for others

	// Joined lists the accounts that get the conversation's new summary without an event. An import has brought or
	// changed the conversation, or a guest has come or gone.
	Joined []UID

	Mentions          *StoredMentions // whom Message or Edited mentions; nil: its readers are not told
	UserGroupsChanged bool            // a user group was made, changed or deleted

	MailQueued bool // an email is ready to be sent

	// Stopped lists what has stopped or resumed because someone's access has changed. Overdue lists the webhooks that
	// were paused before the command ran, because unconfirmed-max has passed.
	Stopped, Overdue []Stop

	said Message // what Message or Edited points at
}

// Reset empties o and keeps its capacity.
func (o *Outcome) Reset() {
	*o = Outcome{Effects: o.Effects[:0], Events: o.Events[:0], Endings: o.Endings[:0], Closed: o.Closed[:0], Lapsed: o.Lapsed[:0]}
}

// Settings are replicated: changed by Set, equal on every replica, and kept as rows.
type Settings struct {
	OpenAuth           bool // anyone may be anyone: no passwords
	MultiLogin         bool // policy multi; false is exclusive
	ClosedRegistration bool

	MaxBody      int // bytes
	MaxDevices   int // per account
	MaxQueue     int // undelivered events per account
	MaxOpen      int // open commands per device
	PageAccounts int // largest page of a list
	PageMessages int // largest page of a history
	SendPerSec   int // per account, at the leader's door; 0: unlimited
	SendBurst    int
	LeaseNs      int64 // cluster time

	InviteOnly bool `json:",omitempty"` // a signup needs an invite

	// A server's own configuration wins over these.
	MinPassword    int `json:",omitempty"` // characters that a new password has at least
	BackupEverySec int `json:",omitempty"` // between the backups of each server; 0: they make none
	BackupKeep     int `json:",omitempty"` // backups that each server keeps; 0: DefaultBackupKeep

	// Bytes of files. See LargestFile for the first; a quota of 0 is none.
	MaxFile          int64 `json:",omitempty"`
	FileQuota        int64 `json:",omitempty"` // of one account
	ClusterFileQuota int64 `json:",omitempty"`

	UnsendAlways bool `json:",omitempty"` // authors can take a message back at any age
	EditAlways   bool `json:",omitempty"` // and edit it

	HideNames       bool  `json:",omitempty"` // a login with an unknown name is refused like one with a wrong password
	GuestDailyFiles int64 `json:",omitempty"` // bytes that a guest uploads in a day; 0: no limit

	RequireProvider bool `json:",omitempty"` // members and administrators sign in only through the provider
	SessionIdleSec  int  `json:",omitempty"` // a person's device ends when it was unused for so long; 0: after 90 days
	SessionMaxSec   int  `json:",omitempty"` // it ends so long after its sign-in; 0: only company sign-in has a limit
	RequireFactor   bool `json:",omitempty"` // a password alone lets no person in

	UnconfirmedMaxSec int `json:",omitempty"` // how long a company sign-in lasts while its renewals fail; 0: three days

	AdminsAddEmoji bool `json:",omitempty"` // only administrators add custom emoji

	ContinuousBackup bool `json:",omitempty"` // servers also back up every log entry

	LinkPreviews bool `json:",omitempty"` // servers fetch previews of the links that members write
}

// DefaultSettings are those of a new cluster.
func DefaultSettings() Settings {
	return Settings{
		MaxBody: 16 << 10, MaxDevices: 16, MaxQueue: 10_000, MaxOpen: 64,
		PageAccounts: 1000, PageMessages: 500, SendPerSec: 5, SendBurst: 20, LeaseNs: 30e9,
	}
}

// Identity is what Whoami tells.
type Identity struct {
	UID    UID
	Name   string
	Epoch  uint64
	Label  string
	Cursor uint64 // this device's
	Queued uint64 // events above it
	Admin  bool
	Guest  bool
	Bot    bool

	Linked     bool // it signs in through the provider
	MustLink   bool // it is not linked, and company sign-in is required of it
	NoPassword bool
	MustEnrol  bool // it has no second factor, and one is required of it
}

// Attachment is what a feed needs to know of the device that wants it.
type Attachment struct {
	UID    UID
	Epoch  uint64 // of the device
	Cursor uint64 // where this device continues
	Length uint64 // number of the account's last event
	Floor  uint64 // events up to here are no longer kept
}
