package realnet

import (
	"context"
	"errors"
	"io"

	"parley/core/store"
	"parley/internal/server/longtask"
	"parley/internal/sys/disk"
	"parley/realnet/internal/datadir"
	"parley/realnet/sqlite"
)

// identity is what makes a server's store: the same, whoever works it out.
func (h *Home) identity() sqlite.Identity {
	return sqlite.Identity{
		Cluster: h.Cluster, Node: h.ID, Store: sqlite.FounderStore(h.Cluster, h.ID), Chain: h.Chain(),
	}
}

func createStore(dir string, h *Home) error {
	if h.joined != nil { // it takes a snapshot
		return sqlite.Init(dir, h.identity(), nil, store.Catalogue())
	}
	if h.Backup != "" { // an empty founder could help others like it to outvote those that remember
		return errors.New("this cluster was restored from a backup, so each of its first servers must be too: parleyd backup restore FILE --name NAME --cluster -")
	}
	return sqlite.Init(dir, h.identity(), h.Genesis(), store.Catalogue())
}

// storeOpener returns the default of ServerConfig.OpenStore.
func storeOpener(d disk.Disk, tasks *longtask.Board) func(dir string, h *Home) (store.Store, error) {
	return func(dir string, h *Home) (store.Store, error) {
		mend := !h.Alone() // else nobody has what is missing
		s, err := sqlite.OpenTracked(d, dir, h.identity(), store.Catalogue(), mend, tasks)
		if err != nil {
			return nil, err
		}
		return s, nil
	}
}

// RestoreStore makes a founder's store that begins with a snapshot, which from reads.
func RestoreStore(dir string, h *Home, s store.Snapshot, from store.Pieces) error {
	return sqlite.Restore(dir, h.identity(), s, from, store.Catalogue())
}

// ReadStore takes a snapshot of all that a server holds that does not run, its whole log applied, and gives it to take.
// It needs room for another store in the directory for temporary files; ReadWhole can be told where.
func ReadStore(dir string, take TakeSnapshot) error {
	return ReadWhole(context.Background(), dir, "", func(w *Whole) error { return w.Export(take) })
}

// TakeSnapshot is given a snapshot, and a reader of all its bytes.
type TakeSnapshot func(store.Snapshot, io.Reader) error

// Recover gives what a server that does not run will find when it starts: rows that may be behind its log, and that log.
func Recover(dir string) (h *Home, rec store.Recovered, err error) {
	return RecoverWithProgress(context.Background(), dir)
}

// RecoverWithProgress is Recover, shown on the context's progress line.
func RecoverWithProgress(ctx context.Context, dir string) (h *Home, rec store.Recovered, err error) {
	err = lookInto(ctx, dir, func(home *Home, _ *sqlite.Store, found store.Recovered) error {
		h, rec = home, found
		return nil
	})
	return h, rec, err
}

// LookInto opens the store of a server that does not run, as the server would, has it looked at, and
// closes it. Its rows may be behind its log: ReadWhole applies that.
func LookInto(dir string, look func(*Home, *sqlite.Store, store.Recovered) error) error {
	return lookInto(context.Background(), dir, look)
}

func lookInto(ctx context.Context, dir string, look func(*Home, *sqlite.Store, store.Recovered) error) error {
	h, err := LoadHome(dir)
	if err != nil {
		return err
	}
	s, err := sqlite.OpenWithProgress(ctx, datadir.StorePath(dir), h.identity(), store.Catalogue())
	if err != nil {
		return err
	}
	rec, err := s.Recover()
	if err == nil {
		err = look(h, s, rec)
	}
	return errors.Join(err, s.Close(), datadir.GiveToOwner(dir, dir))
}
