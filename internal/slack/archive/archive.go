// Package archive reads the files and records of a Slack export from a zip file or a directory. It treats the
// export as untrusted and never extracts it to disk. It is independent of the cluster: package importer decides how
// the records are imported.
//
// The reader tolerates byte-order marks, CRLF, UTF-16 and an extra directory around the export. It also accepts file
// names in either Unicode normalization form, fields of unexpected types, and messages filed under the wrong day.
//
// Junk left by operating systems, editors and version control, such as __MACOSX, Thumbs.db, NAME:Zone.Identifier, NAME~
// and .git, is ignored. An attachment with such a name is still found if a message refers to it.
package archive

import (
	"archive/zip"
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/dustin/go-humanize"

	"parley/internal/sys/junkfiles"
	"parley/realnet/slack"
)

// Limits against zip bombs. Slack's JSON compresses by about 10:1, and deflate can reach 1000:1. Files within the size
// allowances may have any compression ratio.
const (
	maxExpansion        = 300
	jsonSizeAllowance   = 32 << 20
	uploadSizeAllowance = 1 << 30

	// recordAllowance is how many more records than compressed bytes a file may have. Real records differ in their IDs,
	// so each takes several bytes, whereas ten million empty records fit into 30 kB.
	recordAllowance = 1000
)

// Archive is an open export.
type Archive struct {
	Converted *Converted // nil for a Slack export

	close   func() error
	lists   map[string]*File    // top-level JSON files such as users.json, by name
	days    map[string][]*File  // per-day message files, by folder
	folders map[string][]string // keys of days, indexed by their lower-case form
	uploads map[string]*File    // attachments, by file ID
	// junkNamedUploads holds files in attachment locations whose names look like junk, by file ID. See UploadOf.
	junkNamedUploads map[string][]*File
	emoji            []*File
	others           []*File // unrecognised files
}

// File is one file of an export.
type File struct {
	Name string // path within the zip or folder
	Size int64

	path    string            // the path within folder, if it isn't Name
	zipped  *zip.File         // set if the export is a zip
	folder  fs.FS             // set if the export is a folder
	section *io.SectionReader // set by NewFile
}

// Renamed returns a file with the same contents and another name.
func (f *File) Renamed(name string) *File {
	renamed := *f
	renamed.Name = name
	renamed.path = cmp.Or(f.path, f.Name)
	return &renamed
}

// Error describes a problem with an export and how to fix it.
type Error struct {
	Text, Hint string
}

func (e *Error) Error() string { return e.Text }

const exportAgainHint = "download the export again, or create a new one"

func newError(hint, format string, args ...any) error {
	return &Error{slack.Redact(fmt.Sprintf(format, args...)), hint}
}

// Open opens a zip or a folder, and checks the names and sizes of its files.
func Open(name string) (*Archive, error) {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return nil, err
	case info.IsDir():
		root, err := os.OpenRoot(name)
		if err != nil {
			return nil, err
		}
		a, err := FromFolder(root.FS())
		return withCloser(root, a, err)
	case !info.Mode().IsRegular():
		return nil, newError("save the export in a file first", "it is not a file or a directory")
	}
	f, err := os.Open(name)
	if err != nil {
		return nil, err
	}
	a, err := FromZip(f, info.Size())
	return withCloser(f, a, err)
}

func withCloser(source io.Closer, a *Archive, err error) (*Archive, error) {
	if err != nil {
		return nil, errors.Join(err, source.Close())
	}
	a.close = source.Close
	return a, nil
}

// Close closes the zip file or folder that Open opened.
func (a *Archive) Close() error {
	if a.close == nil {
		return nil
	}
	return a.close()
}

// FromFolder is like Open, but for an unpacked export.
func FromFolder(folder fs.FS) (*Archive, error) {
	files, err := ListFolder(folder, isIgnorableJunk)
	if err != nil {
		return nil, err
	}
	return indexFiles(files)
}

// Filter reports whether to skip a file or folder.
type Filter func(name string, mode fs.FileMode) bool

