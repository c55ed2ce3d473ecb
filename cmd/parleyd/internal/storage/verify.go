package storage

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/row"
	"parley/core/store"
	"parley/internal/terminal/overview"
	"parley/realnet/backup"
	"parley/realnet/offline"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// verification is what to look at.
type verification struct {
	data, since, scratch string
	deep                 bool
	files                backup.FileRows // as far as the rows were read
}

// VerifyCommand returns parleyd verify.
func VerifyCommand(io cli.Stdio) *cobra.Command {
	var v verification
	cmd := &cobra.Command{
		Use:   "verify --data DIR",
		Short: "Check a server's data for corruption",
		Long: `Check a stopped server's data for corruption. The command opens the database as the server would,
reads every row, and verifies the database's identity, row order and checksums, and the log's hash
chain.

With --deep, it also replays the log from the first entry into a temporary copy and compares the
result with the stored rows. Servers discard old log entries, so the start of the log may be gone.
In that case, use --since to start the replay from a backup of this cluster that is recent enough to
overlap the remaining entries.

The command also verifies the hash of every attachment and lists any that are corrupt or missing. If
the server is running, only attachments are checked, and the server fetches new copies of the bad
ones.

To compare data between running servers, use parleyd status.`,
		Example: `  parleyd verify --data /var/lib/parley
  parleyd verify --data /var/lib/parley --since chat.backup`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return v.run(cmd.Context(), io) },
	}
	cli.DataFlag(cmd.Flags(), &v.data, cli.ThisServer)
	cmd.Flags().BoolVar(&v.deep, "deep", false, "also replay the log and compare the result with the stored rows")
	cmd.Flags().StringVar(&v.since, "since", "",
		"replay the log from this backup, a `FILE` or a name from parleyd backup list; implies --deep")
	IdentityFlag(cmd, io)
	ScratchFlag(cmd, &v.scratch, "twice", "the system's temporary directory")
	return cmd
}

func (v *verification) run(ctx context.Context, io cli.Stdio) error {
	if v.data == "" {
		return cli.ErrNoData
	}
	if v.deep || v.since != "" {
		return v.inDepth(ctx, io)
	}
	if own := ownFiles(ctx, v.data); own.GetAll().GetFiles() > 0 {
		return verifyRunning(ctx, io, v.data, own)
	}
	home, rec, err := offline.RecoverWithProgress(ctx, v.data)
	if err == nil {
		err = describeStore(io, home, rec)
	}
	if err == nil {
		v.files, err = fileRowsOf(ctx, v.data, v.scratch, rec)
	}
	if err != nil {
		return cli.ExplainDataError(v.data, err)
	}
	end := offline.LogEnd(rec)
	if n := end.Index - rec.Raft.Applied; n > 0 {
		fmt.Fprintf(io.Out, "The server will apply %s when it starts.\n",
			fmt.Sprint(n, " more log ", cli.Either(n == 1, "entry", "entries")))
	}
	fmt.Fprint(cli.Remarks(io), describeEnd(home, end, rec.Raft.Hard.Commit, "in its log"))
	if err := v.checkFiles(ctx, io, home); err != nil {
		return err
	}
	fmt.Fprintln(io.Out, "No corruption found. To also replay the log, pass --deep.")
	return nil
}

func describeStore(io cli.Stdio, h *serverdir.Home, rec store.Recovered) error {
	if err := checkLog(rec); err != nil {
		return err
	}
	fmt.Fprintf(io.Out, "Server %s of cluster \"%s\" has log entries %d to %d and has applied up to %d (term %d, digest %v).\n",
		serverdir.NodeName(h.ID), h.Name, rec.Raft.Compact.Index+1, offline.LogEnd(rec).Index, rec.Raft.Applied, rec.Raft.Hard.Term, rec.Digest)
	return nil
}

