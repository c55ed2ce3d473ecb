package realnet_test

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"text/tabwriter"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// What is erased is in no answer at once, and soon in no file of a healthy server. Nothing else is ever erased. These
// tests write marked texts and files, and search every byte of the servers' directories for them. With -v they show
// what they have found.

var soonPurged = replica.Config{PurgeAfter: 100 * time.Millisecond, FileGrace: time.Millisecond,
	EffectDelay: 5 * time.Millisecond, Chunk: 16 << 10}

// erasureScene is a cluster with marks. Ada is administrator and owns the rooms, bob writes most, and
// eve's account is erased.
type erasureScene struct {
	*fileCluster
	erasureFaults
	bob, eve *realnettest.Person
	marks    []*mark
	said     []markedMessage
	rooms    map[string]chat.ConversationID
	ways     []func() // each erases something
	before   map[int]finding
}

type markedMessage struct {
	*mark
	in   chat.ConversationID
	body string
	file chat.File // zero: none
	data []byte
}

func newErasureScene(t *testing.T) *erasureScene {
	s := &erasureScene{rooms: map[string]chat.ConversationID{}, before: map[int]finding{}}
	s.sweepGoesOn = make(chan struct{})
	s.fileCluster = &fileCluster{
		Cluster: realnettest.Start(t, realnettest.Options{Tuning: soonPurged, OpenStore: s.openStore}), t: t,
	}
	s.ada = s.person("ada")
	s.bob = s.person("bob")
	s.eve = s.person("eve")
	s.Until("level 7", func() bool { return s.Status(0).GetLevel() >= uint32(chat.Teams) })
	s.operate(chat.SetRole{Name: "ada", Admin: true})
	for _, name := range []string{"#stays", "#expires", "#deleted"} {
		room := chat.Where{Name: name}
		s.rooms[name] = s.do(s.ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: room}).Result.Conversation
		s.do(s.bob, chat.ChangeRoom{Op: chat.JoinRoom, Room: room})
		s.do(s.eve, chat.ChangeRoom{Op: chat.JoinRoom, Room: room})
	}
	return s
}

func (s *erasureScene) do(p *realnettest.Person, cmd chat.Command) replica.Reply {
	s.t.Helper()
	r, err := p.Command(patient(s.t), cmd)
	if err != nil || r.Code != "" {
		s.t.Fatalf("%s: %T: %s, %v", p.Name, cmd, r.Code, err)
	}
	return r
}

func (s *erasureScene) operate(cmd chat.Command) {
	s.t.Helper()
	s.Until("an operator's command", func() bool {
		_, err := operator.Operate(patient(s.t), s.Dir(0), cmd)
		if err != nil && !errors.Is(err, operator.ErrOutcomeUnknown) {
			s.t.Fatalf("%T: %v", cmd, err)
		}
		return err == nil
	})
}

func (s *erasureScene) newMark(what string, erased bool, places ...string) *mark {
	word := sha256.Sum256(fmt.Append(nil, len(s.marks)))
	for i := range word {
		word[i] = 'a' + word[i]%26
	}
	s.marks = append(s.marks, &mark{string(word[:4+2*pieceLetters]), what, places, erased})
	return s.marks[len(s.marks)-1]
}

// uploadMarked uploads a file that is full of a mark.
func (s *erasureScene) uploadMarked(
	p *realnettest.Person, name, what string, erased bool,
) (file chat.File, data []byte) {
	s.t.Helper()
	data = bytes.Repeat([]byte(s.newMark(what, erased, inFiles).text()+"\n"), 3000)
	var err error
	s.Until("an answer to the upload", func() bool {
		file, err = p.Upload(patient(s.t), s.Addresses()[0], uint64(len(s.marks)), name, data)
		return !mayRepeat(err)
	})
	if err != nil {
		s.t.Fatal(err)
	}
	return file, data
}

// The kinds of marked messages. A long one takes several pages of the database, and each of them has the mark.
const (
	shortText = "short text"
	longText  = "long text"
	withFile  = "file name"
)

var allKinds = []string{shortText, longText, withFile}

