package importer

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"parley/core/chat"
)

// This file amends a message's attachments. Amendments only add attachments. Stored ones are kept even if they were
// renamed, hidden or deleted in Slack.

// editedInParley is the reason reported when a message edited in Parley can't receive a new attachment.
const editedInParley = "its message was edited in Parley"

// placeFiles returns the attachments that each part will have after the amendment.
func (a *amendment) placeFiles() [][]*importFile {
	placed := make([][]*importFile, a.note.parts)
	copy(placed, a.storedFiles())
	pairFiles(a.want.files(), placed)
	if a.revised {
		a.skipNewFiles(editedInParley)
		return placed
	}
	for i, part := range a.want.parts {
		// If the stored text is kept, it may have fewer parts than the record.
		to := min(i, len(placed)-1)
		for _, f := range part.files {
			switch {
			case f.id != 0: // already stored
			case len(placed[to]) == chat.MaxFiles:
				f.fail("its message already has the maximum number of files")
			default:
				placed[to] = append(placed[to], f)
			}
		}
	}
	return placed
}

// storedFiles returns the current attachments of each part.
func (a *amendment) storedFiles() [][]*importFile {
	files := make([][]*importFile, len(a.storedParts))
	for i, m := range a.storedParts {
		for _, f := range m.Files {
			files[i] = append(files[i], &importFile{
				id: f.ID, name: f.Name, mediaType: f.Type, size: f.Size,
				lost: f.State == chat.FileLost, origin: a.target.originOf(f.ID, m),
			})
		}
	}
	return files
}

// sameFileRules match an attachment f from a record with a stored one, most reliable rule first. Heuristics are needed
// because the cluster doesn't store Slack's file IDs.
var sameFileRules = []func(f, own *importFile) bool{
	func(f, own *importFile) bool { return f.name == own.name && f.size == own.size },
	func(f, own *importFile) bool { return f.name == own.name },                              // contents changed by Slack
	func(f, own *importFile) bool { return f.size == own.size },                              // renamed
	func(f, _ *importFile) bool { return f.size == 0 && !f.hasSource() && !f.notDownloaded }, // hidden or deleted
}

// pairFiles sets the ID of each wanted attachment that has a stored copy, so that it isn't uploaded again.
func pairFiles(wanted []*importFile, storedByPart [][]*importFile) {
	unpaired := slices.Concat(storedByPart...)
	for _, same := range sameFileRules {
		for _, f := range wanted {
			if f.id != 0 {
				continue
			}
			isCopy := func(own *importFile) bool { return same(f, own) && !own.isFailedCopyOf(f) }
			if i := slices.IndexFunc(unpaired, isCopy); i >= 0 {
				f.id = unpaired[i].id
				f.lost = unpaired[i].lost
				unpaired = slices.Delete(unpaired, i, i+1)
			}
		}
	}
}

// skipNewFiles marks as failed the attachments for which pairFiles found no stored copy.
func (a *amendment) skipNewFiles(why string) {
	for _, f := range a.want.files() {
		if f.id == 0 {
			f.fail(why)
		}
	}
}

var fileLines = regexp.MustCompile(`(?:(?:^|\n)\[file: .*\])+$`)

// stripFileLines returns body without its trailing "[file: NAME]" lines, whether or not those attachments are stored.
func stripFileLines(body string) string {
	if !strings.HasSuffix(body, "]") {
		return body
	}
	return fileLines.ReplaceAllString(body, "")
}

// sortInBodyOrder sorts attachments by the position of their "[file: NAME]" lines in the body.
func (m *storedMessage) sortInBodyOrder(files []*importFile) {
	lineOf := func(f *importFile) int { return strings.LastIndex(m.Body, chat.WithFiles("", f.name)) }
	slices.SortStableFunc(files, func(f, g *importFile) int { return cmp.Compare(lineOf(f), lineOf(g)) })
}

// lacksFileLine reports whether the body has no "[file: NAME]" line for an attachment that is about to be uploaded.
// Attachments with the same name need one line each.
func (m *storedMessage) lacksFileLine(files []*importFile) bool {
	needed := map[string]int{}
	for _, f := range files {
		needed[f.name]++
	}
	return slices.ContainsFunc(files, func(f *importFile) bool {
		return f.needsUpload() && strings.Count(m.Body, chat.WithFiles("", f.name)) < needed[f.name]
	})
}
