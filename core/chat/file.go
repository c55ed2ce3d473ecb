package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"
)

// A file is a row here, and bytes on the servers' disks or in a bucket. Apply never looks at the bytes: the leader says
// when they are safe. core/replica/file-safety.md has the whole protocol.
//
// file_upload.go takes a file from its reservation to "stored". file_message.go gives it to a message or a profile, and
// says who may read it. bucket.go says where files go that outgrow the disks, and file_rows.go has the tables.

// FileID is the log index of the entry that reserved a file.
type FileID uint64

// FileKey names the bytes of a file on disks, in buckets and in backups. The id alone would not do, because a restore
// uses indexes again.
type FileKey struct {
	ID  FileID
	Sum [32]byte // SHA-256
}

// String is the id, a hyphen, and the sum in hex.
func (k FileKey) String() string { return fmt.Sprintf("%d-%x", k.ID, k.Sum) }

// Compare orders keys by id first.
func (k FileKey) Compare(other FileKey) int {
	if k.ID != other.ID {
		return cmp.Compare(k.ID, other.ID)
	}
	return slices.Compare(k.Sum[:], other.Sum[:])
}

// ParseFileKey reads what FileKey.String gives, and nothing else.
func ParseFileKey(text string) (key FileKey, ok bool) {
	number, sum, _ := strings.Cut(text, "-")
	id, err := strconv.ParseUint(number, 10, 64)
	if err != nil || number[0] == '0' || len(sum) != 2*len(key.Sum) {
		return FileKey{}, false
	}
	for i := range len(sum) {
		digit := strings.IndexByte("0123456789abcdef", sum[i])
		if digit < 0 {
			return FileKey{}, false
		}
		key.Sum[i/2] = key.Sum[i/2]<<4 | byte(digit)
	}
	key.ID = FileID(id)
	return key, true
}

// File describes a file. Only its State changes.
type File struct {
	ID   FileID
	Sum  [32]byte
	Size int64
	Name string // as FileName leaves it. It is text, and never a path

	// The server that took the upload has read these from the bytes.
	Type          string // a media type, such as image/png
	Width, Height uint32 // of a picture or a video as it is shown; 0: not known

	State FileState
}

// Key names the file's bytes.
func (f *File) Key() FileKey { return FileKey{f.ID, f.Sum} }

// FileState says how safe the bytes of a file are.
type FileState uint8

// The states of a file.
const (
	FileReserved FileState = iota + 1 // on their way
	FileStored                        // a majority of the voters has synced them, or the bucket has
	// they were stored, and no copy is known. One that turns up makes the file stored again
	FileLost
)

// The refusals about files.
const (
	// NoSuchFile means that the file does not exist, or the caller cannot read or attach it. Uploads expire after a day
	// unless they are attached to a message.
	// Rejected: to send the file, upload it again. If a download failed, the message may have been deleted.
	NoSuchFile Code = "E_NO_SUCH_FILE"
	// BadFile means that a file does not match its metadata or cannot be used this way. A message can have up to 10
	// files and must list each in its text. Profile photos and custom emoji must be images.
	// Rejected: fix the file or message and try again.
	BadFile Code = "E_BAD_FILE"
	// Quota means that an upload would exceed `file-quota`, `file-quota-cluster`, `guest-daily-files`, or the maximum
	// number of files or custom emoji. `Result.Label` identifies the limit.
	// Rejected: delete messages with attachments that you no longer need, or ask for a higher quota.
	Quota Code = "E_QUOTA"
	// LostFile means that no server has a copy of the file.
	// Rejected: ask the sender to upload it again, or ask an operator to restore it from a backup.
	LostFile Code = "E_FILE_LOST"
)

const maxFileName = 255 // bytes

