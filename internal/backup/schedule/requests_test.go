package schedule

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/server/remembered"
	"parley/internal/testing/tier"
	"parley/realnet/backup"
	"parley/realnet/wire"
)

// request asks for a backup, lets time pass, and returns the result, or nil if there is none yet.
func (n *nights) request(times ...time.Duration) *wire.BackupResult {
	result := n.state.requests.add()
	n.pass(times...)
	if len(result) == 0 {
		return nil
	}
	return <-result
}

// Requested backups neither move the schedule nor displace its backups, even across restarts.
func TestRequestedBackupsLeaveTheScheduleAlone(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	regular := []string{n.latest()}
	for range 4 {
		for range 5 {
			if r := n.request(4 * time.Hour); r.GetPath() != n.latest() || r.GetTakenMs() != n.clock.UnixMilli() {
				t.Fatalf("at %v, the result is %v", n.clock, r)
			}
			n.start(n.data.Path, nil)
		}
		n.pass(4 * time.Hour)
		n.shows(0, "", "")
		regular = append(regular, n.latest())
		n.has(regular[max(0, len(regular)-3):]...)
	}
	if len(n.files()) != 3*6 {
		t.Errorf("left are %q, want those of three days", n.files())
	}
}

// A request that arrives during a backup gets the next one, because the running backup may miss the latest writes.
func TestRequestDuringABackupGetsTheNextOne(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	write := n.createBackup
	var results []<-chan *wire.BackupResult
	n.createBackup = func(ctx context.Context, o BackupSpec) error {
		n.createBackup = write
		results = append(results, n.state.requests.add(), n.state.requests.add())
		return write(ctx, o)
	}
	n.pass(day, 0)
	if len(results[0]) > 0 {
		t.Fatalf("the request got the running backup: %v", <-results[0])
	}
	n.pass(time.Second, time.Second)
	if a, b := <-results[0], <-results[1]; a.GetPath() != n.latest() || b != a || n.tries != 3 {
		t.Errorf("after %d attempts, the results are %v and %v", n.tries, a, b)
	}
}

// A failed request reports the reason, and the server retries until its status is clear again.
func TestFailedRequestIsRetried(t *testing.T) {
	t.Parallel()
	n := newNights(t)
	n.fails = errors.New("permission denied")
	if r := n.request(time.Hour); r.GetError() != "permission denied" {
		t.Errorf("the result is %v", r)
	}
	n.pass(time.Minute)
	n.fails = nil
	n.pass(time.Minute, time.Minute)
	n.shows(time.Minute, "", "")
}

// attachmentNights is bucketNights whose backups reference attachments.
type attachmentNights struct {
	*bucketNights
	attachments []chat.File
}

func newAttachmentNights(t *testing.T, count int) *attachmentNights {
	n := &attachmentNights{bucketNights: newBucketNights(t)}
	for id := range chat.FileID(count) {
		n.attach(id + 1)
	}
	n.start(n.data.Path, remembered.Settings{RecipientKey: someKey, "backup-every": "1h"})
	n.freeSpace = func(string) (int64, bool) { return 0, false }
	source := backupfiles.Sources{{Name: "n1", Get: func(context.Context, chat.File) (io.ReadCloser, error) {
		return io.NopCloser(strings.NewReader("x")), nil
	}}}
	n.createBackup = func(ctx context.Context, o BackupSpec) error {
		at, err := bucket.Parse(o.Path)
		n.must(err)
		_, name := at.Split()
		shared := SharedFolder(n.folder.store, n.data.Path, n.home, chat.DefaultSettings(), o.Base)
		shared.Recipients = n.recipients
		shared.Manifest = backupfiles.Manifest{Cluster: n.folder.clusterByPrefix[n.folder.prefix], Node: "n1",
			Taken: n.clock, Index: 10}
		var text bytes.Buffer
		n.must(n.recipients.Encrypt(io.MultiWriter(&text, &shared.Manifest), func(w io.Writer) error {
			_, err := (&backup.Backup{Files: n.attachments}).WriteWithFiles(w, nil)
			return err
		}))
		_, err = shared.Add(ctx, name, n.attachments, source, func() error {
			return shared.Store.Put(ctx, name, int64(text.Len()), &text)
		})
		return err
	}
	n.pass(time.Hour, time.Hour, time.Hour)
	return n
}

func (n *attachmentNights) attach(id chat.FileID) {
	n.attachments = append(n.attachments,
		chat.File{ID: id, Size: 1, Sum: sha256.Sum256([]byte("x")), State: chat.FileStored})
}

// copies returns the names of the attachment copies in the bucket, ordered by ID.
func (n *attachmentNights) copies() (names []string) {
	objects, err := n.storage().List(n.t.Context(), backupfiles.FolderName)
	n.must(err)
	for name := range objects {
		if path.Ext(name) == ".age" {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// An unchanged backup takes the same few requests whatever the number of attachments, and doesn't touch them.
func TestUnchangedBackupTakesFewRequests(t *testing.T) {
	t.Parallel()
	var costs []int64
	for _, count := range []int{1, 40} {
		n := newAttachmentNights(t, count)
		n.s3.Refuses.Store("prefix=backups%2Fparley-files%2F&")
		before := n.s3.Requests.Load()
		n.pass(time.Hour)
		n.shows(0, "", "")
		costs = append(costs, n.s3.Requests.Load()-before)
	}
	if costs[0] != costs[1] || costs[0] > 30 {
		t.Errorf("the backups took %v requests", costs)
	}
}

// A copy that vanishes or decays is replaced within a day, although the backups in between are unchanged.
func TestBucketIsRepairedDaily(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for harm, within := range map[string]int{"vanish": 7, "decay": 24} {
		n := newAttachmentNights(t, 3)
		name := n.copies()[1]
		size := n.recipients.Size(1)
		n.must(n.storage().Remove(t.Context(), name))
		if harm == "decay" {
			n.must(n.storage().Put(t.Context(), name, size, bytes.NewReader(make([]byte, size))))
		}
		n.pass(slices.Repeat([]time.Duration{time.Hour}, within)...)
		n.must(n.folder.listAndVerify(t.Context(), false))
		shared := n.folder.attachmentFolder()
		shared.Recheck = slices.Clone
		n.must(n.folder.checkFiles(t.Context(), shared, n.folder.ownBackups, n.clock))
		if why := n.folder.find(n.plan.lastBackup).problem(n.clock); why != "" {
			t.Errorf("%d hours after a copy began to %s: %s", within, harm, why)
		}
	}
}

// Between the daily checks, a new attachment is copied, and an erased one goes with the last backup that has it.
func TestChangedAttachmentsDoNotWaitForTheDailyCheck(t *testing.T) {
	t.Parallel()
	n := newAttachmentNights(t, 2)
	n.attachments = n.attachments[1:]
	n.attach(3)
	for _, want := range []string{"[01 02 03]", "[02 03]"} {
		n.pass(time.Hour)
		var folders []string
		for _, name := range n.copies() {
			folders = append(folders, path.Base(path.Dir(name)))
		}
		if fmt.Sprint(folders) != want {
			t.Errorf("the bucket has the attachments %v, want %s", folders, want)
		}
	}
}
