package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/backup/schedule"
	"parley/realnet"
	"parley/realnet/backup"
)

// recover --from restores a backup in place. It keeps the old store and needs no second directory, which a Kubernetes
// pod wouldn't have.

// createFromBackup builds the new data directory from a backup, without reading the old store.
func (r *recovery) createFromBackup(ctx context.Context, warnings io.Writer, next string, hold func() error) error {
	old, err := realnet.LoadHome(r.data)
	if err != nil {
		return err
	}
	address := cmp.Or(r.advertise, old.Address(old.ID))
	if err := r.checkServer(old, address); err != nil {
		return err
	}
	if cli.Exists(r.data, "store") { // without a store, no server can start, so no lock is needed
		if err := hold(); err != nil {
			return err
		}
	}
	file := r.from
	if schedule.IsBackupName(file) && !cli.Exists(".", file) {
		found, err := findScheduled(ctx, warnings, r.data, file)
		if err != nil {
			return err
		}
		file = found.Path()
	}
	r.useSpools(ctx, warnings)
	return withBackup(ctx, file, filepath.Dir(next), func(b *backup.Backup) error {
		if err := r.checkBackup(ctx, old, b); err != nil {
			return err
		}
		from, err := backupSources(ctx, file, b, r.sources)
		defer from.close()
		if err != nil {
			return err
		}
		birth, err := b.BirthAt(old.Name, []realnet.Member{{ID: old.ID, Address: address}}, time.Now())
		if err != nil {
			return err
		}
		// The backup may be from an earlier cluster, and clients never accept a lower epoch.
		birth.Epoch = max(birth.Epoch, old.Epoch+1)
		if r.trial {
			birth.Ancestors[len(birth.Ancestors)-1].Claim = "" // a test recovery never stops the old servers
		}
		home := realnet.Home{Birth: birth, ID: old.ID, Listen: cmp.Or(r.listen, old.ListenFor(address))}
		fmt.Fprintf(&r.report, "restored index %d of %s\n", b.Head.Index, StreamName(file))
		warnOfLaterChanges(ctx, &r.report, file, b)
		warnErasuresUndone(&r.report, r.data, b)
		warnAccessRestored(&r.report, r.data, b)
		return r.buildDataDir(ctx, b, from, next, old, &home)
	})
}

// checkBackup fails if a backup must not replace the server's data.
func (r *recovery) checkBackup(ctx context.Context, old *realnet.Home, b *backup.Backup) error {
	if !historyOf(r.data, old).has(b.Head.Cluster) {
		return cli.Fail(cli.ExitNo, errors.New("nothing was changed: the backup is of another cluster"),
			"parleyd backup list shows this server's. Any other needs an empty directory: parleyd backup restore --help")
	}
	if b.Contents == backup.CutShort && !r.damaged {
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", StreamName(r.from), errTruncatedBackup),
			"nothing was changed. Copy it again; if there is no better one, add --damaged")
	}
	_, err := r.checkOtherServers(ctx, old, raft.Index(b.Head.Index))
	return err
}
