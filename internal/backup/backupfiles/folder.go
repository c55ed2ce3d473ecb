package backupfiles

import (
	"bytes"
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
	// Recheck selects the existing copies that Add and Lacking read to detect corruption. If it is nil, none are read.
	Recheck func([]chat.File) []chat.File
	// Removed reports whether the server that wrote a claim or notice was removed from the cluster. It may be nil.
	Removed func(note string) bool

	// Base optionally names an earlier backup whose attachments are known to be in the folder. If it has all that the
	// new backup needs, Add neither lists nor rechecks the folder.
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

// InFolder returns a Source that reads from a folder of p, which is either FolderName or a server's attachment folder.
func InFolder(name string, p objstore.Store, folder string) Source {
	return Source{name, func(ctx context.Context, f chat.File) (io.ReadCloser, error) {
		return p.Get(ctx, attachmentPath(folder, f.Key()))
	}}
}

// Add copies the attachments that are absent from the folder and then calls publish, which must create the named backup
// with references to them. It returns the attachments that it could not copy.
func (d Folder) Add(
	ctx context.Context, name string, files []chat.File, from Sources, publish func() error,
) ([]Missing, error) {
	keys := keySet{}
	for _, f := range files {
		c := d.storedForm(f)
		keys[c.Key()] = true
	}
	claim := name + claimSuffix
	if err := d.writeNote(ctx, claim, keys); err != nil {
		return nil, err
	}
	if err := d.clearNotes(ctx, claim); err != nil {
		return nil, err
	}
	err := d.readNotes(ctx, noticeSuffix, func(note string, key chat.FileKey) error {
		if keys[key] {
			return fmt.Errorf(
				"another server is deleting file %d, which this backup needs. If that server is gone for good, delete %s in the folder of backups",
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
func (d Folder) copyMissing(ctx context.Context, name string, files []chat.File, from Sources) ([]Missing, error) {
	if known, isCovered := d.baseCovers(ctx, files); isCovered {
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
	var old []chat.File
	for _, f := range files {
		if c := d.storedForm(f); have.has(c) {
			old = append(old, c)
		}
	}
	decayed, err := d.recheck(ctx, old, have, known)
	if err != nil {
		return nil, err
	}
	wanted := slices.DeleteFunc(slices.Clone(files), func(f chat.File) bool {
		c := d.storedForm(f)
		return have.has(c) && !decayed[c.Key()]
	})
	if d.Recipients != nil { // an unencrypted backup may hold the only remaining copy
		from = append(slices.Clip(from), InFolder(FolderName, d.Store, FolderName))
	}
	missing, err := d.copyWhatFits(ctx, wanted, from, known)
	if err == nil && d.Recipients != nil {
		err = d.writeManifest(ctx, name, files, known)
	}
	return missing, err
}

func (d Folder) copyWhatFits(
	ctx context.Context, wanted []chat.File, from Sources, known *crcTable,
) ([]Missing, error) {
	var mu sync.Mutex
	var large []Missing
	fits := func(f chat.File, before int64) bool {
		if d.Fits == nil || d.Fits(before+f.Size) {
			return true
		}
		mu.Lock()
		defer mu.Unlock()
		large = append(large, Missing{File: f, Why: "the disk of the backups has no room for it"})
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

// recheck reads the copies that Recheck selects and returns those that fail verification.
func (d Folder) recheck(ctx context.Context, copies []chat.File, have folderListing, known *crcTable) (keySet, error) {
	if d.Recheck == nil {
		return nil, nil
	}
	bad := keySet{}
	plain := []chat.File(nil)
	for _, c := range d.Recheck(copies) {
		if key := c.Key(); !have.encrypted[key] {
			plain = append(plain, c)
		} else if !d.matchesCRC(ctx, have.name(key), known.byKey[key]) {
			bad[key] = true
		}
	}
	decayed, err := Copy(ctx, "checking earlier copies", plain, Sources{InFolder("", d.Store, FolderName)}, Discard)
	for _, m := range decayed {
		bad[m.Key()] = true
	}
	return bad, err
}

// Sweep deletes unreferenced attachments and anything left by crashes. It must not run concurrently with this server's
// Add.
func (d Folder) Sweep(ctx context.Context) (err error) {
	if err := d.clearNotes(ctx, ""); err != nil {
		return err
	}
	have, err := d.list(ctx)
	if err != nil || len(have.sizes)+len(have.drafts) == 0 {
		return err
	}
	doomed := keySet{}
	read := map[objstore.Entry]bool{}
	for key := range have.sizes {
		doomed[key] = true
	}
	var unsure error // why possibly unreferenced encrypted copies were kept
	defer func() { err = errors.Join(err, unsure) }()
	spare := func() error {
		err := d.readNotes(ctx, claimSuffix, func(_ string, key chat.FileKey) error {
			delete(doomed, key)
			delete(have.drafts, key)
			return nil
		})
		if err != nil {
			return err
		}
		unread, err := d.keepReferenced(ctx, doomed, have, read)
		for key := range doomed {
			if unread != "" && have.encrypted[key] {
				delete(doomed, key)
				unsure = fmt.Errorf("%s may need them: %w. Put its manifest there, or delete it", unread, ErrNoManifest)
			}
		}
		return err
	}
	if err := spare(); err != nil || len(doomed)+len(have.drafts) == 0 {
		return err
	}
	notice := d.Prefix + noticeSuffix
	if err := d.writeNote(ctx, notice, doomed); err != nil {
		return err
	}
	defer func() { err = errors.Join(err, d.Store.Remove(ctx, path.Join(notesFolder, notice))) }()
	if err := spare(); err != nil {
		return err
	}
	names := slices.Concat(slices.Collect(maps.Values(have.drafts))...)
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

// keepReferenced removes from doomed every attachment that a backup references. It skips the backups in read, and adds
// the ones it reads to that set. If an encrypted backup has no usable manifest, its name is returned as unread.
func (d Folder) keepReferenced(
	ctx context.Context, doomed keySet, have folderListing, read map[objstore.Entry]bool,
) (unread string, err error) {
	lacking := map[chat.FileID]bool{}
	for again := true; again; {
		entries, err := d.Store.List(ctx, "")
		if err != nil {
			return "", err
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
				unread = e.Name
			case err != nil:
				return "", fmt.Errorf("find the files that %s needs: %w", e.Name, err)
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

// Shortfall summarises the attachments of one backup that are missing or corrupt in the folder. It excludes attachments
// that were already lost when the backup was taken.
type Shortfall struct {
	Files, Bytes int64
	Example      string // description of one of the problems
}

// Lacking returns a Shortfall for each named backup with missing or corrupt attachments. It checks the size of every
// copy, but reads only those that Recheck selects.
func (d Folder) Lacking(ctx context.Context, names ...string) (map[string]Shortfall, error) {
	have, err := d.list(ctx)
	if err != nil {
		return nil, err
	}
	damaged, err := d.findCorrupt(ctx, names, have)
	if err != nil {
		return nil, err
	}
	found := map[string]Shortfall{}
	return found, d.forEachReferenced(ctx, names, func(name string, c chat.File) {
		isCertain, isBad := damaged[c.Key()]
		if have.has(c) && !isBad {
			return
		}
		s := Shortfall{found[name].Files + 1, found[name].Bytes + c.Size, fmt.Sprintf("file %d is missing", c.ID)}
		if _, there := have.sizes[c.Key()]; there {
			s.Example = have.name(c.Key()) + " is damaged or cannot be read"
		}
		if isBad && !isCertain {
			s.Example = have.name(c.Key()) + " cannot be verified while another server's backup is unfinished"
		}
		found[name] = s
	})
}

// findCorrupt runs recheck on the copies that the named backups reference. It reads each copy once and skips encrypted
// copies whose CRC is unknown.
func (d Folder) findCorrupt(ctx context.Context, names []string, have folderListing) (keySet, error) {
	if d.Recheck == nil {
		return nil, nil
	}
	known, err := d.readCRCs(ctx, have)
	if err != nil {
		return nil, err
	}
	copies := map[chat.FileKey]chat.File{}
	if err := d.forEachReferenced(ctx, names, func(_ string, c chat.File) {
		if key := c.Key(); have.has(c) && (!have.encrypted[key] || known.byKey[key] != nil) {
			copies[key] = c
		}
	}); err != nil {
		return nil, err
	}
	bad, err := d.recheck(ctx, slices.Collect(maps.Values(copies)), have, known)
	if err != nil || len(bad) == 0 {
		return nil, err
	}
	return bad, d.dropRewritten(ctx, bad, have)
}

// forEachReferenced calls visit for each copy that the named backups reference, except lost attachments. It skips a
// backup that has just been pruned.
func (d Folder) forEachReferenced(ctx context.Context, names []string, visit func(name string, c chat.File)) error {
	for _, name := range names {
		copies, err := d.referencedCopies(ctx, name)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf("find the files that %s needs: %w", name, err)
		}
		for _, c := range copies {
			if c.State != chat.FileLost {
				visit(name, c)
			}
		}
	}
	return nil
}

// HasFiles reports whether the folder is known to contain at least one attachment.
func (d Folder) HasFiles(ctx context.Context) bool {
	have, _ := d.list(ctx)
	return len(have.sizes) > 0
}

// folderListing indexes the contents of the attachment folder. Files whose names aren't attachment keys don't belong to
// Parley and are ignored.
type folderListing struct {
	sizes     map[chat.FileKey]int64
	encrypted keySet
	drafts    map[chat.FileKey][]string // paths of unfinished copies
}

func (l folderListing) name(key chat.FileKey) string {
	if l.encrypted[key] {
		return attachmentPath(FolderName, key) + encryptedSuffix
	}
	return attachmentPath(FolderName, key)
}

func (l folderListing) has(f chat.File) bool {
	size, there := l.sizes[f.Key()]
	return there && size == f.Size
}

// add records a finished or unfinished copy.
func (l folderListing) add(folder, name string, size int64) {
	whole := path.Join(folder, name)
	if final, isDraft := objstore.Draft(name); isDraft {
		if key, ok := chat.ParseFileKey(strings.TrimSuffix(final, encryptedSuffix)); ok {
			l.drafts[key] = append(l.drafts[key], whole)
		}
		return
	}
	bare, encrypted := strings.CutSuffix(whole, encryptedSuffix)
	key, ok := chat.ParseFileKey(path.Base(bare))
	if !ok || bare != attachmentPath(FolderName, key) { // a restore would not find it at this path
		return
	}
	l.sizes[key] = size
	if encrypted {
		l.encrypted[key] = true
	}
}

func (d Folder) list(ctx context.Context) (folderListing, error) {
	l := folderListing{map[chat.FileKey]int64{}, keySet{}, map[chat.FileKey][]string{}}
	if tree, is := d.Store.(objstore.TreeLister); is {
		entries, err := tree.ListTree(ctx, FolderName)
		for _, e := range entries {
			if part, name := path.Split(e.Name); len(part) == len("00/") {
				l.add(path.Join(FolderName, part), name, e.Size)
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
			l.add(folder, e.Name, e.Size)
		}
	}
	return l, nil
}

type keySet map[chat.FileKey]bool

func (d Folder) readAll(ctx context.Context, name string) ([]byte, error) {
	r, err := d.Store.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	return io.ReadAll(r)
}

// writeNote writes a claim or a notice, with one key per line.
func (d Folder) writeNote(ctx context.Context, name string, keys keySet) error {
	var text bytes.Buffer
	for key := range keys {
		fmt.Fprintln(&text, key)
	}
	return d.Store.Put(ctx, path.Join(notesFolder, name), int64(text.Len()), &text)
}

// readNotes calls visit for each key in the claims or in the notices, depending on suffix.
func (d Folder) readNotes(ctx context.Context, suffix string, visit func(note string, key chat.FileKey) error) error {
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

// clearNotes deletes the claims and notices left by this server's earlier runs and by removed servers, except for keep.
func (d Folder) clearNotes(ctx context.Context, keep string) error {
	entries, err := d.Store.List(ctx, notesFolder)
	for _, e := range entries {
		if name := strings.TrimPrefix(e.Name, "."); (strings.HasPrefix(name, d.Prefix) && e.Name != keep) ||
			(d.Removed != nil && d.Removed(name)) {
			err = errors.Join(err, d.Store.Remove(ctx, path.Join(notesFolder, e.Name)))
		}
	}
	return err
}
