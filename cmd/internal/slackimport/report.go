package slackimport

import (
	"fmt"
	"strings"

	"parley/cmd/internal/overview"
	"parley/cmd/internal/slackarchive"
	"parley/core/chat"
	"parley/realnet/slack"
)

// Report says what an import has done, or would do. It is the same after any number of interrupted runs, but for
// Already, Changes and the adaptations of access. Scripts read it as JSON, so it only gains fields.
type Report struct {
	// The balance counts the records of the day files. Invariant: Read = Imported + Skipped, and Reasons
	// adds up to Skipped.
	Read     int            `json:"read"`
	Imported int            `json:"imported"`
	Skipped  int            `json:"skipped"`
	Reasons  map[Reason]int `json:"reasons"`
	Already  int            `json:"already"` // of Imported, those that an earlier run has brought

	Accounts      []Account      `json:"accounts"`
	Conversations []Conversation `json:"conversations"`
	Files         Files          `json:"files"`
	Adaptations   []Adaptation   `json:"adaptations"`

	Changes  Changes  `json:"changes"`
	Verified bool     `json:"verified"` // the numbers were read back from the cluster
	Lost     []string `json:"lost"`     // what the export has, or names, and the cluster has not

	UserGroups int `json:"user_groups,omitempty"` // those of the export that the cluster has got
	Emoji      int `json:"emoji,omitempty"`       // likewise

	Outdated int `json:"-"` // messages, user groups and emoji that an import would amend or add
}

// Changes is what this run has added to what was there.
type Changes struct {
	Export    Relation `json:"export"`
	Messages  int      `json:"messages"`  // records
	Edits     int      `json:"edits"`     // of messages that were there already
	Reactions int      `json:"reactions"` // and pins, added to such messages or withdrawn
	Files     int      `json:"files"`
}

// Relation says what an export is to those that were imported before.
type Relation string

// The relations.
const (
	FirstExport    Relation = "first"
	LaterExport    Relation = "later"
	SameAge        Relation = "same_age"
	OlderExport    Relation = "older"
	OtherWorkspace Relation = "other_workspace"
)

func (c *Changes) count(b batch) {
	for i := range b.list {
		if step := &b.list[i]; step.Late.Amends {
			c.Edits = c.Edits + min(len(step.Body), 1)
			c.Reactions += attachedIn(step)
		}
		for _, f := range b.files[i] {
			if f.hasSource() && f.failure == "" {
				c.Files++
			}
		}
	}
}

// Verdict says in one sentence whether Slack can be closed.
func (r *Report) Verdict() string {
	end := "."
	if n := r.Reasons[erasedHere]; n > 0 { // a deleted room's channel may have gone on in Slack
		end = ", apart from " + overview.Count(n, "message") + " left out because of deletions or retention in Parley."
	}
	if len(r.Lost) == 0 {
		return "Nothing in this export would be lost by closing Slack" + end
	}
	return "Closing Slack would lose " + strings.Join(r.Lost, ", ") + end
}

// Advice says what to do about the losses that Verify has found. It offers an import only for what that would add.
func (r *Report) Advice() string {
	switch {
	case r.Files.AtSlack > 0:
		return "With --download-files in place of --verify, the command adds what it can"
	case r.Reasons[notThere]+r.Files.Missing+r.Outdated > 0:
		return "Without --verify, the command adds what it can"
	}
	return "Parley cannot take that from this export: save it from Slack"
}

func appendCount(list []string, n int, noun, rest string) []string {
	if n == 0 {
		return list
	}
	return append(list, overview.Count(n, noun)+rest)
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
	erasedHere    Reason = "erased"
	notThere      Reason = "missing"
)

// Words completes a line that begins with a number of records.
func (r Reason) Words() string {
	return map[Reason]string{
		joined: "notices that somebody joined", left: "notices that somebody left",
		topicSet:      "notices of a new topic or purpose",
		archiveNotice: "notices that a channel was archived or opened again",
		pinNotice:     "notices of pins", changeNotice: "notices that a message was changed or deleted",
		deleted:   "deleted messages without replies",
		duplicate: "repeats of a message, with the same ts", empty: "without any text or file",
		noTS:       "without a readable ts",
		erasedHere: "deleted or erased in Parley, or no newer than what its retention has erased",
		notThere:   "messages that the cluster lacks",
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

var roleWords = map[chat.ImportRole]string{chat.AsMember: "member", chat.AsGuest: "guest", chat.AsBot: "bot",
	chat.AsDeleted: "deleted", chat.AsLabel: "program"}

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
	Earlier     int `json:"earlier"`     // in messages of an earlier run, if those cannot be read back
	Missing     int `json:"missing"`     // the export or Slack has them, but the cluster lacks them
}

// Adaptation is one thing that did not fit as it was.
type Adaptation struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

func newReport() Report {
	return Report{Reasons: map[Reason]int{}, Accounts: []Account{}, Conversations: []Conversation{},
		Adaptations: []Adaptation{}}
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
