package backuplog

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/server/logtap"
)

// storeFile gives the server an attachment, and returns the function that erases it.
func (f *fakeServer) storeFile(text string) (file logtap.File, erase func()) {
	var isErased atomic.Bool
	f.sources = func(string) (backupfiles.Sources, func()) {
		return backupfiles.Sources{{Get: func(context.Context, chat.File) (io.ReadCloser, error) {
			if isErased.Load() {
				return nil, fs.ErrNotExist
			}
			return io.NopCloser(strings.NewReader(text)), nil
		}}}, func() {}
	}
	key := chat.FileKey{ID: 5, Sum: sha256.Sum256([]byte(text))}
	return logtap.File{Index: 1, Key: key, Size: int64(len(text))}, func() { isErased.Store(true) }
}

// The entries that a crash has left unsealed are shipped immediately after the next start, and keep their age.
func TestBacklogKeepsItsAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer(t)
		step := func() {
			if err := f.sealer.step(time.Now(), false); err != nil {
				t.Fatal(err)
			}
		}
		f.commit(make([]byte, logtap.BatchBytes))
		step()
		sealed := f.last
		f.commit([]byte("a message"))
		step()
		f.isDown.Store(true)
		for crashes := 1; crashes <= 3; crashes++ {
			advance(5 * time.Second)
			f.config.Tap = logtap.New()
			f.last = sealed
			f.open()
			step()
			if since := f.currentState().backlogSince; time.Since(since) != time.Duration(crashes)*5*time.Second {
				t.Fatalf("after %d crashes, the backlog is %v old", crashes, time.Since(since))
			}
		}
		f.commit([]byte("a message"))
		batch := <-f.batches
		batch.IsBacklog = true
		f.batches <- batch
		step()
		items, _ := f.listSegments()
		if len(items) != 2 || time.Since(time.UnixMilli(items[1].Since)) != 15*time.Second {
			t.Errorf("the spool has %+v, want a second segment with changes that are 15 s old", items)
		}
	})
}

// The wait for a full backup doesn't start again when the server restarts.
func TestWaitForAFullBackupSurvivesARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer(t)
		stop := f.run(t)
		f.commit(make([]byte, logtap.BatchBytes))
		advance(pollInterval)
		head, _ := f.Head()
		f.SetProtected(head.Series, false)
		advance(time.Minute)
		stop()
		f.open()
		if st, _ := f.Status(time.Now()); st.Lag != time.Minute || st.IsProtected {
			t.Errorf("after the restart, the status is %+v", st)
		}
	})
}

// A stopping server uploads the attachment of its last message. If it can't, its log says so.
func TestLastAttachmentIsShipped(t *testing.T) {
	for _, isDown := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeServer(t)
			var log strings.Builder
			f.log = slog.New(slog.NewTextHandler(&log, nil))
			file, _ := f.storeFile("a contract")
			stop := f.run(t)
			f.isDown.Store(isDown)
			f.commit([]byte("a file"), file)
			stop()
			isLogged := strings.Contains(log.String(), "only on this server's disk") && strings.Contains(log.String(), "attachments=1")
			if isShipped := len(f.dest.names(".attachment")) == 1; isShipped == isDown || isLogged != isDown {
				t.Errorf("with an outage %t, the bucket has %q, and the log:\n%s", isDown, f.dest.names(""), &log)
			}
		})
	}
}

