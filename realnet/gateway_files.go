package realnet

import (
	"context"

	"parley/core/chat"
	"parley/realnet/internal/transfer"
)

// MayUpload returns nil if an upload would currently be accepted. As with Upload and OpenFile, its error is a
// *transfer.Rejection.
func (g *Gateway) MayUpload(ctx context.Context, conn *GatewayConn, who transfer.Caller, key uint64, size int64) error {
	return g.server.files.MayUpload(ctx, transferConn{conn.guest}, who, key, size)
}

// Upload receives an attachment and returns once it is stored. It performs the checks of MayUpload before it reads any
// data.
func (g *Gateway) Upload(
	ctx context.Context, conn *GatewayConn, who transfer.Caller, u transfer.Upload,
) (chat.File, error) {
	return g.server.files.Upload(ctx, transferConn{conn.guest}, who, u)
}

// OpenFile opens an attachment that the caller is allowed to read. If this server has no copy, the first read fetches
// one. ctx also applies to the reads.
func (g *Gateway) OpenFile(
	ctx context.Context, conn *GatewayConn, who transfer.Caller, id chat.FileID,
) (*transfer.Download, error) {
	return g.server.files.OpenFile(ctx, transferConn{conn.guest}, who, id)
}
