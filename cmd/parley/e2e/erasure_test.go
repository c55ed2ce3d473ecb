package e2e

import (
	"bytes"
	"context"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// does runs a line that begins with a profile, and demands an exit code and parts of the output.
func (p *inProcess) does(line string, exit int, want ...string) string {
	p.Helper()
	name, line, _ := strings.Cut(line, " ")
	stdout, stderr := p.as(name, exit, line)
	for _, part := range want {
		if !strings.Contains(stdout+stderr, part) {
			p.Fatalf("%s: parley %s: want %q in\n%s%s", name, line, part, stdout, stderr)
		}
	}
	return stdout + stderr
}

// types gives lines to line mode in a pipe, and demands the same.
func (p *inProcess) types(name, lines string, exit int, want ...string) string {
	p.Helper()
	p.stdin = lines
	defer func() { p.stdin = "" }()
	return p.does(name+" ", exit, want...)
}

// until repeats a line until its output has a part.
func (p *inProcess) until(line, want string) {
	p.Helper()
	realnettest.Until(p.T, want+" from "+line, func() bool { return strings.Contains(p.does(line, 0), want) })
}

func (p *inProcess) operate(cmd chat.Command) {
	p.Helper()
	_, err := operator.Operate(p.Context(), p.servers.nodes[0].home, cmd)
	ok(p.T, err)
}

// holds demands that exactly these of somebody's files have a text, searching all their bytes.
func (p *inProcess) holds(name, text string, want ...string) {
	p.Helper()
	var found []string
	ok(p.T, filepath.WalkDir(filepath.Join(p.dir, name), func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		data, err := os.ReadFile(path)
		if bytes.Contains(data, []byte(text)) {
			found = append(found, d.Name())
		}
		return err
	}))
	if !slices.Equal(found, want) {
		p.Errorf("the files of %s with %q are %q, want %q", name, text, found, want)
	}
}

// The bytes of a text leave the files of its author and of its reader, however it is erased. Other texts stay.
func TestErasedTextsLeaveTheProfile(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operate(chat.SetRole{Name: "ada", Admin: true})
	p.types("bob", "@ada edited-mark\nunsent-mark\naccount-mark\n#ops removed-mark\nroom-mark\n", 0)
	p.does("ada send bob --reply 3 kept-mark", 0)
	p.does("ada send #ops --reply 3 answer", 0)
	typed := "@ada edited-mark\nunsent-mark\naccount-mark\n#ops removed-mark\nroom-mark\n\\rooms\n"
	ok(t, os.WriteFile(filepath.Join(p.dir, "bob", "history"), []byte(typed), 0o600))
	ok(t, os.WriteFile(filepath.Join(p.dir, "bob", "default", "receipts.1.new"),
		[]byte("left by a crash: edited-mark"), 0o600))
	p.does("ada read --peek", 0)
	for _, text := range []string{"unsent-mark", "account-mark", "removed-mark", "room-mark"} {
		p.holds("ada", text, "inbox")
		p.holds("bob", text, "receipts", "history")
	}

	p.does("bob edit ada 1 present", 0)
	p.does("bob unsend ada 2", 0)
	p.does("ada remove #ops 2", 0, "Removed message 2 in #ops.")
	p.holds("ada", "removed-mark")
	p.does("ada read --peek", 0, "present (edited)", "(deleted)", "(removed by ada)")
	p.does("bob read", 0, "ada removed message 2 of bob")
	for _, text := range []string{"edited-mark", "unsent-mark", "removed-mark"} {
		p.holds("ada", text)
		p.holds("bob", text)
	}

	p.does("ada room delete ops --confirm ops", 0)
	p.holds("ada", "room-mark")
	p.does("bob whoami", 0)
	p.holds("bob", "room-mark")
	p.holds("bob", "account-mark", "receipts", "history")
	p.does("bob audit", 0, "All 2 messages")

	p.does("bob delete-account --erase --confirm bob", 0, "erased")
	p.holds("bob", "account-mark")
	p.holds("bob", `\rooms`, "history")
	p.does("ada whoami", 0)
	p.holds("ada", "account-mark")
	p.holds("ada", "kept-mark", "inbox", "receipts")
	p.does("ada read", 0, "R[bob] (erased)", "#ops was deleted")
}

