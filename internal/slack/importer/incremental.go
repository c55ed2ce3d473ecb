package importer

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
)

// This file plans incremental imports. It determines how the export relates to earlier imports, and which
// conversations receive its messages.

// zeroIfFuture returns ns, a time in Unix nanoseconds, or 0 if it is more than a day ahead of the local clock. Such a
// time is wrong, and would make every later export or edit appear older.
func zeroIfFuture(ns int64) int64 {
	if ns == 0 || ns > time.Now().Add(24*time.Hour).UnixNano() {
		return 0
	}
	return ns
}

// classifyExport determines whether the export is older or newer than those imported before, or from another workspace.
func (p *plan) classifyExport() {
	ours := p.people.sourceKey("")
	known := false
	lastMark := int64(0)
	for _, c := range p.site.Conversations {
		if strings.HasPrefix(c.Source, ours) {
			first, last := decodeMark(c.Mark)
			lastMark = max(lastMark, zeroIfFuture(first), zeroIfFuture(last))
			known = true
		}
	}
	if !p.readNote(p.workspaceKey(), &p.workspaceState) {
		p.workspaceState = workspaceNote{Newest: lastMark, Unnoted: lastMark}
	}
	p.importedWithoutNotes = known && p.workspaceState.Followed == 0
	p.isOlderExport = p.latestTime < p.workspaceState.Newest
	p.isNewerExport = p.latestTime > max(p.workspaceState.Followed, p.workspaceState.Unnoted)
	if i := slices.IndexFunc(p.site.Accounts, func(a chat.ImportedAccount) bool {
		return strings.Contains(a.Source, "/")
	}); i >= 0 {
		p.isOtherWorkspace = !strings.HasPrefix(p.site.Accounts[i].Source, ours)
	}
	switch export := &p.report.Changes.Export; {
	case !known && p.isOtherWorkspace:
		*export = OtherWorkspace
	case !known:
		*export = FirstExport
	case p.isOlderExport:
		*export = OlderExport
	case p.isNewerExport:
		*export = LaterExport
	default:
		*export = SameAge
	}
}

// checkSameWorkspace rejects an export without a workspace ID that shares a conversation ID with an earlier import, but
// none of its users. Conversation IDs can collide between workspaces.
func (p *plan) checkSameWorkspace() error {
	listed := slices.DeleteFunc(slices.Clone(p.people.all), func(who *person) bool { return !who.inUserList })
	if p.people.team != "" || len(listed) == 0 ||
		slices.ContainsFunc(listed, func(who *person) bool { return who.alreadyImported }) {
		return nil
	}
	for _, c := range p.conversations {
		if _, known := p.conversationBySource[p.people.sourceKey(c.id)]; known {
			return newImportError("add a team_id to its users in users.json, or use a new cluster",
				"this export comes from a different workspace: an earlier import has the ID of %s, but none of its users",
				c.title())
		}
	}
	return nil
}

// newTarget returns a target for c, including any state that the cluster already has for it. suffix distinguishes
// several targets of one conversation.
func (p *plan) newTarget(c *exportedConversation, suffix string) *target {
	t := &target{exported: c, source: p.people.sourceKey(c.sourceID() + suffix), kind: c.kind, archived: bool(c.record.Archived)}
	p.loadTargetState(t)
	p.resumed = p.resumed || t.id != 0
	p.readNote(t.restoreKey(), &t.restored)
	if t.hasNote = p.readNote(t.key(), &t.note); !t.hasNote {
		t.note.Unnoted = t.imported.Messages
	}
	return t
}

// loadTargetState copies a target's state from the site, and reports whether the cluster has the conversation.
func (p *plan) loadTargetState(t *target) bool {
	i, known := p.conversationBySource[t.source]
	if known {
		t.id = p.site.Conversations[i].ID
		t.imported = p.site.Conversations[i]
	}
	if known && i < len(p.site.States) {
		t.current = p.site.States[i]
	}
	return known
}

func (p *plan) wasDeleted(t *target) bool {
	return t.id == 0 && p.deletedSources[t.source]
}

