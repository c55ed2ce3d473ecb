package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"parley/core/chat"
	"parley/core/row"
	"parley/internal/sys/bounded"
)

// FileRows collects the attachment metadata from a sequence of rows. The zero value is ready to use.
type FileRows struct {
	Files []chat.File // stored and lost files, in row order, which is by ID

	bucketOf      map[chat.FileID]uint64 // each file's chat.FileRow.Bucket
	bucketURLs    map[uint64]string      // keyed by chat.Bucket.Since
	currentBucket uint64                 // the Since of the currently configured bucket
}

// Take records the attachment or bucket that a row describes, and ignores other rows. It omits uploads that are only
// reserved, because no message can refer to them.
func (s *FileRows) Take(r row.Row) error {
	if !r.Table.Hot {
		return nil
	}
	if s.bucketOf == nil {
		s.bucketOf = map[chat.FileID]uint64{}
		s.bucketURLs = map[uint64]string{}
	}
	files, err := chat.FilesOf([]row.Row{r})
	buckets, bad := chat.BucketsOf([]row.Row{r})
	for _, f := range files {
		if f.State != chat.FileReserved {
			s.Files = append(s.Files, f.File)
			s.bucketOf[f.ID] = f.Bucket
		}
	}
	for _, b := range buckets {
		s.bucketURLs[b.Since] = b.FolderURL()
		s.currentBucket = max(s.currentBucket, b.Since)
	}
	return errors.Join(err, bad)
}

// Bucket returns the URL of the bucket folder that acknowledged storing f, or "" if there is none.
func (s *FileRows) Bucket(f chat.File) string { return s.bucketURLs[s.bucketOf[f.ID]] }

// InBucket reports whether f is stored in the current bucket and therefore needs no copy on a disk. Earlier buckets
// don't count, because they may no longer exist.
func (s *FileRows) InBucket(f chat.File) bool {
	return f.State == chat.FileStored && s.bucketOf[f.ID] == s.currentBucket && s.Bucket(f) != ""
}

// HasBucket reports whether the cluster has ever had a bucket.
func (s *FileRows) HasBucket() bool { return len(s.bucketURLs) > 0 }

// Contents describes whether a backup contains the data of its attachments.
type Contents uint8

// The values of Contents.
const (
	FilesExternal Contents = iota // contains none: they are in an adjacent folder, or there are none
	FilesEmbedded                 // contains all that were available when it was created
	CutShort                      // should contain them, but its end is truncated or corrupt
)

// listHead describes the attachment list that follows the backup's header. The list duplicates information in the rows,
// so that it can be read without them.
type listHead struct {
	Count  uint32 `json:"count"`
	Sum    string `json:"sha256"` // SHA-256 of the list
	Inside bool   `json:"inside"` // whether the attachments' data follows the rows
}

const listEntrySize = 8 + sha256.Size + 8 + 1

func (l *listHead) size() int64 {
	if l == nil {
		return 0
	}
	return int64(l.Count) * listEntrySize
}

func encodeList(files []chat.File) (list []byte) {
	for _, f := range files {
		list = append(binary.BigEndian.AppendUint64(list, uint64(f.ID)), f.Sum[:]...)
		list = append(binary.BigEndian.AppendUint64(list, uint64(f.Size)), 0)
		if f.State == chat.FileLost {
			list[len(list)-1] = 1
		}
	}
	return list
}

func hexSum(b []byte) string {
	sum := sha256.Sum256(b)
	return hex.EncodeToString(sum[:])
}

// ReadFileList reads the start of a backup and returns the attachments that it lists, with only their ID, hash, size
// and state set. It returns no files if r is not a backup or its start is corrupt, because such a file can't be
// restored.
func ReadFileList(r io.Reader) (files []chat.File, err error) {
	v, text, err := readStart(r)
	if err != nil && !errors.Is(err, errCut) && !errors.Is(err, errNoBackup) {
		return nil, err
	}
	var head fileHead
	if err != nil || v != filesVersion || json.Unmarshal(text, &head) != nil || head.Files == nil {
		return nil, nil
	}
	list, err := bounded.Head(r, min(head.Files.size(), bounded.Journal))
	if err != nil || hexSum(list) != head.Files.Sum {
		return nil, err
	}
	for ; len(list) >= listEntrySize; list = list[listEntrySize:] {
		f := chat.File{ID: chat.FileID(binary.BigEndian.Uint64(list)),
			Size: int64(binary.BigEndian.Uint64(list[8+sha256.Size:])), State: chat.FileStored}
		copy(f.Sum[:], list[8:])
		if list[listEntrySize-1] != 0 {
			f.State = chat.FileLost
		}
		files = append(files, f)
	}
	return files, nil
}

