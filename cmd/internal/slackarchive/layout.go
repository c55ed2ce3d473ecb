package slackarchive

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/japanese"
	"golang.org/x/text/encoding/korean"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"
	"golang.org/x/text/unicode/norm"

	"parley/cmd/internal/litter"
)

// Which file of an export is what.

// The lists at the top of an export.
const (
	Users    = "users.json"
	Channels = "channels.json"
	Groups   = "groups.json" // private channels
	Directs  = "dms.json"
	Multiple = "mpims.json" // group conversations

	UserGroups = "usergroups.json" // Slack's own exports lack it

	gridUsers = "org_users.json"
)

// EmojiFolder has a picture for each custom emoji, named after it. Slack's own exports lack it.
const EmojiFolder = "__emoji"

func arrange(files []*File) (*Archive, error) {
	sortByName(files)
	if other := otherFormat(files); other != "" {
		return nil, fault(convertHint, "it is in one of slackdump's own formats, and no Slack export: it has %q", other)
	}
	top, err := findTop(files)
	if err != nil {
		return nil, err
	}
	a := &Archive{lists: map[string]*File{}, days: map[string][]*File{}, folders: map[string][]string{},
		uploads: map[string]*File{}}
	a.litter = map[string][]*File{}
	for _, f := range files {
		if name, inside := strings.CutPrefix(f.Name, top); inside {
			a.place(f, strings.Split(name, "/"))
		}
	}
	has := func(list string) bool { return a.lists[list] != nil }
	switch {
	case has(gridUsers):
		return nil, fault("export one workspace, from its own settings",
			"it is an export of an Enterprise Grid organization (it has %s), which cannot be imported", gridUsers)
	case !has(Users):
		return nil, fault(exportAgain, "it has no %s, so nobody would be known", Users)
	case !slices.ContainsFunc([]string{Channels, Groups, Directs, Multiple}, has):
		return nil, fault(exportAgain, "it has no %s", Channels)
	}
	return a, nil
}

const convertHint = "make an export of it: slackdump convert -f export -o export.zip SOURCE"

var ofSlackdump = regexp.MustCompile(`^(?:slackdump\.sqlite|.*\.json\.gz|[CDG][A-Z0-9]{8,}(?:-[\d.]+)?\.json)$`)

// otherFormat names a file of slackdump's database, chunks or dump, unless there are day files.
func otherFormat(files []*File) (name string) {
	for _, f := range files {
		if base := path.Base(f.Name); isDay(base) {
			return ""
		} else if name == "" && ofSlackdump.MatchString(base) {
			name = f.Name
		}
	}
	return name
}

// findTop gives the folder of the lists, with its slash. People who unpack an export and zip it again add
// a folder around it.
func findTop(files []*File) (string, error) {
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
		return "", fault("an export has these two files at its top, or in one folder. If slackdump made it, "+
			convertHint, "it is no Slack export: it has neither %s nor %s", Users, Channels)
	case 1:
		return tops[0], nil
	}
	return "", fault("import one at a time", "it holds several exports: %q and %q", tops[0], tops[1])
}

// Slack's ids of files begin with F. Programs put them before the name, or name a folder so.
var uploadID = regexp.MustCompile(`(?:^|/)(F[A-Z0-9]*[0-9][A-Z0-9]*|F[A-Z]{8,})(?:/[^/]+|[-_. ][^/]*|)$`)

