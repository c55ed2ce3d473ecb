package backupfiles

import (
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"parley/core/chat"
	"parley/internal/backup/objstore"
)

// A restore outlasts a short outage, gives up on a long one, and never skips an object because of another's error.
func TestCopyWithRetries(t *testing.T) {
	outage := &objstore.ServiceError{Err: errors.New("503"), IsTemporary: true}
	archived := &objstore.ServiceError{Err: errors.New("archived"), IsAboutObject: true}
	for _, c := range []struct {
		name    string
		failure func(f chat.File, since time.Duration) error
		missing int
	}{
		{"20 seconds of outage", func(_ chat.File, since time.Duration) error { return errorIf(since < 20*time.Second, outage) }, 0},
		{"permanent outage", func(chat.File, time.Duration) error { return outage }, 100},
		{"archived objects", func(f chat.File, _ time.Duration) error { return errorIf(f.ID <= 30, archived) }, 30},
		{"objects that are never available", func(f chat.File, _ time.Duration) error { return errorIf(f.ID <= 30, outage) }, 30},
	} {
		synctest.Test(t, func(t *testing.T) {
			var files []chat.File
			for id := range chat.FileID(100) {
				files = append(files, chat.File{ID: id + 1, Size: 1, Sum: sha256.Sum256([]byte("x"))})
			}
			start := time.Now()
			source := RemoteSource("the bucket", func(_ context.Context, f chat.File) (io.ReadCloser, error) {
				return io.NopCloser(strings.NewReader("x")), c.failure(f, time.Since(start))
			})
			missing, err := CopyWithRetries(t.Context(), "", files, Sources{source}, Discard)
			if err != nil || len(missing) != c.missing {
				t.Errorf("%s: %d missing, error %v; want %d missing", c.name, len(missing), err, c.missing)
			}
		})
	}
}

func errorIf(fails bool, err error) error {
	if fails {
		return err
	}
	return nil
}