// WriteWithFiles writes a copy of the backup that includes its attachments, and returns the copy's Sum. open returns an
// attachment's data, or nil if it is unavailable, and is responsible for verifying it. If open is nil, the attachments
// are only listed, for a backup that keeps them in an adjacent folder.
func (b *Backup) WriteWithFiles(w io.Writer, open func(chat.File) (io.ReadCloser, error)) (sum string, err error) {
	list := encodeList(b.Files)
	head := fileHead{b.Head, b.ancestors, b.chosen, &listHead{uint32(len(b.Files)), hexSum(list), open != nil}}
	if sum, err = write(w, head, list, io.NewSectionReader(b.file, b.start, int64(b.Head.Size))); err != nil ||
		open == nil {
		return sum, err
	}
	marks := make([]byte, len(b.Files))
	for i, f := range b.Files {
		r, err := open(f)
		if err != nil {
			return "", err
		}
		if r == nil {
			continue
		}
		_, err = io.CopyN(w, r, f.Size)
		if err = errors.Join(err, r.Close()); err != nil {
			return "", fmt.Errorf("file %d: %w", f.ID, err)
		}
		marks[i] = 1
	}
	end := sha256.Sum256(marks)
	_, err = w.Write(append(marks, end[:]...))
	return sum, err
}

// findFiles checks the attachment list against the rows, and computes each attachment's offset in a backup file of size
// bytes.
func (b *Backup) findFiles(size int64) error {
	if b.list == nil {
		return nil
	}
	list, err := b.take(b.start-b.list.size(), int(b.list.size()))
	if err != nil {
		return err
	}
	if !bytes.Equal(list, encodeList(b.Files)) || hexSum(list) != b.list.Sum {
		return errors.New("its list of files does not match its rows")
	}
	if !b.list.Inside {
		return nil
	}
	at := b.start + int64(b.Head.Size) + sha256.Size
	end := size - int64(len(b.Files)) - sha256.Size
	var marks []byte
	b.Contents = CutShort
	if end >= at {
		tail, err := b.take(end, int(size-end))
		if err != nil {
			return err
		}
		if sum := sha256.Sum256(tail[:len(b.Files)]); bytes.Equal(sum[:], tail[len(b.Files):]) {
			b.Contents = FilesEmbedded
			marks = tail
		}
	}
	b.offsets = map[chat.FileKey]int64{}
	for i, f := range b.Files {
		// Without the trailing presence flags, the offsets are a guess, which each file's SHA-256 later verifies.
		if (marks != nil && marks[i] == 1) || (marks == nil && f.State != chat.FileLost) {
			b.offsets[f.Key()] = at
			at += f.Size
		}
	}
	if at != end {
		b.Contents = CutShort
	}
	return nil
}

// OpenFile returns an attachment's data from the backup, without verifying it. The only possible error is
// fs.ErrNotExist.
func (b *Backup) OpenFile(f chat.File) (*io.SectionReader, error) {
	at, there := b.offsets[f.Key()]
	if !there {
		return nil, fs.ErrNotExist
	}
	return io.NewSectionReader(b.file, at, f.Size), nil
}

// RowsSize estimates how many of a backup file's size bytes are rows, for showing the progress of Read.
func RowsSize(file io.ReaderAt, size int64) int64 {
	var head fileHead
	if _, text, err := readStart(io.NewSectionReader(file, 0, size)); err != nil || json.Unmarshal(text, &head) != nil {
		return size
	}
	return int64(min(head.Size, uint64(size)))
}
