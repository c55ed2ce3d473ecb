package backupfiles

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/objstore"
	"parley/internal/sys/bounded"
)

// Scheduled backups store their attachments in one shared folder next to the backup files. An attachment is kept as
// long as any NAME.backup there references it, regardless of which server wrote that backup.
//
// Servers that share the storage have no locks. Instead, each writes an intent file (a "note") and then reads those of
// the others. A "claim" lists attachments that a new backup needs, and a "notice" lists attachments that are about to
// be deleted:
//
//	Add                                    Sweep
//	1. write a claim with all its files    1. find the files that no claim or backup references
//	2. abort if a notice lists any         2. write a notice that lists them
//	3. copy the files that are absent      3. reread the claims, and then the backups
//	4. publish the backup                  4. delete the files that are still unreferenced
//	5. remove the claim                    5. remove the notice
//
// If the claim was written first, Sweep sees either the claim or the backup. Otherwise Add sees the notice, or finds
// that the file is gone. A crash can leave a claim, a notice or unreferenced files, but never a backup without its
// attachments. The same server's next run cleans them up.
const (
	FolderName   = "parley-files"
	notesFolder  = FolderName + "/in-progress"
	claimSuffix  = ".adding"
	noticeSuffix = "removing"
)

// Folder is one server's view of the directory or bucket that holds scheduled backups.
type Folder struct {
	Store  objstore.Store
	Prefix string // name prefix of this server's backups

	// Fits reports whether there is currently space for size more bytes. If it is nil, space is unlimited.
	Fits func(size int64) bool
	// Recheck selects a sample of copies. CheckAttachments reads them to detect bit rot, and Add replaces those that
	// are encrypted and have no known checksum. If Recheck is nil, the sample is empty.
	Recheck func([]chat.File) []chat.File
	// Versions is what earlier calls of CheckAttachments have found. It may be nil.
	Versions *Versions
	// OnFullCheck is called before CheckAttachments reads all copies, because a selected one was damaged. It may be nil.
	OnFullCheck func()
	// Removed reports whether the server that wrote a claim or notice was removed from the cluster. It may be nil.
	Removed func(note string) bool

	// Base optionally names an earlier backup whose attachments are known to be in the folder. If it has all that the
	// new backup needs, Add doesn't list the folder.
	Base string

	// Recipients are the keys for which Add encrypts. If it is nil, Add doesn't encrypt.
	Recipients *backupcrypt.Recipients
	// Manifest describes the encrypted backup that Add publishes. Add fills in the recipients and files.
	Manifest Manifest
}

// attachmentPath returns the path of an attachment within folder. Servers use the same layout in their data
// directories.
func attachmentPath(folder string, key chat.FileKey) string {
	return path.Join(folder, fmt.Sprintf("%02x", uint8(key.ID)), key.String())
}

// FolderSource returns a Source that reads from a folder of p, which is either FolderName or a server's attachment folder.
func FolderSource(name string, p objstore.Store, folder string) Source {
	return Source{name, func(ctx context.Context, f chat.File) (io.ReadCloser, error) {
		return p.Get(ctx, attachmentPath(folder, f.Key()))
	}}
}

