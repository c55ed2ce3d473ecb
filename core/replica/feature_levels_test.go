package replica_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/internal/testing/tier"
)

// require asks one of them for the newest level.
func (c *trio) require(at int) replica.Reply {
	c.b.Helper()
	c.step(at, replica.Calls{List: []replica.Call{{Conn: 99, ID: 1, Query: replica.Require{Level: chat.NewestLevel}}}})
	if len(c.replies) != 1 {
		c.b.Fatalf("replies %+v, want one", c.replies)
	}
	return c.replies[0]
}

func (c *trio) tell(member raft.ID, level uint8) {
	for i := range c.machines {
		c.step(i, replica.Knows{Member: member, Level: level})
	}
}

func (c *trio) wait(d time.Duration) {
	for until := c.now + d; c.now < until; {
		c.now += 10 * time.Millisecond
		for i := range c.machines {
			c.step(i, replica.Tick{})
		}
	}
}

// A level gets into force when somebody needs it and all members have said that they know it, on whatever server it is
// asked for. Before, the answer names who is behind; and all that is written can be read by the oldest.
func TestALevelNeedsTheWordOfAll(t *testing.T) {
	for asked := range 3 {
		c := newTrio(t, 0)
		people := c.signup(3)
		at := (people.leader + asked) % 3
		for _, step := range []struct {
			member raft.ID
			level  uint8
			why    string
		}{
			{0, 0, "n1, n2, n3 must be started first, because no version has been reported from there"},
			{1, chat.NewestLevel, "n2, n3 must be started first, because no version has been reported from there"},
			{2, chat.FloorLevel, "n2 runs an older version: upgrade it first"},
			{3, chat.FloorLevel, "n2, n3 run an older version: upgrade them first"},
			{3, chat.NewestLevel, "n2 runs an older version: upgrade it first"},
		} {
			c.tell(step.member, step.level)
			r := c.require(at)
			if r.Class != session.NotApplied || r.Code != string(replica.OlderServer) || r.Why != step.why {
				t.Errorf("after n%d said %d: %d %s %q, want %q",
					step.member, step.level, r.Class, r.Code, r.Why, step.why)
			}
			c.wait(2 * time.Second)
			c.send(people)
		}
		for i, m := range c.machines {
			if level := m.Status().Level; level != chat.FloorLevel {
				t.Fatalf("n%d has level %d in force, which n2 does not know", i+1, level)
			}
		}
		first := c.machines[0].Status().Applied

		c.tell(2, chat.NewestLevel)
		if r := c.require(at); r.Code != string(replica.Busy) && r.Code != "" {
			t.Errorf("all know it, and the answer is %s %s", r.Code, r.Why)
		}
		c.wait(time.Second)
		if r := c.require(at); r.Class != session.Applied || r.Code != "" {
			t.Errorf("a second later: %s %s", r.Code, r.Why)
		}
		c.send(people)
		for i, m := range c.machines {
			if st := m.Status(); st.Level != chat.NewestLevel || len(st.Behind) > 0 {
				t.Errorf("n%d has level %d in force, %v behind", i+1, st.Level, st.Behind)
			}
			for _, e := range c.log(i) {
				req, err := store.DecodeRequest(e.Data)
				if want := e.Index > first; err != nil || want != (req.Level == chat.NewestLevel) {
					t.Errorf("n%d: entry %d has level %d, %v; the first of the newest level comes after %d",
						i+1, e.Index, req.Level, err, first)
				}
			}
		}
	}
}

// Who is told that a member is behind has to ask again later: a level does not come by itself, long after, for it
// cannot be taken back.
func TestARefusedLevelDoesNotComeLater(t *testing.T) {
	c := newTrio(t, 0)
	leader := c.lead()
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	other := raft.ID((leader+2)%3 + 1)
	// the follower that is asked has not heard of it yet
	c.step(leader, replica.Knows{Member: other, Level: chat.FloorLevel})
	at := (leader + 1) % 3
	if r := c.require(at); r.Code != string(replica.Busy) {
		t.Fatalf("%s %s", r.Code, r.Why)
	}
	c.tell(other, chat.FloorLevel)
	if r := c.require(at); r.Code != string(replica.OlderServer) {
		t.Fatalf("%s %s", r.Code, r.Why)
	}
	c.tell(other, chat.NewestLevel)
	c.wait(3 * time.Second)
	if level := c.machines[leader].Status().Level; level != chat.FloorLevel {
		t.Errorf("level %d is in force, and nobody has asked again", level)
	}
}