// ListFolder returns the files in a folder and its subfolders. It rejects symbolic links and special files.
func ListFolder(folder fs.FS, skip Filter) (files []*File, err error) {
	err = fs.WalkDir(folder, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case entry != nil && entry.IsDir() && skip(name, entry.Type()):
			// Skip junk folders before reading them, because some are readable only by root.
			return fs.SkipDir
		case err != nil:
			return readError(name, err)
		case !entry.IsDir() && skip(name, entry.Type()):
			return nil
		case !utf8.ValidString(name):
			return newError("rename it, or import the zip file instead", "the name %q is not UTF-8", name)
		case entry.IsDir():
			return nil
		case !entry.Type().IsRegular():
			return notRegularError(name)
		}
		info, err := entry.Info()
		if err != nil {
			return readError(name, err)
		}
		files = append(files, &File{Name: name, Size: info.Size(), folder: folder})
		return nil
	})
	return files, err
}

// readError reports an unreadable file. It quotes the name, which may contain terminal control characters, and unwraps
// a PathError, which would print the name raw.
func readError(name string, err error) error {
	if inPath, ok := errors.AsType[*fs.PathError](err); ok {
		err = inPath.Err
	}
	return newError("check that the file exists and that this user can read it", "read %q: %v", name, err)
}

func notRegularError(name string) error {
	return newError("an export may contain only regular files and folders: remove it, or replace it with a copy",
		"%q is a symbolic link or a special file", name)
}

// FromZip is like Open, but for a zip that is already open.
func FromZip(r io.ReaderAt, size int64) (*Archive, error) {
	files, err := ListZip(r, size, isIgnorableJunk)
	if err != nil {
		return nil, err
	}
	return indexFiles(files)
}

