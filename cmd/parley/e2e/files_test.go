package e2e

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/geotagtest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
)

// withFolder plays steps in which $D is a folder with the files a.txt and b.txt, and the empty folder out.
type withFolder struct {
	*inProcess
	folder string
}

func newWithFolder(t *testing.T) withFolder {
	p := withFolder{newInProcess(t), t.TempDir()}
	p.write("a.txt", "first\n")
	p.write("b.txt", "second\n")
	ok(t, os.Mkdir(p.path("out"), 0o700))
	return p
}

func (p withFolder) path(name string) string { return filepath.Join(p.folder, name) }

func (p withFolder) write(name, text string) {
	ok(p.T, os.WriteFile(p.path(name), []byte(text), 0o600))
}

func (p withFolder) play(steps []step) {
	p.Helper()
	for i := range steps {
		steps[i].line = strings.ReplaceAll(steps[i].line, "$D", p.folder)
	}
	p.inProcess.play(steps)
}

func (p withFolder) operate(cmd chat.Command) {
	_, err := operator.Operate(p.Context(), p.servers.nodes[0].home, cmd)
	ok(p.T, err)
}

// saved demands what the folder out has: each name, and then its text.
func (p withFolder) saved(want ...string) {
	p.Helper()
	entries, err := os.ReadDir(p.path("out"))
	ok(p.T, err)
	var got []string
	for _, e := range entries {
		text, _ := os.ReadFile(p.path("out/" + e.Name()))
		got = append(got, e.Name(), string(text))
	}
	if !slices.Equal(got, want) {
		p.Errorf("the folder has %q, want %q", got, want)
	}
}

// stores demands how many files the cluster has, counting uploads that no message names.
func (p withFolder) stores(files int64) {
	p.Helper()
	keys, err := realnet.ReadKeys(p.servers.nodes[0].home)
	ok(p.T, err)
	status, err := keys.AskStatus(p.Context(), p.servers.nodes[0].listen)
	if got := status.GetFiles().GetAll().GetFiles(); err != nil || got != files {
		p.Errorf("the cluster has %d files, want %d; error %v", got, files, err)
	}
}

// Files are sent, listed and saved. A download replaces nothing, an edit keeps the files, and taking the message back
// removes them.
func TestSendAndDownloadFiles(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.stdin = "\xff\x00\r\n"
	p.play([]step{
		{"ada", 0, "send #ops look --file $D/a.txt --file $D/b.txt",
			`\AS\[#ops\] look\n    \[file: a.txt\]\n    \[file: b.txt\]\n\z`},
		{"ada", 0, "send #ops --thread 2 --file - --name ../.profile --json",
			`"seq":3,.*"thread":2,"files":\[{"id":\d+,"name":".profile","size":4,`},
		{"bob", 0, "files #ops", `\A   3 .* ada +4 B +\.profile\n   2 .* 6 B +a\.txt\n   2 .* 7 B +b\.txt\n\z`},
		{"bob", 0, "download #ops 2 -o $D/out", `out/a\.txt\n.*out/b\.txt\n\z`},
		{"bob", 0, "download #ops 2 a.txt -o $D/out --json",
			`\A{"v":1,"t":"file","conv":"#ops","seq":2,"from":"ada",.*"path":".*/a \(1\)\.txt"}\n\z`},
		{"bob", 0, "download #ops last -o $D/out", `out/_\.profile$`},
		{"bob", exit.NameTaken, "download #ops 2 2 -o $D/out/a.txt", "already exists"},
		{"bob", exit.Usage, "download #ops 2 -o -", `1 is "a.txt", 2 is "b.txt"`},
		{"ada", 0, "edit #ops 2 see", `is now: see\n    \[file: a.txt\]\n    \[file: b.txt\]\n\z`},
		{"bob", 0, "download #ops 2 2 -o -", `\Asecond\n\z`},
		{"ada", 0, "unsend #ops 2", ""},
		{"bob", exit.NoSuch, "download #ops 2", "message 2 was deleted"},
	})
	p.saved("_.profile", p.stdin, "a (1).txt", "first\n", "a.txt", "first\n", "b.txt", "second\n")
}

