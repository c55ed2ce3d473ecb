//go:build linux && (slow || nightly)

package storm

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"parley/cmd/internal/exitcode"
	"parley/cmd/parleystorm/internal/virtual"
	"parley/internal/sys/bounded"
	"parley/realnet/client"
	"parley/realnet/serverdir"
)

// The procedures of docs/operating/recovery.md that take the whole cluster back to an earlier state.
//
// The linearizability checker cannot explain a history that loses acknowledged writes. The team is therefore cut off
// just before the state is saved, with its commands in flight. It must find everything again afterwards, so its history
// and all its ledgers continue across the disaster. Only a correspondence writes what the disaster loses.

// disaster is one round of that kind.
type disaster struct {
	*machines
	*round
	x       *correspondence
	pending []letter  // in the writer's outbox while no server runs
	size    int       // members before the disaster
	old     []*server // that belong to the former cluster
}

func (c *machines) prepareDisaster(r *round) (d *disaster, err error) {
	d = &disaster{machines: c, round: r, size: len(c.members())}
	if d.x, err = c.startCorrespondence(r.victim); err != nil {
		return nil, err
	}
	c.team.gate.close()
	return d, c.await("the team's commands to be decided", c.team.gate.drained)
}

// cutOffTeam breaks all links between the team and the servers, and all links of the isolated servers.
func (d *disaster) cutOffTeam(isolated ...*server) {
	spared := []*virtual.Machine{d.device(outsidersDevice).Machine}
	if d.s3 != nil {
		spared = append(spared, d.device(s3Name).Machine)
	}
	isCut := func(m *virtual.Machine) bool {
		p := d.partyOf(m)
		isIsolated := slices.ContainsFunc(isolated, func(v *server) bool { return v.endpointID() == p })
		return isIsolated || (p == clients && !slices.Contains(spared, m))
	}
	d.shapeLinks(virtual.Link{State: virtual.Dropping}, func(from, to *virtual.Machine) bool {
		return isCut(from) || isCut(to)
	})
	d.net.BreakHindered()
}

// loseAllBut kills the other servers, and lets the operator stop the one that is left.
func (d *disaster) loseAllBut(survivor *server) error {
	d.victim = survivor
	d.old = slices.DeleteFunc(d.members(), func(v *server) bool { return v == survivor })
	for _, v := range d.old {
		v.leaving = true
	}
	for _, v := range d.servers {
		if v.leaving {
			d.net.Unalias(domain, d.byServer[v].Machine)
		}
	}
	return inOrder(
		func() error { return d.end(syscall.SIGKILL, d.old...) },
		func() error { return d.pause(time.Second) }, // a leader appends entries that it cannot commit
		func() error { return d.end(syscall.SIGTERM, survivor) },
		d.beginOutage)
}

// beginOutage is for the moment at which no server runs.
func (d *disaster) beginOutage() error {
	d.net.Shape(nil)
	d.pending = d.x.writeWhileDown()
	return d.pause(time.Second)
}

// recoverFromSurvivor loses all servers but one. That is either the leader, which has every acknowledged write, or a
// follower that has missed the latest writes.
func (c *machines) recoverFromSurvivor(r *round) (func() error, error) {
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	survivor, err := c.leader()
	switch choice := r.random().IntN(3); {
	case err != nil:
	case choice == 1:
		err = d.crashAfterWrite()
	case choice == 2 && d.size > 1:
		survivor, err = d.leaveFollowerBehind(survivor)
	}
	if err != nil {
		return nil, err
	}
	return func() error {
		args := append([]string{"recover"}, exactlyThisData...)
		for _, v := range d.old { // only a majority has a new file
			args = append(args, "--files", v.dir)
		}
		return inOrder(c.command(survivor, "log", "inspect"), c.command(survivor, args...), d.resume, d.finish)
	}, d.loseAllBut(survivor)
}

// exactlyThisData makes a restore use the data that a procedure has chosen, because the checks know what that contains.
var exactlyThisData = []string{"--accept-loss", "--erasures", "undo"}

// crashAfterWrite kills all servers when the leader has saved an acknowledged message, but not yet the fact that it
// is committed.
func (d *disaster) crashAfterWrite() error {
	d.cutOffTeam()
	if err := d.x.write(1); err != nil { // the team's last commands are decided meanwhile
		return err
	}
	send := d.x.nextMessage()
	reply := d.x.writer.must(client.Request{Command: send})
	d.x.letters = append(d.x.letters, letter{word: send.Body, text: send.Body, at: reply.Pos, seq: reply.Result.Seq})
	time.Sleep(2 * d.plan.syncTime) // a leader can commit before its own disk has the entry
	d.logStep("  all servers crash after entry %d", reply.Pos.Index)
	return d.end(syscall.SIGKILL, d.members()...)
}

