package realnet

import (
	"google.golang.org/grpc"

	"parley/realnet/wire"
)

// This file lets an operator upload and download attachments through the admin socket, for imports and exports. These
// transfers need no device, and have no minimum rate because an import may have to wait for its source.

// UploadFile implements wire.AdminServer.
func (a *admin) UploadFile(stream grpc.BidiStreamingServer[wire.UploadPart, wire.UploadReply]) error {
	if !a.transfers.TryRLock() {
		return a.server.files.Interrupted()
	}
	defer a.transfers.RUnlock()
	return a.server.files.UploadForOperator(stream)
}

// DownloadFile implements wire.AdminServer.
func (a *admin) DownloadFile(r *wire.DownloadRequest, stream grpc.ServerStreamingServer[wire.DownloadPart]) error {
	if !a.transfers.TryRLock() {
		return a.server.files.Interrupted()
	}
	defer a.transfers.RUnlock()
	return a.server.files.DownloadForOperator(r, stream)
}
