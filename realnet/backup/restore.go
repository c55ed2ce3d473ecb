package backup

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"parley/realnet/offline"
	"parley/realnet/serverdir"
)

// Birth is that of a new cluster which begins with the backup: another id and secret, and the epoch
// after. Two of them have the same epoch: BirthAt is better for a cluster that has devices.
func (b *Backup) Birth(name string, members []serverdir.Member) (serverdir.Birth, error) {
	birth, err := serverdir.NewBirth(name, members, b.Head.Settings)
	birth.Epoch, birth.Chosen = b.Head.Epoch+1, b.chosen
	birth.Level = 0 // it keeps the backup's
	for _, a := range b.ancestors {
		a.Claim = "" // the founders' token must stay short enough to paste
		birth.Ancestors = append(birth.Ancestors, a)
	}
	birth.Ancestors = append(birth.Ancestors, serverdir.Ancestor{Cluster: b.Head.Cluster, Epoch: b.Head.Epoch, Index: b.Head.Index, Claim: b.Head.Claim})
	b.Seal(&birth)
	return birth, err
}

// BirthAt is Birth with the date in milliseconds as its epoch, if that is higher. So devices can tell two restores of one backup
// apart, and know which is the later one.
func (b *Backup) BirthAt(name string, members []serverdir.Member, now time.Time) (serverdir.Birth, error) {
	birth, err := b.Birth(name, members)
	birth.Epoch = max(birth.Epoch, uint64(max(now.UnixMilli(), 0)))
	return birth, err
}

// Restore makes the directory of one founder of a cluster that begins with the backup. All founders
// must begin with the same one: one that begins with nothing could help others like it to outvote
// those that remember. The server gets the files that are in the backup; a damaged one is an error.
func (b *Backup) Restore(dir string, h serverdir.Home) error {
	return b.RestoreWith(dir, h, b.putFiles)
}

// RestoreWith is Restore, but putFiles gives the server its files. The directory counts only after that has returned.
func (b *Backup) RestoreWith(dir string, h serverdir.Home, putFiles func(serverdir.FileFolder) error) error {
	if !b.Founds(&h.Birth) {
		return fmt.Errorf("restore into %s: cluster %s begins with backup %.12s, this is %.12s", dir, h.Name, h.Backup, b.Sum)
	}
	err := serverdir.CreateHome(dir, h, func(store string, h *serverdir.Home) error {
		if err := offline.RestoreStore(store, h, b.Snapshot, b.pieces()); err != nil {
			return err
		}
		if len(b.amendments) > 0 {
			if err := offline.AmendStore(store, h, b.amendments); err != nil {
				return fmt.Errorf("apply the restore's own changes: %w", err)
			}
		}
		return putFiles(serverdir.FilesIn(filepath.Dir(store)))
	})
	if err != nil {
		return fmt.Errorf("cannot restore into %s: %w", dir, err)
	}
	return nil
}

func (b *Backup) putFiles(to serverdir.FileFolder) error {
	if b.Contents == CutShort {
		return errCut
	}
	for _, f := range b.Files {
		if r, err := b.OpenFile(f); err == nil {
			if err := to.Put(context.Background(), f, r); err != nil {
				return fmt.Errorf("file %d: %w", f.ID, err)
			}
		}
	}
	return nil
}

// Verify restores the rows into a directory that is removed again, opens what was made as a server
// would, and compares.
func (b *Backup) Verify(scratch string) error {
	return b.VerifyWithProgress(context.Background(), scratch)
}

// VerifyWithProgress is Verify, and shows the check of the restored store on the context's progress line.
func (b *Backup) VerifyWithProgress(ctx context.Context, scratch string) (err error) {
	dir, err := os.MkdirTemp(scratch, "parley-verify-")
	if err != nil {
		return fmt.Errorf("verify backup: %w", err)
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	birth, err := b.Birth("verify", []serverdir.Member{{ID: 1, Address: "127.0.0.1:1"}})
	if err != nil {
		return fmt.Errorf("verify backup: %w", err)
	}
	home, noFiles := filepath.Join(dir, "n1"), func(serverdir.FileFolder) error { return nil }
	if err := b.RestoreWith(home, serverdir.Home{Birth: birth, ID: 1, Listen: "127.0.0.1:1"}, noFiles); err != nil {
		return fmt.Errorf("verify backup: %w", err)
	}
	_, rec, err := offline.RecoverWithProgress(ctx, home)
	if err != nil {
		return fmt.Errorf("verify backup: %w", err)
	}
	if want := &b.Snapshot; rec.Raft.Applied != want.Mark.Index || rec.Digest != want.Digest {
		return fmt.Errorf("verify backup: restored, it is at %d with digest %v; the backup is at %d with digest %v",
			rec.Raft.Applied, rec.Digest, want.Mark.Index, want.Digest)
	}
	return nil
}
