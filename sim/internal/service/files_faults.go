package service

import (
	"fmt"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/sim/internal/chatmodel"
	"parley/sim/internal/cluster"
	"parley/sim/internal/disk"
	"parley/sim/internal/tape"
	"parley/sim/plan"
)

// This file has the effects of attachment faults, and the operator's actions on attachments and buckets.

// StoredFiles returns the files that the committed log lists as stored.
func (fs *Files) StoredFiles() []*chatmodel.File {
	return slices.DeleteFunc(slices.Clone(fs.Model().Files()), func(f *chatmodel.File) bool {
		return f.State(chatmodel.Now) != chat.FileStored
	})
}

// SomeStoredFile returns a random stored file, or nil if there is none.
func (fs *Files) SomeStoredFile(f plan.Fault) *chatmodel.File {
	list := fs.StoredFiles()
	if len(list) == 0 {
		return nil
	}
	return list[fs.Roll("some file", f.ID).UpTo(len(list))]
}

// SendOperatorCommand sends an operator command to a random healthy member.
func (fs *Files) SendOperatorCommand(cmd chat.Command) {
	if r, core := fs.FileRoll(), fs.Core(); len(core) > 0 {
		core[r.UpTo(len(core))].Operate(r, cmd)
	}
}

// DestroyCopy corrupts a server's copy of a file, or deletes it if vanish is true.
func (fs *Files) DestroyCopy(s *cluster.Server, key chat.FileKey, vanish bool) {
	if s.Files.Corrupt(key, vanish) {
		fs.Say(tape.Node(s.ID), "its copy of file %d is destroyed", key.ID)
	}
}

// DestroyCopies destroys all, half or a third of a server's copies.
func (fs *Files) DestroyCopies(f plan.Fault) {
	s := fs.ServerOf(f)
	r := fs.Roll("bad copies", f.ID)
	for _, c := range s.Files.Visible {
		if r.UpTo(1+int(f.Arg%3)) == 0 {
			fs.DestroyCopy(s, c.Key, f.Arg%2 == 0)
		}
	}
}

// DestroyFile destroys a file's copies on all servers except the one whose ID is f.Arg. Half of the time, an operator
// then verifies all copies immediately.
func (fs *Files) DestroyFile(f plan.Fault) {
	file := fs.SomeStoredFile(f)
	for _, s := range fs.Servers {
		if file != nil && uint64(s.ID) != f.Arg {
			fs.DestroyCopy(s, file.Key(), s.ID%2 == 0)
			if f.ID%2 == 0 {
				fs.verifyFiles(s)
			}
		}
	}
}

// verifyFiles simulates an operator who verifies the checksums of all the server's copies.
func (fs *Files) verifyFiles(s *cluster.Server) {
	for _, key := range s.Files.Corrupted {
		if !s.Files.Visible.HasIntact(key) {
			fs.ReportCorruptFile(s, key)
		}
	}
}

// UnmountFiles unmounts a server's attachment volume, or those of all servers if f.Arg is odd.
func (fs *Files) UnmountFiles(f plan.Fault) {
	target := fs.ServerOf(f)
	for _, s := range fs.Servers {
		if !fs.enabled || (s != target && f.Arg%2 == 0) {
			continue
		}
		fs.volume(s).unmountedUntil = max(fs.volume(s).unmountedUntil, fs.Now()+time.Duration(f.For))
		if s.Up && !fs.volume(s).unmounted {
			s.Later(0, "unmount", func() { fs.ListFiles(s) })
		}
	}
}

// ReturnCopies destroys some of a server's copies, and puts all its lost copies back when the fault ends.
func (fs *Files) ReturnCopies(f plan.Fault) {
	s := fs.ServerOf(f)
	fs.DestroyCopies(f)
	fs.volume(s).fetchesBlockedUntil = max(fs.volume(s).fetchesBlockedUntil, fs.Now()+time.Duration(f.For))
	fs.verifyFiles(s)
	s.Later(time.Duration(f.For), "copy-returns", func() {
		if !s.Status.Files.Scanned {
			return
		}
		for _, key := range s.Files.Corrupted {
			s.Files.Write(disk.FileCopy{Key: key, Bytes: fs.uploaded[key.Sum]})
		}
		fs.ListFiles(s)
	})
}

// FillFileVolumes leaves f.Arg bytes free on a server's attachment volume, or on all volumes if f.Arg is odd.
func (fs *Files) FillFileVolumes(f plan.Fault) {
	target := fs.ServerOf(f)
	for _, s := range fs.Servers {
		if fs.enabled && s.Up && (s == target || f.Arg%2 == 1) {
			s.Later(0, "files-full", func() { s.Take(replica.FilesDisk{Room: int64(f.Arg)}) })
			s.Later(time.Duration(f.For), "files-room", func() { s.Take(replica.FilesDisk{Room: 1 << 30}) })
		}
	}
}

