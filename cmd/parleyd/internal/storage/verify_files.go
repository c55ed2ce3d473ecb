package storage

import (
	"context"
	"fmt"
	"slices"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/store"
	"parley/internal/backup/backupfiles"
	"parley/internal/sys/adminsocket"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/offline"
	"parley/realnet/operator"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// fileRowsOf returns the attachment rows of a stopped server, whose store was recovered as rec. After a crash, the
// newest rows are only in the log, which is then applied to a temporary copy of the store.
func fileRowsOf(ctx context.Context, data, scratch string, rec store.Recovered) (files backup.FileRows, err error) {
	if offline.LogEnd(rec).Index == rec.Raft.Applied || !cli.Exists(data, "files") {
		for _, r := range rec.Hot {
			if err := files.Take(r); err != nil {
				return files, err
			}
		}
		return files, nil
	}
	err = InScratch(ctx, ScratchRemedy, []string{TempDir(scratch)}, func(own string) error {
		err := offline.ReadWhole(ctx, data, own, func(w *offline.Whole) error {
			_, err := readRows(ctx, data, w.Store, own, files.Take)
			return err
		})
		return scratchError(err, own, RoomForCopies(data, 2))
	})
	return files, err
}

// verifyLocalFiles hashes the attachments in a data directory. Attachments stored in the current bucket need no local
// copy, and are only counted.
func verifyLocalFiles(ctx context.Context, data string, rows *backup.FileRows) (t fileTally, onlyInBucket int64, err error) {
	if err := serverdir.FilesIn(data).CheckMounted(); err != nil {
		return t, 0, cli.Misconfigured(err, "")
	}
	var own fileSources
	own.addServer(data)
	t.missing, err = backupfiles.Copy(ctx, "checking the files", rows.Files, own.list, backupfiles.Discard)
	excused := map[chat.FileID]bool{}
	t.missing = slices.DeleteFunc(t.missing, func(m backupfiles.MissingFile) bool {
		if excused[m.ID] = m.Why == backupfiles.NoCopy && rows.InBucket(m.File); excused[m.ID] {
			onlyInBucket++
		}
		return excused[m.ID]
	})
	t.wanted = slices.DeleteFunc(slices.Clone(rows.Files), func(f chat.File) bool { return excused[f.ID] })
	return t, onlyInBucket, err
}

// checkFiles hashes the attachments of a stopped server.
func (v *verification) checkFiles(ctx context.Context, io cli.Stdio, home *serverdir.Home) error {
	t, inBucket, err := verifyLocalFiles(ctx, v.data, &v.files)
	if err != nil {
		return err
	}
	describeFiles(io.Out, t)
	fmt.Fprint(io.Out, t.describeMissing())
	if inBucket > 0 {
		fmt.Fprintf(io.Out, "not checked: %s in the bucket\n", cli.CountOfFiles(inBucket))
	}
	if t.countUnexpectedlyMissing() == 0 {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("the database is intact, but is missing a valid copy of %s",
		cli.CountOfFiles(t.countUnexpectedlyMissing())),
		cli.Either(home.Alone(), filesImportHint,
			"start the server and run parleyd verify again, so that it fetches them from the other servers"))
}

const filesImportHint = "to import them from a backup, run parleyd files import SOURCE"

// ownFiles returns the attachment status of the server running in data, or nil if it isn't running or doesn't report
// one.
func ownFiles(ctx context.Context, data string) *wire.FileStatus {
	home, err := serverdir.LoadHome(data)
	keys, unknown := realnet.ReadKeys(data)
	if err != nil || unknown != nil || !adminsocket.IsOpen(ctx, data) {
		return nil
	}
	answers, _ := status.AskEach(ctx, append(status.LocalAddresses(home), home.Address(home.ID)),
		map[string]bool{}, keys)
	for _, r := range answers {
		if r.GetId() == uint64(home.ID) && string(r.GetCluster()) == string(home.Cluster[:]) {
			return r.GetFiles()
		}
	}
	return nil
}

// verifyRunning asks a running server to hash its attachments, because no other process can read its rows.
func verifyRunning(ctx context.Context, io cli.Stdio, data string, before *wire.FileStatus) error {
	var good, bytes, bad int64
	line := progress.From(ctx)
	end := line.Start("checking the files", before.GetHeld().GetBytes(), progress.Bytes)
	out := line.Above(io.Out)
	err := operator.CheckFiles(ctx, data, func(key chat.FileKey, n int64, damaged bool) {
		line.Add(n)
		if damaged {
			bad++
			fmt.Fprintf(out, "corrupt or missing: file %d\n", key.ID)
		} else {
			good++
			bytes += n
		}
	})
	end()
	if err != nil {
		return cli.ExplainCallError(ctx, data, err)
	}
	fmt.Fprintf(io.Out, "Verified the checksums of %s.\n", cli.AmountOfFiles(good, bytes))
	fmt.Fprintln(io.Out, "The database was not checked, because the running server checks it itself.")
	if bad == 0 {
		return nil
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("it had no intact copy of %s", cli.CountOfFiles(bad)),
		"the server is fetching them from the other servers. parleyd files shows those that are still missing, and "+filesImportHint)
}
