package replica

import "parley/core/replica/internal/part"

// Limits bounds what a replica keeps in memory, has in progress and does in one step. A zero field means its default.
type Limits = part.Limits

// Usage describes something that has a limit: What it is, how much is Used, and the Limit.
type Usage = part.Usage

// Usages is a list of Usage values.
type Usages = part.Usages

// Usage replaces the contents of a list with the replica's usage after the last Step. The list always has the same
// items in the same order. A replica is faulty if it exceeds a limit.
func (m *Machine) Usage(u *Usages) {
	*u = (*u)[:0]
	l := &m.cfg.Limits
	m.turns.addUsage(u, &m.cfg)
	u.Add("rate buckets of accounts", len(m.door.rates), l.RateBuckets)
	u.Add("rate buckets of addresses", len(m.door.origins), l.RateBuckets)
	m.shares.addUsage(u, l)
	m.operators.addUsage(u, l)
	m.relays.addUsage(u, l)
	u.Add("compared digests", len(m.comparing.list), l.ComparedDigests)
	u.Add("waiting feeds", len(m.feeds.waiting), l.WaitingAttaches)
	u.Add("departed feeds", len(m.heard.left), l.DepartedFeeds)
	m.addReadUsage(u)
	m.files.AddUsage(u, l)
	m.notifier.AddUsage(u, l)
	m.mailer.AddUsage(u)
	m.refresher.AddUsage(u, l)
}

// addReadUsage adds the read positions of the busiest feed, and the searches in progress.
func (m *Machine) addReadUsage(u *Usages) {
	var marks, searches int
	for i := range m.feeds.subs {
		marks = max(marks, len(m.feeds.subs[i].marks))
	}
	for i := range m.fetches.out {
		if m.fetches.out[i].at == awaitingIndex {
			searches++
		}
	}
	u.Add("read positions of one feed", marks, m.cfg.Limits.FeedMarks)
	u.Add("searches", searches, m.cfg.Limits.Matches)
}
