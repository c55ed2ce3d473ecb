//go:build linux

package storm

import (
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/row"
	"parley/realnet/client"
	"parley/realnet/loopback"
)

// A seed always gives the same schedule. Each pass has every fault, and adds servers before it removes some.
func TestSchedule(t *testing.T) {
	twoPasses := func(seed uint64) (list []round) {
		for r := range schedule(seed, allFaults()) {
			if list = append(list, r); len(list) == 2*len(faults) {
				break
			}
		}
		return list
	}
	for seed := range uint64(50) {
		list := twoPasses(seed)
		if !reflect.DeepEqual(list, twoPasses(seed)) || reflect.DeepEqual(list, twoPasses(seed+1)) {
			t.Fatalf("seed %d does not choose the schedule", seed)
		}
		for pass := range slices.Chunk(list, len(faults)) {
			at := map[string]int{}
			for i, r := range pass {
				at[r.fault.name] = i
			}
			if len(at) != len(faults) || at[addFault] > at[removeFault] {
				t.Errorf("seed %d has the pass %v", seed, at)
			}
		}
	}
}

// A proxy knows which server has dialled. A cut holds one direction back, and its bytes arrive when it ends.
func TestOneWayCut(t *testing.T) {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	addresses, release, err := loopback.Reserve(3)
	must(err)
	defer release()
	server, err := net.Listen("tcp", addresses[0])
	must(err)
	defer server.Close()
	n := newNetwork(func(err error) { t.Error(err) })
	defer n.close()
	defer n.stopProxy(1)
	defer n.stopProxy(2)
	must(n.startProxy(1, 0, addresses[1], addresses[0]))
	must(n.startProxy(2, os.Getpid(), addresses[2], addresses[0])) // this process is n2
	asked := make(chan bool, 10)
	n.cut(func(from, to endpointID) bool {
		if from == 2 && to == 1 {
			asked <- true
		}
		return from == 2 && to == 1
	})
	out, err := net.Dial("tcp", addresses[1])
	must(err)
	defer out.Close()
	in, err := server.Accept()
	must(err)
	defer in.Close()
	must(errors.Join(in.SetDeadline(time.Now().Add(time.Minute)), out.SetDeadline(time.Now().Add(time.Minute))))
	fmt.Fprint(out, "\x16")
	fmt.Fprint(in, "!")
	_, err = io.ReadFull(out, make([]byte, 1))
	must(err)
	select {
	case <-asked:
	case <-time.After(time.Minute):
		t.Fatal("the proxy does not know that n2 sends to n1")
	}
	if !n.heal(false) {
		t.Error("the cut has held nothing back")
	}
	_, err = io.ReadFull(in, make([]byte, 1))
	must(err)
}

// A storm lacks each operation that never succeeded, and makes no progress while one person gets no
// answers or no events.
func TestTooLittle(t *testing.T) {
	team := newTeam(t.Context(), workload, nil)
	for _, op := range workload[1:] {
		team.count(team.succeeded, op.name)
	}
	for _, kind := range expectedEvents[1:] {
		team.count(team.events, kind)
	}
	if err := team.missingCoverage(); err == nil ||
		!strings.HasSuffix(err.Error(), "little: no operation direct, no event message") {
		t.Errorf("lacks %v", err)
	}
	ann := &person{name: "ann"}
	team.people = []*person{ann}
	progress := team.progress()
	silent := progress()
	ann.ackedCommands.Add(100)
	deaf := progress()
	ann.lastEvent.Add(100)
	if silent == nil || deaf == nil || progress() != nil {
		t.Errorf("without answers: %v; without events: %v; with both: %v", silent, deaf, progress())
	}
}

