package slackimport

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"parley/core/chat"
)

// The part of the plan that is about earlier imports: how the export relates to them, and where its
// messages go from level 8 on.

// updates reports whether the feature level lets an import continue conversations.
func (p *plan) updates() bool { return p.site.Level >= chat.Upkeep }

// unlessFuture returns a time in nanoseconds, or 0 if it is more than a day ahead of this machine's clock. Such a time
// is wrong, and would make all later exports or edits count as older.
func unlessFuture(ns int64) int64 {
	if ns == 0 || ns > time.Now().Add(24*time.Hour).UnixNano() {
		return 0
	}
	return ns
}

// relate finds out whether the export is older or newer than those before.
func (p *plan) relate() error {
	ours := p.people.source("")
	known := false
	lastMark := int64(0)
	for _, c := range p.site.Conversations {
		if strings.HasPrefix(c.Source, ours) {
			first, last := spanOf(c.Mark)
			lastMark = max(lastMark, unlessFuture(first), unlessFuture(last))
			known = true
		}
	}
	if !p.readNote(p.workspaceKey(), &p.workspace) {
		p.workspace = workspaceNote{Newest: lastMark, Unnoted: lastMark}
	}
	p.unnoted = known && p.workspace.Followed == 0
	p.older = p.horizon < p.workspace.Newest
	p.newer = p.horizon > max(p.workspace.Followed, p.workspace.Unnoted)
	if i := slices.IndexFunc(p.site.Accounts, func(a chat.ImportedAccount) bool {
		return strings.Contains(a.Source, "/")
	}); i >= 0 {
		p.foreign = !strings.HasPrefix(p.site.Accounts[i].Source, ours)
	}
	switch export := &p.report.Changes.Export; {
	case !known && p.foreign:
		*export = OtherWorkspace
	case !known:
		*export = FirstExport
	case p.older:
		*export = OlderExport
	case p.newer:
		*export = LaterExport
	default:
		*export = SameAge
	}
	return p.refuseLookalike()
}

// refuseLookalike is for exports that name no workspace. Their conversations are known only by ids, which another
// workspace may have too.
func (p *plan) refuseLookalike() error {
	listed := slices.DeleteFunc(slices.Clone(p.people.all), func(who *person) bool { return !who.listed })
	if p.people.team != "" || !p.updates() || len(listed) == 0 ||
		slices.ContainsFunc(listed, func(who *person) bool { return who.made }) {
		return nil
	}
	for _, c := range p.conversations {
		if _, known := p.earlier[p.people.source(c.id)]; known {
			return refusal("give its people a team_id in users.json, or use a new cluster",
				"this export is of another workspace: an earlier import has the id of %s, but none of its people",
				c.title())
		}
	}
	return nil
}

// newTarget returns a target for c, with what the cluster already has of it. suffix tells several targets of one
// conversation apart.
func (p *plan) newTarget(c *conversation, suffix string) *target {
	t := &target{from: c, source: p.people.source(c.id + suffix), kind: c.kind, archived: bool(c.record.Archived)}
	p.lookUp(t)
	p.resumed = p.resumed || t.id != 0
	p.readNote(t.restoreKey(), &t.restored)
	if t.noted = p.readNote(t.key(), &t.note); !t.noted {
		t.note.Unnoted = t.earlier.Messages
	}
	return t
}

// lookUp gives a target what the site says of it, if anything.
func (p *plan) lookUp(t *target) bool {
	i, known := p.earlier[t.source]
	if known {
		t.id = p.site.Conversations[i].ID
		t.earlier = p.site.Conversations[i]
	}
	if known && i < len(p.site.States) {
		t.now = p.site.States[i]
	}
	return known
}

func (p *plan) wasDeleted(t *target) bool {
	return t.id == 0 && slices.Contains(p.site.Deleted, t.source)
}

