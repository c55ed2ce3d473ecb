package backuplog

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/server/logtap"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// history is a log in which entry i has index i and was captured after i minutes. Entry 0 is only a chain value.
type history []logtap.Entry

// fork returns the first n entries of h, followed by entries with the given text up to index end.
func (h history) fork(n, end int, text string) history {
	h = slices.Clone(h[:n+1])
	for i := n + 1; i <= end; i++ {
		e := raft.Entry{Index: raft.Index(i), Term: 1, Kind: raft.Command, Data: []byte(text)}
		e.Chain = raft.ChainNext(h[i-1].Chain, &e)
		h = append(h, logtap.Entry{Entry: e, Date: int64(i) * time.Minute.Milliseconds()})
	}
	return h
}

func newHistory(end int) history { return history{{}}.fork(0, end, "first") }

// ship stores a subfolder whose segments end at the given indexes, and returns their paths.
func (h history) ship(t *testing.T, p *memoryStore, r Subfolder, ends ...int) (paths []string) {
	to, _ := testKeys(t)
	after := int(r.After)
	for _, end := range ends {
		s := segment{After: raft.Mark{Index: h[after].Index, Chain: h[after].Chain}, Entries: h[after+1 : end+1]}
		data, err := s.encode(to)
		must(t, err)
		path := testServer.path(r, s.name().String())
		p.objects[path] = data
		paths = append(paths, path)
		after = end
	}
	return paths
}

func (h history) backupAt(index int) Backup {
	return Backup{Name: fmt.Sprint("backup", index), Server: testServer, RestorePoint: pointOf(&h[index])}
}

func openTestArchive(t *testing.T, p *memoryStore, backups ...Backup) *Archive {
	_, keys := testKeys(t)
	servers, err := Servers(t.Context(), p)
	must(t, err)
	a, err := OpenArchive(t.Context(), p, keys, servers, backups)
	must(t, err)
	return a
}

// A VM snapshot that includes memory resumes the same series, so one subfolder contains two histories. Each can be
// restored.
func TestForkWithinASubfolder(t *testing.T) {
	dest := newMemoryStore()
	subfolder := Subfolder{1, "0000000a"}
	before := newHistory(9)
	after := before.fork(3, 8, "second")
	before.ship(t, dest, subfolder, 3, 4, 9)
	after.ship(t, dest, subfolder, 3, 6, 8)
	a := openTestArchive(t, dest, before.backupAt(1))
	branches := a.Branches()
	if len(branches) != 2 {
		t.Fatalf("there are %d branches, want 2", len(branches))
	}
	for i, h := range []history{before, after} {
		routes, err := a.Choose(Target{Branch: branches[i].Top().ID})
		must(t, err)
		var got, want []Link
		must(t, a.fetchSegments(routes[0], func(s *segment) error {
			for _, e := range s.Entries {
				got = append(got, linkOf(e))
			}
			return nil
		}))
		for _, e := range h[2:] {
			want = append(want, linkOf(e))
		}
		if !slices.Equal(got, want) {
			t.Errorf("branch %d has the entries %v, want %v", i, got, want)
		}
	}
}

// A rollback to before the feature was turned on keeps the abandoned segments. Turning it off abandons nothing.
func TestRollbackThatTurnsTheFeatureOff(t *testing.T) {
	for _, c := range []struct {
		offAt       uint64
		bases       []BaseBackup
		isAbandoned bool
		segments    int
	}{
		{2, []BaseBackup{{"new", 2, false}, {"renamed", 4, true}}, true, 2},
		{9, []BaseBackup{{"new", 12, false}}, false, 0},
	} {
		dest := newMemoryStore()
		newHistory(9).ship(t, dest, Subfolder{3, "0000000a"}, 6, 9)
		f := newFakeServer(t)
		f.batches <- &logtap.Batch{Kind: logtap.SeriesEnd, After: raft.Mark{Index: raft.Index(c.offAt)}}
		must(t, f.sealer.step(time.Now(), false))
		head, _ := f.Head()
		survey, err := SummarizeFolder(t.Context(), dest, testServer, head)
		must(t, err)
		must(t, PlanPruning(survey, head, c.bases).Apply(t.Context(), dest, survey))
		if len(dest.names(".segment")) != c.segments || survey.HasAbandoned() != c.isAbandoned {
			t.Errorf("off at index %d: pruning has left %q", c.offAt, dest.names(""))
		}
	}
}

