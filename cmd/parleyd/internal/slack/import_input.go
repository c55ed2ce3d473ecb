package slack

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/storage"
	"parley/internal/slack/archive"
	"parley/internal/sys/bounded"
)

// The export and the --match list can each be a file or a stream. If both are on standard input, the match list comes
// first and ends at the zip's magic number.

const (
	zipMagic       = "PK\x03\x04"
	bothInputsHint = "send the matches first, and then the zip:  cat people.txt export.zip | parleyd import slack - --match -"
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
		return nil, errors.New("standard input must contain both the matches and the export: " + bothInputsHint)
	case both:
		f.io.In = rest
	case rest != nil:
		return nil, errors.New("standard input contains a zip file, but only lines of text were expected")
	}
	return io.NopCloser(bytes.NewReader(text)), nil
}

// openExport opens a zip, a folder or a stream. done closes it.
func (f *importFlags) openExport(
	ctx context.Context, path string,
) (source *archive.Archive, done func() error, err error) {
	if !cli.IsStandardInput(path) && !cli.IsPipe(path) {
		if source, err = archive.Open(path); err != nil {
			return nil, nil, exportReadError(ctx, path, err)
		}
		return source, source.Close, nil
	}
	spool := storage.StreamBuffer{Dirs: []string{storage.TempDir(f.scratch)}, Data: f.data}
	if f.data != "" {
		if _, err := cli.ReadSettings(ctx, f.data); err != nil { // check the server before gigabytes are transferred
			return nil, nil, err
		}
		if f.scratch == "" {
			spool.Dirs = append(spool.Dirs, f.data)
		}
	}
	file, err := spool.Save(ctx, path, f.io.In)
	if err != nil {
		return nil, nil, err
	}
	info, err := file.Stat()
	if err != nil {
		return nil, nil, errors.Join(err, file.Close())
	}
	if source, err = archive.FromZip(file, info.Size()); err != nil {
		defer file.Close()
		return nil, nil, streamReadError(ctx, path, file, info.Size(), err)
	}
	return source, file.Close, nil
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
