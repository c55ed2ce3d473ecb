package client

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"

	"parley/core/session"
)

func wantText(t *testing.T, path, text string, want bool) {
	t.Helper()
	if data, err := os.ReadFile(path); err != nil || bytes.Contains(data, []byte(text)) != want {
		t.Fatalf("%s has %q: %t, want %t; %v", filepath.Base(path), text, !want, want, err)
	}
}

// At Close the file loses the commands that are answered, withdrawn or voided. It keeps the open ones, and the answers.
func TestOutboxForgetsSettledTextsAtClose(t *testing.T) {
	for name, settle := range map[string]func() (*session.Save, map[uint64][]byte){
		"answered": func() (*session.Save, map[uint64][]byte) { return step(3, []uint64{2}) },
		"withdrawn": func() (*session.Save, map[uint64][]byte) {
			return &session.Save{Settle: []uint64{2}, Next: 2}, nil
		},
		"voided": func() (*session.Save, map[uint64][]byte) {
			return &session.Save{Add: []session.Line{{DSeq: 2, Void: true, Command: []byte("void")}}, Next: 3}, nil
		},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			s := openOutbox(t, dir)
			load(t, s)
			save(t, s, 3, nil, 1, 2)
			if err := s.Save(settle()); err != nil {
				t.Fatal(err)
			}
			want := s.box.recovered()
			wantText(t, s.path, "command 2", true)
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			wantText(t, s.path, "command 2", false)
			wantText(t, s.path, "answer 2", name == "answered")
			same(t, "next life", load(t, openOutbox(t, dir)), want)
		})
	}
}

// A client that stays open forgets after a minute, also what a killed process has settled. It waits while
// they share a line.
func TestOutboxForgetsSettledTextsInTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		aMinute := func() {
			synctest.Sleep(compactionDelay) // of the test's own clock
		}
		dir := t.TempDir()
		killed := openOutbox(t, dir)
		killed.closed = true // so it sets no timer
		load(t, killed)
		save(t, killed, 3, nil, 1, 2)
		save(t, killed, 3, []uint64{1})
		s := openOutbox(t, dir)
		load(t, s)
		aMinute()
		wantText(t, s.path, "command 1", true)
		save(t, killed, 3, []uint64{2})
		aMinute()
		wantText(t, s.path, "command", false)
		if answer, _, err := s.Answer(2); string(answer) != "answer 2" {
			t.Errorf("answer %q, %v", answer, err)
		}
	})
}

// A process that had no line when another wrote the file anew can still withdraw its next one.
func TestWithdrawAfterAnotherProcessHasForgotten(t *testing.T) {
	dir := t.TempDir()
	s := openOutbox(t, dir)
	load(t, s)
	save(t, s, 2, nil, 1)
	save(t, s, 2, []uint64{1})
	if err := openOutbox(t, dir).Close(); err != nil {
		t.Fatal(err)
	}
	wantText(t, s.path, "command 1", false)
	save(t, s, 3, nil, 2)
	if err := s.Save(&session.Save{Settle: []uint64{2}, Next: 2}, nil); err != nil {
		t.Error(err)
	}
}

// A retired outbox keeps its keys and no text. Closing it afterwards does not bring the file back.
func TestRetireOutbox(t *testing.T) {
	s := openOutbox(t, t.TempDir())
	keys := filepath.Join(t.TempDir(), "keys")
	load(t, s)
	s.assignKey(1, "answered")
	s.assignKey(2, "open")
	save(t, s, 3, nil, 1, 2)
	save(t, s, 3, []uint64{1})
	if err := errors.Join(RetireOutbox(s.path, keys), s.Close()); err != nil {
		t.Fatal(err)
	}
	if _, err := os.Stat(s.path); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the outbox is still there: %v", err)
	}
	wantText(t, keys, "command", false)
	next := openOutbox(t, t.TempDir())
	if err := next.InheritKeys(keys); err != nil {
		t.Fatal(err)
	}
	if a, b := next.box.keys["answered"].answer, next.box.keys["open"].answer; string(a) != "answer 1" ||
		!bytes.Equal(b, doubt) {
		t.Errorf("the keys have the answers %q and %q", a, b)
	}
}
