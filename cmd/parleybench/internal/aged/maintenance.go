package aged

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"parley/cmd/parleybench/gauge"
)

// startCopy starts a copy of a filled server, and measures its size and the restart.
func (r *run) startCopy(ctx context.Context, filled string) (*server, error) {
	s, err := r.newServer("single")
	if err != nil {
		return nil, err
	}
	// os.CopyFS would make the secrets readable to others, which parleyd rejects.
	if output, err := exec.CommandContext(ctx, "cp", "-a", filepath.Join(filled, "n1"), s.dir).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("copy %s: %w\n%s", filled, err, output)
	}
	r.recordMB("Disk: database", diskMB(filepath.Join(s.dir, "store")))
	// A short --purge-after makes the purge run before the measurements instead of during them.
	if err := s.start(ctx, "serve", "--purge-after", "3s"); err != nil {
		return nil, err
	}
	r.recordCost("Restart", s.cpu(), s.peakMB())
	if _, err := s.operate(ctx, "upgrade"); err != nil { // an older build may have imported the data
		return nil, err
	}
	return s, s.await(ctx, "background work after the upgrade", func() bool {
		applied := s.status(ctx).GetApplied()
		return s.awaitIdle(ctx) == nil && s.status(ctx).GetApplied() == applied
	})
}

func (r *run) recordMB(row string, mb float64) { r.record(row, "%s MB", gauge.Thousands(mb)) }

func (r *run) recordCost(row string, cpu, peakMB float64) {
	r.record(row, "%.1f s, %.0f MB", cpu, peakMB)
}

// joinIdle measures a snapshot transfer to a new server, with no concurrent load.
func (r *run) joinIdle(ctx context.Context, s *server) error {
	invite, err := s.operate(ctx, "invite", "server")
	if err != nil {
		return err
	}
	learner, err := r.newServer("learner")
	if err != nil {
		return err
	}
	cpu := s.cpu()
	commit := s.status(ctx).GetCommit()
	if err := learner.start(ctx, "join", invite.token("parleyd://")); err != nil {
		return err
	}
	err = learner.await(ctx, "the snapshot", func() bool { return learner.status(ctx).GetDurable() >= commit })
	if err := errors.Join(err, learner.awaitIdle(ctx)); err != nil {
		return err
	}
	r.recordCost("Join: new server", learner.cpu(), learner.peakMB())
	r.recordCost("Join: leader", s.cpu()-cpu, s.peakMB())
	if err := errors.Join(learner.stop(), os.RemoveAll(learner.dir)); err != nil {
		return err
	}
	_, err = s.operate(ctx, "members", "remove", "n2")
	return err
}

func (r *run) backupFile() string { return filepath.Join(r.dir, "aged.backup") }

func (r *run) backUp(ctx context.Context, s *server) error {
	cpu := s.cpu()
	disk := diskMB(r.dir)
	peakDisk := watchDisk(r.dir)
	created, err := s.operate(ctx, "backup", "create", r.backupFile())
	disk = peakDisk() - disk
	if err != nil {
		return err
	}
	r.recordCost("Backup: command", created.cpu, created.peakMB)
	r.recordCost("Backup: server", s.cpu()-cpu, s.peakMB())
	r.recordMB("Disk: backup", diskMB(r.backupFile()))
	r.recordMB("Disk: extra during a backup", disk)
	return nil
}

// restore measures restoring the first of three initial servers, and returns the token for the other two.
func (r *run) restore(ctx context.Context) (founders []*server, token string, err error) {
	var peers []string
	for i := range 3 {
		name := fmt.Sprint("n", i+1)
		s, err := r.newServer(name)
		if err != nil {
			return nil, "", err
		}
		founders = append(founders, s)
		peers = append(peers, name+"="+s.address)
	}
	restored, err := r.restoreInto(ctx, founders[0], "--peers="+strings.Join(peers, ","))
	if err != nil {
		return nil, "", err
	}
	r.recordCost("Restore", restored.cpu, restored.peakMB)
	return founders, restored.token("parleyd://"), nil
}

func (r *run) restoreInto(ctx context.Context, s *server, flag string) (result, error) {
	return s.operate(ctx, "backup", "restore", r.backupFile(), "--name", filepath.Base(s.dir), flag)
}
