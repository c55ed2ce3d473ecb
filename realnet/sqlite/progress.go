package sqlite

import (
	"context"
	"fmt"
	"path/filepath"

	"parley/core/row"
	"parley/realnet/progress"
)

// OpenWithProgress is Open, and shows on the context's progress line how much of the database is checked.
func OpenWithProgress(ctx context.Context, dir string, want Identity, tables []*row.Table) (*Store, error) {
	line := progress.From(ctx)
	defer line.Start("checking the store", DatabaseSize(dir), progress.Bytes)()
	s, err := open(countingDisk{line: line}, dir, want, tables, false)
	if err != nil {
		return nil, fmt.Errorf("open store %q: %w", dir, err)
	}
	return s, nil
}

// DatabaseSize is the length of the database file of the store in dir, or 0 if that cannot be seen.
func DatabaseSize(dir string) int64 {
	n, _ := system{}.size(filepath.Join(dir, databaseName))
	return n
}

// countingDisk counts what is read from the database file beside SQLite: each page once, when the store opens.
type countingDisk struct {
	system
	line *progress.Line
}

func (d countingDisk) open(path string, flag int) (file, error) {
	f, err := d.system.open(path, flag)
	if err != nil || filepath.Base(path) != databaseName {
		return f, err
	}
	return countingFile{f, d.line}, nil
}

type countingFile struct {
	file
	line *progress.Line
}

func (f countingFile) ReadAt(b []byte, at int64) (int, error) {
	f.line.Add(int64(len(b)))
	return f.file.ReadAt(b, at)
}
