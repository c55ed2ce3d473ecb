package backuplog

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"
)

// Catalog determines what can be restored from a backup location. It connects backups and segments by their log hashes
// and never by log index alone, because after a rollback two histories can have the same cluster, server, index and
// term.
type Catalog struct {
	Backups []Backup
	Chains  []*Chain // sorted by last log index, highest first
	finder  segmentSearcher
}

// segmentSearcher finds restore points by reading the contents of segments.
type segmentSearcher interface {
	// pointAt returns the restore point of chain t at a log index, which must be in the chain's range.
	pointAt(t *Chain, index uint64) (RestorePoint, error)
	// lastPointBefore returns the last restore point of chain t, from base on, before the first entry captured later
	// than date.
	lastPointBefore(t *Chain, base RestorePoint, date int64) (RestorePoint, error)
}

// RestorePoint is a state that can be restored: the state after applying a log entry.
type RestorePoint struct {
	Link
	Date int64 // when the entry was captured or the full backup was taken, in Unix milliseconds
}

// Time returns p.Date as a time.Time.
func (p RestorePoint) Time() time.Time { return time.UnixMilli(p.Date).UTC() }

func (p RestorePoint) String() string {
	return fmt.Sprintf("index %d (%s)", p.Index, p.Time().Format(time.RFC3339))
}

// Backup is a full backup whose header could be read.
type Backup struct {
	Name   string
	Server ServerID
	RestorePoint
	IsAbandoned bool // it was renamed after a rollback
}

// Chain is a maximal sequence of one server's connected segments. Each full backup is also a chain, without segments.
type Chain struct {
	ID          string // normally the series of its last segment, which stays the same while the chain grows
	Server      ServerID
	Start       Link
	End         RestorePoint
	IsAbandoned bool
	spans       []Span // in log order
}

// Branch is one history of a cluster. A rollback starts another.
type Branch struct {
	Chains []*Chain // sorted by last log index, highest first
}

// Top returns the chain that reaches furthest, whose ID names the branch.
func (b Branch) Top() *Chain { return b.Chains[0] }

// RestorePath is a route to a restore point: a full backup, and the chain of segments to replay on it.
type RestorePath struct {
	Base  Backup
	Chain *Chain
	To    RestorePoint
}

// Target selects a point. If neither Index nor Time is set, it selects the latest one.
type Target struct {
	Index   uint64
	Time    time.Time
	Branch  string // the ID of a chain; empty if there must be only one candidate
	Cluster string // an abbreviated cluster ID whose branches take precedence; may be empty
}

// IsLatest reports whether t selects the latest point.
func (t Target) IsLatest() bool { return t.Index == 0 && t.Time.IsZero() }

// Errors from Choose.
var (
	ErrOutOfRange = errors.New("no backup covers that point")
	ErrNoBranch   = errors.New("there is no such branch")
)

// GapError means that the newest segments can't be reached from any full backup.
type GapError struct {
	Before RestorePath // the route to the last restorable point
	Last   uint64      // the log index at which the unreachable segments end
}

func (e *GapError) Error() string {
	return fmt.Sprintf("the log has a gap after %v, so the later changes, up to index %d, cannot be restored",
		e.Before.To, e.Last)
}

// AmbiguousTargetError means that several branches match a target.
type AmbiguousTargetError struct{ Branches []Branch }

func (e *AmbiguousTargetError) Error() string {
	return fmt.Sprintf("%d different histories match, because of a rollback, a restore or a shared location",
		len(e.Branches))
}

func newCatalog(backups []Backup, surveys []*FolderSummary, f segmentSearcher) *Catalog {
	c := &Catalog{Backups: slices.Clone(backups), finder: f}
	slices.SortStableFunc(c.Backups, func(a, b Backup) int { return cmp.Compare(b.Index, a.Index) })
	for _, s := range surveys {
		tips := s.terminalSpans()
		for _, tip := range tips {
			t := s.chainEndingAt(tip)
			if slices.ContainsFunc(tips, func(other Span) bool { return other != tip && other.Subfolder.Series == t.ID }) {
				t.ID = chainIDOf(tip.To) // the series has forked
			}
			c.Chains = append(c.Chains, t)
		}
	}
	for _, b := range c.Backups {
		c.Chains = append(c.Chains,
			&Chain{ID: chainIDOf(b.Link), Server: b.Server, Start: b.Link, End: b.RestorePoint, IsAbandoned: b.IsAbandoned})
	}
	slices.SortStableFunc(c.Chains, func(a, b *Chain) int { return cmp.Compare(b.End.Index, a.End.Index) })
	return c
}

