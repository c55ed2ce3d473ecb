package linemode

import (
	"fmt"
	"regexp"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/format"
	"parley/internal/terminal/problem"
)

// This file contains the wording that differs in the terminal UI. Line mode's own output is stable and can't change.

// FullScreen reports whether the verb was typed in parley tui.
func (d *Dialogue) FullScreen() bool { return d.fullScreen }

var verbInText = regexp.MustCompile(`(?:^|[\s(])\\[a-z-]+`)

// withSlashes rewrites the verbs in text with the terminal UI's slash instead of line mode's backslash. Both interfaces
// accept either.
func (d *Dialogue) withSlashes(text string) string {
	if !d.fullScreen {
		return text
	}
	return verbInText.ReplaceAllStringFunc(text, func(found string) string {
		space, word, _ := strings.Cut(found, `\`)
		if d.verbs.find(word).Do == nil {
			return found
		}
		return space + "/" + word
	})
}

// screenHelp returns the terminal UI's help, which lists rooms and messages first and account commands near the end.
func (list Verbs) screenHelp() string {
	var rows, basic Verbs
	for _, v := range list {
		switch {
		case v.name() == "", v.Usage == `\delete`: // the "\delete --erase" entry covers both
		case v.name() == "delete":
			v.Usage = `\delete [--erase]`
			v.Help = "delete the account; --erase: also all that you wrote"
			rows = append(rows, v)
		case v.Section == InPipes:
			v.Section = Anywhere
			basic = append(basic, v)
		default:
			rows = append(rows, v)
		}
	}
	rows = append(rows, basic...)
	text := rows.section(Anywhere) +
		"\nIn the open conversation (N is a message's number, . the last):\n" + rows.section(InConversation) +
		"\nIn the open room, or with #ROOM first:\n" + rows.section(InRoom) +
		headings[ForList] + rows.section(ForList) +
		headings[ForLater] + rows.section(ForLater) +
		headings[ForNotifications] + rows.section(ForNotifications) +
		"\nYour account and this device:\n" + rows.section(ForAccount) +
		headings[ForAdministrators] + rows.section(ForAdministrators)
	return strings.ReplaceAll(strings.TrimSuffix(text, "\n"), "the prompt's", "the open")
}

// TooLarge returns the terminal UI's error for an oversized message. It cites the default limit, because clients don't
// know the cluster's.
func TooLarge(text string) error {
	p := problem.Refusal(0, string(chat.TooLarge), problem.Details{}).Local()
	p.Text = fmt.Sprintf("this text is too large for a message: %s in %s",
		format.Size(int64(len(text))), format.Count(1+strings.Count(text, "\n"), "line"))
	p.Hint = fmt.Sprintf("the default limit is %s (max-body); use /upload to send it as a file",
		format.Size(int64(chat.DefaultSettings().MaxBody)))
	return p
}
