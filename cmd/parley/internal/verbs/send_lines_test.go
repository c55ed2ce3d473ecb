package verbs

import (
	"bytes"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/profile"
	"parley/realnet/client"
)

// slowReader stands for the servers and for whoever reads: there is room for a few messages, and for more whenever one
// was refused twice.
type slowReader struct {
	app.Link
	room, more int
	refused    map[string]bool
	got        []string
}

func (r *slowReader) Start(q client.Request) {
	body := q.Command.(chat.Send).Body
	var o client.Outcome
	switch {
	case body == "lost":
		o.Err = &client.UnknownError{DSeq: 1}
	case body == "large":
		o.Reply.Class = session.Rejected
		o.Reply.Code = "E_TOO_LARGE"
	case r.room == 0:
		o.Reply.Class = session.Rejected
		o.Reply.Code = "E_QUEUE_FULL"
		if r.refused[body] {
			r.room += r.more
		}
		r.refused[body] = !r.refused[body]
	default:
		r.room--
		r.got = append(r.got, body)
	}
	q.Done(o)
}

// Each line arrives once and in order, though the queue is full now and then; where that cannot be, the error says
// which lines were sent.
func TestSendLinesStops(t *testing.T) {
	many := make([]string, 100)
	for i := range many {
		many[i] = fmt.Sprint(i + 1)
	}
	for name, c := range map[string]struct {
		in         string
		room, more int
		got        []string
		exit       int
		why        string
	}{
		"all":   {"a\n\nb\r\n", 9, 0, []string{"a", "b"}, 0, ""},
		"waits": {strings.Join(many, "\n"), 7, 50, many, 0, ""},
		"nobody reads": {"a\nb\nc", 2, 0, []string{"a", "b"}, exit.NotApplied,
			"line 3: \"bob\" has too many undelivered messages\nsent: lines 1 to 2, and nothing else"},
		"too large": {"a\n\nb\nlarge", 9, 0, []string{"a", "b"}, exit.Data,
			"line 4: the message is too large\nsent: lines 1 to 3, and nothing else"},
		"not known": {"a\nlost", 9, 0, []string{"a"}, exit.Unknown, "not known yet: line 2"},
		"not UTF-8": {"a\nb\xff", 9, 0, []string{"a"}, exit.Data,
			"line 2: the message is not UTF-8: byte 0xff (character 2)\nsent: line 1, and nothing else"},
		"nothing there": {"", 9, 0, nil, 0, ""},
	} {
		try := func(t *testing.T) {
			servers := &slowReader{room: c.room, more: c.more, refused: map[string]bool{}}
			a := &app.App{Stdin: strings.NewReader(c.in), Stdout: io.Discard, Stderr: &bytes.Buffer{},
				Getenv: func(string) string { return "" }}
			s := &cluster.Session{App: a, Profile: newProfile(t), Link: servers, Timeout: 50 * time.Millisecond}
			err := sendLines(t.Context(), s, sending{to: "bob"})
			exit := problem.Report(io.Discard, err)
			if exit != c.exit || (err != nil && !strings.Contains(err.Error(), c.why)) {
				t.Errorf("exit %d: %v\nwant %d: %s", exit, err, c.exit, c.why)
			}
			if !slices.Equal(servers.got, c.got) {
				t.Errorf("sent %q, want %q", servers.got, c.got)
			}
		}
		t.Run(name, func(t *testing.T) { synctest.Test(t, try) })
	}
}

// However long the input was silent, a full queue is waited for when the next line comes.
func TestSendLinesWaitsAfterSilence(t *testing.T) {
	servers := &slowReader{more: 1, refused: map[string]bool{"late": true}}
	a := &app.App{Stdin: strings.NewReader("late"), Stdout: io.Discard, Stderr: io.Discard,
		Getenv: func(string) string { return "" }}
	s := &cluster.Session{App: a, Profile: newProfile(t), Link: servers, Timeout: time.Nanosecond}
	if err := sendLines(t.Context(), s, sending{to: "bob"}); err != nil {
		t.Error(err)
	}
}

func newProfile(t *testing.T) *profile.Profile {
	p, err := profile.Open(profile.Dirs{State: filepath.Join(t.TempDir(), "state")}, "default")
	if err != nil {
		t.Fatal(err)
	}
	return p
}