// needsNewest is a device's command that needs the newest feature level, and operatorNeedsNewest is an operator's.
// Replace each when that level gets such a command.
var (
	needsNewest         = chat.MarkPrivate{ID: 1}
	operatorNeedsNewest = chat.FinishRestore{OwnersOnly: true}
)

func skipUnlessCommandNeedsNewest(t *testing.T) {
	tier.NeedsCommandAtNewestLevel(t, min(chat.LevelOf(needsNewest), chat.LevelOf(operatorNeedsNewest)), chat.NewestLevel)
}

// botCallNeedingNewest creates a bot, and returns a call from it that needs the newest feature level. It carries the
// raise itself, which is the one command that every level has.
func (c *trio) botCallNeedingNewest(leader int) replica.Call {
	token := chat.InviteHash{7}
	c.step(leader, replica.Calls{List: []replica.Call{{Conn: 9, ID: 1,
		Query: replica.Operate{Command: chat.CreateBot{Name: "digest", Hash: token}}}}})
	c.wait(time.Second)
	return replica.Call{Conn: 9, ID: 2, Query: replica.Post{Hash: token, Command: chat.Raise{Level: chat.NewestLevel}}}
}

// A server without a leader cannot know the level, so it sends the client away.
func TestCutOffServerSendsAwayACommandThatNeedsALevel(t *testing.T) {
	skipUnlessCommandNeedsNewest(t)
	for _, tt := range []struct {
		own, others uint8 // the levels that it knows, and that it has last heard from them
		code        replica.Code
	}{
		{chat.NewestLevel, chat.NewestLevel, replica.Unavailable},
		{chat.NewestLevel, chat.FloorLevel, replica.Unavailable},
	} {
		c := newTrio(t, 0)
		people := c.signup(2)
		for id := range raft.ID(3) {
			c.tell(id+1, tt.others)
		}
		at := (people.leader + 1) % 3
		c.tell(raft.ID(at+1), tt.own)
		cutOff := c.machines[at]
		var codes []string
		secondsLater := func(in replica.Input) {
			var out replica.Output
			c.now += 5 * time.Second
			cutOff.Step(c.now, in, &out)
			for _, r := range out.Replies {
				codes = append(codes, r.Code)
			}
		}
		for cutOff.Status().Raft.Role.Leader != 0 {
			secondsLater(replica.Tick{})
		}
		call := people.calls[0]
		call.ID = 2
		call.DSeq = 2
		call.Through = 1
		call.Command = needsNewest
		secondsLater(replica.Calls{List: []replica.Call{call}})
		secondsLater(replica.Tick{})
		if len(codes) != 1 || codes[0] != string(tt.code) {
			t.Errorf("%+v: the answers are %v", tt, codes)
		}
	}
}

// log gives the commands in the log of one of them.
func (c *trio) log(at int) (list []raft.Entry) {
	entries, _ := c.machines[at].Raft().Entries(1, 1<<30)
	for _, e := range entries {
		if e.Kind == raft.Command {
			list = append(list, e)
		}
	}
	return list
}

// The level in force is there after a restart. A program that does not know it refuses the data and says what to do,
// whether the level is in the rows or still in the log; nothing is changed by that.
func TestOlderProgramsDoNotOpenNewerData(t *testing.T) {
	a := start(t, nil)
	a.keep = 10_000
	ada := a.signup(1, "ada")
	a.step(replica.Knows{Member: 1, Level: chat.NewestLevel})
	raised := replica.Call{Query: replica.Require{Level: chat.NewestLevel}}
	a.want(a.call(raised), session.NotApplied, string(replica.Busy))
	at := a.m.Status().Applied
	older := func(where string) {
		t.Helper()
		store, err := a.site.Open([16]byte{}, 1)
		if err != nil {
			t.Fatal(err)
		}
		rec, err := store.Recover()
		if err != nil {
			t.Fatal(err)
		}
		cfg := replica.Config{Raft: raft.Config{ID: 1, Voters: []raft.ID{1}, Chain: raft.Chain{1}}, Epoch: 1, Older: 1}
		_, err = replica.New(cfg.WithUnsetSafeguardsOff(), rec, a.now)
		var old *replica.OlderProgram
		if !errors.As(err, &old) || old.Level != chat.NewestLevel || old.MaxLevel != chat.NewestLevel-1 {
			t.Errorf("%s: an older program opens it: %v", where, err)
		}
		a.site.Crash()
	}
	a.site.Crash() // before the rows were written
	older("in the log")
	a.open()
	a.want(a.do(ada, chat.Send{To: "ada", Body: "x"}), session.Applied, "")
	a.wait(2 * time.Second)
	for a.m.Status().Raft.Compact.Index <= at { // until the entry is no longer in the log
		a.do(ada, chat.Void{})
		a.wait(10 * time.Millisecond)
	}
	a.site.Crash()
	older("in the rows")
	a.open()
	a.want(a.call(raised), session.Applied, "")
	if got := a.m.Status().Level; got != chat.NewestLevel {
		t.Errorf("level %d after a restart", got)
	}
}

