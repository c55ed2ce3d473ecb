package e2e

import (
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parley/internal/verbs"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/profile"
	"parley/internal/testing/tier"
)

// Every way to show what has waited in the inbox has the texts that may be shown now, though a long queue
// brought no edit.
func TestInboxShowsPresentTexts(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("eve", 0, "signup eve")
	for _, step := range [][2]string{
		{"ada", "send #ops secret"}, {"ada", "send #ops --reply 2 reply"}, {"ada", "send #ops typo"},
		{"ada", "send bob private"},
		{"eve", "send bob polite"}, {"eve", "send bob regret"}, {"bob", "read --peek"}, {"bob", "block eve"},
	} {
		p.as(step[0], 0, step[1])
	}
	p.stdin = strings.Repeat("noise\n", chat.RoomQueue)
	p.as("ada", 0, "send #general --lines")
	p.stdin = ""
	for _, step := range [][2]string{
		{"ada", "unsend #ops 2"}, {"ada", "edit #ops 4 right"}, {"ada", "unsend bob 1"}, {"eve", "edit bob 1 rude"},
		{"eve", "unsend bob 2"},
	} {
		p.as(step[0], 0, step[1])
	}
	const replaced = "R[eve] " + chat.ReplacedBody + "\n"
	want := "R[#ops ada] (deleted)\nR[#ops ada] (re ada, deleted) reply\nR[#ops ada] right (edited)\nR[ada] (deleted)\n" +
		replaced + "R[eve] (deleted)\n"
	if got, _ := p.as("bob", 0, "read --peek"); !strings.Contains(got, want) {
		t.Errorf("read printed\n%.400s\nwant\n%s", got, want)
	}
	if got, _ := p.as("bob", 0, "read eve --limit 1 --peek"); got != replaced {
		t.Errorf("read eve printed %q", got)
	}
	if got := p.watchUntil(
		"bob", "R[eve] (deleted)\n", "watch eve --text",
	); got != replaced+"R[eve] (deleted)\n" {
		t.Errorf("watch printed %q", got)
	}
	want, _, _ = strings.Cut(want, "R[eve]")
	if got, _ := p.as("bob", 0, ""); !strings.Contains(got, want) {
		t.Errorf("line mode printed\n%.400s\nwant\n%s", got, want)
	}
}

// A blocked account gets no new text into the feed by an edit, and its mentions are plain messages.
func TestBlockHoldsForEditsAndMentions(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("bob", 0, "read")
	for _, step := range [][2]string{
		{"ada", "send bob first"}, {"ada", "edit bob 1 second"}, {"bob", "block ada"}, {"ada", "edit bob 1 rude"},
		{"ada", "send #ops @bob"},
	} {
		p.as(step[0], 0, step[1])
	}
	if got, _ := p.as("bob", 0, "read --peek"); got != "R[ada] "+chat.ReplacedBody+"\nR[#ops ada] @bob\n" {
		t.Errorf("read printed %q", got)
	}
	if got, _ := p.as("bob", 0, "read --json"); strings.Contains(got, "mention") || strings.Contains(got, "rude") {
		t.Errorf("read printed %s", got)
	}
}

// After a restore, parley audit must not send a text again that its author has changed or taken back on another device.
func TestReceiptsFollowEditsOfOtherDevices(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.as("ada", 0, "send #ops secret")
	p.as("ada", 0, "send bob wrong")
	dirs, err := profile.FindDirs(func(key string) string {
		return map[string]string{"PARLEY_HOME": filepath.Join(p.dir, "ada")}[key]
	})
	ok(t, err)
	ada, err := profile.Open(dirs, "default")
	ok(t, err)
	before, err := os.ReadFile(ada.Path("receipts"))
	ok(t, err)
	p.as("ada", 0, "unsend #ops last")
	p.as("ada", 0, "edit bob last right")
	ok(t, os.WriteFile(ada.Path("receipts"), before, 0o600)) // as if another device had done that
	p.as("ada", 0, "read")
	if list, _, err := ada.Receipts(ada.Device.UID); err != nil || len(list) != 1 || list[0].Body != "right" {
		t.Errorf("receipts %+v, error %v", list, err)
	}
}

// watchUntil runs a command until its output ends with last, and gives that output.
func (p *inProcess) watchUntil(name, last, line string) string {
	ctx, cancel := context.WithCancel(p.Context())
	defer cancel()
	out := &untilWriter{last: last, done: cancel}
	env := map[string]string{"PARLEY_HOME": filepath.Join(p.dir, name),
		"PARLEY_SERVER": joinServers(p.servers.addresses())}
	verbs.Run(ctx, &app.App{Stdin: strings.NewReader(""), Stdout: out, Stderr: io.Discard,
		Getenv: func(key string) string { return env[key] },
		Dial:   app.Dial}, strings.Fields(line+" --timeout 5m"))
	return out.text
}

type untilWriter struct {
	text, last string
	done       func()
}

func (w *untilWriter) Write(b []byte) (int, error) {
	if w.text += string(b); strings.HasSuffix(w.text, w.last) {
		w.done()
	}
	return len(b), nil
}
