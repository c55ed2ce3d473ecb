package backupfiles

import (
	"bufio"
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"time"

	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/objstore"
	"parley/realnet/backup"
)

// ManifestSuffix is appended to a backup's name to form the name of its manifest.
const ManifestSuffix = ".manifest"

// Manifest holds the metadata that servers need to verify and prune an encrypted backup without the secret key. It is
// unencrypted, and restores don't need it. It is written before the backup is published, as one line of JSON followed
// by a line with the JSON's SHA-256.
type Manifest struct {
	Cluster    string    `json:"cluster"`
	Node       string    `json:"node"`
	Taken      time.Time `json:"taken"`
	Index      uint64    `json:"index"`
	Recipients string    `json:"recipients"` // see Recipients.Fingerprint
	Checksum
	Files []manifestFile `json:"files"`
}

// manifestFile describes the encrypted copy of an attachment.
type manifestFile struct {
	Key  string `json:"key"`
	Size int64  `json:"size"`
	Lost bool   `json:"lost,omitempty"`
	// CRCs lists the checksum of every valid copy that was written. There can be several, because servers may write the
	// same attachment concurrently and encryption is randomised.
	CRCs []uint32 `json:"crc32c,omitempty"`
}

// Checksum is an io.Writer that summarises ciphertext. It detects accidental corruption only. Tampering is detected by
// age during decryption.
type Checksum struct {
	// Start holds the first bytes of the file, which are partly random and therefore identify it.
	Start []byte `json:"start"`
	Size  int64  `json:"size"`
	CRC   uint32 `json:"crc32c"`
}

const startSize = 64

// Write implements io.Writer.
func (c *Checksum) Write(p []byte) (int, error) {
	c.Start = append(c.Start, p[:min(len(p), startSize-len(c.Start))]...)
	c.Size += int64(len(p))
	c.CRC = crc32.Update(c.CRC, crc32.MakeTable(crc32.Castagnoli), p)
	return len(p), nil
}

// Compare reads r to EOF and returns ErrCorrupt if its size or CRC differs from c.
func (c *Checksum) Compare(ctx context.Context, r io.Reader) error {
	got, err := checksumOf(ctx, r)
	if err == nil && (got.Size != c.Size || got.CRC != c.CRC) {
		return ErrCorrupt
	}
	return err
}

func checksumOf(ctx context.Context, r io.Reader) (c Checksum, err error) {
	for ctx.Err() == nil {
		if _, err := io.CopyN(&c, r, 4<<20); err == io.EOF {
			return c, nil
		} else if err != nil {
			return c, err
		}
	}
	return c, ctx.Err()
}

// Errors from verifying an encrypted backup.
var (
	ErrCorrupt    = errors.New("it is corrupt: its checksum does not match")
	ErrNoManifest = errors.New("it is encrypted, and the " + ManifestSuffix +
		" file next to it is missing, is corrupt or belongs to another backup")
)

func (m *Manifest) encode() []byte {
	text, _ := json.Marshal(m) // plain data can't fail to marshal
	return appendSHA256(text)
}

func appendSHA256(text []byte) []byte { return fmt.Appendf(text, "\n%x\n", sha256.Sum256(text)) }

func decodeManifest(data []byte) (*Manifest, error) {
	text, sum, _ := bytes.Cut(data, []byte("\n"))
	text = bytes.TrimSpace(text)
	m := new(Manifest)
	if string(bytes.TrimSpace(sum)) != fmt.Sprintf("%x", sha256.Sum256(text)) || json.Unmarshal(text, m) != nil {
		return nil, ErrNoManifest
	}
	for _, f := range m.Files {
		if _, ok := chat.ParseFileKey(f.Key); !ok {
			return nil, ErrNoManifest
		}
	}
	return m, nil
}

func (d Folder) readManifest(ctx context.Context, name string) (*Manifest, error) {
	data, err := d.readAll(ctx, name+ManifestSuffix)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, objstore.ErrArchived) {
		return nil, ErrNoManifest
	} else if err != nil {
		return nil, err
	}
	return decodeManifest(data)
}

