package backup

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/row"
	"parley/core/store"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// Head says where a backup comes from.
type Head struct {
	Cluster  string        `json:"cluster"` // id of the cluster it was taken from
	Name     string        `json:"name"`
	Epoch    uint64        `json:"epoch"`
	Node     string        `json:"node"` // the server that gave it
	Taken    time.Time     `json:"taken"`
	Version  string        `json:"version"` // of the program
	Settings chat.Settings `json:"settings"`
	Index    uint64        `json:"index"` // what is applied
	Term     uint64        `json:"term"`
	Chain    string        `json:"chain"`
	Time     int64         `json:"time"` // cluster time
	Digest   row.Digest    `json:"digest"`
	Size     uint64        `json:"size"`   // of the snapshot
	Whole    string        `json:"sha256"` // of the snapshot, as its trailer has it

	Claim string `json:"claim,omitempty"` // see serverdir.Ancestor. It is a secret
}

// fileHead is the head as it is stored. The settings in it are those of the cluster's birth; Read puts those of the rows there.
type fileHead struct {
	Head
	Ancestors []serverdir.Ancestor `json:"ancestors,omitempty"`
	Chosen    []string             `json:"chosen,omitempty"` // see serverdir.Home.ChosenSettings
	Files     *listHead            `json:"files,omitempty"`  // only in version 4
}

// Backup is a file that was read and found good. Its rows stay there.
type Backup struct {
	Head     Head
	Snapshot store.Snapshot
	Sum      string // the SHA-256 of the file up to the end of its rows: it names the backup
	Rows     []int  // of each table, in the catalogue's order

	FileRows
	Contents Contents // whether the bytes of Files are in this file

	Recipient string // the setting backup-recipient; empty if it is off

	Level uint8 // the feature level of its rows. Only a version that knows it can restore them

	ancestors []serverdir.Ancestor // of the cluster it was taken from
	chosen    []string
	file      io.ReaderAt
	start     int64 // of the snapshot

	amendments []chat.Command // see Amend

	list    *listHead              // nil in version 3
	offsets map[chat.FileKey]int64 // of the files whose bytes are in this file
}

const (
	magic        = "PARLBKUP"
	version      = 3
	filesVersion = 4
	maxHead      = 1 << 20
)

var (
	errCut      = errors.New("it is cut short")
	errLong     = errors.New("the file has extra data after the backup")
	errNoBackup = errors.New("it is not a Parley backup")
	errWrongSum = errors.New("it is corrupt: its SHA-256 does not match")

	errNewerLevel = errors.New("it is from a newer version")
)

// headOf is the head of a backup of a snapshot that a server of h gave.
func headOf(h *serverdir.Home, s store.Snapshot, taken time.Time) Head {
	return Head{
		Cluster: hex.EncodeToString(h.Cluster[:]), Name: h.Name, Epoch: h.Epoch, Node: serverdir.NodeName(h.ID),
		Taken: taken.UTC().Truncate(time.Second), Version: realnet.BuildVersion(), Settings: h.Settings,
		Index: uint64(s.Mark.Index), Term: uint64(s.Mark.Term), Chain: hex.EncodeToString(s.Mark.Chain[:]),
		Time: int64(s.Mark.Time), Digest: s.Digest, Size: s.Size, Whole: hex.EncodeToString(s.Whole[:]),
		Claim: h.BackupClaim(),
	}
}

// Write writes a backup of a snapshot that a server of h gives, while it is read. It has rows only: see Backup.WriteWithFiles.
func Write(w io.Writer, h *serverdir.Home, s store.Snapshot, from io.Reader, taken time.Time) error {
	if _, err := write(w, fileHead{Head: headOf(h, s, taken), Ancestors: h.Ancestors, Chosen: h.ChosenSettings()}, nil, from); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

// write writes all up to the SHA-256 behind the rows, and returns that.
func write(w io.Writer, h fileHead, list []byte, from io.Reader) (string, error) {
	head, err := json.Marshal(h)
	if err != nil {
		return "", err
	}
	sum := sha256.New()
	both := io.MultiWriter(w, sum)
	start := append([]byte(magic), version)
	if h.Files != nil {
		start[len(magic)] = filesVersion
	}
	start = append(binary.BigEndian.AppendUint32(start, uint32(len(head))), head...)
	if _, err := both.Write(append(start, list...)); err != nil {
		return "", err
	}
	switch n, err := io.CopyBuffer(both, from, make([]byte, store.SnapshotPiece)); {
	case err != nil:
		return "", err
	case uint64(n) != h.Size:
		return "", fmt.Errorf("received %d bytes of the snapshot, expected %d", n, h.Size)
	}
	_, err = w.Write(sum.Sum(nil))
	return hex.EncodeToString(sum.Sum(nil)), err
}

// Read reads a file of so many bytes, and checks all that can be checked without a store: lengths, sums,
// that head and snapshot say the same, every row and the digest. It does not read the bytes of files.
// It rejects a backup whose format or feature level is newer than this version supports.
// The backup is good as long as the file is open.
func Read(file io.ReaderAt, size int64) (*Backup, error) {
	b := &Backup{file: file}
	err := b.read(size)
	if err == nil {
		err = b.check()
	}
	if err == nil {
		err = b.findFiles(size)
	}
	if err != nil {
		return nil, fmt.Errorf("read backup: %w", err)
	}
	return b, nil
}

// ReadHead reads a file of so many bytes, and checks its length and its SHA-256 but no rows. That shows whether a backup
// which was verified once is still the same.
func ReadHead(file io.ReaderAt, size int64) (Head, error) {
	b := &Backup{file: file}
	if err := b.read(size); err != nil {
		return Head{}, err
	}
	return b.Head, nil
}

// PeekHead reads only the head of a backup, so one in a bucket need not be downloaded. Unlike ReadHead it checks no sum,
// and the backup may be damaged.
func PeekHead(r io.Reader) (h Head, err error) {
	_, text, err := readStart(r)
	if err == nil {
		err = json.Unmarshal(text, &h)
	}
	return h, err
}

// readStart reads a backup up to the end of its head, and returns its version and the head's text.
func readStart(r io.Reader) (v byte, head []byte, err error) {
	start := make([]byte, len(magic)+1+4)
	if err := readFull(r, start); err != nil {
		return 0, nil, err
	}
	if !bytes.HasPrefix(start, []byte(magic)) {
		return 0, nil, errNoBackup
	}
	if v = start[len(magic)]; v != version && v != filesVersion {
		return v, nil, fmt.Errorf("it has format %d, but this program reads %d and %d: use the version that wrote it", v, version, filesVersion)
	}
	length := binary.BigEndian.Uint32(start[len(magic)+1:])
	if length > maxHead {
		return v, nil, fmt.Errorf("%w: a head of %d bytes", errNoBackup, length)
	}
	head = make([]byte, length)
	return v, head, readFull(r, head)
}

func readFull(r io.Reader, b []byte) error {
	_, err := io.ReadFull(r, b)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		return errCut
	}
	return err
}

