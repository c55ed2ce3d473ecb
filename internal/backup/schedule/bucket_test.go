package schedule

import (
	"bytes"
	"context"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/raft"
	"parley/core/store"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/server/remembered"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// bucketNights is nights with a bucket. It has made one backup, with --backup-keep 2.
type bucketNights struct {
	*nights
	s3    *buckettest.FakeS3
	index raft.Index // of the next backups
}

func newBucketNights(t *testing.T) *bucketNights {
	n := &bucketNights{&nights{t: t, home: homeOf(1, 1), clock: time.Date(2030, 1, 1, 3, 0, 0, 0, time.UTC)},
		buckettest.NewFakeS3(t), 10}
	n.startIn(t.TempDir())
	n.pass(0)
	return n
}

func (n *bucketNights) startIn(data string) {
	buckettest.WriteCredentials(n.t, data, buckettest.BucketSecret)
	n.start(data, remembered.Settings{"backups": n.s3.URL + "/backups?region=test&unencrypted=yes", "backup-keep": "2"})
	n.freeSpace = func(string) (int64, bool) { return 0, false }
	n.createBackup = func(ctx context.Context, o BackupSpec) error {
		at, err := bucket.Parse(o.Path)
		n.must(err)
		var b bytes.Buffer
		n.must(backup.Write(&b, n.home, store.Snapshot{Mark: raft.Mark{Index: n.index}, Size: 100},
			bytes.NewReader(make([]byte, 100)), n.clock))
		_, name := at.Split()
		return n.storage().Put(ctx, name, int64(b.Len()), &b)
	}
}

func (n *bucketNights) storage() *bucket.Bucket {
	at, err := bucket.Parse(n.plan.Dir)
	n.must(err)
	return bucket.Open(at, bucket.CredentialsOf(n.data.Path))
}

func (n *bucketNights) has(want ...string) {
	n.t.Helper()
	objects, err := n.storage().List(n.t.Context(), "")
	n.must(err)
	got := strings.NewReplacer("parley-", "", "000000-n1-203001", " day ", "T030000Z", "", ".backup",
		"").Replace(strings.Join(slices.Sorted(maps.Keys(objects)), ", "))
	if got != strings.Join(want, ", ") {
		n.t.Errorf("the bucket has %q, want %q", got, want)
	}
}

// Backups in a bucket are pruned like those in a directory. Those of a lost future stay, and so do those
// of an ancestor.
func TestBucketKeepsTheNewestBackupsAndTheAncestors(t *testing.T) {
	n := newBucketNights(t)
	n.pass(day)
	n.index = 20
	n.pass(day)
	n.has("01 day 02", "01 day 03")
	n.index = 15
	n.pass(day)
	n.has("01 day 02", "01 day 03.before-rollback", "01 day 04")

	n.home = homeOf(2, 1)
	n.home.Ancestors = []serverdir.Ancestor{{Cluster: "01000000000000000000000000000000", Index: 99}}
	n.startIn(n.data.Path)
	n.pass(day, day, day)
	n.has("01 day 02", "01 day 03.before-rollback", "01 day 04", "02 day 06", "02 day 07")
}

// A schedule that has nothing to do makes no requests.
func TestIdleScheduleLeavesTheBucketAlone(t *testing.T) {
	n := newBucketNights(t)
	before := n.s3.Requests.Load()
	n.pass(time.Second, time.Minute, time.Minute)
	if n.s3.Requests.Load() != before {
		t.Errorf("%d requests in two minutes", n.s3.Requests.Load()-before)
	}
}

// While the bucket refuses, status has the reason, and no backup is said to be lost. Afterwards backups go on.
func TestRefusingBucketLosesNoBackup(t *testing.T) {
	n := newBucketNights(t)
	n.s3.Refuses.Store("/chat")
	n.pass(day)
	if status := n.state.statusAt(n.clock); !strings.Contains(status.Error, "access is denied") ||
		strings.Contains(status.Error+n.said.String(), "missing or corrupt") {
		t.Errorf("status: %v\nlog: %s", status, n.said.String())
	}
	n.s3.Refuses.Store("")
	n.pass(day)
	n.has("01 day 01", "01 day 03")
	if n.state.statusAt(n.clock).Error != "" {
		t.Errorf("status: %v", n.state.statusAt(n.clock))
	}
}

// A backup that the bucket does not give is read again later. One that is damaged is replaced.
func TestBackupInBucketIsReadBeforeItCounts(t *testing.T) {
	n := newBucketNights(t)
	first := n.plan.lastBackup
	n.startIn(n.data.Path)
	n.s3.Refuses.Store(".backup")
	n.pass(time.Minute)
	n.s3.Refuses.Store("")
	n.pass(time.Minute)
	if n.plan.lastBackup != first || n.state.statusAt(n.clock).Error != "" {
		t.Errorf("the latest is %s, want %s: %v", n.plan.lastBackup, first, n.state.statusAt(n.clock))
	}
	n.must(n.storage().Put(t.Context(), first, 4, strings.NewReader("PARL")))
	n.pass(time.Hour)
	if n.plan.lastBackup == first || !strings.Contains(n.said.String(), "cut short") {
		t.Errorf("a damaged backup still counts: %s", n.said.String())
	}
}
