package realnet

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"path/filepath"
	"regexp"
	"runtime"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/internal/sys/disk"
	"parley/realnet/serverdir"
)

// A peer links while the disk hangs, and what is seen of it cannot be written down either. The server can
// be ended all the same.
func TestHungDiskWithAPeer(t *testing.T) {
	var members []serverdir.Member
	for i := range 2 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		members = append(members, serverdir.Member{ID: raft.ID(i + 1), Address: l.Addr().String()})
		defer l.Close() // both are taken before one is free again
	}
	birth, err := serverdir.NewBirth("test", members, chat.DefaultSettings())
	if err != nil {
		t.Fatal(err)
	}
	h := &hanging{asked: make(chan struct{}, 99), well: make(chan struct{}), closed: make(chan error, 1)}
	var servers []*Server
	for i, m := range members {
		dir := filepath.Join(t.TempDir(), serverdir.NodeName(m.ID))
		if err := serverdir.CreateHome(dir, serverdir.Home{Birth: birth, ID: m.ID, Listen: "127.0.0.1:0"}, nil); err != nil {
			t.Fatal(err)
		}
		cfg := ServerConfig{Dir: dir, Logger: slog.New(slog.DiscardHandler)}
		if i == 0 {
			cfg.Tuning.StallAfter = stallSoon
			cfg.OpenStore = func(dir string, home *serverdir.Home) (s store.Store, err error) {
				h.Store, err = storeOpener(disk.System{}, nil)(dir, home)
				return h, err
			}
		}
		s, err := OpenServer(cfg)
		if err != nil {
			t.Fatal(err)
		}
		servers = append(servers, s)
	}
	first := servers[0]
	second := servers[1]
	second.roster.setAddress(members[0].ID, first.Addr())
	first.witness.writing.Lock() // as a write does for as long as the disk hangs
	ended := make(chan error, 1)
	other := make(chan error, 1)
	ctx, stop := context.WithCancel(context.Background())
	go func() { ended <- first.Serve(context.Background()) }()
	go func() { other <- second.Serve(ctx) }()
	for began := time.Now(); !linkWaitsToWrite(); {
		if time.Since(began) > time.Minute {
			t.Fatal("no readLink has come to witness.meet")
		}
		time.Sleep(20 * time.Millisecond) // each look stops all goroutines
	}
	first.Abort()
	select {
	case err := <-ended:
		if !errors.As(err, new(*FatalError)) {
			t.Errorf("it ended with %v", err)
		}
	case <-time.After(time.Minute):
		t.Error("it does not end")
	}
	stop()
	t.Log("the other server ended with", <-other)
	first.witness.writing.Unlock()
	h.comeBack(t)
}

// linkWaitsToWrite reports whether the reader of a link is in witness.meet. Only its stack shows who waits for a mutex.
func linkWaitsToWrite() bool {
	stacks := make([]byte, 4<<20)
	stacks = stacks[:runtime.Stack(stacks, true)]
	return readerInMeet.Match(stacks)
}

var readerInMeet = regexp.MustCompile(`\(\*witness\)\.meet\((.+\n)+.*\.readLink\(`)
