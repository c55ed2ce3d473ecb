package backuplog

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/server/logtap"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

// recording is a full backup of a real server, and what its tap captured afterwards.
type recording struct {
	base, last *backup.Backup
	after      raft.Mark
	entries    []logtap.Entry
	digests    []logtap.Digest
}

func operate(t testing.TB, dir string, cmd chat.Command) {
	realnettest.Until(t, fmt.Sprint(cmd), func() bool {
		_, err := operator.Operate(t.Context(), dir, cmd)
		return err == nil
	})
}

// startTapped starts a server with continuous backup.
func startTapped(t testing.TB) (dir string, tap *logtap.Tap, addresses []string) {
	dir = filepath.Join(t.TempDir(), "n1")
	tap = logtap.New()
	addresses = startServer(t, dir, tap)
	to, _ := testKeys(t)
	operate(t, dir, chat.Set{Name: "backup-recipient", Value: to.String()})
	operate(t, dir, chat.Set{Name: "backup-continuous", Value: "on"})
	return dir, tap, addresses
}

// With the shortest --file-grace, an attachment could be deleted before the shipper's next poll.
func TestAttachmentWakesTheShipper(t *testing.T) {
	_, tap, addresses := startTapped(t)
	p := realnettest.NewPerson("ada", "a long password", addresses)
	defer p.Close()
	p.Signup(t)
	p.Say(t, "ada", "a message")
	if len(tap.BatchReady()) > 0 {
		t.Fatal("a batch without attachments is ready")
	}
	if _, err := p.Upload(t.Context(), addresses[0], 1, "a.txt", []byte("a contract")); err != nil {
		t.Fatal(err)
	}
	realnettest.Until(t, "the batch with the attachment", func() bool { return len(tap.BatchReady()) > 0 })
}

