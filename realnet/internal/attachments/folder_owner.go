package attachments

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"parley/internal/sys/bounded"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/internal/lastcontact"
)

// A server deletes any copy that has no row, so two servers must never share an attachments folder. That would happen
// if DIR/files is a symlink and an operator copies DIR. The folder therefore contains a record of the data directory
// that owns it. A lock would not be enough, because the owner may be stopped.

// ownerFileName is the name of the ownership record in the attachments folder.
const ownerFileName = "owner.json"

type ownerRecord struct {
	Dir   string `json:"dir"`   // absolute, with symlinks resolved
	Inode uint64 `json:"inode"` // Dir's inode number, which survives a rename
}

// ForeignFilesError reports that a server's attachments folder is outside its data directory and belongs to another
// one. It is exported as serverdir.ForeignFilesError.
type ForeignFilesError struct {
	Folder string // DIR/files
	Owner  string // the owning directory's path when it last used the folder
	Record string // the path of the ownership record
}

func (e *ForeignFilesError) Error() string {
	return fmt.Sprintf(
		"%s belongs to another server, whose data directory was %q. Two servers that share it would delete each other's files",
		e.Folder, e.Owner,
	)
}

// CheckOwner returns a *ForeignFilesError if the attachments folder in dir belongs to another data directory. It
// changes nothing.
func CheckOwner(dir string) error {
	folder := datadir.FilesPath(dir)
	if !isLinkOrMount(dir) { // the folder was copied along with dir, so its record doesn't apply
		return nil
	}
	record := filepath.Join(folder, ownerFileName)
	owner, err := readOwnerRecord(disk.System{}, record)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err != nil {
		return fmt.Errorf("read %s: %w. Delete it, if no other server uses %s", record, err, folder)
	}
	// The root directories of all file systems of one type have the same inode number, so compare the paths too.
	if owner.Inode != lastcontact.Inode(dir) ||
		(!sameFile(owner.Dir, dir) && sameFile(datadir.FilesPath(owner.Dir), folder)) {
		return &ForeignFilesError{folder, owner.Dir, record}
	}
	return nil
}

func readOwnerRecord(d disk.Disk, record string) (owner ownerRecord, err error) {
	text, err := disk.ReadFile(d, record, bounded.Record)
	if err == nil {
		err = json.Unmarshal(text, &owner)
	}
	return owner, err
}

// RecordOwner records that the attachments folder belongs to dir. It does nothing if the folder doesn't exist yet.
func RecordOwner(d disk.Disk, dir string) error {
	if _, err := d.Stat(datadir.FilesPath(dir)); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	path, err := filepath.Abs(dir)
	if err == nil {
		path, err = filepath.EvalSymlinks(path)
	}
	record := filepath.Join(datadir.FilesPath(dir), ownerFileName)
	owner := ownerRecord{path, lastcontact.Inode(dir)}
	if before, _ := readOwnerRecord(d, record); err != nil || before == owner { // a corrupt record is replaced
		return err
	}
	text, _ := json.Marshal(owner) // can't fail
	return datadir.ReplaceFileOn(d, record, append(text, '\n'))
}

// isLinkOrMount reports whether the attachments folder in dir is a symlink or a mount point.
func isLinkOrMount(dir string) bool {
	if _, err := os.Readlink(datadir.FilesPath(dir)); err == nil {
		return true
	}
	// A rename across mounts fails with EXDEV even if the file doesn't exist, because the kernel compares the mounts
	// first.
	const none = ".no-such-file"
	return errors.Is(os.Rename(filepath.Join(datadir.FilesPath(dir), none), filepath.Join(dir, none)), syscall.EXDEV)
}

func sameFile(a, b string) bool {
	first, err := os.Stat(a)
	second, failed := os.Stat(b)
	return err == nil && failed == nil && os.SameFile(first, second)
}

// recordOwnership records this server as the owner of the attachments folder. It only logs a failure, because a full
// disk must not stop the server.
func (s *Service) recordOwnership() {
	if s.store.CheckMounted() != nil {
		return
	}
	if err := RecordOwner(s.cfg.Disk, s.cfg.Dir); err != nil {
		s.host.Log().Warn("cannot record that the attachments folder belongs to this data directory", "err", err)
	}
}

// isCopiedDir reports whether a server has run with this data in another directory before.
func isCopiedDir(d disk.Disk, dir string) bool {
	last, _ := lastcontact.Read(d, dir) // without the record, assume that dir is not a copy
	return last.IsCopy(dir)
}

// copiedDirWarning explains why a server whose directory may be a copy deletes nothing from the bucket. The original
// server may still be running, and may have newer files in the same bucket folder.
const copiedDirWarning = "this server deletes nothing from the bucket, because its data directory was copied or moved from another disk. If the original will never run again, stop this server, delete " +
	lastcontact.Name + " in its directory, and start it"
