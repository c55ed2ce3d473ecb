package realnet_test

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/diary"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

// scriptedPurge is a store whose purges fail, succeed or hang, as a test says.
type scriptedPurge struct {
	store.Store
	fails, hangs, hung atomic.Bool
	failures           atomic.Int64
}

func (s *scriptedPurge) Purge(ctx context.Context, _ raft.Index) error {
	switch {
	case s.fails.Load():
		s.failures.Add(1)
		return errors.New("no room")
	case s.hangs.Load():
		s.hung.Store(true)
		<-ctx.Done()
		return ctx.Err()
	}
	return nil
}

// A purge that fails is in the status, is logged once, and is tried again while the chat goes on. One that is under way
// does not keep the server from stopping. The input log replays all that.
func TestFailedPurgeIsTriedAgain(t *testing.T) {
	t.Parallel()
	var log strings.Builder // read when the server has ended
	st := new(scriptedPurge)
	inputs := t.TempDir()
	st.fails.Store(true)
	o := memory(realnettest.Options{Size: 1, NoSearch: true, Logger: slog.New(slog.NewTextHandler(&log, nil)),
		Tuning: replica.Config{PurgeAfter: 8 * time.Millisecond, EffectDelay: 1}, Diary: func(int) realnet.Diary {
			return diary.New(inputs)
		}})
	open := o.OpenStore
	if open == nil {
		tier.Lacks(t, "the stores in memory: leave out -disk")
	}
	o.OpenStore = func(dir string, h *serverdir.Home) (_ store.Store, err error) {
		st.Store, err = open(dir, h)
		return st, err
	}
	c := realnettest.Start(t, o)
	ada := signUpWith(t, c, "ada", nil, chat.OK)
	takeBack := func(seq uint64) {
		ada.must(chat.Send{To: "ada", Body: "a secret"})
		ada.must(chat.Unsend{In: chat.Where{Name: "ada"}, Seq: seq})
	}
	takeBack(1)
	c.Until("three failures, and their reason", func() bool {
		return st.failures.Load() >= 3 && c.Status(0).GetErasure().GetWhy() == "no room"
	})
	if e := c.Status(0).GetErasure(); e.GetPurged() >= e.GetLast() || !e.GetInputLog() {
		t.Errorf("after three failures: %v", e)
	}
	st.fails.Store(false)
	c.Until("the purge", func() bool { e := c.Status(0).GetErasure(); return e != nil && e.Purged == e.Last })
	st.hangs.Store(true)
	takeBack(2)
	c.Until("the next purge", st.hung.Load)
	c.Stop(0)
	if text := log.String(); strings.Count(text, "no room") != 1 ||
		strings.Count(text, "purged erased data") != 1 || strings.Contains(text, "secret") {
		t.Errorf("the log is\n%s", text)
	}
	replayed(t, inputs)
}

// The status names a copy that a recovery has kept. Like all about erasure, that is a detail.
func TestStatusNamesTheCopyOfARecovery(t *testing.T) {
	t.Parallel()
	c := realnettest.Start(t, memory(realnettest.Options{Size: 1, NoSearch: true}))
	if e := c.Status(0).GetErasure(); e == nil || e.BeforeRecover || e.InputLog {
		t.Errorf("a new server has %v", e)
	}
	c.Abort(0)
	if err := os.Mkdir(filepath.Join(c.Dir(0), "before-recover-2"), 0o700); err != nil {
		t.Fatal(err)
	}
	c.Restart(0)
	c.Until("the copy in the status", func() bool { return c.Status(0).GetErasure().GetBeforeRecover() })
	if st, err := realnet.AskStatus(patient(t), c.Addresses()[0]); err != nil || st.Erasure != nil {
		t.Errorf("a stranger gets %v, %v", st.GetErasure(), err)
	}
}