// Each acknowledged post must be read once, in its place, and as a program's message. No other message
// may be a program's.
func TestCheckPosts(t *testing.T) {
	first := chat.Message{Seq: 4, Body: "p1", Program: true}
	second := chat.Message{Seq: 6, Body: "p2", Program: true}
	for want, read := range map[string][]chat.Message{
		"":                            {first, {Seq: 5, Body: "hello"}, second},
		"1 of them are there":         {first},
		"stored twice":                {first, second, {Seq: 7, Body: "p1", Program: true}},
		"an acknowledged post: false": {first, second, {Seq: 7, Body: "revoked", Program: true}},
		"a program's: false":          {first, {Seq: 6, Body: "p2"}},
	} {
		var failure error
		ann := &person{name: "ann", team: newTeam(t.Context(), nil, func(err error) {
			failure = errors.Join(failure, err)
		})}
		ann.postSeqByText = map[string]uint64{"p1": 4, "p2": 6}
		ann.checkPosts(slices.Values(read))
		if (failure == nil) != (want == "") || !strings.Contains(fmt.Sprint(failure), want) {
			t.Errorf("got %v, want %q", failure, want)
		}
	}
}

// A message must show what the acknowledged commands made, in the order of the log. A lost or repeated
// command fails the storm.
func TestCheckActivity(t *testing.T) {
	var failure error
	ann := &person{name: "ann", team: newTeam(t.Context(), nil, func(err error) { failure = err })}
	ann.activityChanges[messageKey{9, 1}] = []activityChange{
		{4, "ann", 1, chat.React{Emoji: "👍"}}, {1, "bob", 1, chat.React{Emoji: "🎉"}},
		{2, "bob", 1, chat.React{Emoji: "👍"}},
		{3, "bob", 1, chat.React{Emoji: "👍"}}, {5, "bob", 1, chat.React{Emoji: "🎉", Remove: true}},
		{6, "cat", 1, chat.Pin{}}, {7, "bob", 1, chat.Pin{}}, {9, "ann", 5, chat.Send{}}, {8, "ann", 3, chat.Send{}},
	}
	for name, change := range map[string]func(*chat.Message){
		"":                 func(*chat.Message) {},
		"a reaction twice": func(m *chat.Message) { m.Activity.Reactions[0].Count++ },
		"a reaction that stayed": func(m *chat.Message) {
			m.Activity.Reactions = append(m.Activity.Reactions, chat.Reaction{Emoji: "🎉"})
		},
		"a lost reply":    func(m *chat.Message) { m.Activity.Replies-- },
		"a lost pin":      func(m *chat.Message) { m.Activity.PinnedBy = "" },
		"a lost activity": func(m *chat.Message) { m.Activity = nil },
		"that of another": func(m *chat.Message) { m.Seq++ },
	} {
		m := chat.Message{Seq: 1, Body: "x", Activity: &chat.Activity{PinnedBy: "cat", Replies: 2, LastReply: 5,
			Reactions: []chat.Reaction{{Emoji: "👍", Count: 2, Names: []string{"bob", "ann"}, Mine: true}}}}
		change(&m)
		failure = nil
		ann.checkActivity(9, &m)
		if (failure == nil) != (name == "") {
			t.Errorf("%q: the check says %v", name, failure)
		}
	}
}

// A download must have the uploaded bytes, and may be refused only to a stranger, or when its message is taken back.
func TestCheckDownload(t *testing.T) {
	right := contentOf(7, 100)
	refused := &client.FileError{Code: string(chat.NoSuchFile)}
	for _, c := range []struct {
		reader, to    string
		before, after int32
		got           []byte
		err           error
		want          string
	}{
		{"bob", "bob", fileAttached, fileAttached, right, nil, "<nil>"},
		{"bob", "bob", fileAttached, fileDeleted, right, nil, "<nil>"},
		{"bob", "bob", fileAttached, fileDeleting, nil, refused, "<nil>"},
		{"cat", "bob", fileAttached, fileAttached, nil, refused, "<nil>"},
		{"ann", "#left", fileAttached, fileAttached, nil, refused, "<nil>"},
		{"bob", "bob", fileAttached, fileAttached, contentOf(8, 100), nil, "other bytes"},
		{"bob", "bob", fileAttached, fileAttached, nil, client.ErrChecksumMismatch, "other bytes"},
		{"bob", "bob", fileAttached, fileAttached, nil, refused, "is refused"},
		{"bob", "#room", fileAttached, fileAttached, nil, &client.FileError{Code: string(chat.LostFile)}, "E_FILE_LOST"},
		{"bob", "bob", fileDeleted, fileDeleted, right, nil, "was taken back"},
		{"cat", "bob", fileAttached, fileAttached, right, nil, "somebody else"},
	} {
		f := &sharedFile{File: chat.File{Size: 100}, seed: 7, sender: &person{name: "ann"}, message: message{to: c.to}}
		f.state.Store(c.after)
		if got := fmt.Sprint(
			f.checkDownload(c.reader, c.before == fileDeleted, c.got, c.err),
		); !strings.Contains(got, c.want) {
			t.Errorf("%s reads what was sent to %s: got %s, want %s", c.reader, c.to, got, c.want)
		}
	}
}