func (d *disaster) leaveFollowerBehind(leader *server) (*server, error) {
	follower := d.victim
	if follower == leader {
		follower = d.partner
	}
	d.cutOffTeam()
	seen, err := d.statusOf(leader)
	if err != nil {
		return nil, err
	}
	if err := d.awaitCommitted(follower, seen.GetCommit()); err != nil {
		return nil, err
	}
	d.logStep("  %v misses the last writes, and survives", follower)
	d.cutOffTeam(follower)
	return follower, d.x.writeToLose()
}

func (c *machines) awaitCommitted(v *server, index uint64) error {
	return c.await(fmt.Sprintf("%v to commit entry %d", v, index), func() error {
		status, err := c.statusOf(v)
		if err == nil && status.GetCommit() < index {
			err = fmt.Errorf("it has committed %d", status.GetCommit())
		}
		return err
	})
}

// backUpAndLose takes the victim's next scheduled backup or a one-off backup, and then loses all later writes.
func (d *disaster) backUpAndLose() (b listedBackup, err error) {
	d.cutOffTeam()
	if d.plan.backups == nil {
		b.Path, err = d.createBackup(d.victim, d.round)
		b.Name = b.Path
	} else {
		var own []listedBackup
		if own, err = d.awaitBackup(d.victim, time.Now()); err == nil {
			b = own[0]
		}
	}
	if err != nil {
		return b, err
	}
	d.logStep("  the last backup is %s", b.Path)
	return b, inOrder(d.x.writeToLose, func() error { return d.loseAllBut(d.victim) })
}

// restoreInPlace has the victim go back to a backup, under its own name and key.
func (c *machines) restoreInPlace(r *round) (func() error, error) {
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	b, err := d.backUpAndLose()
	return func() error {
		return inOrder(c.command(r.victim, append(c.withKeys("recover", "--from", b.Name), exactlyThisData...)...), d.resume, d.finish)
	}, err
}

// restoreAsNewCluster reuses the victim's machine for a new cluster, which has nothing but the backup.
func (c *machines) restoreAsNewCluster(r *round) (func() error, error) {
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	b, err := d.backUpAndLose()
	return func() error {
		v := r.victim
		return inOrder(
			func() error { return os.Rename(v.dir, fmt.Sprint(v.dir, ".before-restore-", v.starts.Load())) },
			func() error { return c.installCredentials(v) },
			c.restoreBackup(v, b.Path),
			d.resume,
			func() error { return d.x.rejoin(v) },
			d.finish)
	}, err
}

func (c *machines) restoreBackup(v *server, path string, flags ...string) func() error {
	args := c.withKeys("backup", "restore", path, "--name", "n1", "--peers", "n1="+v.advertised)
	return c.command(v, slices.Concat(args, exactlyThisData, flags)...)
}

// resume starts the only server of the new cluster.
func (d *disaster) resume() error {
	v := d.victim
	home, err := serverdir.LoadHome(v.dir)
	if err != nil {
		return err
	}
	v.id = home.ID
	d.term = 0
	d.logStep("  %v starts the cluster of epoch %d in %s", v, home.Epoch, filepath.Base(v.dir))
	for _, p := range d.team.pageUsers {
		p.browser().ReloadAfterRestore(home.Epoch)
	}
	d.team.gate.open(home.Epoch)
	d.byServer[v].forgetDisk()
	if err := d.start(v); err != nil {
		return err
	}
	if _, err := d.machines.leader(); err != nil {
		return err
	}
	d.updateClients()
	return nil
}

// finish checks the new cluster, confirms it and brings it back to its former size. The old servers return either
// before new ones take their names, or afterwards.
func (d *disaster) finish() error {
	v := d.victim
	home, err := serverdir.LoadHome(v.dir)
	if err != nil {
		return err
	}
	rest := []func() error{d.returnOldServers, d.addServers}
	if d.reset {
		slices.Reverse(rest)
	}
	d.formerMembers += d.size
	return inOrder(d.checkCorrespondence,
		func() error { return d.x.checkEpoch(home) },
		func() error { return d.awaitProgress("after the restore") },
		func() error { return d.confirm(home.Ancestors[len(home.Ancestors)-1].Index) },
		rest[0], rest[1],
		d.command(v, "recover", "clean", "--yes"),
		d.settle)
}