// A replica that is given entries of a level that it does not know stops, and says so. It skips none of them, nor is
// what follows applied.
func TestANewerLevelStopsTheReplica(t *testing.T) {
	a := start(t, nil, 1, 2, 3)
	chain := raft.Chain{1}
	in := &raft.Message{Kind: raft.Append, From: 2, To: 1, Term: 9, Chain: chain, Commit: 4}
	for i := range raft.Index(4) {
		e := raft.Entry{Index: i + 1, Term: 9, Kind: raft.Command, Time: 1,
			Data: []byte{chat.NewestLevel + 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0}}
		e.Chain = raft.ChainNext(chain, &e)
		chain = e.Chain
		in.Entries = append(in.Entries, e)
	}
	var out replica.Output
	a.m.Step(a.now, replica.Peer{Message: &replica.PeerMessage{From: 2, To: 1, Raft: in}}, &out)
	for out.Save != nil && out.Fatal == "" {
		saved, err := a.store.Save(*out.Save)
		if err != nil {
			t.Fatal(err)
		}
		out.Reset()
		a.m.Step(a.now, replica.Stored{Saved: saved}, &out)
	}
	if !strings.Contains(out.Fatal, "apply entry 1: entry of a newer feature level") {
		t.Errorf("fatal %q, want the first entry and the newer level named", out.Fatal)
	}
}

// A command never raises the feature level, whoever sends it to whichever server. The error says what it waits for.
func TestCommandDoesNotRaiseTheLevel(t *testing.T) {
	c := newTrio(t, 0)
	people := c.signup(1)
	for id := range raft.ID(3) {
		c.tell(id+1, chat.NewestLevel)
	}
	// ask gives the answer that is not "come again".
	ask := func(at int, call replica.Call) (r replica.Reply) {
		t.Helper()
		for range 10 {
			c.step(at, replica.Calls{List: []replica.Call{call}})
			for i := 0; len(c.replies) == 0 && i < 600; i++ {
				c.now += 5 * time.Millisecond
				c.step(i%3, replica.Tick{})
			}
			if r = c.replies[0]; r.Code != string(replica.Busy) {
				break
			}
			c.wait(time.Second)
		}
		return r
	}
	operator := func(cmd chat.Command) replica.Call {
		return replica.Call{Conn: 9, ID: 1, Query: replica.Operate{Command: cmd}}
	}
	call := people.calls[0]
	call.DSeq = 2
	call.Through = 1
	call.Command = needsNewest
	ask(people.leader, operator(chat.SetRole{Name: "u0", Admin: true}))

	byBot := c.botCallNeedingNewest(people.leader)

	refused := func(why string) {
		t.Helper()
		follower := (people.leader + 1) % 3
		replies := []replica.Reply{ask(people.leader, byBot), ask(follower, byBot)}
		if min(chat.LevelOf(needsNewest), chat.LevelOf(operatorNeedsNewest)) == chat.NewestLevel {
			replies = append(replies, ask(people.leader, call), ask(people.leader, operator(operatorNeedsNewest)),
				ask(follower, operator(operatorNeedsNewest)))
		}
		for _, r := range replies {
			if r.Class != session.NotApplied || r.Code != string(replica.OlderServer) ||
				!strings.HasSuffix(r.Why, why) {
				t.Errorf("%d %s %q, want E_OLDER_SERVER and %q", r.Class, r.Code, r.Why, why)
			}
		}
		if r := ask(follower, call); r.Code != string(replica.NotLeader) {
			t.Errorf("a follower, which may lack the entry that raised the level, answers %s", r.Code)
		}
		c.wait(3 * time.Second)
		for i, m := range c.machines {
			if m.Level() != chat.FloorLevel {
				t.Fatalf("n%d has level %d in force", i+1, m.Level())
			}
		}
	}
	refused("run parleyd upgrade on one of the servers")
	c.tell(3, chat.FloorLevel)
	refused("cannot enable it yet: n3 runs an older version: upgrade it first")

	c.tell(3, chat.NewestLevel)
	ask(people.leader, replica.Call{Conn: 9, ID: 1, Query: replica.Require{Level: chat.NewestLevel}})
	if r := ask(people.leader, call); r.Class == session.NotApplied {
		t.Errorf("after the upgrade: %+v", r)
	}
}
