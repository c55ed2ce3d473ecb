package render

import (
	"cmp"
	"hash/fnv"
	"strings"

	"parley/internal/terminal/event"
	"parley/internal/terminal/format"
	"parley/internal/terminal/safe"
)

// Painter formats output, optionally with colour. The zero value uses none. Colour only reinforces the text and never
// carries information alone.
type Painter struct {
	on           bool
	richTerminal bool // the terminal supports text attributes and Unicode
	formats      bool // render message markup instead of showing it as typed
	// HumanReadable selects human-readable output, which adds quotes in DM replies, threads, reactions and display names.
	HumanReadable bool
	Flags         string // flags to add to suggested commands, each with a leading space
	Me            string // the account's name, omitted from group names if HumanReadable is set
	Thread        uint64 // root of the thread on screen, whose replies need no thread prefix
}

// Conversation returns a conversation's name in its colour.
func (p Painter) Conversation(name string) string { return p.Name(p.shortName(name)) }

// Address returns format.Address of a conversation, made safe for a terminal.
func (p Painter) Address(name string) string { return safe.Text(format.Address(p.shortName(name))) }

func (p Painter) shortName(name string) string {
	if p.HumanReadable {
		return format.WithoutMe(name, p.Me)
	}
	return name
}

// maxDisplayNameRunes is the length to which a display name is truncated.
const maxDisplayNameRunes = 40

// Author formats a message's author. Anyone can choose any display name, so the account name follows it in parentheses.
// The display name is escaped so that it can't close the surrounding brackets or imitate a room name. Human-readable
// output also marks bots and webhooks.
func (p Painter) Author(e *event.Event) string {
	mark := ""
	if e.Program && p.HumanReadable && !strings.HasSuffix(e.Author(), botSuffix) { // a webhook's name already has the suffix
		mark = botSuffix
	}
	if e.DisplayName == "" || e.DisplayName == e.Author() || !p.HumanReadable {
		return p.Name(e.Author()) + mark
	}
	shown := safe.Line(strings.NewReplacer("[", "(", "]", ")").Replace(e.DisplayName), maxDisplayNameRunes)
	if strings.HasPrefix(shown, "#") {
		shown = `"` + shown + `"`
	}
	name := p.Name(e.Author())
	// Without the @, these names would look like the markers "(bot)" and "(deleted)".
	if strings.EqualFold(e.Author(), "bot") || strings.EqualFold(e.Author(), "deleted") {
		name = "@" + name
	}
	return shown + " (" + name + ")" + mark
}

const botSuffix = " (bot)"

// Name colours a name. The colour comes from a stable hash, so users learn to recognise it.
func (p Painter) Name(s string) string {
	if !p.on {
		return safe.Text(s)
	}
	h := fnv.New32a()
	h.Write([]byte(s))
	codes := [...]string{"31", "32", "33", "34", "35", "36"}
	return "\x1b[" + codes[h.Sum32()%uint32(len(codes))] + "m" + safe.Text(s) + "\x1b[0m"
}

// bold makes s bold. s must already be safe for a terminal.
func (p Painter) bold(s string) string {
	if !p.on {
		return s
	}
	return "\x1b[1m" + s + "\x1b[0m"
}

// NewPainter returns a Painter for a --color mode. In auto mode, colour depends on whether stdout is a terminal, and on
// NO_COLOR and TERM.
func NewPainter(mode string, terminal bool, getenv func(string) string) Painter {
	autoAllows := mode != "never" && terminal && getenv("NO_COLOR") == "" && getenv("TERM") != "dumb"
	on := mode == "always" || autoAllows
	_, charset, _ := strings.Cut(strings.ToLower(cmp.Or(getenv("LC_ALL"), getenv("LC_CTYPE"), getenv("LANG"))), ".")
	return Painter{on: on, richTerminal: on && terminal && (charset == "" || strings.HasPrefix(charset, "utf"))}
}

// ForHumans returns a Painter for human-readable output, with quotes and, if the terminal supports it, rendered markup.
func (p Painter) ForHumans() Painter {
	p.HumanReadable = true
	p.formats = p.richTerminal
	return p
}

// WithoutNameColours returns a Painter that leaves names uncoloured but still renders markup.
func (p Painter) WithoutNameColours() Painter {
	p.on = false
	return p
}

// HasColours reports whether the painter colours names.
func (p Painter) HasColours() bool { return p.on }

// Formats reports whether the painter renders message markup, which requires a UTF-8 terminal.
func (p Painter) Formats() bool { return p.formats }
