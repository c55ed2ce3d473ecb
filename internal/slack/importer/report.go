package importer

import (
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/realnet/slack"
)

// Report describes what an import did or would do. It is the same after any number of interrupted runs, except for
// Already, Changes and the "access" adaptations. Scripts read it as JSON, so fields may be added but never changed or
// removed.
type Report struct {
	// These fields count the records in the day files. Read = Imported + Skipped, and the values of Reasons add up to
	// Skipped.
	Read     int                `json:"read"`
	Imported int                `json:"imported"`
	Skipped  int                `json:"skipped"`
	Reasons  map[SkipReason]int `json:"reasons"`
	Already  int                `json:"already"` // the part of Imported that earlier runs imported

	Accounts      []Account      `json:"accounts"`
	Conversations []Conversation `json:"conversations"`
	Files         Files          `json:"files"`
	Adaptations   []Adaptation   `json:"adaptations"`

	Changes  Changes  `json:"changes"`
	Verified bool     `json:"verified"` // the numbers were read back from the cluster
	Lost     []string `json:"lost"`     // content of the export that the cluster doesn't have

	UserGroups int `json:"user_groups,omitempty"` // the export's user groups that the cluster has
	Emoji      int `json:"emoji,omitempty"`       // the export's custom emoji that the cluster has

	Product  string `json:"-"` // where the export comes from
	Outdated int    `json:"-"` // messages, user groups and emoji that an import would amend or add
}

// Changes counts what this run added to the cluster.
type Changes struct {
	Export    Relation `json:"export"`
	Messages  int      `json:"messages"`  // new records
	Edits     int      `json:"edits"`     // edits to existing messages
	Reactions int      `json:"reactions"` // reactions and pins added to or removed from existing messages
	Files     int      `json:"files"`
}

// Relation describes how an export relates to those imported before.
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
			c.Reactions += countReactionChanges(step)
		}
		for _, f := range b.files[i] {
			if f.hasSource() && f.failure == "" {
				c.Files++
			}
		}
	}
}

// Verdict returns one sentence that says what closing the exported workspace would lose.
func (r *Report) Verdict() string {
	end := "."
	// The channel of a room deleted in Parley may still have been in use in Slack.
	if n := r.Reasons[erasedInParley]; n > 0 {
		end = ", apart from " + english.Plural(n, "message", "") + " left out because of deletions or retention in Parley."
	}
	if slices.ContainsFunc(r.Adaptations, func(a Adaptation) bool { return a.Kind == Omitted }) {
		end += ` See also "Left out" above.`
	}
	if len(r.Lost) == 0 {
		return "Nothing in this export would be lost by closing " + r.Product + end
	}
	return "Closing " + r.Product + " would lose " + strings.Join(r.Lost, ", ") + end
}

// Advice says what to do about the losses that Verify found. It suggests an import only if that would add something.
func (r *Report) Advice() string {
	switch {
	case r.Files.AtSlack > 0:
		return "To add it, run the import with --download-files instead of --verify"
	case r.Reasons[missingFromCluster]+r.Files.Missing+r.Outdated > 0:
		return "To add it, run the import without --verify"
	}
	return "Parley cannot import it from this export, so save it from " + r.Product
}

func appendCount(list []string, n int, noun, rest string) []string {
	if n == 0 {
		return list
	}
	return append(list, english.Plural(n, noun, "")+rest)
}

// SkipReason is the reason for skipping a record.
type SkipReason string

const (
	joinNotice         SkipReason = "join"
	leaveNotice        SkipReason = "leave"
	topicNotice        SkipReason = "topic"
	archiveNotice      SkipReason = "archive"
	pinNotice          SkipReason = "pin"
	changeNotice       SkipReason = "change"
	systemNotice       SkipReason = "system"
	unsupported        SkipReason = "unsupported"
	unplaced           SkipReason = "no_conversation"
	deleted            SkipReason = "deleted"
	duplicate          SkipReason = "duplicate"
	empty              SkipReason = "empty"
	noTS               SkipReason = "no_ts"
	erasedInParley     SkipReason = "erased"
	missingFromCluster SkipReason = "missing"
)

