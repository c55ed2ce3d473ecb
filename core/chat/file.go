package chat

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"parley/core/chat/internal/chars"
)

// An attachment consists of a row in this package and content on the servers' disks or in a bucket. Apply never sees
// the content: the leader reports when it is durable. docs/internals/rules/file-safety.md describes the protocol.
//
// file_upload.go takes a file from reservation to the stored state. file_message.go attaches it to a message or profile
// and checks read access. file_bucket.go configures object storage, and file_rows.go defines the tables.

// FileID is the log index of the entry that reserved a file.
type FileID uint64

// FileKey identifies a file's content on disks, in buckets and in backups. The ID alone is not enough, because a
// restored cluster reuses log indexes.
type FileKey struct {
	ID  FileID
	Sum [32]byte // SHA-256
}

// String returns the ID, a hyphen, and the sum in hex.
func (k FileKey) String() string { return fmt.Sprintf("%d-%x", k.ID, k.Sum) }

// Compare orders keys by ID first.
func (k FileKey) Compare(other FileKey) int {
	if k.ID != other.ID {
		return cmp.Compare(k.ID, other.ID)
	}
	return slices.Compare(k.Sum[:], other.Sum[:])
}

// ParseFileKey parses the output of FileKey.String, and rejects any other form.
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

// File is the metadata of an uploaded file. All fields except State are immutable.
type File struct {
	ID   FileID
	Sum  [32]byte
	Size int64
	Name string // sanitised by SanitizeFileName; never used as a path

	// The server that received the upload derived these fields from the content.
	Type          string // a media type, such as image/png
	Width, Height uint32 // display size of an image or video; 0 if unknown

	State FileState
}

// Key returns the key of the file's content.
func (f *File) Key() FileKey { return FileKey{f.ID, f.Sum} }

// FileState is the durability of a file's content.
type FileState uint8

// The states of a file.
const (
	FileReserved FileState = iota + 1 // the upload is not durable yet
	FileStored                        // synced by a majority of voters, or acknowledged by the bucket
	// FileLost means that the content was stored but no copy is known. If a copy is found, the file becomes FileStored
	// again.
	FileLost
)

// The errors for files.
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

