package realnet

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

const surveyPageSize = 1000

// SurveyFiles asks the server running in dir for a page of the attachments that are lost, or that some member isn't
// known to hold. The page starts after the given ID.
func SurveyFiles(ctx context.Context, dir string, after chat.FileID) (*replica.FileSurvey, error) {
	page, err := callAdmin(ctx, dir, wire.AdminClient.SurveyFiles, &wire.SurveyFilesRequest{After: uint64(after)})
	if err != nil {
		return nil, err
	}
	return wire.DecodeFileSurvey(page)
}

// SurveyFiles implements wire.AdminServer.
func (a *admin) SurveyFiles(ctx context.Context, w *wire.SurveyFilesRequest) (*wire.FileSurvey, error) {
	r, err := a.server.askUntilDecided(ctx, replica.SurveyFiles{After: chat.FileID(w.GetAfter()), Limit: surveyPageSize})
	if err != nil {
		return nil, err
	}
	return wire.EncodeFileSurvey(r.Survey), nil
}

// CheckFiles asks the server running in dir to verify the hashes of all its attachments now, and passes every result to
// the callback. A missing attachment is reported as damaged. The server fetches damaged attachments again, and adopts
// any that were placed in its directory since it started. No majority is needed.
func CheckFiles(ctx context.Context, dir string, each func(key chat.FileKey, size int64, damaged bool)) error {
	return checkFiles(ctx, dir, &wire.CheckFilesRequest{}, each)
}

// RescanFiles is like CheckFiles, but only makes the server rescan its directory. The server verifies newly found
// attachments after the call returns.
func RescanFiles(ctx context.Context, dir string) error {
	return checkFiles(ctx, dir, &wire.CheckFilesRequest{ListOnly: true}, func(chat.FileKey, int64, bool) {})
}

func checkFiles(
	ctx context.Context, dir string, request *wire.CheckFilesRequest, each func(chat.FileKey, int64, bool),
) error {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return err
	}
	defer cc.Close()
	stream, err := wire.NewAdminClient(cc).CheckFiles(ctx, request)
	for err == nil {
		var checked *wire.CheckedFile
		if checked, err = stream.Recv(); err == nil {
			key, _ := chat.ParseFileKey(checked.GetKey()) // the server only sends valid keys
			each(key, checked.GetSize(), checked.GetDamaged())
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return adminError(err, errors.New("the server exited before it had checked all files"))
}

// CheckFiles implements wire.AdminServer.
func (a *admin) CheckFiles(w *wire.CheckFilesRequest, stream grpc.ServerStreamingServer[wire.CheckedFile]) error {
	return a.server.files.CheckFiles(w, stream)
}
