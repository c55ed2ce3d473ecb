package linemode

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/editor"
	"parley/internal/terminal/format"
	"parley/internal/text/accountname"
	"parley/realnet/emoji"
)

// completionTimeout is how long Tab waits for names from the server.
const completionTimeout = 300 * time.Millisecond

// firstArgument matches a line that ends in the first argument of a verb.
var firstArgument = regexp.MustCompile(`^[\\/](\S+) +\S*$`)

// roomFollows reports whether the last word of a line can only be a room.
func (d Dialogue) roomFollows(line string) bool {
	m := firstArgument.FindStringSubmatch(line)
	return m != nil && d.verbs.find(m[1]).RoomOnly
}

// verbBefore returns the verb whose arguments are being typed at the end of line, or the zero value.
func (d Dialogue) verbBefore(line string) Verb {
	if word, _ := CutWord(line); d.mode == atWork && strings.IndexAny(word, `\/`) == 0 && word != line {
		return d.verbs.find(word[1:])
	}
	return Verb{}
}

// wordBefore returns the word before pos, which Tab completes, and whether it is the first in the line.
func wordBefore(line string, pos int) (word string, first bool) {
	begin := strings.LastIndexAny(line[:pos], " \n") + 1
	return line[begin:pos], begin == 0
}

// namePrefixPattern matches the text that completion keeps before a name: a search filter or opening punctuation,
// followed by the earlier names of a group DM address.
var namePrefixPattern = regexp.MustCompile(`^(?:(?i:from|in):|[(\["'*_~]*)(?:@?[\w.-]+,)*`)

// embeddedSigilPattern matches an @ or # that is full-width, or that directly follows text in a writing system without
// spaces.
var embeddedSigilPattern = regexp.MustCompile(`^(.*[^\x00-\x7f]|(?:from|in):|)([@#＠＃])([^@#＠＃,]*)$`)

// completions returns the candidates for Tab: commands (after a leading \ or /), names (with or without @), rooms, and
// emoji (after a colon).
func (d Dialogue) completions(line string, pos int, names func(prefix string) []string) []string {
	whole, first := wordBefore(line, pos)
	front, mark, word := splitWord(whole)
	var fit []string
	// Add an @ only in the terminal UI, because in line mode a leading @NAME changes the recipient.
	inMessage := d.fullScreen && d.verbBefore(line[:pos]).Do == nil
	switch {
	case mark == "" && inMessage && word != "" && !chat.IsRoom(word):
		mark = "@"
		fit = names(word)
	case mark == "":
		var completes bool
		if fit, completes = d.bareCompletions(line[:pos], front, word, names); !completes {
			return nil
		}
	case mark == ":":
		for _, name := range slices.Concat(d.customEmoji(word), emoji.Names(strings.ToLower(word))) {
			fit = append(fit, name+":")
		}
	case mark == "@":
		fit = append(names(word), d.completeUserGroups(front, word, first)...)
		if word != "" && format.HasMembers(d.to) {
			fit = append(fit, withPrefix(format.MassMentions, word)...)
		}
	case first && front == "" && d.mode == atWork: // the mark is a command's \ or /
		fit = d.completeCommand(mark, word)
	}
	list := make([]string, len(fit))
	for i, name := range fit {
		list[i] = front + mark + name
	}
	return list
}

// splitWord splits a word such as "(@bo" into its prefix, the sigil that gives its kind, and the rest. Each part may be
// empty.
func splitWord(whole string) (front, mark, word string) {
	if m := embeddedSigilPattern.FindStringSubmatch(whole); m != nil {
		if strings.ContainsAny(m[2], "#＃") {
			return m[1], "", "#" + m[3]
		}
		return m[1], "@", m[3]
	}
	front = namePrefixPattern.FindString(whole)
	word = whole[len(front):]
	if word != "" && strings.ContainsRune(`\/@:`, rune(word[0])) {
		return front, word[:1], word[1:]
	}
	return front, "", word
}

// bareCompletions completes a word without a sigil, inferring its kind from the preceding text. It returns false where
// Tab completes nothing.
func (d Dialogue) bareCompletions(line, front, word string, names func(prefix string) []string) ([]string, bool) {
	verb := d.verbBefore(line)
	isRoom := chat.IsRoom(word)
	wantsRoom := d.mode == atWork && (d.roomFollows(line) || strings.EqualFold(front, "in:"))
	wantsPerson := strings.EqualFold(front, "from:") || strings.HasSuffix(front, ",")
	switch {
	case verb.Emoji && len(verb.Words) > 0 && !firstArgument.MatchString(line):
		return d.customEmoji(word), true
	case verb.Emoji && len(verb.Words) == 0 && word != "" && !isRoom:
		return slices.Concat(d.customEmoji(word), emoji.Names(strings.ToLower(word))), true
	case verb.NamesFollow && front == "":
		return d.userGroupArguments(verb, line, word, names), true
	case len(verb.Words) > 0 && front == "" && !isRoom:
		return withPrefix(verb.Words, word), true
	case wantsRoom:
		return names(format.Room(word)), true
	case d.mode == atText && !isRoom, word == "" && !wantsPerson:
		return nil, false
	}
	return names(word), true
}

