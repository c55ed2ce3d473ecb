package realnet

import (
	"context"
	"errors"
	"log/slog"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/disk"
)

// hanging is a store whose disk does not answer.
type hanging struct {
	replica.Store
	asked, well chan struct{}
	closed      chan error
}

func (h *hanging) Close() error {
	err := h.Store.Close()
	h.closed <- err
	return err
}

func (h *hanging) Save(s replica.Save) (replica.Saved, error) {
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

// A server whose disk does not answer ends without it. Should the disk come back, the store is closed.
func TestHungSaveIsAbandoned(t *testing.T) {
	server, h := openHanging(t)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(context.Background()) }()
	<-h.asked
	server.abandon(replica.SaveOverdue(&replica.Save{Seq: 1}))
	var fatal *FatalError
	if err := <-ended; !errors.As(err, &fatal) || !strings.Contains(err.Error(), "has not answered") {
		t.Errorf("it ended with %v", err)
	}
	h.comeBack(t)
}

// So does one that was told to stop before anybody noticed.
func TestStopWhileASaveHangs(t *testing.T) {
	server, h := openHanging(t)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(context.Background()) }()
	<-h.asked
	server.Abort()
	<-server.over // it waits for the save, and nothing else can end that
	server.abandon(replica.SaveOverdue(&replica.Save{Seq: 1}))
	select {
	case err := <-ended:
		if !errors.As(err, new(*FatalError)) || !strings.Contains(err.Error(), "has not answered") {
			t.Errorf("it ended with %v", err)
		}
	case <-time.After(time.Minute):
		t.Error("it does not end")
	}
	h.comeBack(t)
}

// A server that ends for an I/O error and then hangs is not started again beside its open store.
func TestHangAfterAnIOErrorIsFinal(t *testing.T) {
	server, h := openHanging(t)
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(context.Background()) }()
	<-h.asked
	server.fail("read rows", syscall.EIO)
	<-server.over
	server.abandon(replica.CloseOverdue())
	err := Judged(<-ended)
	if replica.EndingOf(err) != replica.StayOff || !errors.Is(err, ErrHung) || !strings.Contains(err.Error(), "read rows") {
		t.Errorf("it ended with %v, ending %d", err, replica.EndingOf(err))
	}
	h.comeBack(t)
}

func openHanging(t *testing.T) (*Server, *hanging) {
	t.Helper()
	birth, err := NewBirth("test", []Member{{ID: 1, Address: "127.0.0.1:1"}}, chat.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.TempDir(), "n1")
	if err := CreateHome(dir, Home{Birth: birth, ID: 1, Listen: "127.0.0.1:0"}, nil); err != nil {
		t.Fatal(err)
	}
	h := &hanging{asked: make(chan struct{}, 9), well: make(chan struct{}), closed: make(chan error, 1)}
	server, err := OpenServer(ServerConfig{Dir: dir, Logger: slog.New(slog.DiscardHandler),
		OpenStore: func(dir string, home *Home) (s replica.Store, err error) {
			h.Store, err = storeOpener(disk.System{})(dir, home)
			return h, err
		}})
	if err != nil {
		t.Fatal(err)
	}
	return server, h
}
