package client

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet/wire"
)

// fakeFiles is the one file of a fakeCluster, and what its servers were asked about it.
type fakeFiles struct {
	mu      sync.Mutex
	content []byte
	keys    []uint64 // of each upload
	offsets []int64  // of each download

	// trouble is asked before each part, with the number of the attempt, from 1. A *refusal is sent as one.
	trouble func(ctx context.Context, s *fakeServer, attempt int, offset int64) error
	cutOff  sync.Map // of *fakeServer: they know no leader
}

type refusal struct{ *wire.Reply }

func (r refusal) Error() string { return r.Code }

func refuse(class wire.Class, code, label string) error {
	return refusal{&wire.Reply{Class: class, Code: code, Result: &wire.Result{Label: label}}}
}

type fakeFileServer struct {
	wire.UnimplementedFilesServer
	*fakeServer
}

func (s *fakeServer) Status(context.Context, *wire.StatusRequest) (*wire.StatusReply, error) {
	if _, cut := s.cluster.files.cutOff.Load(s); cut {
		return &wire.StatusReply{}, nil
	}
	return &wire.StatusReply{Leader: 1}, nil
}

func fileOf(content []byte) *chat.File {
	return &chat.File{ID: 7, Sum: sha256.Sum256(content), Size: int64(len(content)), Name: "a", State: chat.FileStored}
}

func (s fakeFileServer) Upload(stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply]) error {
	f := &s.cluster.files
	part, err := stream.Recv()
	f.mu.Lock()
	f.keys = append(f.keys, part.GetHead().GetKey())
	attempt := len(f.keys)
	f.mu.Unlock()
	var content []byte
	for ; err == nil; part, err = stream.Recv() {
		content = append(content, part.GetData()...)
		if err = f.trouble(stream.Context(), s.fakeServer, attempt, int64(len(content))); err != nil {
			break
		}
		if part.GetHead() != nil {
			_ = stream.Send(&wire.UploadReply{})
		} else if part.GetSum() != nil {
			return stream.Send(&wire.UploadReply{File: wire.EncodeFile(fileOf(content))})
		}
	}
	if r, ok := err.(refusal); ok {
		return stream.Send(&wire.UploadReply{Refusal: r.Reply})
	}
	return err
}

func (s fakeFileServer) Download(r *wire.DownloadRequest, stream grpc.ServerStreamingServer[wire.DownloadPart]) error {
	f := &s.cluster.files
	f.mu.Lock()
	f.offsets = append(f.offsets, r.Offset)
	attempt := len(f.offsets)
	f.mu.Unlock()
	err := stream.Send(&wire.DownloadPart{File: &wire.File{Key: r.Key, Size: int64(len(f.content))}})
	for at := r.Offset; err == nil && at < int64(len(f.content)); at += wire.PartSize {
		if err = f.trouble(stream.Context(), s.fakeServer, attempt, at); err == nil {
			err = stream.Send(&wire.DownloadPart{Data: f.content[at:min(at+wire.PartSize, int64(len(f.content)))]})
		}
	}
	return err
}

// withFile makes a cluster that has a file of a few parts, and its client.
func withFile(t *testing.T, trouble func(context.Context, *fakeServer, int, int64) error) (*fakeFiles, *Client) {
	cluster := newFakeCluster(t, 3)
	f := &cluster.files
	f.content = make([]byte, 3*wire.PartSize+5)
	f.trouble = trouble
	_, _ = rand.NewChaCha8([32]byte{}).Read(f.content)
	return f, newTestClient(t, Config{Servers: cluster.addresses()[:1], Timeout: time.Minute})
}

func (f *fakeFiles) upload() Upload {
	return Upload{Name: "a", Size: int64(len(f.content)), Content: bytes.NewReader(f.content)}
}

// failures are what the first server does in the middle of a transfer.
var failures = map[string]func(context.Context, *fakeServer) error{
	"breaks the stream": func(context.Context, *fakeServer) error { return errCut },
	"is cut off": func(ctx context.Context, s *fakeServer) error {
		s.cluster.files.cutOff.Store(s, true)
		<-ctx.Done()
		return ctx.Err()
	},
}

func eachFailure(t *testing.T, test func(*testing.T, *fakeFiles, *Client)) {
	for name, fail := range failures {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f, c := withFile(t, func(ctx context.Context, s *fakeServer, attempt int, offset int64) error {
				if attempt == 1 && offset == 2*wire.PartSize {
					return fail(ctx, s)
				}
				return nil
			})
			test(t, f, c)
		})
	}
}

// An upload starts again with the same key, at a server that only the cluster has named.
func TestUploadMovesToAnotherServer(t *testing.T) {
	tier.Slow(t)
	eachFailure(t, func(t *testing.T, f *fakeFiles, c *Client) {
		u := f.upload()
		sent := int64(0)
		u.Progress = func(n int64) { sent = n }
		file, err := c.Upload(t.Context(), u)
		keptKey := len(f.keys) == 2 && f.keys[0] == f.keys[1] && f.keys[0] != 0
		if err != nil || file != *fileOf(f.content) || sent != u.Size || !keptKey {
			t.Errorf("file %+v, error %v, %d bytes sent, keys %v", file, err, sent, f.keys)
		}
	})
}

// An upload that leaves a server goes to one that has just responded, not to the next in the list.
func TestUploadSkipsASecondFailedServer(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	f, c := withFile(t, func(ctx context.Context, s *fakeServer, _ int, _ int64) error {
		if s == s.cluster.servers[2] {
			return nil
		}
		s.cluster.files.cutOff.Store(s.cluster.servers[1], true)
		return failures["is cut off"](ctx, s)
	})
	if _, err := c.Upload(t.Context(), f.upload()); err != nil || len(f.keys) != 2 {
		t.Errorf("%d attempts, want 2; error %v", len(f.keys), err)
	}
}

