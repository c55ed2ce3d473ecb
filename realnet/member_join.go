package realnet

import (
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/server/longtask"
	"parley/realnet/internal/fingerprint"
	"parley/realnet/internal/transport"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// This file implements both sides of joining a cluster, and submits other membership changes.
//
// The new server generates its key and presents it to a member in TLS, together with the code from a join token. The
// cluster assigns an ID to that key, and returns the same ID on a retry if the response is lost. Only then does the new
// server receive the cluster secret.

// ---- The joining server.

// JoinCluster joins the cluster and creates the new member's data directory. address is the address to advertise to the
// other members. It is safe to retry after an error.
func JoinCluster(ctx context.Context, dir string, token serverdir.JoinToken, listen, address string) (*serverdir.Home, error) {
	cert, err := serverdir.LoadOrCreateJoinKey(dir)
	if err != nil {
		return nil, err
	}
	reply, err := requestJoin(ctx, token, cert,
		&wire.JoinRequest{Code: token.Code, Address: address, Level: uint32(chat.NewestLevel)})
	if err != nil {
		return nil, err
	}
	birth, err := serverdir.ParseToken(reply.GetBirth())
	if err != nil {
		return nil, err
	}
	c, err := raft.DecodeMembers(reply.GetRoster().GetMembers())
	if c == nil {
		return nil, cmp.Or(err, errors.New("the response lists no members"))
	}
	h := &serverdir.Home{Birth: birth, ID: replica.MemberWithKey(c, raft.Key(fingerprint.Of(cert.Leaf))), Listen: listen}
	if h.ID == 0 {
		return nil, ErrRemoved
	}
	c.Servers[c.Place(h.ID)].Address = address // an earlier attempt may have registered another address
	h.SetJoined(token, c, reply.GetRoster().GetVoucher())
	if err := serverdir.CreateHome(dir, *h, nil); err != nil {
		return nil, err
	}
	return h, serverdir.MakeKey(dir)
}

// ErrJoinUnanswered means that none of the servers in a join token accepted or rejected the new server. If none was
// reachable, it is joined with the network errors.
var ErrJoinUnanswered = errors.New("no server in the cluster can accept a new member")

// requestJoin tries the token's servers round-robin until one accepts or rejects the request, or ctx is done.
func requestJoin(
	ctx context.Context, t serverdir.JoinToken, cert tls.Certificate, request *wire.JoinRequest,
) (*wire.JoinReply, error) {
	troubles := make([]error, len(t.Keys))
	reached := false
	ctx = transport.WithGrowingDeadline(ctx)
	for i, again := 0, true; again; i = (i + 1) % len(t.Keys) {
		reply, err := sendJoinRequest(ctx, t.Servers[i], t.Keys[i], cert, request)
		answer, called := status.FromError(err)
		switch {
		case err == nil:
			return reply, nil
		case answer.Code() == codes.FailedPrecondition:
			return nil, &operator.ChangeRejectedError{Reason: answer.Message()}
		case ctx.Err() != nil:
			troubles[i] = cmp.Or(troubles[i], fmt.Errorf("  %s: no response: %w", t.Servers[i], ctx.Err()))
		case called:
			troubles[i] = fmt.Errorf("  %s: %s", t.Servers[i], answer.Message())
			reached = true
		default:
			troubles[i] = fmt.Errorf("  %s: %w", t.Servers[i], err)
		}
		again = rest(ctx, askAgain)
	}
	// If a server was reached, the network isn't the cause, so the network errors aren't wrapped.
	if reached {
		return nil, fmt.Errorf("%w\n%v", ErrJoinUnanswered, errors.Join(troubles...))
	}
	return nil, errors.Join(ErrJoinUnanswered, errors.Join(troubles...))
}

func sendJoinRequest(
	ctx context.Context, address string, want trust.Key, cert tls.Certificate, request *wire.JoinRequest,
) (*wire.JoinReply, error) {
	cc, hangUp, err := dialOnce(ctx, address, cert, func(certs []*x509.Certificate) error {
		if fingerprint.Of(certs[0]) != want {
			return wrongKeyError(address, certs[0], want, "")
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	defer hangUp()
	return wire.NewPeersClient(cc).Join(ctx, request)
}

// ---- The existing member.

// maxPendingJoins limits the join requests, which are still unauthenticated, that may wait for the leader at a time.
const maxPendingJoins = 16

// Join implements wire.PeersServer.
func (s *Server) Join(ctx context.Context, r *wire.JoinRequest) (*wire.JoinReply, error) {
	conn := connOf(ctx)
	conn.keepPace(ctx, 1)
	if !fingerprint.IsSet(conn.shown()) {
		return nil, status.Error(codes.FailedPrecondition, "a joining server must use TLS and present its key")
	}
	if err := serverdir.CheckAdvertised(r.GetAddress()); err != nil {
		return nil, status.Error(codes.FailedPrecondition, err.Error())
	}
	defer s.joining.Add(-1)
	if s.joining.Add(1) > maxPendingJoins {
		return nil, status.Errorf(codes.ResourceExhausted, "%s is handling too many join requests", serverdir.NodeName(s.home.ID))
	}
	roster, err := s.changeMembers(ctx, replica.Change{Kind: replica.Join, Level: wire.Level(r.GetLevel()),
		Ticket: raft.Ticket{Hash: sha256.Sum256(r.GetCode())},
		Server: raft.Server{Address: r.GetAddress(), Key: raft.Key(conn.key)}})
	if err != nil {
		s.refused(originOf(ctx), errors.New(status.Convert(err).Message()))
		return nil, err
	}
	roster.Voucher = s.keys.SignVoucher(replica.MemberWithKey(s.roster.now(), raft.Key(conn.key)), conn.key)
	return &wire.JoinReply{Birth: s.home.Token(), Roster: roster}, nil
}

// logWaitForSnapshot logs periodically while a joining server is idle because its snapshot hasn't started to arrive.
func (s *Server) logWaitForSnapshot(ctx context.Context) {
	for rest(ctx, longtask.LogInterval) {
		p := s.JoinProgress(ctx)
		if !p.Joining {
			return
		}
		if p.Size == 0 {
			s.log.Info("waiting for a snapshot from the leader; parleyd status shows its progress")
		}
	}
}

// JoinProgress is a new member's progress in fetching the cluster's data.
type JoinProgress struct {
	Joining        bool  // false once the server has the data, or has stopped
	Received, Size int64 // snapshot bytes; 0 until the transfer starts
}

// JoinProgress returns the current progress. It blocks until Serve is running, and returns the zero value if ctx is
// done first.
func (s *Server) JoinProgress(ctx context.Context) JoinProgress {
	answer := make(chan JoinProgress, 1)
	s.post(happening{reached: func() {
		received, size := s.machine.Arriving()
		answer <- JoinProgress{s.machine.Status().Quarantine == replica.Joining, int64(received), int64(size)}
	}})
	select {
	case p := <-answer:
		return p
	case <-s.over:
	case <-ctx.Done():
	}
	return JoinProgress{}
}

const (
	changeTimeout = 8 * time.Second // extended while this server reaches a majority
	// rejectionGracePeriod is how long the leader must keep reporting an obstacle before the change fails. A new leader
	// hasn't heard from any peer yet, so its first reports may be premature.
	rejectionGracePeriod = 2 * time.Second
)

// changeMembers retries a membership change until it is rejected, or has taken effect and appears in this server's
// member list.
func (s *Server) changeMembers(ctx context.Context, c replica.Change) (*wire.Roster, error) {
	ctx, stop := withExtendableTimeout(ctx, changeTimeout, s.reachesMajority)
	defer stop()
	again := time.NewTicker(askAgain)
	defer again.Stop()
	for free := s.now(); ; <-again.C {
		r, err := s.askSelf(ctx, c)
		switch {
		case err != nil:
			return nil, err
		case r.Class == session.Applied && (c.Kind == replica.Lead || s.roster.now().Index >= r.Pos.Index):
			// Save the member list now, for tools that read it next. roster.run logs any failure.
			_ = s.roster.save()
			return s.roster.tell(), nil
		case r.Why == "":
			free = s.now()
		case r.Class == session.Rejected || s.now() >= free+rejectionGracePeriod:
			return nil, status.Error(codes.FailedPrecondition, r.Why)
		}
	}
}