func (d *disaster) checkCorrespondence() error {
	return inOrder(
		func() error { return d.x.write(6) }, // reuses the positions and numbers of all lost messages
		func() error { return d.x.awaitDelivery(d.pending) },
		d.x.compare)
}

// confirm ends the time in which the cluster holds back the scheduled items that it has inherited.
func (d *disaster) confirm(fork uint64) error {
	began := time.Now()
	err := d.command(d.victim, "confirm-restore", "--yes")()
	d.team.scheduled.noteRestore(restoreRecord{fork, began.UnixMilli(), time.Now().UnixMilli()})
	return err
}

func (d *disaster) addServers() error {
	for len(d.members()) < d.size {
		if err := d.join(d.victim, nil); err != nil {
			return err
		}
	}
	return d.awaitMembers()
}

// returnOldServers starts all of them at once. They may be a majority of the old cluster, and must still shut down.
func (d *disaster) returnOldServers() error {
	for _, v := range d.old {
		d.logStep("  the old %v returns from %s", v, filepath.Base(v.dir))
		d.byServer[v].superseded = true
		if err := d.start(v); err != nil {
			return err
		}
	}
	return d.await("the old servers to shut down", func() error {
		if i := slices.IndexFunc(d.old, d.runs); i >= 0 {
			return fmt.Errorf("the old %v still runs", d.old[i])
		}
		return nil
	})
}

// wasSuperseded is true of an old server that has found the new cluster.
func (m *machine) wasSuperseded(e exit) bool {
	return m.superseded && e.code == exitcode.Config && strings.Contains(e.lastWords, "stopped permanently")
}

// settle compares the correspondence once more, and waits until the status stops warning about the old servers.
func (d *disaster) settle() error {
	defer d.x.close()
	return inOrder(func() error { return d.x.write(1) }, d.x.compare, func() error {
		return d.awaitResting("a clean status", func() error { return d.statusOn(d.members()[0]) })
	})
}

// rollBack reverts all servers to disk snapshots.
func (c *machines) rollBack(r *round) (func() error, error) {
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	d.cutOffTeam()
	if err := d.noteFork(); err != nil {
		return nil, err
	}
	members := c.members()
	snapshotOf := func(v *server) string { return v.dir + ".snapshot" }
	restart, err := c.stopServers(syscall.SIGTERM, members...)
	for _, v := range members {
		err = errors.Join(err, replaceContents(snapshotOf(v), v.dir))
	}
	if err != nil {
		return nil, err
	}
	revert := func() (err error) {
		for _, v := range members {
			err = errors.Join(err, replaceContents(v.dir, snapshotOf(v)))
			c.byServer[v].forgetDisk()
		}
		c.term = 0
		c.team.gate.open(0)
		d.x.mu.Lock()
		defer d.x.mu.Unlock()
		d.x.mayRollBack = true
		return err
	}
	return func() error { return inOrder(revert, restart, d.checkCorrespondence, d.settle) },
		inOrder(restart, d.x.writeToLose, d.shipLostWrites, func() error { return c.end(syscall.SIGKILL, members...) },
			d.beginOutage)
}

// emptyDirectory keeps the directory itself, whose inode tells a server that it is not a copy.
func emptyDirectory(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}
	return err
}

// replaceContents makes the directory to a copy of the directory from.
func replaceContents(to, from string) error {
	if err := errors.Join(os.MkdirAll(to, 0o700), emptyDirectory(to)); err != nil {
		return notRunError{err}
	}
	err := fs.WalkDir(os.DirFS(from), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if entry.IsDir() {
			return os.MkdirAll(filepath.Join(to, name), 0o700)
		}
		content, err := bounded.ReadFile(filepath.Join(from, name), bounded.Journal)
		return errors.Join(err, os.WriteFile(filepath.Join(to, name), content, 0o600))
	})
	if err != nil {
		return notRunError{err}
	}
	return nil
}

// allowForRestores raises the baseline of the leak check: a restored server calls each old server for as long as it
// runs, with one goroutine each.
func (c *machines) allowForRestores(before holdings) {
	before["goroutines in parley/realnet.(*lineage).run.func1"] += int64(c.formerMembers)
}