// inDepth looks at all that the server holds, its log applied.
func (v *verification) inDepth(ctx context.Context, io cli.Stdio) error {
	return InScratch(ctx, ScratchRemedy, []string{TempDir(v.scratch)}, func(own string) error {
		err := offline.ReadWhole(ctx, v.data, own, func(w *offline.Whole) error {
			if err := describeStore(io, w.Home, w.Found); err != nil {
				return err
			}
			if err := v.rows(ctx, io, w.Store, own); err != nil {
				return err
			}
			end := describeEnd(w.Home, offline.LogEnd(w.Found), w.Committed, "applied here")
			fmt.Fprint(cli.Remarks(io), end)
			if err := v.history(ctx, io, w, own); err != nil {
				return err
			}
			return v.checkFiles(ctx, io, w.Home)
		})
		return cli.ExplainDataError(v.data, scratchError(err, own, RoomForCopies(v.data, 2)))
	})
}

// rows reads each row.
func (v *verification) rows(ctx context.Context, io cli.Stdio, s *sqlite.Store, scratch string) error {
	rows := 0
	snap, err := readRows(ctx, v.data, s, scratch, func(r row.Row) error { rows++; return v.files.Take(r) })
	if err != nil {
		return err
	}
	fmt.Fprintf(io.Out, "No corruption found in %s (digest %v).\n", overview.Count(rows, "row"), snap.Digest)
	return nil
}

// readRows gives take each row of s, a copy in scratch of the store in data.
func readRows(ctx context.Context, data string, s *sqlite.Store, scratch string, take func(row.Row) error) (snap store.Snapshot, err error) {
	end := ShowSnapshotProgress(ctx, data, scratch)
	spool, err := s.Export()
	end()
	if err != nil {
		return snap, err
	}
	snap = spool.Snapshot()
	line := progress.From(ctx)
	load := func(offset uint64, n int) ([]byte, error) {
		line.Set(int64(offset))
		return spool.Load(offset, n)
	}
	defer line.Start("checking the rows", int64(snap.Size), progress.Bytes)()
	return snap, errors.Join(store.ReadSnapshot(snap, load, store.Catalogue(), take), spool.Close())
}

// history says whether the rows are what the log makes of an empty cluster, or of a backup.
func (v *verification) history(ctx context.Context, io cli.Stdio, w *offline.Whole, scratch string) error {
	if v.since == "" {
		err := followsFrom(ctx, io, w, offline.Origin{Scratch: scratch}, "an empty cluster")
		var cut *offline.NoLog
		if errors.As(err, &cut) {
			fmt.Fprintf(io.Out, "To check the database against the log, pass --since BACKUP: %v\n", err)
			return nil
		}
		return err
	}
	ctx, file := locateBackup(ctx, v.since)
	return withBackup(ctx, file, scratch, func(b *backup.Backup) error {
		from := offline.Origin{Snapshot: b.Snapshot, Load: b.Load, Anew: strings.HasPrefix(w.Home.Backup, b.Sum), Scratch: scratch}
		err := followsFrom(ctx, io, w, from, "the backup")
		var cut *offline.NoLog
		if errors.As(err, &cut) {
			return cli.Fail(cli.ExitNo, fmt.Errorf("the log doesn't continue from %s at entry %d: %w",
				v.since, from.Snapshot.Mark.Index, err),
				"use a backup of this cluster that ends at an entry which is still in the log")
		}
		return err
	})
}

func followsFrom(ctx context.Context, io cli.Stdio, w *offline.Whole, from offline.Origin, origin string) error {
	end := progress.From(ctx).Start("starting from "+origin, int64(from.Snapshot.Size), progress.Bytes)
	digest, err := w.Retrace(ctx, from)
	end()
	switch {
	case err != nil:
		return err
	case digest == w.Found.Digest:
		fmt.Fprintf(io.Out, "The database matches the log, replayed on %s.\n", origin)
		return nil
	}
	hint := "to replace its data with a copy from the other servers, run parleyd condemn --data DIR"
	if w.Home.Alone() {
		hint = "no other server has a copy, so restore an earlier backup or continue with this data"
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the database doesn't match the log: replaying the log on %s gives digest %v, but the database has %v",
		origin, digest, w.Found.Digest), hint)
}
