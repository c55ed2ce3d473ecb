package mattermost

import (
	"bufio"
	"fmt"
	"io"

	"parley/internal/slack/archive"
)

// Scratch is a temporary file.
type Scratch interface {
	io.Writer
	io.ReaderAt
}

// spool groups records by conversation, because an export mixes the posts of all channels. It buffers records until it
// has spoolBytes of them. It then appends each conversation's records to the scratch file as a JSON array, which the
// importer reads like one of Slack's day files.
type spool struct {
	file     Scratch
	name     string // of the JSONL file
	size     int64  // of file
	pending  []*records
	buffered int
	err      error // the first write error
}

const spoolBytes = 4 << 20

// records holds the converted posts of one conversation.
type records struct {
	files  []*archive.File
	buffer []byte // an array without its closing bracket, or nil
}

func (s *spool) add(to *records, record []byte) {
	separator := byte(',')
	if to.buffer == nil {
		separator = '['
		s.pending = append(s.pending, to)
	}
	to.buffer = append(append(to.buffer, separator), record...)
	if s.buffered += len(record); s.buffered >= spoolBytes {
		s.flush()
	}
}

func (s *spool) flush() {
	w := bufio.NewWriterSize(s.file, 256<<10)
	name := s.fileName()
	for _, r := range s.pending {
		size, _ := w.Write(append(r.buffer, ']')) // Flush returns the error
		r.files = append(r.files, archive.NewFile(name, io.NewSectionReader(s.file, s.size, int64(size))))
		r.buffer = nil
		s.size += int64(size)
	}
	s.pending = nil
	s.buffered = 0
	if err := w.Flush(); err != nil && s.err == nil {
		s.err = fmt.Errorf("write the temporary file: %w", err)
	}
}

// fileName is the name of converted data in error messages.
func (s *spool) fileName() string { return s.name + " (converted)" }