func (a *Archive) place(f *File, parts []string) {
	switch n := len(parts); {
	case litter.Is(parts[n-1]):
		id := idOfUpload(parts)
		a.litter[id] = append(a.litter[id], f)
	case n == 1 && path.Ext(parts[0]) == ".json" && !uploadID.MatchString(parts[0]):
		a.lists[parts[0]] = f
	case len(parts) == 2 && isDay(parts[1]):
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

// idOfUpload returns the id of the file that the parts of a path name, or nothing.
func idOfUpload(parts []string) string {
	switch n := len(parts); {
	case n >= 3 && parts[n-3] == "__uploads":
		return parts[n-2]
	case n >= 2 && parts[n-2] == "attachments":
		id, _, _ := strings.Cut(parts[n-1], "-")
		return id
	}
	if id := uploadID.FindStringSubmatch(path.Join(parts...)); id != nil {
		return id[1]
	}
	return ""
}

// addUpload keeps the largest copy: a download that has failed leaves an empty one.
func (a *Archive) addUpload(id string, f *File) {
	if other := a.uploads[id]; other == nil || other.Size <= f.Size {
		a.uploads[id] = f
	}
}

// Others names the files in folders that are neither day files nor uploads with one of these ids.
func (a *Archive) Others(ids map[string]bool) (names []string) {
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

func isDay(name string) bool {
	day, isJSON := strings.CutSuffix(name, ".json")
	_, err := time.Parse(time.DateOnly, day)
	return isJSON && err == nil
}

// List gives one of the lists, or nil.
func (a *Archive) List(name string) *File { return a.lists[name] }

// Emoji gives the pictures in EmojiFolder.
func (a *Archive) Emoji() []*File { return a.emoji }

// Upload gives the bytes of the file with an id, as slackdump and Parley add them, or nil.
func (a *Archive) Upload(id string) *File {
	if id == "" {
		return nil
	}
	return a.uploads[id]
}

// UploadOf is Upload for a file of a message. It also finds one whose own name looks like litter, such as Thumbs.db.
func (a *Archive) UploadOf(shared *Shared) *File {
	id := string(shared.ID)
	if f := a.Upload(id); f != nil || id == "" || !litter.Is(string(shared.Name)) {
		return f
	}
	var found *File
	for _, f := range a.litter[id] { // a program may have changed the name
		if base := path.Base(f.Name); found == nil || base == string(shared.Name) ||
			base == id+"-"+string(shared.Name) {
			found = f
		}
	}
	return found
}

// TakeDays gives the day files in the folder with a name. It gives each folder once. Unless exact is set, it also takes
// a folder whose name has changed on its way: in its case, or through a code page.
func (a *Archive) TakeDays(name string, exact bool) []*File {
	folders := []string{norm.NFC.String(name)}
	if !exact {
		folders = append(append(folders, a.folders[strings.ToLower(folders[0])]...), recoded(folders[0])...)
	}
	for _, folder := range folders {
		if days := a.days[folder]; days != nil {
			delete(a.days, folder)
			return days
		}
	}
	return nil
}

// codePages are those in which Windows writes the names in a zip.
var codePages = []encoding.Encoding{
	charmap.CodePage437, charmap.CodePage850, charmap.CodePage852, charmap.CodePage866, charmap.CodePage862,
	charmap.Windows874,
	charmap.Windows1252, charmap.Windows1250, charmap.Windows1251, charmap.Windows1253, charmap.Windows1254,
	charmap.Windows1257,
	japanese.ShiftJIS, simplifiedchinese.GBK, traditionalchinese.Big5, korean.EUCKR,
}

// recoded gives a name as each code page writes it, and as each would misread its UTF-8.
func recoded(name string) (names []string) {
	for _, page := range codePages {
		for _, recode := range []func(string) (string, error){page.NewEncoder().String, page.NewDecoder().String} {
			if other, err := recode(name); err == nil && other != name && !strings.Contains(other, "\ufffd") {
				names = append(names, norm.NFC.String(other))
			}
		}
	}
	return names
}

// Ambiguous finds a garbled folder that two of these names could mean. A private channel's messages must
// not go to another.
func (a *Archive) Ambiguous(names []string) error {
	meant := map[string]string{}
	for i := 0; i < len(names) && len(a.days) > 0; i++ {
		for _, folder := range recoded(norm.NFC.String(names[i])) {
			if other := meant[folder]; a.days[folder] != nil && other != "" && other != names[i] {
				return fault(garbledHint, "the name of the folder %q is garbled: it may be %q or %q",
					folder, other, names[i])
			}
			meant[folder] = names[i]
		}
	}
	return nil
}

const garbledHint = "import the zip as Slack made it, or give the folder its channel's name"

// RefuseGarbled fails if day files are left whose folder's name is unreadable. Shift JIS may even have cut it in two.
func (a *Archive) RefuseGarbled() error {
	folders := a.Untaken()
	for _, f := range a.others {
		if isDay(path.Base(f.Name)) {
			folders = append(folders, path.Dir(f.Name))
		}
	}
	for _, folder := range folders {
		if !utf8.ValidString(folder) || strings.ContainsAny(folder, "?\ufffd") {
			return fault(garbledHint, "the name of the folder %q is garbled, and fits no conversation", folder)
		}
	}
	return nil
}

// Untaken lists the folders with day files that TakeDays has not given.
func (a *Archive) Untaken() []string { return slices.Sorted(maps.Keys(a.days)) }
