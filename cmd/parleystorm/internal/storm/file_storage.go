//go:build linux

package storm

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync/atomic"

	"parley/realnet"
)

// This file implements the file storage test (--files). It follows a fixed plan of faults, deletes no files, and ends
// with a backup and a restore.

// fileStoragePlan is the fault sequence, which replaces each of the three original servers. A victim of 0 means the
// leader.
var fileStoragePlan = []struct {
	fault  string
	victim int
}{{"kill", 0}, {"replace-dead", 1}, {"kill", 0}, {"replace-running", 2}, {"kill-all", 0},
	{"replace-dead", 3}, {"kill", 0}}

// fileStorageWorkload returns a workload that shares one file for each unit of due.
func fileStorageWorkload(due *atomic.Int64) []operation {
	return []operation{{"share", 1, func(p *person) bool {
		left := due.Load()
		return left > 0 && due.CompareAndSwap(left, left-1) && p.share(p.randomUser(), 1)
	}}}
}

// runFileStorageTest spreads the uploads across the plan's faults, and then corrupts a tenth of the files on one server.
func (s *storm) runFileStorageTest() error {
	step := 0
	begun := 0
	for r := range schedule(s.Seed, allFaults()) { // supplies each round's other random parameters
		if step == len(fileStoragePlan) {
			break
		}
		plan := fileStoragePlan[step]
		r.fault = &faults[slices.IndexFunc(faults, func(f fault) bool { return f.name == plan.fault })]
		r.targetsLeader = true
		step++
		if plan.victim != 0 {
			r.victim = s.servers[plan.victim-1]
		}
		more := s.Files*step/len(fileStoragePlan) - begun
		s.team.uploadsDue.Add(int64(more))
		if err := s.awaitSharedFiles(begun + more/10); err != nil {
			return err
		}
		if err := s.runRound(r); err != nil {
			return err
		}
		begun += more
		if err := s.awaitSharedFiles(begun); err != nil {
			return err
		}
		s.logStep("  %d files are acknowledged and sent; the members are %v", begun, s.members())
	}
	return s.corruptLeaderFiles()
}

func (s *storm) awaitSharedFiles(count int) error {
	return s.await(fmt.Sprintf("%d files to be shared", count), func() error {
		if n := len(s.team.filesInState(fileAttached)); n < count {
			return fmt.Errorf("%d are", n)
		}
		return nil
	})
}

func (s *storm) corruptLeaderFiles() error {
	if err := s.awaitCopies(s.team.filesInState(fileAttached)); err != nil {
		return err
	}
	v, err := s.leader()
	if err != nil {
		return err
	}
	spoiled, err := s.corruptCopies(max(s.Files/10, 4), v)
	if err != nil {
		return err
	}
	s.logStep("%d copies on the leader %v are changed, cut short or removed", len(spoiled), v)
	half := spoiled[:len(spoiled)/2]
	if err := s.downloadAll(half); err != nil {
		return err
	}
	s.logStep("  %d of these files are downloaded, with the right bytes", len(half))
	if err := s.repairFileCopies(spoiled); err != nil {
		return err
	}
	s.logStep("  after parleyd verify, all %d copies are right again", len(spoiled))
	return nil
}

func (s *storm) backupPath() string { return filepath.Join(s.dir, "drill.backup") }

func (s *storm) backUp() error {
	if _, err := s.operate(s.members()[0], "", "backup", "create", s.backupPath(), "--unencrypted"); err != nil {
		return err
	}
	info, err := os.Stat(s.backupPath())
	if err == nil {
		s.printStat("backup", "%.1f MB, from %v", float64(info.Size())/1e6, s.members()[0])
	}
	return err
}

// restore creates a new three-server cluster from the backup alone, and verifies all files there. The old cluster must
// be stopped.
func (s *processCluster) restore() (err error) {
	next := &processCluster{program: s.program, serveFlags: s.serveFlags, net: newNetwork(s.fail)}
	next.storm = &storm{Options: s.Options, platform: next, ctx: s.ctx, fail: s.fail,
		dir: filepath.Join(s.dir, "restored"), out: s.out,
		pollInterval: s.pollInterval, team: newTeam(s.ctx, nil, s.fail)}
	defer func() {
		next.team.close()
		next.close()
		if logged := next.readLogs(); err == nil {
			err = logged
		}
	}()
	if err := os.Mkdir(next.dir, 0o700); err != nil {
		return notRunError{err}
	}
	err = next.bootstrap(func(first *server) []string {
		return []string{"backup", "restore", s.backupPath(), "--name", first.String(), "--peers",
			first.String() + "=" + first.advertised}
	})
	if err != nil {
		return err
	}
	files := s.team.filesInState(fileAttached)
	if err := next.awaitCopies(files); err != nil {
		return err
	}
	if err := next.downloadFromRestoredCluster(files); err != nil {
		return err
	}
	s.printStat("restored", "%s equal on the new %v; all downloaded there, with the right bytes and SHA-256",
		describeFiles(files), next.members())
	return nil
}

// downloadFromRestoredCluster makes the senders download their files from this cluster, using the devices that they had
// in the old one.
func (s *storm) downloadFromRestoredCluster(files []*sharedFile) error {
	keys, err := realnet.ReadKeys(s.servers[0].dir)
	if err != nil {
		return err
	}
	var copies []fileCopy
	for _, name := range names {
		p, err := s.team.add(name, keys, nil)
		if err != nil {
			return err
		}
		for _, f := range files {
			if f.sender.name == name {
				copies = append(copies,
					fileCopy{sharedFile: &sharedFile{File: f.File, seed: f.seed, sender: p, message: f.message}})
			}
		}
	}
	return s.downloadAll(copies)
}
