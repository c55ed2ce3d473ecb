package replica_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
)

// A copy that could not be read is checked again soon, long before the scrubber is back. So a passing error loses no
// file for long.
func TestUnreadableCopyIsCheckedAgain(t *testing.T) {
	c := newSharers(t, func(cfg *replica.Config) { cfg.ScrubEvery = 24 * time.Hour })
	f := c.upload(0, "a")
	c.pass(time.Second)
	c.files.fails = func(int, replica.FileJob) bool { return true }
	for at := range 3 {
		c.step(at, replica.FileDamaged{Key: f.Key()})
	}
	c.pass(time.Second)
	c.files.fails = nil
	c.pass(7 * time.Second)
	want(t, "download", c.ask(1, replica.OpenFile{ID: f.ID}).Code, "")
	want(t, "lost", c.machines[0].Status().Files.Lost.Files, 0)
}

// The scrubber does not keep a damaged copy in the cache by finding it again and again.
func TestDamagedCopyLeavesTheCache(t *testing.T) {
	c := newSharers(t, func(cfg *replica.Config) { cfg.FileCache = 1 })
	c.ask(0, replica.Operate{Command: chat.SetBucket{URL: "s3", Folder: "f", Epoch: 1}})
	c.damage(0, c.upload(0, "a"))
	c.pass(6 * time.Second)
	want(t, "copies", fmt.Sprint(c.files.good[0]), "map[]")
}

// duringACheck is a server that has begun to check its copy of a file, and has no answer yet.
func duringACheck(t *testing.T) (*alone, *chat.File, replica.FileJob) {
	a := start(t, nil)
	_, f := uploaded(a)
	var out replica.Output
	a.m.Step(a.now, replica.FileDamaged{Key: f.Key()}, &out)
	return a, f, out.FileJobs[0]
}

// A copy that an operator puts back counts also if a job for that file is out just then.
func TestCopyIsFoundDuringAJob(t *testing.T) {
	a, f, check := duringACheck(t)
	a.step(replica.FilesFound{List: []replica.FoundFile{{Key: f.Key(), Size: f.Size}}})
	a.step(replica.FileDone{ID: check.ID, Failure: replica.FileMissing})
	a.settle()
	want(t, "held", a.m.Status().Files.Held.Files, 1)
	want(t, "lacking", a.m.Status().Files.Lacking.Files, 0)
}

// A check that has found a copy good does not count if a reader has found it damaged since the check began.
func TestDamageDuringACheckOutweighsIt(t *testing.T) {
	a, f, check := duringACheck(t)
	a.m.Step(a.now, replica.FileDamaged{Key: f.Key()}, &replica.Output{})
	a.m.Step(a.now, replica.FileDone{ID: check.ID}, &replica.Output{})
	want(t, "lacking", a.m.Status().Files.Lacking.Files, 1)
}

// A file is not declared lost while a copy waits for its check, which may find it good.
func TestSuspectCopiesAreCheckedFirst(t *testing.T) {
	c := newSharers(t)
	first := c.upload(0, "a")
	second := c.upload(0, "b")
	c.files.fails = pullsFailAt(0, 1, 2)
	for _, at := range []int{1, 2} {
		c.damage(at, first)
		c.damage(at, second)
	}
	c.pass(time.Second)
	last := c.machines[0].Status().Raft.Last.Index
	var out replica.Output
	for _, f := range []*chat.File{first, second} {
		c.machines[0].Step(c.now, replica.FileDamaged{Key: f.Key()}, &out)
	}
	want(t, "new entries", c.machines[0].Status().Raft.Last.Index-last, 0)
}

// A file that has moved out of a bucket rests on the disks alone. So the leader declares it lost when all
// copies are gone.
func TestFileForgetsTheBucketThatItHasLeft(t *testing.T) {
	c := newSharers(t)
	c.ask(0, replica.Operate{Command: chat.SetBucket{URL: "s3", Folder: "f", Epoch: 1}})
	f := c.upload(1, "a")
	c.files.fails = pullsFailAt(0, 2)
	c.ask(0, replica.Operate{Command: chat.SetBucket{}})
	c.pass(2 * time.Second)
	want(t, "with one copy, it needs the bucket", c.machines[0].Chat().Files().ByID(f.ID).Bucket != 0, true)
	c.files.fails = nil
	c.pass(5 * time.Second)
	want(t, "bucket", c.machines[0].Chat().Files().ByID(f.ID).Bucket, 0)
	c.files.fails = pullsFailAt(0, 1, 2)
	for at := range 3 {
		c.damage(at, f)
	}
	c.pass(2 * time.Second)
	want(t, "lost", c.machines[0].Status().Files.Lost.Files, 1)
}

// A restored cluster fetches from its ancestor's bucket only what somebody asks for. A change of voters waits for the
// rest, and says what to do.
func TestRestoredClusterLeavesFilesInTheBucket(t *testing.T) {
	c := newSharers(t, func(cfg *replica.Config) { cfg.FileCache = 1 })
	c.ask(0, replica.Operate{Command: chat.SetBucket{URL: "s3", Folder: "f", Epoch: 1}})
	asked := c.upload(0, "a")
	other := c.upload(0, "b")
	c.pass(4 * time.Second)
	c.ask(0, replica.Operate{Command: chat.SetBucket{URL: "s3", Epoch: 7}})
	want(t, "download", c.ask(1, replica.OpenFile{ID: asked.ID}).Code, "")
	c.pass(3 * time.Second)
	want(t, "holders", c.files.holders(asked)+", "+c.files.holders(other), "1 2 3 bucket, bucket")
	if r := c.change(0, removal(3)); !strings.Contains(
		r.Why, "run parleyd confirm-restore, or parleyd files bucket off",
	) {
		t.Errorf("remove n3: %+v", r)
	}
	c.ask(0, replica.Operate{Command: chat.SetBucket{}})
	c.pass(3 * time.Second)
	want(t, "without the bucket", c.files.holders(other), "1 2 3 bucket")
}

// A report from a peer that has applied more says nothing of a file that it does not list: the file may
// be lost or gone by then.
func TestLaterReportProvesNoCopy(t *testing.T) {
	c := newSharers(t)
	c.files.fails = pullsFailAt(2)
	f := c.upload(0, "a")
	c.pass(2 * time.Second)
	later := &replica.FileReport{Boot: 100, Applied: 1000, Through: 1000}
	c.step(1, replica.Peer{Message: &replica.PeerMessage{From: 3, To: 2, Files: later}})
	list := c.ask(1, replica.SurveyFiles{}).Survey.List
	if len(list) != 1 || list[0].ID != f.ID || fmt.Sprint(list[0].Holders) != "[n1 n2]" {
		t.Errorf("survey: %+v", list)
	}
}
