package replica_test

import (
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/replica/storagetest"
	"parley/core/session"
	"parley/core/store"
)

// A majority raises a cluster to chat.FloorLevel without any report of the members' versions, and a late server
// follows.
func TestMajorityRaisesToTheFloor(t *testing.T) {
	c := newTrio(t, 0, func(cfg *replica.Config) { cfg.Level = chat.NewestLevel })
	levels := func() [3]uint8 {
		return [3]uint8{c.machines[0].Level(), c.machines[1].Level(), c.machines[2].Level()}
	}
	c.isolate(3)
	c.pass(2 * time.Second)
	want(t, "levels without n3", levels(), [3]uint8{chat.FloorLevel, chat.FloorLevel, chat.FirstLevel})
	c.isolate()
	c.pass(2 * time.Second)
	want(t, "levels with n3", levels(), [3]uint8{chat.FloorLevel, chat.FloorLevel, chat.FloorLevel})
}

// A leader whose raise can't commit serves no command, query or feed, although it can confirm its leadership.
func TestNothingIsServedBelowTheFloor(t *testing.T) {
	c := newTrio(t, 0)
	c.loses = func(m *replica.PeerMessage) bool {
		isCommand := func(e raft.Entry) bool { return e.Kind == raft.Command }
		return m.Raft != nil && slices.ContainsFunc(m.Raft.Entries, isCommand)
	}
	leader := c.lead()
	device := session.DeviceID{1}
	for name, call := range map[string]replica.Call{
		"command":          {Device: device, DSeq: 1, Command: chat.Signup{Name: "ada"}},
		"query":            {Query: replica.Barrier{}},
		"stale query":      {Query: replica.Barrier{}, Stale: true},
		"operator command": {Query: replica.Operate{Command: chat.CreateBot{Name: "ci", Hash: hookHash}}},
		"membership":       {Query: replica.Change{Kind: replica.Lead, IDs: []raft.ID{raft.ID(leader + 1)}}},
	} {
		call.Conn = 1
		call.ID = uint64(c.now)
		c.step(leader, replica.Calls{List: []replica.Call{call}})
		for i := 0; len(c.replies) == 0 && i < 3000; i++ {
			c.now += time.Millisecond
			c.step(i%3, replica.Tick{})
		}
		if len(c.replies) != 1 || c.replies[0].Class != session.NotApplied {
			t.Errorf("%s: the replies are %+v, want one that is not applied", name, c.replies)
		}
		c.now++
	}
	var out replica.Output
	c.machines[leader].Step(c.now, replica.Attach{Conn: 2, Sub: 1, Device: device}, &out)
	want(t, "feeds that were turned away instead of waiting", len(out.Closings), 0)
	want(t, "level", c.machines[leader].Level(), chat.FirstLevel)

	c.loses = nil
	c.pass(2 * time.Second)
	c.signup(1)
	want(t, "accounts after the raise", c.machines[leader].Status().Accounts, 1)
}

// upgradeFrom replaces the server's data with the log that an old version would have written for the same commands at
// the given feature level, none of it applied yet, and starts the server on that.
func (a *alone) upgradeFrom(level uint8) {
	a.t.Helper()
	const headLength = 10 // of an entry: level, kind and date
	entries, _ := a.m.Raft().Entries(1, 1<<30)
	entries = slices.Clone(entries)
	chain := a.birth.Chain
	for i := range entries {
		e := &entries[i]
		if e.Kind == raft.Command {
			e.Data = slices.Clone(e.Data)
			e.Data[0] = level
			if cmd, _ := chat.DecodeCommand(e.Data[headLength:]); chat.InfoOf(cmd).Name == "raise" {
				e.Data = chat.AppendCommand(e.Data[:headLength], chat.Raise{Level: level})
			}
		}
		chain = raft.ChainNext(chain, e)
		e.Chain = chain
	}
	a.site = storagetest.NewMemory(a.birth)
	st, err := a.site.Open([16]byte{}, 1)
	if err != nil {
		a.t.Fatal(err)
	}
	rec, err := st.Recover()
	if err == nil {
		hard := raft.Hard{Term: entries[len(entries)-1].Term}
		_, err = st.Save(store.Save{Seq: rec.Seq + 1, Hard: &hard, Append: entries})
	}
	if err != nil {
		a.t.Fatal(err)
	}
	a.site.Crash()
	a.open()
	want(a.t, "level after the first start", a.m.Level(), chat.FloorLevel)
}

// The legacy settings are rejected like unknown options, for clients and operators, and leave no row.
func TestLegacySettingsAreRejected(t *testing.T) {
	a := start(t, nil)
	ada := a.signup(1, "ada")
	operate := func(cmd chat.Command) replica.Reply {
		return a.call(replica.Call{Query: replica.Operate{Command: cmd}})
	}
	a.want(operate(chat.SetRole{Name: "ada", Admin: true}), session.Applied, "")
	a.want(operate(chat.CreateBot{Name: "ci", Hash: hookHash}), session.Applied, "")
	for _, option := range []chat.BotOption{chat.BotLegacyAPI, chat.BotLegacyMentions, chat.BotLegacyRetries} {
		set := chat.SetBotOption{Name: "ci", Option: option, Value: 1}
		a.want(a.do(ada, set), session.Rejected, string(chat.BadSetting))
		a.want(operate(set), session.Rejected, string(chat.BadSetting))
	}
	a.want(a.do(ada, chat.SetBotOption{Name: "ci", Option: chat.BotRetryForever, Value: 1}), session.Applied, "")
}
