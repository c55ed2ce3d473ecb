package search

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
)

var seeds = flag.Int("seeds", 2, "how many histories TestPurgeLeavesNoByte tries")

// internal applies a command of the leader.
func (f *fixture) internal(cmd chat.Command) {
	var out chat.Outcome
	f.at.Index++
	f.chat.ApplyInternal(f.at, cmd, &out)
	if out.Result.Code != chat.OK {
		f.Fatalf("%+v: %s", cmd, out.Result.Code)
	}
	f.store(out.Effects)
}

func (f *fixture) operate(cmd chat.Command) {
	f.internal(chat.ByOperator{Seq: f.chat.Admin().OperatorSeq() + 1, Command: cmd})
}

func (f *fixture) raise() {
	f.at.Level = chat.Teams
	f.internal(chat.Raise{Level: chat.Teams})
}

// sweep commits one step of a sweep, if one is due.
func (f *fixture) sweep() {
	if toDelete, walking := f.chat.Erasure().PendingSweeps(); toDelete == 0 && !walking {
		return
	}
	p := f.chat.Erasure().NextSweepBatch(chat.SweepBatch{}, 20)
	if p.Conversation == 0 {
		f.internal(chat.BlankErased{Walk: p.PassStartIndex})
		return
	}
	view, _ := f.rows(append(f.chat.Erasure().SweepRanges(p), chat.ChangesAfter(0, 0)[0]))
	last := len(view.Sets) - 1
	messages, err := decodeAll(view.Sets[last], chat.MessageOf)
	f.must(err)
	messages = slices.DeleteFunc(messages, func(m chat.Message) bool {
		return m.Conversation != p.Conversation || m.Seq < p.From || m.Seq > p.To
	})
	var step chat.Command
	if others := slices.Concat(view.Sets[:last]...); p.PassStartIndex == 0 {
		step, err = chat.BuildDeleteErased(p, messages, others)
	} else {
		step, err = f.chat.Erasure().BuildBlankErased(p, messages, others)
	}
	f.must(err)
	f.internal(step)
}

// A secret is random letters. FTS5 stores only the end of a term that begins like the one before, so the bytes are
// searched for the last ones. A text has many words that begin with its secret: a key between two of them, in a %_idx
// table, has the whole secret.
const (
	secretLetters = 14
	soughtLetters = 8
)

// left gives those of some secrets that a file of the index holds.
func (f *fixture) left(secrets []string) (found []string) {
	sought := map[string]string{}
	for _, s := range secrets {
		sought[s[secretLetters-soughtLetters:]] = s
	}
	names, _ := filepath.Glob(filepath.Join(filepath.Dir(f.cfg.Dir), "*", "*"))
	for _, name := range names {
		data, err := os.ReadFile(name)
		f.must(err)
		letters := 0
		for i, c := range data {
			letters++
			if c < 'a' || c > 'z' {
				letters = 0
			} else if letters >= soughtLetters && sought[string(data[i+1-soughtLetters:i+1])] != "" {
				found = append(found, sought[string(data[i+1-soughtLetters:i+1])])
			}
		}
	}
	slices.Sort(found)
	return slices.Compact(found)
}

// history is a random life of a chat, and what its index must and must not hold.
type history struct {
	*fixture
	*rand.Rand
	people, rooms []string
	names         int
	longest       int // a text has up to 1<<longest words
	live          []said
	erased        []string // secrets
}

type said struct {
	*chat.Message
	who, secret string
}

func newHistory(t *testing.T, seed uint64) *history {
	h := &history{fixture: newFixture(t, "ada"), Rand: rand.New(rand.NewPCG(seed, 0)), people: []string{"ada"}}
	h.partBytes = 20_000 << (seed % 4 * 3)
	h.longest = 7 + int(seed%4)
	for range 3 {
		h.addPerson()
		h.addRoom()
	}
	return h
}