// Description describes the reason, as a phrase to print after the number of skipped records.
func (r SkipReason) Description() string {
	return map[SkipReason]string{
		joinNotice: "join notices", leaveNotice: "leave notices",
		topicNotice:   "topic and purpose changes",
		archiveNotice: "archive notices",
		pinNotice:     "pin notices", changeNotice: "edit and deletion notices",
		systemNotice: "system messages, such as join notices",
		unsupported:  "posts whose content Parley can't show",
		unplaced:     "posts that don't name their conversation",
		deleted:      "deleted messages without replies",
		duplicate:    "duplicates with the same timestamp", empty: "empty messages",
		noTS:               "messages without a valid timestamp",
		erasedInParley:     "deleted in Parley, or past its retention period",
		missingFromCluster: "messages that are missing from the cluster",
	}[r]
}

// Account describes the Parley account of a user or bot in the export.
type Account struct {
	ID       string `json:"id"` // Slack ID
	Name     string `json:"name"`
	Role     string `json:"role"`
	Email    string `json:"email,omitempty"`
	Existing bool   `json:"existing,omitempty"` // matched to an existing account by the operator
	Admin    bool   `json:"slack_admin,omitempty"`
	// Unclaimed means that the user needs an invite to claim the account.
	Unclaimed bool `json:"unclaimed,omitempty"`
}

var roleWords = map[chat.ImportRole]string{chat.AsMember: "member", chat.AsGuest: "guest", chat.AsBot: "bot",
	chat.AsDeleted: "deleted", chat.AsLabel: "program"}

// Conversation describes the Parley conversation that an exported conversation became.
type Conversation struct {
	ID       string `json:"id"`   // Slack ID
	Name     string `json:"name"` // "#ops", or the participants' names
	Kind     string `json:"kind"` // public, private, group or direct
	Archived bool   `json:"archived,omitempty"`
	Records  int    `json:"records"`
	Messages int    `json:"messages"` // includes continuation parts and placeholder roots
}

// Files counts attachments by outcome. An attachment that isn't imported leaves its name in the message text.
type Files struct {
	Imported        int `json:"imported"`
	AtSlack         int `json:"at_slack"`         // only at Slack, and downloads were disabled
	External        int `json:"external"`         // links to other services
	Unavailable     int `json:"unavailable"`      // deleted, erased, hidden, empty, too large or denied
	FailedDownloads int `json:"failed_downloads"` // the part of Unavailable that could not be downloaded
	Earlier         int `json:"earlier"`          // in an earlier run's messages, which can't be read back
	Missing         int `json:"missing"`          // in the export or at Slack, but not in the cluster
}

// Adaptation describes something that the import had to change or leave out.
type Adaptation struct {
	Kind string `json:"kind"`
	Text string `json:"text"`
}

// Omitted is the kind of adaptation that describes what a converted export, or its import, leaves out.
const Omitted = "omitted"

func newReport() Report {
	return Report{Product: "Slack", Reasons: map[SkipReason]int{}, Accounts: []Account{}, Conversations: []Conversation{},
		Adaptations: []Adaptation{}}
}

func (r *Report) skip(why SkipReason) {
	r.Skipped++
	r.Reasons[why]++
}

// addAdaptation adds an adaptation to the report. The text is printed at a terminal, so callers must format anything
// from the export with %q.
func (r *Report) addAdaptation(kind, format string, args ...any) {
	r.Adaptations = append(r.Adaptations, Adaptation{kind, slack.Redact(fmt.Sprintf(format, args...))})
}

func newImportError(hint, format string, args ...any) error {
	return &archive.Error{Text: slack.Redact(fmt.Sprintf(format, args...)), Hint: hint}
}