// ListZip returns the files in a zip. It rejects paths that point outside it, special files and zip bombs.
func ListZip(r io.ReaderAt, size int64, skip Filter) ([]*File, error) {
	z, err := zip.NewReader(r, size)
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return nil, notZipError(r, err)
	}
	z.RegisterDecompressor(zip.Deflate, inflate)
	var files []*File
	var packed, json uint64
	for _, f := range z.File {
		name := strings.ReplaceAll(f.Name, `\`, "/") // some Windows programs write backslashes
		if escapesRoot(name) {
			return nil, newError("real exports have no such paths, so check where this zip came from",
				"the path %q points outside the export", f.Name)
		}
		if strings.HasSuffix(name, "/") || f.Mode().IsDir() || skip(name, f.Mode()) {
			continue
		}
		if err := checkEntry(f, size); err != nil {
			return nil, err
		}
		packed += f.CompressedSize64
		if isJSON(name) {
			json += f.UncompressedSize64
		}
		if packed > uint64(size) || json > jsonSizeAllowance+maxExpansion*uint64(size) {
			return nil, newError(bombHint,
				"it expands to more than %d times its size, or its files overlap: the limit is reached at %q",
				maxExpansion, f.Name)
		}
		files = append(files, &File{Name: path.Clean(name), Size: int64(f.UncompressedSize64), zipped: f})
	}
	return files, nil
}

func isJSON(name string) bool {
	extension := strings.ToLower(path.Ext(name))
	return extension == ".json" || extension == ".jsonl"
}

const bombHint = "real exports never do that. If you trust this zip, unpack it and import the folder"

func notZipError(r io.ReaderAt, err error) error {
	if errors.As(err, new(*fs.PathError)) {
		return err
	}
	var start [4]byte
	if n, _ := r.ReadAt(start[:], 0); string(start[:n]) == "PK\x03\x04" {
		return newError(exportAgainHint, "the zip is truncated or corrupt: its list of files cannot be read")
	}
	if string(start[:]) == "SQLi" {
		return newError("if it is from slackdump, "+convertHint, "it is a database, not a zip file")
	}
	return newError("pass the zip file that Slack exported, or the folder that you unpacked it into", "it is not a zip file")
}

// checkEntry rejects special files, encrypted entries and zip bombs. It can trust the declared sizes, because package
// zip fails as soon as a file exceeds its declared size.
func checkEntry(f *zip.File, zipSize int64) error {
	small := uint64(uploadSizeAllowance)
	if isJSON(f.Name) {
		small = jsonSizeAllowance
	}
	switch {
	case !f.Mode().IsRegular():
		return notRegularError(f.Name)
	case f.Flags&1 != 0:
		return newError("unpack the zip with its password, and import the folder", "%q is encrypted", f.Name)
	case f.CompressedSize64 > uint64(zipSize):
		return newError(exportAgainHint, "the zip is truncated or corrupt: %q is larger than the zip itself", f.Name)
	case f.UncompressedSize64 > small && f.UncompressedSize64/maxExpansion > f.CompressedSize64:
		return newError(bombHint, "%q expands from %s to %s: the limit is %d times its size",
			f.Name, humanize.IBytes(f.CompressedSize64), humanize.IBytes(f.UncompressedSize64), maxExpansion)
	}
	return nil
}

// CheckRecordCount fails if a zipped file has more records than its compressed size can explain.
func (f *File) CheckRecordCount(count int) error {
	if f.zipped == nil || uint64(count) <= recordAllowance+f.zipped.CompressedSize64 {
		return nil
	}
	return newError(bombHint, "%q has more than %d records, but takes only %s in the zip",
		f.Name, count-1, humanize.IBytes(f.zipped.CompressedSize64))
}

// escapesRoot reports whether a path points outside the folder into which the zip would be extracted.
func escapesRoot(name string) bool {
	hasDrive := len(name) > 2 && name[1:3] == ":/"
	return hasDrive || strings.HasPrefix(name, "/") || strings.Contains("/"+name+"/", "/../")
}

// isIgnorableJunk reports whether a file is junk and can't be an attachment that happens to have a junk name.
func isIgnorableJunk(name string, mode fs.FileMode) bool {
	if mode.IsDir() {
		return junkfiles.InFolder(name)
	}
	if !junkfiles.Is(name) {
		return false
	}
	return !mode.IsRegular() || junkfiles.InFolder(path.Dir(name)) || idOfUpload(strings.Split(name, "/")) == ""
}

// Open opens the file for reading. In a zip, the last read fails if the contents are corrupt.
func (f *File) Open() (io.ReadCloser, error) {
	var r io.ReadCloser
	var err error
	switch {
	case f.zipped != nil:
		r, err = f.zipped.Open()
	case f.section != nil:
		r = io.NopCloser(io.NewSectionReader(f.section, 0, f.Size))
	default:
		r, err = f.folder.Open(cmp.Or(f.path, f.Name))
	}
	if err != nil {
		return nil, f.explainReadError(err)
	}
	return r, nil
}

// Check verifies that the file can be opened and, in a zip, that its checksum matches.
func (f *File) Check() error {
	r, err := f.Open()
	if err != nil {
		return err
	}
	defer r.Close()
	if f.zipped != nil {
		if _, err := io.Copy(io.Discard, r); err != nil {
			return f.explainReadError(err)
		}
	}
	return nil
}

func (f *File) explainReadError(err error) error {
	switch {
	case errors.Is(err, zip.ErrAlgorithm):
		return newError("unpack the zip, and import the folder",
			"%q is compressed with method %d, and only deflate can be read", f.Name, f.zipped.Method)
	case errors.Is(err, zip.ErrFormat):
		return newError(exportAgainHint, "%q is corrupt in the zip, or expands beyond its declared size", f.Name)
	case f.zipped == nil || errors.As(err, new(*fs.PathError)):
		return readError(f.Name, err)
	}
	return newError(exportAgainHint, "%q is corrupt in the zip: %v", f.Name, err)
}

func sortByName(files []*File) {
	slices.SortStableFunc(files, func(a, b *File) int { return cmp.Compare(a.Name, b.Name) })
}
