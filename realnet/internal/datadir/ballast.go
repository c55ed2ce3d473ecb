package datadir

import (
	"crypto/rand"
	"errors"
	"os"
)

// MakeBallast creates a file that reserves size bytes of disk space. A size of 0 removes the file.
func MakeBallast(path string, size int64) error {
	if size == 0 {
		return os.Remove(path)
	}
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	InheritOwner(path)
	if err := errors.Join(allocate(f, size), f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}

// writeAll fills f with size random bytes, which no file system can compress or store sparsely.
func writeAll(f *os.File, size int64) error {
	block := make([]byte, 1<<20)
	for size > 0 {
		rand.Read(block) // never fails
		n, err := f.Write(block[:min(size, int64(len(block)))])
		if err != nil {
			return err
		}
		size -= int64(n)
	}
	return nil
}
