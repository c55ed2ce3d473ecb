package realnet

import (
	"context"
	"errors"

	"parley/realnet/wire"
)

// ErrUnconfirmed says that a restored cluster has refused something that would harm the cluster that it was made from.
var ErrUnconfirmed = errors.New("this cluster was made from another one, which may still use these keys")

// RevokeDomain has the server that runs in dir deactivate the cluster's account at its CA, and revoke all certificates. It returns a
// sentence for each step that has succeeded, also with an error. The cluster keeps its keys, so the call can be repeated.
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
	// A drill that got another name still has the original's keys, so all else that it has inherited counts too.
	if outside.GetDomainInherited() || outside.GetPushInherited() || outside.GetBucket() != "" && outside.GetBucketEpoch() != a.server.home.Epoch {
		return &wire.RevokeDomainReply{Unconfirmed: true}, nil
	}
	reply := new(wire.RevokeDomainReply)
	if reply.Done, err = a.server.certs.Revoke(ctx); err != nil {
		reply.Problem = problemOf(err)
	}
	return reply, nil
}