// record runs a server on which some users send messages, and an operator then deletes a room.
func record(t testing.TB, users, messages int) *recording {
	dir, tap, addresses := startTapped(t)
	r := &recording{base: takeBackup(t, dir)}
	var senders sync.WaitGroup
	var room chat.ConversationID
	for i := range users {
		senders.Go(func() {
			p := realnettest.NewPerson(fmt.Sprint("user", i), "a long password", addresses)
			defer p.Close()
			p.Signup(t)
			for n := range messages / users {
				p.Say(t, fmt.Sprint("user", i), fmt.Sprintf("message %d, which is about as long as people write them", n))
			}
			if i == 0 {
				reply, _ := p.Command(t.Context(), chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#plans"}})
				room = reply.Result.Conversation
			}
		})
	}
	senders.Wait()
	_, _ = operator.Operate(t.Context(), dir, chat.DeleteRoom{Room: room, Name: "#typo"}) // it is rejected
	operate(t, dir, chat.DeleteRoom{Room: room, Name: "#plans"})
	r.last = takeBackup(t, dir)
	realnettest.Until(t, "the last digest", func() bool {
		_, _ = operator.ReadSettings(t.Context(), dir) // wakes the event loop
		for b := tap.Next(); b != nil; b = tap.Next() {
			if b.Kind == logtap.SeriesStart && r.entries != nil {
				t.Fatal("the tap has lost entries")
			} else if b.Kind == logtap.SeriesStart {
				r.after = b.After
			}
			r.entries = append(r.entries, b.Entries...)
			r.digests = append(r.digests, b.Digests...)
		}
		return len(r.digests) > 0 && min(r.digests[len(r.digests)-1].Index, r.end()) >= r.last.Head.Index
	})
	return r
}

func (r *recording) end() uint64 { return uint64(r.after.Index) + uint64(len(r.entries)) }

func startServer(t testing.TB, dir string, tap *logtap.Tap) (addresses []string) {
	addresses = realnettest.FreeAddresses(t, 1)
	birth, err := serverdir.NewBirth("test", []serverdir.Member{{ID: 1, Address: addresses[0]}}, realnettest.Settings())
	must(t, err)
	must(t, serverdir.CreateHome(dir, serverdir.Home{Birth: birth, ID: 1, Listen: addresses[0]}, nil))
	server, err := realnet.OpenServer(realnet.ServerConfig{Dir: dir, LogTap: tap, NoSearch: true,
		Argon: realnettest.CheapArgon, Logger: slog.New(slog.DiscardHandler), Tuning: replica.Config{Share: 100}})
	must(t, err)
	var serving sync.WaitGroup
	serving.Go(func() { _ = server.Serve(context.Background()) })
	t.Cleanup(func() {
		server.Abort()
		serving.Wait()
	})
	return addresses
}

func takeBackup(t testing.TB, dir string) *backup.Backup {
	home, err := serverdir.LoadHome(dir)
	must(t, err)
	var file bytes.Buffer
	must(t, operator.TakeBackup(t.Context(), dir, func(s store.Snapshot, from io.Reader) error {
		return backup.Write(&file, home, s, from, time.Now())
	}))
	b, err := backup.Read(bytes.NewReader(file.Bytes()), int64(file.Len()))
	must(t, err)
	return b
}

// store divides the entries into segments.
func (r *recording) store(t testing.TB, segments int) *memoryStore {
	to, _ := testKeys(t)
	dest := newMemoryStore()
	after := r.after
	var subfolder Subfolder
	for i := range segments {
		s := segment{After: after, Entries: r.entries[i*len(r.entries)/segments : (i+1)*len(r.entries)/segments]}
		last := s.Entries[len(s.Entries)-1]
		s.Digests = slices.DeleteFunc(slices.Clone(r.digests), func(d logtap.Digest) bool {
			return d.Index <= uint64(after.Index) || d.Index > uint64(last.Index)
		})
		if i%maxObjects == 0 {
			subfolder = Subfolder{uint64(after.Index), "00000000"}
		}
		data, err := s.encode(to)
		must(t, err)
		dest.objects[testServer.path(subfolder, s.name().String())] = data
		after = raft.Mark{Index: last.Index, Chain: last.Chain}
	}
	return dest
}

// replay restores the index of r.last.
func (r *recording) replay(t testing.TB, dest *memoryStore, w io.Writer) (ReplayResult, error) {
	_, keys := testKeys(t)
	mark := r.base.Snapshot.Mark
	base := Backup{Name: "base", Server: testServer, Link: logtap.LinkOf(mark.Index, mark.Chain)}
	a, err := OpenArchive(t.Context(), dest, keys, []ServerID{testServer}, []Backup{base})
	must(t, err)
	routes, err := a.Choose(Target{Index: r.last.Head.Index})
	must(t, err)
	return a.Replay(routes[0], r.base, filepath.Join(t.TempDir(), "store"), w)
}

// A replay produces the same snapshot as the server, finds the deletions that succeeded, and detects a wrong digest.
func TestReplay(t *testing.T) {
	r := record(t, 2, 20)
	var file bytes.Buffer
	result, err := r.replay(t, r.store(t, 5), &file)
	must(t, err)
	got, err := backup.Read(bytes.NewReader(file.Bytes()), int64(file.Len()))
	must(t, err)
	if got.Snapshot != r.last.Snapshot || got.Head.Cluster != r.last.Head.Cluster {
		t.Errorf("the replay yields %+v, want %+v", got.Head, r.last.Head)
	}
	if len(result.Erasures) != 1 || !strings.Contains(result.Erasures[0].What, "deleted the room #plans") {
		t.Errorf("the erasures are %+v", result.Erasures)
	}

	r.digests = []logtap.Digest{{Index: r.last.Head.Index, Rows: r.last.Head.Digest}}
	if result, err := r.replay(t, r.store(t, 5), nil); err != nil || result.Digests != 1 {
		t.Errorf("with the right digest: %+v, %v", result, err)
	}
	r.digests[0].Rows[0]++
	if _, err := r.replay(t, r.store(t, 5), nil); !errors.Is(err, ErrDiverged) {
		t.Errorf("with a wrong digest: %v", err)
	}
}