// Bad input and a missing or wrong confirmation change nothing, and say why.
func TestErasingNeedsConfirmation(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operate(chat.SetRole{Name: "ada", Admin: true})
	p.does("bob send #ops hello", 0)
	before := p.does("ada actions --json", 0, `"operator":true`)
	for _, c := range []struct {
		line string
		exit int
		want string
	}{
		{"ada retention 0", exit.Data, "or off"},
		{"ada retention -1", exit.Data, "1 to 36500 days"},
		{"ada retention ops 6m", exit.Data, "is not a valid retention"},
		{"ada retention cluster", exit.Data, "is not a valid retention"},
		{"ada retention nowhere 7 --yes", exit.NoSuch, "no such room #nowhere"},
		{"ada retention nowhere", exit.NoSuch, "no such room #nowhere"},
		{"ada retention 7", exit.Usage, "add --yes"},
		{"ada retention ops 7 --json", exit.Usage, `"t":"preview","conv":"#ops"`},
		{"bob retention 7 --yes --all-rooms", exit.Refused, "only administrators"},
		{"ada room delete ops", exit.Usage, "erases 2 messages"},
		{"ada room delete ops --confirm oops", exit.Data, "nothing was changed"},
		{"ada room delete nowhere --confirm nowhere", exit.NoSuch, "no such room"},
		{"ada room delete general --confirm general", exit.Refused, "cannot be deleted"},
		{"bob room delete ops --confirm ops", exit.Refused, "only administrators"},
		{"ada user erase bob", exit.Usage, "add --confirm bob"},
		{"ada user erase bob --confirm ada", exit.Data, "nothing was changed"},
		{"ada user erase bob --deleted --confirm bob", exit.NoSuch, "no such user"},
		{"ada user erase ada --confirm ada", exit.Refused, "delete-account --erase"},
		{"bob delete-account --erase --yes", exit.Usage, "add --confirm bob"},
		{"bob delete-account --confirm bob", exit.Usage, "requires --erase"},
		{"bob remove #ops 1", exit.Refused, "parley report '#ops' 1"},
		{"ada remove #ops last", exit.Usage, "add --yes"},
		{"ada remove #ops last --quiet", exit.Usage, "add --yes"},
		{"ada remove #ops 9", exit.Data, "no message 9"},
		{"bob report #ops 2", exit.Refused, "your own"},
		{"ada report #ops 2 " + strings.Repeat("x", chat.MaxReason+1), exit.Data, "500 bytes"},
		{"ada reports dismiss 3", exit.NoSuch, "does not exist or is already closed"},
		{"bob reports", exit.Refused, "only administrators"},
		{"bob actions", exit.Refused, "only administrators"},
	} {
		p.does(c.line, c.exit, c.want)
	}
	p.types("ada", "\\delete-room #ops\n\\erase bob\n\\retention 7\n\\delete --erase\n\\delete --erse\n",
		exit.Usage, "--confirm '#ops'", "--confirm bob", "--yes", "--confirm ada")
	p.types("ada", "\\remove-message #ops .\n", exit.Usage, "add --yes")
	if after := p.does("ada actions --json", 0); after != before {
		t.Errorf("the record was\n%sand is\n%s", before, after)
	}
	p.does("bob history #ops", 0, "hello")
	p.does("ada remove #ops last --yes", 0, "Removed message 2 in #ops.")
}

// An account that is meant by --deleted is confirmed with its id, so the same command erases no earlier
// one of that name.
func TestErasingADeletedAccountTwice(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	for range 2 {
		p.does("eve signup eve", 0)
		p.does("eve delete-account --yes", 0)
	}
	p.operate(chat.SetRole{Name: "ada", Admin: true})
	_, rest, _ := strings.Cut(p.does("ada user erase eve --deleted --confirm eve", exit.Data), "pass --confirm ")
	line := "ada user erase eve --deleted --confirm " + strings.Trim(strings.Fields(rest)[0], "'")
	p.does(line, 0, "Erased eve")
	p.does(line, exit.Data, "nothing was changed")
}