func chainIDOf(l Link) string { return fmt.Sprintf("%.4x", l.Hash) }

func (s *FolderSummary) chainEndingAt(tip Span) *Chain {
	t := &Chain{ID: tip.Subfolder.Series, Server: s.Server, Start: tip.From, End: RestorePoint{tip.To, tip.Date},
		IsAbandoned: tip.IsAbandoned, spans: []Span{tip}}
	earlier, _ := s.spansLeadingTo(tip.From)
	for _, st := range earlier {
		if st.To == t.Start {
			t.spans = append(t.spans, st)
			t.Start = st.From
		}
	}
	slices.Reverse(t.spans)
	return t
}

func (t *Chain) covers(index uint64) bool { return t.Start.Index <= index && index <= t.End.Index }

// clockSlack is how far the dates of the same history may disagree, in milliseconds.
const clockSlack = 60_000

// Branches groups the chains by history. A chain from before a fork can belong to several branches.
func (c *Catalog) Branches() (branches []Branch) {
	for _, t := range c.Chains {
		isPlaced := false
		for i, b := range branches {
			if c.isChainInBranch(t, b) {
				branches[i].Chains = append(b.Chains, t)
				isPlaced = true
			}
		}
		if !isPlaced {
			branches = append(branches, Branch{[]*Chain{t}})
		}
	}
	return branches
}

// isChainInBranch reports whether the end of chain t is part of branch b. If a gap prevents comparing their log hashes,
// it relies on the server's abandonment markers and on the order of their dates.
func (c *Catalog) isChainInBranch(t *Chain, b Branch) bool {
	top := b.Top()
	if t.Server.Cluster() != top.Server.Cluster() {
		return false
	}
	for _, other := range b.Chains {
		if other.covers(t.End.Index) {
			if p, err := c.finder.pointAt(other, t.End.Index); err == nil {
				return p.Link == t.End.Link
			}
		}
	}
	return t.IsAbandoned == top.IsAbandoned && t.End.Date <= top.End.Date+clockSlack
}

// fullBackupsOn returns the full backups from which a chain can be replayed, newest first. After an error, the list may
// be incomplete.
func (c *Catalog) fullBackupsOn(t *Chain) (found []Backup, failure error) {
	for _, b := range c.Backups {
		if b.Server.Cluster() != t.Server.Cluster() || !t.covers(b.Index) {
			continue
		}
		if p, err := c.finder.pointAt(t, b.Index); err != nil {
			failure = cmp.Or(failure, err)
		} else if p.Link == b.Link {
			found = append(found, b)
		}
	}
	return found, failure
}

// Ranges returns routes that together cover the restorable points of a branch, newest first. After an error, the list
// may be incomplete.
func (c *Catalog) Ranges(b Branch) (ranges []RestorePath, failure error) {
	for _, t := range b.Chains {
		bases, err := c.fullBackupsOn(t)
		failure = cmp.Or(failure, err)
		if len(bases) == 0 {
			continue
		}
		oldest := bases[len(bases)-1]
		if n := len(ranges); n == 0 || oldest.Index < ranges[n-1].Base.Index {
			ranges = append(ranges, RestorePath{oldest, t, t.End})
		}
	}
	return ranges, failure
}

// Salvage returns the parts of a route that remain after its replay has failed with err: the part before an unusable
// segment, and the part from the next full backup on.
func (c *Catalog) Salvage(r RestorePath, err error) (parts []RestorePath) {
	resume := r.Base.Index + 1
	if broken, is := errors.AsType[*SegmentError](err); is {
		resume = max(resume, broken.Last)
		if broken.Before <= r.Base.Index {
			parts = append(parts, RestorePath{r.Base, r.Chain, r.Base.RestorePoint})
		} else if to, err := c.finder.pointAt(r.Chain, broken.Before); err == nil {
			parts = append(parts, RestorePath{r.Base, r.Chain, to})
		}
	}
	bases, _ := c.fullBackupsOn(r.Chain) // the caller already has an error to report
	for _, b := range slices.Backward(bases) {
		if resume <= b.Index && b.Index <= r.To.Index {
			return append(parts, RestorePath{b, r.Chain, r.To})
		}
	}
	return parts
}

