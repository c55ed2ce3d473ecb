package importer

import (
	"cmp"
	"fmt"

	"parley/internal/slack/archive"
)

// reportUnsupported reports the content that isn't imported, such as canvases, lists and files that no message refers
// to. known holds the IDs of message attachments. The IDs of reported files are added to it, so that each is counted
// once.
func (x *Export) reportUnsupported(known map[string]bool) error {
	for _, list := range []struct{ file, one, many string }{
		{"canvases.json", "canvas", "canvases"}, {"lists.json", "list", "lists"},
		{"huddle_transcripts.json", "transcript", "transcripts"},
	} {
		n := 0
		name := func(id archive.String, title string) {
			if known[string(id)] {
				return
			}
			n++
			known[string(id)] = id != ""
			advice := "save it from Slack"
			if upload := x.archive.Upload(string(id)); upload != nil && !isSavedPage(upload, &archive.Attachment{}) {
				advice += fmt.Sprintf(", or see %q in the export", upload.Name)
			}
			x.report.addAdaptation("unread", "the %s %s is not imported: %s", list.one, title, advice)
		}
		err := decodeAll(x.archive.List(list.file), func(f *archive.Attachment) {
			name(f.ID, fmt.Sprintf("%q", cmp.Or(f.Title, f.Name, f.ID)))
		})
		if err != nil && !x.archive.List(list.file).IsBlank() {
			x.report.addAdaptation("unread", "%s is not imported, and cannot be read: %v", list.file, err)
			x.notImported = append(x.notImported, list.file)
		}
		for _, c := range x.conversations {
			c.eachTab(list.one, name)
		}
		if n == 1 {
			x.notImported = append(x.notImported, "1 "+list.one)
		} else if n > 1 {
			x.notImported = append(x.notImported, fmt.Sprint(n, " ", list.many))
		}
	}
	for _, c := range x.conversations {
		// A bookmark folder may be empty, so it doesn't count as a loss.
		c.eachTab("folder", func(_ archive.String, title string) {
			x.report.addAdaptation("unread", "the bookmarks %s are not in the export: save them from Slack", title)
		})
	}
	others := x.archive.OtherFiles(known)
	for _, name := range others {
		x.report.addAdaptation("unread", "%q is not imported because no message refers to it", name)
	}
	x.notImported = appendCount(x.notImported, len(others), "file", " of no message")
	x.notImported = appendCount(x.notImported, len(x.archive.RemainingFolders()), "folder", " of unlisted conversations")
	var withoutFolder []string
	for _, c := range x.conversations {
		if c.days == nil {
			withoutFolder = append(withoutFolder, string(c.record.Name))
		}
	}
	return x.archive.CheckGarbledFolders(withoutFolder)
}

// eachTab calls visit for each tab of the given type. Slack shows tabs above a conversation's messages. A canvas that
// is known to be empty is skipped.
func (c *exportedConversation) eachTab(tabType string, visit func(file archive.String, title string)) {
	canvas := c.record.Properties.Is.Canvas.Is
	// A channel's own canvas also has a tab. If the tabs have no file IDs, the first is assumed to be that one.
	var own archive.String
	if tabType == "canvas" && canvas.File != "" && !bool(canvas.Empty) {
		own = canvas.File
		visit(own, "of "+c.title())
	}
	for _, tab := range c.record.Properties.Is.Tabs {
		file := tab.Is.Data.Is.File
		title := "in a tab of " + c.title()
		if string(tab.Is.Type) != tabType || (file != "" && file == canvas.File) {
			continue
		}
		if tab.Is.Label != "" {
			title = fmt.Sprintf("in the tab %q of %s", tab.Is.Label, c.title())
		}
		visit(cmp.Or(file, own), title)
		own = ""
	}
}
