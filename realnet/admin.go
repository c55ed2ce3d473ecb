package realnet

import (
	"context"
	"errors"
	"net"
	"sync"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/core/store"
	"parley/internal/sys/adminsocket"
	"parley/realnet/internal/transport"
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
