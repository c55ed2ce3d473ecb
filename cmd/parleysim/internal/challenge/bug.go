package challenge

import (
	"fmt"
	"io/fs"
	"strings"
)

// Bug is what a patch of sim/mutants does to the source.
type Bug struct {
	Source string `json:"source"` // who has described or shipped such a bug
	Hunks  []Hunk `json:"hunks"`
}

// Hunk is one changed place.
type Hunk struct {
	File string `json:"file"`
	Line int    `json:"line"` // of the first change, in the source as it is
	// each begins with "-" if Parley has it, with "+" if the bug has it, and with a space if both do
	Lines []string `json:"lines"`
}

// ReadHunks finds the hunks of a patch in a tree. It ignores the patch's line numbers, which grow old as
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
		return fmt.Errorf("%s has changed where the bug is planted. Undo that change, or write the patch anew", h.File)
	}
	h.Line = strings.Count(before, "\n") + 1 + firstChange
	return nil
}
