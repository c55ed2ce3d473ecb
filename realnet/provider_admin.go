package realnet

import (
	"context"

	"parley/realnet/internal/ssoworker"
	"parley/realnet/wire"
)

// AskProvider asks the server that runs in dir about company sign-in. It changes nothing in the cluster.
func AskProvider(ctx context.Context, dir string, request *wire.ProviderRequest) (*wire.ProviderReply, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(ctx, pageWithin+ssoworker.SignInTimeout)
	defer cancel()
	reply, err := wire.NewAdminClient(cc).Provider(ctx, request)
	if err != nil {
		return nil, adminError(err, errNoMajority)
	}
	return reply, nil
}

// Provider implements the wire's Admin.
func (a *admin) Provider(ctx context.Context, r *wire.ProviderRequest) (*wire.ProviderReply, error) {
	return a.server.provider.Admin(ctx, r)
}
