package replica_test

import (
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/replica/storagetest"
	"parley/core/store"
)

// logOf is a log with an entry of each of these terms.
func logOf(terms ...raft.Term) (list []raft.Entry) {
	prev := raft.Chain{1}
	for i, term := range terms {
		e := raft.Entry{Index: raft.Index(i + 1), Term: term}
		e.Chain = raft.ChainNext(prev, &e)
		list, prev = append(list, e), e.Chain
	}
	return list
}

func markOf(e raft.Entry) raft.Mark {
	return raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
}

// pair is a leader that has what n3 acknowledged before its log was damaged, and n3. n2 is gone.
type pair struct {
	t    *testing.T
	now  time.Duration
	n1   *raft.Machine
	n3   *replica.Machine
	kept replica.Kept // by n3's store
	seen replica.Seen // of n3, by n1
}

func (p *pair) leader(in raft.Input) {
	var out raft.Output
	p.n1.Step(p.now, in, &out)
	if out.Save.Seq != 0 {
		p.leader(raft.Saved{Seq: out.Save.Seq})
	}
	for _, m := range out.Sends {
		if m.To == 3 && p.n3 != nil {
			p.mended(replica.Peer{Message: &replica.PeerMessage{From: 1, To: 3, Raft: &m}})
		}
	}
}

func (p *pair) mended(in replica.Input) {
	var out replica.Output
	p.n3.Step(p.now, in, &out)
	if out.Fatal != "" {
		p.t.Fatal(out.Fatal)
	}
	if out.Save != nil {
		p.kept.Saved(out.Save)
		p.mended(replica.Stored{Saved: store.Saved{Seq: out.Save.Seq}})
	}
	for _, m := range out.Sends {
		if m.To == 1 && m.Raft != nil {
			p.leader(raft.Received{Message: m.Raft})
		}
	}
}

// damaged is n3 of three, in whose log only some entries can be read.
func damaged(t *testing.T, now time.Duration, hard raft.Hard, log []raft.Entry, readable ...raft.Entry) (*replica.Machine, store.Recovered) {
	t.Helper()
	chain := raft.Chain{1}
	site := storagetest.NewMemory(storagetest.Birth{Node: 3, Chain: chain, Genesis: store.Genesis(chat.DefaultSettings()), Tables: store.Catalogue()})
	st, err := site.Open([16]byte{}, 3)
	if err != nil {
		t.Fatal(err)
	}
	rec, err := st.Recover()
	if err != nil {
		t.Fatal(err)
	}
	rec.Verdict, rec.End = store.EntryDamaged, markOf(log[len(log)-1])
	rec.Raft.Hard, rec.Raft.Entries = hard, readable
	cfg := raft.Config{ID: 3, Voters: []raft.ID{1, 2, 3}, Seed: 1, Chain: chain}
	m, err := replica.New(replica.Config{Raft: cfg, Epoch: 1}.WithUnsetSafeguardsOff(), rec, now)
	if err != nil {
		t.Fatal(err)
	}
	return m, rec
}

// A log may be whole again with entries of a later leader that came to nothing, and lack what was acknowledged to the
// present one, who counts on it. So this replica takes part in that one's term no more, or it would be refused for
// good: its peers have seen that it had more.
func TestWhatIsMendedOtherwiseWasNotAcknowledgedInThisTerm(t *testing.T) {
	ours, other := logOf(1, 3, 3, 3), logOf(1, 4)
	p := &pair{t: t}
	cfg := raft.Config{ID: 1, Voters: []raft.ID{1, 2, 3}, Seed: 1, Chain: raft.Chain{1}}
	var err error
	if p.n1, err = raft.New(cfg, raft.Recovered{Hard: raft.Hard{Term: 4}, Compact: raft.Mark{Chain: cfg.Chain}, Entries: ours}, 0); err != nil {
		t.Fatal(err)
	}
	p.now = p.n1.Deadline()
	p.leader(raft.Tick{})
	for _, m := range []raft.Message{{Kind: raft.PreVoteReply}, {Kind: raft.VoteReply}, {Kind: raft.AppendReply, Index: 4}} {
		m.From, m.To, m.Term = 3, 1, 5
		p.seen.Hear(&m)
		p.leader(raft.Received{Message: &m})
	}
	if s := p.n1.Status(); s.Role.Kind != raft.Leader || s.Progress[1].Match != 4 {
		t.Fatalf("n1 is %+v", s)
	}

	var rec store.Recovered
	p.n3, rec = damaged(t, p.now, raft.Hard{Term: 5, Vote: 1}, ours, ours[0], ours[2], ours[3])
	p.kept = replica.KeptBy(&rec)
	p.mended(replica.Peer{Message: &replica.PeerMessage{From: 2, To: 3, Entries: &replica.Entries{From: 2, List: other[1:]}}})
	if p.n3.Status().Mending != "" {
		t.Fatal("a later term's entry did not mend it")
	}
	if why := p.kept.Forgot(1, &p.seen, nil); why != "" {
		t.Errorf("n1 will not listen to it any more: %s", why)
	}
	for end := p.now + 10*time.Second; p.now < end && p.n3.Status().Applied < 5; {
		p.now += time.Millisecond
		if p.now >= p.n1.Deadline() {
			p.leader(raft.Tick{})
		}
		if p.now >= p.n3.Deadline() {
			p.mended(replica.Tick{})
		}
	}
	if s := p.n3.Status(); s.Applied < 5 {
		t.Errorf("nothing is committed: %+v, and n1 %+v", s.Raft, p.n1.Status())
	}
}

