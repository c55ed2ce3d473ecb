package slackimport

import (
	"slices"

	"parley/core/chat"
)

// merge is a three-way merge of what is attached to a message: its reactions and its pin. The lists hold their
// checksums, as givenIn returns them. compare.go explains the baseline.
type merge struct {
	baseline, inParley, inSlack []uint32

	uncertain bool // the baseline is unknown
	doubted   int  // how many admitOrDoubt has left out for that reason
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
	default: // all that it has is from the earlier export
		g.baseline = g.inParley
	}
	return g
}

// admitOrDoubt decides whether a reaction or pin of the export is added. Without a baseline, a new one looks like one
// that somebody has taken back in Parley. If that is possible, it is left out, and counted.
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

// isWithdrawn reports whether an earlier export had a reaction or pin that this one lacks.
func (g *merge) isWithdrawn(sum uint32) bool {
	return slices.Contains(g.baseline, sum) && !slices.Contains(g.inSlack, sum)
}

// mergeAttached makes a step add the reactions and the pin that are new in Slack, and withdraw those that have gone.
func (a *amendment) mergeAttached(step *chat.ImportMessage) {
	if a.older || a.e.is(hasEditRecord) { // neither tells what the message has in Slack now
		return
	}
	g := newMerge(a.head, &a.want)
	step.Reactions = reactionsWhere(a.want.Reactions, func(sum uint32, by chat.UID) bool {
		account, lives := a.living[by]
		hasSignedIn := lives && !account.Unclaimed
		return g.admitOrDoubt(sum, hasSignedIn)
	})
	if a.want.lostReactions == 0 { // else the export does not list all
		isWithdrawn := func(sum uint32, _ chat.UID) bool { return g.isWithdrawn(sum) }
		step.Late.Withdrawn = reactionsWhere(a.head.Reactions, isWithdrawn)
	}
	step.Late.Unpins = a.head.PinnedBy != 0 && g.isWithdrawn(pinSum)
	if a.want.PinnedBy != 0 {
		admitted := g.admitOrDoubt(pinSum, true) // somebody else may have unpinned it
		if admitted {
			step.PinnedBy = a.want.PinnedBy
		}
	}
	a.t.tally.doubted += g.doubted
	if g.doubted == 0 { // else a baseline would hide the doubt from later reports
		a.note.setBaseline(g.inSlack)
		a.note.attached = a.e.attached
	}
}

// needsBaseline reports whether a root that the export only names must get its baseline now. While nobody has touched
// it, all its reactions are known to be from Slack. But the late replies that this import adds count as touching it.
func (c *comparison) needsBaseline(e *entry, m *stored) bool {
	asImported := !m.Touched && !m.Basis.Unsent && !m.isRevised()
	return !c.checks && e.is(isMissing) && m.awaitsFirstNote() && asImported
}

// writeBaseline notes that the reactions and the pin of a message of one part are from Slack. It changes nothing else.
func (a *amendment) writeBaseline() error {
	a.note.setBaseline(givenIn(a.head.Reactions, a.head.PinnedBy))
	if len(a.note.given) > 0 {
		a.note.attached = sumOf("unknown") // no entry agrees with this, so the next export's record is read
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

// attachedIn counts the reactions and pins that a step adds or withdraws.
func attachedIn(step *chat.ImportMessage) int {
	n := len(givenIn(step.Reactions, step.PinnedBy)) + len(givenIn(step.Late.Withdrawn, 0))
	if step.Late.Unpins {
		n++
	}
	return n
}
