package explain

import (
	"fmt"
	"slices"
	"strings"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	lin "parley/linearizability"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/check"
	"parley/sim/internal/describe"
	"parley/sim/internal/tape"
)

// RecordFailureContext adds the log details that a failure report needs to the recording, because reports can't query
// the run. h is the result's history.
func (ex *Explainer) RecordFailureContext(h *lin.History, isEarlierLog bool) {
	if ex.Tape == nil {
		return
	}
	f := ex.Failure()
	judged := f == nil || f.Checker == check.AuditChecker || f.Checker == check.Porcupine
	if judged {
		nameAccounts(ex.Tape, h)
	}
	if f == nil || (judged && isEarlierLog) {
		return
	}
	for uid := range chat.UID(len(ex.Checks.Log) + 1) {
		if a := ex.Model().Account(uid); a != nil {
			tape.RecordAccountName(ex.Tape, uint64(uid), a.Name)
		}
	}
	if isAboutChat(f.Checker) {
		o := tape.OutlineOf(ex.Tape)
		o.Related = ex.entriesSharingValues(f.Text)
		o.Upgrades = ex.upgradeEntries()
	}
}

func nameAccounts(t *tape.Tape, h *lin.History) {
	asked := map[uint64]string{}
	for e := range h.All() {
		switch {
		case e.E == lin.Inv && e.Op == lin.OpSignup:
			asked[e.ID] = e.Name
		case e.UID != 0 && asked[e.ID] != "":
			tape.RecordAccountName(t, e.UID, asked[e.ID])
		}
	}
}

func (ex *Explainer) relatedEntry(index uint64, why string) tape.RelatedEntry {
	return tape.RelatedEntry{At: ex.Checks.CommittedAt[index-1], Index: index, Text: ex.EntryText(index), Why: why}
}

// committed returns the prefix of the log whose commit times are known.
func (ex *Explainer) committed() []raft.Entry {
	return ex.Checks.Log[:min(len(ex.Checks.Log), len(ex.Checks.CommittedAt))]
}

// upgradeEntries returns the last entry that raised the feature level, if accounts existed before it.
func (ex *Explainer) upgradeEntries() (last []tape.RelatedEntry) {
	inUse := false
	level := uint8(0)
	for _, e := range ex.committed() {
		req, _ := ex.Checks.RequestAt(e.Index)
		inUse = inUse || ex.Model().Account(chat.UID(e.Index)) != nil
		if raise, ok := req.Command.(chat.Raise); ok && raise.Level > level {
			level = raise.Level
			if inUse {
				last = []tape.RelatedEntry{ex.relatedEntry(uint64(e.Index), "an upgrade")}
			}
		}
	}
	return last
}

// maxEntriesPerValue is the most entries that a value can appear in and still be distinctive.
const maxEntriesPerValue = 12

// entriesSharingValues returns the entries that share a value with the failure, such as an address, an endpoint or a
// key. The value either appears in text, or in an entry that text mentions. Entries are ordered by the rarity of the
// value, and then newest first.
func (ex *Explainer) entriesSharingValues(text string) (list []tape.RelatedEntry) {
	var values []string
	holders := map[string][]uint64{}
	for _, e := range ex.committed() {
		for _, v := range ex.valuesOf(e) {
			if holders[v] == nil {
				values = append(values, v)
			}
			holders[v] = append(holders[v], uint64(e.Index))
		}
	}
	slices.SortStableFunc(values, func(a, b string) int { return len(holders[a]) - len(holders[b]) })
	named := ex.entriesNamed(text)
	isNamed := func(index uint64) bool { return slices.Contains(named, index) }
	text = chatmodel.Lower(text)
	for _, v := range values {
		if len(holders[v]) > maxEntriesPerValue || !(strings.Contains(text, v) || slices.ContainsFunc(holders[v], isNamed)) {
			continue
		}
		for _, index := range slices.Backward(holders[v]) {
			if !isNamed(index) && !slices.ContainsFunc(list, func(r tape.RelatedEntry) bool {
				return r.Index == index
			}) {
				list = append(list, ex.relatedEntry(index, "which also has "+describe.CutTo(v, 60)))
			}
		}
	}
	return list
}

// valuesOf returns the distinct strings and hashes in an entry's command and evidence, formatted as in failure reports.
// It uses reflection, so a new command needs no code here. Account and room names are left to
// chatmodel.Model.RelatedEntries.
func (ex *Explainer) valuesOf(e raft.Entry) (values []string) {
	req, ok := ex.Checks.RequestAt(e.Index)
	if !ok {
		return nil
	}
	evidence, _ := store.EvidenceOf(e.Data) // on error, the evidence is empty
	// An all-zero hash means that the field is unset.
	isNonZero := func(b byte) bool { return b != 0 }
	describe.Walk([]any{req.Command, evidence.Invite, evidence.Proof}, func(field any) {
		if text, ok := field.(string); ok {
			if !chat.IsRoom(text) && ex.Model().AccountNamed(text, uint64(e.Index)) == nil {
				values = append(values, fmt.Sprintf("%q", chatmodel.Lower(text)))
			}
		} else if key, ok := describe.KeyBytes(field); ok && slices.ContainsFunc(key, isNonZero) {
			values = append(values, describe.Hash(key))
		}
	})
	slices.Sort(values)
	return slices.Compact(values)
}