func (h *history) addPerson() {
	h.names++
	name := fmt.Sprint("p", h.names)
	h.do(name, chat.Signup{Name: name}, nil)
	for _, room := range h.rooms {
		h.do(name, chat.ChangeRoom{Op: chat.JoinRoom, Room: chat.Where{Name: room}}, nil)
	}
	h.people = append(h.people, name)
}

func (h *history) addRoom() {
	h.names++
	room := chat.Where{Name: fmt.Sprint("#r", h.names)}
	h.do("ada", chat.ChangeRoom{Op: chat.CreateRoom, Room: room}, nil)
	for _, name := range h.people[1:] {
		h.do(name, chat.ChangeRoom{Op: chat.JoinRoom, Room: room}, nil)
	}
	h.rooms = append(h.rooms, room.Name)
}

func (h *history) text() (secret, body string) {
	letters := make([]byte, secretLetters)
	for i := range letters {
		letters[i] = byte('a' + h.IntN(26))
	}
	words := []string{"common", string(letters)}
	for i := range min(h.IntN(1<<h.IntN(h.longest+1)), 800) {
		words = append(words, fmt.Sprint(words[1], i))
	}
	return words[1], strings.ToUpper(strings.Join(words, " "))
}

func (h *history) send() said {
	who := h.people[h.IntN(len(h.people))]
	secret, body := h.text()
	m := h.say(who, h.rooms[h.IntN(len(h.rooms))], body)
	m.Body = "" // as in evidence
	h.live = append(h.live, said{m, who, secret})
	return h.live[len(h.live)-1]
}

func (h *history) edit(s *said) {
	secret, body := h.text()
	h.do(s.who, chat.Edit{In: chat.Where{ID: s.Conversation}, Seq: s.Seq, Body: body}, s.Message)
	h.erased = append(h.erased, s.secret)
	s.secret = secret
}

func (h *history) lose(goes func(said) bool) {
	h.live = slices.DeleteFunc(h.live, func(s said) bool {
		if goes(s) {
			h.erased = append(h.erased, s.secret)
		}
		return goes(s)
	})
}

// erase erases a message in one of the six ways, and what goes with it.
func (h *history) erase(i int) {
	s := h.live[i]
	in := chat.Where{ID: s.Conversation}
	itself := func(o said) bool { return o.Index == s.Index }
	switch way := h.IntN(30); {
	case way < 10:
		h.do(s.who, chat.Unsend{In: in, Seq: s.Seq}, s.Message)
		h.lose(itself)
	case way < 20 || h.at.Level < chat.Teams:
		h.edit(&h.live[i])
	case way < 24:
		h.do("ada", chat.RemoveMessage{In: in, Seq: s.Seq}, s.Message)
		h.lose(itself)
	case way < 27:
		h.operate(chat.SetRetention{Room: s.Conversation, Seconds: 1})
		h.at.Time += int64(time.Second)
		h.internal(
			chat.ExpireMessages{Items: []chat.Expiry{{Conversation: s.Conversation, Through: s.Seq, Time: s.Time}}},
		)
		h.lose(func(o said) bool { return o.Conversation == s.Conversation && o.Seq <= s.Seq })
	case way < 28:
		name := h.chat.RoomName(s.Conversation)
		h.operate(chat.DeleteRoom{Room: s.Conversation, Name: name})
		h.lose(func(o said) bool { return o.Conversation == s.Conversation })
		h.rooms = slices.DeleteFunc(h.rooms, func(r string) bool { return r == name })
		h.addRoom()
	case s.who != "ada":
		h.operate(chat.EraseUser{Name: s.who, UID: s.Author})
		h.lose(func(o said) bool { return o.who == s.who })
		h.people = slices.DeleteFunc(h.people, func(p string) bool { return p == s.who })
		h.addPerson()
	}
}

func (h *history) follow() {
	for b, err := h.indexNextBatch(); b == nil || b.indexedThrough() < b.storeIndex; b, err = h.indexNextBatch() {
		h.must(err)
	}
}

