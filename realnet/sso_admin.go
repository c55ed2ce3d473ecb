package realnet

import (
	"context"

	"parley/realnet/internal/ssoworker"
	"parley/realnet/wire"
)

// AskProvider queries the server running in dir about SSO. It changes nothing in the cluster.
func AskProvider(ctx context.Context, dir string, request *wire.ProviderRequest) (*wire.ProviderReply, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, cancel := context.WithTimeout(ctx, adminReadTimeout+ssoworker.SignInTimeout)
	defer cancel()
	reply, err := wire.NewAdminClient(cc).Provider(ctx, request)
	if err != nil {
		return nil, adminError(err, ErrNoMajority)
	}
	return reply, nil
}

// Provider implements wire.AdminServer.
func (a *admin) Provider(ctx context.Context, r *wire.ProviderRequest) (*wire.ProviderReply, error) {
	return a.server.provider.Admin(ctx, r)
}
