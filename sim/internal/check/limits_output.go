package check

import (
	"cmp"
	"slices"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/sim/internal/view"
)

// Most limits bound something that a replica sends, saves or proposes. The "limits" checker measures that in the
// replica's output, so it doesn't depend on the replica's own counters. Each rule runs only in steps that have such
// output. limits_log.go has the rules for the size of the log.

// serverLimits checks one incarnation of a server against the limits with which it started.
type serverLimits struct {
	k           *Checks
	s           *view.Server
	incarnation int
	cfg         replica.Config // with the defaults of Limits, KeepLog and DigestEvery filled in
	usage       replica.Usages // reused between steps

	unsavedEntries int         // after the previous step
	proposedCalls  []*OpenCall // the calls whose commands this server has proposed; some may have a response
	tracksFeeds    bool        // the limits on feeds are small enough to matter
	feeds          []openFeed
	log            logFacts
}

type openFeed struct {
	conn  replica.Conn
	sub   uint64
	uid   chat.UID
	acked uint64
}

func newServerLimits(k *Checks, s *view.Server) serverLimits {
	cfg := k.w.Config(s)
	tracksFeeds := cfg.Feeds != 0 || cfg.Limits.FeedWindow != 0
	cfg.Limits = cfg.Limits.WithDefaults()
	cfg.KeepLog = cmp.Or(cfg.KeepLog, 16<<20)
	cfg.DigestEvery = cmp.Or(cfg.DigestEvery, 4096)
	return serverLimits{k: k, s: s, incarnation: s.Life, cfg: cfg, tracksFeeds: tracksFeeds}
}

// atMost fails the run if a quantity exceeds its limit. A limit of 0 is production's, which no run reaches.
func (l *serverLimits) atMost(what string, used, limit int) {
	if used > limit && limit != 0 {
		l.k.fail(ofLimits, "n%d has too many %s\nit has %d, and the limit is %d", l.s.ID, what, used, limit)
	}
}

func (l *serverLimits) check(step view.Step) {
	s := l.s
	st := &s.Status
	if st.Mending != "" || int(st.Applied) > len(l.k.Log) {
		return
	}
	l.checkLog(step)
	for i := range s.Out.Sends {
		l.checkPacket(&s.Out.Sends[i])
	}
	if s.Out.Save != nil {
		l.checkSave(s.Out.Save)
	}
	if hasProposed(step) {
		l.checkProposals(step)
	}
	if hasProposed(step) || len(s.Out.Fetches)+len(s.Out.Verifies) > 0 {
		s.Machine.WorkUsage(&l.usage, &s.Out)
		for _, u := range l.usage {
			l.atMost(u.What, u.Used, u.Limit)
		}
	}
	if l.tracksFeeds {
		l.checkFeeds(step.In)
	}
	l.checkNotifications(s.Out.Notifications)
	l.atMost("rows in one scrub", s.Out.Scrub, l.cfg.Limits.ScrubbedRows)
	l.unsavedEntries = int(st.Applied - st.Durable)
}

func (l *serverLimits) checkPacket(p *replica.PeerMessage) {
	switch {
	case p.Raft != nil:
		if len(p.Raft.Entries) > 0 {
			l.checkAppend(p.Raft)
		}
	case p.Chunk != nil:
		l.atMost("bytes in a snapshot chunk", len(p.Chunk.Data), l.cfg.Chunk)
		l.checkLogFollows(p.Chunk)
	case p.Entries != nil && len(p.Entries.List) > 1:
		l.atMost("bytes in a log repair", sizeOfEntries(p.Entries.List), l.cfg.Limits.RepairBytes)
	case p.Files != nil:
		longest := max(len(p.Files.Lacks), len(p.Files.Holds), len(p.Files.Put))
		l.atMost("files in a list of a report", longest, l.cfg.Limits.ReportedFiles)
	}
}

