package attachments

import (
	"errors"
	"io/fs"
	"os"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/realnet/internal/blob"
	"parley/realnet/wire"
)

// CheckFiles serves realnet.CheckFiles and realnet.FindFiles.
func (f *Service) CheckFiles(w *wire.CheckFilesRequest, stream grpc.ServerStreamingServer[wire.CheckedFile]) error {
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
func (f *Service) suspectMissing(found []blob.Copy) (missing []blob.Copy) {
	here := make(map[chat.FileKey]bool, len(found))
	for _, c := range found {
		here[c.Key] = true
	}
	for after, more := chat.FileID(0), true; more; {
		rows, bucket := f.host.FileRows(after, rowsInPage)
		for _, row := range rows {
			after = row.ID
			if here[row.Key()] || !isAbsent(f.store.Path(row.Key())) {
				continue
			}
			f.suspect(row.Key())
			if row.State == chat.FileStored && (bucket.URL == "" || row.Bucket != bucket.Since) {
				missing = append(missing, blob.Copy{Key: row.Key(), Size: row.Size, Damaged: true})
			}
		}
		more = len(rows) == rowsInPage
	}
	return missing
}

const rowsInPage = 1000

func isAbsent(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
