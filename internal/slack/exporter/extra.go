package exporter

// This file defines the values of the "parley" key, which extends a record with data that Slack's format can't express.
// Other readers ignore the key, and Parley's importer prefers it to the standard fields. Exports are kept for years, so
// fields may be added but never changed or removed. Readers must validate them like any other input.

// UserExtra extends each record of users.json.
type UserExtra struct {
	// Name is the exact account name. The record's own name field is lower-cased and made unique within the export.
	Name string `json:"name"`
	Kind Kind   `json:"kind"`
	// Suspended accounts also have "deleted": true, which is Slack's term for deactivated.
	Suspended bool `json:"suspended,omitempty"`
}

// Kind is the type of an account.
type Kind string

// The kinds of accounts.
const (
	Member  Kind = "member"
	Guest   Kind = "guest"
	Bot     Kind = "bot"
	Deleted Kind = "deleted"
	Label   Kind = "label"  // a webhook's author name, or a bot imported without an account
	System  Kind = "system" // the pseudo-author of operator and cluster actions
)

// RoomExtra extends each record of channels.json and groups.json.
type RoomExtra struct {
	// Name is the exact room name, including the #. The record's own name field is the folder name, which is unique and
	// safe on any file system.
	Name   string   `json:"name"`
	Topic  string   `json:"topic,omitempty"` // original text, not converted to mrkdwn
	Owners []string `json:"owners,omitempty"`

	// SharedHistory means that all members of this private room can read its whole history. Otherwise, FirstReadable
	// says what they can read. An importer gives the history to an owner who isn't listed, but to no other member.
	SharedHistory bool           `json:"shared_history,omitempty"`
	FirstReadable []MemberAccess `json:"first_readable,omitempty"`
}

// MemberAccess is a member of a private room who can read the messages from TS on.
type MemberAccess struct {
	User string `json:"user"`
	TS   string `json:"ts"` // later than all messages if the member can read none of them
}

// MessageExtra extends a message record. It is omitted when empty.
type MessageExtra struct {
	// Text is the original text, without the lines that name attachments. It overrides the record's text and
	// attachments fields, and is empty if converting those fields reproduces it.
	Text string `json:"text,omitempty"`
	// Date is the real date in Unix milliseconds, if ts had to be adjusted to preserve the order.
	Date int64 `json:"date,omitempty"`
	// Notice means that the text describes an action by the author, such as "archived the room".
	Notice bool `json:"notice,omitempty"`
	// Deleted means that the record is only a placeholder for a deleted message.
	Deleted bool   `json:"deleted,omitempty"`
	Quote   string `json:"quote,omitempty"` // ts of the quoted message
}

// ReactionExtra holds the exact emoji of a reaction whose Slack name would convert back to different characters.
type ReactionExtra struct {
	Emoji string `json:"emoji"`
}