// A message must have the files that were acknowledged, none of them lost, and none after it was taken back.
func TestCheckFiles(t *testing.T) {
	var failure error
	ann := &person{name: "ann", team: newTeam(t.Context(), nil, func(err error) { failure = err })}
	f := &sharedFile{File: chat.File{ID: 5, State: chat.FileStored}}
	f.downloadedAtEnd.Store(true)
	ann.filesAt[messageKey{9, 1}] = []*sharedFile{f}
	passes := func(files ...chat.File) bool {
		failure = nil
		ann.checkFiles(9, &chat.Message{Seq: 1, Files: &chat.Attachments{List: files}})
		return failure == nil
	}
	if !passes(f.File) || passes() || passes(chat.File{ID: 5, State: chat.FileLost}) {
		t.Error("the check is wrong about a message that stands")
	}
	f.state.Store(fileDeleted)
	if passes(f.File) || !passes() {
		t.Error("the check is wrong about a message that was taken back")
	}
}

// Each way to spoil a copy is noticed, also in a file of one byte.
func TestSpoiledCopyIsWrong(t *testing.T) {
	c := fileCopy{&sharedFile{File: chat.File{ID: 300, Size: 1}, seed: 7}, &server{dir: t.TempDir()}}
	for turn := range 4 {
		err := errors.Join(os.MkdirAll(filepath.Dir(c.path()), 0o700), os.WriteFile(c.path(), contentOf(7, 1), 0o600),
			c.check(), c.corrupt(turn))
		if err != nil || c.check() == nil {
			t.Errorf("turn %d: %v, and then the check says %v", turn, err, c.check())
		}
	}
}

// The search finds an erased word in any file, and does not pass if it cannot find the word that was kept.
func TestSearchFindsErasedText(t *testing.T) {
	for content, want := range map[string]string{
		keptSecret + " secretann12x": "<nil>", keptSecret + "\x00secretann1x": `has the erased text "secretann1x"`,
		"": "cannot find",
	} {
		dir := t.TempDir()
		if err := errors.Join(
			os.Mkdir(filepath.Join(dir, "sub"), 0o700),
			os.WriteFile(filepath.Join(dir, "sub", "file"), []byte(content), 0o600),
		); err != nil {
			t.Fatal(err)
		}
		if _, err := searchDirectory(
			dir, map[string]bool{"secretann1x": true},
		); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("in %q: got %v, want %s", content, err, want)
		}
	}
}

// The comparison names the first row that differs, or that one server lacks.
func TestFirstDifference(t *testing.T) {
	table := &row.Table{Name: "message", Columns: []row.Column{{Name: "body", Kind: row.Text}}}
	store := func(name string, bodies ...string) storeContents {
		c := storeContents{name: name}
		for _, body := range bodies {
			c.rows = append(c.rows, row.Row{Table: table, Values: []row.Value{row.S(body)}})
		}
		return c
	}
	for want, other := range map[string]storeContents{"<nil>": store("n2", "a", "b"),
		`n2 has message(body="c")`: store("n2", "a", "c"),
		"n2 has no more rows":      store("n2", "a"), "n1 has no more rows": store("n2", "a", "b", "c")} {
		if got := fmt.Sprint(firstDifference(store("n1", "a", "b"), other)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