// answers demands that the index gives all messages that live and no others, and one of them by its present text.
func (h *history) answers() {
	h.Helper()
	q := h.query("ada")
	q.Limit = math.MaxInt32
	got, err := h.file.find(h.Context(), h.parse("common"), q)
	h.must(err)
	slices.Reverse(got)
	if !slices.EqualFunc(got, h.live, func(entry uint64, s said) bool { return entry == s.Index }) {
		h.Fatalf("at entry %d the index gives %d messages, want %d others", h.at.Index, len(got), len(h.live))
	}
	if len(h.live) > 0 {
		s := h.live[h.IntN(len(h.live))]
		h.finds("ada", s.secret, s.Message)
	}
}

func (h *history) purge() {
	h.Helper()
	h.must(h.Purge(h.Context(), raft.Index(h.at.Index)))
	if left := h.left(h.erased); len(left) > 0 {
		h.Fatalf("after a purge at entry %d the files hold %d erased texts: %q", h.at.Index, len(left), left[0])
	}
}

// size is that of all files of the index.
func (f *fixture) size() (bytes int64) {
	entries, err := os.ReadDir(f.cfg.Dir)
	f.must(err)
	for _, e := range entries {
		info, err := e.Info()
		f.must(err)
		bytes += info.Size()
	}
	return bytes
}

// Messages are erased in every way, also below level Teams. The index follows in small steps or jumps as over a
// snapshot, restarts, and is built again, while sweeps are anywhere. It always answers with the messages that live, and
// after a purge no file holds others.
func TestPurgeLeavesNoByte(t *testing.T) {
	for i := range uint64(*seeds) {
		seed := 52 + i // the first leaves a copy in the gap of a page, as one in fifty does
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			h := newHistory(t, seed)
			held := 0
			for round := range 4 {
				if round == 1 {
					h.raise()
				}
				for range 150 {
					h.act()
				}
				h.follow()
				held += len(h.left(h.erased))
				if h.IntN(2) == 0 {
					h.must(h.eraseAllParts(t.Context(), false))
					h.answers()
				}
				h.purge()
				h.answers()
			}
			if held == 0 {
				t.Error("the search for bytes found nothing before the purges either")
			}
		})
	}
}

func (h *history) act() {
	switch n := h.IntN(600); {
	case n < 400 || len(h.live) == 0:
		h.send()
	case n < 470:
		h.erase(h.IntN(len(h.live)))
	case n < 500:
		h.sweep()
	case n < 595:
		h.follow()
	case n < 599:
		h.close()
	default:
		h.must(h.discard(errIndexFailed))
	}
}

// An index that is built while erased rows wait for their sweep never writes their texts, even without a purge.
func TestRebuildSkipsErasedRows(t *testing.T) {
	h := newHistory(t, 1)
	for i := range 200 {
		h.send()
		if i == 50 {
			h.raise()
		}
		if i%2 == 0 {
			h.erase(h.IntN(len(h.live)))
		}
	}
	h.follow()
	h.answers()
	if toDelete, walking := h.chat.Erasure().PendingSweeps(); toDelete == 0 || !walking || len(h.left(h.erased)) > 0 {
		t.Errorf("%d rows wait to be deleted, blanking is %v; the files hold %q", toDelete, walking, h.left(h.erased))
	}
}

// The servers write one's own reminders, as author 0. The index forgets them with the account that they have reminded.
func TestPurgeForgetsRemindersOfErasedAccount(t *testing.T) {
	for _, indexedBefore := range []bool{true, false} {
		h := newHistory(t, 1)
		h.at.Level = chat.Level10
		h.internal(chat.Raise{Level: chat.Level10})
		secret, _ := h.text()
		h.do("p1", chat.Schedule{Kind: chat.Reminder, Due: h.at.Date + 1000, Body: secret}, nil)
		h.do("p1", chat.ManageScheduled{ID: chat.ScheduledID(h.at.Index), Op: chat.SendScheduledNow}, nil)
		h.erased = []string{secret}
		if indexedBefore {
			h.follow()
			if len(h.left(h.erased)) == 0 {
				t.Fatal("the reminder was not indexed")
			}
		}
		uid, _ := h.chat.Lookup("p1")
		h.operate(chat.EraseUser{Name: "p1", UID: uid})
		h.follow()
		h.purge()
	}
}

