package replica_test

import (
	"crypto/sha256"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/testing/tier"
)

// folders are the disks of up to three servers, and a bucket. Jobs take no time.
type folders struct {
	good   [3]map[chat.FileKey]bool // false: the copy is corrupt
	bucket map[chat.FileKey]bool
	fails  func(at int, j replica.FileJob) bool // nil: none does
}

func (d *folders) do(at int, j replica.FileJob) replica.Input {
	if d.bucket == nil {
		d.good = [3]map[chat.FileKey]bool{{}, {}, {}}
		d.bucket = map[chat.FileKey]bool{}
	}
	done := replica.FileDone{ID: j.ID}
	own := d.good[at]
	move := func(from, to map[chat.FileKey]bool) {
		if good, there := from[j.Key]; good {
			to[j.Key] = true
		} else {
			done.Failure = replica.FileMissing
			if there {
				done.Failure = replica.FileMismatch
			}
		}
	}
	switch {
	case d.fails != nil && d.fails(at, j):
		done.Failure = replica.FileFailed
		done.Why = "no route"
	case j.Kind == replica.StoreUpload:
		own[j.Key] = true
	case j.Kind == replica.PullFile && j.From != 0:
		move(d.good[j.From-1], own)
	case j.Kind == replica.PullFile:
		move(d.bucket, own)
	case j.Kind == replica.CheckFile:
		move(own, own)
	case j.Kind == replica.RemoveFile:
		delete(own, j.Key)
	case j.Kind == replica.PutInBucket:
		move(own, d.bucket)
	case j.Kind == replica.RemoveFromBucket:
		delete(d.bucket, j.Key)
	case j.Kind == replica.ListBucket:
		for key, good := range d.bucket {
			done.Listed = append(done.Listed,
				replica.FoundFile{Key: key, Size: map[bool]int64{true: 1000, false: 1}[good]})
		}
	}
	return done
}

// holders shows who has a good copy: "1 3 bucket".
func (d *folders) holders(f *chat.File) string {
	var list []string
	for i, folder := range append(d.good[:], d.bucket) {
		if folder[f.Key()] {
			list = append(list, []string{"1", "2", "3", "bucket"}[i])
		}
	}
	return strings.Join(list, " ")
}

func uploadOf(name string) replica.Upload {
	return replica.Upload{Key: 1, Size: 1000, Sum: sha256.Sum256([]byte(name)), Name: name}
}

// sharers is a trio that takes files, with n1 as its leader and one person.
type sharers struct {
	*trio
	t      *testing.T
	person replica.Call
}

func newSharers(t *testing.T, alter ...func(*replica.Config)) *sharers {
	c := &sharers{
		trio: newTrio(t, 0, append(alter, func(cfg *replica.Config) { cfg.FileGrace = 10 * time.Second })...), t: t,
	}
	c.stored = true
	for i := range c.machines {
		c.tell(raft.ID(i+1), chat.NewestLevel)
		c.step(i, replica.FilesFound{})
	}
	c.person = c.signup(1).calls[0]
	c.ask(0, replica.Require{Level: chat.NewestLevel})
	c.pass(time.Second)
	return c
}

// ask gives a query of the person to a server, and waits for the answer.
func (c *sharers) ask(at int, q replica.Query) replica.Reply {
	c.t.Helper()
	c.person.ID++
	c.step(at, replica.Calls{List: []replica.Call{{Conn: 1, ID: c.person.ID, Device: c.person.Device, Query: q}}})
	for i := 0; len(c.replies) == 0; i++ {
		c.now += time.Millisecond
		if i > 10_000 {
			c.t.Fatalf("%T is not answered", q)
		}
		c.step(i%3, replica.Tick{})
	}
	return c.replies[0]
}

func (c *sharers) upload(at int, name string) *chat.File {
	c.t.Helper()
	r := c.ask(at, uploadOf(name))
	if r.File == nil {
		c.t.Fatalf("upload %s: %s %s", name, r.Code, r.Why)
	}
	return r.File
}

func (c *sharers) do(cmd chat.Command) {
	k := &c.person
	k.ID++
	k.Through = k.DSeq
	k.DSeq++
	k.Command = cmd
	c.step(0, replica.Calls{List: []replica.Call{*k}})
}

func (c *sharers) damage(at int, f *chat.File) {
	c.files.good[at][f.Key()] = false
	c.step(at, replica.FileDamaged{Key: f.Key()})
}

