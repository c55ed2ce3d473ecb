package realnet

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/internal/sys/adminsocket"
	"parley/internal/sys/host"
	"parley/realnet/internal/transport"
	"parley/realnet/offline"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
	"parley/realnet/wire"
)

// Administration goes through a socket in the server's directory. Who may open the directory may
// administer the server; nobody else can reach it.

// patientAdmin is half of how long a tool may be stopped: a backup that nobody takes keeps a copy of the data on the disk.
const patientAdmin = 5 * time.Minute

type admin struct {
	wire.UnimplementedAdminServer
	server *Server
	grpc   *grpc.Server

	transfers sync.RWMutex // each transfer of a file holds it to read, and stop takes it for good
}

// stop ends all calls. It waits for those that use the folder of files.
func (a *admin) stop() {
	a.grpc.Stop()
	a.transfers.Lock()
}

// listenAdmin opens the socket.
func listenAdmin(s *Server) (*admin, net.Listener, error) {
	listener, err := adminsocket.Listen(s.onHost(context.Background()), s.cfg.Dir)
	if err != nil {
		return nil, nil, err
	}
	a := &admin{server: s, grpc: grpc.NewServer(grpc.ForceServerCodecV2(wire.Codec{}), grpc.MaxRecvMsgSize(wire.MaxFrame),
		grpc.StaticStreamWindowSize(transport.StreamWindow), grpc.StaticConnWindowSize(transport.ConnWindow),
		grpc.KeepaliveParams(keepalive.ServerParameters{Time: patientAdmin, Timeout: patientAdmin}))}
	wire.RegisterAdminServer(a.grpc, a)
	return a, listener, nil
}

// Backup implements the wire's Admin.
func (a *admin) Backup(_ *wire.BackupRequest, stream grpc.ServerStreamingServer[wire.BackupPart]) error {
	spool, err := a.server.snapshot(stream.Context())
	if err != nil {
		return err
	}
	return errors.Join(sendBackup(spool, stream), spool.Close())
}

func sendBackup(spool store.Spool, stream grpc.ServerStreamingServer[wire.BackupPart]) error {
	snap := spool.Snapshot()
	if err := stream.Send(&wire.BackupPart{Head: wire.EncodeBackupHead(&snap)}); err != nil {
		return err
	}
	for at := uint64(0); at < snap.Size; {
		data, err := spool.Load(at, int(min(snap.Size-at, store.SnapshotPiece)))
		if err != nil {
			return status.Errorf(codes.Internal, "read the snapshot: %v", err)
		}
		if err := stream.Send(&wire.BackupPart{Data: data}); err != nil {
			return err
		}
		at += uint64(len(data))
	}
	return nil
}

// awaitStored waits until the store has everything that was acknowledged before the call. Rows are stored a moment after they are applied.
func (s *Server) awaitStored(ctx context.Context) error {
	at, err := s.barrier(ctx)
	if err != nil {
		return err
	}
	again := time.NewTicker(50 * time.Millisecond)
	defer again.Stop()
	for {
		rows, err := s.store.Rows(nil) // of the newest index stored
		if err != nil {
			return status.Errorf(codes.Internal, "read the store: %v", err)
		}
		if rows.Index >= at {
			return nil
		}
		select {
		case <-again.C:
		case <-s.over:
			return status.Errorf(codes.Unavailable, "%s is stopping", serverdir.NodeName(s.home.ID))
		case <-ctx.Done():
			return status.FromContextError(ctx.Err()).Err()
		}
	}
}

// snapshot is of the rows at or after everything that was acknowledged when it was asked for.
func (s *Server) snapshot(ctx context.Context) (store.Spool, error) {
	if err := s.awaitStored(ctx); err != nil {
		return nil, err
	}
	spool, err := s.store.Export()
	if errors.Is(err, sqlite.ErrNoRoomForSnapshot) {
		return nil, status.Error(codes.ResourceExhausted, err.Error())
	} else if err != nil {
		return nil, status.Errorf(codes.Internal, "take a snapshot: %v", err)
	}
	return spool, nil
}