// OpenWithHeader opens a backup and calls use with its first bytes and a reader of its entire contents.
func (d Folder) OpenWithHeader(ctx context.Context, name string, use func(start []byte, all io.Reader) error) error {
	raw, err := d.Store.Get(ctx, name)
	if err != nil {
		return err
	}
	defer raw.Close()
	r := bufio.NewReader(raw)
	start, err := r.Peek(startSize)
	if err != nil && err != io.EOF {
		return err
	}
	return use(start, r)
}

// IsEncrypted reports whether the named backup is encrypted.
func (d Folder) IsEncrypted(ctx context.Context, name string) (is bool, err error) {
	err = d.OpenWithHeader(ctx, name, func(start []byte, _ io.Reader) error {
		is = backupcrypt.IsEncrypted(start)
		return nil
	})
	return is, err
}

// withManifest opens a backup and calls use with its manifest, which is nil if the backup is not encrypted.
func (d Folder) withManifest(ctx context.Context, name string, use func(m *Manifest, all io.Reader) error) error {
	return d.OpenWithHeader(ctx, name, func(start []byte, all io.Reader) error {
		if !backupcrypt.IsEncrypted(start) {
			return use(nil, all)
		}
		m, err := d.readManifest(ctx, name)
		if err != nil {
			// Another server may have just pruned both the backup and its manifest.
			if _, gone := d.IsEncrypted(ctx, name); gone != nil {
				return gone
			}
			return err
		}
		if !bytes.HasPrefix(m.Start, start) {
			return ErrNoManifest
		}
		return use(m, all)
	})
}

// CheckEncrypted verifies an entire backup against its manifest and returns the manifest. It returns nil, nil if the
// backup is not encrypted.
func (d Folder) CheckEncrypted(ctx context.Context, name string) (found *Manifest, err error) {
	err = d.withManifest(ctx, name, func(m *Manifest, all io.Reader) error {
		found = m
		if m == nil {
			return nil
		}
		return m.Compare(ctx, all)
	})
	return found, err
}

// referencedCopies returns the attachment copies that a backup references.
func (d Folder) referencedCopies(ctx context.Context, name string) ([]chat.File, error) {
	return d.readReferences(ctx, name, nil)
}

// readReferences is like referencedCopies, but also adds the checksums of encrypted copies to crcs, unless that is nil.
func (d Folder) readReferences(ctx context.Context, name string, crcs *crcTable) (copies []chat.File, err error) {
	err = d.withManifest(ctx, name, func(m *Manifest, all io.Reader) (err error) {
		if m == nil {
			copies, err = backup.ReadFileList(all)
			return err
		}
		for _, f := range m.Files {
			key, _ := chat.ParseFileKey(f.Key) // validated by decodeManifest
			c := chat.File{ID: key.ID, Sum: key.Sum, Size: f.Size, State: chat.FileStored}
			if f.Lost {
				c.State = chat.FileLost
			}
			copies = append(copies, c)
			if crcs != nil {
				crcs.add(key, f.CRCs...)
			}
		}
		return nil
	})
	return copies, err
}

// IndexOf returns the log index of a backup, like PointOf.
func (d Folder) IndexOf(ctx context.Context, name string) (uint64, error) {
	index, _, err := d.PointOf(ctx, name)
	return index, err
}

// PointOf returns the log index and the time of a backup, from its manifest or its header. It does not verify the backup.
func (d Folder) PointOf(ctx context.Context, name string) (index uint64, taken time.Time, err error) {
	if m, err := d.readManifest(ctx, name); err == nil {
		return m.Index, m.Taken, nil
	}
	r, err := d.Store.Get(ctx, name)
	if err != nil {
		return 0, taken, err
	}
	defer r.Close()
	head, err := backup.PeekHead(r)
	return head.Index, head.Taken, err
}
