package storage

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/realnet"
	"parley/realnet/backup"
)

// A recovered server's attachments stay in place. Each attachment only had to be on a majority of servers, though, so
// the lost servers may have had some that this one doesn't.

// checkOwnsFiles fails if a copied data directory shares the original's attachment folder. Each cluster would delete
// the attachments that only the other refers to.
func (r *recovery) checkOwnsFiles(old *realnet.Home, address string) error {
	link := filepath.Join(r.data, "files")
	if to, err := os.Readlink(link); err == nil && (r.trial || !old.InPlace(address)) {
		return cli.Misconfigured(
			fmt.Errorf(
				"%s is a link to %s, and this directory may be a copy: the new cluster would delete the original's files", link, to,
			), cli.OwnFilesRemedy,
		)
	}
	return realnet.MayUseFiles(r.data)
}

// gatherFiles verifies the server's attachments, fetches missing ones where possible and reports the rest.
func (r *recovery) gatherFiles(ctx context.Context, b *backup.Backup, from *fileSources) error {
	t, inBucket, err := verifyLocalFiles(ctx, r.data, &b.FileRows)
	if err != nil {
		return err
	}
	if inBucket > 0 {
		fmt.Fprintf(&r.report, "the bucket has %s more, which were not checked\n", cli.CountOfFiles(inBucket))
	}
	if len(t.wanted) == 0 {
		return nil
	}
	if !r.trial {
		from.addPeers(r.data)
	}
	bad := t.missing
	if t.missing, err = backupfiles.Copy(
		ctx, "fetching files", missingFiles(bad), from.list, realnet.FilesIn(r.data).Put,
	); err != nil {
		return fmt.Errorf("fetch the files that this server lacks: %w", err)
	}
	fmt.Fprintf(&r.report, "kept %v, %d of them fetched from elsewhere\n%s", t, len(bad)-len(t.missing), t.list())
	if t.unexpected() > 0 {
		fmt.Fprintf(&r.report,
			"the cluster declares the missing files lost. Keep the old servers' directories, and bring copies back with:  %s\n",
			cli.DirOf(r.data).Command("parleyd files import SOURCE"))
	}
	return nil
}

func missingFiles(missing []backupfiles.Missing) (files []chat.File) {
	for _, m := range missing {
		files = append(files, m.File)
	}
	return files
}

// keepUnreferencedFiles sets aside the attachments that the recovered rows don't refer to, which the server would
// otherwise delete. Their rows may have been corrupt, or stored only on the lost servers.
func (r *recovery) keepUnreferencedFiles(ctx context.Context, b *backup.Backup, next string, epoch uint64) error {
	name := fmt.Sprint("files-before-recover-", epoch)
	n, err := realnet.FilesIn(r.data).SpareOthers(ctx, b.Files, filepath.Join(next, name))
	if err != nil {
		return fmt.Errorf("keep the files that no row names: %w", err)
	}
	if n > 0 {
		fmt.Fprintf(&r.report, "no row names %s: see %s, and delete it when nobody misses anything\n",
			cli.CountOfFiles(n), filepath.Join(r.data, name))
	}
	return nil
}
