package sqlite

import (
	"context"
	"path/filepath"

	"parley/core/row"
	"parley/internal/sys/disk"
	"parley/realnet/progress"
)

// OpenWithProgress is like Open, but shows the progress of the integrity check on the context's progress line.
func OpenWithProgress(ctx context.Context, dir string, want Identity, tables []*row.Table) (*Store, error) {
	line := progress.From(ctx)
	defer line.Start("checking the store", DatabaseSize(dir), progress.Bytes)()
	return OpenOn(countingDisk{line: line}, dir, want, tables)
}

// DatabaseSize returns the size of the database file of the store in dir, or 0 if it can't be determined.
func DatabaseSize(dir string) int64 {
	n, _ := disk.System{}.Size(filepath.Join(dir, databaseName))
	return n
}

// countingDisk reports direct reads of the database file (those that bypass SQLite) as progress. Opening a store reads
// each page once in this way.
type countingDisk struct {
	disk.System
	line *progress.Line
}

func (d countingDisk) Open(path string, flag int) (disk.File, error) {
	f, err := d.System.Open(path, flag)
	if err != nil || filepath.Base(path) != databaseName {
		return f, err
	}
	return countingFile{f, d.line}, nil
}

type countingFile struct {
	disk.File
	line *progress.Line
}

func (f countingFile) ReadAt(b []byte, at int64) (int, error) {
	f.line.Add(int64(len(b)))
	return f.File.ReadAt(b, at)
}