func pullsFailAt(servers ...int) func(int, replica.FileJob) bool {
	return func(at int, j replica.FileJob) bool {
		return j.Kind == replica.PullFile && slices.Contains(servers, at)
	}
}

// An upload is acknowledged when a majority has the file, and not before. At another server it comes to the same file.
func TestUploadWaitsForAMajority(t *testing.T) {
	c := newSharers(t)
	c.files.fails = pullsFailAt(0, 2)
	want(t, "with one copy", c.ask(1, uploadOf("a")).Code, string(replica.Busy))
	f := c.upload(2, "a")
	want(t, "holders", c.files.holders(f), "2 3")
	want(t, "files", c.machines[0].Status().Files.All.Files, 1)
	c.files.fails = nil
	c.pass(15 * time.Second)
	want(t, "holders later", c.files.holders(f), "1 2 3")
}

// A change of voters waits until a majority of the new ones has all files, or an operator has declared
// the missing ones lost.
func TestChangeWaitsForFiles(t *testing.T) {
	for _, declared := range []bool{false, true} {
		c := newSharers(t)
		c.files.fails = pullsFailAt(1)
		f := c.upload(0, "a")
		if r := c.change(0, removal(3)); r.Class != session.NotApplied || !strings.Contains(r.Why, "n2 lacks 1") ||
			c.machines[0].Status().Files.ChangeWaits != r.Why {
			t.Errorf("remove n3: %+v", r)
		}
		if declared {
			c.files.good[0][f.Key()] = false
			c.files.fails = pullsFailAt(0, 1)
			c.pass(3 * time.Second)
			c.ask(0, replica.Operate{Command: chat.LoseFiles{Files: chat.FileIDsOf(f.ID)}})
		} else {
			c.files.fails = nil
			c.pass(3 * time.Second)
		}
		c.change(0, removal(3))
		want(t, "members", c.machines[0].Members().String(), "voters [n1 n2]")
	}
}

// A damaged copy is fetched again. A file without any good copy is lost, until one turns up.
func TestLostFileIsRevived(t *testing.T) {
	c := newSharers(t)
	f := c.upload(0, "a")
	c.files.good[1][f.Key()] = false
	c.pass(5 * time.Second)
	want(t, "after scrubbing", c.files.holders(f), "1 2 3")

	c.files.fails = pullsFailAt(0, 1, 2)
	for at := range 3 {
		c.damage(at, f)
	}
	c.files.fails = nil
	want(t, "download", c.ask(1, replica.OpenFile{ID: f.ID}).Code, string(chat.LostFile))
	want(t, "survey", c.ask(2, replica.SurveyFiles{}).Survey.List[0].State, chat.FileLost)

	c.files.good[2][f.Key()] = true
	c.step(2, replica.FilesFound{List: []replica.FoundFile{{Key: f.Key(), Size: f.Size}}})
	c.pass(5 * time.Second)
	want(t, "revived", c.ask(1, replica.OpenFile{ID: f.ID}).File.State, chat.FileStored)
	want(t, "holders", c.files.holders(f), "1 2 3")
}

// While a read error hides the last copy, a download fails only temporarily. It works soon after the error ends.
func TestUnreadableFileIsNotReportedAsLost(t *testing.T) {
	c := newSharers(t)
	f := c.upload(0, "a")
	c.files.fails = func(int, replica.FileJob) bool { return true }
	for at := range 3 {
		c.step(at, replica.FileDamaged{Key: f.Key()})
	}
	want(t, "download", c.ask(1, replica.OpenFile{ID: f.ID}).Code, string(replica.Unavailable))
	c.pass(10 * time.Second)
	want(t, "lost, so that exports would skip it", c.machines[0].Status().Files.Lost.Files, 0)
	c.files.fails = nil
	c.pass(time.Minute)
	want(t, "afterwards", c.ask(1, replica.OpenFile{ID: f.ID}).File.State, chat.FileStored)
}

// A later scan finds a copy that was set aside during a disk error. The server checks it, and uses it if it is intact.
func TestLaterScanFindsCopySetAside(t *testing.T) {
	c := newSharers(t)
	f := c.upload(0, "a")
	c.files.fails = pullsFailAt(0, 1, 2)
	for at := range 3 {
		delete(c.files.good[at], f.Key())
		c.step(at, replica.FileDamaged{Key: f.Key()})
	}
	c.pass(10 * time.Second)
	want(t, "download", c.ask(1, replica.OpenFile{ID: f.ID}).Code, string(chat.LostFile))

	c.files.fails = nil
	c.files.good[2][f.Key()] = true
	c.step(2, replica.FilesFound{List: []replica.FoundFile{{Key: f.Key(), Size: f.Size, Damaged: true}}})
	c.pass(10 * time.Second)
	want(t, "holders", c.files.holders(f), "1 2 3")
}

