package editor

import (
	"errors"
	"io/fs"
	"os"
	"strings"

	"parley/internal/sys/bounded"
)

// History is what was typed in line mode, in this life and earlier ones. Passwords are never
// part of it: the editor does not give them here.
type History struct {
	path  string   // empty: it is not kept
	lines []string // as in the file, oldest first
}

// LineMark stands for a line end within what was typed, in the file and on the screen.
const LineMark = '\u2424'

// historyLines is how many lines are remembered.
const historyLines = 500

// OpenHistory reads the lines of earlier runs. If they are too many, replace writes a shorter file.
func OpenHistory(path string, replace func(path string, data []byte) error) *History {
	h := &History{path: path}
	data, err := bounded.ReadFile(path, bounded.Journal)
	if err != nil {
		return h // none, or not readable: then there is none
	}
	for text := range strings.Lines(string(data)) {
		h.lines = append(h.lines, strings.TrimSuffix(text, "\n"))
	}
	if n := len(h.lines) - historyLines; n > 0 {
		h.lines = h.lines[n:]
		replace(path, []byte(strings.Join(h.lines, "\n")+"\n"))
	}
	return h
}

// Add is called for each line typed.
func (h *History) Add(line string) {
	line = strings.ReplaceAll(line, "\n", string(LineMark))
	if line == "" || h.Len() > 0 && h.lines[h.Len()-1] == line {
		return
	}
	h.lines = append(h.lines, line)
	if h.path == "" {
		return
	}
	f, err := os.OpenFile(h.path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return // typing goes on without
	}
	f.WriteString(line + "\n")
	f.Close()
}

// Len is how many lines there are.
func (h *History) Len() int { return len(h.lines) }

// At gives the line idx before the last.
func (h *History) At(idx int) string {
	return strings.ReplaceAll(h.lines[len(h.lines)-1-idx], string(LineMark), "\n")
}

// DropHistory takes lines out of the file. An editor that is open still recalls them.
func DropHistory(path string, replace func(path string, data []byte) error, drop func(line string) bool) error {
	data, err := bounded.ReadFile(path, bounded.Journal)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	var kept []byte
	for text := range strings.Lines(string(data)) {
		if !drop(strings.ReplaceAll(strings.TrimSuffix(text, "\n"), string(LineMark), "\n")) {
			kept = append(kept, text...)
		}
	}
	if err != nil || len(kept) == len(data) {
		return err
	}
	return replace(path, kept)
}
