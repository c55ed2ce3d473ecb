package serverdir

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"parley/core/chat"
	"parley/internal/sys/durable"
	"parley/realnet/internal/attachments"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
)

// This file gives backup and repair tools access to attachments. They need only a server's directory, whether or not
// that server is running.

// ForeignFilesError means that a server's attachments folder is outside its data directory and belongs to another data
// directory. It has three string fields: Folder is DIR/files, Owner is the path of the other directory when it last
// used the folder, and Record is the file that names the owner.
type ForeignFilesError = attachments.ForeignFilesError

// CheckFilesOwner returns a ForeignFilesError if the attachments folder in dir belongs to another data directory. It
// modifies nothing.
func CheckFilesOwner(dir string) error { return attachments.CheckOwner(dir) }

// FileFolder is the attachments folder of a data directory.
type FileFolder struct {
	store *blob.Store
	err   error // set if the store couldn't be opened
}

// FilesIn returns the attachments folder of the server in dir, without modifying it.
func FilesIn(dir string) FileFolder {
	store, err := blob.Open(datadir.FilesPath(dir))
	return FileFolder{store, err}
}

// CheckMounted returns an error, including the remedy, if the folder is on a disk that isn't mounted.
func (d FileFolder) CheckMounted() error {
	if d.err != nil {
		return nil // Get and Put report it
	}
	if err := d.store.CheckMounted(); err != nil {
		return fmt.Errorf("%w. %s", err, attachments.MountAdvice(d.store))
	}
	return nil
}

// Get opens an attachment without verifying its contents. It returns fs.ErrNotExist if the folder has no copy.
func (d FileFolder) Get(_ context.Context, f chat.File) (io.ReadCloser, error) {
	if d.err != nil {
		return nil, d.err
	}
	opened, err := os.Open(d.store.Path(f.Key()))
	if err != nil {
		return nil, err
	}
	return opened, nil
}

// Put verifies the contents of r and stores them durably as attachment f. Call RescanFiles to make a running server
// notice the new copy.
func (d FileFolder) Put(ctx context.Context, f chat.File, r io.Reader) error {
	if d.err != nil {
		return d.err
	}
	return d.store.Put(ctx, f.Key(), f.Size, r)
}

// CopyUnreferenced copies every attachment that isn't in files into the directory to, and returns how many it copied. It
// skips those that are known or found to be corrupt.
func (d FileFolder) CopyUnreferenced(ctx context.Context, files []chat.File, to string) (n int64, err error) {
	if d.err != nil {
		return 0, d.err
	}
	named := map[chat.FileKey]bool{}
	for _, f := range files {
		named[f.Key()] = true
	}
	spare, err := blob.Open(to)
	if err != nil {
		return 0, err
	}
	copies, err := d.store.List()
	if err != nil {
		return 0, err
	}
	for _, c := range copies {
		if named[c.Key] || c.Damaged {
			continue
		}
		if err := linkOrCopy(ctx, d.store, spare, c); err == nil {
			n++
		} else if !errors.Is(err, blob.ErrMismatch) {
			return n, err
		}
	}
	return n, nil
}

// linkOrCopy adds an attachment to another store. It uses a hard link if possible, which takes no extra space.
func linkOrCopy(ctx context.Context, from, to *blob.Store, c blob.Copy) error {
	shard := filepath.Dir(to.Path(c.Key))
	if os.MkdirAll(shard, 0o700) == nil && os.Link(from.Path(c.Key), to.Path(c.Key)) == nil {
		return errors.Join(durable.SyncDir(shard), durable.SyncDir(filepath.Dir(shard)))
	}
	f, err := os.Open(from.Path(c.Key))
	if err != nil {
		return err
	}
	defer f.Close()
	return to.Put(ctx, c.Key, c.Size, f)
}

// HoldFiles prevents the server in dir from deleting attachments until release is called or this process exits. The
// server need not be running.
func HoldFiles(dir string) (release func(), err error) {
	store, err := blob.Open(datadir.FilesPath(dir))
	if err != nil {
		return nil, err
	}
	return store.BlockRemovals()
}