// An index that lacks many messages forgets a text without catching up first.
func TestPurgeOfLaggingIndex(t *testing.T) {
	h := newHistory(t, 1)
	h.send()
	h.follow()
	for range rowsPerRead {
		h.say("ada", "ada", strings.Repeat(" ", batchBytes/rowsPerRead)+".")
	}
	h.send()
	h.edit(&h.live[0])
	h.edit(&h.live[1])
	if b, err := h.indexNextBatch(); err != nil || b.messagesThrough == b.storeIndex {
		t.Fatalf("the index does not lag: %v", err)
	}
	h.purge()
	h.follow()
	h.answers()
	if left := h.left(h.erased); len(left) > 0 {
		t.Errorf("the index has read %q later", left)
	}
}

// While it runs, the index drops a deleted room from its answers unasked. A purge gives the space back, and searches go
// on meanwhile.
func TestRunForgetsDeletedRoom(t *testing.T) {
	h := newHistory(t, 0)
	h.raise()
	stays := h.say("ada", "ada", "common")
	h.follow()
	h.purge()
	empty := h.size()
	for h.rooms = h.rooms[:1]; len(h.live) < 300; h.follow() {
		for range 100 {
			h.send()
		}
	}
	h.purge()
	full := h.size()
	h.operate(chat.DeleteRoom{Room: h.live[0].Conversation, Name: h.rooms[0]})
	h.lose(func(said) bool { return true })

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	running.Go(func() { h.Run(ctx) })
	q := h.query("ada")
	q.Words = "common"
	q.Through = raft.Index(h.at.Index)
	isDropped := func() bool { return slices.Equal(h.Find(ctx, q, time.Now()).Entries, []uint64{stays.Index}) }
	for giveUp := time.Now().Add(time.Minute); !isDropped(); {
		if time.Now().After(giveUp) {
			t.Fatal("the room stays in the answers")
		}
	}
	running.Go(func() {
		for ctx.Err() == nil {
			if m := h.Find(ctx, q, time.Now()); ctx.Err() == nil && m.Code != chat.OK && m.Why != errSearchTimeout.Error() {
				t.Errorf("a search beside the purge: %s", m.Why)
			}
		}
	})
	h.purge()
	if h.size() > empty+(full-empty)/10 {
		t.Errorf("the index has %d bytes: %d before the room, %d with it", h.size(), empty, full)
	}
}

// An index that is off has no file after a purge. One that cannot tell what is erased says so.
func TestPurgeWithoutIndex(t *testing.T) {
	for name, turnOff := range map[string]func(*history){
		"no space":  func(h *history) { h.spare = -1; _, _ = h.indexNextBatch() },
		"no search": func(h *history) { h.close(); h.cfg.Off = true; h.Index = New(h.cfg, false) },
		"damaged": func(h *history) {
			_, err := h.file.Exec("UPDATE part SET id = id + 1")
			h.must(err)
		},
	} {
		h := newHistory(t, 1)
		h.send()
		h.follow()
		h.edit(&h.live[0])
		h.follow()
		turnOff(h)
		h.purge()
		if !os.IsNotExist(os.Remove(h.cfg.Dir)) {
			t.Errorf("%s: the index is still there", name)
		}
	}
	h := newHistory(t, 1)
	h.send()
	h.follow()
	h.close()
	h.cfg.Rows = func([]row.Range) (store.Rows, error) { return store.Rows{}, os.ErrClosed }
	if _, err := h.indexNextBatch(); err == nil || h.Purge(t.Context(), 1) == nil {
		t.Error("a purge succeeds although the store cannot be read")
	}
}