// A direct message is reported, shown to an administrator, and removed or left. All of it is in the
// record, without the text.
func TestReportsAndRecord(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operate(chat.SetRole{Name: "ada", Admin: true})
	p.does("eve signup eve", 0)
	p.types("eve", "@bob rude\nharmless\n", 0)
	p.does("bob report eve 1 it is rude", 0, "Reported message")
	p.types("bob", "@eve\n\\report .\n", 0, "Reported message 2 in @eve")
	p.does("ada reports --json", 0, `"by":"bob"`, `"reason":"it is rude"`, `"body":"harmless"`)
	list := strings.Split(p.does("ada reports", 0, "eve wrote in bob,eve"), "\n")
	p.does("ada reports remove "+strings.Fields(list[0])[1], 0, "Removed message")
	p.types("ada", "\\reports dismiss "+strings.Fields(list[2])[1]+"\n\\reports\n", 0, "Dismissed the reports", "There are no open reports.")
	p.does("bob history eve --json", 0, `"unsent":true,"removed_by":"ada"`, "harmless")
	p.does("bob download eve 1", exit.NoSuch, "was removed by ada")

	p.does("ada retention 90 --yes --all-rooms", 0, "after 90 days")
	p.does("ada retention ops off", 0, "Messages and files in #ops are kept forever.")
	p.does("bob retention", 0, "Messages and files are erased after 90 days.\nMessages and files in #ops are kept forever.\n")
	p.types("ada", "\\retention #ops cluster --yes\n", 0, "which is 90 days")
	p.does("bob room info ops", 0, "retention: 90 days")

	p.does("eve delete-account --yes", 0)
	p.types("ada", "\\erase eve --confirm eve\n", 0, "already deleted", "Erased eve.")
	p.types("bob", "\\delete --erase --confirm bob\n", 0, "its messages erased")
	p.holds("bob", "harmless")
	if record := p.does(
		"ada actions", 0, "removed message 1 of eve", "dismissed", "to 90 days", "erased the account eve",
	); strings.Contains(record, "rude") {
		t.Errorf("the record has a text:\n%s", record)
	}
	p.does("ada actions --limit 1", 0, "older entries")
}

// asCatchUp has a feed name the messages of direct conversations in one catch-up, from 1 to a number, as
// a full queue does.
type asCatchUp struct {
	app.Link
	to uint64
}

type catchUpFeed struct {
	app.Feed
	to uint64
}

func (l asCatchUp) Watch(ctx context.Context, from client.WatchFrom) (app.Feed, error) {
	f, err := l.Link.Watch(ctx, from)
	return catchUpFeed{f, l.to}, err
}

func (f catchUpFeed) Next(ctx context.Context) (replica.Push, error) {
	p, err := f.Feed.Next(ctx)
	if e := &p.Event; p.Room != "" || e.From != f.to {
		e.Kind = 0 // only its number is stored
	} else {
		e.Kind = chat.CatchUpEvent
		e.From = 1
		p.Message = nil
	}
	return p, err
}

// The messages of a catch-up may be erased before they are fetched: all of them, or the first ones.
func TestCatchUpOfErasedMessages(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.does("cat signup cat", 0)
	p.types("ada", "@bob one\ntwo\n@cat one\ntwo\n", 0)
	p.operate(chat.SetRetention{Cluster: true, Seconds: 1})
	p.until("ada history cat", "up to number 2")
	p.operate(chat.SetRetention{Cluster: true})
	p.types("ada", "@bob three\nfour\n@cat three\nfour\n", 0)
	const erased = "-- @ada: messages 1 to 2 are erased\n"
	for name, c := range map[string]struct {
		to   uint64
		want string
	}{"bob": {2, erased}, "cat": {3, erased + "R[ada] three\n"}} {
		p.wrap = func(link app.Link) app.Link { return asCatchUp{link, c.to} }
		if got := p.does(name+" read", 0); got != c.want {
			t.Errorf("a catch-up to message %d prints %q", c.to, got)
		}
	}
}

