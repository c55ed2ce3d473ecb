package offline

import (
	"context"
	"errors"
	"io"

	"parley/core/store"
	"parley/realnet/internal/datadir"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// RestoreStore makes a founder's store that begins with a snapshot, which from reads.
func RestoreStore(dir string, h *serverdir.Home, s store.Snapshot, from store.Pieces) error {
	return sqlite.Restore(dir, h.Identity(), s, from, store.Catalogue())
}

// TakeSnapshot is given a snapshot, and a reader of all its bytes.
type TakeSnapshot func(store.Snapshot, io.Reader) error

// Recover gives what a server that does not run will find when it starts: rows that may be behind its log, and that log.
func Recover(dir string) (h *serverdir.Home, rec store.Recovered, err error) {
	return RecoverWithProgress(context.Background(), dir)
}

// RecoverWithProgress is Recover, shown on the context's progress line.
func RecoverWithProgress(ctx context.Context, dir string) (h *serverdir.Home, rec store.Recovered, err error) {
	err = lookInto(ctx, dir, func(home *serverdir.Home, _ *sqlite.Store, found store.Recovered) error {
		h, rec = home, found
		return nil
	})
	return h, rec, err
}

// LookInto opens the store of a server that does not run, as the server would, has it looked at, and
// closes it. Its rows may be behind its log: ReadWhole applies that.
func LookInto(dir string, look func(*serverdir.Home, *sqlite.Store, store.Recovered) error) error {
	return lookInto(context.Background(), dir, look)
}

func lookInto(ctx context.Context, dir string, look func(*serverdir.Home, *sqlite.Store, store.Recovered) error) error {
	h, err := serverdir.LoadHome(dir)
	if err != nil {
		return err
	}
	s, err := sqlite.OpenWithProgress(ctx, datadir.StorePath(dir), h.Identity(), store.Catalogue())
	if err != nil {
		return err
	}
	rec, err := s.Recover()
	if err == nil {
		err = look(h, s, rec)
	}
	return errors.Join(err, s.Close(), datadir.GiveToOwner(dir, dir))
}

// spoolReader reads a spool from its beginning to its end.
type spoolReader struct {
	spool store.Spool
	at    uint64
}

func (r *spoolReader) Read(b []byte) (int, error) {
	n := min(uint64(len(b)), r.spool.Snapshot().Size-r.at)
	if n == 0 && len(b) > 0 {
		return 0, io.EOF
	}
	data, err := r.spool.Load(r.at, int(n))
	r.at += uint64(len(data))
	return copy(b, data), err
}
