package backuplog

import (
	"context"
	"io"
	"io/fs"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/backup/backupfiles"
	"parley/internal/server/logtap"
	"parley/internal/sys/disk"
)

// fakeServer feeds batches to a Shipper.
type fakeServer struct {
	*Shipper
	dest       *memoryStore
	isDown     atomic.Bool // the bucket
	batches    chan *logtap.Batch
	last       raft.Mark
	recipients string
	config     Config
}

// newFakeServer returns a server that has no attachments.
func newFakeServer(t testing.TB) *fakeServer {
	to, _ := testKeys(t)
	f := &fakeServer{dest: newMemoryStore(), batches: make(chan *logtap.Batch, 16), recipients: to.String()}
	none := func(context.Context, chat.File) (io.ReadCloser, error) { return nil, fs.ErrNotExist }
	f.config = Config{Disk: disk.System{}, DataDir: t.TempDir(), Server: testServer, Tap: logtap.New(),
		Log:     slog.New(slog.DiscardHandler),
		Sources: func(string) (backupfiles.Sources, func()) { return backupfiles.Sources{{Get: none}}, func() {} }}
	f.dest.before = func() error {
		if f.isDown.Load() {
			return errOutage
		}
		return nil
	}
	f.open()
	return f
}

// open starts a new process with the same spool.
func (f *fakeServer) open() {
	f.Shipper = Open(f.config)
	f.SetDestination(f.dest, nil)
	f.sealer.nextBatch = func() *logtap.Batch {
		select {
		case b := <-f.batches:
			return b
		default:
			return nil
		}
	}
	f.batches <- &logtap.Batch{Kind: logtap.SeriesStart, After: f.last}
}

// run runs the shipper until stop is called or the test ends.
func (f *fakeServer) run(t *testing.T) (stop func()) {
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		f.Run(ctx)
	}()
	stop = func() {
		cancel()
		<-done
	}
	t.Cleanup(stop)
	advance(pollInterval)
	head, _ := f.Head()
	f.SetProtected(head.Series, true)
	return stop
}

func (f *fakeServer) commit(data []byte, files ...logtap.File) {
	e := raft.Entry{Index: f.last.Index + 1, Term: 1, Kind: raft.Command, Data: data}
	e.Chain = raft.ChainNext(f.last.Chain, &e)
	f.batches <- &logtap.Batch{After: f.last, Entries: []logtap.Entry{{Entry: e, Date: time.Now().UnixMilli()}},
		Bytes: len(data), Files: files, Recipients: f.recipients, Since: time.Now()}
	f.last = raft.Mark{Index: e.Index, Chain: e.Chain}
}

// advance advances the virtual clock.
func advance(d time.Duration) {
	synctest.Sleep(d)
}

func (f *fakeServer) wantSegments(t *testing.T, n int, when string) {
	t.Helper()
	if got := f.dest.names(".segment"); len(got) != n {
		t.Fatalf("%s, the bucket has %q, want %d segments", when, got, n)
	}
}

// A server uploads one more segment after the feature is turned off, and HasFinished waits for that.
func TestHasFinished(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer(t)
		want := func(hasFinished bool, when string) {
			t.Helper()
			if got := HasFinished(f.config.DataDir, testServer); got != hasFinished {
				t.Errorf("%s, HasFinished is %v", when, got)
			}
		}
		want(true, "without a spool")
		f.run(t)
		f.commit([]byte("a message"))
		advance(pollInterval)
		want(false, "with an open segment")
		advance(sealAfter + pollInterval)
		f.commit([]byte("the setting"))
		f.batches <- &logtap.Batch{Kind: logtap.SeriesEnd, After: f.last}
		want(false, "before the shipper has seen the end")
		f.isDown.Store(true)
		advance(pollInterval)
		want(false, "while the upload fails")
		f.isDown.Store(false)
		advance(maxRetryDelay)
		want(true, "in the end")
		f.wantSegments(t, 2, "in the end")
	})
}

// A segment is shipped within ten seconds, at a megabyte and at shutdown. Lease renewals alone wait five minutes.
func TestWhenSegmentsAreShipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer(t)
		stop := f.run(t)
		advance(time.Millisecond)
		f.commit([]byte("a message"))
		advance(8 * time.Second)
		f.wantSegments(t, 0, "after 8 s")
		advance(2 * time.Second)
		f.wantSegments(t, 1, "after 10 s")

		f.commit(append([]byte{1, 2, 0, 0, 0, 0, 0, 0, 0, 0}, chat.EncodeCommand(chat.Heard{})...))
		advance(5*time.Minute - time.Second)
		f.wantSegments(t, 1, "before a renewal is due")
		if st, _ := f.Status(time.Now()); st.Lag != 0 {
			t.Errorf("a renewal causes a lag of %v", st.Lag)
		}
		advance(2 * time.Second)
		f.wantSegments(t, 2, "after five minutes")

		f.commit(make([]byte, logtap.BatchBytes))
		advance(pollInterval)
		f.wantSegments(t, 3, "after a megabyte")
		f.commit([]byte("the last message"))
		stop()
		f.wantSegments(t, 4, "after the shutdown")
	})
}

// The status reports an outage, and the backup catches up within seconds of its end. An attachment that was erased
// meanwhile is recorded as missing.
func TestOutage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFakeServer(t)
		f.run(t)
		f.isDown.Store(true)
		for range 6 {
			f.commit([]byte("a message"))
			advance(20 * time.Second)
		}
		f.commit([]byte("a file"), logtap.File{Index: 7, Key: chat.FileKey{ID: 5}, Size: 10})
		advance(20 * time.Second)
		st, _ := f.Status(time.Now())
		if st.Lag != 140*time.Second || !strings.Contains(st.Reason, errOutage.Error()) || st.SpoolBytes == 0 {
			t.Errorf("during the outage, the status is %+v", st)
		}
		f.isDown.Store(false)
		advance(maxRetryDelay)
		f.wantSegments(t, 7, "after the outage")
		if st, _ = f.Status(time.Now()); st != (Status{Index: 7, IsProtected: true, MissingFiles: 1}) || len(f.dest.names("7-5.missing")) != 1 {
			t.Errorf("after the outage, the status is %+v, with %q", st, f.dest.names(""))
		}
	})
}

// The spool is bounded and leaves the disk's last space to the chat, except for what shipping itself needs.
func TestSpoolLimit(t *testing.T) {
	const mib = 1 << 20
	for _, c := range []struct {
		used, size, free int64
		want             bool
	}{
		{0, mib, 10 * mib, true},
		{4 * mib, mib, 256 * mib, false},
		{4 * mib, mib, 257 * mib, true},
		{255 * mib, mib, 1 << 40, true},
		{256 * mib, 1, 1 << 40, false},
	} {
		if got := fitsSpool(c.used, c.size, c.free); got != c.want {
			t.Errorf("%+v: %t", c, got)
		}
	}
}
