package transport

import (
	"context"

	"google.golang.org/grpc"
	grpcpeer "google.golang.org/grpc/peer"

	"parley/realnet/internal/fingerprint"
	"parley/realnet/wire"
)

// AskDetails is AskStatus for a caller that may have a wire.StatusKey. The proof depends on the key that the server
// shows, so a first call finds that out, and a second one brings the proof. If only the second fails, the reply has no
// details.
func (t Target) AskDetails(ctx context.Context, cc *grpc.ClientConn, statusKey []byte) (*wire.StatusReply, error) {
	var server grpcpeer.Peer
	public, err := t.AskStatus(ctx, cc, grpc.Peer(&server))
	if err != nil || len(statusKey) == 0 || !public.GetDetailsHidden() {
		return public, err
	}
	proof := wire.ProveStatus(statusKey, fingerprint.Bytes(ShownKey(&server)))
	if detailed, err := wire.NewChatClient(cc).Status(ctx, &wire.StatusRequest{Proof: proof}); err == nil {
		return detailed, nil
	}
	return public, nil
}
