package slackexport

// A record may have the key "parley", for what Slack's format cannot say. Other readers ignore it, and the importer
// prefers it. These types are its values. Exports are kept for years, so they only gain fields. A reader must check
// them as any other input.

// UserExtra is in each record of users.json.
type UserExtra struct {
	// the record's own name is unique in the export and in lower case; this one is the account's
	Name      string `json:"name"`
	Kind      Kind   `json:"kind"`
	Suspended bool   `json:"suspended,omitempty"` // others read "deleted": true, which is Slack's word for deactivated
}

// Kind says what an account is.
type Kind string

// The kinds of accounts.
const (
	Member  Kind = "member"
	Guest   Kind = "guest"
	Bot     Kind = "bot"
	Deleted Kind = "deleted"
	Label   Kind = "label"  // the author of a webhook's messages, or a program that was imported without an account
	System  Kind = "system" // no account: the author of what operators and the cluster did
)

// RoomExtra is in each record of channels.json and groups.json.
type RoomExtra struct {
	// with its #. The record's own name is that of its folder, which is unique and safe on any disk
	Name   string   `json:"name"`
	Topic  string   `json:"topic,omitempty"` // as it was typed
	Owners []string `json:"owners,omitempty"`
}

// MessageExtra is in a message that needs it.
type MessageExtra struct {
	// Text is the text as it was typed, without the lines that name files. It replaces the record's text and
	// attachments. It is empty if converting those gives the same.
	Text    string `json:"text,omitempty"`
	Date    int64  `json:"date,omitempty"`    // in Unix milliseconds, if ts had to differ from it to keep the order
	Notice  bool   `json:"notice,omitempty"`  // the text says what the author did: "archived the room"
	Deleted bool   `json:"deleted,omitempty"` // the message has lost its text; the record only keeps its place
	Quote   string `json:"quote,omitempty"`   // the ts of the earlier message that this one quotes
}

// ReactionExtra is in a reaction whose name would give other characters.
type ReactionExtra struct {
	Emoji string `json:"emoji"`
}
