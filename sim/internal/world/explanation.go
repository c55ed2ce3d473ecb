package world

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// explanation returns what the world can add to the text of a failure: whole lines, each with a line break before it.
func (w *World) explanation(checker, text string) string {
	switch who := tape.FirstNamed(text); {
	case checker == "liveness" && w.healed:
		return w.diagnosis()
	case checker == "invariant" && w.acting != nil:
		return fmt.Sprintf("\nn%d broke it in the middle of a step", w.acting.ID)
	case (checker == "halt" || checker == "snapshots") && who.Kind == 'n' && who.N >= 1 && who.N <= len(w.Servers):
		return w.Checks.StoredRows(w.views[who.N-1])
	}
	return ""
}

// entriesBehind says what the committed entries hold that a failure is about, oldest first. These are the ones that it names as
// "entry N", and the last few before them that mention the same room, message or invite.
func (w *World) entriesBehind(text string) (lines []string) {
	const mostNamed, mostInAll = 3, 6
	var found []int
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,;:(){}\n", r) })
	for i := 1; i < len(words) && len(found) < mostNamed; i++ {
		n, err := strconv.Atoi(words[i])
		if words[i-1] == "entry" && err == nil && n >= 1 && n <= len(w.Checks.Log) && !slices.Contains(found, n) {
			found = append(found, n)
		}
	}
	if len(found) == 0 {
		return nil
	}
	subjects := subjectsOf(text)
	for _, n := range found {
		subjects = append(subjects, subjectsOf(w.entryText(w.Checks.Log[n-1]))...)
	}
	for n := slices.Max(found) - 1; n >= 1 && len(found) < mostInAll && len(subjects) > 0; n-- {
		shares := slices.ContainsFunc(subjectsOf(w.entryText(w.Checks.Log[n-1])), func(s string) bool { return slices.Contains(subjects, s) })
		if shares && !slices.Contains(found, n) {
			found = append(found, n)
		}
	}
	slices.Sort(found)
	for _, n := range found {
		e := w.Checks.Log[n-1]
		lines = append(lines, fmt.Sprintf("%d of term %d: %s", n, e.Term, w.entryText(e)))
	}
	return lines
}

// pastOf tells the history of the files, subscriptions, conversations and tokens that a failure names, in the order of time. It includes
// the last snapshots of the first server that the failure names, or else of the leader.
func (w *World) pastOf(checker, text string) (lines []string) {
	const mostEntries, mostSnapshots = 10, 2
	type line struct {
		at   time.Duration
		text string
	}
	var list []line
	var entries []uint64
	if checker != "liveness" && checker != "history" { // the first lists all that servers do, and the judge comes after the epilogues
		entries = w.model().History(w.namedIn(checker, text))
	}
	for _, n := range slices.Sorted(slices.Values(entries[:min(len(entries), mostEntries)])) {
		list = append(list, line{w.Checks.CommittedAt[n-1], fmt.Sprintf("entry %d: %s", n, w.entryText(w.Checks.Log[n-1]))})
	}
	s := w.leader()
	if who := tape.FirstNamed(text); who.Kind == 'n' && who.N >= 1 && who.N <= len(w.Servers) {
		s = w.Servers[who.N-1]
	}
	if s != nil && checker != "history" {
		for _, in := range s.installed[max(0, len(s.installed)-mostSnapshots):] {
			list = append(list, line{in.at, fmt.Sprintf("n%d installs the snapshot of entry %d, having applied %d", s.ID, in.index, in.had)})
		}
	}
	slices.SortStableFunc(list, func(a, b line) int { return cmp.Compare(a.at, b.at) })
	for _, l := range list {
		lines = append(lines, describe.Seconds(l.at)+"  "+l.text)
	}
	return lines
}

// namedIn finds what a failure names: by a number, a name, a quoted text, or by an entry about it.
func (w *World) namedIn(checker, text string) (s chatmodel.Subjects) {
	m, words := w.model(), strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,;:(){}[]\n\"", r) })
	var entries []uint64
	for i := 1; i < len(words); i++ {
		n, _ := strconv.ParseUint(words[i], 10, 64)
		f, v := m.File(chat.FileID(n)), m.Conversation(chat.ConversationID(n))
		switch label := chat.Key(words[i-1]); {
		case f != nil && slices.Contains([]string{"file", "files", "id"}, label):
			s.Files = append(s.Files, f)
		case v != nil && (label == "conversation" || label == "id" || strings.Contains(text, " ("+words[i]+")")):
			s.Conversations = append(s.Conversations, v)
		case label == "entry" && n > 0 && (i < 2 || !slices.Contains([]string{"at", "to", "of"}, words[i-2])): // those are positions
			entries = append(entries, n)
		case label == "token":
			s.Tokens = append(s.Tokens, slices.DeleteFunc(slices.Clone(m.Tokens()), func(h chat.InviteHash) bool { return !strings.HasPrefix(h.ID(), words[i]) })...)
		}
	}
	for _, known := range w.Checks.Ledger.All {
		d := m.EverDevice(chat.DeviceID(known.ID))
		if d != nil && strings.Contains(chat.Key(checker+text), "notif") && (slices.Contains(words, describe.Device(known.ID)) || slices.Contains(words, d.Label())) {
			s.Subscribers = append(s.Subscribers, d)
		}
	}
	for _, v := range m.Conversations() {
		if slices.Contains(words, v.Name) {
			s.Conversations = append(s.Conversations, v)
		}
	}
	for i, quoted := range strings.Split(text, `"`) {
		if body, err := strconv.Unquote(`"` + quoted + `"`); i%2 == 1 && err == nil {
			m.AddText(&s, body)
		}
	}
	for _, n := range entries {
		m.AddEntry(&s, n)
	}
	return s
}

// subjectsOf lists what a text is about, but for accounts, which are in nearly every entry: rooms, texts and invites.
func subjectsOf(text string) (list []string) {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,;:(){}\n\"", r) })
	for i, word := range words {
		body := strings.Count(word, ".") == 2 && (word[0] == 'm' || word[0] == 'e')
		if word[0] == '#' || body || i > 0 && words[i-1] == "invite" && len(word) == 4 {
			list = append(list, word)
		}
	}
	return list
}

// entryText is describe.Entry with the members of a configuration, and with the device as failures name it.
func (w *World) entryText(e raft.Entry) string {
	if e.Kind == raft.Configuration {
		return w.Checks.MembersAt(e.Index).String()
	}
	if req, ok := w.Checks.RequestAt(e.Index); ok && req.Numbered {
		text := fmt.Sprintf("%s, as number %d of device %s", describe.Command(req.Command), req.DSeq, describe.Device(req.Device))
		if was := w.Checks.Ledger.Devices[req.Device].Decided(req.DSeq); was == nil || was.At != e.Index {
			return text + ", which did not run here"
		} else if was.Code != chat.OK {
			return text + ", refused with " + string(was.Code)
		}
		return text
	}
	return describe.Entry(e)
}