// Add copies the attachments that are absent from the folder and then calls publish, which must create the named backup
// with references to them. It returns the attachments that it could not copy.
func (d Folder) Add(
	ctx context.Context, name string, files []chat.File, from Sources, publish func() error,
) ([]MissingFile, error) {
	keys := keySet{}
	for _, f := range files {
		c := d.storedForm(f)
		keys[c.Key()] = true
	}
	claim := name + claimSuffix
	if err := d.writeIntentFile(ctx, claim, keys); err != nil {
		return nil, err
	}
	_ = d.clearIntentFiles(ctx, claim) // Sweep reports the error, which must not block the backup
	err := d.readIntentFiles(ctx, noticeSuffix, func(note string, key chat.FileKey) error {
		if keys[key] && path.Base(note) != d.Prefix+noticeSuffix { // this server's own notice is obsolete
			return fmt.Errorf(
				"another server is deleting file %d, which this backup needs. If that server is permanently lost, delete %s in the backup location",
				key.ID, note,
			)
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	missing, err := d.copyMissing(ctx, name, files, from)
	if err != nil {
		// Keep the claim, so that the next attempt doesn't have to copy everything again.
		return nil, err
	}
	if err := publish(); err != nil {
		return nil, err
	}
	// If this fails, Sweep removes the claim.
	_ = d.Store.Remove(ctx, path.Join(notesFolder, claim))
	return missing, nil
}

// copyMissing performs step 3 of Add. For an encrypted backup, it also writes the manifest.
func (d Folder) copyMissing(ctx context.Context, name string, files []chat.File, from Sources) ([]MissingFile, error) {
	if known, isCovered := d.baseBackupHasAll(ctx, files); isCovered {
		if d.Recipients == nil {
			return nil, nil
		}
		return nil, d.writeManifest(ctx, name, files, known)
	}
	have, err := d.list(ctx)
	if err != nil {
		return nil, err
	}
	known, err := d.readCRCs(ctx, have)
	if err != nil {
		return nil, err
	}
	decayed := d.findUnusableCopies(files, have, known)
	wanted := slices.DeleteFunc(slices.Clone(files), func(f chat.File) bool {
		c := d.storedForm(f)
		return have.has(c) && !decayed[c.Key()]
	})
	if d.Recipients != nil { // an unencrypted backup may hold the only remaining copy
		from = append(slices.Clip(from), FolderSource(FolderName, d.Store, FolderName))
	}
	missing, err := d.copyWhatFits(ctx, wanted, from, known)
	if err == nil && d.Recipients != nil {
		err = d.writeManifest(ctx, name, files, known)
	}
	return missing, err
}

func (d Folder) copyWhatFits(
	ctx context.Context, wanted []chat.File, from Sources, known *crcTable,
) ([]MissingFile, error) {
	var mu sync.Mutex
	var large []MissingFile
	fits := func(f chat.File, before int64) bool {
		if d.Fits == nil || d.Fits(before+f.Size) {
			return true
		}
		mu.Lock()
		defer mu.Unlock()
		large = append(large, MissingFile{File: f, Why: "the backup disk does not have enough space for it"})
		return false
	}
	var fitting []chat.File
	var total int64
	for _, f := range wanted {
		if fits(f, total) {
			fitting = append(fitting, f)
			total += f.Size
		}
	}
	missing, err := Copy(ctx, "copying the files", fitting, from, func(
		ctx context.Context, f chat.File, r io.Reader,
	) error {
		if !fits(f, 0) { // other writers may have used the space since the first check
			return nil
		}
		return d.put(ctx, f, r, known)
	})
	return sortByID(append(missing, large...)), err
}

// Sweep deletes unreferenced attachments and anything left by crashes. It must not run concurrently with this server's
// Add.
func (d Folder) Sweep(ctx context.Context) (err error) {
	if err := d.clearIntentFiles(ctx, ""); err != nil {
		return err
	}
	have, err := d.list(ctx)
	if err != nil || len(have.entries)+len(have.unfinishedCopies) == 0 {
		return err
	}
	doomed := keySet{}
	read := map[objstore.Entry]bool{}
	for key := range have.entries {
		doomed[key] = true
	}
	var unsure error // why possibly unreferenced copies were kept
	defer func() { err = cmp.Or(err, unsure) }()
	spare := func() error {
		err := d.readIntentFiles(ctx, claimSuffix, func(_ string, key chat.FileKey) error {
			delete(doomed, key)
			delete(have.unfinishedCopies, key)
			return nil
		})
		if err != nil {
			return err
		}
		unread, err := d.excludeReferenced(ctx, doomed, have, read)
		for key := range doomed {
			if unread != nil && (have.encrypted[key] || !errors.Is(unread, ErrNoManifest)) {
				delete(doomed, key)
				unsure = unread
			}
		}
		return err
	}
	if err := spare(); err != nil || len(doomed)+len(have.unfinishedCopies) == 0 {
		return err
	}
	notice := d.Prefix + noticeSuffix
	if err := d.writeIntentFile(ctx, notice, doomed); err != nil {
		return err
	}
	defer func() {
		if failed := d.Store.Remove(ctx, path.Join(notesFolder, notice)); failed != nil {
			// Empty the notice, so that it doesn't block the other servers.
			err = cmp.Or(err, errors.Join(failed, d.writeIntentFile(ctx, notice, nil)))
		}
	}()
	if err := spare(); err != nil {
		return err
	}
	names := slices.Concat(slices.Collect(maps.Values(have.unfinishedCopies))...)
	for key := range doomed {
		names = append(names, have.name(key))
	}
	for _, name := range names {
		if err := errors.Join(ctx.Err(), d.Store.Remove(ctx, name)); err != nil {
			return err
		}
	}
	return nil
}

// UnreadableBackupError means that Sweep has kept copies, because it cannot tell which ones a backup needs.
type UnreadableBackupError struct {
	Backup string
	Err    error
}

func (e *UnreadableBackupError) Error() string {
	return fmt.Sprintf("%s may need them, and cannot be read: %v. Repair or delete that backup", e.Backup, e.Err)
}

func (e *UnreadableBackupError) Unwrap() error { return e.Err }

// excludeReferenced removes from doomed every attachment that a backup references. It skips the backups in read, and
// adds the ones it reads to that set. unread is an UnreadableBackupError if the references of a backup are unknown.
func (d Folder) excludeReferenced(
	ctx context.Context, doomed keySet, have folderListing, read map[objstore.Entry]bool,
) (unread, err error) {
	lacking := map[chat.FileID]bool{}
	for again := true; again; {
		entries, err := d.Store.List(ctx, "")
		if err != nil {
			return nil, err
		}
		again = false
		for _, e := range entries {
			if e.Folder || !strings.HasSuffix(e.Name, ".backup") || read[e] {
				continue
			}
			files, err := d.referencedCopies(ctx, e.Name)
			read[e] = true
			switch {
			case errors.Is(err, fs.ErrNotExist):
				again = true // the backup may have been renamed
			case errors.Is(err, ErrNoManifest):
				unread = cmp.Or[error](unread, &UnreadableBackupError{e.Name, err})
			case errors.Is(err, objstore.ErrArchived): // takes precedence: that backup may need unencrypted copies
				unread = &UnreadableBackupError{e.Name, objstore.ErrArchived}
			case err != nil:
				return nil, fmt.Errorf("find the files that %s needs: %w", e.Name, err)
			}
			for _, f := range files {
				delete(doomed, f.Key())
				if !have.has(f) {
					lacking[f.ID] = true
				}
			}
		}
	}
	// If a referenced copy is absent, keep other copies with the same ID. One made before the recipients changed may be
	// the only one left.
	maps.DeleteFunc(doomed, func(key chat.FileKey, _ bool) bool { return lacking[key.ID] })
	return unread, nil
}

// HasFiles reports whether the folder is known to contain at least one attachment.
func (d Folder) HasFiles(ctx context.Context) bool {
	have, _ := d.list(ctx)
	return len(have.entries) > 0
}

// folderListing indexes the contents of the attachment folder. Files whose names aren't attachment keys don't belong to
// Parley and are ignored.
type folderListing struct {
	entries          map[chat.FileKey]objstore.Entry
	encrypted        keySet
	unfinishedCopies map[chat.FileKey][]string // paths of unfinished copies
}

func (l folderListing) name(key chat.FileKey) string {
	if l.encrypted[key] {
		return attachmentPath(FolderName, key) + encryptedSuffix
	}
	return attachmentPath(FolderName, key)
}

func (l folderListing) has(f chat.File) bool {
	e, there := l.entries[f.Key()]
	return there && e.Size == f.Size && !e.IsArchived
}

// add records a finished or unfinished copy.
func (l folderListing) add(folder, name string, e objstore.Entry) {
	whole := path.Join(folder, name)
	if final, isDraft := objstore.ParseTempName(name); isDraft {
		if key, ok := chat.ParseFileKey(strings.TrimSuffix(final, encryptedSuffix)); ok {
			l.unfinishedCopies[key] = append(l.unfinishedCopies[key], whole)
		}
		return
	}
	bare, encrypted := strings.CutSuffix(whole, encryptedSuffix)
	key, ok := chat.ParseFileKey(path.Base(bare))
	if !ok || bare != attachmentPath(FolderName, key) { // a restore would not find it at this path
		return
	}
	l.entries[key] = e
	if encrypted {
		l.encrypted[key] = true
	}
}

func (d Folder) list(ctx context.Context) (folderListing, error) {
	l := folderListing{map[chat.FileKey]objstore.Entry{}, keySet{}, map[chat.FileKey][]string{}}
	if tree, is := d.Store.(objstore.TreeLister); is {
		entries, err := tree.ListTree(ctx, FolderName)
		for _, e := range entries {
			if part, name := path.Split(e.Name); len(part) == len("00/") {
				l.add(path.Join(FolderName, part), name, e)
			}
		}
		return l, err
	}
	parts, err := d.Store.List(ctx, FolderName)
	if err != nil {
		return l, err
	}
	for _, part := range parts {
		if !part.Folder || len(part.Name) != 2 {
			continue
		}
		folder := path.Join(FolderName, part.Name)
		entries, err := d.Store.List(ctx, folder)
		if err != nil {
			return l, err
		}
		for _, e := range entries {
			l.add(folder, e.Name, e)
		}
	}
	return l, nil
}

type keySet map[chat.FileKey]bool

// maxListBytes limits the size of an intent file or a manifest. It is enough for twice as many attachments as a cluster
// can have.
const maxListBytes = 256 << 20

func (d Folder) readAll(ctx context.Context, name string) ([]byte, error) {
	r, err := d.Store.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	if f, isFile := r.(fs.File); isFile {
		if info, err := f.Stat(); err == nil {
			return bounded.ReadOpened(f, d.Store.Path(name), info, maxListBytes)
		}
	}
	data, err := bounded.ReadAll(r, maxListBytes)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", d.Store.Path(name), err)
	}
	return data, nil
}

// writeIntentFile writes a claim or a notice, with one key per line.
func (d Folder) writeIntentFile(ctx context.Context, name string, keys keySet) error {
	var text bytes.Buffer
	for key := range keys {
		fmt.Fprintln(&text, key)
	}
	return d.Store.Put(ctx, path.Join(notesFolder, name), int64(text.Len()), &text)
}

// readIntentFiles calls visit for each key in the claims or in the notices, depending on suffix.
func (d Folder) readIntentFiles(ctx context.Context, suffix string, visit func(note string, key chat.FileKey) error) error {
	entries, err := d.Store.List(ctx, notesFolder)
	if err != nil {
		return err
	}
	for _, e := range entries {
		if !strings.HasSuffix(e.Name, suffix) {
			continue
		}
		note := path.Join(notesFolder, e.Name)
		text, err := d.readAll(ctx, note)
		if errors.Is(err, fs.ErrNotExist) { // its author finished and removed it
			continue
		} else if err != nil {
			return err
		}
		for line := range strings.FieldsSeq(string(text)) {
			if key, ok := chat.ParseFileKey(line); ok {
				if err := visit(note, key); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// clearIntentFiles deletes the claims and notices left by this server's earlier runs and by removed servers, except for
// keep.
func (d Folder) clearIntentFiles(ctx context.Context, keep string) error {
	entries, err := d.Store.List(ctx, notesFolder)
	for _, e := range entries {
		if name := strings.TrimPrefix(e.Name, "."); (strings.HasPrefix(name, d.Prefix) && e.Name != keep) ||
			(d.Removed != nil && d.Removed(name)) {
			if err := d.Store.Remove(ctx, path.Join(notesFolder, e.Name)); err != nil {
				return err
			}
		}
	}
	return err
}
