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
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
	"parley/realnet"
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

	Claim string `json:"claim,omitempty"` // see realnet.Ancestor. It is a secret
}

// fileHead is the head as it is stored. The settings in it are those of the cluster's birth; Read puts those of the rows there.
type fileHead struct {
	Head
	Ancestors []realnet.Ancestor `json:"ancestors,omitempty"`
}

// Backup is a file that was read and found good. Its rows stay there.
type Backup struct {
	Head     Head
	Snapshot replica.Snapshot
	Sum      string // the SHA-256 of the file: it names the backup
	Rows     []int  // of each table, in the catalogue's order

	ancestors []realnet.Ancestor // of the cluster it was taken from
	file      io.ReaderAt
	start     int64 // of the snapshot
}

const (
	magic   = "PARLBKUP"
	version = 3
	maxHead = 1 << 20
)

// headOf is the head of a backup of a snapshot that a server of h gave.
func headOf(h *realnet.Home, s replica.Snapshot, taken time.Time) Head {
	return Head{
		Cluster: hex.EncodeToString(h.Cluster[:]), Name: h.Name, Epoch: h.Epoch, Node: realnet.NodeName(h.ID),
		Taken: taken.UTC().Truncate(time.Second), Version: realnet.BuildVersion(), Settings: h.Settings,
		Index: uint64(s.Mark.Index), Term: uint64(s.Mark.Term), Chain: hex.EncodeToString(s.Mark.Chain[:]),
		Time: int64(s.Mark.Time), Digest: s.Digest, Size: s.Size, Whole: hex.EncodeToString(s.Whole[:]),
		Claim: h.BackupClaim(),
	}
}

// Write writes a backup of a snapshot that a server of h gives, while it is read.
func Write(w io.Writer, h *realnet.Home, s replica.Snapshot, from io.Reader, taken time.Time) error {
	if err := write(w, headOf(h, s, taken), from, h.Ancestors...); err != nil {
		return fmt.Errorf("write backup: %w", err)
	}
	return nil
}

func write(w io.Writer, h Head, from io.Reader, ancestors ...realnet.Ancestor) error {
	head, err := json.Marshal(fileHead{h, ancestors})
	if err != nil {
		return err
	}
	sum := sha256.New()
	both := io.MultiWriter(w, sum)
	start := append([]byte(magic), version)
	start = append(binary.BigEndian.AppendUint32(start, uint32(len(head))), head...)
	if _, err := both.Write(start); err != nil {
		return err
	}
	switch n, err := io.Copy(both, from); {
	case err != nil:
		return err
	case uint64(n) != h.Size:
		return fmt.Errorf("%d bytes of the snapshot came, want %d", n, h.Size)
	}
	_, err = w.Write(sum.Sum(nil))
	return err
}

// Read reads a file of so many bytes, and checks all that can be checked without a store: lengths, sums,
// that head and snapshot say the same, every row and the digest. The backup is good as long as the file
// is open.
func Read(file io.ReaderAt, size int64) (*Backup, error) {
	b := &Backup{file: file}
	err := b.read(size)
	if err == nil {
		err = b.check()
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

func (b *Backup) read(size int64) error {
	start, err := b.take(0, len(magic)+1+4)
	if err != nil {
		return err
	}
	if !bytes.HasPrefix(start, []byte(magic)) {
		return errors.New("it is not a Parley backup")
	}
	if v := start[len(magic)]; v != version {
		return fmt.Errorf("its version is %d, this program reads %d: use the one that wrote it", v, version)
	}
	length := binary.BigEndian.Uint32(start[len(magic)+1:])
	if length > maxHead {
		return fmt.Errorf("a head of %d bytes", length)
	}
	text, err := b.take(int64(len(start)), int(length))
	if err != nil {
		return err
	}
	b.start = int64(len(start)) + int64(length)
	var head fileHead
	bad := json.Unmarshal(text, &head) // said only if the sum is right: else it is damage
	b.Head, b.ancestors = head.Head, head.Ancestors
	if bad == nil {
		switch end := size - b.start - sha256.Size; {
		case end < 0 || b.Head.Size > uint64(end):
			return errors.New("it is cut short")
		case b.Head.Size < uint64(end):
			return errors.New("there is more in the file than the backup")
		}
	}
	if err := b.checkSum(size - sha256.Size); err != nil {
		return err
	}
	if bad != nil {
		return fmt.Errorf("its head: %w", bad)
	}
	return nil
}

// take reads n bytes at offset, which must be there.
func (b *Backup) take(offset int64, n int) ([]byte, error) {
	buf := make([]byte, n)
	got, err := b.file.ReadAt(buf, offset)
	if got == n {
		return buf, nil
	}
	if errors.Is(err, io.EOF) {
		err = errors.New("it is cut short")
	}
	return nil, err
}

// checkSum compares everything up to end with what stands there.
func (b *Backup) checkSum(end int64) error {
	if end < 0 {
		return errors.New("it is cut short")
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
		return errors.New("its SHA-256 does not match: it is damaged")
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
	tables := replica.Catalogue()
	b.Rows = make([]int, len(tables))
	at := 0
	var settings chat.Settings
	err := replica.ReadSnapshot(*s, b.Load, tables, func(r row.Row) error {
		for tables[at] != r.Table {
			at++
		}
		b.Rows[at]++
		settings.Take(r)
		return nil
	})
	h.Settings = cmp.Or(settings, h.Settings)
	return err
}

// Load reads bytes of the snapshot.
func (b *Backup) Load(offset uint64, n int) ([]byte, error) { return b.take(b.start+int64(offset), n) }