func (l *serverLimits) checkAppend(m *raft.Message) {
	if len(m.Entries) > 1 {
		l.atMost("bytes in an append", sizeOfEntries(m.Entries), l.cfg.Raft.MaxAppendBytes)
	}
	// A probe doesn't advance Next, and is exempt. Otherwise only the last append may cross the limit.
	if p := l.progressOf(m.To); l.cfg.Raft.MaxInflight != 0 && p.Next > m.Index+1 {
		l.atMost("bytes in flight to a follower", l.logBytes(p.Match, m.Index), l.cfg.Raft.MaxInflight)
	}
}

// progressOf returns what a leader knows about a peer's log, or zero.
func (l *serverLimits) progressOf(id raft.ID) raft.Progress {
	for _, p := range l.s.Status.Raft.Progress {
		if p.Peer == id {
			return p
		}
	}
	return raft.Progress{}
}

// checkSave verifies that a batch of rows is small, and that entries wait while too many batches do.
func (l *serverLimits) checkSave(save *store.Save) {
	st := &l.s.Status
	if save.Install != nil || st.Quarantine != "" {
		return
	}
	dataBytes := func(through raft.Index) int {
		return l.logBytes(st.Durable, through) - entryOverhead*int(through-st.Durable)
	}
	if save.Applied > st.Durable {
		l.atMost("entries in a batch of rows", int(save.Applied-st.Durable), l.cfg.DigestEvery)
		l.atMost("bytes in a batch of rows before its last entry", dataBytes(save.Applied-1), l.cfg.Limits.BatchBytes)
	}
	// Each multiple of DigestEvery seals a batch. A batch whose entries are not saved can't hold entries back.
	every := raft.Index(l.cfg.DigestEvery)
	if sealed := min(st.Applied, st.Raft.Saved) / every * every; len(save.Append) > 0 && sealed > st.Durable {
		l.atMost("unsaved batches to accept entries", int(sealed/every-st.Durable/every), l.cfg.Limits.SealedBatches)
		l.atMost("unsaved bytes to accept entries", dataBytes(sealed), l.cfg.Limits.SealedBytes)
	}
}

// checkProposals checks the entries that a leader has appended in a step.
func (l *serverLimits) checkProposals(step view.Step) {
	st := &l.s.Status.Raft
	forEachProposal(step, func(e *raft.Entry, req *store.Request) {
		if e.Index == st.Last.Index && st.Commit < step.Before.Last.Index && l.cfg.Raft.MaxUncommitted != 0 {
			l.atMost("uncommitted bytes", l.logBytes(st.Commit, e.Index), l.cfg.Raft.MaxUncommitted)
		}
		switch c := req.Command.(type) {
		case chat.NoteMailFailures:
			l.atMost("email failures in an entry", len(c.Failures), l.cfg.Limits.EmailFailuresPerEntry)
		case chat.DeleteErased:
			messages := int(c.To + 1 - c.From) // each has at least one row
			l.atMost("messages in a step of a sweep", messages, l.cfg.Sizes.SweptMessages)
			l.atMost("rows in a step of a sweep", messages, l.cfg.Sizes.SweptRows)
		}
		if req.Numbered {
			l.checkAdmission(step.In, req)
		}
	})
	if was, is := l.k.facts[l.s.ID].members, l.s.InForce(); was != nil && is.Index > step.Before.Last.Index {
		for _, id := range (GroupOf(is.Voters...) &^ GroupOf(was.Voters...)).IDs() {
			lag := int(l.k.facts[l.s.ID].applied) - int(l.progressOf(id).Match)
			l.atMost("entries that a promoted learner lacks", lag, l.cfg.Limits.PromotionLag)
		}
	}
}

