package realnet

import (
	"context"
	"math"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/row"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// RevokeDomain implements wire.AdminServer.
func (a *admin) RevokeDomain(ctx context.Context, _ *wire.RevokeDomainRequest) (*wire.RevokeDomainReply, error) {
	outside, err := a.Outside(ctx, nil)
	if err != nil {
		return nil, err
	}
	if outside.GetKeysInherited() {
		return &wire.RevokeDomainReply{Unconfirmed: true}, nil
	}
	reply := new(wire.RevokeDomainReply)
	if reply.Done, err = a.server.certs.Revoke(ctx); err != nil {
		reply.Problem = worker.ErrorText(err)
	}
	return reply, nil
}

// restoreIsUnconfirmed reports whether the cluster was restored from another one and its audit log has no
// ConfirmRestore since then. Domain.Inherited isn't sufficient, because setting a new domain name clears it but keeps
// the ancestor's CA account and certificates.
func (s *Server) restoreIsUnconfirmed(ctx context.Context) (bool, error) {
	fork := s.home.Fork()
	if fork == 0 {
		return false, nil
	}
	isConfirmed, err := s.hasAction(ctx, fork, func(action chat.Action) bool {
		return action.Kind == chat.InfoOf(chat.ConfirmRestore{}).Name
	})
	return !isConfirmed, err
}

// hasAction reports whether the audit log has a matching record after a log index.
func (s *Server) hasAction(ctx context.Context, after uint64, matches func(chat.Action) bool) (bool, error) {
	if err := s.awaitStored(ctx); err != nil {
		return false, err
	}
	for before := uint64(math.MaxInt64); before > after; {
		page, err := s.store.Rows([]row.Range{chat.ActionRange(before, 500)})
		if err != nil {
			return false, status.Errorf(codes.Internal, "read the audit log: %v", err)
		}
		before = 0
		for _, r := range page.Sets[0] {
			action := chat.ActionOf(r)
			if action.Index > after && matches(action) {
				return true, nil
			}
			before = action.Index
		}
	}
	return false, nil
}
