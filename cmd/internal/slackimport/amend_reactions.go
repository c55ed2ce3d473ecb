package slackimport

import (
	"slices"

	"parley/core/chat"
)

// reactionMerge is a three-way merge of a message's reactions and pin. The slices hold checksums from
// reactionAndPinSums. compare.go defines the baseline.
type merge struct {
	baseline, inParley, inSlack []uint32

	uncertain bool // the baseline is unknown
	doubted   int  // additions skipped because the baseline is unknown
}

func newMerge(m *stored, want *converted) merge {
	g := merge{
		baseline: m.note.given,
		inParley: givenIn(m.Reactions, m.PinnedBy),
		inSlack:  givenIn(want.Reactions, want.PinnedBy),
	}
	switch {
	case m.hasBaseline():
	case m.Touched:
		g.uncertain = true
	default: // untouched in Parley, so everything came from the earlier export
		g.baseline = g.inParley
	}
	return g
}

// shouldAdd reports whether to add a reaction or pin from the export. Without a baseline, a new reaction can't be
// distinguished from one that a user removed in Parley. If such a removal is possible, the addition is skipped and
// counted.
func (g *merge) admitOrDoubt(sum uint32, mayBeTakenBack bool) bool {
	if slices.Contains(g.inParley, sum) || slices.Contains(g.baseline, sum) {
		return false
	}
	if g.uncertain && mayBeTakenBack {
		g.doubted++
		return false
	}
	return true
}

// isWithdrawn reports whether a reaction or pin was in an earlier export but is missing from this one.
func (g *merge) isWithdrawn(sum uint32) bool {
	return slices.Contains(g.baseline, sum) && !slices.Contains(g.inSlack, sum)
}

// mergeReactionsAndPin updates step to add the reactions and pin that are new in Slack, and to remove those that were
// removed there.
func (a *amendment) mergeAttached(step *chat.ImportMessage) {
	if a.older || a.e.is(hasEditRecord) { // neither shows the message's current state in Slack
		return
	}
	g := newMerge(a.head, &a.want)
	step.Reactions = reactionsWhere(a.want.Reactions, func(sum uint32, by chat.UID) bool {
		account, lives := a.living[by]
		hasSignedIn := lives && !account.Unclaimed
		return g.admitOrDoubt(sum, hasSignedIn)
	})
	if a.want.lostReactions == 0 { // otherwise the export's list is incomplete
		isWithdrawn := func(sum uint32, _ chat.UID) bool { return g.isWithdrawn(sum) }
		step.Late.Withdrawn = reactionsWhere(a.head.Reactions, isWithdrawn)
	}
	step.Late.Unpins = a.head.PinnedBy != 0 && g.isWithdrawn(pinSum)
	if a.want.PinnedBy != 0 {
		admitted := g.admitOrDoubt(pinSum, true) // any other user could have unpinned it
		if admitted {
			step.PinnedBy = a.want.PinnedBy
		}
	}
	a.t.tally.doubted += g.doubted
	// Record a baseline only if nothing was skipped, or later reports would no longer mention the uncertainty.
	if g.doubted == 0 {
		a.note.setBaseline(g.inSlack)
		a.note.attached = a.e.attached
	}
}

// needsBaseline reports whether a baseline must be recorded now for a thread root that the export refers to but doesn't
// contain. While the root is untouched, all its reactions are known to come from Slack. The late replies that this
// import adds would mark it as touched.
func (c *comparison) needsBaseline(e *entry, m *stored) bool {
	asImported := !m.Touched && !m.Basis.Unsent && !m.isRevised()
	return !c.checks && e.is(isMissing) && m.awaitsFirstNote() && asImported
}

// writeBaseline records a single-part message's current reactions and pin as its baseline. It changes nothing else.
func (a *amendment) writeBaseline() error {
	a.note.setBaseline(givenIn(a.head.Reactions, a.head.PinnedBy))
	if len(a.note.given) > 0 {
		// No entry matches this checksum, which forces the next import to read the record.
		a.note.attached = sumOf("unknown")
	}
	return a.sendAll([]chat.ImportMessage{a.stepFor(a.head, "")}, a.storedFiles())
}

func (n *messageNote) setBaseline(sums []uint32) {
	n.given = sums
	n.flags &^= noteNoBaseline
}

// reactionsWhere returns a copy of the reactions that keep accepts.
func reactionsWhere(all []chat.ImportedReaction, keep func(sum uint32, by chat.UID) bool) []chat.ImportedReaction {
	var list []chat.ImportedReaction
	for _, r := range all {
		drop := func(by chat.UID) bool { return !keep(reactionSum(r.Emoji, by), by) }
		r.By = slices.DeleteFunc(slices.Clone(r.By), drop)
		if len(r.By) > 0 {
			list = append(list, r)
		}
	}
	return list
}

// countReactionChanges counts the reactions and pins that a step adds or removes.
func attachedIn(step *chat.ImportMessage) int {
	n := len(givenIn(step.Reactions, step.PinnedBy)) + len(givenIn(step.Late.Withdrawn, 0))
	if step.Late.Unpins {
		n++
	}
	return n
}
