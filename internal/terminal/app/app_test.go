package app

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	lin "parley/linearizability"
	"parley/realnet/client"
	"parley/realnet/recording"
)

// A recording that cannot be written ends with a problem, not in silence.
func TestRecordFails(t *testing.T) {
	a := &App{recorder: recording.New(closer{failingWriter{}}, lin.LoginExclusive, "")}
	a.recorder.Phase("any")
	var p *problem.Error
	if err := a.stopRecording(); !errors.As(err, &p) || p.Exit != exit.Config {
		t.Errorf("close: %v", err)
	}
}

type closer struct{ io.Writer }

func (closer) Close() error { return nil }

type failingWriter struct{}

func (failingWriter) Write([]byte) (int, error) { return 0, errors.New("disk full") }

// slowly is a cluster whose only server does not answer in the first round.
type slowly struct {
	Link
	rounds int
}

func (s *slowly) Status(context.Context) []client.ServerStatus {
	if s.rounds++; s.rounds == 1 {
		return []client.ServerStatus{{Err: context.DeadlineExceeded}}
	}
	return []client.ServerStatus{{Cluster: "far"}}
}

// The first question to a cluster may take as long as --timeout says, like every other.
func TestSlowServerIsAskedAgain(t *testing.T) {
	a := &App{Settings: Settings{Timeout: time.Minute}}
	if s, err := a.AnyServerOf(t.Context(), &slowly{}); err != nil || s.Cluster != "far" {
		t.Errorf("got %q, %v", s.Cluster, err)
	}
}
