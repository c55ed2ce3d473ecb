package e2e

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parley/internal/verbs"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/profile"
	"parley/internal/testing/tier"
	"parley/realnet/client"
)

// inProcess runs commands against a server of its own, without a process for each.
type inProcess struct {
	*testing.T
	dir     string
	servers *servers
	stdin   string
	wrap    func(app.Link) app.Link
}

func newInProcess(t *testing.T) *inProcess {
	t.Parallel()
	p := &inProcess{T: t, dir: t.TempDir(), wrap: func(c app.Link) app.Link { return c }}
	var err error
	p.servers, err = startServers(t, p.dir, 1, true, nil)
	ok(t, err)
	t.Cleanup(p.servers.stop)
	p.as("ada", 0, "signup ada")
	p.as("bob", 0, "signup bob")
	p.as("ada", 0, "room create ops")
	p.as("ada", 0, "room invite ops bob")
	return p
}

func (p *inProcess) as(name string, exit int, line string) (stdout, stderr string) {
	p.Helper()
	var out, errs strings.Builder
	env := map[string]string{"PARLEY_HOME": filepath.Join(p.dir, name),
		"PARLEY_SERVER": joinServers(p.servers.addresses())}
	a := &app.App{Stdin: strings.NewReader(p.stdin), Stdout: &out, Stderr: &errs,
		Getenv: func(key string) string { return env[key] },
		Dial: func(cfg client.Config) (app.Link, error) {
			c, err := app.Dial(cfg)
			return p.wrap(c), err
		}}
	got := verbs.Run(p.Context(), a, strings.Fields(line+" --timeout 5m"))
	if said := errs.String(); strings.Contains(said, "index is being opened") ||
		strings.Contains(said, "search took too long") {
		return p.as(name, exit, line) // the machine is busy
	}
	if got != exit {
		p.Fatalf("%s: parley %s: exit %d, want %d\n%s%s", name, line, got, exit, &out, &errs)
	}
	return out.String(), errs.String()
}

// One read prints each message once and in order, also those that the room held back.
func TestReadCatchesUpWithRoom(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	want := "-- you are now a member of #ops\n"
	for i := range chat.RoomQueue + cluster.HistoryPageSize + 10 {
		p.stdin += fmt.Sprintln(i)
		want += fmt.Sprintln("R[#ops ada]", i)
	}
	p.as("ada", 0, "send #ops --lines")
	for _, want := range []string{want, ""} {
		if got, _ := p.as("bob", 0, "read"); got != want {
			t.Fatalf("read printed\n%s\nwant\n%s", got, want)
		}
	}
}

// After a restore, parley audit must not send a text again that its author has changed or taken back.
func TestReceiptsFollowEdits(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	for _, line := range []string{"send #ops secret", "unsend #ops last", "send bob wrong", "edit bob last right"} {
		p.as("ada", 0, line)
	}
	dirs, err := profile.FindDirs(func(key string) string {
		return map[string]string{"PARLEY_HOME": filepath.Join(p.dir, "ada")}[key]
	})
	ok(t, err)
	ada, err := profile.Open(dirs, "default")
	ok(t, err)
	if list, _, err := ada.Receipts(ada.Device.UID); err != nil || len(list) != 1 || list[0].Body != "right" {
		t.Errorf("receipts %+v, error %v", list, err)
	}
}

// A search goes through its pages, newest first, and keeps to the conversation that is named and to its filters.
func TestSearchPrintsNewestFirst(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.stdin = strings.Repeat("deploy\n", cluster.HistoryPageSize+1)
	p.as("ada", 0, "send #ops --lines")
	p.as("ada", 0, "send bob deploy")
	for found := ""; !strings.Contains(found, "R[ada] deploy"); { // until the index has the last one
		var said string
		if found, said = p.as("bob", 0, "search deploy --in ada"); found == "" &&
			!strings.Contains(said, "recent messages may be missing") {
			t.Fatalf("nothing is found, and parley says %q", said)
		}
	}
	found, _ := p.as("bob", 0, "search deploy --room ops --limit 0 --json")
	lines := strings.Split(strings.TrimSpace(found), "\n")
	if len(lines) != 102 || !strings.Contains(lines[0], `"conv":"#ops","seq":102,`) ||
		!strings.Contains(lines[101], `"hits":101,"more":false`) {
		t.Errorf("found\n%s", found)
	}
	for typed, want := range map[string]string{
		"from:@ada in:#ops after:2020-01-01": `"hits":101,"more":false`, "deploy in:@ada": `"hits":1,`,
		"from:me": `"hits":0,`, "deploy before:2020": `"hits":0,`,
	} {
		if found, _ := p.as("bob", 0, "search --limit 0 --json "+typed); !strings.Contains(found, want) {
			t.Errorf("%s finds\n%s", typed, found)
		}
	}
	for _, c := range []struct {
		typed, want string
		code        int
	}{
		{"before:lunch", "is not a date", exit.Data}, {"from:@eve", "from: filter matches no", exit.Data},
		{"in:#none", "no such room #none", exit.NoSuch}, {"in:#ops --in ada", "not both", exit.Usage},
	} {
		if _, said := p.as("bob", c.code, "search "+c.typed); !strings.Contains(said, c.want) {
			t.Errorf("to %s parley says %q", c.typed, said)
		}
	}
}

