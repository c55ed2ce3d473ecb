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
	"parley/internal/adminsocket"
	"parley/realnet"
	"parley/realnet/progress"
)

// Spool keeps a stream in a file, for readers that must seek. The file has no name, so it is gone however
// the process ends.
type Spool struct {
	Places []string // the directories that may take it; the one with most room does
	Data   string   // if a server runs there, it keeps the room that it needs
}

// StreamRemedy is for a stream that is empty or cut off.
const StreamRemedy = "send all of it again. kubectl exec and docker exec need -i for that, and no -t"

// Keep reads the pipe with that name to its end, or else in. The caller closes the file.
func (s Spool) Keep(ctx context.Context, name string, in io.Reader) (*os.File, error) {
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
		return nil, cli.Misconfigured(fmt.Errorf("make a file for temporary data: %w", err), ScratchRemedy)
	}
	line := progress.From(ctx)
	defer line.Start("reading "+StreamName(name), 0, progress.Bytes)()
	if err := CopyUntil(ctx, w, line.Reader(in)); err != nil {
		_ = w.file.Close() // this frees the room, which the error states
		if ctx.Err() != nil {
			return nil, errors.New("interrupted: nothing was written, and temporary data is removed")
		}
		return nil, scratchError(fmt.Errorf("read %s: %w", StreamName(name), err), w.dir, 0)
	}
	if _, err := w.file.Seek(0, io.SeekStart); err != nil {
		return nil, errors.Join(err, w.file.Close())
	}
	return w.file, nil
}

// StreamName is what messages call an input.
func StreamName(name string) string { return cli.Either(name == "-", "standard input", name) }

// openPipe waits for the pipe's writer, or until ctx ends.
func openPipe(ctx context.Context, name string) (*os.File, error) {
	var pipe *os.File
	opened := make(chan error, 1)
	go func() { // ends with the process at the latest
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

func (s Spool) create(ctx context.Context) (w *spoolWriter, err error) {
	serves := s.Data != "" && adminsocket.IsOpen(ctx, s.Data)
	var choices []*spoolWriter
	for _, dir := range s.Places {
		choices = append(choices,
			&spoolWriter{dir: dir, shared: serves && onServersDisk(dir, s.Data), free: realnet.FreeSpace})
	}
	slices.SortStableFunc(choices, func(a, b *spoolWriter) int { return cmp.Compare(b.room(), a.room()) })
	for _, w := range choices {
		if w.file, err = os.CreateTemp(w.dir, scratchPrefix); err == nil {
			_ = os.Remove(w.file.Name()) // it is open
			return w, nil
		}
	}
	return nil, err
}

// spoolWriter fills a file, but never the disk of a running server.
type spoolWriter struct {
	dir    string
	shared bool // dir is on that disk
	free   func(dir string) (bytes int64, known bool)
	file   *os.File
}

// spoolReserve stays free on a server's disk. With less, the server takes no files.
const spoolReserve = 2 * serverRoom

// room is how large a stream fits. On the server's disk it counts twice, because the server then stores what is in it.
func (w *spoolWriter) room() int64 {
	free, _ := w.free(w.dir)
	if w.shared {
		return (free - spoolReserve) / 2
	}
	return free
}

func (w *spoolWriter) Write(p []byte) (int, error) {
	if free, known := w.free(w.dir); w.shared && known && free-int64(len(p)) < spoolReserve {
		full := fmt.Errorf("no room for temporary data in %s: the server needs the last %s of that disk",
			w.dir, cli.Size(spoolReserve).Rounded())
		return 0, cli.Fail(cli.ExitDisk, full, "make room there, or choose another place: --scratch DIR")
	}
	return w.file.Write(p)
}