// customEmoji returns the names of the custom emoji that start with word.
func (d Dialogue) customEmoji(word string) []string {
	if d.emojiOnTab == nil {
		return nil
	}
	return d.emojiOnTab(strings.ToLower(word))
}

func withPrefix(choices []string, prefix string) []string {
	return slices.DeleteFunc(slices.Clone(choices), func(choice string) bool {
		return !strings.HasPrefix(choice, prefix)
	})
}

// echoesAsMessage reports whether a typed line will be printed again as a message, in which case the editor must erase
// it. It finds out by running the line on a copy of the dialogue.
func (d Dialogue) echoesAsMessage(line string) bool {
	if d.mode == atPaste || (d.mode == atWork && line == "") {
		return true
	}
	d.sent = pendingSends{}
	d.talks = nil
	for _, a := range d.typed(line) {
		switch a.(type) {
		case send, countMembers:
			return true
		case findRoom:
			_, text := CutWord(line)
			return text != ""
		case meet:
			return d.draft != ""
		}
	}
	return d.mode == atPaste
}

// question builds the next prompt. Its callbacks run on another goroutine, so they use a copy of the dialogue.
func (m *shell) question() editor.Question {
	d := m.dialogue
	link := m.Link
	prompt, secret := d.prompt()
	q := editor.Question{Prompt: prompt, Secret: secret, Private: d.private}
	if d.mode == atField {
		q.Initial = d.field.Initial
		q.Private = func(string) bool { return true }
		return q
	}
	if !d.terminal || secret || d.me == "" {
		return q
	}
	announce := m.announceTyping()
	q.Vanish = d.echoesAsMessage
	q.Edited = func(line string) {
		m.tasks.post(func() {
			m.private.hasTyped = line != ""
			m.keyPressed()
		})
		announce(line)
	}
	q.Complete = m.completer(d, link)
	q.Explain = func(word string) string { return m.userGroups.known().DescribeMention(word) }
	return q
}

// completer returns the function that the line editor calls to get the candidates for Tab.
func (m *shell) completer(d Dialogue, link app.Link) func(line string, pos int) []string {
	d.emojiOnTab = func(prefix string) []string {
		ctx, cancel := context.WithTimeout(m.ctx, m.Settings.Scaled(completionTimeout))
		defer cancel()
		return cluster.CompleteEmoji(ctx, link, prefix)
	}
	d.botCommandsOnTab = func() []string {
		m.botCommands.refresh(m.ctx, link, m.Settings.Scaled(completionTimeout))
		return m.botCommands.names()
	}
	return func(line string, pos int) []string {
		if d.pathFollows(line[:pos]) {
			return completePaths(line[:pos], m.Getenv)
		}
		return d.completions(line, pos, func(prefix string) []string {
			ctx, cancel := context.WithTimeout(m.ctx, m.Settings.Scaled(completionTimeout))
			defer cancel()
			if chat.IsRoom(prefix) {
				return cluster.CompleteRooms(ctx, link, prefix)
			}
			return membersFirst(completePeople(ctx, link, prefix), cluster.MemberNames(ctx, link, d.to))
		})
	}
}

// completePeople returns the account names that start with prefix. If there are none, it returns the accounts with a
// matching word in their display name, as far as the server responds in time. Combining both sets would leave no common
// prefix for Tab to insert.
func completePeople(ctx context.Context, link app.Link, prefix string) (names []string) {
	reply, err := link.Ask(ctx, replica.List{Prefix: prefix, Limit: cluster.NamesPageSize}, true)
	if err == nil && reply.Page != nil && len(reply.Page.Names) > 0 {
		return reply.Page.Names
	}
	begun := accountname.Fold(prefix)
	if !strings.ContainsFunc(prefix, func(r rune) bool { return unicode.In(r, unicode.Han, unicode.Hangul) }) {
		// Match only at the start of a word, except in Han and Hangul, where names often contain no spaces.
		begun = " " + begun
	}
	for q := (replica.ListPeople{}); ; {
		if reply, err = link.Ask(ctx, q, true); err != nil || reply.People == nil {
			return names
		}
		for _, p := range reply.People.List {
			q.After = p.Name
			if strings.Contains(" "+accountname.Fold(p.Name+" "+p.DisplayName), begun) {
				names = append(names, p.Name)
			}
		}
		if !reply.People.More || len(reply.People.List) == 0 {
			return names
		}
	}
}

// membersFirst returns names, reordered so that those in members come first.
func membersFirst(names, members []string) []string {
	var front, rest []string
	for _, name := range names {
		if slices.ContainsFunc(members, func(member string) bool { return format.SameName(member, name) }) {
			front = append(front, name)
		} else {
			rest = append(rest, name)
		}
	}
	return append(front, rest...)
}
