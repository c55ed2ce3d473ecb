package slackarchive

import (
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/unicode/norm"
)

// Which file of an export is what.

// The lists at the top of an export.
const (
	Users    = "users.json"
	Channels = "channels.json"
	Groups   = "groups.json" // private channels
	Directs  = "dms.json"
	Multiple = "mpims.json" // group conversations

	gridUsers = "org_users.json"
)

func arrange(files []*File) (*Archive, error) {
	sortByName(files)
	top, err := findTop(files)
	if err != nil {
		return nil, err
	}
	a := &Archive{lists: map[string]*File{}, days: map[string][]*File{}, folders: map[string][]string{}, uploads: map[string]*File{}}
	for _, f := range files {
		if name, inside := strings.CutPrefix(f.Name, top); inside {
			a.place(f, strings.Split(name, "/"))
		}
	}
	has := func(list string) bool { return a.lists[list] != nil }
	switch {
	case has(gridUsers):
		return nil, fault("export one workspace, from its own settings", "it is an export of an Enterprise Grid organization (it has %s), which cannot be imported", gridUsers)
	case !has(Users):
		return nil, fault(exportAgain, "it has no %s, so nobody would be known", Users)
	case !slices.ContainsFunc([]string{Channels, Groups, Directs, Multiple}, has):
		return nil, fault(exportAgain, "it has no %s", Channels)
	}
	return a, nil
}

// findTop gives the folder of the lists, with its slash. People who unpack an export and zip it again add a folder around it.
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
		return "", fault("an export has these two files at its top, or in one folder", "it is no Slack export: it has neither %s nor %s", Users, Channels)
	case 1:
		return tops[0], nil
	}
	return "", fault("import one at a time", "it holds several exports: %q and %q", tops[0], tops[1])
}

func (a *Archive) place(f *File, parts []string) {
	switch {
	case len(parts) == 1:
		a.lists[parts[0]] = f
	case len(parts) == 2 && isDay(parts[1]):
		folder := norm.NFC.String(parts[0])
		if key := strings.ToLower(folder); a.days[folder] == nil {
			a.folders[key] = append(a.folders[key], folder)
		}
		a.days[folder] = append(a.days[folder], f)
	case len(parts) == 3 && parts[0] == "__uploads":
		a.uploads[parts[1]] = f
	case len(parts) == 3 && parts[1] == "attachments":
		id, _, _ := strings.Cut(parts[2], "-")
		a.uploads[id] = f
	}
}

func isDay(name string) bool {
	day, isJSON := strings.CutSuffix(name, ".json")
	_, err := time.Parse(time.DateOnly, day)
	return isJSON && err == nil
}

// List gives one of the lists, or nil.
func (a *Archive) List(name string) *File { return a.lists[name] }

// Upload gives the bytes of the file with an id, as slackdump and Parley add them, or nil.
func (a *Archive) Upload(id string) *File {
	if id == "" {
		return nil
	}
	return a.uploads[id]
}

// TakeDays gives the day files in the folder with a name. It gives each folder once. Unless exact is set, it also takes a folder
// whose name has changed on its way: in its case, or because a program read the zip's UTF-8 as code page 437.
func (a *Archive) TakeDays(name string, exact bool) []*File {
	folders := []string{norm.NFC.String(name)}
	if !exact {
		garbled, _ := charmap.CodePage437.NewDecoder().String(name) // every byte is a character there
		folders = append(append(folders, garbled), a.folders[strings.ToLower(folders[0])]...)
	}
	for _, folder := range folders {
		if days := a.days[folder]; days != nil {
			delete(a.days, folder)
			return days
		}
	}
	return nil
}

// Untaken lists the folders with day files that TakeDays has not given.
func (a *Archive) Untaken() []string { return slices.Sorted(maps.Keys(a.days)) }
