package realnet

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/store"
	"parley/internal/sys/disk"
	"parley/internal/testing/tier"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

const stallSoon = 100 * time.Millisecond

// hanging is a store whose disk does not answer.
type hanging struct {
	store.Store
	asked, well chan struct{}
	closed      chan error
}

func (h *hanging) Close() error {
	err := h.Store.Close()
	h.closed <- err
	return err
}

func (h *hanging) Save(s store.Save) (store.Saved, error) {
	h.asked <- struct{}{}
	<-h.well
	return h.Store.Save(s)
}

// comeBack lets the disk answer, and waits until the server has closed the store.
func (h *hanging) comeBack(t *testing.T) {
	t.Helper()
	close(h.well)
	select {
	case err := <-h.closed:
		if err != nil {
			t.Error(err)
		}
	case <-time.After(time.Minute):
		t.Error("the store is not closed")
	}
}

// A server whose disk stalls says so, and leads once the disk answers.
func TestStalledServerGoesOn(t *testing.T) {
	server, h := openHanging(t, io.Discard)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(t.Context()) }()
	awaitStatus(t, server, func(r *wire.StatusReply) bool { return r.GetStalledMs() > 0 && r.GetLeader() == 0 })
	close(h.well)
	awaitStatus(t, server, func(r *wire.StatusReply) bool {
		return r.GetStalledMs() == 0 && r.GetLeader() == 1 && r.GetApplied() > 0
	})
	server.Abort()
	<-h.closed
	<-ended
}

// A stalled server ignores its peers, so its log blames the disk, and does not claim that the cluster has no leader.
func TestStalledServerDoesNotLogThatNobodyLeads(t *testing.T) {
	tier.Slow(t)
	var log strings.Builder
	server, h := openHanging(t, &log)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(t.Context()) }()
	awaitStatus(t, server, func(r *wire.StatusReply) bool { return r.GetStalledMs() > (leaderlessFor + time.Second).Milliseconds() })
	close(h.well)
	server.Abort()
	<-h.closed
	<-ended
	if text := log.String(); !strings.Contains(text, "the disk is not responding") || strings.Contains(text, "there is no leader") {
		t.Errorf("the log is:\n%s", text)
	}
}

// A server that is told to stop while its disk does not answer ends without it. Should the disk come back, the store is closed.
func TestStopWhileASaveHangs(t *testing.T) {
	server, h := openHanging(t, io.Discard)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(context.Background()) }()
	<-h.asked
	server.Abort()
	if err := <-ended; !errors.Is(err, ErrHung) || !strings.Contains(err.Error(), "has not responded") {
		t.Errorf("it ended with %v", err)
	}
	h.comeBack(t)
}

// A server that ends for an I/O error and then hangs is not started again beside its open store.
func TestHangAfterAnIOErrorIsFinal(t *testing.T) {
	server, h := openHanging(t, io.Discard)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(context.Background()) }()
	<-h.asked
	server.fail("read rows", syscall.EIO)
	err := Judged(<-ended)
	if store.EndingOf(err) != store.StayOff || !errors.Is(err, ErrHung) || !strings.Contains(err.Error(), "read rows") {
		t.Errorf("it ended with %v, ending %d", err, store.EndingOf(err))
	}
	h.comeBack(t)
}

func awaitStatus(t *testing.T, server *Server, holds func(*wire.StatusReply) bool) {
	t.Helper()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	for range time.Tick(5 * time.Millisecond) {
		status, err := server.Status(ctx, nil)
		if err != nil {
			t.Fatal(err)
		}
		if holds(status) {
			return
		}
	}
}

func openHanging(t *testing.T, log io.Writer) (*Server, *hanging) {
	t.Helper()
	birth, err := serverdir.NewBirth("test", []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}}, chat.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "n1")
	if err := serverdir.CreateHome(dir, serverdir.Home{Birth: birth, ID: 1, Listen: "127.0.0.1:0"}, nil); err != nil {
		t.Fatal(err)
	}
	h := &hanging{asked: make(chan struct{}, 99), well: make(chan struct{}), closed: make(chan error, 1)}
	server, err := OpenServer(ServerConfig{Dir: dir, Logger: slog.New(slog.NewTextHandler(log, nil)), Tuning: replica.Config{StallAfter: stallSoon},
		OpenStore: func(dir string, home *serverdir.Home) (s store.Store, err error) {
			h.Store, err = storeOpener(disk.System{}, nil)(dir, home)
			return h, err
		}})
	if err != nil {
		t.Fatal(err)
	}
	return server, h
}
