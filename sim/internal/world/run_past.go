package world

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	lin "parley/linearizability"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// notePast puts on the tape what a card needs of the log, because a tape cannot ask the world. h is the
// history of the result.
func (w *World) notePast(h *lin.History) {
	if w.tape.Tape == nil {
		return
	}
	f := w.failure
	judged := f == nil || f.Checker == "history" || f.Checker == check.Porcupine
	if judged {
		nameAccounts(w.tape.Tape, h)
	}
	if f == nil || (judged && w.judgedLogNo != w.logNo) {
		return
	}
	for uid := range chat.UID(len(w.Checks.Log) + 1) {
		if a := w.model().Account(uid); a != nil {
			tape.NameAccount(w.tape.Tape, uint64(uid), a.Name)
		}
	}
	if isAboutChat(f.Checker) {
		o := tape.OutlineOf(w.tape.Tape)
		o.Related = w.entriesSharingValues(f.Text)
		o.Upgrades = w.upgradeEntries()
	}
}

func nameAccounts(t *tape.Tape, h *lin.History) {
	asked := map[uint64]string{}
	for e := range h.All() {
		switch {
		case e.E == lin.Inv && e.Op == lin.OpSignup:
			asked[e.ID] = e.Name
		case e.UID != 0 && asked[e.ID] != "":
			tape.NameAccount(t, e.UID, asked[e.ID])
		}
	}
}

func (w *World) relatedEntry(index uint64, why string) tape.RelatedEntry {
	return tape.RelatedEntry{At: w.Checks.CommittedAt[index-1], Index: index, Text: w.entryText(index), Why: why}
}

// committed is the part of the log whose times are known.
func (w *World) committed() []raft.Entry {
	return w.Checks.Log[:min(len(w.Checks.Log), len(w.Checks.CommittedAt))]
}

// upgradeEntries returns the last entry that has raised the feature level, if there were accounts before it.
func (w *World) upgradeEntries() (last []tape.RelatedEntry) {
	inUse := false
	level := uint8(0)
	for _, e := range w.committed() {
		req, _ := w.Checks.RequestAt(e.Index)
		inUse = inUse || w.model().Account(chat.UID(e.Index)) != nil
		if raise, ok := req.Command.(chat.Raise); ok && raise.Level > level {
			level = raise.Level
			if inUse {
				last = []tape.RelatedEntry{w.relatedEntry(uint64(e.Index), "an upgrade")}
			}
		}
	}
	return last
}

// commonValue is in how many entries a value may stand, and still tell something.
const commonValue = 12

// entriesSharingValues returns the entries that have a value of the failure, such as an address, an endpoint or a key:
// one that its text quotes, or that an entry has which it names. Entries of the rarest values come first, and of those
// the newest.
func (w *World) entriesSharingValues(text string) (list []tape.RelatedEntry) {
	var values []string
	holders := map[string][]uint64{}
	for _, e := range w.committed() {
		for _, v := range w.valuesOf(e) {
			if holders[v] == nil {
				values = append(values, v)
			}
			holders[v] = append(holders[v], uint64(e.Index))
		}
	}
	slices.SortStableFunc(values, func(a, b string) int { return len(holders[a]) - len(holders[b]) })
	named := w.entriesNamed(text)
	isNamed := func(index uint64) bool { return slices.Contains(named, index) }
	text = chatmodel.Lower(text)
	for _, v := range values {
		if len(holders[v]) > commonValue || !(strings.Contains(text, v) || slices.ContainsFunc(holders[v], isNamed)) {
			continue
		}
		for _, index := range slices.Backward(holders[v]) {
			if !isNamed(index) && !slices.ContainsFunc(list, func(r tape.RelatedEntry) bool {
				return r.Index == index
			}) {
				list = append(list, w.relatedEntry(index, "which also has "+describe.CutTo(v, 60)))
			}
		}
	}
	return list
}

// valuesOf returns the texts and hashes of an entry's command and evidence, each once, as cards print them. It goes by
// the types of the fields, so a new command needs no case here. Names of accounts and rooms are left to
// chatmodel.Model.History.
func (w *World) valuesOf(e raft.Entry) (values []string) {
	req, ok := w.Checks.RequestAt(e.Index)
	if !ok {
		return nil
	}
	evidence, _ := replica.EvidenceOf(e.Data) // an entry without any has none
	describe.Walk([]any{req.Command, evidence.Invite, evidence.Proof}, func(field any) {
		if text, ok := field.(string); ok {
			if !chat.IsRoom(text) && w.model().Named(text, uint64(e.Index)) == nil {
				values = append(values, fmt.Sprintf("%q", chatmodel.Lower(text)))
			}
		} else if key, ok := describe.KeyBytes(field); ok {
			values = append(values, describe.Hash(key))
		}
	})
	slices.Sort(values)
	return slices.Compact(values)
}

// noteVersion tells the tape with which version a server has started.
func (s *Server) noteVersion() {
	if t := s.w.tape.Tape; t != nil {
		o := tape.OutlineOf(t)
		o.Versions = append(o.Versions, tape.Version{Step: t.Here(), On: tape.Node(s.ID), Level: int(s.knowsLevel())})
	}
}

// noteQuestion tells the tape what a server asks a service outside the cluster, so that a card can show
// who has asked that before.
func (s *Server) noteQuestion(format string, args ...any) {
	s.w.say(tape.Node(s.ID), tape.AsksService+format, args...)
}
