package realnet

import (
	"context"
	"errors"
	"io"

	"google.golang.org/grpc"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
	"parley/realnet/wire"
)

// HoldFiles keeps the server in dir from removing copies of files, until release is called or this process ends. It
// need not run.
func HoldFiles(dir string) (release func(), err error) {
	store, err := blob.Open(datadir.FilesPath(dir))
	if err != nil {
		return nil, err
	}
	return store.Hold()
}

const filesInPage = 1000

// SurveyFiles asks the server that runs in dir for a page of the files behind after that are lost, or that some member
// is not known to hold.
func SurveyFiles(ctx context.Context, dir string, after chat.FileID) (*replica.FileSurvey, error) {
	page, err := askPage(ctx, dir, wire.AdminClient.SurveyFiles, &wire.SurveyFilesRequest{After: uint64(after)})
	if err != nil {
		return nil, err
	}
	return wire.DecodeFileSurvey(page)
}

// SurveyFiles implements the wire's Admin.
func (a *admin) SurveyFiles(ctx context.Context, w *wire.SurveyFilesRequest) (*wire.FileSurvey, error) {
	r, err := a.server.askUntilDecided(ctx, replica.SurveyFiles{After: chat.FileID(w.GetAfter()), Limit: filesInPage})
	if err != nil {
		return nil, err
	}
	return wire.EncodeFileSurvey(r.Survey), nil
}

// CheckFiles has the server that runs in dir hash all of its copies of files now, and tells each result. A copy that
// belongs there and is gone counts as damaged. The server fetches those again, and takes up the copies that were put
// into its directory since it started. That needs no majority.
func CheckFiles(ctx context.Context, dir string, each func(key chat.FileKey, size int64, damaged bool)) error {
	return checkFiles(ctx, dir, &wire.CheckFilesRequest{}, each)
}

// FindFiles is CheckFiles without the hashing of all copies. The server hashes those that are new to it,
// after the call.
func FindFiles(ctx context.Context, dir string) error {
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
			key, _ := chat.ParseFileKey(checked.GetKey()) // the server has written it
			each(key, checked.GetSize(), checked.GetDamaged())
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return adminError(err, errors.New("the server ended before it had checked all files"))
}

// CheckFiles implements the wire's Admin.
func (a *admin) CheckFiles(w *wire.CheckFilesRequest, stream grpc.ServerStreamingServer[wire.CheckedFile]) error {
	return a.server.files.CheckFiles(w, stream)
}
