package e2e

import (
	"context"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet/offline"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// Three servers hold three different states, and none is known to be right. A person condemns two of them, and the
// third fills them again; all of them cannot be condemned.
func TestOperatorSettlesADraw(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s := cluster(t, 3)
	s.killWhenLevel()
	says(t, cli.ExitNo, "no data was discarded", "condemn", "--data", s.Dirs[0])
	for i, dir := range s.Dirs {
		goAstray(t, dir, uint64(i))
	}
	s.startAll()
	realnettest.Until(t, "the draw", func() bool {
		_, _, stderr := outcome(t, "status", "--data", s.Dirs[0])
		return strings.Contains(stderr, "parleyd condemn")
	})
	says(t, cli.ExitConfig, "in use", "condemn", "--data", s.Dirs[1])
	s.Kill(1)
	s.Kill(2)
	says(t, cli.ExitNo, "the database doesn't match the log: replaying the log on an empty cluster gives", "verify", "--deep", "--data", s.Dirs[1])
	for _, wrong := range []int{1, 2} {
		if code, out, stderr := outcome(t, "condemn", "--data", s.Dirs[wrong]); code != 0 || !strings.Contains(out, "n1 has a complete copy.") {
			t.Fatalf("%d %s%s", code, out, stderr)
		}
	}
	s.start(1)
	s.start(2)
	s.level()
	realnettest.Until(t, "health, once all have compared again", func() bool { return status.Ask(context.Background(), s.Addresses).Health == "ok" })
	for i := range s.Dirs {
		s.Kill(i)
	}
	for i, dir := range s.Dirs {
		if !holdsAstray(t, dir, 0) || holdsAstray(t, dir, 1) || holdsAstray(t, dir, 2) {
			t.Errorf("%s does not have the rows of n1", name(i))
		}
	}
}

// killWhenLevel leaves all servers dead with the same log, all of it applied. If an election comes between, it tries again.
func (s *servers) killWhenLevel() {
	realnettest.Until(s.t, "equal logs", func() bool {
		leader := s.leader()
		s.level()
		for i := range s.Dirs {
			s.Kill((leader + 1 + i) % len(s.Dirs))
		}
		ends := map[raft.Index]bool{}
		for _, dir := range s.Dirs {
			err := offline.LookInto(dir, func(_ *serverdir.Home, _ *sqlite.Store, rec store.Recovered) error {
				ends[rec.Raft.Applied], ends[rec.Raft.Entries[len(rec.Raft.Entries)-1].Index] = true, true
				return nil
			})
			if err != nil {
				s.t.Fatal(err)
			}
		}
		if len(ends) > 1 {
			s.startAll()
		}
		return len(ends) == 1
	})
}

// astray is a message in a conversation that nobody has.
func astray(n uint64) row.Row {
	return chat.MessageRow(chat.Message{Index: 1<<40 + n, Conversation: 1 << 40, Seq: 1 + n, Body: "astray"})
}

// goAstray adds an entry that says nothing to a server's log, the same on all, and has its store make a row of it.
func goAstray(t *testing.T, dir string, n uint64) {
	t.Helper()
	err := offline.LookInto(dir, func(_ *serverdir.Home, s *sqlite.Store, rec store.Recovered) error {
		last := rec.Raft.Entries[len(rec.Raft.Entries)-1]
		if last.Index != rec.Raft.Applied {
			t.Fatalf("%d of %d entries are rows", rec.Raft.Applied, last.Index)
		}
		e := raft.Entry{Index: last.Index + 1, Term: last.Term, Time: last.Time, Kind: raft.Noop}
		e.Chain = raft.ChainNext(last.Chain, &e)
		hard := rec.Raft.Hard
		hard.Commit = e.Index
		_, err := s.Save(store.Save{Seq: rec.Seq + 1, Hard: &hard, Append: []raft.Entry{e}, Applied: e.Index,
			Effects: []row.Effect{{Op: row.Insert, Row: astray(n)}}})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func holdsAstray(t *testing.T, dir string, n uint64) (holds bool) {
	t.Helper()
	err := offline.LookInto(dir, func(_ *serverdir.Home, s *sqlite.Store, _ store.Recovered) error {
		r := astray(n)
		key := r.Key()[0].Int
		found, err := s.Rows([]row.Range{{Table: r.Table, From: key, To: key}})
		holds = err == nil && len(found.Sets[0]) == 1
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return holds
}
