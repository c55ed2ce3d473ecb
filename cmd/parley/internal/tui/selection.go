package tui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/internal/terminal/event"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/text/emojiname"
)

// selection returns the selected message, or nil.
func (m *model) selection() *event.Event {
	if i, found := m.active.index(m.active.selected); found {
		return &m.active.messages[i].Event
	}
	return nil
}

func (m *model) replyInThread(e event.Event) {
	m.active.selected = 0
	switch {
	case m.active.root != 0:
	case e.Root() != 0:
		m.openThread(e.Root(), nil)
	default:
		m.openThread(e.Seq, e.Activity)
	}
}

// replyWithQuote quotes a message in the draft. Thread replies can't have quotes, so in a thread it only focuses the
// draft.
func (m *model) replyWithQuote(e event.Event) {
	d := m.draft()
	d.cancel()
	m.active.selected = 0
	if m.active.root == 0 {
		d.target = &e
	}
}

func (m *model) edit(e event.Event) {
	d := m.draft()
	d.cancel()
	d.target = &e
	d.editing = true
	d.textBeforeEdit = d.Text()
	m.active.selected = 0
	d.Set(e.TypedText())
}

func (m *model) confirmDelete(e event.Event) {
	in := m.main.in.FullName()
	c := &pendingChange{description: "delete", in: m.main.in, seq: e.Seq}
	m.confirm("Delete this message? This cannot be undone.", func() {
		m.active.selected = 0
		m.runPendingChange(c, func() error { return m.backend.revise(in, e.Seq, "") }, m.showError)
	})
}

// copyText copies a message's text. It sanitises the text, because it may be pasted into a terminal.
func (m *model) copyText(e event.Event) {
	text := chat.CopyOf(e.TypedText())
	m.copyToClipboard(strings.ReplaceAll(safe.Text(cmp.Or(text, e.Body)), safe.Continuation, "\n"))
}

func (m *model) saveFiles(e event.Event) { m.runCommand(fmt.Sprint(`\download `, e.Seq)) }

func (m *model) togglePin(e event.Event) {
	verb := `\pin `
	question := "Pin this message for everyone?"
	if e.Activity != nil && e.Activity.PinnedBy != "" {
		verb = `\unpin `
		question = "Unpin this message for everyone?"
	}
	m.confirm(question, func() { m.runCommand(fmt.Sprint(verb, e.Seq)) })
}

// askForReaction opens the emoji picker, listing the message's existing reactions first. Choosing one of the user's own
// reactions removes it.
func (m *model) askForReaction(e event.Event) {
	in := m.main.in.FullName()
	given := cmp.Or(e.Activity, &chat.Activity{}).Reactions
	offer := func(emoji, words string) item {
		mine := slices.ContainsFunc(given, func(r chat.Reaction) bool { return r.Mine && r.Emoji == emoji })
		c := &pendingChange{description: "react with " + oneLine(emoji), in: m.main.in, seq: e.Seq}
		it := item{left: oneLine(emoji) + "  " + oneLine(words), choose: func() {
			m.active.selected = 0
			m.runPendingChange(c, func() error { return m.backend.react(in, e.Seq, emoji, mine) }, m.showError)
		}}
		if mine {
			it.right = faint("remove")
			c.description = "remove your " + oneLine(emoji)
		}
		return it
	}
	var custom []chat.CustomEmoji
	filter := func(text string) (items []item) {
		text = strings.ToLower(strings.Trim(text, ": "))
		for _, r := range given {
			if text == "" {
				items = append(items, offer(r.Emoji, strings.Join(r.Names, ", ")))
			}
		}
		for _, name := range emojiNames(text) {
			items = append(items, offer(render.Emoji(name), name))
		}
		for _, own := range custom {
			if it := offer(":"+own.Name+":", ""); own.Name == text {
				items = slices.Insert(items, 0, it)
			} else if text != "" && strings.Contains(own.Name, text) {
				items = append(items, it)
			}
		}
		return items
	}
	d := &dialog{title: "React", height: shortListRows, note: "No matching emoji.", filter: filter}
	m.pushDialog(d)
	// Ignore errors, because the standard emoji are usable without the custom ones.
	queryAsync(m, m.backend.customEmoji, func(list []chat.CustomEmoji, _ error) {
		custom = list
		// Refresh only an empty list, so that the selection doesn't change just before Enter.
		if len(d.items) == 0 {
			d.refresh()
		}
	})
}

func emojiNames(typed string) []string {
	switch {
	case typed == "":
		return []string{"+1", "heart", "joy", "tada", "eyes", "white_check_mark", "pray"}
	case typed == "1":
		// The user typed "+1", but the + was consumed as the key that opens the picker.
		return []string{"+1"}
	case !safe.PlainASCII(typed) && emojiname.Check(typed) != nil: // a literal emoji
		return []string{typed}
	}
	return render.EmojiNames(typed)
}