// Bad input gets its own words and exit code, and leaves nothing here or in the cluster.
func TestBadFiles(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.write("empty", "")
	p.write("large", strings.Repeat("x", 2049))
	p.write("half", strings.Repeat("x", 2045))
	p.write("page.png", "<html><script>alert(1)</script>")
	p.operate(chat.Set{Name: "max-file", Value: "2KiB"})
	p.operate(chat.Set{Name: "file-quota", Value: "2KiB"})
	p.stdin = strings.Repeat("x", 3000)
	p.play([]step{
		{"ada", exit.Data, "send bob --file $D/a.txt --file $D/empty", `"empty" is empty`},
		{"ada", exit.Data, "send bob --file $D/large",
			`"large" is too large: the limit is 2 KiB \(max-file\)`},
		{"ada", exit.Data, "send bob --file - --name n --json", `"code":"E_TOO_LARGE"`},
		{"ada", exit.Refused, "send bob --file $D/a.txt --file $D/half",
			`"half" would exceed your storage quota of 2KiB`},
		{"ada", exit.NoInput, "send bob --file $D/out", "it is a folder"},
		{"ada", exit.NoInput, "send bob --file $D/none", "no such file or directory"},
		{"ada", exit.NoSuch, "send nobody --file $D/a.txt", `no such user "nobody"`},
		{"ada", exit.Data, "send bob --reply 9 --file $D/a.txt", "replying to does not exist"},
		{"ada", exit.Usage, "send bob --file -", "requires --name"},
		{"ada", exit.Usage, "send bob - --file - --name n", "cannot provide both"},
		{"ada", exit.Usage, "send bob --lines --file $D/a.txt", "cannot be combined"},
		{"ada", exit.Usage, "send bob" + strings.Repeat(" --file $D/a.txt", 11), "the limit is 10"},
		{"ada", exit.Data, "me --photo $D/page.png", `cannot use "page.png" as a photo`},
		{"ada", exit.NoSuch, "download bob last", "there are no files in @bob"},
		{"ada", exit.NoSuch, "download #ops 1", "message 1 has no attachments"},
	})
	p.stores(0)
	p.stdin = "@bob\n\\upload " + p.path("a.txt") + "\n"
	p.play([]step{
		{"ada", exit.Usage, "", `\\upload works only at a terminal`},
		{"ada", 0, "send #ops --file $D/a.txt --name \"x\u202e\x1b[2J@channel`.txt", ""},
		{"bob", 0, "read --json", `!"mention"|202e|001b`},
		{"bob", exit.NoSuch, "download #ops 2 b.txt", `message 2 has no attachment "b.txt"`},
		{"bob", exit.IO, "download #ops 2 -o $D/none/x", "no such file or directory"},
		{"bob", 0, "download #ops 2 -o $D/out", ""},
	})
	p.saved("_x[2J@channel`.txt", "first\n")
}

// uploads is a link that counts uploads, and can end a run behind one as a crash would.
type uploads struct {
	app.Link
	files *[]chat.File
	crash bool
}

func (u uploads) Upload(ctx context.Context, up client.Upload) (chat.File, error) {
	f, err := u.Link.Upload(ctx, up)
	*u.files = append(*u.files, f)
	if u.crash {
		return chat.File{}, errors.New("crashed")
	}
	return f, err
}