// A corrupt attachment in the spool is taken from the server's disk again, or recorded as missing.
func TestCorruptSpooledAttachmentIsReplaced(t *testing.T) {
	truncate := func(data []byte) []byte { return data[:len(data)-1] }
	flip := func(data []byte) []byte { return append(data[:len(data)-1], data[len(data)-1]^1) }
	for name, c := range map[string]struct {
		spoil                func([]byte) []byte
		isErased, isReleased bool // version 0.8 spooled it, without an origin
		want                 string
	}{
		"truncated":          {truncate, false, false, ".attachment"},
		"flipped":            {flip, false, false, ".attachment"},
		"flipped and erased": {flip, true, false, ".missing"},
		"intact and erased":  {bytes.Clone, true, false, ".attachment"},
		"truncated, of 0.8":  {truncate, false, true, ".missing"},
		"intact, of 0.8":     {bytes.Clone, true, true, ".attachment"},
	} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeServer(t)
			to, keys := testKeys(t)
			f.recipients = to.String()
			file, erase := f.storeFile("a contract")
			f.run(t)
			f.isDown.Store(true)
			f.commit([]byte("a file"), file)
			advance(2 * spoolAfter)
			items, _ := f.attachments.listAll()
			for _, it := range items {
				path := f.attachments.path(it)
				data, err := os.ReadFile(path)
				if it.State == ready {
					err = errors.Join(err, os.WriteFile(path, c.spoil(data), 0o600))
				} else if c.isReleased {
					err = os.Remove(path)
				}
				if err != nil || len(items) != 2 {
					t.Fatalf("%s: the spool has %+v: %v", name, items, err)
				}
			}
			if c.isErased {
				erase()
			}
			f.isDown.Store(false)
			advance(2 * maxRetryDelay)
			uploaded := f.dest.names(c.want)
			if left, _ := f.attachments.listAll(); len(uploaded) != 1 || len(left) > 0 {
				t.Fatalf("%s: the bucket has %q, and the spool %+v", name, f.dest.names(""), left)
			}
			if c.want == ".attachment" {
				r, err := keys.Decrypt(bytes.NewReader(f.dest.objects[uploaded[0]]))
				if err == nil {
					_, err = io.ReadAll(r)
				}
				if err != nil {
					t.Errorf("%s: the uploaded attachment is corrupt: %v", name, err)
				}
			}
		})
	}
}

// A segment that the location doesn't return as it was written counts as not shipped, and is uploaded again.
func TestSegmentIsReadBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer(t)
		var corrupts atomic.Bool
		f.dest.after = func() error {
			for _, data := range f.dest.objects {
				if corrupts.Load() {
					data[100] ^= 1
				}
			}
			return nil
		}
		f.run(t)
		corrupts.Store(true)
		f.commit([]byte("a message"))
		advance(time.Minute)
		if st, _ := f.Status(time.Now()); st.Lag != time.Minute || !strings.Contains(st.Reason, "read back") {
			t.Errorf("while writes are corrupted, the status is %+v", st)
		}
		corrupts.Store(false)
		advance(maxRetryDelay)
		if st, _ := f.Status(time.Now()); st.Lag != 0 || st.Index != 1 {
			t.Errorf("afterwards, the status is %+v", st)
		}
	})
}

// Segments without receipts, such as those of version 0.8, are read once and then checked like any other.
func TestSegmentsWithoutReceiptsAreChecked(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer(t)
		f.run(t)
		for range 3 {
			f.commit([]byte("a message"))
			advance(20 * time.Second)
		}
		if err := os.RemoveAll(f.receipts.folder.dir); err != nil {
			t.Fatal(err)
		}
		names := f.dest.names(".segment")
		f.dest.objects[names[1]][100] ^= 1
		head, _ := f.Head()
		checker := f.NewChecker(f.dest)
		_, _, err := checker.CheckAll(t.Context(), CheckOptions{Head: head})
		delete(f.dest.objects, names[2])
		err = errors.Join(err, checker.CheckRecent(t.Context(), CheckOptions{Head: head}))
		if d := checker.DamagedObjects(0); err != nil || len(d) != 2 || d[0].Why != "is corrupt" || d[1].Why != "is missing" {
			t.Errorf("the damage is %+v: %v", d, err)
		}
	})
}

// slowStore takes two minutes for each attachment.
type slowStore struct {
	*memoryStore
	uploads atomic.Int32
}

func (s *slowStore) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	if strings.HasSuffix(name, ".attachment") {
		s.uploads.Add(1)
		time.Sleep(2 * spoolAfter)
	}
	return s.memoryStore.Put(ctx, name, size, r)
}

// An attachment that is spooled during its slow upload is not uploaded again.
func TestSlowAttachmentIsUploadedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer(t)
		slow := &slowStore{memoryStore: f.dest}
		f.SetDestination(slow, nil)
		file, _ := f.storeFile("a video")
		f.run(t)
		f.commit([]byte("a file"), file)
		advance(5 * spoolAfter)
		if left, _ := f.attachments.listAll(); slow.uploads.Load() != 1 || len(left) > 0 {
			t.Errorf("after %d uploads, the spool has %+v", slow.uploads.Load(), left)
		}
	})
}

