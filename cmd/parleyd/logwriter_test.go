package main

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/internal/tier"
	"parley/realnet/realnettest"
)

func lost(lines int) []byte { return fmt.Appendf(nil, "%d missing\n", lines) }

// Whoever writes the log does not wait for its reader, who learns later how many lines there was no room for.
func TestSlowReaderOfTheLogLearnsWhatIsMissing(t *testing.T) {
	r, w := io.Pipe()
	log := newLogWriter(w, lost)
	fmt.Fprintln(log, "first")
	realnettest.Until(t, "the first line to wait for its reader", func() bool { return len(log.queue) == 0 })
	for i := range logLines + 7 {
		fmt.Fprintln(log, i)
	}
	read := make(chan string)
	go func() {
		text, _ := io.ReadAll(r)
		read <- string(text)
	}()
	realnettest.Until(t, "room", func() bool { return len(log.queue) < logLines })
	fmt.Fprintln(log, "last")
	log.close()
	<-log.done
	w.Close()
	text := <-read
	if want := fmt.Sprintf("\n%d\n7 missing\nlast\n", logLines-1); !strings.HasPrefix(text, "first\n0\n1\n") || !strings.HasSuffix(text, want) {
		t.Errorf("read %.20q … %q, want the end %q", text, text[max(0, len(text)-40):], want)
	}
}

// Lines that could not be written are counted, too.
func TestLogOnAFullDisk(t *testing.T) {
	var disk bytes.Buffer
	log := newLogWriter(&failsOnce{w: &disk}, lost)
	fmt.Fprintln(log, "one")
	fmt.Fprintln(log, "two")
	log.close()
	<-log.done
	if got := disk.String(); got != "1 missing\ntwo\n" {
		t.Errorf("the log has %q", got)
	}
}

// failsOnce is a file on a disk that has room from the second write on.
type failsOnce struct {
	w      io.Writer
	failed bool
}

func (f *failsOnce) Write(b []byte) (int, error) {
	if !f.failed {
		f.failed = true
		return 0, syscall.ENOSPC
	}
	return f.w.Write(b)
}

// A server serves, and ends when it is told to, while nobody reads its log, and after whoever did has gone.
func TestServerWithoutAReaderOfItsLog(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	for _, gone := range []bool{false, true} {
		s := found(t, 1, "--auth", "open")
		r, w, err := os.Pipe()
		if err != nil {
			t.Fatal(err)
		}
		defer r.Close()
		defer w.Close()
		if gone {
			r.Close()
		} else { // not a byte more goes in
			_ = w.SetWriteDeadline(time.Now().Add(20 * time.Millisecond))
			for _, err = w.Write(make([]byte, 4096)); err == nil; _, err = w.Write(make([]byte, 4096)) {
			}
		}
		cmd := parleyd("serve", "--data", s.dirs[0])
		cmd.Stderr = w
		s.launch(0, cmd)
		s.leader()
		s.signal(0, syscall.SIGTERM)
		if code := s.wait(0); code != 0 {
			t.Errorf("the reader has gone: %t: the server ended with %d", gone, code)
		}
	}
}
