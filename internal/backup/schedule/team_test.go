package schedule

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore"
	"parley/internal/health"
	"parley/internal/server/logtap"
	"parley/internal/server/remembered"
	"parley/internal/sys/disk"
	"parley/internal/testing/platter"
)

// team is a server with a scheduler and a shipper, in virtual time. Its log and its backups contain no real data.
type team struct {
	*scheduler
	t     *testing.T
	store *faultyStore
	tap   *fakeTap
	disk  disk.Disk
	stop  func() // of the shipper; nil without continuous backup

	last  raft.Mark
	files []chat.File
}

type fakeTap struct {
	*logtap.Tap
	batches chan *logtap.Batch
}

func (f *fakeTap) HasBacklog() bool { return false }

func (f *fakeTap) Next() *logtap.Batch {
	select {
	case b := <-f.batches:
		return b
	default:
		return nil
	}
}

var everyFile = backupfiles.Sources{{Name: "n1", Get: func(context.Context, chat.File) (io.ReadCloser, error) {
	return io.NopCloser(strings.NewReader("x")), nil
}}}

// newTeam returns a server with one attachment and a full backup. It must be called in a synctest bubble.
func newTeam(t *testing.T, isMetered, isContinuous bool) *team {
	m := &team{t: t, store: &faultyStore{isMetered: isMetered, objects: map[string]*object{}}}
	m.disk = platter.New().Process("/srv/data")
	if err := m.disk.MkdirAll("/srv/data"); err != nil {
		t.Fatal(err)
	}
	m.last.Index = 1
	m.start(t.TempDir(), isContinuous)
	m.attach()
	m.pass(time.Minute, time.Second)
	return m
}

