package chatmodel

import (
	"slices"
	"strings"
	"unicode/utf8"

	"parley/core/chat"
)

// This file checks how a server prepares text from bots, webhooks and exports before it enters the log.

// drawText joins a few random pieces.
func (r directReadCheck) drawText(separator string, pieces ...string) string {
	list := make([]string, 1+r.upTo(6))
	for i := range list {
		list[i] = oneOf(r, pieces...)
	}
	return strings.Join(list, separator)
}

// compareMentionEscapes checks that a literal text notifies nobody in a room, and changes no further than necessary.
func (r directReadCheck) compareMentionEscapes() {
	a := r.someAccount()
	rooms := filter(r.rooms, func(v *Conversation) bool { return v.Active(Now) })
	if a == nil || len(rooms) == 0 {
		return
	}
	v := oneOf(r, rooms...)
	text := r.drawText(" ", "@"+a.Name, "@"+a.Name+".", "@here", "@nobody", "`@here`", "x@"+a.Name, "żółć",
		"https://example.org/@here", "[@here](https://example.org)", "[@here](", "``@here`")
	notifies := func(name string) bool {
		return v.Member(r.AccountNamed(name, Now), Now) != nil || r.userGroup(name) != nil || isBroadcast(lowerASCII(name))
	}
	var literals []int
	for i := range len(text) {
		literals = append(literals, valueIf(text[i] == '@', []int{i})...)
	}
	most := oneOf(r, 1000, 1+r.upTo(len(text)+2))
	escaped := chat.EscapeMentions(text, literals, most, r.state.Mentionable(chat.InviteHash{}, v.Name))
	wasHarmless := !slices.ContainsFunc(r.mentionNamesIn(text), notifies)
	kept := strings.ReplaceAll(strings.TrimSuffix(escaped, "…"), "＠", "@")
	switch {
	case slices.ContainsFunc(r.mentionNamesIn(escaped), notifies):
		r.expect("EscapeMentions", []any{text, v.Name}, escaped, "a text that notifies nobody")
	case len(escaped) > most, !utf8.ValidString(escaped), !strings.HasPrefix(text, kept):
		r.expect("EscapeMentions", []any{text, most}, escaped, "a start of the text that fits")
	case most == 1000:
		r.expect("EscapeMentions", text, []any{kept, escaped == text}, []any{text, wasHarmless})
	}

	msg := chat.Message{Body: text, Author: oneOf(r, r.accounts...).UID, Mention: chat.MentionUntold}
	namesReader := slices.ContainsFunc(r.mentionNamesIn(text), func(name string) bool {
		return lowerASCII(name) == a.lowerName || isBroadcast(lowerASCII(name))
	})
	r.expect("MentionsReader", []any{text, a.Name}, msg.MentionsReader(a.UID, a.Name, true),
		namesReader && msg.Author != a.UID)
}

// compareMentionsBy checks whom a bot or webhook would notify in a message that it addresses to one user. A webhook
// posts in its own room instead, and is never told that a user is not there.
func (r directReadCheck) compareMentionsBy(p *Integration) {
	token := p.token.now()
	living := filter(r.accounts, (*Account).Exists)
	if token == (chat.InviteHash{}) || len(living) == 0 || (p.Room != nil && !p.Room.Active(Now)) {
		return
	}
	to := living[0]
	notifies := r.state.Mentionable(token, to.Name)
	for _, a := range filter(living, func(a *Account) bool { return !isBroadcast(a.lowerName) }) {
		want := a == to
		if p.Room != nil {
			want = p.Room.Member(a, Now) != nil
			r.expect("ExplainMissedMentions", a.Name,
				r.state.Schedules().ExplainMissedMentions(p.Account.UID, p.Room.ID, "@"+a.Name), "")
		}
		r.expect("Mentionable", []any{p.Account.Name, a.Name}, notifies(a.Name), want)
	}
}

// compareSanitizers checks that sanitised lines and file names are valid, and which names are.
func (r directReadCheck) compareSanitizers() {
	raw := r.drawText("", "a", " ", "\n", "\x01", "\xff", "/", ".", ".txt", string(rightToLeft), strings.Repeat("é", 130))
	line := chat.SanitizeLine(raw, 80)
	keepsLetters := strings.Count(line, "a") == strings.Count(raw, "a") || len(raw) > 80
	r.expect("SanitizeLine", raw, []any{validateTextLine("line", line, 80).Code, keepsLetters}, []any{chat.OK, true})
	name := chat.SanitizeFileName(raw)
	isValid := len(name) <= 255 && validateTextLine("name", name, 255).Code == chat.OK && !strings.Contains(name, "/")
	r.expect("SanitizeFileName", raw, []any{isValid, chat.SanitizeFileName(name)}, []any{true, name})

	word := r.drawText("", "a", "B7", "-", ".", " ", strings.Repeat("x", 16))
	r.expect("ValidName", word, chat.ValidName(word), isValidName(word))
	r.expect("ValidRoomName", word, chat.ValidRoomName("#"+word), r.isValidRoomName("#"+word))
}
