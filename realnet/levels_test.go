package realnet_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/wire"
)

// lines is a log that a test can look into.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

func (l *lines) has(s string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return strings.Contains(l.text.String(), s)
}

// A cluster is upgraded server by server. Until the last one is, it refuses its newest level and names who is behind;
// the word of a server that is down counts. Afterwards the old version is refused by the other servers, and by data
// that has the level, with the way out.
func TestRollingUpgrade(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	older := []bool{false, true, false}
	log := &lines{}
	c := realnettest.Start(t,
		realnettest.Options{Logger: slog.New(slog.NewTextHandler(log, nil)), Tuning: realnettest.Patient,
			Older: func(i int) bool { return older[i] }})
	c.Leader()
	behind := func(want ...uint64) {
		t.Helper()
		c.Until("all to know who is behind", func() bool {
			for i := range older {
				if st := c.Status(i); st != nil && !older[i] &&
					(!slices.Equal(st.GetBehind(), want) || st.GetLevel() == 0) {
					return false
				}
			}
			return true
		})
	}
	behind(2)
	for _, i := range []int{0, 2} {
		if _, err := operator.UpgradeCluster(context.Background(), c.Dir(i)); err == nil ||
			!strings.Contains(err.Error(), "n2 runs an older version: upgrade it first") {
			t.Errorf("n%d raises the level, though n2 does not know it: %v", i+1, err)
		}
	}
	c.Stop(1)
	older[1] = false
	c.Restart(1)
	behind()

	c.Stop(2)
	level, err := operator.UpgradeCluster(context.Background(), c.Dir((c.Leader()+1)%2)) // one that follows
	if err != nil || level != uint32(chat.NewestLevel) {
		t.Fatalf("level %d, %v: n3 had said that it knows the newest", level, err)
	}
	older[2] = true
	c.Restart(2)
	c.Until("n3 to be told what to do", func() bool {
		return log.has(fmt.Sprintf(
			"feature level %d is required, but the program on n3 knows only level %d: upgrade it",
			chat.NewestLevel, chat.NewestLevel-1,
		))
	})
	if st := c.Status(2); st == nil || st.GetLeader() != 0 {
		t.Errorf("n3 is of the old version, and its status is %v", st)
	}
	c.Stop(2)
	older[2] = false
	c.Restart(2)
	c.Level()

	c.Stop(2)
	_, err = realnet.OpenServer(realnet.ServerConfig{Dir: c.Dir(2), Logger: slog.New(slog.DiscardHandler),
		Tuning: replica.Config{Older: 1}})
	if _, ok := errors.AsType[*replica.OlderProgram](err); !ok {
		t.Errorf("the old version opens data of the new one: %v", err)
	}
	c.Restart(2)
	c.Level()
}

// An older version that is put back is written down together with its new life: the other servers know of it even if
// they are killed right afterwards.
func TestAnOlderVersionPutBackIsNotForgotten(t *testing.T) {
	tier.Slow(t)
	old := false
	c := realnettest.Start(t,
		realnettest.Options{Tuning: realnettest.Patient, Older: func(i int) bool { return i == 2 && old }})
	seen := func() (boot uint64, level uint8) {
		var file map[string]struct {
			Boot  uint64
			Level uint8
		}
		text, err := os.ReadFile(filepath.Join(c.Dir(0), "seen.json"))
		if err == nil && json.Unmarshal(text, &file) != nil {
			t.Fatalf("%s", text)
		}
		return file["n3"].Boot, file["n3"].Level
	}
	c.Until("n3 to be seen", func() bool { boot, _ := seen(); return boot > 0 })
	before, level := seen()
	if level != chat.NewestLevel {
		t.Errorf("n3 was seen with level %d", level)
	}
	c.Stop(2)
	old = true
	c.Restart(2)
	c.Until("its next life", func() bool {
		boot, now := seen()
		level = now
		return boot > before
	})
	if level != chat.NewestLevel-1 {
		t.Errorf("n3 does not know the newest level any more, and is written down with level %d", level)
	}
}

// Without an answer nobody knows whether the level comes into force, and that is what people are told.
func TestAnUpgradeWithoutAnAnswer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	c := realnettest.Start(t, realnettest.Options{Tuning: realnettest.Patient})
	c.Leader()
	c.Until("all to know of each other", func() bool {
		st := c.Status(0)
		return st != nil && len(st.GetBehind()) == 0
	})
	c.Abort(1)
	c.Abort(2)
	ctx, stop := context.WithTimeout(context.Background(), 300*time.Millisecond)
	defer stop()
	if _, err := operator.UpgradeCluster(ctx, c.Dir(0)); err == nil ||
		!strings.Contains(err.Error(), "may still take effect") {
		t.Errorf("without a majority: %v", err)
	}

	dir := t.TempDir()
	l, err := net.Listen("unix", filepath.Join(dir, "admin.sock"))
	if err != nil {
		t.Fatal(err)
	}
	older := grpc.NewServer()
	wire.RegisterAdminServer(older, wire.UnimplementedAdminServer{})
	ended := make(chan error)
	go func() { ended <- older.Serve(l) }()
	if _, err := operator.UpgradeCluster(context.Background(), dir); err == nil ||
		!strings.Contains(err.Error(), "too old for this command") {
		t.Errorf("of a server that does not know what an upgrade is: %v", err)
	}
	older.Stop()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}

// A new cluster has the newest level without anybody asking for it.
func TestNewClusterHasTheNewestLevel(t *testing.T) {
	c := realnettest.Start(t, memory(realnettest.Options{}))
	c.Until("the newest level", func() bool { return c.Status(2).GetLevel() == uint32(chat.NewestLevel) })
}
