package main

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/sys/bounded"
)

// This file applies the patches of all planted bugs. git apply rejects a patch as soon as a line near the bug changes,
// so a hunk whose context no longer matches is located by the lines that it removes. Nothing is guessed: if those lines
// are missing from their function or occur there twice, the patch has to be updated.

// hunk is one section of a unified diff.
type hunk struct {
	file    string
	isNew   bool     // the patch creates the file
	start   int      // the index of the first line when the patch was written
	heading string   // the declaration that precedes the hunk, if the patch names it
	lines   []string // each starts with ' ', '-' or '+', and has no newline
}

// lineEdit replaces the lines of a file from index from up to, but not including, index to.
type lineEdit struct {
	from, to int
	lines    []string
}

var (
	hunkHeader = regexp.MustCompile(`^@@ -(\d+)(?:,(\d+))? \+\d+(?:,(\d+))? @@ ?(.*)`)
	// declarationStart matches the start of a top-level Go declaration, and captures a method's type and the name.
	declarationStart = regexp.MustCompile(`^(?:func|type|var|const|import) (?:\((?:\w+ )?\*?(\w+)[^)]*\) )?(\w+|\()`)
	word             = regexp.MustCompile(`\w`)

	errMissing   = errors.New("the code that the patch changes is missing")
	errAmbiguous = errors.New("the patch fits in more than one place")
)

// applyPatch returns the new contents of the files that a patch changes, by their paths in root. It writes nothing.
func applyPatch(root, patchFile string) (map[string]string, error) {
	patch, err := bounded.ReadFile(patchFile, bounded.Record)
	if err != nil {
		return nil, err
	}
	hunks, err := parseHunks(string(patch))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", patchFile, err)
	}
	byFile := map[string][]hunk{}
	for _, h := range hunks {
		byFile[h.file] = append(byFile[h.file], h)
	}
	files := map[string]string{}
	for name, hunks := range byFile {
		text, err := bounded.ReadFile(filepath.Join(root, name), bounded.Record)
		switch {
		case hunks[0].isNew && err == nil:
			return nil, fmt.Errorf("apply %s to %s: %w", patchFile, name, fs.ErrExist)
		case !hunks[0].isNew && err != nil:
			return nil, fmt.Errorf("apply %s: %w", patchFile, err)
		}
		if files[name], err = applyHunks(string(text), hunks); err != nil {
			return nil, fmt.Errorf("apply %s to %s: %w. Recreate the patch with git diff", patchFile, name, err)
		}
	}
	return files, nil
}