// addIncrementalTargets plans a conversation from feature level 8, assigning its messages to the conversation already
// imported. There are two exceptions: messages in the range of an extra room created by an import below level 8, and
// messages by a third author in a DM.
func (p *plan) addIncrementalTargets(c *exportedConversation) error {
	main := p.newTarget(c, "")
	if main.imported.Public && !main.imported.Done && c.kind != public {
		return main.conflictError("an earlier import started %s as a public room, but it is private in this export")
	}
	all := []*target{main}
	for n := 2; ; n++ {
		t := p.newTarget(c, fmt.Sprint("+", n))
		t.isExtra = true
		if t.id != 0 {
			all = append(all, t)
		} else if !p.wasDeleted(t) {
			break
		}
	}
	main.entries = c.entries
	c.entries = nil
	if len(all) > 1 {
		distributeEntries(all)
	}
	main = p.replaceGeneral(main)
	all[0] = main
	for suffix := "+matched"; p.includesReplacedAccount(main); suffix += "+" {
		next := p.newTarget(c, suffix)
		next.entries = slices.Clone(main.entries)
		next.replaces = append(main.replaces, main)
		main = next
		all[0] = next
	}
	if main.current.Pair != [2]chat.UID{} {
		all = append(all, p.splitOffThirdParties(main))
	}
	for _, t := range all {
		p.addTargetIfNeeded(t)
	}
	return nil
}

func (p *plan) addTargetIfNeeded(t *target) {
	wasImported := t.id != 0 && (t.imported.Done || t.imported.Messages > 0)
	switch {
	case p.wasDeleted(t) && !p.withDeleted:
		for range t.entries {
			p.report.skip(erasedInParley)
		}
		p.report.addAdaptation("deleted",
			"%s was deleted in Parley and is skipped. To import it again, pass --with-deleted-rooms",
			t.exported.title())
	case len(t.entries) > 0 || wasImported || (t.exported.kind > group && !t.isExtra):
		if len(t.entries) > 0 {
			t.firstTS = t.entries[0].ts
		}
		t.addEdits()
		t.entries = linkThreads(t.entries)
		p.targets = append(p.targets, t)
	}
}

// distributeEntries moves each of the first target's entries to the target whose imported ts range contains it. Replies
// outside all ranges follow their roots.
func distributeEntries(all []*target) {
	spans := make([][2]int64, len(all))
	for i, t := range all {
		spans[i][0], spans[i][1] = decodeMark(t.imported.Mark)
	}
	find := func(ts int64) int {
		return slices.IndexFunc(spans, func(span [2]int64) bool { return ts != 0 && span[0] <= ts && ts <= span[1] })
	}
	entries := all[0].entries
	all[0].entries = nil
	for _, e := range entries {
		i := find(e.ts)
		if i < 0 {
			i = max(find(e.threadTS), 0)
		}
		all[i].entries = append(all[i].entries, e)
	}
}

// includesReplacedAccount reports whether t is a DM or group DM with an account that a match has replaced. Its
// participants can't be changed, so it is imported again as a new conversation.
func (p *plan) includesReplacedAccount(t *target) bool {
	if t.id == 0 {
		return false
	}
	if p.rematched[t.current.Pair[0]] != 0 || p.rematched[t.current.Pair[1]] != 0 {
		return true
	}
	if !chat.IsGroup(t.imported.Name) {
		return false
	}
	for name := range strings.SplitSeq(t.imported.Name, ",") {
		for _, who := range p.byFormerName[name] {
			hasReplacement := slices.ContainsFunc(t.current.Members, func(m chat.ImportedMember) bool { return m.UID == who.uid })
			if t.hasNote == slices.Contains(t.note.Members, who.formerUID) && !hasReplacement {
				return true
			}
		}
	}
	return false
}

// splitOffThirdParties moves the messages that neither participant of a DM wrote to a new target, which it returns.
func (p *plan) splitOffThirdParties(pair *target) *target {
	t := p.newTarget(pair.exported, "+others")
	t.isExtra = true
	pair.entries = slices.DeleteFunc(pair.entries, func(e entry) bool {
		outside := !e.is(isTombstone) &&
			(e.author == noAuthor || e.is(isNotice) || !slices.Contains(pair.current.Pair[:], p.people.all[e.author].uid))
		if outside {
			t.entries = append(t.entries, e)
		}
		return outside
	})
	return t
}

// keepKind overrides a target's kind with that of the conversation that an earlier run created, regardless of this
// export.
func (t *target) keepKind() {
	switch name := t.imported.Name; {
	case t.imported.Public:
		t.kind = public
	case t.id == 0:
	case t.imported.Done && name == "":
		t.kind = direct
	case t.imported.Done && !chat.IsRoom(name):
		t.kind = group
	case t.kind == public:
		t.kind = private
	}
}