// FileName makes a name fit for a file. It keeps the last part of a path, without characters that break a line or turn
// its direction, and shortens it before the extension.
func FileName(raw string) string {
	name := strings.Map(func(r rune) rune {
		switch {
		case r == '\t' || r == '\n' || r == '\r':
			return ' '
		case hidden.has(r):
			return -1
		}
		return r
	}, strings.ToValidUTF8(raw[strings.LastIndexAny(raw, `/\`)+1:], "_"))
	if name = strings.Trim(name, " "); len(name) > maxFileName {
		extension := name[max(strings.LastIndexByte(name, '.'), 0):]
		if len(extension) > 16 {
			extension = ""
		}
		end := maxFileName - len(extension)
		for !utf8.RuneStart(name[end]) {
			end--
		}
		name = strings.TrimRight(name[:end], " ") + extension
	}
	if strings.Trim(name, ". ") == "" {
		return "file"
	}
	return name
}

// FileRow is a file with what servers need to know of it.
type FileRow struct {
	File
	Changed uint64 // position of the last change of State or Bucket
	Bucket  uint64 // Bucket.Since of the last one that has acknowledged the bytes; 0: none has, or they have moved out
}

// file is all that a row holds.
type file struct {
	FileRow
	owner   UID
	use     fileUse
	givenUp bool // it is lost, and an operator has said so

	// While it waits:
	upload uint64 // Upload.Key. A bot's file keeps it, because the Web API has given it out as the file's id
	until  int64  // cluster time

	// In a message:
	conversation ConversationID
	seq, message uint64
	place        uint64 // among the message's files
}

// fileUse says what keeps a file. It changes from waiting to another one, and from isScheduled to inMessage.
type fileUse uint8

const (
	waits fileUse = iota
	inMessage
	isPhoto
	isEmoji     // see custom_emoji.go
	isScheduled // in a scheduled message. The file's message is then the ScheduledID
)

// files has all files, and the ways to find them. Only index and unindex change these.
type files struct {
	all       []*file               // by id
	waiting   []*file               // by the time at which they expire
	byMessage map[uint64][]*file    // by place; looked up only, as the next three
	byUpload  map[uploadKey][]*file // those in bots' messages, by id
	photos    map[UID]*file
	bytesOf   map[UID]int64
	emoji     emojiIndex
	totals    FileTotals
	buckets   []Bucket // all that were ever set, in that order
}

type uploadKey struct {
	owner UID
	key   uint64
}

// FileTotals counts the rows of files.
type FileTotals struct {
	All      FileCount // in any state: the quotas count these
	Reserved FileCount
	Lost     FileCount
	GivenUp  FileCount // those of the lost ones that an operator has declared so
	InBucket FileCount // stored, in the bucket that was set last
}

// FileCount is a number of files and their size.
type FileCount struct{ Files, Bytes int64 }

func (c *FileCount) add(sign, size int64) {
	c.Files += sign
	c.Bytes += sign * size
}

func compareFileID(f *file, id FileID) int { return cmp.Compare(f.ID, id) }
func comparePlace(a, b *file) int {
	return cmp.Or(cmp.Compare(a.place, b.place), cmp.Compare(a.ID, b.ID))
}
func compareExpiry(a, b *file) int {
	return cmp.Or(cmp.Compare(a.until, b.until), cmp.Compare(a.ID, b.ID))
}

func (fs *files) byID(id FileID) *file { return lookup(fs.all, id, compareFileID) }

func (fs *files) add(f *file) {
	if fs.bytesOf == nil {
		fs.byMessage = map[uint64][]*file{}
		fs.photos = map[UID]*file{}
		fs.bytesOf = map[UID]int64{}
		fs.byUpload = map[uploadKey][]*file{}
	}
	fs.all = insert(fs.all, f, f.ID, compareFileID)
	fs.index(f)
}

func (fs *files) index(f *file) {
	fs.count(f, 1)
	if key := (uploadKey{f.owner, f.upload}); f.use == inMessage && key.key != 0 {
		fs.byUpload[key] = insert(fs.byUpload[key], f, f.ID, compareFileID)
	}
	switch f.use {
	case waits:
		fs.waiting = insert(fs.waiting, f, f, compareExpiry)
	case inMessage:
		fs.byMessage[f.message] = insert(fs.byMessage[f.message], f, f, comparePlace)
	case isPhoto:
		fs.photos[f.owner] = f
	case isEmoji:
		fs.emoji.add(f)
	}
}

func (fs *files) unindex(f *file) {
	fs.count(f, -1)
	if key := (uploadKey{f.owner, f.upload}); f.use == inMessage && key.key != 0 {
		fs.byUpload[key] = without(fs.byUpload[key], f.ID, compareFileID)
		if len(fs.byUpload[key]) == 0 {
			delete(fs.byUpload, key)
		}
	}
	switch {
	case f.use == waits:
		fs.waiting = without(fs.waiting, f, compareExpiry)
	case f.use == isPhoto:
		delete(fs.photos, f.owner)
	case f.use == isScheduled:
	case f.use == isEmoji:
		fs.emoji.remove(f)
	case len(fs.byMessage[f.message]) == 1:
		delete(fs.byMessage, f.message)
	default:
		fs.byMessage[f.message] = without(fs.byMessage[f.message], f, comparePlace)
	}
}

func (fs *files) count(f *file, sign int64) {
	t := &fs.totals
	if f.use != isEmoji { // those are the team's
		fs.bytesOf[f.owner] += sign * f.Size
	}
	t.All.add(sign, f.Size)
	switch {
	case f.State == FileReserved:
		t.Reserved.add(sign, f.Size)
	case f.State == FileLost:
		t.Lost.add(sign, f.Size)
		t.GivenUp.add(sign*int64(bit(f.givenUp)), f.Size)
	case f.Bucket != 0 && f.Bucket == fs.bucket().Since:
		t.InBucket.add(sign, f.Size)
	}
}

// changeFile lets change alter a file's row.
func (s *State) changeFile(f *file, out *Outcome, change func()) {
	s.files.unindex(f)
	change()
	s.files.index(f)
	s.touchFile(f, out)
}

func (s *State) removeFile(f *file, out *Outcome) {
	s.files.unindex(f)
	s.files.all = without(s.files.all, f.ID, compareFileID)
	s.touchFile(f, out)
}

func (s *State) touchFile(f *file, out *Outcome) {
	s.touchRow(fileTable, rowKey{uint64(f.ID)})
	out.Files = append(out.Files, f.FileRow)
}

// File finds a file, whoever may read it. The row belongs to the state. nil: there is none.
func (s *State) File(id FileID) *FileRow {
	if f := s.files.byID(id); f != nil {
		return &f.FileRow
	}
	return nil
}

// FilesAfter gives the rows of the files behind an id, in order.
func (s *State) FilesAfter(id FileID) func(yield func(*FileRow) bool) {
	return func(yield func(*FileRow) bool) {
		for _, f := range following(s.files.all, id, compareFileID) {
			if !yield(&f.FileRow) {
				return
			}
		}
	}
}

// FileTotals counts all files.
func (s *State) FileTotals() FileTotals { return s.files.totals }
