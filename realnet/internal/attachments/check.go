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

// CheckFiles serves operator.CheckFiles and operator.RescanFiles. It lists the copies on the disk and reports them to
// the replica. Unless the request is ListOnly, it then verifies each copy and streams the results.
func (s *Service) CheckFiles(w *wire.CheckFilesRequest, stream grpc.ServerStreamingServer[wire.CheckedFile]) error {
	ctx := stream.Context()
	select {
	case <-s.firstScanDone: // the replica treats its first list of files as complete, so the startup scan must report first
	case <-ctx.Done():
		return ctx.Err()
	}
	found, err := s.store.Recover(ctx)
	if err == nil && s.disk.unmounted.Load() { // only scan may report that the disk is mounted again
		err = blob.ErrNotMounted
	}
	if err != nil {
		return status.Errorf(codes.Internal, "list the files: %v", err)
	}
	s.reportFound(found)
	missing := s.reportMissing(found)
	if w.GetListOnly() {
		return nil
	}
	for _, c := range append(missing, found...) {
		if !c.Damaged {
			switch err := s.store.Verify(ctx, c.Key, c.Size); {
			case errors.Is(err, blob.ErrCorrupt):
				c.Damaged = true
				s.reportBadCopy(c.Key)
			case errors.Is(err, fs.ErrNotExist): // the copy was deleted after the listing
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

// reportMissing reports every file that has a row but no local copy, because the replica may still believe that the
// copy exists. It returns those that every server should hold, which are the stored files that are not in the bucket.
func (s *Service) reportMissing(found []blob.Copy) (missing []blob.Copy) {
	here := make(map[chat.FileKey]bool, len(found))
	for _, c := range found {
		here[c.Key] = true
	}
	for after, more := chat.FileID(0), true; more; {
		rows, bucket := s.host.FileRows(after, rowsPerPage)
		for _, row := range rows {
			after = row.ID
			if here[row.Key()] || !isAbsent(s.store.Path(row.Key())) {
				continue
			}
			s.reportBadCopy(row.Key())
			if row.State == chat.FileStored && (bucket.URL == "" || row.Bucket != bucket.Since) {
				missing = append(missing, blob.Copy{Key: row.Key(), Size: row.Size, Damaged: true})
			}
		}
		more = len(rows) == rowsPerPage
	}
	return missing
}

const rowsPerPage = 1000

func isAbsent(path string) bool {
	_, err := os.Lstat(path)
	return errors.Is(err, fs.ErrNotExist)
}
