package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/localdisk"
	"parley/internal/sys/adminsocket"
	"parley/realnet"
	"parley/realnet/progress"
)

// StreamBuffer saves a stream to a temporary file, for readers that need to seek. The file is unlinked, so it disappears
// however the process exits.
type StreamBuffer struct {
	Dirs []string // candidate directories; the one with the most space is used
	Data string   // data directory; space is reserved for a server running there
}

// StreamHint is the hint for an empty or truncated stream.
const StreamHint = "send the whole file again. With kubectl exec or docker exec, pass -i and omit -t"

// Save buffers the named pipe, or in if name refers to standard input, and returns the file. The caller must close it.
func (s StreamBuffer) Save(ctx context.Context, name string, in io.Reader) (*os.File, error) {
	if cli.IsStandardInput(name) {
		if _, typed := cli.TerminalOf(cli.Stdio{In: in}); typed {
			return nil, cli.Fail(cli.ExitUsage, errors.New("standard input is a terminal"),
				"add  < FILE.  With ssh, kubectl exec or docker exec, leave out -t")
		}
	} else {
		pipe, err := openPipe(ctx, name)
		if err != nil {
			return nil, err
		}
		defer pipe.Close()
		in = pipe
	}
	w, err := s.create(ctx)
	if err != nil {
		return nil, cli.Misconfigured(fmt.Errorf("create a temporary file: %w", err), ScratchRemedy)
	}
	line := progress.From(ctx)
	defer line.Start("reading "+StreamName(name), 0, progress.Bytes)()
	if err := CopyUntil(ctx, w, line.Reader(in)); err != nil {
		_ = w.file.Close() // release the space first, because the error reports free space
		if ctx.Err() != nil {
			return nil, errors.New("interrupted; nothing was written, and the temporary data was removed")
		}
		return nil, scratchError(fmt.Errorf("read %s: %w", StreamName(name), err), w.dir, 0)
	}
	if _, err := w.file.Seek(0, io.SeekStart); err != nil {
		return nil, errors.Join(err, w.file.Close())
	}
	return w.file, nil
}

// StreamName returns the name of an input for use in messages.
func StreamName(name string) string { return cli.Either(name == "-", "standard input", name) }

// openPipe opens a named pipe, waiting until it has a writer or ctx is done.
func openPipe(ctx context.Context, name string) (*os.File, error) {
	var pipe *os.File
	opened := make(chan error, 1)
	go func() { // may block until the process exits
		var err error
		pipe, err = os.Open(name)
		opened <- err
	}()
	select {
	case err := <-opened:
		return pipe, err
	case <-ctx.Done():
		return nil, errors.New("interrupted: nothing was changed")
	}
}

// TempFile is a temporary file that is written in order, and read in any order.
type TempFile interface {
	io.WriteCloser
	io.ReaderAt
}

// Create returns an empty temporary file. The caller must close it.
func (s StreamBuffer) Create(ctx context.Context) (TempFile, error) {
	w, err := s.create(ctx)
	if err != nil {
		return nil, cli.Misconfigured(fmt.Errorf("create a temporary file: %w", err), ScratchRemedy)
	}
	return w, nil
}

func (s StreamBuffer) create(ctx context.Context) (w *bufferWriter, err error) {
	serves := s.Data != "" && adminsocket.IsOpen(ctx, s.Data)
	var choices []*bufferWriter
	for _, dir := range s.Dirs {
		choices = append(choices,
			&bufferWriter{dir: dir, onServerDisk: serves && localdisk.OnServersDisk(dir, s.Data), freeSpace: realnet.FreeSpace})
	}
	slices.SortStableFunc(choices, func(a, b *bufferWriter) int { return cmp.Compare(b.capacity(), a.capacity()) })
	for _, w := range choices {
		if w.file, err = os.CreateTemp(w.dir, scratchPrefix); err == nil {
			_ = os.Remove(w.file.Name()) // the open file stays usable
			return w, nil
		}
	}
	return nil, err
}

// bufferWriter writes the temporary file, and fails rather than fill a running server's disk.
type bufferWriter struct {
	dir          string
	onServerDisk bool // dir is on a running server's disk
	freeSpace    func(dir string) (bytes int64, known bool)
	file         *os.File
}

// bufferReserve is the space kept free on a server's disk. With less, the server rejects uploads.
const bufferReserve = 2 * localdisk.MinServerFreeBytes

// capacity returns the size of the largest stream that fits. On the server's disk a stream counts twice, because the
// server will also store its contents.
func (w *bufferWriter) capacity() int64 {
	free, _ := w.freeSpace(w.dir)
	if w.onServerDisk {
		return (free - bufferReserve) / 2
	}
	return free
}

func (w *bufferWriter) ReadAt(p []byte, offset int64) (int, error) { return w.file.ReadAt(p, offset) }

func (w *bufferWriter) Close() error { return w.file.Close() }

func (w *bufferWriter) Write(p []byte) (int, error) {
	if free, known := w.freeSpace(w.dir); w.onServerDisk && known && free-int64(len(p)) < bufferReserve {
		full := fmt.Errorf("not enough disk space for temporary data in %s: the server needs the last %s of that disk",
			w.dir, cli.Size(bufferReserve).Rounded())
		return 0, cli.Fail(cli.ExitDisk, full, "free up disk space, or choose another directory with --scratch DIR")
	}
	return w.file.Write(p)
}
