package realnet

import (
	"context"

	"parley/core/chat"
	"parley/realnet/internal/transfer"
)

// MayUpload says whether a file would be taken now. Like Upload and OpenFile, it fails with a *transfer.Refusal.
func (g *Gateway) MayUpload(ctx context.Context, conn *GatewayConn, who transfer.Caller, key uint64, size int64) error {
	return g.server.files.MayUpload(ctx, transferConn{conn.guest}, who, key, size)
}

// Upload takes a file, and returns when it is stored. It checks all that MayUpload does before it reads a byte.
func (g *Gateway) Upload(
	ctx context.Context, conn *GatewayConn, who transfer.Caller, u transfer.Upload,
) (chat.File, error) {
	return g.server.files.Upload(ctx, transferConn{conn.guest}, who, u)
}

// OpenFile opens a file that the caller may read. If this server lacks it, the first read fetches it. ctx
// also bounds the reads.
func (g *Gateway) OpenFile(
	ctx context.Context, conn *GatewayConn, who transfer.Caller, id chat.FileID,
) (*transfer.Download, error) {
	return g.server.files.OpenFile(ctx, transferConn{conn.guest}, who, id)
}
