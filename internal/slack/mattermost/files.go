package mattermost

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/unicode/norm"

	"parley/internal/slack/archive"
	"parley/internal/sys/junkfiles"
)

// Export is an open export: a zip, a folder or a bare JSONL file.
type Export struct {
	lines   *archive.File
	files   map[string]*archive.File // the other files, by their cleaned path relative to the folder of lines
	isBare  bool                     // files may belong to something else, so the unused ones aren't reported
	isZip   bool
	closers []io.Closer
}

// Open opens an export, and checks the names and sizes of its files. Its result must be closed, unless it is nil.
func Open(name string) (*Export, error) {
	x := new(Export)
	if err := x.open(name); err != nil {
		return nil, errors.Join(err, x.Close())
	}
	return x, nil
}

// FromFile is like Open, but for a zip or a JSONL file that is already open.
func FromFile(r io.ReaderAt, size int64) (*Export, error) {
	x := new(Export)
	return x, x.readFile("import.jsonl", r, size)
}

// Close closes what Open opened.
func (x *Export) Close() (err error) {
	for _, c := range x.closers {
		err = errors.Join(err, c.Close())
	}
	return err
}

// attachmentFolders matches the folders in which Mattermost and mmetl leave files next to a bare JSONL file. Nothing
// else there is read, so that an export can't attach the operator's own files to a message.
var attachmentFolders = regexp.MustCompile(
	`^(\.|data)$|^(data/(\d{8}|teams|emoji)|(data/)?bulk-export-attachments|exported_emoji)(/|$)`)

func (x *Export) open(name string) error {
	info, err := os.Stat(name)
	switch {
	case err != nil:
		return err
	case info.IsDir():
		files, err := x.listFolder(name, isJunk)
		if err != nil {
			return err
		}
		return x.index(files)
	case !info.Mode().IsRegular():
		return newError("save the export in a file first", "it is not a file or a directory")
	}
	f, err := os.Open(name)
	if err != nil {
		return err
	}
	x.closers = append(x.closers, f)
	if err := x.readFile(filepath.Base(name), f, info.Size()); err != nil || !x.isBare {
		return err
	}
	files, err := x.listFolder(filepath.Dir(name), func(name string, mode fs.FileMode) bool {
		return !attachmentFolders.MatchString(name) || isJunk(name, mode)
	})
	if errors.Is(err, fs.ErrPermission) { // the report lists any attachments as missing
		return nil
	}
	x.addFiles(files, "")
	return err
}

func (x *Export) listFolder(name string, skip archive.Filter) ([]*archive.File, error) {
	root, err := os.OpenRoot(name)
	if err != nil {
		return nil, err
	}
	x.closers = append(x.closers, root)
	return archive.ListFolder(root.FS(), skip)
}

func (x *Export) readFile(name string, r io.ReaderAt, size int64) error {
	var start [2]byte
	if n, _ := r.ReadAt(start[:], 0); string(start[:n]) != "PK" { // Convert reports a read error
		x.lines = archive.NewFile(name, io.NewSectionReader(r, 0, size))
		x.isBare = true
		return nil
	}
	x.isZip = true
	files, err := archive.ListZip(r, size, isJunk)
	if err != nil {
		return err
	}
	return x.index(files)
}

// isJunk keeps regular files with names such as Thumbs.db, because they may be attachments.
func isJunk(name string, mode fs.FileMode) bool {
	return junkfiles.Is(name) && (!mode.IsRegular() || junkfiles.InFolder(path.Dir(name)))
}

// index finds the JSONL file. It is the one nearest to the top, because an attachment can be JSONL too.
func (x *Export) index(files []*archive.File) error {
	depth := func(f *archive.File) int { return strings.Count(f.Name, "/") }
	found := slices.DeleteFunc(slices.Clone(files), func(f *archive.File) bool {
		return !strings.EqualFold(path.Ext(f.Name), ".jsonl") || junkfiles.Is(f.Name)
	})
	slices.SortStableFunc(found, func(a, b *archive.File) int { return cmp.Compare(depth(a), depth(b)) })
	isSlack := slices.ContainsFunc(files, func(f *archive.File) bool {
		return path.Base(f.Name) == archive.Users && (len(found) == 0 || depth(f) < depth(found[0]))
	})
	switch {
	case isSlack:
		return newError("run parleyd import slack EXPORT", "it is a Slack export: it contains %s", archive.Users)
	case len(found) == 0:
		return newError(foreignHint, "it is not a Mattermost export: it contains no .jsonl file")
	case len(found) > 1 && depth(found[0]) == depth(found[1]):
		return newError("import one at a time", "it contains several exports: %q and %q", found[0].Name, found[1].Name)
	}
	x.lines = found[0]
	top, _ := path.Split(x.lines.Name)
	x.addFiles(files, top)
	return nil
}

func (x *Export) addFiles(files []*archive.File, top string) {
	x.files = map[string]*archive.File{}
	for _, f := range files {
		if name, inside := strings.CutPrefix(f.Name, top); inside && f != x.lines {
			x.files[cleanPath(name)] = f
		}
	}
}

// find returns the file for a path in the JSONL, or nil. Only listed files can be found, wherever the path points.
func (x *Export) find(name string) *archive.File {
	name = cleanPath(name)
	return cmp.Or(x.files["data/"+name], x.files[name])
}

func cleanPath(name string) string {
	return path.Clean(norm.NFC.String(strings.ReplaceAll(name, `\`, "/")))
}
