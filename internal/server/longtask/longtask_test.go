package longtask

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// advance moves synctest's clock.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// logLines collects a log that timers write.
type logLines chan string

func (l logLines) Write(b []byte) (int, error) {
	l <- string(b)
	return len(b), nil
}

func (l logLines) want(t *testing.T, text string) {
	t.Helper()
	if len(l) != 1 {
		t.Fatalf("%d lines were logged, want one", len(l))
	}
	if line := <-l; !strings.Contains(line, text) {
		t.Errorf("logged %s, want %s", line, text)
	}
}

// A task is logged until it ends, and work from an earlier attempt does not count towards its rate.
func TestTaskLogsTimeLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := make(logLines, 10)
		b := NewBoard(slog.New(slog.NewTextHandler(log, nil)))
		task := b.Start("copying", 50, 100)
		advance(LogInterval)
		log.want(t, "msg=copying progress=50%")
		task.Add(10)
		advance(LogInterval)
		log.want(t, "60%, about 1m20s left")
		task.Add(45)
		advance(LogInterval)
		log.want(t, "finishing")
		task.End()
		advance(LogInterval)
		if len(log) > 0 || len(b.Reports()) > 0 {
			t.Error("an ended task is still shown")
		}
	})
}

// Another process's progress is logged at the usual interval, and disappears if that process is killed.
func TestRelayedReportExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log := make(logLines, 10)
		b := NewBoard(slog.New(slog.NewTextHandler(log, nil)))
		for i := range int64(8) {
			b.Relay(Report{Name: "backup", Done: i, Total: 10})
			advance(RelayInterval)
		}
		log.want(t, "msg=backup progress=50%")
		if r := b.Reports(); len(r) != 1 || r[0].Done != 7 {
			t.Errorf("reports: %v", r)
		}
		advance(2 * RelayInterval)
		if r := b.Reports(); len(r) > 0 {
			t.Errorf("reports after the process was killed: %v", r)
		}
	})
}