// Under a key, a run after a crash gets the same file, a repeated run uploads nothing, and other bytes are refused.
func TestFilesUnderKey(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	var files []chat.File
	p.wrap = func(c app.Link) app.Link { return uploads{c, &files, len(files) == 0} }
	p.stdin = "first\n"
	p.play([]step{
		{"ada", exit.No, "send bob --id k --file $D/a.txt", "crashed"},
		{"ada", 0, "send bob --id k --file $D/a.txt --json", `"seq":1,`},
		{"ada", 0, "send bob --id k --file - --name a.txt --json", `"seq":1,.*"name":"a.txt"`},
		{"ada", exit.Data, "send bob --id k --file $D/b.txt --name a.txt", "already used for a different message"},
		{"ada", exit.Data, "send bob --id k --file $D/a.txt more", "already used for a different message"},
		{"ada", 0, "send bob --id text hello --json", `"seq":2,`},
		{"ada", exit.Data, "send bob --id text hello --file $D/a.txt", "already used for a different message"},
	})
	if len(files) != 2 || files[0] != files[1] {
		t.Errorf("the uploads gave %+v", files)
	}
}

// Runs with the same key at the same time send one message, and store one file.
func TestFilesUnderKeyAtOnce(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	results := make(chan string)
	for range 4 {
		cmd := parley(t, filepath.Join(p.dir, "ada"), p.servers.addresses(), "send", "bob", "--id", "k", "--file",
			p.path("a.txt"), "--json", "--timeout", "5m")
		go func() { out, _ := cmd.CombinedOutput(); results <- string(out) }()
	}
	for range 4 {
		if out := <-results; !strings.Contains(out, `"seq":1,`) {
			t.Errorf("a run printed %s", out)
		}
	}
	p.stores(1)
}

// A lost file is shown as lost, and the other files of its message are saved.
func TestLostFile(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.play([]step{{"ada", 0, "send bob --file $D/a.txt --file $D/b.txt", ""}})
	copies, _ := filepath.Glob(filepath.Join(p.servers.nodes[0].home, "files", "*",
		fmt.Sprintf("*-%x", sha256.Sum256([]byte("first\n")))))
	if len(copies) != 1 {
		t.Fatalf("the copies of a.txt are %q", copies)
	}
	p.servers.stop()
	ok(t, errors.Join(os.Remove(copies[0]), p.servers.start()))
	p.play([]step{
		{"bob", exit.NoSuch, "download ada 1 -o $D/out", `b\.txt\nparley: "a.txt" is missing`},
		{"bob", 0, "files ada", `lost +a\.txt\n.*7 B +b\.txt`},
		{"bob", 0, "history ada --json", `"name":"a.txt",[^}]*"lost":true`},
	})
	p.saved("b.txt", "second\n")
}

// A photo is set without its metadata, and removed.
func TestPhoto(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.write("me.gif",
		"GIF89a\x01\x00\x01\x00\x80\x00\x00\x00\x00\x00\xff\xff\xff,\x00\x00\x00\x00\x01\x00\x01\x00\x00\x02\x02D\x01\x00!\xfe\x07my home\x00;")
	p.play([]step{{"ada", 0, "me --photo $D/me.gif --title Ops", `^title: +Ops\n.*\nphoto: +yes$`}})
	copies, _ := filepath.Glob(filepath.Join(p.servers.nodes[0].home, "files", "??", "*"))
	if len(copies) != 1 {
		t.Fatalf("the server has %q", copies)
	}
	if stored, err := os.ReadFile(copies[0]); err != nil || bytes.Contains(stored, []byte("my home")) {
		t.Errorf("the photo is %q; error %v", stored, err)
	}
	p.play([]step{
		{"bob", 0, "people ada --json", `"photo":"\d+-[0-9a-f]{64}"`},
		{"ada", 0, "me --photo= --json", `!photo`},
	})
	p.stores(0)
}

// killer is a link that ends servers in the middle of a transfer.
type killer struct {
	app.Link
	kill func(at int64)
}

func (k killer) Upload(ctx context.Context, u client.Upload) (chat.File, error) {
	u.Progress = k.kill
	return k.Link.Upload(ctx, u)
}

func (k killer) Download(ctx context.Context, d client.Download) (chat.File, error) {
	d.Progress = k.kill
	return k.Link.Download(ctx, d)
}

