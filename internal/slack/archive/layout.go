package archive

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/unicode/norm"

	"parley/internal/sys/junkfiles"
)

// This file classifies the files of an export by their paths. A "list" is a top-level file of users or conversations,
// and a "day file" (FOLDER/YYYY-MM-DD.json) holds one day of a conversation's messages.

// The top-level list files of an export.
const (
	Users    = "users.json"
	Channels = "channels.json"
	Groups   = "groups.json" // private channels
	DMs      = "dms.json"
	GroupDMs = "mpims.json" // group DMs

	UserGroups = "usergroups.json" // not in Slack's own exports

	gridUsers = "org_users.json"
)

// EmojiFolder contains one image per custom emoji, named after the emoji. Slack's own exports don't include it.
const EmojiFolder = "__emoji"

func indexFiles(files []*File) (*Archive, error) {
	sortByName(files)
	if other := findSlackdumpFile(files); other != "" {
		return nil, newError(convertHint, "it is in one of slackdump's own formats, not a Slack export: it contains %q", other)
	}
	top, err := findRoot(files)
	if err != nil {
		return nil, err
	}
	a := &Archive{lists: map[string]*File{}, days: map[string][]*File{}, folders: map[string][]string{},
		uploads: map[string]*File{}}
	a.junkNamedUploads = map[string][]*File{}
	for _, f := range files {
		if name, inside := strings.CutPrefix(f.Name, top); inside {
			a.classify(f, strings.Split(name, "/"))
		}
	}
	has := func(list string) bool { return a.lists[list] != nil }
	switch {
	case has(gridUsers):
		return nil, newError("export a single workspace from that workspace's settings",
			"it is an export of an Enterprise Grid organization (it has %s), which cannot be imported", gridUsers)
	case !has(Users):
		return nil, newError(exportAgainHint, "it doesn't contain %s, which lists the users", Users)
	case !slices.ContainsFunc([]string{Channels, Groups, DMs, GroupDMs}, has):
		return nil, newError(exportAgainHint, "it has no %s", Channels)
	}
	return a, nil
}

const convertHint = "convert it first: slackdump convert -f export -o export.zip SOURCE"

var slackdumpFilePattern = regexp.MustCompile(`^(?:slackdump\.sqlite|.*\.json\.gz|[CDG][A-Z0-9]{8,}(?:-[\d.]+)?\.json)$`)

// findSlackdumpFile returns the name of a file in slackdump's database, chunk or dump format. It returns "" if there is
// none, or if the export has day files.
func findSlackdumpFile(files []*File) (name string) {
	for _, f := range files {
		if base := path.Base(f.Name); isDayFile(base) {
			return ""
		} else if name == "" && slackdumpFilePattern.MatchString(base) {
			name = f.Name
		}
	}
	return name
}

// findRoot returns the folder that contains the list files, with a trailing slash, or "" for the top level. Unpacking
// an export and zipping it again often adds an enclosing folder.
func findRoot(files []*File) (string, error) {
	var tops []string
	depth := func(folder string) int { return strings.Count(folder, "/") }
	for _, f := range files {
		switch folder, name := path.Split(f.Name); {
		case name != Users && name != Channels && name != gridUsers:
		case len(tops) == 0 || depth(folder) < depth(tops[0]):
			tops = []string{folder}
		case depth(folder) == depth(tops[0]) && folder != tops[len(tops)-1]:
			tops = append(tops, folder)
		}
	}
	switch len(tops) {
	case 0:
		if i := slices.IndexFunc(files, func(f *File) bool { return path.Ext(f.Name) == ".jsonl" }); i >= 0 {
			return "", newError("if it is from Mattermost, run parleyd import mattermost EXPORT",
				"it is not a Slack export: it contains %q instead of %s", files[i].Name, Users)
		}
		return "", newError("an export contains these two files at its top level, or in one folder. If it is from slackdump, "+
			convertHint, "it is not a Slack export: it contains neither %s nor %s", Users, Channels)
	case 1:
		return tops[0], nil
	}
	return "", newError("import one at a time", "it contains several exports: %q and %q", tops[0], tops[1])
}

// uploadIDPattern extracts a Slack file ID, which starts with F, from a path. Export tools use the ID as a file name
// prefix or as a folder name.
var uploadIDPattern = regexp.MustCompile(`(?:^|/)(F[A-Z0-9]*[0-9][A-Z0-9]*|F[A-Z]{8,})(?:/[^/]+|[-_. ][^/]*|)$`)