// A download goes on from where it was.
func TestDownloadResumesAtAnotherServer(t *testing.T) {
	tier.Slow(t)
	eachFailure(t, func(t *testing.T, f *fakeFiles, c *Client) {
		var got bytes.Buffer
		_, err := c.Download(t.Context(), Download{File: fileOf(f.content).Key(), To: &got})
		if err != nil || !bytes.Equal(got.Bytes(), f.content) ||
			!slices.Equal(f.offsets, []int64{0, 2 * wire.PartSize}) {
			t.Errorf("error %v, %d bytes, offsets %v", err, got.Len(), f.offsets)
		}
	})
}

type brokenDisk struct{}

var errBrokenDisk = errors.New("broken disk")

func (brokenDisk) ReadAt([]byte, int64) (int, error) { return 0, errBrokenDisk }
func (brokenDisk) Write([]byte) (int, error)         { return 0, errBrokenDisk }

// A refusal comes before a byte is read. Only one that is the server's own is tried at the others.
func TestUploadRefusals(t *testing.T) {
	for _, row := range []struct {
		answer      error
		code, label string
		attempts    int
	}{
		{refuse(wire.Class_CLASS_REJECTED, "E_TOO_LARGE", "max-file=1B"), "E_TOO_LARGE", "max-file=1B", 1},
		{refuse(wire.Class_CLASS_NOT_APPLIED, "E_NO_SPACE", ""), "E_NO_SPACE", "", 3},
		{status.Error(codes.Unimplemented, "unknown service"), "E_OLDER_SERVER", "", 3},
	} {
		f, c := withFile(t, func(context.Context, *fakeServer, int, int64) error { return row.answer })
		_, err := c.Upload(t.Context(), Upload{Size: 2, Content: brokenDisk{}})
		if e, ok := errors.AsType[*FileError](err); !ok || e.Code != row.code || e.Label != row.label ||
			len(f.keys) != row.attempts {
			t.Errorf("%s: error %v after %d attempts", row.code, err, len(f.keys))
		}
	}
}

// One full disk doesn't end an upload that the other servers reject only temporarily.
func TestUploadOutlastsOneFullDisk(t *testing.T) {
	full := refuse(wire.Class_CLASS_NOT_APPLIED, "E_NO_SPACE", "")
	busy := refuse(wire.Class_CLASS_NOT_APPLIED, "E_BUSY", "")
	offline := errors.New("the network is unreachable")
	for _, firstRound := range [][]error{{full, busy, busy}, {offline, offline, full}} {
		failures := make(chan error, len(firstRound))
		for _, err := range firstRound {
			failures <- err
		}
		close(failures)
		_, c := withFile(t, func(context.Context, *fakeServer, int, int64) error { return <-failures })
		if _, err := c.Upload(t.Context(), Upload{Size: 2, Content: bytes.NewReader([]byte("ab"))}); err != nil {
			t.Errorf("after %v: %v", firstRound, err)
		}
	}
}

// A transfer gives up when no server brings it further, and says what was heard.
func TestUploadGivesUp(t *testing.T) {
	f, c := withFile(t, func(context.Context, *fakeServer, int, int64) error {
		return refuse(wire.Class_CLASS_NOT_APPLIED, "E_BUSY", "")
	})
	if err := c.awaitHello(t.Context()); err != nil {
		t.Fatal(err)
	}
	inspect(c, func(c *Client) bool { c.cfg.Timeout = time.Millisecond; return true })
	_, err := c.Upload(t.Context(), f.upload())
	if e, ok := errors.AsType[*NotAppliedError](err); !ok || e.Code != "E_BUSY" || len(f.keys) != 3 {
		t.Errorf("error %v after %d attempts", err, len(f.keys))
	}
}

// Trouble on this side ends a transfer, and is not blamed on a server.
func TestTransferErrorsOfThisSide(t *testing.T) {
	f, c := withFile(t, func(context.Context, *fakeServer, int, int64) error { return nil })
	upload := func(ctx context.Context, u Upload) error { _, err := c.Upload(ctx, u); return err }
	download := func(key chat.FileKey, to io.Writer) error {
		_, err := c.Download(t.Context(), Download{File: key, To: to})
		return err
	}
	cancelled, cancel := context.WithCancel(t.Context())
	whileSending := f.upload()
	whileSending.Progress = func(int64) { cancel() }
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	growing := Upload{Size: 1, Content: log, Progress: func(int64) { _, _ = log.WriteString("more") }}
	for _, row := range [][2]error{
		{upload(t.Context(), Upload{Size: 2, Content: brokenDisk{}}), errBrokenDisk},
		{upload(t.Context(), Upload{Size: 2, Content: strings.NewReader("a")}), ErrFileChanged},
		{upload(t.Context(), growing), ErrFileChanged},
		{upload(cancelled, whileSending), context.Canceled},
		{download(fileOf(f.content).Key(), brokenDisk{}), errBrokenDisk},
		{download(fileOf([]byte("other")).Key(), io.Discard), ErrChecksumMismatch},
		{errors.Join(c.Close(), upload(t.Context(), f.upload())), ErrClosed},
	} {
		if !errors.Is(row[0], row[1]) {
			t.Errorf("error %v, want %v", row[0], row[1])
		}
	}
}
