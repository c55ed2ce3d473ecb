package linemode

import (
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parley/internal/cluster"
	"parley/cmd/parley/internal/format"
)

// Verb is something that can be typed in line mode.
type Verb struct {
	Usage     string                         // as the help shows it: `\list [PREFIX]`
	Help      string                         // what stands beside it
	Section   Section                        // where it stands
	Do        func(*Dialogue, Call) []Action // nil if Usage does not begin with \
	Command   string                         // the single command that does the same, as in "room join"; may be empty
	Multiline bool                           // the line may hold pasted line ends
	RoomOnly  bool                           // only a room can follow, so Tab offers rooms
	// it takes an emoji, so Tab offers their names; with Words, only custom ones
	Emoji bool
	Paths bool     // it takes files, so Tab offers paths; with Words, behind the first
	Words []string // it takes one of these, so Tab offers them

	NamesFollow bool // behind the first of Words, Tab offers user groups and people
}

// Call is a typed line that begins with a verb.
type Call struct {
	Verb string // without its \ or /
	Rest string // what follows the space behind it, byte for byte
	Line string // the whole line
}

// Verbs are all verbs, in the order in which the help and Tab show them.
type Verbs []Verb

// name is the word behind the \. It is empty for a line of the help that is no verb, such as @NAME.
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

func (list Verbs) names() (names []string) {
	for _, v := range list {
		if name := v.name(); name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// shortHint turns a hint that names single commands into one for line mode.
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

// The sections, from top to bottom.
const (
	// all that \help prints into a pipe. Scripts may compare it, so it takes no new verbs
	InPipes        Section = iota + 1
	ForAccount             // about the account and this device
	Anywhere               // what needs no conversation in the prompt
	InConversation         // about the conversation in the prompt
	InRoom                 // about the room in the prompt
	ForList                // stars, closed conversations and saved messages
	ForLater               // scheduled messages and reminders
	ForNotifications
	ForAdministrators
)

// headings stand above the sections.
var headings = [...]string{
	Anywhere:          "\n",
	InConversation:    "\nIn the current conversation (N is a message number, or . for the latest):\n",
	InRoom:            "\nIn the current room (or put #ROOM first):\n",
	ForList:           "\nSidebar and saved messages (on all your devices):\n",
	ForLater:          "\nScheduled messages and reminders:\n",
	ForNotifications:  "\nNotifications (on all your devices):\n",
	ForAdministrators: "\nFor administrators:\n",
}

// helpColumn is where the explanation of a verb begins.
const helpColumn = 24

// sections is the help from the first section to last, without a final line end.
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

// Help is what \help prints at a terminal.
func (list Verbs) Help() string {
	return list.sections(Section(len(headings)-1)) + `

  Tab        complete a command, name, room, path or :emoji: (twice to list)
  Ctrl+C     clear the line, or sign out if the line is empty
  Ctrl+D     quit without signing out
  Ctrl+R     search your input history (Up and Down browse it)
  \\ or //   start a message with \ or /

S[NAME] marks a message you sent to NAME, and R[NAME] a message you received.`
}

// What a verb may ask of the dialogue.

// Conversation is where plain lines go: alice, #ops or ada,bob,cy. It is empty if they go nowhere.
func (d *Dialogue) Conversation() string { return d.to }

// Unanswered reports whether a message is still on its way.
func (d *Dialogue) Unanswered() bool { return len(d.sent.under) > 0 }

// Refuse says why a verb cannot be done.
func (d *Dialogue) Refuse(err error) []Action { return d.failure(err, "") }

// Run does a job and shows its result. The next line is asked for after that.
func (d *Dialogue) Run(do cluster.Job) []Action { return d.work(runJob{do: do}) }

// RunAndEnter does a job. If it succeeds, plain lines go to room.
func (d *Dialogue) RunAndEnter(do cluster.Job, room string) []Action {
	return d.work(runJob{do, func(d *Dialogue) []Action {
		d.to = ""
		d.toUID = 0
		return d.work(findRoom{room})
	}})
}

// RunAndLeave does a job. If it succeeds, plain lines stop going to room.
func (d *Dialogue) RunAndLeave(do cluster.Job, room string) []Action {
	return d.work(runJob{do, func(d *Dialogue) []Action {
		if format.SameName(room, d.to) {
			d.to = ""
			d.toUID = 0
		}
		return nil
	}})
}
