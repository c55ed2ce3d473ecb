package challenge

import (
	"fmt"
	"io/fs"
	"strings"
)

// Bug describes the changes that a patch in sim/mutants makes to the source.
type Bug struct {
	Source string `json:"source"` // where a real bug of this kind was described or shipped
	Hunks  []Hunk `json:"hunks"`
}

// Hunk is one contiguous change in a patch.
type Hunk struct {
	File string `json:"file"`
	Line int    `json:"line"` // line number of the first change in the current source
	// Lines holds the hunk in unified diff format: "-" starts a correct line, "+" a buggy line, and a space a context
	// line.
	Lines []string `json:"lines"`
}

// ReadHunks parses a patch and locates its hunks in tree. It ignores the patch's line numbers, which become outdated as
// the source changes.
func ReadHunks(tree fs.FS, patch string) ([]Hunk, error) {
	var hunks []Hunk
	file := ""
	inHunk := false
	for line := range strings.Lines(patch) {
		line = strings.TrimRight(line, "\n")
		switch {
		case strings.HasPrefix(line, "diff "):
			inHunk = false
		case strings.HasPrefix(line, "@@"):
			inHunk = true
			hunks = append(hunks, Hunk{File: file})
		case inHunk:
			last := &hunks[len(hunks)-1]
			last.Lines = append(last.Lines, line)
		case strings.HasPrefix(line, "+++ b/"):
			file = strings.TrimPrefix(line, "+++ b/")
		}
	}
	for i := range hunks {
		if err := hunks[i].locate(tree); err != nil {
			return nil, err
		}
	}
	return hunks, nil
}

// locate sets Line, by searching the file for the hunk without its added lines.
func (h *Hunk) locate(tree fs.FS) error {
	source, err := fs.ReadFile(tree, h.File)
	if err != nil {
		return err
	}
	var original strings.Builder
	firstChange := -1
	for i, line := range h.Lines {
		if firstChange < 0 && (strings.HasPrefix(line, "+") || strings.HasPrefix(line, "-")) {
			firstChange = i
		}
		if !strings.HasPrefix(line, "+") {
			original.WriteString(line[min(1, len(line)):] + "\n")
		}
	}
	before, _, found := strings.Cut("\n"+string(source), "\n"+original.String())
	if !found {
		return fmt.Errorf("%s has changed where the bug is planted. Undo that change, or update the patch", h.File)
	}
	h.Line = strings.Count(before, "\n") + 1 + firstChange
	return nil
}
