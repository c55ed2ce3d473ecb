package importer

import (
	"slices"

	"parley/core/chat"
)

// reactionMerge is a three-way merge of a message's reactions and pin. The slices hold checksums from
// reactionAndPinSums. compare.go defines the baseline.
type reactionMerge struct {
	baseline, inParley, inSlack []uint32

	uncertain        bool // the baseline is unknown
	skippedUncertain int  // additions skipped because the baseline is unknown
}

func newReactionMerge(m *storedMessage, want *convertedMessage) reactionMerge {
	g := reactionMerge{
		baseline: m.note.baseline,
		inParley: reactionAndPinSums(m.Reactions, m.PinnedBy),
		inSlack:  reactionAndPinSums(want.Reactions, want.PinnedBy),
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
func (g *reactionMerge) shouldAdd(sum uint32, mayBeTakenBack bool) bool {
	if slices.Contains(g.inParley, sum) || slices.Contains(g.baseline, sum) {
		return false
	}
	if g.uncertain && mayBeTakenBack {
		g.skippedUncertain++
		return false
	}
	return true
}

// isWithdrawn reports whether a reaction or pin was in an earlier export but is missing from this one.
func (g *reactionMerge) isWithdrawn(sum uint32) bool {
	return slices.Contains(g.baseline, sum) && !slices.Contains(g.inSlack, sum)
}

// mergeReactionsAndPin updates step to add the reactions and pin that are new in Slack, and to remove those that were
// removed there.
func (a *amendment) mergeReactionsAndPin(step *chat.ImportMessage) {
	if a.isOlderExport || a.entry.is(hasEditRecord) { // neither shows the message's current state in Slack
		return
	}
	g := newReactionMerge(a.firstPart, &a.want)
	step.Reactions = reactionsWhere(a.want.Reactions, func(sum uint32, by chat.UID) bool {
		account, lives := a.livingAccounts[by]
		hasSignedIn := lives && !account.Unclaimed
		return g.shouldAdd(sum, hasSignedIn)
	})
	if a.want.lostReactions == 0 { // otherwise the export's list is incomplete
		isWithdrawn := func(sum uint32, _ chat.UID) bool { return g.isWithdrawn(sum) }
		step.Late.Withdrawn = reactionsWhere(a.firstPart.Reactions, isWithdrawn)
	}
	step.Late.Unpins = a.firstPart.PinnedBy != 0 && g.isWithdrawn(pinSum)
	if a.want.PinnedBy != 0 {
		admitted := g.shouldAdd(pinSum, true) // any other user could have unpinned it
		if admitted {
			step.PinnedBy = a.want.PinnedBy
		}
	}
	a.target.stats.uncertainReactions += g.skippedUncertain
	// Record a baseline only if nothing was skipped, or later reports would no longer mention the uncertainty.
	if g.skippedUncertain == 0 {
		a.note.setBaseline(g.inSlack)
		a.note.reactionsSum = a.entry.reactionsSum
	}
}

// needsBaseline reports whether a baseline must be recorded now for a thread root that the export refers to but doesn't
// contain. While the root is untouched, all its reactions are known to come from Slack. The late replies that this
// import adds would mark it as touched.
func (c *comparison) needsBaseline(e *entry, m *storedMessage) bool {
	asImported := !m.Touched && !m.Basis.Unsent && !m.isRevised()
	return !c.checkOnly && e.is(isMissing) && m.awaitsFirstNote() && asImported
}

// writeBaseline records a single-part message's current reactions and pin as its baseline. It changes nothing else.
func (a *amendment) writeBaseline() error {
	a.note.setBaseline(reactionAndPinSums(a.firstPart.Reactions, a.firstPart.PinnedBy))
	if len(a.note.baseline) > 0 {
		// No entry matches this checksum, which forces the next import to read the record.
		a.note.reactionsSum = checksum("unknown")
	}
	return a.sendAll([]chat.ImportMessage{a.stepFor(a.firstPart, "")}, a.storedFiles())
}

func (n *messageNote) setBaseline(sums []uint32) {
	n.baseline = sums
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
func countReactionChanges(step *chat.ImportMessage) int {
	n := len(reactionAndPinSums(step.Reactions, step.PinnedBy)) + len(reactionAndPinSums(step.Late.Withdrawn, 0))
	if step.Late.Unpins {
		n++
	}
	return n
}
