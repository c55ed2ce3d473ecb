package importer

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/internal/text/accountname"
	"parley/realnet/slack"
)

// This file converts a record's text and reactions, and splits long messages into parts.

// textOf returns a record's converted text, without attachments.
func textOf(m *archive.Message, names slack.Names, fromProgram bool) string {
	if exact := strings.ReplaceAll(string(m.Parley.Is.Text), "\x00", ""); exact != "" {
		return exact
	}
	text, _ := m.TextAndLiterals(names, fromProgram) // literals aren't needed: imported messages mention nobody
	if text == "" && m.Comment.Present {
		text = convertMrkdwn(m.Comment.Is.Text, names)
	}
	if text == "" && m.Room.Present {
		text = "A huddle"
	}
	return text
}

var spaceAfterName = regexp.MustCompile(`(@[\w.-]+) ([._-]*[^\x00-\x7f])`)

var (
	codeWithAddresses = regexp.MustCompile("(?s)```.*?```|`[^`]*`(?:" + addedAddress.String() + ")*")
	addedAddress      = regexp.MustCompile(` \([a-z]+:[^\s)]+\)`)
)

// stripURLsInCode removes the " (URL)" suffixes of links inside code.
func stripURLsInCode(text string) string {
	return codeWithAddresses.ReplaceAllStringFunc(text, func(code string) string {
		return addedAddress.ReplaceAllString(code, "")
	})
}

// sameText compares texts, ignoring the differences in how version 0.4 imported them: ＠ instead of a literal @, no
// space between a mention and a non-ASCII letter such as é, and no URLs for links in code.
func sameText(a, b string) bool {
	plain := func(text string) string {
		return spaceAfterName.ReplaceAllString(strings.ReplaceAll(text, "＠", "@"), "$1$2")
	}
	if a == b {
		return true
	}
	a = plain(a)
	b = plain(b)
	return a == b || a == stripURLsInCode(b) || b == stripURLsInCode(a)
}

func convertMrkdwn[T ~string](text T, names slack.Names) string {
	return slack.Content{Body: slack.String(text)}.Text(names, false)
}

// filesOf returns the attachments that a message shares or forwards. It excludes a file that the message only comments
// on or mentions.
func filesOf(m *archive.Message) (files []*archive.Attachment) {
	for i := range m.Files {
		if m.Files[i].Present {
			files = append(files, &m.Files[i].Is)
		}
	}
	if len(files) == 0 && m.File.Present && m.Subtype != "file_comment" && m.Subtype != "file_mention" {
		files = append(files, &m.File.Is)
	}
	return append(files, m.ForwardedFiles()...)
}

// messagePart is one Parley message produced from a record. Its body consists of the text and one line per attachment,
// whether or not the attachment can be fetched. Message numbering therefore doesn't depend on downloads.
type messagePart struct {
	text  string
	files []*importFile
}

// splitIntoParts splits a text and its attachments into one or more parts of at most maxBody bytes.
func splitIntoParts(text string, files []*importFile, maxBody int) (parts []messagePart) {
	for len(text) > maxBody {
		var head string
		if head, text = cutText(text, maxBody); strings.TrimSpace(head) != "" {
			parts = append(parts, messagePart{text: head})
		}
	}
	if text != "" || len(parts) == 0 {
		parts = append(parts, messagePart{text: text})
	}
	size := len(parts[len(parts)-1].text)
	for _, f := range files {
		line := len(chat.WithFiles("", f.name))
		if size > 0 && (size+1+line > maxBody || len(parts[len(parts)-1].files) == chat.MaxFiles) {
			parts = append(parts, messagePart{})
			size = 0
		}
		last := &parts[len(parts)-1]
		last.files = append(last.files, f)
		size = size + min(size, 1) + line
	}
	return parts
}

const codeFence = "```"

// cutText splits text so that head has at most the given number of bytes, preferably at a line break, or else at a
// space. A code block that spans the cut is closed in head and reopened in rest.
func cutText(text string, most int) (head, rest string) {
	keepsCode := most >= 64 && strings.Contains(text[:most], codeFence)
	if keepsCode {
		most -= len("\n" + codeFence)
	}
	end := most
	for end > 0 && !utf8.RuneStart(text[end]) {
		end--
	}
	if end == 0 { // max-body is smaller than this character
		_, size := utf8.DecodeRuneInString(text)
		return "?", text[size:]
	}
	head = text[:end]
	rest = text[end:]
	for _, gap := range []byte{'\n', ' '} {
		if i := strings.LastIndexByte(text[:end+1], gap); i > end/2 {
			head = text[:i]
			rest = text[i+1:]
			break
		}
	}
	if keepsCode && strings.Count(head, codeFence)%2 == 1 && strings.Contains(rest, codeFence) {
		return head + "\n" + codeFence, codeFence + "\n" + rest
	}
	return head, rest
}

// reactionsOf converts a record's reactions, merging names for the same emoji, such as +1 and thumbsup. lost counts the
// reactions that can't be kept.
func (p *people) reactionsOf(m *archive.Message) (list []chat.ImportedReaction, lost int) {
	total := 0
	for _, reaction := range m.Reactions {
		r := &reaction.Is
		lost += max(int(min(r.Count.Number(), 1<<20))-len(r.Users), 0)
		emoji := emojiOf(r)
		at := slices.IndexFunc(list, func(have chat.ImportedReaction) bool { return sameEmoji(have.Emoji, emoji) })
		for _, id := range r.Users {
			by := p.find(id)
			isFull := total == chat.MaxImportedReactions || (at < 0 && len(list) == chat.MaxImportedEmoji)
			switch {
			case by == nil || emoji == "" || isFull:
				lost++
				continue
			case at < 0:
				at = len(list)
				list = append(list, chat.ImportedReaction{Emoji: emoji})
			}
			if !slices.Contains(list[at].By, by.uid) {
				list[at].By = append(list[at].By, by.uid)
				total++
			}
		}
	}
	return list, lost
}

// sameEmoji compares emoji, ignoring variation selectors as package chat does.
func sameEmoji(a, b string) bool {
	return strings.ReplaceAll(a, "\ufe0f", "") == strings.ReplaceAll(b, "\ufe0f", "")
}

// emojiOf returns the Parley emoji for a reaction, or "" if the reaction has no name.
func emojiOf(r *archive.Reaction) string {
	if exact := string(r.Parley.Is.Emoji); chat.ValidImportedEmoji(exact) {
		return exact
	}
	emoji, _ := slack.Emoji(string(r.Name))
	if chat.ValidImportedEmoji(emoji) {
		return emoji
	}
	if r.Name == "" {
		return ""
	}
	name, _, _ := strings.Cut(string(r.Name), "::")
	return ":" + cmp.Or(accountname.Dashed(accountname.Imported(name), 30), "emoji") + ":"
}