// continueTargets gives a conversation's messages to the place that it has. Two kinds go elsewhere: those for which an
// import below level 8 has made further rooms, and those of a third author in a direct conversation.
func (p *plan) continueTargets(c *conversation) error {
	main := p.newTarget(c, "")
	if main.earlier.Public && !main.earlier.Done && c.kind != public {
		return main.conflict("an earlier import has begun %s as a public room, but it is private in this export")
	}
	all := []*target{main}
	for n := 2; ; n++ {
		t := p.newTarget(c, fmt.Sprint("+", n))
		t.later = true
		if t.id != 0 {
			all = append(all, t)
		} else if !p.wasDeleted(t) {
			break
		}
	}
	main.entries = c.entries
	c.entries = nil
	if len(all) > 1 {
		spread(all)
	}
	for suffix := "+matched"; p.hasFormer(main); suffix += "+" {
		next := p.newTarget(c, suffix)
		next.entries = slices.Clone(main.entries)
		next.replaces = append(main.replaces, main)
		main = next
		all[0] = next
	}
	if main.now.Pair != [2]chat.UID{} {
		all = append(all, p.takeOutsiders(main))
	}
	for _, t := range all {
		p.addContinued(t)
	}
	return nil
}

func (p *plan) addContinued(t *target) {
	wasImported := t.id != 0 && (t.earlier.Done || t.earlier.Messages > 0)
	switch {
	case p.wasDeleted(t) && !p.withDeleted:
		for range t.entries {
			p.report.skip(erasedHere)
		}
		p.report.adapt("deleted", "%s was deleted in Parley, and is left out. --with-deleted-rooms imports it again",
			t.from.title())
	case len(t.entries) > 0 || wasImported || (t.from.kind > group && !t.later):
		if len(t.entries) > 0 {
			t.first = t.entries[0].ts
		}
		t.addEdits()
		t.entries = linkThreads(t.entries)
		p.targets = append(p.targets, t)
	}
}

// spread moves the first target's messages to the one whose span has them. Newer replies go with their roots.
func spread(all []*target) {
	spans := make([][2]int64, len(all))
	for i, t := range all {
		spans[i][0], spans[i][1] = spanOf(t.earlier.Mark)
	}
	find := func(ts int64) int {
		return slices.IndexFunc(spans, func(span [2]int64) bool { return ts != 0 && span[0] <= ts && ts <= span[1] })
	}
	entries := all[0].entries
	all[0].entries = nil
	for _, e := range entries {
		i := find(e.ts)
		if i < 0 {
			i = max(find(e.thread), 0)
		}
		all[i].entries = append(all[i].entries, e)
	}
}

// hasFormer says that a direct or group conversation is with an account that a match has replaced. Its people cannot
// change, so it is imported anew.
func (p *plan) hasFormer(t *target) bool {
	return t.id != 0 && slices.ContainsFunc(p.people.all, func(who *person) bool {
		if who.former == 0 {
			return false
		}
		if slices.Contains(t.now.Pair[:], who.former) {
			return true
		}
		isNamedInGroup := chat.IsGroup(t.earlier.Name) &&
			slices.Contains(strings.Split(t.earlier.Name, ","), who.formerName)
		return isNamedInGroup && t.noted == slices.Contains(t.note.Members, who.former) &&
			!slices.ContainsFunc(t.now.Members, func(m chat.ImportedMember) bool { return m.UID == who.uid })
	})
}

// takeOutsiders moves the messages that neither partner of a direct conversation has written to a new target.
func (p *plan) takeOutsiders(pair *target) *target {
	t := p.newTarget(pair.from, "+others")
	t.later = true
	pair.entries = slices.DeleteFunc(pair.entries, func(e entry) bool {
		outside := !e.is(isTombstone) &&
			(e.author == nobody || e.is(isNotice) || !slices.Contains(pair.now.Pair[:], p.people.all[e.author].uid))
		if outside {
			t.entries = append(t.entries, e)
		}
		return outside
	})
	return t
}

// keepKind makes a target's kind agree with what an earlier run has created, whatever this export says.
func (t *target) keepKind() {
	switch name := t.earlier.Name; {
	case t.earlier.Public:
		t.kind = public
	case t.id == 0:
	case t.earlier.Done && name == "":
		t.kind = direct
	case t.earlier.Done && !chat.IsRoom(name):
		t.kind = group
	case t.kind == public:
		t.kind = private
	}
}
