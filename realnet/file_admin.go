package realnet

import (
	"context"
	"errors"
	"io"
	"io/fs"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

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
	f := a.server.files
	ctx := stream.Context()
	select {
	case <-f.scanned: // the replica takes the first list as it is
	case <-ctx.Done():
		return ctx.Err()
	}
	found, err := f.store.Recover(ctx)
	if err == nil && f.disk.away.Load() { // only scan may tell the replica that it is back
		err = blob.ErrAway
	}
	if err != nil {
		return status.Errorf(codes.Internal, "list the files: %v", err)
	}
	f.tellFound(found)
	missing := f.suspectMissing(found)
	if w.GetListOnly() {
		return nil
	}
	for _, c := range append(missing, found...) {
		if !c.Damaged {
			switch err := f.store.Verify(ctx, c.Key, c.Size); {
			case errors.Is(err, blob.ErrDamaged):
				c.Damaged = true
				f.suspect(c.Key)
			case errors.Is(err, fs.ErrNotExist): // it was removed meanwhile
				continue
			case err != nil:
				return status.Errorf(codes.Internal, "check file %d: %v", c.Key.ID, err)
			}
		}
		if err := stream.Send(&wire.CheckedFile{Key: c.Key.String(), Size: c.Size, Damaged: c.Damaged}); err != nil {
			return err
		}
	}
	return nil
}

// suspectMissing tells the replica of the files that have a row and no copy, because it may still count on one. It
// gives those of them that belong on every disk.
func (f *files) suspectMissing(found []blob.Copy) (missing []blob.Copy) {
	s := f.server
	here := make(map[chat.FileKey]bool, len(found))
	for _, c := range found {
		here[c.Key] = true
	}
	for after, more := chat.FileID(0), true; more; {
		var bucket chat.Bucket
		page := make(chan []chat.FileRow, 1)
		s.post(happening{reached: func() {
			var rows []chat.FileRow
			rows, bucket = s.fileRows(after)
			page <- rows
		}})
		select {
		case rows := <-page:
			for _, row := range rows {
				after = row.ID
				if here[row.Key()] || !lacks(f.store.Path(row.Key())) {
					continue
				}
				f.suspect(row.Key())
				if row.State == chat.FileStored && (bucket.URL == "" || row.Bucket != bucket.Since) {
					missing = append(missing, blob.Copy{Key: row.Key(), Size: row.Size, Damaged: true})
				}
			}
			more = len(rows) == filesInPage
		case <-s.over:
			return missing
		}
	}
	return missing
}

// fileRows gives a page of the rows of files, and the bucket in force. The loop calls it.
func (s *Server) fileRows(after chat.FileID) (rows []chat.FileRow, bucket chat.Bucket) {
	if s.machine.Settings() == (chat.Settings{}) { // they were discarded
		return nil, bucket
	}
	for row := range s.machine.Chat().FilesAfter(after) {
		if rows = append(rows, *row); len(rows) == filesInPage {
			break
		}
	}
	return rows, s.machine.Chat().Bucket()
}
