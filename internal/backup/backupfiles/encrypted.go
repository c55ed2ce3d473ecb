package backupfiles

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/objstore"
	"parley/internal/sys/disk"
)

// encryptedSuffix ends the name of an encrypted attachment copy, which encrypted backups share. The name consists of
// the attachment's ID and a hash keyed with the recipients. Changing the recipients therefore creates new copies, and
// the storage provider can't recognise a file by its SHA-256.

const encryptedSuffix = ".age"

// storedForm returns f with the key and size under which it is stored in the folder. They differ from the original only
// if the folder is encrypted.
func (d Folder) storedForm(f chat.File) chat.File {
	if d.Recipients != nil {
		f.Sum = d.Recipients.Hash([]byte(f.Key().String()))
		f.Size = d.Recipients.Size(f.Size)
	}
	return f
}

// put stores a copy of f. If the copy is encrypted, its CRC is added to known.
func (d Folder) put(ctx context.Context, f chat.File, r io.Reader, known *crcTable) error {
	if d.Recipients == nil {
		return d.Store.Put(ctx, attachmentPath(FolderName, f.Key()), f.Size, r)
	}
	r, err := d.Recipients.EncryptReader(r)
	if err != nil {
		return err
	}
	c := d.storedForm(f)
	sum := new(Checksum)
	if err = d.Store.Put(
		ctx, attachmentPath(FolderName, c.Key())+encryptedSuffix, c.Size, io.TeeReader(fullReader{r}, sum),
	); err == nil {
		known.add(c.Key(), sum.CRC)
	}
	return err
}

// fullReader fills the whole buffer on each read. age's chunks are 16 bytes longer than a multiple of the page size,
// and writing partial pages is slow.
type fullReader struct{ io.Reader }

func (r fullReader) Read(p []byte) (n int, err error) {
	for more := 0; n < len(p) && err == nil; n += more {
		more, err = r.Reader.Read(p[n:])
	}
	return n, err
}

// crcTable holds the acceptable CRCs of each encrypted copy. A copy has no entry if its server crashed before writing
// the manifest.
type crcTable struct {
	mu    sync.Mutex
	byKey map[chat.FileKey][]uint32
}

func (t *crcTable) add(key chat.FileKey, crcs ...uint32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, crc := range crcs {
		if !slices.Contains(t.byKey[key], crc) {
			t.byKey[key] = append(t.byKey[key], crc)
		}
	}
}

// readCRCs collects the checksums from the manifests of all servers.
func (d Folder) readCRCs(ctx context.Context, have folderListing) (*crcTable, error) {
	known := &crcTable{byKey: map[chat.FileKey][]uint32{}}
	if len(have.encrypted) == 0 {
		return known, nil
	}
	entries, err := d.Store.List(ctx, "")
	for _, e := range entries {
		name, is := strings.CutSuffix(e.Name, ManifestSuffix)
		if !is {
			continue
		}
		m, err := d.readManifest(ctx, name)
		if errors.Is(err, ErrNoManifest) {
			continue
		} else if err != nil {
			return nil, err
		}
		for _, f := range m.Files {
			key, _ := chat.ParseFileKey(f.Key) // validated by decodeManifest
			known.add(key, f.CRCs...)
		}
	}
	return known, err
}

func (d Folder) writeManifest(ctx context.Context, name string, files []chat.File, known *crcTable) error {
	m := d.Manifest
	m.Recipients = d.Recipients.Fingerprint()
	for _, f := range files {
		c := d.storedForm(f)
		m.Files = append(m.Files, manifestFile{c.Key().String(), c.Size, f.State == chat.FileLost, known.byKey[c.Key()]})
	}
	text := m.encode()
	return d.Store.Put(ctx, name+ManifestSuffix, int64(len(text)), bytes.NewReader(text))
}

// matchesCRC reports whether an encrypted copy is readable and its CRC is one of crcs.
func (d Folder) matchesCRC(ctx context.Context, name string, crcs []uint32) bool {
	r, err := d.Store.Get(ctx, name)
	if err != nil {
		return false
	}
	defer r.Close()
	got, err := checksumOf(ctx, r)
	return err == nil && slices.Contains(crcs, got.CRC)
}

