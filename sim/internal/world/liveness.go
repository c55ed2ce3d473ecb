package world

import (
	"cmp"
	"fmt"
	"time"

	"parley/core/raft"
	"parley/core/replica"
	"parley/sim/internal/client"
	"parley/sim/internal/cluster"
	"parley/sim/internal/result"
	"parley/sim/internal/tape"
	"parley/sim/internal/timing"
	"parley/sim/plan"
)

// The checker "liveness". In the second phase of a run the core owes what is promised, and each debt has a
// time within which it is to be paid. One that is overdue is a failure that names the debt, unless the
// world knows an excuse: a small proof that can be checked (liveness_exemptions.go).

// needlessAtMost elections with an excuse are allowed, for each exile.
const needlessAtMost = 2

// living is the second phase while it lasts.
type living struct {
	began   time.Duration
	limits  limits
	probe   *client.Client // keeps the core busy
	leader  raft.ID        // settled: all of the core follow it; 0: not yet
	term    raft.Term      // then
	late    time.Duration  // when a stream of the core last carried what was sent before all healed
	haunted time.Duration  // when one of the core last took a late copy for a sign of life from its leader
	handing bool           // the leader was asked to hand over: an election is due
	backlog raft.Index     // … and its last entry then, which an heir has to get first
	heir    raft.ID        // outside the core, who was told to stand
	lateFor raft.Term      // a server was told to stand for this term before all healed, and heard it afterwards
	excused int
	commit  debt                        // of the leader's log
	applied [plan.MaxMachines + 1]debt  // by replica
	chunks  [plan.MaxMachines + 1]piece // the last of a snapshot that each has got …
	pieces  uint64                      // … and how many there were

	inherited [plan.MaxMachines + 1]raft.Index // the last entry that each has got from a far-off leader …
	farTerm   raft.Term                        // … of this term
}

// debt is something to be reached, and since when nothing has been done about it.
type debt struct {
	goal  raft.Index
	got   raft.Index // of the way there
	since time.Duration
}

// open notes how far it has got, and gives how long it has been since the last step. A goal that is reached
// gives way to the next.
func (d *debt) open(got, next raft.Index, now time.Duration) time.Duration {
	if got > d.got { // some worlds send one entry at a time
		d.got, d.since = got, now
	}
	if got >= d.goal {
		d.goal, d.since = next, now
	}
	if got >= d.goal {
		return 0
	}
	return now - d.since
}

// piece is how far a snapshot has come.
type piece struct {
	at     raft.Index
	offset uint64
}

// duty is the second phase, or several.
func (w *World) duty() {
	for _, l := range w.Plan.Phases() {
		w.trial(&l)
	}
}

func (w *World) trial(l *plan.Liveness) {
	if w.Failed() || l.For == 0 {
		return
	}
	w.Heal()
	if !w.Plan.Beyond && w.outnumbered() { // and only a minority can be kept down
		w.findAll(w.condemned)
	}
	tooCorrupt := w.Plan.Beyond && (w.Atlas.HalfIsCorrupt() || w.Atlas.Undecided())
	if w.Failed() || tooCorrupt || w.Atlas.Excused() { // nothing is promised
		return
	}
	w.Banish(l.Exiles)
	w.level(l.Even)
	for _, s := range w.Core() {
		if s.IsLeaving() { // what was ordered during the chaos is over, too
			s.Crash()
			s.Start()
		}
	}
	w.History.Phase("liveness")
	w.FinishChanges()
	w.beginLivenessChecks()
	probe := w.probe(time.Duration(l.For)) // who has nothing to save may lead for ever with a disk that is worn
	w.living.probe = probe
	w.moveFarOffLeader()
	w.await(result.LeaderDeadline, w.unsettled)
	w.Pool.Tempt(w.Now() + time.Duration(l.For))
	w.Run(w.Now() + time.Duration(l.For))
	if w.living.leader == 0 { // nobody could know whose rows are right, and so there was no debt
		w.await(result.LeaderDeadline, w.unsettled)
	}
	w.Files.FilesWork(w.endLoadFor)
	w.handOver()
	probe.EndScript()
	owed := func() string { return w.owed(probe) }
	w.await(result.AnswerDeadline, owed)
	w.living, w.Overrides.Monitor, w.Overrides.Even = nil, nil, false
	w.Pardon()
	for _, s := range w.Servers {
		if s.Up && s.Status.Resigning {
			s.Crash()
		}
	}
}

// level makes all links and clocks alike, if that is wanted.
func (w *World) level(even bool) {
	w.Overrides.Even = even
	for _, s := range w.Servers {
		if even {
			s.SetRate(0)
		}
	}
}

