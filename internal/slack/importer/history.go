package importer

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"parley/core/chat"
)

// In Slack, every member of a private channel reads its whole history. In Parley, members read only from when they
// joined, unless the room shares its history. This file keeps that limit when a Parley export is imported. The export
// gives the ts of each member's first readable message. If it doesn't, as in exports of Parley 0.8 and earlier, only
// the room's owners get the history.

// readsNothing is the first readable ts of a member who gets none of the exported messages.
const readsNothing = math.MaxInt64

// limitsHistory reports whether t is a private room of a Parley export that doesn't share its history.
func (t *target) limitsHistory() bool {
	extra := &t.exported.record.Parley
	return t.exported.kind == private && extra.Present && !bool(extra.Is.SharedHistory)
}

// historyAccess maps the members of a room to the ts of their first readable message.
type historyAccess struct {
	listed map[chat.UID]int64 // as given by the export
	owners map[chat.UID]bool
}

func (p *plan) historyAccessOf(t *target) historyAccess {
	access := historyAccess{map[chat.UID]int64{}, setOf(p.ownersOf(t))}
	for _, reader := range t.exported.record.Parley.Is.FirstReadable {
		if who := p.people.find(reader.Is.User); who != nil {
			// A match can give one account the access of several exported users.
			earlier := cmp.Or(access.listed[who.uid], readsNothing)
			access.listed[who.uid] = min(earlier, cmp.Or(reader.Is.TS.Time(), readsNothing))
		}
	}
	return access
}

func (h historyAccess) firstTS(uid chat.UID) int64 {
	switch ts, isListed := h.listed[uid]; {
	case isListed:
		return ts
	case h.owners[uid]:
		return 0
	}
	return readsNothing
}

// firstSeqFrom returns the lowest sequence number after which the hidden room has no message from before ts. An import
// that was continued with another export may have stored the messages out of order.
func (t *target) firstSeqFrom(ts int64) uint64 {
	split, _ := slices.BinarySearchFunc(t.entries, ts, compareTS)
	lastHidden := uint32(0)
	for i := range t.entries[:split] {
		lastHidden = max(lastHidden, t.entries[i].seq)
	}
	first := t.lastOrdinal + 1
	for i := split; i < len(t.entries); i++ {
		if seq := t.entries[i].seq; seq > lastHidden {
			first = min(first, uint64(seq))
		}
	}
	return first
}

// withHistoryLimits returns the command that finishes a new conversation, with each member's access to its history.
func (p *plan) withHistoryLimits(t *target, finish chat.FinishImport) chat.Command {
	if !t.limitsHistory() {
		return finish
	}
	cmd := chat.FinishLimitedImport{Finish: finish}
	access := p.historyAccessOf(t)
	seqByTS := map[int64]uint64{}
	for _, uid := range finish.Members {
		ts := access.firstTS(uid)
		if seqByTS[ts] == 0 {
			seqByTS[ts] = t.firstSeqFrom(ts)
		}
		cmd.First = append(cmd.First, seqByTS[ts])
	}
	return cmd
}

// reportUnknownReaders reports the private rooms whose members lose access to the history, because the export doesn't
// say what they could read.
func (r *importRun) reportUnknownReaders() error {
	for _, t := range r.targets {
		if !t.limitsHistory() || t.imported.Public || t.current.SharedHistory {
			continue
		}
		access := r.historyAccessOf(t)
		isUnknown := func(who *person) bool {
			return who.role.IsRealAccount() && access.listed[who.uid] == 0 && access.firstTS(who.uid) == readsNothing
		}
		if len(t.entries) > 0 && slices.ContainsFunc(t.members, isUnknown) {
			r.report.addAdaptation("readers",
				"%s: the export does not say which messages each member could read, so only the owners get the history. "+
					"An owner can share it with parley room share %s", t.name, t.name[1:])
		}
	}
	return nil
}

// planLateMembers prepares the update of a room with a hidden history. All current members can read the messages that
// an update adds, so it postpones adding the members who may not read all of them. It returns a warning if someone
// would still be able to read more than in the exported cluster.
func (r *importRun) planLateMembers(t *target) (warning string, _ error) {
	if !t.imported.Done || !t.limitsHistory() || len(t.entries) == 0 {
		return "", nil
	}
	if err := r.checkOnlyBuilder().compare(t); err != nil {
		return "", err
	}
	oldestNew := int64(readsNothing)
	if i := slices.IndexFunc(t.entries, func(e entry) bool { return e.presence == absent }); i >= 0 {
		oldestNew = t.entries[i].ts
	}
	access := r.historyAccessOf(t)
	var names []string
	members := r.currentMembers(t)
	noted := setOf(t.note.Members)
	for _, who := range t.members {
		isMember := members[who.uid]
		isNew := !isMember && who.role.IsRealAccount() && !noted[who.uid]
		switch first := access.firstTS(who.uid); {
		case isMember && access.listed[who.uid] > oldestNew, isNew && t.current.SharedHistory && first > t.entries[0].ts:
			names = append(names, who.name)
		case isNew && first > oldestNew:
			t.joinsLast = append(t.joinsLast, who)
		}
	}
	if names == nil {
		return "", nil
	}
	return fmt.Sprintf("In %s, %s would be able to read messages that were hidden from them in the exported cluster",
		t.shownName(), strings.Join(names, ", ")), nil
}

// addLateMembers adds the members that syncMembers has postponed, now that the new messages are stored.
func (r *importRun) addLateMembers() error {
	for _, t := range r.targets {
		for _, who := range t.postponed {
			if r.adjustRoom(t, chat.AdjustAddMember, who.uid, "", who.name+" is added, and reads only future messages") {
				t.note.Members = append(t.note.Members, who.uid)
				r.saveNoteIfOK(t.key(), t.note)
			}
		}
	}
	return r.changeErr
}