// An archived room is read under its id, when another has its name.
func TestArchivedRoomKeepsItsMessages(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("ada", 0, "send #ops deploy")
	said, _ := p.as("ada", 0, "room archive ops")
	name := strings.TrimSuffix(said[strings.LastIndexByte(said, '#'):], ".\n")
	p.as("bob", 0, "room create ops")
	for _, verb := range []string{"read ", "history "} {
		if got, _ := p.as("bob", 0, verb+name); !strings.HasSuffix(got, "ada archived the room\n") {
			t.Errorf("parley %s printed %q", verb+name, got)
		}
	}
	if _, said := p.as("ada", exit.NoSuch, "edit "+name+" 2 late"); !strings.Contains(said, "archived") {
		t.Errorf("parley edit says %q", said)
	}
	found, said := p.as("bob", 0, "search deploy --in "+name)
	for found == "" && strings.Contains(said, "recent messages may be missing") {
		found, said = p.as("bob", 0, "search deploy --in "+name)
	}
	if !strings.HasSuffix(found, "R["+name+" ada] deploy\n") {
		t.Errorf("parley search printed %q", found)
	}
}

// refusedFeeds are servers that refuse the feed until the time is over.
type refusedFeeds struct {
	app.Link
	notes chan client.Note
}

func (c refusedFeeds) Events() <-chan client.Note { return c.notes }

func (c refusedFeeds) Watch(context.Context, client.WatchFrom) (app.Feed, error) {
	for range 3 {
		c.notes <- client.Note{Kind: client.FeedRefused,
			Cause: &client.LimitError{Server: "n1", Reason: "too many feeds"}}
	}
	return nil, context.DeadlineExceeded
}

// A refused feed is told at once, and again as the reason for the failure.
func TestRefusedFeedIsTold(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.wrap = func(c app.Link) app.Link { return refusedFeeds{c, make(chan client.Note)} }
	if _, said := p.as("bob", exit.NotApplied, "read"); strings.Count(said, "n1: too many feeds") != 2 {
		t.Errorf("parley read says %q", said)
	}
}

// laterServer turns each message that says "later" into what the client makes of an event of a later version.
type laterServer struct{ app.Link }

type laterFeed struct{ app.Feed }

func (l laterServer) Watch(ctx context.Context, from client.WatchFrom) (app.Feed, error) {
	if from.Level != chat.NewestLevel {
		return nil, fmt.Errorf("the reader says level %d", from.Level)
	}
	f, err := l.Link.Watch(ctx, from)
	return laterFeed{f}, err
}

func (f laterFeed) Next(ctx context.Context) (replica.Push, error) {
	p, err := f.Feed.Next(ctx)
	if p.Message != nil && p.Message.Body == "later" {
		p = replica.Push{Pos: p.Pos, Event: chat.Event{N: p.Event.N}}
	}
	return p, err
}

// An unknown event is not printed, and is received like any other, also as the last one.
func TestReadSkipsUnknownEvents(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "read")
	p.stdin = "later\nknown\nlater\n"
	p.as("ada", 0, "send bob --lines")
	if got, _ := p.as("bob", 0, "whoami --json"); !strings.Contains(got, `"queued":3`) {
		t.Fatalf("want three events to wait: %s", got)
	}
	p.wrap = func(c app.Link) app.Link { return laterServer{c} }
	if got, _ := p.as("bob", 0, "read"); got != "R[ada] known\n" {
		t.Errorf("read printed %q", got)
	}
	p.wrap = func(c app.Link) app.Link { return c }
	if got, _ := p.as("bob", 0, "whoami --json"); strings.Contains(got, "queued") {
		t.Errorf("events still wait: %s", got)
	}
}
