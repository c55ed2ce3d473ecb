package released

import (
	"compress/gzip"
	"encoding/gob"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/replica/storagetest"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/testing/proctest"
)

// A server may be upgraded while it has log entries that it hasn't applied, and the other servers have applied them
// under the rules of their feature level. Those rules must therefore never change. The files in testdata/logs are
// committed logs from the simulators of releases. Those of 0.8 take both sides of the level conditions in core/chat up
// to level 12, and those of 0.9 were chosen for the statements of core/chat that they execute at level 13.

// recordedLog is the content of such a file, encoded with gob and gzip.
type recordedLog struct {
	Chain       [16]byte   // the seed of the log's hash chain
	Sizes       chat.Sizes // smaller than in production, so that short runs reach the limits
	Genesis     []recordedRow
	Entries     []recordedEntry // starting at index 1
	Checkpoints []checkpoint
}

type recordedRow struct {
	Table   string
	Encoded []byte
}

type recordedEntry struct {
	Term, Kind uint64
	Time       int64
	Data       []byte
}

// checkpoint is the state of a replica that has applied the log up to Index.
type checkpoint struct {
	Index  uint64
	Level  uint8
	Digest [2]uint64
}

// Applying a recorded log produces the rows that its release produced, and every closed feature level has such a log.
func TestRecordedLogs(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob("testdata/logs/*.gob.gz")
	check(t, err)
	recorded := map[uint8]bool{}
	for _, path := range paths {
		log := readRecordedLog(t, path)
		for _, c := range log.Checkpoints {
			recorded[c.Level] = true
		}
		t.Run(filepath.Base(path), func(t *testing.T) {
			t.Parallel()
			check(t, log.replay(t))
		})
	}
	for level := chat.FirstLevel; level <= proctest.Latest().Level; level++ {
		if !recorded[level] {
			t.Errorf("no log has a checkpoint at feature level %d", level)
		}
	}
}

// The replay finds a log that leads to other rows.
func TestRecordedLogWithPlantedChange(t *testing.T) {
	t.Parallel()
	paths, err := filepath.Glob("testdata/logs/*.gob.gz")
	check(t, err)
	log := readRecordedLog(t, paths[0])
	for i := range log.Entries {
		log.Entries[i].Time++
	}
	if log.replay(t) == nil {
		t.Error("entries with other times produce the recorded digests")
	}
}

func readRecordedLog(t *testing.T, path string) (log recordedLog) {
	file, err := os.Open(path)
	check(t, err)
	defer file.Close()
	content, err := gzip.NewReader(file)
	check(t, err)
	check(t, gob.NewDecoder(content).Decode(&log))
	return log
}

// replay returns an error for the first checkpoint that differs. It restarts the replica at each checkpoint, so the
// rows of every level are also loaded.
func (l recordedLog) replay(t *testing.T) error {
	birth := storagetest.Birth{Node: 1, Chain: l.Chain, Genesis: l.genesis(t), Tables: store.Catalogue()}
	site := storagetest.NewMemory(birth)
	entries := l.chainedEntries()
	var applied uint64
	for _, want := range l.Checkpoints {
		got := l.apply(t, site, entries[applied:want.Index])
		if got != want {
			return fmt.Errorf("entries %d to %d lead to %+v, want %+v: a rule of a closed feature level has changed",
				applied+1, want.Index, got, want)
		}
		applied = want.Index
	}
	return nil
}

func (l recordedLog) genesis(t *testing.T) (rows []row.Row) {
	tables := store.Catalogue()
	for _, r := range l.Genesis {
		i := slices.IndexFunc(tables, func(table *row.Table) bool { return table.Name == r.Table })
		decoded, _, err := row.Decode(tables[i], r.Encoded)
		check(t, err)
		rows = append(rows, decoded)
	}
	return rows
}

func (l recordedLog) chainedEntries() (entries []raft.Entry) {
	chain := raft.Chain(l.Chain)
	for i, r := range l.Entries {
		e := raft.Entry{Index: raft.Index(i + 1), Term: raft.Term(r.Term), Kind: raft.Kind(r.Kind),
			Time: raft.ClusterTime(r.Time), Data: r.Data}
		chain = raft.ChainNext(chain, &e)
		e.Chain = chain
		entries = append(entries, e)
	}
	return entries
}

// apply stores entries as committed, and starts a replica that applies them.
func (l recordedLog) apply(t *testing.T, site *storagetest.Memory, entries []raft.Entry) checkpoint {
	st, err := site.Open([16]byte{}, 1)
	check(t, err)
	defer site.Crash()
	stored, err := st.Recover()
	check(t, err)
	last := entries[len(entries)-1]
	stored.Seq++
	stored.Raft.Hard = raft.Hard{Term: last.Term, Commit: last.Index}
	stored.Raft.Entries = slices.Concat(stored.Raft.Entries, entries)
	_, err = st.Save(store.Save{Seq: stored.Seq, Hard: &stored.Raft.Hard, Append: entries})
	check(t, err)

	const outsider = 1 << 40 // a member could become the leader and write entries of its own
	config := raft.Config{ID: outsider, Voters: []raft.ID{1, 2, outsider}, Chain: l.Chain}
	m, err := replica.New(replica.Config{Epoch: 1, Sizes: l.Sizes, Raft: config}.WithUnsetSafeguardsOff(), stored, 0)
	check(t, err)
	var out replica.Output
	for now := time.Duration(0); m.Status().Durable < last.Index; now = max(now, m.Deadline()) {
		m.Step(now, replica.Tick{}, &out)
		for out.Save != nil && out.Fatal == "" {
			saved, err := st.Save(*out.Save)
			check(t, err)
			out.Reset()
			m.Step(now, replica.Stored{Saved: saved}, &out)
		}
		if out.Fatal != "" {
			t.Fatal(out.Fatal)
		}
		out.Reset()
	}
	status := m.Status()
	return checkpoint{Index: uint64(status.Applied), Level: status.Level, Digest: status.Digest}
}