func (s *erasureScene) say(p *realnettest.Person, to, kind, what string, erased bool) (in chat.Where, seq uint64) {
	s.t.Helper()
	m := markedMessage{mark: s.newMark(what+": "+kind, erased, inDatabase, inLog, inIndex)}
	send := chat.Send{To: to, Body: "Look, @ada: " + m.text() + "!"}
	switch kind {
	case longText:
		send.Body = strings.Repeat(m.text()+" ", 600) + "."
	case withFile:
		m.file, m.data = s.uploadMarked(p, m.text()+".txt", what+": file", erased)
		send.Body = chat.WithFiles("", m.file.Name)
		send.Files = chat.FileIDsOf(m.file.ID)
	}
	r := s.do(p, send).Result
	m.in = r.Conversation
	m.body = send.Body
	s.said = append(s.said, m)
	return chat.Where{ID: r.Conversation}, r.Seq
}

// edit replaces a text by a marked one.
func (s *erasureScene) edit(in chat.Where, seq uint64, what string, erased bool) {
	m := s.newMark(what, erased, inDatabase, inIndex) // an edit is an erasure, so the log soon loses it
	s.do(s.bob, chat.Edit{In: in, Seq: seq, Body: m.text()})
	s.said = append(s.said, markedMessage{mark: m, in: in.ID, body: m.text()})
}

// write writes the marks, with those that stay between those that go, and notes the ways to erase the latter.
func (s *erasureScene) write(kinds []string) {
	later := func(p *realnettest.Person, cmd chat.Command) { s.ways = append(s.ways, func() { s.do(p, cmd) }) }
	for _, room := range []string{"#stays", "#expires", "#deleted"} { // first, because the log is compacted behind them
		r := s.bob.Say(s.t, room, "a draft").Result
		in := chat.Where{ID: r.Conversation}
		s.edit(in, r.Seq, "an edit in "+room, true)
		if room == "#stays" {
			later(s.bob, chat.Unsend{In: in, Seq: r.Seq})
		}
	}
	for _, kind := range kinds {
		s.say(s.bob, "#stays", kind, "stays", false)
		in, seq := s.say(s.bob, "ada", kind, "taken back", true)
		later(s.bob, chat.Unsend{In: in, Seq: seq})
		in, seq = s.say(s.bob, "#stays", kind, "removed", true)
		later(s.ada, chat.RemoveMessage{In: in, Seq: seq})
		if kind != withFile { // an edit leaves the files
			in, seq := s.say(s.bob, "#stays", kind, "edited", true)
			s.ways = append(s.ways, func() { s.edit(in, seq, "the new text", false) })
		}
		s.say(s.bob, "#deleted", kind, "deleted room", true)
		s.say(s.bob, "#expires", kind, "expired", true)
		s.say(s.eve, "#stays", kind, "erased account, in a room", true)
		s.say(s.eve, "ada", kind, "erased account, direct", true)
		s.say(s.ada, "eve", kind, "stays, said to the erased account", false)
	}
	inRows := func(what string) string { return s.newMark(what, true, inDatabase, inLog).text() }
	in, seq := s.say(s.bob, "ada", shortText, "reported", true)
	s.do(s.ada, chat.ReportMessage{In: in, Seq: seq, Reason: inRows("a report's reason")})
	later(s.ada, chat.RemoveMessage{In: in, Seq: seq})
	s.do(s.ada, chat.ChangeRoom{Op: chat.SetTopic, Room: chat.Where{Name: "#deleted"},
		Topic: inRows("a deleted room's topic")})
	s.do(s.eve, chat.SetProfile{Parts: chat.ProfileStatus, Status: inRows("an erased account's status")})
	s.do(s.eve, chat.ChangeSidebar{Op: chat.CreateSection, Name: inRows("an erased account's sidebar section")})
	s.uploadMarked(s.eve, inRows("an erased account's upload: name"), "an erased account's upload", true)
	later(s.eve, chat.DeleteAccount{Erase: true})
}

// erase erases in all ways but the deletion of a room.
func (s *erasureScene) erase() {
	room := s.rooms["#expires"]
	s.operate(chat.SetRetention{Room: room, Seconds: 1})
	for _, way := range s.ways {
		way()
	}
	s.Until("the expiry", func() bool { return len(s.history(s.ada, room)) == 0 })
}

func (s *erasureScene) deleteRoom() {
	s.do(s.ada, chat.DeleteRoom{Room: s.rooms["#deleted"], Name: "#deleted"})
}