// The bytes of a file go a grace period after its row. A copy whose id the log has not reached stays.
func TestOrphansGoAfterTheGrace(t *testing.T) {
	c := newSharers(t)
	f := c.upload(0, "a")
	future := &chat.File{ID: 1000}
	c.files.good[1][future.Key()] = true
	c.step(1, replica.FilesFound{List: []replica.FoundFile{{Key: future.Key()}}})
	c.do(chat.DropFile{File: f.ID})
	c.pass(9 * time.Second)
	want(t, "within the grace", c.files.holders(f), "1 2 3")
	c.pass(30 * time.Second)
	want(t, "after it", c.files.holders(f), "")
	want(t, "of a later entry", c.files.holders(future), "2")
}

// Files stop while the chat still has room, before a byte is sent.
func TestFilesStopBeforeTheChat(t *testing.T) {
	c := newSharers(t)
	c.upload(0, "a")
	for at, wanted := range []string{"", string(replica.NoSpace)} {
		c.step(at+1, replica.Disk{Free: 130 << 20})
		c.pass(2 * time.Second)
		want(t, "where there is room", c.ask(0, replica.MayUpload{Size: 3 << 20}).Code, wanted)
	}
	want(t, "a smaller file", c.ask(1, replica.MayUpload{Size: 1 << 20}).Code, "")
	want(t, "beside another", c.ask(1, replica.MayUpload{Size: 1 << 20, Receiving: 2 << 20}).Code,
		string(replica.NoSpace))
	want(t, "the chat is short", c.machines[1].Status().Short, false)
}

// A server that fails to fetch a file from the old bucket stops reporting that error once the file has left the bucket.
func TestBucketErrorEndsWithTheMove(t *testing.T) {
	c := newSharers(t, func(cfg *replica.Config) { cfg.FileCache = 1 })
	c.ask(1, replica.Operate{Command: chat.SetBucket{URL: "s3", Folder: "f", Epoch: 1}})
	f := c.upload(0, "a")
	c.pass(15 * time.Second)
	failed := false
	c.files.fails = func(at int, j replica.FileJob) bool {
		fails := at == 2 && j.Bucket != ""
		failed = failed || fails
		return fails
	}
	c.ask(1, replica.Operate{Command: chat.SetBucket{}})
	c.pass(30 * time.Second)
	want(t, "a job has failed", failed, true)
	want(t, "holders", c.files.holders(f), "1 2 3 bucket")
	want(t, "error", c.machines[2].Status().Files.BucketError, "")
}

// Files move to a bucket and back while the cluster runs. In between, the disks keep a cache.
func TestFilesMoveToABucketAndBack(t *testing.T) {
	c := newSharers(t, func(cfg *replica.Config) { cfg.FileCache = 1 })
	old := c.upload(0, "old")
	c.ask(1, replica.Operate{Command: chat.SetBucket{URL: "s3", Folder: "f", Epoch: 1}})
	f := c.upload(1, "new")
	dropped := c.upload(2, "dropped")
	want(t, "a new file", c.files.holders(f), "2 bucket")
	c.do(chat.DropFile{File: dropped.ID})
	c.pass(15 * time.Second)
	want(t, "later", c.files.holders(old)+", "+c.files.holders(f)+", "+c.files.holders(dropped), "bucket, bucket, ")
	want(t, "described", c.ask(2, replica.OpenFile{ID: f.ID, Describe: true}).Code+c.files.holders(f), "bucket")
	want(t, "download", c.ask(2, replica.OpenFile{ID: f.ID}).Code+c.files.holders(f), "3 bucket")

	c.files.fails = func(_ int, j replica.FileJob) bool { return j.Bucket != "" }
	for _, q := range []replica.Query{uploadOf("late"), replica.OpenFile{ID: old.ID}} {
		r := c.ask(1, q)
		want(t, "without the bucket", r.Code+" "+r.Why, "E_BUCKET no route")
	}
	c.files.fails = nil
	c.ask(1, replica.Operate{Command: chat.SetBucket{}})
	c.pass(5 * time.Second)
	want(t, "back", c.files.holders(old), "1 2 3 bucket")
}