// barrier gives a position that everything acknowledged before lies at or before.
func (s *Server) barrier(ctx context.Context) (raft.Index, error) {
	for {
		r, err := s.askSelf(ctx, replica.Barrier{})
		if err != nil {
			return 0, err
		}
		if r.Class == session.Applied {
			return r.Pos.Index, nil
		}
		// No leader, or none that a majority follows: there may be one soon. A server that repairs its data says so at once.
		rest(ctx, askAgain) // if ctx ends, askSelf says so
	}
}

// ErrNotRunning says that no server answers on the socket of a directory.
var ErrNotRunning = errors.New("the server is not running")

// ErrNotAnswering says that a server holds the socket of a directory, but does not answer. The command was not sent.
var ErrNotAnswering = errors.New("the server is running but not responding; nothing was changed")

// TakeBackup asks the server that runs in dir for a snapshot, and gives it to take as it arrives.
func TakeBackup(ctx context.Context, dir string, take offline.TakeSnapshot) error {
	cc, err := adminClient(ctx, dir) // a backup may wait for a server that is slow to begin
	if err != nil {
		return err
	}
	defer cc.Close()
	stream, err := wire.NewAdminClient(cc).Backup(ctx, &wire.BackupRequest{})
	if err != nil {
		return backupError(err)
	}
	first, err := stream.Recv()
	if err != nil {
		return backupError(err)
	}
	snap, err := wire.DecodeBackupHead(first.GetHead())
	if err != nil {
		return err
	}
	return take(snap, &backupReader{stream: stream})
}

// backupError converts the gRPC error with which a server declined to start a backup.
func backupError(err error) error {
	s := status.Convert(err)
	isFullOnVersion08 := s.Code() == codes.Internal && strings.Contains(s.Message(), "not enough disk space for a snapshot")
	if s.Code() == codes.ResourceExhausted || isFullOnVersion08 {
		return sqlite.ErrNoRoomForSnapshot
	}
	if s.Code() == codes.Canceled {
		return context.Canceled
	}
	return adminError(err, ErrNoMajority)
}

// greetWithin is how long a server has to greet on its socket. That takes no disk and no other server.
const greetWithin = 3 * time.Second

// dialAdmin connects to the server that runs in dir, once it has shown that it answers. The system accepts connections also for a
// frozen process, which would then look like a cluster without a majority.
func dialAdmin(ctx context.Context, dir string) (*grpc.ClientConn, error) {
	if probe, err := adminsocket.Dial(ctx, dir); err == nil { // adminClient reports a failure
		defer probe.Close()
		defer context.AfterFunc(ctx, func() { _ = probe.Close() })() // the call reports that
		_ = probe.SetReadDeadline(time.Now().Add(greetWithin))
		if _, err := probe.Read(make([]byte, 1)); errors.Is(err, os.ErrDeadlineExceeded) { // an HTTP/2 server speaks first
			return nil, ErrNotAnswering
		}
	}
	return adminClient(ctx, dir)
}

// adminClient connects to the server that runs in dir, whether it answers or not.
func adminClient(ctx context.Context, dir string) (*grpc.ClientConn, error) {
	if !adminsocket.IsOpen(ctx, dir) {
		return nil, ErrNotRunning
	}
	on := host.From(ctx)
	return grpc.NewClient("passthrough:///admin", grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithContextDialer(func(ctx context.Context, _ string) (net.Conn, error) {
			return adminsocket.Dial(host.With(ctx, on), dir)
		}), grpc.WithStaticStreamWindowSize(transport.StreamWindow), grpc.WithStaticConnWindowSize(transport.ConnWindow),
		grpc.WithDisableRetry(), grpc.WithDisableServiceConfig(), grpc.WithNoProxy())
}

// backupReader reads the parts of a backup. That all of it came is for its reader to see.
type backupReader struct {
	stream grpc.ServerStreamingClient[wire.BackupPart]
	rest   []byte
}

func (r *backupReader) Read(b []byte) (int, error) {
	for len(r.rest) == 0 {
		part, err := r.stream.Recv()
		if errors.Is(err, io.EOF) {
			return 0, io.EOF
		} else if err != nil {
			return 0, fmt.Errorf("receive a backup: %w", err)
		}
		r.rest = part.GetData()
	}
	n := copy(b, r.rest)
	r.rest = r.rest[n:]
	return n, nil
}
