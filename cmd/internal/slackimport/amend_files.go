package slackimport

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"parley/core/chat"
)

// An amendment only adds files. Stored ones stay where they are, even if Slack has renamed, hidden or deleted them.

// editedInParley tells the report why a revised message gets no new file.
const editedInParley = "its message was edited in Parley"

// placeFiles lists the files that each part will have.
func (a *amendment) placeFiles() [][]*file {
	placed := make([][]*file, a.note.parts)
	copy(placed, a.storedFiles())
	pairFiles(a.want.files(), placed)
	if a.revised {
		a.refuseNewFiles(editedInParley)
		return placed
	}
	for i, part := range a.want.parts {
		to := min(i, len(placed)-1) // a text that stays may have fewer parts than the record
		for _, f := range part.files {
			switch {
			case f.id != 0: // it is stored already
			case len(placed[to]) == chat.MaxFiles:
				f.fail("its message has no room for more files")
			default:
				placed[to] = append(placed[to], f)
			}
		}
	}
	return placed
}

// storedFiles lists the files that each part has now.
func (a *amendment) storedFiles() [][]*file {
	files := make([][]*file, len(a.have))
	for i, m := range a.have {
		for _, f := range m.Files {
			files[i] = append(files[i], &file{
				id: f.ID, name: f.Name, mediaType: f.Type, size: f.Size,
				lost: f.State == chat.FileLost, origin: a.t.originOf(f.ID, m),
			})
		}
	}
	return files
}

// sameFileRules recognize a record's file f in a stored one, which lacks Slack's id. The surest rule comes first.
var sameFileRules = []func(f, own *file) bool{
	func(f, own *file) bool { return f.name == own.name && f.size == own.size },
	func(f, own *file) bool { return f.name == own.name },                        // changed by Slack
	func(f, own *file) bool { return f.size == own.size },                        // renamed
	func(f, _ *file) bool { return f.size == 0 && !f.hasSource() && !f.atSlack }, // hidden or deleted
}

// pairFiles gives each wanted file the id of its stored copy, if it has one, so that it is not stored again.
func pairFiles(wanted []*file, storedByPart [][]*file) {
	unpaired := slices.Concat(storedByPart...)
	for _, same := range sameFileRules {
		for _, f := range wanted {
			if f.id != 0 {
				continue
			}
			isCopy := func(own *file) bool { return same(f, own) && !own.isFailedCopyOf(f) }
			if i := slices.IndexFunc(unpaired, isCopy); i >= 0 {
				f.id = unpaired[i].id
				f.lost = unpaired[i].lost
				unpaired = slices.Delete(unpaired, i, i+1)
			}
		}
	}
}

// refuseNewFiles leaves out the files for which pairFiles has found no copy.
func (a *amendment) refuseNewFiles(why string) {
	for _, f := range a.want.files() {
		if f.id == 0 {
			f.fail(why)
		}
	}
}

var fileLines = regexp.MustCompile(`(?:(?:^|\n)\[file: .*\])+$`)

// textIn returns a body without the lines that name files, whether those are stored or not.
func textIn(body string) string {
	if !strings.HasSuffix(body, "]") {
		return body
	}
	return fileLines.ReplaceAllString(body, "")
}

// sortAsNamed puts files in the order of their lines in the body.
func (m *stored) sortAsNamed(files []*file) {
	lineOf := func(f *file) int { return strings.LastIndex(m.Body, chat.WithFiles("", f.name)) }
	slices.SortStableFunc(files, func(f, g *file) int { return cmp.Compare(lineOf(f), lineOf(g)) })
}

// lacksFileLine reports whether the body has no line for a file that is due. Files of one name need a line each.
func (m *stored) lacksFileLine(files []*file) bool {
	needed := map[string]int{}
	for _, f := range files {
		needed[f.name]++
	}
	return slices.ContainsFunc(files, func(f *file) bool {
		return f.isDue() && strings.Count(m.Body, chat.WithFiles("", f.name)) < needed[f.name]
	})
}
