package main

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/core/session"
	"parley/realnet"
)

// slowReader stands for the servers and for whoever reads: there is room for a few messages, and for more whenever one was
// refused twice.
type slowReader struct {
	cluster
	room, more int
	refused    map[string]bool
	got        []string
}

func (r *slowReader) Start(q realnet.Request) {
	body := q.Command.(chat.Send).Body
	var o realnet.Outcome
	switch {
	case body == "lost":
		o.Err = &realnet.UnknownError{DSeq: 1}
	case body == "large":
		o.Reply.Class, o.Reply.Code = session.Rejected, "E_TOO_LARGE"
	case r.room == 0:
		o.Reply.Class, o.Reply.Code = session.Rejected, "E_QUEUE_FULL"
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

// Each line arrives once and in order, though the queue is full now and then; where that cannot be, the error says which
// lines were sent.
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
		"all":           {"a\n\nb\r\n", 9, 0, []string{"a", "b"}, 0, ""},
		"waits":         {strings.Join(many, "\n"), 7, 50, many, 0, ""},
		"nobody reads":  {"a\nb\nc", 2, 0, []string{"a", "b"}, exitNotApplied, "line 3: the queue of \"bob\" is full\nsent: lines 1 to 2, and nothing else"},
		"too large":     {"a\n\nb\nlarge", 9, 0, []string{"a", "b"}, exitData, "line 4: the message is larger than the cluster takes\nsent: lines 1 to 3, and nothing else"},
		"not known":     {"a\nlost", 9, 0, []string{"a"}, exitUnknown, "not known yet: line 2"},
		"not UTF-8":     {"a\nb\xff", 9, 0, []string{"a"}, exitData, "line 2: the message is not UTF-8: byte 0xff (character 2)\nsent: line 1, and nothing else"},
		"nothing there": {"", 9, 0, nil, 0, ""},
	} {
		try := func(t *testing.T) {
			servers := &slowReader{room: c.room, more: c.more, refused: map[string]bool{}}
			a := &app{stdin: strings.NewReader(c.in), stdout: io.Discard, stderr: &bytes.Buffer{}, getenv: func(string) string { return "" }}
			p := &profile{places: places{state: t.TempDir()}, name: "."}
			s := &seat{app: a, profile: p, link: servers, patience: 50 * time.Millisecond}
			err := sendLines(t.Context(), s, sending{to: "bob"})
			exit := report(io.Discard, err)
			if exit != c.exit || err != nil && !strings.Contains(err.Error(), c.why) {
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
	a := &app{stdin: strings.NewReader("late"), stdout: io.Discard, stderr: io.Discard, getenv: func(string) string { return "" }}
	s := &seat{app: a, profile: &profile{places: places{state: t.TempDir()}, name: "."}, link: servers, patience: time.Nanosecond}
	if err := sendLines(t.Context(), s, sending{to: "bob"}); err != nil {
		t.Error(err)
	}
}