// Standard input arrives whole and once, though the servers end in the middle of its upload, and of its download.
func TestFileSurvivesItsServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	p := &inProcess{T: t, dir: t.TempDir(), wrap: func(c app.Link) app.Link { return c }}
	var err error
	p.servers, err = startServers(t, p.dir, 3, true, nil)
	ok(t, err)
	t.Cleanup(p.servers.stop)
	p.as("ada", 0, "signup ada")
	content := make([]byte, 8<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(content)
	p.stdin = string(content)
	kills := 0
	p.wrap = func(c app.Link) app.Link {
		before := kills
		return killer{c, func(at int64) {
			if at >= 2<<20 && kills == before {
				kills++
				p.servers.stop() // whichever of them has the transfer
				ok(t, p.servers.start())
			}
		}}
	}
	p.play([]step{{"ada", 0, "send ada --file - --name big --json", `"seq":1,`}})
	if got, _ := p.as("ada", 0, "download ada last -o -"); !bytes.Equal([]byte(got), content) || kills != 2 {
		t.Errorf("%d bytes came back, after %d kills", len(got), kills)
	}
}

// A file that is written to during its upload is not sent, and the other files of its message do not stay.
func TestFileChangesDuringUpload(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	long := time.Unix(1e9, 0)
	for _, c := range []struct {
		flags, text string
		modified    time.Time
	}{{"", "second\nand more\n", long}, {"", "SECOND\n", long.Add(time.Second)}, {"--id k", "SECOND\n", long}} {
		rewrite := func(text string, at time.Time) {
			p.write("b.txt", text)
			ok(t, os.Chtimes(p.path("b.txt"), at, at))
		}
		rewrite("second\n", long)
		p.wrap = func(link app.Link) app.Link { return killer{link, func(int64) { rewrite(c.text, c.modified) }} }
		p.play([]step{{"ada", exit.NoInput, "send bob --file $D/a.txt --file $D/b.txt " + c.flags,
			`"b.txt" changed while it was being read`}})
		p.stores(0)
	}
}

// noHistory is a link that gets no answer about messages.
type noHistory struct{ app.Link }

func (l noHistory) Ask(ctx context.Context, q replica.Query, stale bool) (replica.Reply, error) {
	if _, is := q.(replica.History); is {
		return replica.Reply{}, errors.New("the answer is damaged")
	}
	return l.Link.Ask(ctx, q, stale)
}

// An edit that cannot learn the files of its message changes nothing.
func TestEditNeedsItsFiles(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.play([]step{{"ada", 0, "send bob --file $D/a.txt", ""}})
	p.wrap = func(link app.Link) app.Link { return noHistory{link} }
	p.play([]step{{"ada", exit.No, "edit bob 1 new", "the answer is damaged"}})
}

// A photo loses its location unless --keep-location is passed: also from standard input, in a repeated run and later.
func TestSendPhotoWithLocation(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.stdin = string(geotagtest.JPEG())
	p.write("p.jpg", p.stdin)
	p.play([]step{
		{"ada", 0, "send #ops --file $D/p.jpg --id k", `removed the location .* "p.jpg"; --keep-location`},
		{"ada", 0, "send #ops --file - --name p.jpg --id k", "removed the location"},
		{"bob", 0, "download #ops last -o -", "!" + geotagtest.Place},
		{"ada", 0, "send #ops --file $D/p.jpg --keep-location", "!location"},
		{"bob", 0, "download #ops last -o -", geotagtest.Place},
		{"ada", 0, "send #ops --file $D/a.txt", "!location"},
		{"ada", 0, "send #ops --file $D/p.jpg --at 2h", "removed the location"},
		{"ada", exit.Usage, "send #ops --keep-location hi", "requires --file"},
	})
	scheduled, _ := p.as("ada", 0, "later")
	edit := "later edit " + strings.Fields(scheduled)[0] + " --file $D/p.jpg"
	p.play([]step{{"ada", 0, edit, "removed the location"}, {"ada", 0, edit + " --keep-location", "!location"}})
}