// excuseRewrittenCopies removes from bad the encrypted copies that another server has just rewritten. Each encryption
// produces different bytes, so their checksum is unknown until that server has written its manifest. Copies that are
// still in that server's claim file stay in bad with the value false, because their state is unknown.
func (d Folder) excuseRewrittenCopies(ctx context.Context, bad keySet, have folderListing) error {
	err := d.readIntentFiles(ctx, claimSuffix, func(note string, key chat.FileKey) error {
		if bad[key] && have.encrypted[key] && !strings.HasPrefix(path.Base(note), d.Prefix) {
			bad[key] = false
		}
		return nil
	})
	if err != nil {
		return err
	}
	known, err := d.readCRCs(ctx, have)
	if err != nil {
		return err
	}
	maps.DeleteFunc(bad, func(key chat.FileKey, _ bool) bool {
		return have.encrypted[key] && d.matchesCRC(ctx, have.name(key), known.byKey[key])
	})
	return nil
}

// CheckKeys returns an error if the folder contains backups and all of them are encrypted for other keys.
func (d Folder) CheckKeys(ctx context.Context, keys backupcrypt.Identities) (err error) {
	// A listing error is reported later, by the lookup of each attachment.
	entries, _ := d.Store.List(ctx, "")
	for _, e := range entries {
		if !strings.HasSuffix(e.Name, ".backup") {
			continue
		}
		err = d.OpenWithHeader(ctx, e.Name, func(start []byte, all io.Reader) (err error) {
			if backupcrypt.IsEncrypted(start) {
				_, err = keys.Decrypt(all)
			}
			return err
		})
		if !backupcrypt.IsKeyError(err) {
			return nil
		}
	}
	return err
}

// EncryptedFolderSource is like FolderSource, but for encrypted copies. It looks them up by attachment ID, because computing
// the full name would require knowing all the recipients.
func EncryptedFolderSource(name string, p objstore.Store, folder string, keys backupcrypt.Identities) Source {
	s := &encryptedSource{store: p, folder: folder, keys: keys, listedSubfolders: map[string]bool{},
		namesByID: map[chat.FileID][]string{}}
	return Source{name, s.get}
}

type encryptedSource struct {
	store  objstore.Store
	folder string
	keys   backupcrypt.Identities

	mu               disk.Mutex      // held while listing
	listedSubfolders map[string]bool // subfolders already indexed in names
	namesByID        map[chat.FileID][]string

	// listErr caches the last listing error for remoteBackoff, so that an unreachable bucket doesn't cost one timeout
	// per attachment.
	listErr      error
	listFailedAt time.Time
}

func (s *encryptedSource) candidates(ctx context.Context, f chat.File) ([]string, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.listErr != nil && isSourceStillSkipped(ctx, s.listFailedAt) {
		return nil, s.listErr
	}
	if part := path.Dir(attachmentPath(s.folder, f.Key())); !s.listedSubfolders[part] {
		entries, err := s.store.List(ctx, part)
		if err != nil {
			s.listErr = err
			s.listFailedAt = time.Now()
			return nil, err
		}
		s.listedSubfolders[part] = true
		for _, e := range entries {
			name, encrypted := strings.CutSuffix(e.Name, encryptedSuffix)
			if key, ok := chat.ParseFileKey(name); ok && encrypted {
				s.namesByID[key.ID] = append(s.namesByID[key.ID], path.Join(part, e.Name))
			}
		}
	}
	return s.namesByID[f.ID], nil
}

// get opens the decrypted copy of f. If several copies have its ID, some may be encrypted for other keys or belong to
// another cluster, so get verifies each candidate and then reopens the first valid one.
func (s *encryptedSource) get(ctx context.Context, f chat.File) (io.ReadCloser, error) {
	names, err := s.candidates(ctx, f)
	if err != nil {
		return nil, err
	}
	why := fs.ErrNotExist
	for i, name := range names {
		r, err := s.open(ctx, name)
		if len(names) == 1 {
			return r, err
		}
		if err == nil {
			if err = errors.Join(Discard(ctx, f, newVerifyingReader(ctx, f, r)), r.Close()); err == nil {
				return s.open(ctx, name)
			}
		}
		if i == 0 || backupcrypt.IsKeyError(why) {
			why = err
		}
	}
	return nil, why
}

func (s *encryptedSource) open(ctx context.Context, name string) (io.ReadCloser, error) {
	raw, err := s.store.Get(ctx, name)
	if err != nil {
		return nil, err
	}
	r, err := s.keys.Decrypt(raw)
	if err != nil {
		return nil, errors.Join(err, raw.Close())
	}
	return readCloser{r, raw}, nil
}