// parseHunks reads the output of git diff, and ignores any text around it.
func parseHunks(patch string) (hunks []hunk, err error) {
	var next hunk
	var oldLeft, newLeft int // the lines that the current hunk still needs
	for line := range strings.Lines(patch) {
		line = strings.TrimSuffix(line, "\n")
		header := hunkHeader.FindStringSubmatch(line)
		switch {
		case strings.HasPrefix(line, `\`): // no newline at end of file
		case oldLeft > 0 || newLeft > 0:
			if line == "" { // editors strip the space from an empty context line
				line = " "
			}
			if !strings.Contains(" -+", line[:1]) {
				return nil, fmt.Errorf("a hunk ends early, at %q", line)
			}
			last := &hunks[len(hunks)-1]
			last.lines = append(last.lines, line)
			oldLeft -= len(textOnSide([]string{line}, '-'))
			newLeft -= len(textOnSide([]string{line}, '+'))
		case line == "+++ /dev/null" || strings.HasPrefix(line, "rename from "):
			return nil, errors.New("a planted bug cannot delete or rename a file")
		case strings.HasPrefix(line, "--- "):
			next = hunk{isNew: line == "--- /dev/null"}
		case strings.HasPrefix(line, "+++ b/"):
			next.file = strings.TrimPrefix(line, "+++ b/")
		case header != nil:
			if !filepath.IsLocal(next.file) {
				return nil, fmt.Errorf("the path %q is not in the repository", next.file)
			}
			next.start = headerNumber(header[1]) - 1
			oldLeft = headerNumber(header[2])
			newLeft = headerNumber(header[3])
			next.heading = header[4]
			hunks = append(hunks, next)
		}
	}
	if len(hunks) == 0 || oldLeft != 0 || newLeft != 0 {
		return nil, errors.New("the patch is empty or incomplete")
	}
	return hunks, nil
}

// headerNumber parses a number in a hunk header, where an omitted count means 1.
func headerNumber(digits string) int {
	if n, err := strconv.Atoi(digits); err == nil {
		return n
	}
	return 1
}

// textOnSide returns the text of diff lines before the change if mark is '-', and after it if mark is '+'.
func textOnSide(lines []string, mark byte) (text []string) {
	for _, line := range lines {
		if line[0] == ' ' || line[0] == mark {
			text = append(text, line[1:])
		}
	}
	return text
}

func applyHunks(text string, hunks []hunk) (string, error) {
	source := strings.Split(text, "\n")
	var result []string
	done := 0
	for _, h := range hunks {
		edits, err := h.locate(source)
		if err != nil {
			return "", fmt.Errorf("hunk at line %d: %w", h.start+1, err)
		}
		for _, e := range edits {
			if e.from < done {
				return "", fmt.Errorf("hunk at line %d: the code has been reordered", h.start+1)
			}
			result = slices.Concat(result, source[done:e.from], e.lines)
			done = e.to
		}
	}
	return strings.Join(append(result, source[done:]...), "\n"), nil
}

func isChange(line string) bool { return line[0] != ' ' }

// locate returns the edits that the hunk makes to source, in order.
func (h hunk) locate(source []string) ([]lineEdit, error) {
	if h.isNew {
		return []lineEdit{{lines: textOnSide(h.lines, '+')}}, nil
	}
	first := slices.IndexFunc(h.lines, isChange)
	if first < 0 {
		return nil, errors.New("the hunk changes nothing")
	}
	end := len(h.lines)
	for !isChange(h.lines[end-1]) {
		end--
	}
	exact := occurrences(source, textOnSide(h.lines, '-'))
	switch {
	case len(exact) > 1 && slices.Contains(exact, h.start):
		exact = []int{h.start}
	case len(exact) > 1:
		exact = h.find(source, 0, len(h.lines))
	}
	if len(exact) == 1 {
		return []lineEdit{h.editAt(exact[0]+first, first, end)}, nil
	}
	// Try all changes as one block first, because a single change may be no more than a closing brace.
	whole, err := h.locateWithoutContext(source, first, end)
	if !errors.Is(err, errMissing) {
		return []lineEdit{whole}, err
	}
	var edits []lineEdit
	for from := first; from < end; from++ {
		to := from
		for to < end && isChange(h.lines[to]) {
			to++
		}
		if to > from {
			e, err := h.locateWithoutContext(source, from, to)
			if err != nil {
				return nil, err
			}
			edits = append(edits, e)
			from = to
		}
	}
	return edits, nil
}

// editAt returns the edit that h.lines[from:to] make at an index of the source.
func (h hunk) editAt(at, from, to int) lineEdit {
	return lineEdit{at, at + len(textOnSide(h.lines[from:to], '-')), textOnSide(h.lines[from:to], '+')}
}

// locateWithoutContext locates h.lines[from:to] without their context.
func (h hunk) locateWithoutContext(source []string, from, to int) (lineEdit, error) {
	var found []int
	if len(textOnSide(h.lines[from:to], '-')) > 0 {
		found = h.find(source, from, to)
	} else {
		found = h.insertionPoints(source, from, to)
	}
	switch len(found) {
	case 0:
		return lineEdit{}, errMissing
	case 1:
		return h.editAt(found[0], from, to), nil
	}
	return lineEdit{}, errAmbiguous
}

// insertionPoints locates a change that removes nothing by the nearest unique lines above it and below it. Either side
// is enough. If new code has come between the two, there are two points, and only a person can choose.
func (h hunk) insertionPoints(source []string, from, to int) (points []int) {
	for above := from - 1; above >= 0; above-- {
		if found := h.find(source, above, from); len(found) == 1 {
			points = append(points, found[0]+len(textOnSide(h.lines[above:from], '-')))
			break
		}
	}
	for below := to + 1; below <= len(h.lines); below++ {
		if found := h.find(source, to, below); len(found) == 1 {
			points = append(points, found[0])
			break
		}
	}
	return slices.Compact(points)
}

// find returns the indexes at which the original text of h.lines[from:to] occurs in its declaration, or in the whole
// file if the patch doesn't name the declaration. Blank lines and punctuation alone identify nothing.
func (h hunk) find(source []string, from, to int) []int {
	text := textOnSide(h.lines[from:to], '-')
	if !slices.ContainsFunc(text, word.MatchString) {
		return nil
	}
	name := lastDeclaration(slices.Concat([]string{h.heading}, textOnSide(h.lines[:from], '-'), text[:1]))
	return slices.DeleteFunc(occurrences(source, text), func(at int) bool {
		return name != "" && lastDeclaration(source[:at+1]) != name
	})
}

// lastDeclaration returns the name of the last top-level declaration that starts in lines, if there is one.
func lastDeclaration(lines []string) string {
	for _, line := range slices.Backward(lines) {
		if m := declarationStart.FindStringSubmatch(line); m != nil {
			return m[1] + "." + m[2]
		}
	}
	return ""
}

func occurrences(source, text []string) (indexes []int) {
	for at := 0; at+len(text) <= len(source); at++ {
		if slices.Equal(source[at:at+len(text)], text) {
			indexes = append(indexes, at)
		}
	}
	return indexes
}