// progress counts what the core has applied up to an entry, and pieces of snapshots. Towards answers, it also counts the commands
// and events that clients have got.
func (w *World) progress(kind result.Deadline, goal raft.Index) uint64 {
	n := w.living.pieces + w.AppliedUpTo(goal)
	if kind == result.AnswerDeadline {
		n += w.Pool.Done() + w.Stats.Pushed
	}
	return n
}

// await lets the world go on until nothing is owed any more. While the core makes progress, however slowly, it is on its way.
// Entries that are committed after the limit is over for the first time are no progress, nor are those that a leader takes while it is
// to hand over. Nobody owes anything while nobody can know whose rows are right: then writes stop.
func (w *World) await(kind result.Deadline, debt func() string) {
	owed := func() string {
		if w.Atlas.Excused() {
			return ""
		}
		return debt()
	}
	w.Checks.Looked("liveness")
	limit := w.living.limits.of(kind)
	began, goal := w.Now(), raft.Index(len(w.Checks.Log))
	since, had, hottest := w.Now(), w.progress(kind, goal), time.Duration(0)
	paid := !w.Failed() && w.RunUntil(time.Hour, func() bool {
		if kind == result.HandOverDeadline {
			goal = w.living.backlog
		} else if w.Now() < max(began, w.living.haunted)+limit {
			goal = raft.Index(len(w.Checks.Log))
		}
		if now := w.progress(kind, goal); now > had {
			since, had = w.Now(), now
		}
		since = max(since, w.LastExportPause())
		if w.AwaitsExile() {
			since = w.Now()
		}
		if kind == result.LeaderDeadline {
			since = max(since, w.living.haunted)
		}
		hottest = max(hottest, w.Now()-since)
		return owed() == "" || w.Now()-since > limit
	}) && owed() == ""
	if !paid {
		w.Fail("liveness", "%s deadline missed: still waiting after %v, with %s: %s",
			result.DeadlineNames[kind], limit, w.Wrong(), owed())
	}
	w.took(kind, hottest, limit)
}

// haunts notes that one of the core has heard a late copy of what its leader sent in this term. Nobody can tell that
// from a leader that lives, so nobody stands until the copies end; streams, which production has, carry none.
func (w *World) haunts(s *cluster.Server, m *raft.Message, which tape.Copy) {
	role := s.Status.Raft.Role
	if w.living != nil && !w.Exiles.Holds(s.ID) && which == tape.Late &&
		m != nil && m.Kind == raft.Append && m.Term == role.Term && m.From == role.Leader {
		w.living.haunted = w.Now()
	}
}

// noteLateTransfer notes a TimeoutNow that was on its way when all healed. Its receiver cannot know that the transfer was given up.
func (w *World) noteLateTransfer(m *raft.Message, sent time.Duration) {
	if l := w.living; l != nil && m != nil && m.Kind == raft.TimeoutNow && sent < l.began {
		l.lateFor = max(l.lateFor, m.Term+1)
	}
}

// unsettled says why there is no leader yet that all of the core follow.
func (w *World) unsettled() string {
	l := w.living
	l.leader = 0
	if w.AwaitsExile() { // the leader hears nothing from a server that is still waiting after its start
		l.late = w.Now()
	}
	lead := w.Leader()
	switch {
	case lead == nil:
		return "there is no leader"
	case w.Now() < l.began+w.patience():
		return "a leader may still resign because of messages that it missed before the faults healed"
	case w.Exiles.Holds(lead.ID):
		return fmt.Sprintf("n%d leads, but is not in the healthy majority", lead.ID)
	case lead.Status.Quarantine != "": // core/raft/unfit.go
		return fmt.Sprintf("n%d leads while in quarantine, until another server has its log", lead.ID)
	case w.Plan.Prefer && (w.Now() < lead.ElectedAt()+timing.PreferWithin || lead.Status.Raft.Transfer != 0):
		return fmt.Sprintf("n%d was just elected, and may transfer leadership to a voter with a lower ID", lead.ID)
	case lead.FirstCommit != lead.Status.Raft.Role.Term:
		return fmt.Sprintf("n%d leads term %d and has committed nothing in it", lead.ID, lead.Status.Raft.Role.Term)
	}
	role := lead.Status.Raft.Role
	for _, s := range w.Core() {
		switch r := s.Status.Raft.Role; {
		case r.Term != role.Term || r.Leader != lead.ID:
			return fmt.Sprintf("n%d leads term %d; n%d is in term %d and follows n%d", lead.ID, role.Term, s.ID, r.Term, r.Leader)
		case s.Disk.InFlight != nil && s.SaveAt < l.began:
			return fmt.Sprintf("n%d is still finishing a save from before the faults healed", s.ID)
		}
		for _, o := range w.Core() { // a stream keeps its order, so what is sent now waits for what was
			if late := w.Link(s.ID, o.ID).LastArrival() - w.Now(); late > timing.ElectionBase/10 {
				l.late = w.Now()
				return fmt.Sprintf("the stream from n%d to n%d is still delivering messages from before the faults healed, for another %v",
					s.ID, o.ID, late)
			}
		}
	}
	if w.Now()-l.late < w.patience() { // what a leader has heard since then counts
		return "the streams have only just caught up"
	}
	l.leader, l.term, l.handing = lead.ID, role.Term, false
	l.commit = debt{since: w.Now()}
	for i := range l.applied {
		l.applied[i] = debt{since: w.Now()}
	}
	return ""
}