// addLeftovers gives each copy of a file on a server a preview, and one that was set aside as damaged.
func (s *erasureScene) addLeftovers(i int) {
	store, _ := blob.Open(datadir.FilesPath(s.Dir(i)))
	for _, m := range s.said {
		if m.data == nil {
			continue
		}
		s.awaitCopies(m.file, m.data, i)
		if err := errors.Join(
			store.PutPreview(m.file.Key(), "small", m.data[:100]),
			os.WriteFile(s.path(i, m.file)+".damaged", m.data[1:], 0o600),
		); err != nil {
			s.t.Fatal(err)
		}
	}
}

// findAll demands that the search finds all marks in all their places, so that finding none later means something.
func (s *erasureScene) findAll() {
	for i := range 3 {
		s.addLeftovers(i)
		s.awaitIndex(i)
		s.before[i] = s.awaitMarks(i, func(*mark, string) bool { return true })
	}
}

// adaAt is ada, who asks only one server.
func (s *erasureScene) adaAt(i int) *realnettest.Person {
	p := realnettest.NewPerson("ada", "", s.Addresses()[i:i+1])
	p.Device = s.ada.Device
	p.Secrets = s.ada.Secrets
	s.t.Cleanup(p.Close)
	return p
}

func (s *erasureScene) ask(p *realnettest.Person, q replica.Query) replica.Reply {
	s.t.Helper()
	r, err := p.Query(patient(s.t), q)
	if err != nil {
		s.t.Fatal(err)
	}
	return r
}

func (s *erasureScene) history(p *realnettest.Person, in chat.ConversationID) []chat.Message {
	if thread := s.ask(p, replica.History{Conversation: in, Limit: 100}).Thread; thread != nil {
		return thread.Messages
	}
	return nil
}

// hits searches when the index is level.
func (s *erasureScene) hits(p *realnettest.Person, words string) (hits []replica.Hit) {
	s.Until("a whole search", func() bool {
		r := s.ask(p, replica.Search{Words: words})
		if r.Found != nil {
			hits = r.Found.Hits
		}
		return r.Found != nil && r.Found.Indexed == r.Pos.Index
	})
	return hits
}

func (s *erasureScene) awaitIndex(i int) { s.hits(s.adaAt(i), "anything") }

// checkAnswers demands that a server shows, finds and hands out all that stays, and nothing that is erased.
func (s *erasureScene) checkAnswers(i int) {
	s.t.Helper()
	ada := s.adaAt(i)
	shown := map[chat.ConversationID][]chat.Message{}
	for _, m := range s.said {
		if shown[m.in] == nil {
			shown[m.in] = s.history(ada, m.in)
		}
		isShown := slices.ContainsFunc(shown[m.in], func(o chat.Message) bool {
			return o.Body == m.body || (m.erased && strings.Contains(fmt.Sprint(o.Body, o.Files), m.text()))
		})
		if isFound := len(s.hits(ada, m.word)) > 0; isShown == m.erased || isFound == m.erased {
			s.t.Errorf("n%d: %s: shown %v, found %v", i+1, m.what, isShown, isFound)
		}
		if m.data != nil && !m.erased {
			s.wantFile(ada, i, m.file, m.data)
		} else if m.data != nil {
			var err error
			s.Until("an answer to the download", func() bool {
				_, err = ada.Download(patient(s.t), s.Addresses()[i], m.file.Key(), 0)
				return !mayRepeat(err)
			})
			wantRefusal(s.t, err, "E_NO_SUCH_FILE", "")
		}
	}
}

// isPurged says that a server has swept all, and has purged its files of that.
func isPurged(st *wire.StatusReply, atLeast uint64) bool {
	e := st.GetErasure()
	return e.GetLast() >= max(atLeast, 1) && e.GetToDelete() == 0 && !e.GetBlanking() && e.GetPurged() >= e.GetLast()
}

