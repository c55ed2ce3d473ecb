package proctest

import (
	"fmt"
	"os/exec"
	"runtime"
	"slices"
	"strings"
	"testing"
)

// Bootstrap passes the peers and settings to n1, and n1's token to the other servers.
func TestBootstrapPassesTheToken(t *testing.T) {
	var got []string
	c := NewCluster(t, []string{"a", "b", "c"}, []string{"h:1", "h:2", "h:3"})
	c.Bootstrap([]string{"--team"}, func(i int, flags []string) string {
		got = append(got, strings.Join(flags, " "))
		return fmt.Sprintf("token%d\n", i+1)
	})
	want := []string{
		"--name n1 --data a --peers n1=h:1,n2=h:2,n3=h:3 --team",
		"--name n2 --data b --cluster token1",
		"--name n3 --data c --cluster token1",
	}
	if !slices.Equal(got, want) {
		t.Errorf("flags are %q, want %q", got, want)
	}
}

// The Await methods find the output of a process that has exited, and fail if the output is missing.
func TestAwaitReadsTheWholeLog(t *testing.T) {
	r := &fatalRecorder{TB: t}
	p := Start(r, exec.Command("sh", "-c", "echo port=2056; echo done"))
	if got := p.AwaitMatch(`port=(\d+)\n`); got != "2056" {
		t.Errorf("matched %q, want 2056", got)
	}
	p.AwaitText("done")
	if got := r.failure(func() { p.AwaitTextAfter(1, "port") }); !strings.Contains(got, "without printing") {
		t.Errorf("waiting for text before the offset failed with %q", got)
	}
}

// RequireNoCrash accepts a server that the test stopped, but not a replacement that exits on its own.
func TestRequireNoCrash(t *testing.T) {
	r := &fatalRecorder{TB: t}
	c := NewCluster(r, []string{"n1"}, nil)
	c.Launch(0, exec.Command("sleep", "60"))
	c.Kill(0)
	c.RequireNoCrash()
	c.Launch(0, exec.Command("sh", "-c", "exit 3"))
	c.Wait(0)
	if got, want := r.failure(c.RequireNoCrash), "n1 exited unexpectedly with code 3"; got != want {
		t.Errorf("failed with %q, want %q", got, want)
	}
}

// fatalRecorder lets a test check that a helper calls Fatalf.
type fatalRecorder struct {
	testing.TB
	message chan string // non-nil while a failure is expected
}

func (r *fatalRecorder) Fatalf(format string, args ...any) {
	if r.message == nil {
		r.TB.Fatalf(format, args...)
	}
	r.message <- fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// failure runs f and returns the message that f passed to Fatalf, or "" if f returned.
func (r *fatalRecorder) failure(f func()) string {
	message := make(chan string, 1)
	r.message = message
	defer func() { r.message = nil }()
	go func() {
		f()
		message <- ""
	}()
	return <-message
}