// UnreachableChain returns a chain whose segments are newer than the latest point that Choose has selected, or nil.
// Such a chain has no usable full backup, and is not known to continue the selected route after a gap.
func (c *Catalog) UnreachableChain(target Target, r RestorePath) *Chain {
	if !target.IsLatest() || target.Branch != "" {
		return nil
	}
	for _, t := range c.Chains {
		cluster := t.Server.Cluster()
		isLater := t.End.Date > r.To.Date && (target.Cluster == "" || target.Cluster == cluster)
		if cluster == r.Chain.Server.Cluster() {
			isLater = t.End.Index > r.To.Index || (r.Chain.IsAbandoned && !t.IsAbandoned && t.End.Date > r.To.Date)
		}
		if isLater && len(t.spans) > 0 {
			return t
		}
	}
	return nil
}

// Choose returns the routes to the point that a target selects, best first.
func (c *Catalog) Choose(target Target) ([]RestorePath, error) {
	branches := c.Branches()
	if target.Branch != "" {
		i := slices.IndexFunc(branches, func(b Branch) bool {
			return slices.ContainsFunc(b.Chains, func(t *Chain) bool { return t.ID == target.Branch })
		})
		if i < 0 {
			return nil, ErrNoBranch
		}
		branches = branches[i : i+1]
	}
	type candidate struct {
		Branch
		routes []RestorePath
		err    error
	}
	var candidates []candidate
	for _, b := range branches {
		routes, err := c.routes(b, target)
		if len(routes) > 0 || err != nil {
			candidates = append(candidates, candidate{b, routes, err})
		}
	}
	isOther := func(c candidate) bool { return c.Top().Server.Cluster() != target.Cluster }
	if preferred := slices.DeleteFunc(slices.Clone(candidates), isOther); len(preferred) > 0 {
		candidates = preferred
	}
	if len(candidates) == 0 {
		return nil, ErrOutOfRange
	}
	first := candidates[0]
	choice := new(AmbiguousTargetError)
	differs := false
	for i, other := range candidates {
		choice.Branches = append(choice.Branches, other.Branch)
		isSame := first.err == nil && other.err == nil && other.routes[0].To.Link == first.routes[0].To.Link
		differs = differs || (i > 0 && !isSame)
	}
	if differs {
		return nil, choice
	}
	return first.routes, first.err
}

// routes returns the routes to the target within a branch. It returns neither routes nor an error if the target is out
// of the branch's range.
func (c *Catalog) routes(b Branch, target Target) (routes []RestorePath, failure error) {
	for _, t := range b.Chains {
		found, err := c.routesAlongChain(t, target)
		routes = append(routes, found...)
		failure = cmp.Or(failure, err)
	}
	if len(routes) == 0 {
		return nil, failure
	}
	// For a target time, prefer the highest index, because a server that was catching up has captured its entries late.
	slices.SortStableFunc(routes, func(a, b RestorePath) int {
		return cmp.Or(cmp.Compare(b.To.Index, a.To.Index), cmp.Compare(b.Base.Index, a.Base.Index))
	})
	best := routes[0]
	// A server that has just joined has no full backup yet. That must not block a restore from another server's
	// backups.
	top := b.Top()
	isAlmostLatest := best.Chain.Server != top.Server && best.To.Date+clockSlack >= top.End.Date && failure == nil
	if target.IsLatest() && best.To.Index < top.End.Index && !isAlmostLatest {
		return nil, cmp.Or[error](failure, &GapError{best, top.End.Index})
	}
	return slices.DeleteFunc(routes, func(r RestorePath) bool { return r.To.Link != best.To.Link }), nil
}

// routesAlongChain returns a route along t from each full backup that precedes the target.
func (c *Catalog) routesAlongChain(t *Chain, target Target) (routes []RestorePath, err error) {
	date := target.Time.UnixMilli()
	if (target.Index != 0 && !t.covers(target.Index)) || (!target.Time.IsZero() && t.End.Date < date) {
		return nil, nil
	}
	bases, failure := c.fullBackupsOn(t)
	bases = slices.DeleteFunc(bases, func(b Backup) bool {
		return (target.Index != 0 && b.Index > target.Index) || (!target.Time.IsZero() && b.Date > date)
	})
	if len(bases) == 0 {
		return nil, failure
	}
	to := t.End
	if target.Index == bases[0].Index {
		to = bases[0].RestorePoint
	} else if target.Index != 0 {
		to, err = c.finder.pointAt(t, target.Index)
	} else if !target.IsLatest() {
		to, err = c.finder.lastPointBefore(t, bases[0].RestorePoint, date)
	}
	if err != nil {
		return nil, err
	}
	for _, b := range bases {
		routes = append(routes, RestorePath{b, t, to})
	}
	return routes, nil
}