// If the clock was set back at a gap, the later segments look like another history. They must still be reported.
func TestLaterSegmentsWithoutABackupAreReported(t *testing.T) {
	dest := newMemoryStore()
	h := newHistory(20)
	h.ship(t, dest, Subfolder{1, "0000000a"}, 10)
	unreached := func() *Chain {
		a := openTestArchive(t, dest, h.backupAt(3))
		routes, err := a.Choose(Target{})
		must(t, err)
		return a.UnreachableChain(Target{}, routes[0])
	}
	if chain := unreached(); chain != nil {
		t.Errorf("%v is reported, although it can be restored", chain.End)
	}
	for i := 16; i <= 20; i++ {
		h[i].Date = 1
	}
	h.ship(t, dest, Subfolder{15, "0000000b"}, 20)
	if chain := unreached(); chain == nil || chain.End.Index != 20 {
		t.Errorf("the unreached chain is %v, want the one up to index 20", chain)
	}
}

// A corrupt segment costs only the points from there to the next full backup.
func TestSalvage(t *testing.T) {
	dest := newMemoryStore()
	h := newHistory(20)
	paths := h.ship(t, dest, Subfolder{1, "0000000a"}, 5, 10, 15, 20)
	dest.objects[paths[1]] = []byte("corrupt")
	a := openTestArchive(t, dest, h.backupAt(2), h.backupAt(12), h.backupAt(17))
	ranges, err := a.Ranges(a.Branches()[0])
	must(t, err)
	corrupt := a.fetchSegments(ranges[0], func(*segment) error { return nil })
	for failure, want := range map[error]string{corrupt: "[2-5 12-20]", errors.New("a corrupt backup"): "[12-20]"} {
		var got []string
		for _, r := range a.Salvage(ranges[0], failure) {
			got = append(got, fmt.Sprintf("%d-%d", r.Base.Index, r.To.Index))
		}
		if fmt.Sprint(got) != want {
			t.Errorf("after %v, the ranges are %v, want %s", failure, got, want)
		}
	}
}

// A server that restarts in an idle cluster knows where the attachments are before it applies an entry. It would
// otherwise record the queued ones as missing.
func TestResumedTapKnowsTheBucket(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "n1")
	startServer(t, dir, nil)
	to, _ := testKeys(t)
	for _, cmd := range []chat.Command{chat.Set{Name: "backup-recipient", Value: to.String()},
		chat.Set{Name: "backup-continuous", Value: "on"},
		// This server has no OpenBucket, so it never connects.
		chat.SetBucket{URL: "http://127.0.0.1:1/chat", Folder: "parley-test", Epoch: 99}} {
		realnettest.Until(t, fmt.Sprint(cmd), func() bool {
			_, err := operator.Operate(t.Context(), dir, cmd)
			return err == nil
		})
	}
	base := takeBackup(t, dir)
	follower, err := newReplayer(base, filepath.Join(t.TempDir(), "store"))
	must(t, err)
	defer follower.store.Close()
	tap := logtap.New()
	tap.ResumeAt(logtap.LinkOf(base.Snapshot.Mark.Index, base.Snapshot.Mark.Chain))
	tap.Observe(follower.machine, func() int64 { return 0 })
	if got := tap.Bucket(); got != "http://127.0.0.1:1/chat/parley-test" {
		t.Errorf("the bucket is %q", got)
	}
}