func (m *team) start(path string, isContinuous bool) {
	data := DataDir{Path: path, Quote: strconv.Quote, Command: strings.Clone}
	plan, err := LoadPlan(data, remembered.Settings{"backups": "https://s3.invalid/chat", RecipientKey: someKey})
	if err != nil {
		m.t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	m.scheduler = newScheduler(data, homeOf(1, 1), plan, &backupState{}, log)
	m.folder.store = m.store
	m.freeSpace = func(string) (int64, bool) { return 0, false }
	m.createBackup = m.backUp
	if !isContinuous {
		return
	}
	m.tap = &fakeTap{logtap.New(), make(chan *logtap.Batch, 16)}
	m.tap.batches <- &logtap.Batch{Kind: logtap.SeriesStart, After: m.last}
	shipper := backuplog.Open(backuplog.Config{Disk: m.disk, DataDir: "/srv/data", Server: m.folder.shipperID(), Tap: m.tap,
		Log: log, Sources: func(string) (backupfiles.Sources, func()) { return everyFile, func() {} }})
	m.state.shipper.Store(shipper)
	ctx, cancel := context.WithCancel(m.t.Context())
	var running sync.WaitGroup
	running.Go(func() { shipper.Run(ctx) })
	m.stop = func() {
		cancel()
		running.Wait()
	}
	m.t.Cleanup(m.stop)
}

func (m *team) restart() {
	m.stop()
	m.start(m.data.Path, true)
}

func (m *team) backUp(ctx context.Context, o BackupSpec) error {
	shared := SharedFolder(m.store, m.data.Path, m.folder.home, chat.DefaultSettings(), o.Base)
	shared.Recipients = o.Recipients
	shared.Manifest = backupfiles.Manifest{Cluster: m.folder.clusterByPrefix[m.folder.prefix], Node: "n1",
		Taken: time.Now(), Index: uint64(m.last.Index)}
	var text bytes.Buffer
	if err := o.Recipients.Encrypt(io.MultiWriter(&text, &shared.Manifest), func(io.Writer) error { return nil }); err != nil {
		return err
	}
	_, err := shared.Add(ctx, o.Path, m.files, everyFile, func() error {
		return m.store.Put(ctx, o.Path, int64(text.Len()), &text)
	})
	return err
}

func (m *team) commit(files ...logtap.File) {
	e := raft.Entry{Index: m.last.Index + 1, Term: 1, Kind: raft.Command, Data: []byte("a message")}
	e.Chain = raft.ChainNext(m.last.Chain, &e)
	if m.tap != nil {
		m.tap.batches <- &logtap.Batch{After: m.last, Entries: []logtap.Entry{{Entry: e, Date: time.Now().UnixMilli()}},
			Files: files, Recipients: someKey, Since: time.Now()}
	}
	m.last = raft.Mark{Index: e.Index, Chain: e.Chain}
}

func (m *team) attach() {
	f := chat.File{ID: chat.FileID(len(m.files) + 1), Size: 1, Sum: sha256.Sum256([]byte("x")), State: chat.FileStored}
	m.files = append(m.files, f)
	m.commit(logtap.File{Index: uint64(m.last.Index) + 1, Key: f.Key(), Size: 1})
}

// pass lets time pass, with a step of the scheduler at each tick.
func (m *team) pass(d, tick time.Duration) {
	for ; d > 0; d -= tick {
		m.step(m.t.Context())
		synctest.Sleep(tick)
	}
}

func (m *team) problem() string { return m.state.Status().GetError() }

// unrepaired is problem without the losses, which only an operator ends.
func (m *team) unrepaired() string {
	others, _, _ := strings.Cut(m.problem(), health.BackupsLost)
	return others
}

// faultyStore is a bucket or a directory in memory, whose objects a test can damage.
type faultyStore struct {
	isMetered bool

	mu             sync.Mutex
	objects        map[string]*object
	refusesDeletes bool
	refusesReads   bool
	writesAndLists int
	reads          int
	heads          int
}

type object struct {
	data       []byte
	version    string
	isArchived bool
	isDamaged  bool
}

var errRefused = &objstore.ServiceError{Err: errors.New("access is denied")}

func (s *faultyStore) Put(_ context.Context, name string, _ int64, r io.Reader) error {
	data, err := io.ReadAll(r)
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.writesAndLists++
	s.objects[name] = &object{data: data, version: fmt.Sprint(s.writesAndLists)}
	if s.isMetered {
		s.objects[name].version = fmt.Sprintf("%x", md5.Sum(data))
	}
	return nil
}

func (s *faultyStore) Get(_ context.Context, name string) (io.ReadCloser, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.reads++
	switch o := s.objects[name]; {
	case s.refusesReads:
		return nil, errRefused
	case o == nil:
		s.writesAndLists++ // a listing confirms it
		return nil, fs.ErrNotExist
	case o.isArchived:
		return nil, &objstore.ServiceError{Err: objstore.ErrArchived}
	default:
		return io.NopCloser(bytes.NewReader(o.data)), nil
	}
}

func (s *faultyStore) Size(_ context.Context, name string) (int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.heads++
	if o := s.objects[name]; o != nil {
		return int64(len(o.data)), nil
	}
	return 0, fs.ErrNotExist
}

func (s *faultyStore) List(_ context.Context, folder string) ([]objstore.Entry, error) {
	return s.list(folder, false), nil
}

func (s *faultyStore) ListTree(_ context.Context, folder string) ([]objstore.Entry, error) {
	return s.list(folder, true), nil
}

func (s *faultyStore) list(folder string, isRecursive bool) []objstore.Entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	prefix := strings.TrimPrefix(folder+"/", "/")
	found := map[string]objstore.Entry{}
	for name, o := range s.objects {
		rest, isInside := strings.CutPrefix(name, prefix)
		if first, _, isBelow := strings.Cut(rest, "/"); isInside && isBelow && !isRecursive {
			found[first] = objstore.Entry{Name: first, Folder: true}
		} else if isInside {
			found[rest] = objstore.Entry{Name: rest, Size: int64(len(o.data)), Version: o.version, IsArchived: o.isArchived}
		}
	}
	s.writesAndLists += max(1, (len(found)+999)/1000)
	return slices.SortedFunc(maps.Values(found), func(a, b objstore.Entry) int { return cmp.Compare(a.Name, b.Name) })
}

func (s *faultyStore) Remove(_ context.Context, name string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.refusesDeletes {
		return errRefused
	}
	delete(s.objects, name)
	return nil
}

func (s *faultyStore) Rename(context.Context, objstore.Entry, string) error {
	return errors.ErrUnsupported
}

func (s *faultyStore) Path(name string) string { return name }

func (s *faultyStore) Traits() objstore.Traits { return objstore.Traits{IsMetered: s.isMetered} }

// named returns the names of the objects with a suffix, in order.
func (s *faultyStore) named(suffix string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(s.objects)), func(n string) bool { return !strings.HasSuffix(n, suffix) })
}

// cost returns the price of the requests so far, except for heads, in millionths of a dollar, at Amazon's prices for S3 Standard.
func (s *faultyStore) cost() float64 { return 5*float64(s.writesAndLists) + 0.4*float64(s.reads) }