func (a *Archive) classify(f *File, parts []string) {
	switch n := len(parts); {
	case junkfiles.Is(parts[n-1]):
		id := idOfUpload(parts)
		a.junkNamedUploads[id] = append(a.junkNamedUploads[id], f)
	case n == 1 && path.Ext(parts[0]) == ".json" && !uploadIDPattern.MatchString(parts[0]):
		a.lists[parts[0]] = f
	case len(parts) == 2 && isDayFile(parts[1]):
		folder := norm.NFC.String(parts[0])
		if key := strings.ToLower(folder); a.days[folder] == nil {
			a.folders[key] = append(a.folders[key], folder)
		}
		a.days[folder] = append(a.days[folder], f)
	case parts[0] == "__avatars":
	case n == 2 && parts[0] == EmojiFolder:
		a.emoji = append(a.emoji, f)
	default:
		if id := idOfUpload(parts); id != "" {
			a.addUpload(id, f)
		} else if n > 1 {
			a.others = append(a.others, f)
		}
	}
}

// idOfUpload returns the Slack file ID in a split path, or "" if there is none.
func idOfUpload(parts []string) string {
	switch n := len(parts); {
	case n >= 3 && parts[n-3] == "__uploads":
		return parts[n-2]
	case n >= 2 && parts[n-2] == "attachments":
		id, _, _ := strings.Cut(parts[n-1], "-")
		return id
	}
	if id := uploadIDPattern.FindStringSubmatch(path.Join(parts...)); id != nil {
		return id[1]
	}
	return ""
}

// addUpload indexes an attachment. Among duplicates it keeps the largest, because a failed download leaves an empty
// file.
func (a *Archive) addUpload(id string, f *File) {
	if other := a.uploads[id]; other == nil || other.Size <= f.Size {
		a.uploads[id] = f
	}
}

// OtherFiles returns the names of files in subfolders that are neither day files nor attachments with an ID in ids.
func (a *Archive) OtherFiles(ids map[string]bool) (names []string) {
	for _, f := range a.others {
		names = append(names, f.Name)
	}
	for id, f := range a.uploads {
		if !ids[id] {
			names = append(names, f.Name)
		}
	}
	slices.Sort(names)
	return names
}

func isDayFile(name string) bool {
	day, isJSON := strings.CutSuffix(name, ".json")
	_, err := time.Parse(time.DateOnly, day)
	return isJSON && err == nil
}

// List returns the named top-level list file, or nil.
func (a *Archive) List(name string) *File { return a.lists[name] }

// Emoji returns the images in EmojiFolder.
func (a *Archive) Emoji() []*File { return a.emoji }

// Upload returns the attachment with the given ID, or nil. Exports from slackdump and Parley include attachments.
func (a *Archive) Upload(id string) *File {
	if id == "" {
		return nil
	}
	return a.uploads[id]
}

// UploadOf is like Upload, but takes a message's attachment. It also finds an attachment whose name looks like junk,
// such as Thumbs.db.
func (a *Archive) UploadOf(shared *Attachment) *File {
	id := string(shared.ID)
	if f := a.Upload(id); f != nil || id == "" || !junkfiles.Is(string(shared.Name)) {
		return f
	}
	var found *File
	// Prefer an exact match, but accept any name because the export tool may have changed it.
	for _, f := range a.junkNamedUploads[id] {
		if base := path.Base(f.Name); found == nil || base == string(shared.Name) ||
			base == id+"-"+string(shared.Name) {
			found = f
		}
	}
	return found
}

// TakeDays removes and returns the day files in the named folder, so each folder is returned only once. Unless exact is
// set, it also matches a folder whose name differs in case.
func (a *Archive) TakeDays(name string, exact bool) []*File {
	folders := []string{norm.NFC.String(name)}
	if !exact {
		folders = append(folders, a.folders[strings.ToLower(folders[0])]...)
	}
	for _, folder := range folders {
		if days := a.days[folder]; days != nil {
			delete(a.days, folder)
			return days
		}
	}
	return nil
}

const garbledHint = "import Slack's original zip, rename the folder to its channel's name, or remove it"

// CheckGarbledFolders returns an error if any remaining day files are in a folder whose name was garbled by a code page. A
// Shift JIS byte that looks like a backslash may even have split the name into two folders.
//
// A garbled name can be valid UTF-8, such as "├╢fen" for "öfen". Any non-ASCII name therefore counts as garbled if
// withoutFolder, the names of the conversations for which no folder was found, has a non-ASCII name too.
func (a *Archive) CheckGarbledFolders(withoutFolder []string) error {
	isNonASCII := func(name string) bool {
		return strings.ContainsFunc(name, func(r rune) bool { return r >= utf8.RuneSelf })
	}
	isFolderMissing := slices.ContainsFunc(withoutFolder, isNonASCII)
	folders := a.RemainingFolders()
	for _, f := range a.others {
		if isDayFile(path.Base(f.Name)) {
			folders = append(folders, path.Dir(f.Name))
		}
	}
	for _, folder := range folders {
		if !utf8.ValidString(folder) || strings.ContainsAny(folder, "?\ufffd") || (isFolderMissing && isNonASCII(folder)) {
			return newError(garbledHint, "the name of the folder %q is garbled and matches no conversation", folder)
		}
	}
	return nil
}

// RemainingFolders returns the folders with day files that TakeDays has not returned.
func (a *Archive) RemainingFolders() []string { return slices.Sorted(maps.Keys(a.days)) }