// Whoever is asked first may have entries that came to nothing, as many as are missing here. They are no end of the search.
func TestAnotherLogAsLongIsNotTheEnd(t *testing.T) {
	ours, other := logOf(1, 3, 3, 3), logOf(1, 2, 2, 2)
	n3, _ := damaged(t, 0, raft.Hard{Term: 3}, ours, ours[0], ours[3])
	var step func(time.Duration, replica.Input)
	step = func(now time.Duration, in replica.Input) {
		var out replica.Output
		n3.Step(now, in, &out)
		if out.Save != nil {
			step(now, replica.Stored{Saved: store.Saved{Seq: out.Save.Seq}})
		}
		for _, ask := range out.Sends {
			log := map[raft.ID][]raft.Entry{1: ours, 2: other}[ask.To]
			if ask.Missing != nil && int(ask.Missing.From) <= len(log) {
				step(now, replica.Peer{Message: &replica.PeerMessage{From: ask.To, To: 3,
					Entries: &replica.Entries{From: ask.Missing.From, List: log[ask.Missing.From-1:]}}})
			}
		}
	}
	for now := time.Duration(0); n3.Status().Mending != ""; now += 10 * time.Millisecond {
		if now > 5*time.Second {
			t.Fatalf("it still is %s", n3.Status().Mending)
		}
		if s := n3.MailStatus(); s != (replica.MailStatus{}) {
			t.Fatalf("a server without chat state reports the email status %+v", s)
		}
		step(now, replica.Tick{})
	}
}

// Where the rows are condemned, too, the log may be all that is left, also for others: it does not begin behind its
// damage before another says that it has rows instead of the entry. What others still have is put back.
func TestALogIsKeptWhileTheRowsAreCondemned(t *testing.T) {
	log := logOf(1, 1, 1, 1, 1)
	for _, c := range []struct {
		name    string
		answer  replica.Entries
		mend    int // entries put back
		compact raft.Index
	}{
		{"others have the entry", replica.Entries{From: 2, List: log[1:2]}, 4, 0},
		{"others have rows instead", replica.Entries{From: 2, Gone: true}, 0, 3},
	} {
		_, rec := damaged(t, 0, raft.Hard{Term: 1, Commit: 5}, log, log[0], log[2], log[3], log[4])
		rec.Raft.Applied, rec.Condemned, rec.Hot, rec.Why = 5, true, nil, "a page is damaged"
		m, err := replica.New(replica.Config{Raft: raft.Config{ID: 3, Voters: []raft.ID{1, 2, 3}, Seed: 1, Chain: raft.Chain{1}}, Epoch: 1}.WithUnsetSafeguardsOff(), rec, 0)
		if err != nil {
			t.Fatal(err)
		}
		var out replica.Output
		if m.Step(0, replica.Tick{}, &out); out.Save != nil || len(out.Sends) != 1 || out.Sends[0].Missing == nil || out.Sends[0].Missing.From != 2 {
			t.Fatalf("%s: it saves %+v and sends %+v, want a question for entry 2", c.name, out.Save, out.Sends)
		}
		out = replica.Output{}
		m.Step(0, replica.Peer{Message: &replica.PeerMessage{From: 1, To: 3, Entries: &c.answer}}, &out)
		if s := out.Save; s == nil || len(s.Mend) != c.mend || s.Compact != c.compact {
			t.Fatalf("%s: it saves %+v", c.name, s)
		}
		saved := out.Save.Seq
		out = replica.Output{}
		m.Step(0, replica.Stored{Saved: store.Saved{Seq: saved}}, &out)
		if s := m.Status(); s.Mending != "" || s.Quarantine == "" || s.Raft.Last != markOf(log[4]) {
			t.Errorf("%s: then it is %+v", c.name, s)
		}
	}
}

// A replica that gets an entry of a newer level to mend its log stops, and says so. Its shell can still ask about it.
func TestAReplicaThatCannotOpenItsMendedLogStillHasAStatus(t *testing.T) {
	log := logOf(1, 1)
	log[1].Kind, log[1].Data = raft.Command, []byte{chat.NewestLevel + 1}
	log[1].Chain = raft.ChainNext(log[0].Chain, &log[1])
	m, _ := damaged(t, 0, raft.Hard{Term: 1}, log, log[0])
	var out replica.Output
	m.Step(0, replica.Peer{Message: &replica.PeerMessage{From: 1, To: 3, Entries: &replica.Entries{From: 2, List: log[1:]}}}, &out)
	m.Step(0, replica.Stored{Saved: store.Saved{Seq: out.Save.Seq}}, &out)
	if !strings.HasSuffix(out.Fatal, "upgrade it") {
		t.Errorf("it stops with %q, want the hint to upgrade", out.Fatal)
	}
	m.Deadline()
	if last, members := m.Status().Raft.Last.Index, m.Members().IDs(); last != 2 || len(members) != 3 {
		t.Errorf("its log ends at %d among %v, want 2 among three", last, members)
	}
}
