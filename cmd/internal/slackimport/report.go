package slackimport

import (
	"fmt"

	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
	"parley/realnet/slack"
)

// Report says what an import has done, or would do. It is the same after any number of interrupted runs, but for Already and
// Files.Earlier. Scripts read it as JSON, so it only gains fields.
type Report struct {
	// The balance counts the records of the day files. Invariant: Read = Imported + Skipped, and Reasons adds up to Skipped.
	Read     int            `json:"read"`
	Imported int            `json:"imported"`
	Skipped  int            `json:"skipped"`
	Reasons  map[Reason]int `json:"reasons"`
	Already  int            `json:"already"` // of Imported, those that an earlier run has brought

	Accounts      []Account      `json:"accounts"`
	Conversations []Conversation `json:"conversations"`
	Files         Files          `json:"files"`
	Adaptations   []Adaptation   `json:"adaptations"`
}

// Reason says why a record is skipped.
type Reason string

const (
	joined        Reason = "join"
	left          Reason = "leave"
	topicSet      Reason = "topic"
	archiveNotice Reason = "archive"
	pinNotice     Reason = "pin"
	changeNotice  Reason = "change"
	deleted       Reason = "deleted"
	duplicate     Reason = "duplicate"
	empty         Reason = "empty"
	noTS          Reason = "no_ts"
)

// Words completes a line that begins with a number of records.
func (r Reason) Words() string {
	return map[Reason]string{
		joined: "notices that somebody joined", left: "notices that somebody left", topicSet: "notices of a new topic or purpose",
		archiveNotice: "notices that a channel was archived or opened again",
		pinNotice:     "notices of pins", changeNotice: "notices that a message was changed or deleted", deleted: "deleted messages without replies",
		duplicate: "repeats of a message, with the same ts", empty: "without any text or file", noTS: "without a readable ts",
	}[r]
}

// Account is what a person or a program of the export is here.
type Account struct {
	ID       string `json:"id"` // in the export
	Name     string `json:"name"`
	Role     string `json:"role"`
	Email    string `json:"email,omitempty"`
	Existing bool   `json:"existing,omitempty"` // the operator has matched it
	Admin    bool   `json:"slack_admin,omitempty"`
	// Unclaimed says that the account waits for its person, who needs an invite.
	Unclaimed bool `json:"unclaimed,omitempty"`
}

var roleWords = map[chat.ImportRole]string{chat.AsMember: "member", chat.AsGuest: "guest", chat.AsBot: "bot", chat.AsDeleted: "deleted", chat.AsLabel: "program"}

// Conversation is what a conversation of the export is here.
type Conversation struct {
	ID       string `json:"id"`   // in the export
	Name     string `json:"name"` // "#ops", or the names of its people
	Kind     string `json:"kind"` // public, private, group or direct
	Archived bool   `json:"archived,omitempty"`
	Records  int    `json:"records"`
	Messages int    `json:"messages"` // with the parts of long ones, and the roots that were missing
}

// Files counts the files in messages. Each of the others leaves its name in the text.
type Files struct {
	Imported    int `json:"imported"`
	AtSlack     int `json:"at_slack"`    // they were not to be downloaded
	External    int `json:"external"`    // links to other services
	Unavailable int `json:"unavailable"` // deleted, erased, hidden, empty, too large, or refused
	Earlier     int `json:"earlier"`     // at Slack, in messages of an earlier run: only its report says what became of them
}

// Adaptation is one thing that did not fit as it was.
type Adaptation struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

func newReport() Report {
	return Report{Reasons: map[Reason]int{}, Accounts: []Account{}, Conversations: []Conversation{}, Adaptations: []Adaptation{}}
}

func (r *Report) skip(why Reason) {
	r.Skipped++
	r.Reasons[why]++
}

// adapt needs %q for all that comes from the export: it goes to a terminal.
func (r *Report) adapt(kind, format string, args ...any) {
	r.Adaptations = append(r.Adaptations, Adaptation{kind, slack.Redact(fmt.Sprintf(format, args...))})
}

func refusal(hint, format string, args ...any) error {
	return &slackarchive.Error{Text: slack.Redact(fmt.Sprintf(format, args...)), Hint: hint}
}