// SanitizeFileName sanitises a file name. It keeps the last path element, removes hidden characters such as bidirectional
// controls, replaces line breaks with spaces, and truncates a long name before its extension.
func SanitizeFileName(raw string) string {
	name := strings.Map(func(r rune) rune {
		switch {
		case r == '\t' || r == '\n' || r == '\r':
			return ' '
		case chars.IsHidden(r):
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

// FileRow is a file with the metadata that servers need to replicate it.
type FileRow struct {
	File
	Changed uint64 // log index of the last change to State or Bucket
	// Bucket is the last object storage bucket that acknowledged the content, identified by the log index at which it
	// was set (Bucket.Since). It is 0 if none has, or if the content has moved back to the servers' disks.
	Bucket uint64
}

// file is everything that the state stores about an uploaded file: its metadata, its owner and what it is attached to.
type file struct {
	FileRow
	owner        UID
	attachedTo   fileUse
	declaredLost bool // an operator has declared the file lost

	// These fields are set while the file is unattached. The first is the idempotency key that the client chose for the
	// upload. A bot's file keeps that key after it is attached, because the Web API uses it as the file ID.
	uploadKey uint64
	expiresAt int64 // cluster time at which the file expires

	// These fields are set once the file is attached to a message.
	conversation ConversationID
	seq, message uint64
	position     uint64 // position among the message's files
}

// fileUse is what a file is attached to. It can change from unattached to any other value, and from isScheduled to
// inMessage.
type fileUse uint8

const (
	unattached fileUse = iota
	inMessage
	isPhoto
	isEmoji     // a custom emoji; see file_emoji.go
	isScheduled // attached to a scheduled message; file.message is the ScheduledID
)

// Files holds all files, including custom emoji, and their indexes. Only index and unindex update the secondary
// indexes. An account that is passed to a method for emoji must exist, or be 0 for an operator.
type Files struct {
	s *State

	all        []*file // by ID
	unattached []*file // unattached files, by expiry time
	// byMessage maps a message's log index to its attachments, in order. None of these four maps is iterated, so map
	// order cannot affect determinism.
	byMessage map[uint64][]*file
	// byUpload finds the attachments of bots' messages by their upload key. Each list is sorted by file ID.
	byUpload     map[uploadKey][]*file
	photos       map[UID]*file
	bytesByOwner map[UID]int64
	emoji        emojiIndex
	totals       FileTotals
	buckets      []Bucket // all buckets that were ever set, oldest first
}

// Files returns the files and custom emoji.
func (s *State) Files() *Files { return &s.files }

type uploadKey struct {
	owner UID
	key   uint64
}

// FileTotals contains the number and size of the cluster's files, by state.
type FileTotals struct {
	All      FileCount // files in any state, all of which count towards the quotas
	Reserved FileCount
	Lost     FileCount
	GivenUp  FileCount // lost files that an operator has declared lost
	InBucket FileCount // stored in the current bucket
}

// FileCount is a number of files and their total size.
type FileCount struct{ Files, Bytes int64 }

func (c *FileCount) add(sign, size int64) {
	c.Files += sign
	c.Bytes += sign * size
}

func compareFileID(f *file, id FileID) int { return cmp.Compare(f.ID, id) }
func compareFilePosition(a, b *file) int {
	return cmp.Or(cmp.Compare(a.position, b.position), cmp.Compare(a.ID, b.ID))
}
func compareFileExpiry(a, b *file) int {
	return cmp.Or(cmp.Compare(a.expiresAt, b.expiresAt), cmp.Compare(a.ID, b.ID))
}

func (fs *Files) byID(id FileID) *file { return lookup(fs.all, id, compareFileID) }

// each iterates over all files, by ID.
func (fs *Files) each(yield func(*file) bool) { slices.Values(fs.all)(yield) }

// ofMessage returns the attachments of the message at a log index. The caller must not change the list.
func (fs *Files) ofMessage(message uint64) []*file { return fs.byMessage[message] }

func (fs *Files) bytesOwnedBy(uid UID) int64 { return fs.bytesByOwner[uid] }

func (fs *Files) add(f *file) {
	if fs.bytesByOwner == nil {
		fs.byMessage = map[uint64][]*file{}
		fs.photos = map[UID]*file{}
		fs.bytesByOwner = map[UID]int64{}
		fs.byUpload = map[uploadKey][]*file{}
	}
	fs.all = insert(fs.all, f, f.ID, compareFileID)
	fs.index(f)
}

func (fs *Files) index(f *file) {
	fs.adjustTotals(f, 1)
	if key := (uploadKey{f.owner, f.uploadKey}); f.attachedTo == inMessage && key.key != 0 {
		fs.byUpload[key] = insert(fs.byUpload[key], f, f.ID, compareFileID)
	}
	switch f.attachedTo {
	case unattached:
		fs.unattached = insert(fs.unattached, f, f, compareFileExpiry)
	case inMessage:
		fs.byMessage[f.message] = insert(fs.byMessage[f.message], f, f, compareFilePosition)
	case isPhoto:
		fs.photos[f.owner] = f
	case isEmoji:
		fs.emoji.add(f)
	}
}

func (fs *Files) unindex(f *file) {
	fs.adjustTotals(f, -1)
	if key := (uploadKey{f.owner, f.uploadKey}); f.attachedTo == inMessage && key.key != 0 {
		fs.byUpload[key] = without(fs.byUpload[key], f.ID, compareFileID)
		if len(fs.byUpload[key]) == 0 {
			delete(fs.byUpload, key)
		}
	}
	switch {
	case f.attachedTo == unattached:
		fs.unattached = without(fs.unattached, f, compareFileExpiry)
	case f.attachedTo == isPhoto:
		delete(fs.photos, f.owner)
	case f.attachedTo == isScheduled:
	case f.attachedTo == isEmoji:
		fs.emoji.remove(f)
	case len(fs.byMessage[f.message]) == 1:
		delete(fs.byMessage, f.message)
	default:
		fs.byMessage[f.message] = without(fs.byMessage[f.message], f, compareFilePosition)
	}
}

func (fs *Files) adjustTotals(f *file, sign int64) {
	t := &fs.totals
	if f.attachedTo != isEmoji { // emoji count towards no user's quota
		fs.bytesByOwner[f.owner] += sign * f.Size
	}
	t.All.add(sign, f.Size)
	switch {
	case f.State == FileReserved:
		t.Reserved.add(sign, f.Size)
	case f.State == FileLost:
		t.Lost.add(sign, f.Size)
		t.GivenUp.add(sign*int64(bit(f.declaredLost)), f.Size)
	case f.Bucket != 0 && f.Bucket == fs.bucket().Since:
		t.InBucket.add(sign, f.Size)
	}
}

// change calls change to modify f, and keeps the indexes up to date.
func (fs *Files) change(f *file, out *Outcome, change func()) {
	fs.unindex(f)
	change()
	fs.index(f)
	fs.touch(f, out)
}

func (fs *Files) remove(f *file, out *Outcome) {
	fs.unindex(f)
	fs.all = without(fs.all, f.ID, compareFileID)
	fs.touch(f, out)
}

func (fs *Files) touch(f *file, out *Outcome) {
	fs.s.touchRow(fileTable, rowKey{uint64(f.ID)})
	out.Files = append(out.Files, f.FileRow)
}

// ByID returns the row of a file without checking permissions, or nil. The caller must not modify it.
func (fs *Files) ByID(id FileID) *FileRow {
	if f := fs.byID(id); f != nil {
		return &f.FileRow
	}
	return nil
}

// After iterates over the files with IDs above id, in order.
func (fs *Files) After(id FileID) func(yield func(*FileRow) bool) {
	return func(yield func(*FileRow) bool) {
		for _, f := range sortedAfter(fs.all, id, compareFileID) {
			if !yield(&f.FileRow) {
				return
			}
		}
	}
}

// Totals returns the totals for all files in the cluster.
func (fs *Files) Totals() FileTotals { return fs.totals }
