package transport

import (
	"context"

	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/wire"
)

// AskDetails is like AskStatus, but also requests the protected details if the caller has a wire.StatusKey. The proof
// of that key depends on the server's TLS key, so a first call learns the TLS key and a second call sends the proof. If
// only the second call fails, AskDetails returns the status without details.
func (t Target) AskDetails(ctx context.Context, cc *grpc.ClientConn, statusKey []byte) (*wire.StatusReply, error) {
	var server grpcpeer.Peer
	public, err := t.AskStatus(ctx, cc, grpc.Peer(&server))
	if err != nil || len(statusKey) == 0 || !public.GetDetailsHidden() {
		return public, err
	}
	proof := wire.ProveStatus(statusKey, fingerprint.Bytes(PresentedKey(&server)))
	if detailed, err := wire.NewChatClient(cc).Status(ctx, &wire.StatusRequest{Proof: proof}); err == nil {
		return detailed, nil
	}
	return public, nil
}
