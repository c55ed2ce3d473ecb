package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/backup/schedule"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// parleyd recover --from restores a backup into a server's existing data directory. It keeps the old store, and needs
// no second directory, which a Kubernetes pod wouldn't have.

// createFromBackup builds the new data directory from a backup. It reads the old store only to find changes that the
// backup is missing.
func (r *recovery) createFromBackup(ctx context.Context, warnings io.Writer, next string, hold func() error) error {
	old, err := serverdir.LoadHome(r.data)
	if err != nil {
		return err
	}
	address := cmp.Or(r.advertise, old.Address(old.ID))
	if err := r.checkServer(old, address); err != nil {
		return err
	}
	scratch := filepath.Dir(next)
	oldData := filepath.Join(scratch, "old.backup")
	unreadable := r.exportOldData(ctx, scratch, oldData)
	if cli.Exists(r.data, "store") { // without a store, no server can start, so no lock is needed
		if err := hold(); err != nil {
			return err
		}
	}
	file := r.backupPath
	if schedule.IsBackupName(file) && !cli.Exists(".", file) {
		found, err := findScheduledBackup(ctx, warnings, r.data, file)
		if err != nil {
			return err
		}
		file = found.Path()
	}
	return withBackup(ctx, file, scratch, func(b *backup.Backup) error {
		if err := r.checkBackup(ctx, old, b); err != nil {
			return err
		}
		if r.review, err = newRestoreReview(&r.restoreChoices, b, scratch); err != nil {
			return err
		}
		r.review.readExport(ctx, r.data, oldData, unreadable)
		if err := r.reviewBackup(ctx, file); err != nil {
			return err
		}
		from, err := backupSources(ctx, file, b, r.attachmentSources)
		defer from.close()
		if err != nil {
			return err
		}
		birth, err := b.BirthAt(old.Name, []serverdir.Member{{ID: old.ID, Address: address}}, time.Now())
		if err != nil {
			return err
		}
		// The backup may be from an earlier cluster, and clients never accept a lower epoch.
		birth.Epoch = max(birth.Epoch, old.Epoch+1)
		if r.trial {
			birth.Ancestors[len(birth.Ancestors)-1].Claim = "" // a test recovery never stops the old servers
		}
		home := serverdir.Home{Birth: birth, ID: old.ID, Listen: cmp.Or(r.listen, old.ListenFor(address))}
		r.sealClusterConfig(&home, old, describeRestoreForAudit(b))
		r.review.reportBackup(&r.report, file, r.data)
		return r.buildDataDir(ctx, b, from, next, old, &home)
	})
}

// exportOldData writes the server's database to file as a backup. It returns fs.ErrNotExist if there is no database.
func (r *recovery) exportOldData(ctx context.Context, scratch, file string) error {
	if !cli.Exists(r.data, "store") {
		return fs.ErrNotExist
	}
	return exportDatabase(ctx, r.data, scratch, file)
}

// reviewBackup reads the later data in the backup's location and in those that the server knows, and checks the
// operator's choices.
func (r *recovery) reviewBackup(ctx context.Context, file string) error {
	if err := r.review.readAllLaterData(ctx, file); err != nil || r.trial {
		return cmp.Or(err, r.review.check())
	}
	locations, err := listKnownLocations(ctx, r.data)
	if err != nil {
		r.review.unreadableData = append(r.review.unreadableData,
			unreadableLaterData{fmt.Errorf("cannot look for later backups: %w", err), true})
	}
	for _, l := range locations {
		if p := backupAccessFrom(ctx).point; p == nil || p.location.name() != l.name() {
			r.review.readLocation(l, !isExactPointRequested(ctx))
		}
	}
	return cmp.Or(ctx.Err(), r.review.check())
}

// checkBackup fails if a backup must not replace the server's data.
func (r *recovery) checkBackup(ctx context.Context, old *serverdir.Home, b *backup.Backup) error {
	if !clusterHistoryOf(r.data, old).hasPrefix(b.Head.Cluster) {
		return cli.Fail(cli.ExitNo, errors.New("the backup belongs to another cluster; nothing was changed"),
			"parleyd backup list shows this server's backups. Any other backup can only be restored into an empty directory: see parleyd backup restore --help")
	}
	if b.Contents == backup.CutShort && !r.damaged {
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", StreamName(r.backupPath), errTruncatedBackup),
			truncatedRemedy)
	}
	_, err := r.checkOtherServers(ctx, old, raft.Index(b.Head.Index))
	return err
}
