package tui

import (
	"cmp"
	"net/url"
	"path/filepath"
	"strings"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/format"
)

// When a file is dropped on a terminal, the terminal pastes or types its path. Users also paste paths as ordinary text,
// so the path stays in the draft, and sending asks whether to upload the file.

// droppedFiles is a part of a draft that consists of paths to local files.
type droppedFiles struct {
	text  string
	paths []string
}

const (
	uploadVerb          = `\upload `
	maxDroppedTextBytes = 16 << 10
)

// filesNamedBy returns the files that text names, if it consists only of their paths. Otherwise it returns the zero
// value.
func (m *model) filesNamedBy(text string) droppedFiles {
	text = strings.TrimSpace(text)
	if text == "" || len(text) > maxDroppedTextBytes {
		return droppedFiles{}
	}
	words, rest, whole := linemode.CutPaths(strings.ReplaceAll(text, "\n", " "))
	if !whole || rest != "" {
		words = nil
	}
	for _, list := range [][]string{words, strings.Split(text, "\n")} { // not every terminal quotes paths
		if paths := absolutePaths(list); paths != nil && m.backend.areFiles(paths) {
			return droppedFiles{text, paths}
		}
	}
	return droppedFiles{}
}

// absolutePaths returns words as paths, or nil unless each is an absolute path, a ~/ path or a local file: URL.
func absolutePaths(words []string) (paths []string) {
	for _, word := range words {
		if u, err := url.Parse(word); err == nil && u.Scheme == "file" && cmp.Or(u.Host, "localhost") == "localhost" {
			word = u.Path
		}
		if (!filepath.IsAbs(word) && !strings.HasPrefix(word, "~/")) || strings.Contains(word, "\n") {
			return nil
		}
		paths = append(paths, word)
	}
	return paths
}

// quoted returns the paths, quoted as arguments for the upload verb.
func (f droppedFiles) quoted() string {
	var words []string
	for _, path := range f.paths {
		words = append(words, "'"+strings.ReplaceAll(path, "'", `'"'"'`)+"'")
	}
	return strings.Join(words, " ")
}

func (f droppedFiles) label() string {
	if len(f.paths) > 1 {
		return format.Count(len(f.paths), "file")
	}
	return oneLine(filepath.Base(f.paths[0]))
}

// pastedFilesIn returns the files whose paths were pasted into a draft, and the remaining text. It returns none for a
// command or an edit.
func (m *model) pastedFilesIn(d *draft) (all droppedFiles, caption string) {
	word, _ := linemode.CutWord(d.Text())
	if d.editing || (strings.IndexAny(word, `\/`) == 0 && m.backend.IsVerb(cmp.Or(ircVerbs[word[1:]], word[1:]))) {
		return droppedFiles{}, ""
	}
	caption = d.Text()
	for _, f := range d.dropped {
		if before, after, found := strings.Cut(caption, f.text); found {
			all.paths = append(all.paths, f.paths...)
			caption = before + strings.TrimPrefix(after, " ")
		}
	}
	return all, strings.TrimSpace(caption)
}

// filesInDraft returns the files dropped into a draft and the remaining text, whether the terminal pasted their paths
// or typed them.
func (m *model) filesInDraft(d *draft) (_ droppedFiles, caption string) {
	if whole := m.filesNamedBy(d.Text()); whole.paths != nil && !d.editing {
		return whole, ""
	}
	return m.pastedFilesIn(d)
}

// promptToSendDraftAsFiles asks whether to send the paths in the draft as text or as files. It reports whether there
// are any.
func (m *model) promptToSendDraftAsFiles() bool {
	p := m.active
	d := m.draft()
	files, caption := m.filesInDraft(d)
	if files.paths == nil || p.in.Name == "" {
		return false
	}
	upload := func() {
		d.addToHistory()
		d.Set("")
		d.dropped = nil
		line := uploadVerb + files.quoted()
		if strings.Contains(caption, "\n") { // the upload verb accepts only one line
			d.Set(caption)
		} else if caption != "" {
			line += " -- " + caption
		}
		p.toEnd()
		m.runCommand(line)
	}
	text, _ := m.parseDraft(d.Text())
	// Users often press Enter twice or keep typing, so text is the default and uploading needs a deliberate choice.
	m.pushDialog(&dialog{kind: listDialog, title: "Send to " + p.in.label, height: 2, typingAccepts: true, items: []item{
		{left: "the path as text", choose: func() { m.sendText(p, text) }},
		{left: "the file: " + files.label(), choose: func() { m.confirmReusedName(upload) }},
	}})
	return true
}
