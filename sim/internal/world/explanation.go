package world

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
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