// A cluster of another epoch only reads the bucket, until an operator sets it again.
func TestRestoredClusterOnlyReadsTheBucket(t *testing.T) {
	c := newSharers(t)
	ancestors := &chat.File{ID: 1}
	c.files.do(0, replica.FileJob{})
	c.files.bucket[ancestors.Key()] = true
	c.ask(0, replica.Operate{Command: chat.SetBucket{URL: "s3", Folder: "f", Epoch: 7}})
	f := c.upload(0, "a")
	c.pass(time.Minute)
	want(t, "unconfirmed", c.machines[0].Status().Files.Unconfirmed, true)
	want(t, "before", c.files.holders(f)+", "+c.files.holders(ancestors), "1 2 3, bucket")
	c.ask(0, replica.Operate{Command: chat.SetBucket{URL: "s3", Epoch: 1}})
	c.pass(time.Minute)
	want(t, "confirmed", c.files.holders(f)+", "+c.files.holders(ancestors), "1 2 3 bucket, ")
}

// An object that was cut short is no copy. The file is put there again, before any disk lets go of it.
func TestCutObjectIsPutAgain(t *testing.T) {
	c := newSharers(t, func(cfg *replica.Config) { cfg.FileCache = 1 })
	f := c.upload(0, "a")
	c.files.bucket[f.Key()] = false
	c.files.fails = func(_ int, j replica.FileJob) bool { return j.Kind == replica.PutInBucket }
	c.ask(0, replica.Operate{Command: chat.SetBucket{URL: "s3", Folder: "f", Epoch: 1}})
	c.pass(5 * time.Second)
	want(t, "while nothing can be put", c.files.holders(f), "1 2 3")
	c.files.fails = nil
	c.pass(15 * time.Second)
	want(t, "later", c.files.holders(f), "bucket")
}

// A change that waits for a server which fetches nothing does not stop uploads.
func TestStalledChangeDelaysNoUpload(t *testing.T) {
	c := newSharers(t)
	c.files.fails = pullsFailAt(1)
	c.upload(0, "a")
	for range 6 {
		c.pass(time.Second)
		c.change(0, removal(3))
	}
	began := c.now
	c.upload(0, "b")
	want(t, "delay", c.now-began, 0)
}

// Files that cannot be fetched do not keep a later one waiting, however many they are.
func TestUnfetchableFilesStarveNoOthers(t *testing.T) {
	tier.Slow(t)
	c := newSharers(t)
	c.files.fails = pullsFailAt(2)
	var last *chat.File
	for i := range 600 {
		last = c.upload(0, strconv.Itoa(i))
		c.do(chat.Send{To: "u0", Body: chat.WithFiles("", last.Name), Files: chat.FileIDsOf(last.ID)})
	}
	c.files.fails = func(_ int, j replica.FileJob) bool { return j.Kind == replica.PullFile && j.Key != last.Key() }
	c.pass(time.Minute)
	want(t, "holders", c.files.holders(last), "1 2 3")
}

// uploaded is ada, with a file of hers at a server that is alone.
func uploaded(a *alone) (*person, *chat.File) {
	ada := newest(a)
	a.step(replica.FilesFound{})
	return ada, a.ask(ada, uploadOf("a.png")).File
}

// Pushes, histories and the list of a conversation show a message with its files. A stranger gets no file.
func TestMessagesShowTheirFiles(t *testing.T) {
	a := start(t, nil)
	ada, f := uploaded(a)
	a.apply(ada, chat.Send{To: "bob", Body: chat.WithFiles("look", f.Name), Files: chat.FileIDsOf(f.ID)},
		chat.Send{To: "bob", Body: "no file"})
	a.settle()
	a.watch(2, device(2))
	i := slices.IndexFunc(a.pushes, func(p replica.Push) bool { return p.Message != nil })
	hits := a.ask(ada, replica.ListMessages{Kind: replica.Files, In: chat.Where{Name: "bob"}}).Found.Hits
	want(t, "listed", len(hits), 1)
	for _, msg := range []*chat.Message{
		a.pushes[i].Message, &hits[0].Message, &a.ask(device(2), replica.History{With: "ada"}).Thread.Messages[0],
	} {
		want(t, "text", msg.Text(), "look")
		want(t, "file", msg.Files.List[0], *f)
	}
	a.want(a.ask(device(2), replica.OpenFile{ID: f.ID}), session.Applied, "")
	a.want(a.ask(a.signup(3, "eve"), replica.OpenFile{ID: f.ID}), session.Rejected, string(chat.NoSuchFile))
	a.want(a.ask(device(4), replica.OpenFile{ID: f.ID}), session.NotApplied, string(session.NoSession))
}