// lively looks at a replica that has just taken a step in the second phase.
func (w *World) lively(s *cluster.Server, in replica.Input) {
	l := w.living
	if l == nil || w.Exiles.Holds(s.ID) || !s.Member() || w.Atlas.Excused() {
		return
	}
	if l.fed(s, in) {
		l.applied[s.ID].since = w.Now()
	}
	w.noteInherited(s, in)
	if l.leader == 0 {
		return
	}
	w.Checks.Looked("liveness")
	if l.handing && s.ID == l.leader {
		l.heirs(w, s.Out.Sends)
	}
	st := &s.Status.Raft
	switch {
	case l.handing || w.Server(l.leader).Status.Resigning: // it may take more than one heir
	case st.Role.Term > l.term, s.ID == l.leader && st.Role.Kind != raft.Leader:
		w.needless(s)
		return
	case s.ID == l.leader:
		open := l.commit.open(st.Commit, st.Last.Index, w.Now())
		if !w.abreast(st.Commit) { // it waits for one who owes catching up
			l.commit.since, open = w.Now(), 0
		}
		if w.took(result.CommitDeadline, open, l.limits.commit); open > l.limits.commit {
			w.Fail("liveness",
				"commit deadline missed: n%d leads term %d with %s, but entry %d is not committed after %v (commit %d)",
				s.ID, l.term, w.Wrong(), l.commit.goal, open, st.Commit)
		}
	}
	w.catchesUp(s)
}

// abreast says that a majority has all up to an entry and can save more, by the core alone.
func (w *World) abreast(i raft.Index) bool {
	return w.Those(func(s *cluster.Server) bool {
		return !w.Exiles.Holds(s.ID) && s.Up && s.Status.Raft.Last.Index >= i && !s.Status.Crowded
	}).Decides(w.Checks.Members())
}

// catchesUp demands of a replica that it gets on with what is committed.
func (w *World) catchesUp(s *cluster.Server) {
	l := w.living
	d := &l.applied[s.ID]
	if paused := w.LastExportPause(); paused > l.began {
		d.since = max(d.since, paused)
	}
	open := d.open(s.Status.Applied, raft.Index(len(w.Checks.Log)), w.Now())
	if open > l.limits.catchUp {
		if why := w.lastCopyOutside(s.Status.Applied + 1); why != "" {
			d.since = w.Now()
			return
		}
		w.Fail("liveness",
			"catch-up deadline missed: with %s, n%d has applied only %d entries, but entry %d was committed %v ago",
			w.Wrong(), s.ID,
			s.Status.Applied, d.goal, open)
	}
	w.took(result.CatchUpDeadline, open, l.limits.catchUp)
}

// fed says that a replica has got something new of a snapshot.
func (l *living) fed(s *cluster.Server, in replica.Input) bool {
	p, ok := in.(replica.Peer)
	if !ok || p.Message.Chunk == nil {
		return false
	}
	c, was := p.Message.Chunk, &l.chunks[s.ID]
	now := piece{c.Mark.Index, c.Offset + uint64(len(c.Data))}
	if now.at < was.at || now.at == was.at && now.offset <= was.offset {
		return false
	}
	*was = now
	l.pieces++
	return true
}

// noteInherited counts it as progress when a far-off leader extends a log in the core with entries of earlier terms. That
// leader cannot hand over until the core has its log, which takes a slow round trip for each append if the plan allows
// only small appends. Only one term counts, so repeated elections cannot postpone the deadline.
func (w *World) noteInherited(s *cluster.Server, in replica.Input) {
	l := w.living
	p, ok := in.(replica.Peer)
	if !ok || l.leader != 0 {
		return
	}
	m := p.Message.Raft
	if m == nil || len(m.Entries) == 0 || w.Exiles.FailureOf(m.From) != plan.FarOff || m.Entries[0].Term == m.Term {
		return
	}
	last := s.Status.Raft.Last
	isAppended := last.Chain == m.Entries[len(m.Entries)-1].Chain && last.Index > l.inherited[s.ID]
	if isAppended && cmp.Or(l.farTerm, m.Term) == m.Term {
		l.farTerm = m.Term
		l.inherited[s.ID] = last.Index
		l.pieces++
	}
}