// checkAdmission verifies that the store and the device's earlier commands left room for a command.
func (l *serverLimits) checkAdmission(in replica.Input, req *store.Request) {
	open := l.k.Calls[l.s.ID]
	i := slices.IndexFunc(open, func(c *OpenCall) bool { return c.command == commandIDOf(req) })
	if i < 0 {
		return
	}
	call := open[i]
	arrived, _ := in.(replica.Calls)
	if slices.ContainsFunc(arrived.List, func(c replica.Call) bool { return c.Conn == call.Conn && c.ID == call.ID }) {
		l.atMost("unsaved entries to accept a command", l.unsavedEntries, l.cfg.Limits.UnsavedEntries)
	}
	if req.DSeq == 1 { // a sign-in is charged to its address
		return
	}
	l.proposedCalls = slices.DeleteFunc(l.proposedCalls, func(c *OpenCall) bool {
		return c == call || !slices.Contains(open, c)
	})
	earlier := 0
	for _, c := range l.proposedCalls {
		if c.Device == call.Device {
			earlier += 1 + len(textOf(c.Command))
		}
	}
	if earlier > 0 { // a single command may exceed the limit
		bytes := earlier + 1 + len(textOf(call.Command))
		l.atMost("uncommitted bytes of one user", bytes, l.cfg.Limits.UncommittedBytesPerUser)
	}
	l.proposedCalls = append(l.proposedCalls, call)
}

// checkFeeds verifies that an account has few feeds, and that none is far ahead of its reader.
func (l *serverLimits) checkFeeds(in replica.Input) {
	out := &l.s.Out
	switch in := in.(type) {
	case replica.Ack:
		if f := l.findFeed(in.Conn, in.Sub); f != nil {
			f.acked = max(f.acked, in.N)
		}
	case replica.Attach:
		l.dropFeed(in.Conn, in.Sub)
	case replica.Detach:
		l.dropFeed(in.Conn, in.Sub)
	case replica.Hangup:
		l.feeds = slices.DeleteFunc(l.feeds, func(f openFeed) bool { return f.conn == in.Conn })
	}
	for _, a := range out.Attached {
		l.dropFeed(a.Conn, a.Sub)
		l.feeds = append(l.feeds, openFeed{a.Conn, a.Sub, a.UID, a.After})
	}
	for i := range out.Pushes {
		p := &out.Pushes[i]
		if f := l.findFeed(p.Conn, p.Sub); f != nil && p.Event.N > f.acked {
			l.atMost("unacknowledged events on a feed", int(p.Event.N-f.acked), l.cfg.Limits.FeedWindow)
		}
	}
	for _, c := range out.Closings {
		l.dropFeed(c.Conn, c.Sub)
	}
	for _, a := range out.Attached {
		own := slices.DeleteFunc(slices.Clone(l.feeds), func(f openFeed) bool { return f.uid != a.UID })
		l.atMost("feeds of one account", len(own), l.cfg.Feeds)
	}
}

func (l *serverLimits) findFeed(conn replica.Conn, sub uint64) *openFeed {
	if i := slices.IndexFunc(l.feeds, func(f openFeed) bool { return f.conn == conn && f.sub == sub }); i >= 0 {
		return &l.feeds[i]
	}
	return nil
}

func (l *serverLimits) dropFeed(conn replica.Conn, sub uint64) {
	l.feeds = slices.DeleteFunc(l.feeds, func(f openFeed) bool { return f.conn == conn && f.sub == sub })
}

func (l *serverLimits) checkNotifications(list []replica.Notification) {
	for i := range list {
		started := 0
		for _, n := range list[:i+1] {
			if n.Service == list[i].Service && n.Content.Kind != replica.TrialContent {
				started++
			}
		}
		l.atMost("requests to one push service in a round", started, l.cfg.Limits.PushesPerRound)
	}
}

// checkKeptRows checks the tables that drop their oldest rows, which no response shows in full.
func (k *Checks) checkKeptRows() {
	counts := map[string]int{}
	for _, r := range k.Ledger.Chat.HotRows() {
		counts[r.Table.Name]++
	}
	atMost := func(table string, limit int) {
		if n := counts[tableCalled(table).Name]; n > limit {
			k.fail(ofLimits, "the table %s has too many rows\nit has %d, and the limit is %d", table, n, limit)
		}
	}
	sizes := k.Ledger.Chat.Sizes()
	atMost("stretch", sizes.KeptStretches)
	atMost("ended_device", sizes.KeptEndings)
}