// FailCopyReads makes reads of a server's copies fail, and has an operator verify the copies meanwhile.
func (fs *Files) FailCopyReads(f plan.Fault) {
	s := fs.ServerOf(f)
	fs.volume(s).unreadableUntil = max(fs.volume(s).unreadableUntil, fs.Now()+time.Duration(f.For))
	for _, c := range s.Files.Visible {
		fs.ReportCorruptFile(s, c.Key)
	}
}

// ChooseBucket retries a SetBucket command until it takes effect, for up to ten seconds.
func (fs *Files) ChooseBucket(f plan.Fault) {
	cmd := chat.SetBucket{URL: []string{"s3://a", "s3://a", "s3://b", ""}[f.Arg%4],
		Folder: fmt.Sprint("f", f.ID), Epoch: fs.Epoch()}
	until := fs.Now() + 10*time.Second
	var again func()
	again = func() {
		if fs.Now() > until || fs.finalChecksBegun || fs.Model().Bucket(chatmodel.Now).URL == cmd.URL {
			return
		}
		fs.SendOperatorCommand(cmd)
		fs.After(4*cluster.ChangeRetryInterval, "set-bucket", f.ID, again)
	}
	again()
}

// QueryMissingFiles asks a random server which members lack which files. Only the checkers observe the response.
func (fs *Files) QueryMissingFiles(r *plan.Roll) {
	if fs.enabled {
		fs.Servers[r.UpTo(len(fs.Servers))].Call(replica.Call{ID: r.Next(), Query: replica.SurveyFiles{Limit: r.UpTo(3)}})
	}
}

// BackUpFiles backs up most of the files that have a good copy. The others are missing from the backup.
func (fs *Files) BackUpFiles(f plan.Fault) {
	r := fs.Roll("backup of files", f.ID)
	fs.backup = nil
	for _, file := range fs.Model().Files() {
		onDisk := slices.ContainsFunc(fs.Servers, func(s *cluster.Server) bool { return s.Files.Visible.HasIntact(file.Key()) })
		if onDisk && r.UpTo(4) > 0 {
			fs.backup = fs.backup.With(disk.FileCopy{Key: file.Key(), Bytes: fs.uploaded[file.Key().Sum]})
		}
	}
}

// RestoredFolder returns the attachment directory of a restored cluster's founder. The first founder reuses the old
// server's machine and still has its copies, whose IDs the new cluster will reuse.
func (fs *Files) RestoredFolder(old *cluster.Server) (f disk.Folder) {
	if old.ID == 1 {
		f.Visible = old.Files.Visible
		f.Corrupted = slices.Clone(old.Files.Corrupted)
	}
	for _, file := range fs.Model().Files() {
		if c, there := fs.backup.Find(file.Key()); there {
			f.Write(c)
		} else if file.State(chatmodel.Now) == chat.FileStored {
			f.Corrupted = append(f.Corrupted, file.Key())
		}
	}
	f.Durable = f.Visible
	return f
}

// MarkDeletedObjectsLost is called on a restore or a rollback. Buckets aren't rolled back, so objects that the lost history
// deleted count as destroyed.
func (fs *Files) MarkDeletedObjectsLost() {
	for _, b := range fs.buckets {
		b.Corrupted = append(b.Corrupted, b.deleted...)
		b.deleted = nil
	}
}

// MustSetBucket retries cmd until the bucket has changed, and fails the run after a minute.
func (fs *Files) MustSetBucket(cmd chat.SetBucket) {
	before := fs.Model().Bucket(chatmodel.Now)
	ask := fs.ThrottleRetries(func() { fs.SendOperatorCommand(cmd) })
	changed := func() bool {
		ask()
		return fs.Model().Bucket(chatmodel.Now) != before
	}
	if !fs.RunUntil(time.Minute, changed) {
		fs.Fail("liveness", "the bucket cannot be configured after a minute without faults")
	}
}

// BlockFetches delays a server's fetches from peers for the duration of f.
func (fs *Files) BlockFetches(f plan.Fault) {
	s := fs.ServerOf(f)
	fs.volume(s).fetchesBlockedUntil = max(fs.volume(s).fetchesBlockedUntil, fs.Now()+time.Duration(f.For))
}

// FailBuckets makes all buckets unreachable or, if f.Arg is odd, lose their responses.
func (fs *Files) FailBuckets(f plan.Fault) {
	count := []*int{&fs.outages, &fs.lostResponseFaults}[f.Arg%2]
	*count++
	fs.After(time.Duration(f.For), "relief", f.ID, func() { *count-- })
}

// Coverage points of the operator's actions on attachments.
const (
	FileDeclaredLost plan.Mark = "operator declares a file lost that nobody can reach"
	BucketConfirmed  plan.Mark = "restored cluster takes over its ancestor's bucket"
)