// heirs notes who is told to stand.
func (l *living) heirs(w *World, sends []replica.PeerMessage) {
	for i := range sends {
		if m := sends[i].Raft; m != nil && m.Kind == raft.TimeoutNow && w.Exiles.Holds(m.To) {
			l.heir = m.To
		}
	}
}

// needless: the core had a leader that all could hear, and elects again.
func (w *World) needless(s *cluster.Server) {
	l, role := w.living, s.Status.Raft.Role
	why := w.termFromOutside(role.Term)
	l.excused++
	switch {
	case why == "" && role.Term == l.lateFor:
		why = "a TimeoutNow was on its way when all healed"
		l.excused-- // the limit is for what exiles cause
	case why == "":
		w.Fail("liveness", "unnecessary election: n%d led term %d with %s, but n%d is now a %v in term %d",
			l.leader, l.term, w.Wrong(), s.ID, role.Kind, role.Term)
	case l.excused > needlessAtMost*len(w.Exiled()):
		w.Fail("liveness", "too many elections: %d, although the last one has an explanation (%s)", l.excused, why)
	}
	w.Say(tape.Who{}, "an election, excused: %s", why)
	l.leader, l.handing = 0, false
	w.After(0, "unsettled", 0, func() { w.await(result.LeaderDeadline, w.unsettled) })
}

// handOver has the leader of the core resign, under load: a transfer must come to its end.
func (w *World) handOver() {
	l := w.living
	if w.Failed() || l.leader == 0 || len(w.Voting(w.Core())) < 2 {
		return
	}
	old := w.Server(l.leader)
	l.handing, l.backlog = true, old.Status.Raft.Last.Index
	w.Say(tape.Who{}, "n%d is asked to hand over", old.ID)
	old.Take(replica.Resign{})
	kind := result.HandOverDeadline
	if len(w.Exiled()) > 0 {
		kind = result.LeaderDeadline // the heir may be an exile, who takes a term and cannot win it
	}
	w.await(kind, func() string {
		if why := w.heirOutside(); why != "" {
			w.Say(tape.Who{}, "a transfer, excused: %s", why)
			return ""
		}
		if lead := w.Leader(); lead == nil || lead == old {
			return fmt.Sprintf("transfer: n%d was asked to transfer leadership, but no other server leads (its last entry is %d, commit %d, transfer to n%d)",
				old.ID, old.Status.Raft.Last.Index, old.Status.Raft.Commit, old.Status.Raft.Transfer)
		}
		return ""
	})
	old.Later(timing.StopLimit, "stop-limit", func() { // else successors that prefer it could hand back to it for ever
		if w.living == l && l.leader == 0 {
			old.Crash()
			old.Start()
		}
	})
	w.await(result.LeaderDeadline, w.unsettled)
}

// owed says what the core still owes after the load has ended.
func (w *World) owed(probe *client.Client) string {
	if !probe.IsDone() {
		return "answers: " + probe.State()
	}
	if w.living.leader == 0 {
		if why := w.unsettled(); why != "" {
			return "leader: " + why
		}
	}
	for _, s := range w.Core() {
		if int(s.Status.Applied) != len(w.Checks.Log) {
			return fmt.Sprintf("catch-up: n%d has applied %d of %d committed entries", s.ID, s.Status.Applied, len(w.Checks.Log))
		}
	}
	for _, c := range w.Pool.Clients {
		if !c.HasFeed() {
			continue
		}
		if due, _ := c.EventsDue(); c.Cursor() < due {
			return fmt.Sprintf("feed: c%d, connected to n%d, has received only %d of %d events",
				c.Number, c.FeedServer().ID, c.Cursor(), due)
		}
	}
	return ""
}

// probe is a client that comes now, and keeps the core busy.
func (w *World) probe(length time.Duration) *client.Client {
	n := len(w.Pool.Clients)
	kinds := []plan.OpKind{plan.DoSend, plan.DoSend, plan.DoList, plan.DoSend, plan.DoHistory}
	r := w.Dice.Roll(cluster.OpPurpose, uint64(n)<<32)
	script := make([]plan.Op, (length+min(w.living.limits.leader, 2*time.Minute))/(5*time.Millisecond))
	for i := range script {
		script[i] = plan.Op{ID: uint64(n)<<32 + uint64(i) + 1, Client: n, Kind: kinds[i%len(kinds)], To: r.UpTo(n + 1),
			Rest: plan.Span(r.Between(0, 20*time.Millisecond))}
	}
	return w.Pool.StartExtraClient(client.ExtraClient{Script: script})
}

// beginLivenessChecks starts to time the servers' progress.
func (w *World) beginLivenessChecks() {
	w.living = &living{began: w.Now(), limits: w.limits()}
	w.Overrides.Monitor = &cluster.LivenessMonitor{Since: w.Now(), Stepped: w.lively, Arriving: w.noteLateTransfer, Arrived: w.haunts}
}
