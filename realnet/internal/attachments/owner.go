package attachments

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"parley/internal/disk"
	"parley/realnet/internal/contact"
	"parley/realnet/internal/datadir"
)

// A server deletes the copies that its rows do not name, so two servers must never share a folder of files. They would
// if DIR/files is a link, and somebody copies DIR. So the folder names the directory that owns it. A lock would not do:
// the owner may be stopped.

// fileOwnerName is a file in the folder of files.
const fileOwnerName = "owner.json"

type fileOwner struct {
	Dir   string `json:"dir"`   // absolute, without links
	Inode uint64 `json:"inode"` // of Dir, which keeps it when it is renamed
}

// ForeignFilesError says that a server's folder of files is outside its directory, and belongs to another one.
type ForeignFilesError struct {
	Folder string // DIR/files
	Owner  string // where that directory was when it last used the folder
	Record string // the file that says so
}

func (e *ForeignFilesError) Error() string {
	return fmt.Sprintf(
		"%s belongs to another server's directory, which was at %q. Two servers would delete each other's files",
		e.Folder, e.Owner,
	)
}

// MayUseFiles fails with a ForeignFilesError if the folder of files in dir belongs to another directory.
// It changes nothing.
func MayUseFiles(dir string) error {
	folder := datadir.FilesPath(dir)
	if !filesAreElsewhere(dir) { // the record of a copy of the folder says nothing
		return nil
	}
	record := filepath.Join(folder, fileOwnerName)
	owner, err := readFileOwner(disk.System{}, record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("read %s: %w. Delete it, if no other server uses %s", record, err, folder)
	}
	// The roots of all disks of a kind have one inode, so the path counts too.
	if owner.Inode != contact.Inode(dir) ||
		(!sameFile(owner.Dir, dir) && sameFile(datadir.FilesPath(owner.Dir), folder)) {
		return &ForeignFilesError{folder, owner.Dir, record}
	}
	return nil
}

func readFileOwner(d disk.Disk, record string) (owner fileOwner, err error) {
	text, err := disk.ReadFile(d, record)
	if err == nil {
		err = json.Unmarshal(text, &owner)
	}
	return owner, err
}

// Claim records that the folder of files belongs to dir, if there is such a folder yet.
func Claim(d disk.Disk, dir string) error {
	if _, err := d.Stat(datadir.FilesPath(dir)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	path, err := filepath.Abs(dir)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	record := filepath.Join(datadir.FilesPath(dir), fileOwnerName)
	owner := fileOwner{path, contact.Inode(dir)}
	if before, _ := readFileOwner(d, record); err != nil || before == owner { // a damaged record is replaced
		return err
	}
	text, _ := json.Marshal(owner) // plain data
	return datadir.ReplaceFileOn(d, record, append(text, '\n'))
}

// filesAreElsewhere tells whether the folder of files is a link or a mount point.
func filesAreElsewhere(dir string) bool {
	if _, err := os.Readlink(datadir.FilesPath(dir)); err == nil {
		return true
	}
	// The system compares the mounts before it looks for the file.
	const none = ".no-such-file"
	return errors.Is(os.Rename(filepath.Join(datadir.FilesPath(dir), none), filepath.Join(dir, none)), syscall.EXDEV)
}

func sameFile(a, b string) bool {
	first, err := os.Stat(a)
	second, failed := os.Stat(b)
	return err == nil && failed == nil && os.SameFile(first, second)
}

// claim keeps copies of the server's directory from using its folder of files. A full disk must not stop the server.
func (f *Service) claim() {
	if f.store.Mounted() != nil {
		return
	}
	if err := Claim(f.cfg.Disk, f.cfg.Dir); err != nil {
		f.host.Log().Warn("cannot record that the folder of files belongs to this directory", "err", err)
	}
}

// isCopy tells whether a server has run with these data in another directory before.
func isCopy(d disk.Disk, dir string) bool {
	last, _ := contact.Read(d, dir) // without it, nothing is known
	return last.Copied(dir)
}

// keepsBucket is the warning of a server that may be a copy. The original may still run, and has newer
// files in the same folder.
const keepsBucket = "it deletes nothing in the bucket, because its directory is a copy or came from another disk. " +
	"If the original never runs again, stop this server, delete " + contact.Name + " in its directory, and start it"