// After a disk error, an attachment may be uploaded again, with a different ciphertext. A concurrent check must neither
// call it corrupt nor restore its old receipt.
func TestCheckDuringASecondUpload(t *testing.T) {
	const latency = 10 * time.Second
	for _, isResponseLost := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeServer(t)
			var losesResponses atomic.Bool
			f.dest.after = func() error {
				if losesResponses.Load() {
					return errOutage
				}
				return nil
			}
			f.dest.latency = latency
			file, _ := f.storeFile("a contract")
			f.run(t)
			f.commit([]byte("a file"), file)
			advance(time.Minute)
			checker := f.NewChecker(f.dest)
			check := func(when string) {
				head, _ := f.Head()
				err := checker.CheckRecent(t.Context(), CheckOptions{Head: head, Reread: RereadAll})
				if damaged := checker.DamagedObjects(0); err != nil || len(damaged) > 0 {
					t.Errorf("%s, with a lost response %t: %+v, %v", when, isResponseLost, damaged, err)
				}
			}
			time.AfterFunc(latency/2, func() {
				losesResponses.Store(isResponseLost)
				in := f.receipts.subfolders(f.dest)[0]
				if err := f.attachments.putEmpty(spoolItem{file.Index, time.Now().UnixMilli(), file.Size, in,
					file.Key.String(), wanted}); err != nil {
					t.Error(err)
				}
				wake(f.attachmentsQueued)
			})
			check("during the upload")
			losesResponses.Store(false)
			advance(time.Minute)
			check("after the upload")
		})
	}
}

// A check postpones its verdict on a corrupt attachment only while that attachment is queued.
func TestCorruptAttachmentIsReportedDespiteTheQueue(t *testing.T) {
	for _, isSameFile := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			f := newFakeServer(t)
			file, _ := f.storeFile("a contract")
			stop := f.run(t)
			f.commit([]byte("a file"), file)
			advance(time.Minute)
			stop()
			f.dest.objects[f.dest.names(".attachment")[0]][0]++
			if !isSameFile {
				file.Key.ID++
			}
			queued := spoolItem{file.Index, 1, file.Size, f.receipts.subfolders(f.dest)[0], file.Key.String(), wanted}
			checker := f.NewChecker(f.dest)
			head, _ := f.Head()
			err := errors.Join(f.attachments.putEmpty(queued),
				checker.CheckRecent(t.Context(), CheckOptions{Head: head, Reread: RereadAll}))
			if damaged := checker.DamagedObjects(0); err != nil || (len(damaged) == 0) != isSameFile {
				t.Errorf("with the same file queued %t: %+v, %v", isSameFile, damaged, err)
			}
			err = errors.Join(f.attachments.remove(queued), checker.CheckRecent(t.Context(), CheckOptions{Head: head}))
			if damaged := checker.DamagedObjects(0); err != nil || len(damaged) != 1 {
				t.Errorf("with an empty queue: %+v, %v", damaged, err)
			}
		})
	}
}

// A check's edit never replaces the receipt of a later upload, but is saved if the receipt is missing.
func TestEditOfAReceipt(t *testing.T) {
	f := newFakeServer(t)
	in := Subfolder{1, "0123abcd"}
	name := func(id chat.FileID) string { return attachmentName{Index: 2, ID: id}.String() }
	f.receipts.add(f.dest, in, uploadReceipt{Name: name(1), MD5: "old"}, uploadReceipt{Name: name(2), MD5: "new"})
	for id, wantsEdit := range map[chat.FileID]bool{1: true, 2: false, 3: true} {
		from := uploadReceipt{Name: name(id), MD5: "old"}
		to := uploadReceipt{Name: name(id), MD5: "old", Damage: "is corrupt"}
		f.receipts.edit(f.dest, in, []receiptEdit{{from, to}})
		if byName, _ := f.receipts.load(f.dest, in); (byName[name(id)] == to) != wantsEdit {
			t.Errorf("file %d has the receipt %+v", id, byName[name(id)])
		}
	}
}
