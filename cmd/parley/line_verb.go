package main

import (
	"fmt"
	"slices"
	"strings"
)

// lineVerb is something that can be typed in line mode.
type lineVerb struct {
	usage     string                          // as the help shows it: `\list [PREFIX]`
	help      string                          // what stands beside it
	section   section                         // where it stands
	do        func(*dialogue, verbCall) []act // nil if usage does not begin with \
	command   string                          // the single command that does the same, as in "room join"; may be empty
	multiline bool                            // the line may hold pasted line ends
	roomOnly  bool                            // only a room can follow, so Tab offers rooms
}

// verbCall is a typed line that begins with a verb.
type verbCall struct {
	verb string // without its \ or /
	rest string // what follows the space behind it, byte for byte
	line string // the whole line
}

// lineVerbs are all verbs, in the order in which the help and Tab show them.
type lineVerbs []lineVerb

// name is the word behind the \. It is empty for a line of the help that is no verb, such as @NAME.
func (v lineVerb) name() string {
	word, _ := cutWord(v.usage)
	if name, ok := strings.CutPrefix(word, `\`); ok {
		return name
	}
	return ""
}

// find returns the verb of that name, or the zero value.
func (list lineVerbs) find(name string) lineVerb {
	if i := slices.IndexFunc(list, func(v lineVerb) bool { return v.name() == name }); i >= 0 && name != "" {
		return list[i]
	}
	return lineVerb{}
}

func (list lineVerbs) names() (names []string) {
	for _, v := range list {
		if name := v.name(); name != "" {
			names = append(names, name)
		}
	}
	return names
}

// shortHint turns a hint that names single commands into one for line mode.
func (list lineVerbs) shortHint(hint string) string {
	for _, v := range list {
		if v.command != "" {
			hint = strings.ReplaceAll(hint, "parley "+v.command+" ", `\`+v.name()+" ")
		}
	}
	return strings.ReplaceAll(hint, "'", "")
}

// section is a part of the help.
type section uint8

// The sections, from top to bottom.
const (
	inPipes        section = iota + 1 // all that \help prints into a pipe. Scripts may compare it, so it takes no new verbs
	forAccount                        // about the account and this device
	anywhere                          // what needs no conversation in the prompt
	inConversation                    // about the conversation in the prompt
	inRoom                            // about the room in the prompt
)

// headings stand above the sections.
var headings = [...]string{
	anywhere:       "\n",
	inConversation: "\nIn the conversation of the prompt (N is a message's number, . the last):\n",
	inRoom:         "\nIn the room of the prompt, or with #ROOM first:\n",
}

// helpColumn is where the explanation of a verb begins.
const helpColumn = 24

// sections is the help from the first section to last, without a final line end.
func (list lineVerbs) sections(last section) string {
	var text strings.Builder
	for s := inPipes; s <= last; s++ {
		text.WriteString(headings[s])
		for _, v := range list {
			if v.section == s {
				fmt.Fprintf(&text, "%-*s %s\n", helpColumn-1, "  "+v.usage, v.help)
			}
		}
	}
	return strings.TrimSuffix(text.String(), "\n")
}

// fullHelp is what \help prints at a terminal.
func (list lineVerbs) fullHelp() string {
	return list.sections(section(len(headings)-1)) + `

  Tab        completes commands, names and rooms; twice: shows them all
  Ctrl+C     clears the line; logs out on an empty one
  Ctrl+D     leaves; you stay logged in
  Ctrl+R     searches what you typed earlier; Up and Down go through it
  \\ or //   begin a text with \ or /

S[NAME] is what you sent to NAME, R[NAME] what you received.`
}

// What a verb may ask of the dialogue.

// conversation is where plain lines go: alice or #ops. It is empty if they go nowhere.
func (d *dialogue) conversation() string { return d.to }

// unanswered reports whether a message is still on its way.
func (d *dialogue) unanswered() bool { return len(d.sent.under) > 0 }

// refuse says why a verb cannot be done.
func (d *dialogue) refuse(err error) []act { return d.failure(err, "") }

// run does a job and shows its result. The next line is asked for after that.
func (d *dialogue) run(do job) []act { return d.work(runJob{do: do}) }

// runAndEnter does a job. If it succeeds, plain lines go to room.
func (d *dialogue) runAndEnter(do job, room string) []act {
	return d.work(runJob{do, func(d *dialogue) []act {
		d.to, d.toUID = "", 0
		return d.work(findRoom{room})
	}})
}

// runAndLeave does a job. If it succeeds, plain lines stop going to room.
func (d *dialogue) runAndLeave(do job, room string) []act {
	return d.work(runJob{do, func(d *dialogue) []act {
		if sameName(room, d.to) {
			d.to, d.toUID = "", 0
		}
		return nil
	}})
}
