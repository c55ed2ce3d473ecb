package sqlite

import (
	"encoding/binary"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

// chatStore is a chat whose rows go into a store. Its log is empty entries, compacted at once.
type chatStore struct {
	t       testing.TB
	dir     string
	store   *Store
	chat    *chat.State
	at      chat.Stamp
	out     chat.Outcome
	effects []row.Effect
}

func newChatStore(t testing.TB, accounts int) *chatStore {
	set := chat.DefaultSettings()
	c := &chatStore{t: t, dir: t.TempDir(), chat: chat.New(set), at: chat.Stamp{Level: chat.Rooms}}
	c.must(Init(c.dir, Identity{Cluster: [16]byte{1}, Node: 1, Store: [16]byte{2}, Chain: raft.Chain{3}},
		chat.Genesis(set), store.Catalogue()))
	c.open(store.Catalogue())
	t.Cleanup(func() { c.must(c.store.Close()) })
	for i := range accounts {
		c.do(i, chat.Signup{Name: fmt.Sprint("u", i)})
	}
	c.save()
	return c
}

func (c *chatStore) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// open opens the store, or opens it again.
func (c *chatStore) open(tables []*row.Table) store.Recovered {
	if c.store != nil {
		c.must(c.store.Close())
	}
	s, err := Open(c.dir, Identity{}, tables)
	c.must(err)
	c.store = s
	rec, err := s.Recover()
	c.must(err)
	return rec
}

func deviceOf(account int) (id chat.DeviceID) {
	binary.BigEndian.PutUint32(id[:], uint32(account))
	return id
}

// byLeader is the account of the leader's own commands.
const byLeader = -1

func (c *chatStore) do(account int, cmd chat.Command) {
	c.at.Index++
	c.out.Reset()
	if account == byLeader {
		c.chat.ApplyInternal(c.at, cmd, &c.out)
	} else {
		c.chat.Apply(c.at, deviceOf(account), cmd, chat.Evidence{}, &c.out)
	}
	if c.out.Result.Code != chat.OK {
		c.t.Fatalf("%T: %s", cmd, c.out.Result.Code)
	}
	c.effects = append(c.effects, c.out.Effects...)
}

func (c *chatStore) save() {
	h := c.store.head
	e := raft.Entry{Index: h.last.Index + 1, Term: 1, Kind: raft.Noop}
	e.Chain = raft.ChainNext(h.last.Chain, &e)
	_, err := c.store.Save(store.Save{Seq: h.seq + 1, Hard: &raft.Hard{Term: 1, Commit: e.Index},
		Append:  []raft.Entry{e},
		Applied: e.Index, Effects: c.chat.Flush(c.effects), Compact: e.Index})
	c.must(err)
	c.effects = nil
}

// size is that of the database, with all of its WAL in it.
func (c *chatStore) size() float64 {
	c.open(store.Catalogue())
	info, err := os.Stat(c.store.path)
	c.must(err)
	return float64(info.Size())
}

// Until a later table has a row it reads as empty, and a version that does not know it opens the store. Then readers,
// the scrubber and snapshots have it.
func TestLaterTablesComeWithTheirFirstRow(t *testing.T) {
	c := newChatStore(t, 2)
	c.open(slices.DeleteFunc(store.Catalogue(), func(t *row.Table) bool { return t.Later }))
	c.open(store.Catalogue())
	for _, want := range []int{0, 2} {
		for range readers {
			spool, err := c.store.Export()
			c.must(err)
			got := 0
			c.must(store.ReadSnapshot(spool.Snapshot(), spool.Load, store.Catalogue(), func(r row.Row) error {
				got += strings.Count(r.Table.Name, "membership")
				return nil
			}))
			c.must(spool.Close())
			if got != want {
				t.Errorf("a snapshot has %d memberships, want %d", got, want)
			}
		}
		for range len(store.Catalogue()) + 2 {
			if found, err := c.store.Scrub(100); err != nil || found.Verdict != Clean {
				t.Fatalf("scrub: %+v, %v", found, err)
			}
		}
		c.do(byLeader, chat.Raise{Level: chat.Rooms})
		c.save()
	}
	loaded := chat.New(chat.Settings{})
	if err := loaded.Load(c.open(store.Catalogue()).Hot); err != nil || loaded.Hash() != c.chat.Hash() {
		t.Errorf("another state after a restart: %v", err)
	}
}

// A message of 256 bytes to 1,000 members who keep up: applying it and saving its rows, with so many
// messages in a save.
func BenchmarkRoomMessage(b *testing.B) {
	for _, batch := range []int{1, 128} {
		b.Run(fmt.Sprint("batch=", batch), func(b *testing.B) {
			c := newChatStore(b, chat.MaxMembers)
			c.do(byLeader, chat.Raise{Level: chat.Rooms})
			c.save()
			var heard chat.Heard
			for i := range chat.MaxMembers {
				heard.Items = append(heard.Items, chat.HeardItem{Device: deviceOf(i), Epoch: 1, Cursor: 1 << 60})
			}
			before := c.size()
			body := strings.Repeat("x", 256)
			applying := time.Duration(0)
			b.ReportAllocs()
			for n := 1; b.Loop(); n++ {
				began := time.Now()
				c.do(n%chat.MaxMembers, chat.Send{To: chat.General, Body: body})
				applying += time.Since(began)
				if len(c.out.Events) != chat.MaxMembers {
					b.Fatalf("%d events", len(c.out.Events))
				}
				if n%batch == 0 {
					c.save()
					c.do(byLeader, heard)
				}
			}
			b.ReportMetric(float64(applying)/float64(b.N), "apply-ns/op")
			b.ReportMetric((c.size()-before)/float64(b.N), "disk-B/op")
		})
	}
}

// The disk space of a million memberships with read marks, and the time to open and load them.
func BenchmarkMillionMemberships(b *testing.B) {
	c := newChatStore(b, chat.MaxMembers)
	before := c.size()
	c.do(byLeader, chat.Raise{Level: chat.Rooms})
	for i := 1; i < chat.MaxRoomsPerAccount; i++ {
		in := chat.Where{Name: fmt.Sprint("#", i)}
		c.do(0, chat.ChangeRoom{Op: chat.CreateRoom, Room: in})
		for account := range chat.MaxMembers {
			c.do(account, chat.ChangeRoom{Op: chat.JoinRoom, Room: in})
			c.do(account, chat.MarkRead{In: in, Back: true})
		}
		if i%100 == 99 {
			c.save()
		}
	}
	disk := c.size() - before
	for b.Loop() {
		c.must(c.chat.Load(c.open(store.Catalogue()).Hot))
	}
	b.ReportMetric(disk/1e6, "disk-MB")
}