func (b *Backup) read(size int64) error {
	v, text, err := readStart(io.NewSectionReader(b.file, 0, size))
	if err != nil {
		return err
	}
	var head fileHead
	if bad := json.Unmarshal(text, &head); bad != nil || (v == filesVersion) != (head.Files != nil) {
		// That is said only if the sum is right: else it is damage.
		return cmp.Or(b.checkSum(size-sha256.Size), fmt.Errorf("its head: %w", cmp.Or(bad, errors.New("it does not suit its version"))))
	}
	b.Head, b.ancestors, b.chosen, b.list = head.Head, head.Ancestors, head.Chosen, head.Files
	b.start = int64(len(magic)+1+4+len(text)) + b.list.size()
	switch left := size - b.start - sha256.Size; {
	case left < 0 || b.Head.Size > uint64(left):
		return errCut
	case b.Head.Size < uint64(left) && (b.list == nil || !b.list.Inside):
		return errLong
	}
	return b.checkSum(b.start + int64(b.Head.Size))
}

// take reads n bytes at offset, which must be there.
func (b *Backup) take(offset int64, n int) ([]byte, error) {
	return b.readInto(make([]byte, n), offset)
}

func (b *Backup) readInto(buf []byte, offset int64) ([]byte, error) {
	got, err := b.file.ReadAt(buf, offset)
	if got == len(buf) {
		return buf, nil
	}
	if errors.Is(err, io.EOF) {
		err = errCut
	}
	return nil, err
}

// checkSum compares everything up to end with what stands there.
func (b *Backup) checkSum(end int64) error {
	if end < 0 {
		return errCut
	}
	sum := sha256.New()
	if _, err := io.Copy(sum, io.NewSectionReader(b.file, 0, end)); err != nil {
		return err
	}
	want, err := b.take(end, sha256.Size)
	if err != nil {
		return err
	}
	if !bytes.Equal(sum.Sum(nil), want) {
		return errWrongSum
	}
	b.Sum = hex.EncodeToString(want)
	return nil
}

// check fills in what the snapshot is by the head, and reads all of it.
func (b *Backup) check() error {
	h, s := &b.Head, &b.Snapshot
	s.Mark = raft.Mark{Index: raft.Index(h.Index), Term: raft.Term(h.Term), Time: raft.ClusterTime(h.Time)}
	s.Digest, s.Size = h.Digest, h.Size
	var cluster [16]byte
	for _, f := range []struct {
		name, text string
		to         []byte
	}{{"chain", h.Chain, s.Mark.Chain[:]}, {"cluster", h.Cluster, cluster[:]}, {"sha256", h.Whole, s.Whole[:]}} {
		bytes, err := hex.DecodeString(f.text)
		if err != nil || len(bytes) != len(f.to) {
			return fmt.Errorf("its head: %s %q", f.name, f.text)
		}
		copy(f.to, bytes)
	}
	for _, a := range b.ancestors {
		if id, err := hex.DecodeString(a.Cluster); err != nil || len(id) != len(cluster) {
			return fmt.Errorf("its head: ancestor %q", a.Cluster)
		}
	}
	tables := store.Catalogue()
	b.Rows = make([]int, len(tables))
	at := 0
	var settings chat.Settings
	err := store.ScanSnapshot(*s, b.pieces(), tables, nil, func(r row.Row) error {
		for tables[at] != r.Table {
			at++
		}
		b.Rows[at]++
		settings.Take(r)
		if r.Table.Name == "backup_recipient" {
			b.Recipient = r.Values[1].Str
		}
		b.Level = max(b.Level, chat.StoredLevel([]row.Row{r}))
		if b.Level > chat.NewestLevel {
			return errNewerLevel
		}
		return b.Take(r)
	})
	if errors.Is(err, errNewerLevel) {
		return fmt.Errorf("%w: it has feature level %d, and this program supports up to %d. Use version %.40q or later",
			errNewerLevel, b.Level, chat.NewestLevel, h.Version)
	}
	h.Settings = cmp.Or(settings, h.Settings)
	return err
}

// pieces is Load with one reused buffer.
func (b *Backup) pieces() store.Pieces {
	var buf []byte
	return func(offset uint64, n int) ([]byte, error) {
		buf = slices.Grow(buf[:0], n)
		return b.readInto(buf[:n], b.start+int64(offset))
	}
}

// Load reads bytes of the snapshot.
func (b *Backup) Load(offset uint64, n int) ([]byte, error) { return b.take(b.start+int64(offset), n) }
