package sqlite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

// writingMeanwhile changes a file whenever the copy asks whether to go on, until no writes are left.
type writingMeanwhile struct {
	context.Context
	file string
	left *int
}

func (w writingMeanwhile) Err() error {
	if *w.left == 0 {
		return nil
	}
	*w.left--
	return os.WriteFile(w.file, fmt.Appendf(nil, "%d", *w.left), 0o600)
}

// A copy of a running store is made again if a file has changed meanwhile, and is refused if that never ends.
func TestCopyRunningNoticesWrites(t *testing.T) {
	for writes, want := range map[int]error{2: nil, 100: ErrChanging} {
		dir := t.TempDir()
		to := filepath.Join(t.TempDir(), "copy")
		ctx := writingMeanwhile{context.Background(), filepath.Join(dir, databaseName), &writes}
		if err := os.WriteFile(ctx.file, []byte("first"), 0o600); err != nil {
			t.Fatal(err)
		}
		err := CopyRunning(ctx, dir, to)
		if text, _ := os.ReadFile(filepath.Join(to, databaseName)); !errors.Is(err, want) ||
			(err == nil && string(text) != "0") {
			t.Errorf("the copy has %q with error %v, want %v", text, err, want)
		}
	}
}
