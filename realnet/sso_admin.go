package realnet

import (
	"context"

	"parley/realnet/wire"
)

// Provider implements wire.AdminServer.
func (a *admin) Provider(ctx context.Context, r *wire.ProviderRequest) (*wire.ProviderReply, error) {
	return a.server.provider.Admin(ctx, r)
}
