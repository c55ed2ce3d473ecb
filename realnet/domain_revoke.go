package realnet

import (
	"context"
	"errors"
	"math"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/row"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// ErrUnconfirmed says that a restored cluster has refused something that would harm the cluster that it was made from.
var ErrUnconfirmed = errors.New("this cluster was made from another one, which may still use these keys")

// RevokeDomain has the server that runs in dir deactivate the cluster's account at its CA, and revoke all certificates.
// It returns a sentence for each step that has succeeded, also with an error. The cluster keeps its keys, so the call
// can be repeated.
func RevokeDomain(ctx context.Context, dir string) (done []string, err error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).RevokeDomain(ctx, &wire.RevokeDomainRequest{})
	switch {
	case err != nil:
		err = adminError(err, errors.New("the server has not finished asking the CA"))
	case reply.GetUnconfirmed():
		err = ErrUnconfirmed
	case reply.GetProblem() != "":
		err = errors.New(reply.GetProblem())
	}
	return reply.GetDone(), err
}

// RevokeDomain implements the wire's Admin.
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

// restoreIsUnconfirmed says that the cluster was made from another one, and that its record of actions has no
// ConfirmRestore since. Domain.Inherited cannot tell: a new name ends that, and keeps the ancestor's account and
// certificates.
func (s *Server) restoreIsUnconfirmed(ctx context.Context) (bool, error) {
	fork := s.home.fork()
	if fork == 0 {
		return false, nil
	}
	if err := s.awaitStored(ctx); err != nil {
		return true, err
	}
	for before := uint64(math.MaxInt64); before > fork; {
		page, err := s.store.Rows([]row.Range{chat.ActionRange(before, 500)})
		if err != nil {
			return true, status.Errorf(codes.Internal, "read the record of actions: %v", err)
		}
		before = 0
		for _, r := range page.Sets[0] {
			action := chat.ActionOf(r)
			if action.Index > fork && action.Kind == chat.InfoOf(chat.ConfirmRestore{}).Name {
				return false, nil
			}
			before = action.Index
		}
	}
	return true, nil
}
