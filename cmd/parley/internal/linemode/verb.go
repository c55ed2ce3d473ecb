package linemode

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
)

// Verb is a line-mode command.
type Verb struct {
	Usage     string                         // as shown in the help: `\list [PREFIX]`
	Help      string                         // description in the help
	Section   Section                        // section of the help
	Do        func(*Dialogue, Call) []Action // nil if Usage does not start with \
	Command   string                         // equivalent one-shot command, such as "room join", if any
	Multiline bool                           // the line may contain pasted newlines
	RoomOnly  bool                           // the argument is a room, so Tab completes rooms
	// Emoji makes Tab complete emoji names. If Words is also set, it completes only custom emoji.
	Emoji bool
	// Paths makes Tab complete file paths. If Words is also set, it does so only after Words[0].
	Paths bool
	Words []string // keywords that Tab completes

	NamesFollow bool // Tab completes user groups and users after the subcommand
}

// Call is a typed line that begins with a verb.
type Call struct {
	Verb string // without its \ or /
	Rest string // the text after the verb and a space, unmodified
	Line string // the whole line
}

// Verbs is a list of verbs, in the order used by the help and by Tab.
type Verbs []Verb

// name returns the word after the \. It is empty for a help entry that is not a verb, such as @NAME.
func (v Verb) name() string {
	word, _ := CutWord(v.Usage)
	if name, ok := strings.CutPrefix(word, `\`); ok {
		return name
	}
	return ""
}

// find returns the verb of that name, or the zero value.
func (list Verbs) find(name string) Verb {
	if i := slices.IndexFunc(list, func(v Verb) bool { return v.name() == name }); i >= 0 && name != "" {
		return list[i]
	}
	return Verb{}
}

// Has reports whether there is a verb of that name.
func (list Verbs) Has(name string) bool { return list.find(name).Do != nil }

func (list Verbs) names() (names []string) {
	for _, v := range list {
		if name := v.name(); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// shortHint rewrites the one-shot commands in a hint as their line-mode equivalents.
func (list Verbs) shortHint(hint string) string {
	for _, v := range list {
		if v.Command != "" {
			hint = strings.ReplaceAll(hint, "parley "+v.Command+" ", `\`+v.name()+" ")
		}
	}
	return strings.ReplaceAll(hint, "'", "")
}

// Section is a part of the help.
type Section uint8

// These are the sections of the help, from top to bottom.
const (
	// InPipes is the only section that \help prints to a pipe. Scripts may compare that output, so don't add verbs to
	// it.
	InPipes        Section = iota + 1
	ForAccount             // about the account and this device
	Anywhere               // verbs that need no current conversation
	InConversation         // verbs for the current conversation
	InRoom                 // verbs for the current room
	ForList                // stars, closed conversations and saved messages
	ForLater               // scheduled messages and reminders
	ForNotifications
	ForAdministrators
)

// headings holds the text printed before each section.
var headings = [...]string{
	Anywhere:          "\n",
	InConversation:    "\nIn the current conversation (N is a message number, or . for the latest):\n",
	InRoom:            "\nIn the current room (or put #ROOM first):\n",
	ForList:           "\nSidebar and saved messages (on all your devices):\n",
	ForLater:          "\nScheduled messages and reminders:\n",
	ForNotifications:  "\nNotifications (on all your devices):\n",
	ForAdministrators: "\nFor administrators:\n",
}

// helpColumn is the column at which a verb's description starts.
const helpColumn = 24

// sections returns the help for all sections up to last, without a trailing newline.
func (list Verbs) sections(last Section) string {
	var text strings.Builder
	for s := InPipes; s <= last; s++ {
		text.WriteString(headings[s] + list.section(s))
	}
	return strings.TrimSuffix(text.String(), "\n")
}

func (list Verbs) section(s Section) string {
	var text strings.Builder
	for _, v := range list {
		if v.Section == s {
			fmt.Fprintf(&text, "%-*s %s\n", helpColumn-1, "  "+v.Usage, v.Help)
		}
	}
	return text.String()
}

// Help returns the text that \help prints at a terminal.
func (list Verbs) Help() string {
	return list.sections(Section(len(headings)-1)) + `

  Tab        complete a command, name, room, path or :emoji: (twice to list)
  Ctrl+C     clear the line, or sign out if the line is empty
  Ctrl+D     quit without signing out
  Ctrl+R     search your input history (Up and Down browse it)
  \\ or //   start a message with \ or /

S[NAME] marks a message you sent to NAME, and R[NAME] a message you received.`
}

// The following methods are the dialogue's API for verbs.

// Conversation returns the current conversation, which receives lines of text: alice, #ops or ada,bob,cy. It is empty
// if there is none.
func (d *Dialogue) Conversation() string { return d.to }

// TypedAt returns when the user entered the latest line, which may then have waited for earlier commands.
func (d *Dialogue) TypedAt() time.Time { return d.typedAt }

// HasPendingSends reports whether any message is still awaiting a response.
func (d *Dialogue) HasPendingSends() bool { return len(d.sent.under) > 0 }

// Refuse reports the error that prevents a verb from running.
func (d *Dialogue) Refuse(err error) []Action { return d.failure(err, "") }

// Run runs a job and prints its result before prompting for the next line.
func (d *Dialogue) Run(do cluster.Job) []Action { return d.work(runJob{do: do}) }

// Step continues a verb after a job or a question.
type Step = func(*Dialogue) []Action

// RunAndThen runs a job and, if it succeeds, calls then.
func (d *Dialogue) RunAndThen(do cluster.Job, then Step) []Action { return d.work(runJob{do, then}) }

// RunAndEnter runs a job and, if it succeeds, makes room the current conversation.
func (d *Dialogue) RunAndEnter(do cluster.Job, room string) []Action {
	return d.work(runJob{do, func(d *Dialogue) []Action {
		d.to = ""
		d.toUID = 0
		return d.work(findRoom{room})
	}})
}

// RunAndLeave runs a job and, if it succeeds, deselects room as the current conversation.
func (d *Dialogue) RunAndLeave(do cluster.Job, room string) []Action {
	return d.work(runJob{do, func(d *Dialogue) []Action {
		if format.SameName(room, d.to) {
			d.to = ""
			d.toUID = 0
		}
		return nil
	}})
}
