package slack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/storage"
	"parley/internal/slack/archive"
	"parley/internal/slack/importer"
	"parley/internal/slack/mattermost"
	"parley/internal/sys/bounded"
)

// The export and the --match list can each be a file or a stream. If both are on standard input, the match list comes
// first and ends at the zip's magic number.

const (
	zipMagic       = "PK\x03\x04"
	bothInputsHint = "send the matches first, and then the zip:  cat people.txt export.zip | parleyd import %s - --match -"
)

// openMatches opens the --match list. If the export follows it on standard input, f.io.In is left at the start of the
// export.
func (f *importFlags) openMatches(ctx context.Context, export string) (io.ReadCloser, error) {
	if !cli.IsStandardInput(f.match) {
		return os.Open(f.match)
	}
	if _, typed := cli.TerminalOf(f.io); typed {
		return nil, errors.New("standard input is a terminal; redirect it with  < FILE")
	}
	text, rest, err := cli.SplitInput(ctx, f.io.In, zipMagic)
	switch both := cli.IsStandardInput(export); {
	case err != nil:
		return nil, err
	case len(text) == 0 && rest == nil:
		return nil, errors.New("standard input is empty: " + storage.StreamHint)
	case both && (len(text) == 0 || rest == nil):
		return nil, fmt.Errorf("standard input must contain both the matches and the export: "+bothInputsHint,
			strings.ToLower(f.product))
	case both:
		f.io.In = rest
	case rest != nil:
		return nil, errors.New("standard input contains a zip file, but only lines of text were expected")
	}
	return io.NopCloser(bytes.NewReader(text)), nil
}

// exportSource is an open export.
type exportSource struct {
	slack      *archive.Archive
	mattermost *mattermost.Export // set instead of slack
	buffer     storage.StreamBuffer
	closers    []io.Closer
}

// openExport opens a file, a folder or a stream.
func (f *importFlags) openExport(ctx context.Context, path string) (*exportSource, error) {
	s := &exportSource{buffer: storage.StreamBuffer{Dirs: []string{storage.TempDir(f.scratch)}, Data: f.data}}
	if f.data != "" && f.scratch == "" {
		s.buffer.Dirs = append(s.buffer.Dirs, f.data)
	}
	if cli.IsStandardInput(path) || cli.IsPipe(path) {
		return s, f.openStream(ctx, path, s)
	}
	var err error
	if f.product == mattermostProduct {
		s.mattermost, err = mattermost.Open(path)
		s.closers = append(s.closers, s.mattermost)
	} else {
		s.slack, err = archive.Open(path)
		s.closers = append(s.closers, s.slack)
	}
	if err != nil {
		return nil, exportReadError(ctx, path, err)
	}
	return s, nil
}

func (f *importFlags) openStream(ctx context.Context, path string, s *exportSource) error {
	if f.data != "" {
		if _, err := cli.ReadSettings(ctx, f.data); err != nil { // check the server before gigabytes are transferred
			return err
		}
	}
	file, err := s.buffer.Save(ctx, path, f.io.In)
	if err != nil {
		return err
	}
	info, err := file.Stat()
	if err != nil {
		return errors.Join(err, file.Close())
	}
	if f.product == mattermostProduct && info.Size() > 0 {
		s.mattermost, err = mattermost.FromFile(file, info.Size())
	} else {
		s.slack, err = archive.FromZip(file, info.Size())
	}
	if err != nil {
		defer file.Close()
		return streamReadError(ctx, path, file, info.Size(), err)
	}
	s.closers = append(s.closers, file)
	return nil
}

// read validates and indexes the export.
func (s *exportSource) read(ctx context.Context, o mattermost.Options) (*importer.Export, error) {
	if s.mattermost == nil {
		return importer.Read(ctx, s.slack)
	}
	scratch, err := s.buffer.Create(ctx)
	if err != nil {
		return nil, err
	}
	s.closers = append(s.closers, scratch)
	converted, err := s.mattermost.Convert(ctx, scratch, o)
	if err != nil {
		return nil, err
	}
	return importer.Read(ctx, converted)
}

func (s *exportSource) close() {
	for _, c := range s.closers {
		_ = c.Close() // the files were only read, or are temporary
	}
}

// streamReadError explains why a piped export can't be read. It blames the transfer if the stream is empty, or starts
// like a zip but has no end record.
func streamReadError(ctx context.Context, path string, stream io.ReaderAt, size int64, err error) error {
	const zipEnd = "PK\x05\x06"
	// A zip comment may follow the end record.
	const endWithin = 65 << 10
	// If these reads fail, the original error is reported.
	start, _ := bounded.Head(io.NewSectionReader(stream, 0, size), int64(len(zipMagic)))
	end, _ := bounded.Head(io.NewSectionReader(stream, max(0, size-endWithin), size), endWithin)
	what := "it is empty"
	switch {
	case size == 0:
	case string(start) == zipMagic && !bytes.Contains(end, []byte(zipEnd)):
		what = fmt.Sprintf("the zip is truncated after %d bytes", size)
	default:
		return exportReadError(ctx, path, err)
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("cannot read the export from %s: %s. Nothing was imported",
		storage.StreamName(path), what),
		storage.StreamHint)
}