// findNone waits until the servers say that they are done, and then demands that no byte is left of what was erased.
func (s *erasureScene) findNone(servers int) {
	var last uint64
	s.Level()
	for i := range servers {
		s.Until(fmt.Sprint("the purge of n", i+1), func() bool { return isPurged(s.Status(i), last) })
		last = s.Status(i).GetErasure().GetLast()
		s.Until(fmt.Sprint("the removal of files from n", i+1), func() bool {
			files := s.Status(i).GetFiles()
			return files.GetScanned() && files.GetHeld().GetFiles() == files.GetAll().GetFiles() &&
				files.GetLacking().GetFiles() == 0
		})
		found, _ := s.search(i)
		delete(found, inFiles) // the last removals may be under way
		if left := found.left(); len(left) > 0 {
			s.t.Errorf("n%d says that it has purged, and holds %q", i+1, left)
		}
	}
	var table strings.Builder
	w := tabwriter.NewWriter(&table, 0, 0, 2, ' ', 0)
	fmt.Fprintln(w, "\nmarks found, before > after\t"+strings.Join(places, "\t"))
	for i := range servers {
		s.checkAnswers(i)
		var after finding
		s.Until("the last removals", func() bool {
			after = s.awaitMarks(i, func(m *mark, place string) bool { return !m.erased && place != inLog })
			return after.count(inFiles, true) == 0
		})
		if left := after.left(); len(left) > 0 {
			s.t.Errorf("in the end n%d holds %q", i+1, left)
		}
		for _, erased := range []bool{true, false} {
			fmt.Fprintf(w, "n%d, %s", i+1, map[bool]string{true: "erased", false: "to stay"}[erased])
			for _, place := range places {
				fmt.Fprintf(w, "\t%d > %d", s.before[i].count(place, erased), after.count(place, erased))
			}
			fmt.Fprintln(w)
		}
	}
	_ = w.Flush()
	s.t.Log(table.String())
}

// Texts and files are erased in each way. No answer has them at once, and soon no file of any server. All others stay.
func TestErasedBytes(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s := newErasureScene(t)
	s.write([]string{withFile, longText})
	s.findAll()
	s.deleteRoom()
	s.erase()
	s.checkAnswers(0)
	s.findNone(3)
}

// kill ends a server, and leaves its store as a killed process does.
func (s *erasureScene) kill(i int) {
	s.t.Helper()
	s.killed.Store(uint64(i + 1))
	s.Abort(i)
}

// The same with faults. n3 is away throughout. n4 is killed with half a snapshot from before, and n5 joins meanwhile.
// The leader is killed in the middle of a sweep, and again in the middle of its next purge.
func TestErasedBytesAfterFaults(t *testing.T) {
	tier.Nightly(t, "servers")
	t.Parallel()
	s := newErasureScene(t)
	sweepGoesOn := sync.OnceFunc(func() { s.inSweep.Store(0); close(s.sweepGoesOn) })
	defer sweepGoesOn()
	s.write(allKinds)
	for i := range 300 { // several steps of a sweep, and several pieces of a snapshot
		s.say(s.bob, "#deleted", shortText, "deleted room", true)
		s.said = s.said[:len(s.said)-1] // not worth a search each
		s.bob.Say(t, "bob", fmt.Sprint(i, strings.Repeat(" unmarked", 40)))
	}
	s.findAll()

	s.inStage.Store(4)
	s.Join(0, 0)
	s.Until("half a snapshot", s.halted.Load)
	s.kill(3)
	if s.before[3], _ = s.search(3); s.before[3].count(inStage, true) == 0 {
		t.Fatal("n4 has no marks in its stage")
	}
	s.inStage.Store(0)
	s.kill(2)

	var leader int
	s.Until("a leader", func() bool { leader = int(s.Status(0).GetLeader()) - 1; return leader == 0 || leader == 1 })
	s.halted.Store(false)
	s.inSweep.Store(uint64(leader + 1))
	s.deleteRoom()
	s.Until("a sweep under way", func() bool {
		return s.halted.Load() && s.Status(leader).GetErasure().GetToDelete() > 0
	})
	s.kill(leader)
	sweepGoesOn()

	s.halted.Store(false)
	s.inPurge.Store(uint64(leader + 1))
	s.Restart(leader)
	s.erase()
	s.checkAnswers(1 - leader)
	s.Join(1-leader, 0)
	s.Until("a purge under way", s.halted.Load)
	s.kill(leader)
	if found, _ := s.search(leader); found.count(inDatabase, true) == 0 {
		t.Error("the purge had nothing left to do")
	}
	s.inPurge.Store(0)
	s.Restart(leader)

	s.Until("a purge without n3 and n4", func() bool { return isPurged(s.Status(0), 0) && isPurged(s.Status(1), 0) })
	s.Restart(2)
	s.Restart(3)
	s.findNone(5)
}
