package pause

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"
)

type lines chan string

func (l lines) Write(b []byte) (int, error) {
	if !bytes.Contains(b, []byte("whole process")) { // a busy machine has such pauses
		l <- string(b)
	}
	return len(b), nil
}

// The first pause starts the recorder, and the next one leaves a trace. Only the newest traces stay.
func TestSecondPauseLeavesATrace(t *testing.T) {
	dir := t.TempDir()
	log := make(lines, 8)
	for _, name := range []string{"2001.trace", "2002.trace", "2003.trace"} {
		if err := os.WriteFile(filepath.Join(dir, name), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	w := NewWatch(dir, slog.New(slog.NewTextHandler(log, nil)), Tracing{AfterPause: true})
	w.Note("a short save", Threshold-1)
	w.Note("a save", Threshold)
	w.Note("a commit", 1500*time.Millisecond)
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { w.Run(ctx) })
	first := <-log
	second := <-log
	stop()
	running.Wait()
	if !strings.HasSuffix(first, `cause="a save" took=1s`+"\n") ||
		!strings.Contains(second, `cause="a commit" took=1.5s trace=`) {
		t.Fatalf("the log has\n%s%s", first, second)
	}
	kept, _ := filepath.Glob(filepath.Join(dir, "*"))
	newest, _ := os.ReadFile(kept[len(kept)-1])
	if len(kept) != maxTraceFiles || filepath.Base(kept[0]) != "2002.trace" || !bytes.HasPrefix(newest, []byte("go 1.")) {
		t.Errorf("%q are kept, and the last begins with %.16q", kept, newest)
	}
}
