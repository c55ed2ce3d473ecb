package storage

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/terminal/shell"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// A recovered server's attachments stay in place. Each attachment only had to be on a majority of servers, though, so
// the lost servers may have had some that this one doesn't.

// checkAttachmentsNotShared fails if a copied data directory shares the original's attachment folder. Each cluster
// would delete the attachments that only the other refers to.
func (r *recovery) checkAttachmentsNotShared(old *serverdir.Home, address string) error {
	link := filepath.Join(r.data, "files")
	if to, err := os.Readlink(link); err == nil && (r.trial || !old.IsInPlaceRecovery(address)) {
		return cli.Misconfigured(
			fmt.Errorf(
				"%s is a link to %s, and this directory may be a copy: the new cluster would delete the original's files", link, to,
			), cli.OwnFilesRemedy,
		)
	}
	return serverdir.CheckFilesOwner(r.data)
}

// fetchMissingAttachments verifies the server's attachments, fetches missing ones where possible and reports the rest.
func (r *recovery) fetchMissingAttachments(ctx context.Context, b *backup.Backup, from *fileSources) error {
	t, inBucket, err := verifyLocalFiles(ctx, r.data, &b.FileRows)
	if err != nil {
		return err
	}
	if inBucket > 0 {
		fmt.Fprintf(&r.report, "The bucket has another %s, which were not checked.\n", cli.CountOfFiles(inBucket))
	}
	if len(t.wanted) == 0 {
		return nil
	}
	if !r.trial {
		from.addPeers(r.data)
	}
	bad := t.missing
	if t.missing, err = backupfiles.CopyWithRetries(
		ctx, "fetching files", missingFiles(bad), from.list, serverdir.FilesIn(r.data).Put,
	); err != nil {
		return fmt.Errorf("fetch the missing attachments: %w", err)
	}
	if err := r.checkMissingFiles(t, b); err != nil {
		return err
	}
	fetched := fmt.Sprintf(", including %d copied from other sources", len(bad)-len(t.missing))
	fmt.Fprintf(&r.report, "Kept %v%s.\n%s", t, cli.Either(len(bad) > len(t.missing), fetched, ""), t.describeMissing())
	if t.countUnexpectedlyMissing() > 0 {
		fmt.Fprintf(&r.report,
			"The missing files will be marked as lost. Keep the old servers' directories, and import copies with:  %s\n",
			cli.DirOf(r.data).Command("parleyd files import SOURCE"))
	}
	return nil
}

// checkMissingFiles fails if attachments are missing when recovering from a backup. They may be missing when recovering
// from the server's own data, because their only copies may have been on the lost servers.
func (r *recovery) checkMissingFiles(t fileTally, b *backup.Backup) error {
	if r.newerSource != nil { // --accept-loss alone would also give up the newer messages
		return t.requireNoneMissingOr(b, "--from "+shell.Path(r.newerSource.name())+" --at latest --accept-loss")
	} else if r.backupPath == "" || r.acceptLoss || r.damaged {
		return nil
	}
	return t.requireNoneMissing(b)
}

func missingFiles(missing []backupfiles.MissingFile) (files []chat.File) {
	for _, m := range missing {
		files = append(files, m.File)
	}
	return files
}

// keepUnreferencedFiles sets aside the attachments that the recovered rows don't refer to, which the server would
// otherwise delete. Their rows may have been corrupt, or stored only on the lost servers.
func (r *recovery) keepUnreferencedFiles(ctx context.Context, b *backup.Backup, next string, epoch uint64) error {
	name := fmt.Sprint("files-before-recover-", epoch)
	n, err := serverdir.FilesIn(r.data).CopyUnreferenced(ctx, b.Files, filepath.Join(next, name))
	if err != nil {
		return fmt.Errorf("move aside the attachments that no message refers to: %w", err)
	}
	if n > 0 {
		fmt.Fprintf(&r.report, "Moved %s that no message refers to into %s. Delete that folder once you are sure that nothing is missing.\n",
			cli.CountOfFiles(n), filepath.Join(r.data, name))
	}
	return nil
}
