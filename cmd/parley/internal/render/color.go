package render

import (
	"cmp"
	"hash/fnv"
	"strings"

	"parley/cmd/parley/internal/event"
	"parley/cmd/parley/internal/format"
	"parley/cmd/parley/internal/safe"
)

// Painter colours names, or does not. The zero value does not. Colour repeats what the text says
// already; nothing is told by colour alone.
type Painter struct {
	on      bool
	able    bool   // the output is a terminal that shows attributes and all of Unicode
	formats bool   // texts are formatted, and not shown as typed
	People  bool   // people read it: they also get quotes in direct replies, threads, reactions and display names
	Flags   string // for a command that a line names, each with a space before it
	Me      string // the account's name, which people do not get in the name of a group
	Thread  uint64 // the root of the thread that is being shown: its replies do not name it
}

// Conversation is the name of a conversation, in its colour.
func (p Painter) Conversation(name string) string { return p.Name(p.short(name)) }

// Address is format.Address for a line of text.
func (p Painter) Address(name string) string { return safe.Text(format.Address(p.short(name))) }

func (p Painter) short(name string) string {
	if p.People {
		return format.WithoutMe(name, p.Me)
	}
	return name
}

// displayRunes is how much of a display name is shown.
const displayRunes = 40

// Author is who wrote a message. Anybody can take any display name, so the account's name stands behind it. A display
// name cannot close the brackets that it stands in, or pose as a room before the author. People also see that a program
// wrote it.
func (p Painter) Author(e *event.Event) string {
	mark := ""
	if e.Program && p.People && !strings.HasSuffix(e.Author(), programMark) { // a webhook's name has it already
		mark = programMark
	}
	if e.DisplayName == "" || e.DisplayName == e.Author() || !p.People {
		return p.Name(e.Author()) + mark
	}
	shown := safe.Line(strings.NewReplacer("[", "(", "]", ")").Replace(e.DisplayName), displayRunes)
	if strings.HasPrefix(shown, "#") {
		shown = `"` + shown + `"`
	}
	name := p.Name(e.Author())
	// in brackets, these would look like marks
	if strings.EqualFold(e.Author(), "bot") || strings.EqualFold(e.Author(), "deleted") {
		name = "@" + name
	}
	return shown + " (" + name + ")" + mark
}

const programMark = " (bot)"

// Name gives a name its colour, the same every time: a stable hash, so that a person learns it.
func (p Painter) Name(s string) string {
	if !p.on {
		return safe.Text(s)
	}
	h := fnv.New32a()
	h.Write([]byte(s))
	codes := [...]string{"31", "32", "33", "34", "35", "36"}
	return "\x1b[" + codes[h.Sum32()%uint32(len(codes))] + "m" + safe.Text(s) + "\x1b[0m"
}

// bold stresses a text that is safe already.
func (p Painter) bold(s string) string {
	if !p.on {
		return s
	}
	return "\x1b[1m" + s + "\x1b[0m"
}

// NewPainter decides by --color, and under auto by what stdout is and what the environment asks.
func NewPainter(mode string, terminal bool, getenv func(string) string) Painter {
	autoAllows := mode != "never" && terminal && getenv("NO_COLOR") == "" && getenv("TERM") != "dumb"
	on := mode == "always" || autoAllows
	_, charset, _ := strings.Cut(strings.ToLower(cmp.Or(getenv("LC_ALL"), getenv("LC_CTYPE"), getenv("LANG"))), ".")
	return Painter{on: on, able: on && terminal && (charset == "" || strings.HasPrefix(charset, "utf"))}
}

// ForPeople is for output that no program reads: it has quotes, and formatting if the terminal can show it.
func (p Painter) ForPeople() Painter {
	p.People = true
	p.formats = p.able
	return p
}

// WithoutNameColours leaves names plain, and formats texts as before.
func (p Painter) WithoutNameColours() Painter {
	p.on = false
	return p
}

// HasColours reports whether the painter colours names.
func (p Painter) HasColours() bool { return p.on }

// Formats reports whether the painter formats texts. That needs a terminal with UTF-8.
func (p Painter) Formats() bool { return p.formats }
