package setup

import (
	"errors"
	"os"
	"path/filepath"
)

// ReplaceFile durably gives a file that only its owner may read new content: all of it, or none.
func ReplaceFile(file string, text []byte) error {
	dir := filepath.Dir(file)
	_ = os.Remove(file + ".new") // one that is there may be readable by others, or a link. If it stays, the next step fails
	f, err := os.OpenFile(file+".new", os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	_, err = f.Write(text)
	if err = errors.Join(err, giveToOwnerOf(dir, f), f.Sync(), f.Close()); err != nil {
		return err
	}
	return errors.Join(os.Rename(f.Name(), file), SyncDir(dir))
}

// SyncDir makes the entries of a directory durable.
func SyncDir(dir string) error {
	d, err := os.Open(dir)
	if err != nil {
		return err
	}
	return errors.Join(d.Sync(), d.Close())
}