// tooLate refuses every change of a message, as a cluster does after a day.
type tooLate struct{ app.Link }

func (tooLate) Start(r client.Request) {
	r.Done(client.Outcome{Reply: replica.Reply{Class: session.Rejected, Code: string(chat.TooLate)}})
}

// Who is too late to change a message is told what else can be done.
func TestTooLateSaysWhatElse(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.wrap = func(link app.Link) app.Link { return tooLate{link} }
	p.does("bob unsend #ops 2", exit.Refused, "parley remove '#ops' 2", "take-back")
	p.does("bob unsend ada 1", exit.Refused, "to report it")
	p.does("bob edit ada 1 new", exit.Refused, "lift this limit with the edit setting")
	p.operate(chat.Set{Name: "take-back", Value: "always"})
	p.does("bob edit ada 1 new", exit.Refused, "parley unsend ada 1")
}

// Conversations that begin above number 1 can be read in every way. parley audit finds no fault in them, but still
// finds a loss.
func TestConversationsBeginLater(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.does("cat signup cat", 0)
	p.types("ada", "@bob old-mark\nold-mark\n#ops old-mark\n\\thread 2 old-mark\n@cat old-mark\n", 0)
	p.does("cat read --peek", 0)
	p.holds("cat", "old-mark", "inbox")
	p.operate(chat.SetRetention{Cluster: true, Seconds: 1})
	p.until("cat history ada", "erased")
	p.operate(chat.SetRetention{Cluster: true})
	p.holds("cat", "old-mark")
	p.does("ada send bob new", 0)
	p.does("ada send #ops new", 0)
	p.holds("ada", "old-mark")

	p.does("bob unread", 0, "@ada  1 unread")
	p.does("bob read --peek", 0, "-- @ada: messages 1 to 2 are erased\n", "R[ada] new\n", "R[#ops ada] new\n")
	p.does("bob read --peek --json", 0, `"state":"erased"`)
	p.does("bob unread --show", 0, "R[ada] new")
	p.does("bob history ada", 0, "up to number 2 are erased", "R[ada] new")
	p.does("bob read ada --since 0", 0, "up to number 2 are erased", "R[ada] new")
	p.does("bob history #ops --thread 2", exit.Data, "up to number 3 are erased")
	p.does("bob download ada 1", exit.Data, "are erased")
	if got := p.watchUntil("bob", "R[ada] new\n", "watch ada --text"); strings.Contains(got, "old-mark") {
		t.Errorf("watch printed %q", got)
	}
	p.does("ada audit", 0, "All 2 messages")

	restore := backUp(t, p.servers)
	p.does("ada send bob lost", 0)
	p.servers.stop()
	restore()
	p.does("bob send ada other", 0) // it gets the lost one's number, and expires
	p.operate(chat.SetRetention{Cluster: true, Seconds: 1})
	p.until("bob history ada", "up to number 4")
	p.does("ada audit", exit.No, "1 missing", "to bob: lost")
}

// The reporter learns that no administrator sees a report about the only one. It doesn't block her commands, and keeps
// its text after she has deleted the room.
func TestReportAboutTheOnlyAdministrator(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operate(chat.SetRole{Name: "ada", Admin: true})
	p.does("ada room create secret", 0)
	p.does("ada send #secret threat", 0)
	p.does("bob report #secret last", 0, "No administrator can see this report")
	p.does("ada retention 36500 --yes --all-rooms", 0)
	p.does("ada room delete secret --confirm secret", 0)
	p.does("ada reports", 0, "There are no open reports.")
	p.operate(chat.SetRole{Name: "bob", Admin: true})
	list := p.does("bob reports", 0, "ada wrote in #secret (message", "The reported text was: threat")
	p.does("bob reports dismiss "+strings.Fields(list)[1], 0, "Dismissed")
}
