package schedule

import (
	"context"
	"errors"
	"io"

	"parley/internal/backup/objstore"
	"parley/realnet/backup"
)

// readBackupHead checks an unencrypted backup without storing it, and returns its head.
func readBackupHead(ctx context.Context, store objstore.Store, e objstore.Entry) (backup.Head, error) {
	if e.Folder {
		return backup.Head{}, errors.New("it is not a regular file")
	} else if e.IsArchived {
		return backup.Head{}, objstore.ErrArchived
	}
	r := &objectReader{ctx: ctx, open: func() (io.ReadCloser, error) { return store.Get(ctx, e.Name) }}
	defer r.close()
	return backup.ReadHead(r, e.Size)
}

// objectReader is an io.ReaderAt over a download, for a single goroutine that mostly reads forwards. Reading backwards
// restarts the download.
type objectReader struct {
	ctx    context.Context
	open   func() (io.ReadCloser, error)
	body   io.ReadCloser // nil if no download is open
	offset int64         // offset of the next byte of body
}

func (r *objectReader) ReadAt(p []byte, offset int64) (n int, err error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	if r.body == nil || offset < r.offset {
		r.close()
		if r.body, err = r.open(); err != nil {
			return 0, err
		}
	}
	if _, err = io.CopyN(io.Discard, r.body, offset-r.offset); err == nil {
		n, err = io.ReadFull(r.body, p)
		r.offset = offset + int64(n)
	}
	if err == nil {
		return n, nil
	}
	r.close()
	if err == io.EOF || err == io.ErrUnexpectedEOF { // a dropped connection returns neither error
		return n, io.EOF
	}
	return n, err
}

func (r *objectReader) close() {
	if r.body != nil {
		_ = r.body.Close() // opened read-only
	}
	r.body = nil
	r.offset = 0
}
