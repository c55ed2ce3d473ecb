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

// This file runs the procedures in docs/operating/recovery.md that take the whole cluster back to an earlier state.
//
// The linearizability checker can't explain a history that loses acknowledged writes. The recorded users (the team) are
// therefore cut off just before the state is saved, with their commands in flight. They must find all their data
// afterwards, so their history and ledgers continue across the disaster. Only an unrecorded directMessageStream sends
// the messages that the disaster loses.

// disaster is one round that takes the cluster back to an earlier state.
type disaster struct {
	*virtualCluster
	*round
	stream          *directMessageStream
	pendingMessages []trackedMessage // messages left in the writer's outbox while no server runs
	clusterSize     int              // number of members before the disaster
	oldServers      []*server        // the servers of the former cluster
}

func (c *virtualCluster) prepareDisaster(r *round) (d *disaster, err error) {
	d = &disaster{virtualCluster: c, round: r, clusterSize: len(c.members())}
	if d.stream, err = c.startDirectMessageStream(r.victim); err != nil {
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
		p := d.endpointOf(m)
		isIsolated := slices.ContainsFunc(isolated, func(v *server) bool { return v.endpointID() == p })
		return isIsolated || (p == clients && !slices.Contains(spared, m))
	}
	d.shapeLinks(virtual.Link{State: virtual.Dropping}, func(from, to *virtual.Machine) bool {
		return isCut(from) || isCut(to)
	})
	d.net.BreakHindered()
}

// loseAllBut kills all servers except survivor, and then stops survivor gracefully, as an operator would.
func (d *disaster) loseAllBut(survivor *server) error {
	d.victim = survivor
	d.oldServers = slices.DeleteFunc(d.members(), func(v *server) bool { return v == survivor })
	for _, v := range d.oldServers {
		v.isRemoved = true
	}
	for _, v := range d.servers {
		if v.isRemoved {
			d.net.Unalias(domain, d.machineByServer[v].Machine)
		}
	}
	return inOrder(
		func() error { return d.signalAndWait(syscall.SIGKILL, d.oldServers...) },
		func() error { return d.pause(time.Second) }, // a leader appends entries that it cannot commit
		func() error { return d.signalAndWait(syscall.SIGTERM, survivor) },
		d.beginOutage)
}

// beginOutage heals the network and queues messages in a client's outbox. Call it once all servers are down.
func (d *disaster) beginOutage() error {
	d.net.Shape(nil)
	d.pendingMessages = d.stream.writeWhileDown()
	return d.pause(time.Second)
}

// recoverFromSurvivor loses all servers but one. That is either the leader, which has every acknowledged write, or a
// follower that has missed the latest writes.
func (c *virtualCluster) recoverFromSurvivor(r *round) (func() error, error) {
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	survivor, err := c.leader()
	switch choice := r.random().IntN(3); {
	case err != nil:
	case choice == 1:
		err = d.crashAfterWrite()
	case choice == 2 && d.clusterSize > 1:
		survivor, err = d.leaveFollowerBehind(survivor)
	}
	if err != nil {
		return nil, err
	}
	return func() error {
		args := append([]string{"recover"}, exactRestoreFlags...)
		for _, v := range d.oldServers { // a new file may be on only a majority
			args = append(args, "--files", v.dir)
		}
		return inOrder(c.commandStep(survivor, "log", "inspect"), c.commandStep(survivor, args...),
			d.startRestoredServer, d.finish)
	}, d.loseAllBut(survivor)
}

// exactRestoreFlags are the flags that make a restore ignore any later data, so that the checks know exactly what it
// contains.
var exactRestoreFlags = []string{"--accept-loss", "--erasures", "undo"}

// crashAfterWrite kills all servers when the leader has saved an acknowledged message, but not yet the fact that it
// is committed.
func (d *disaster) crashAfterWrite() error {
	d.cutOffTeam()
	if err := d.stream.write(1); err != nil { // the team's last commands are decided meanwhile
		return err
	}
	send := d.stream.nextMessage()
	reply := d.stream.writer.mustRequest(client.Request{Command: send})
	d.stream.messages = append(d.stream.messages,
		trackedMessage{uniqueWord: send.Body, text: send.Body, position: reply.Pos, seq: reply.Result.Seq})
	time.Sleep(2 * d.plan.syncTime) // a leader can commit before its own disk has the entry
	d.logStep("  all servers crash after entry %d", reply.Pos.Index)
	return d.signalAndWait(syscall.SIGKILL, d.members()...)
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
	return follower, d.stream.writeMessagesToLose()
}

func (c *virtualCluster) awaitCommitted(v *server, index uint64) error {
	return c.await(fmt.Sprintf("%v to commit entry %d", v, index), func() error {
		status, err := c.statusOf(v)
		if err == nil && status.GetCommit() < index {
			err = fmt.Errorf("it has committed %d", status.GetCommit())
		}
		return err
	})
}

// backUpAndLoseLaterWrites takes the victim's next scheduled backup or a one-off backup, and then loses all later
// writes.
func (d *disaster) backUpAndLoseLaterWrites() (b listedBackup, err error) {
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
	return b, inOrder(d.stream.writeMessagesToLose, func() error { return d.loseAllBut(d.victim) })
}

// restoreInPlace restores a backup into the victim's data directory, keeping the server's name and key.
func (c *virtualCluster) restoreInPlace(r *round) (func() error, error) {
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	b, err := d.backUpAndLoseLaterWrites()
	return func() error {
		return inOrder(c.commandStep(r.victim, append(c.withIdentityFlags("recover", "--from", b.Name),
			exactRestoreFlags...)...), d.startRestoredServer, d.finish)
	}, err
}

// restoreAsNewCluster reuses the victim's machine for a new cluster, which has nothing but the backup.
func (c *virtualCluster) restoreAsNewCluster(r *round) (func() error, error) {
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	b, err := d.backUpAndLoseLaterWrites()
	return func() error {
		v := r.victim
		return inOrder(
			func() error { return os.Rename(v.dir, fmt.Sprint(v.dir, ".before-restore-", v.startCount.Load())) },
			func() error { return c.installCredentials(v) },
			c.restoreBackup(v, b.Path),
			d.startRestoredServer,
			func() error { return d.stream.reconnectTo(v) },
			d.finish)
	}, err
}

func (c *virtualCluster) restoreBackup(v *server, path string, flags ...string) func() error {
	args := c.withIdentityFlags("backup", "restore", path, "--name", "n1", "--peers", "n1="+v.advertised)
	return c.commandStep(v, slices.Concat(args, exactRestoreFlags, flags)...)
}

// startRestoredServer starts the only server of the new cluster.
func (d *disaster) startRestoredServer() error {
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
	d.machineByServer[v].reloadDiskAtNextStart()
	if err := d.start(v); err != nil {
		return err
	}
	if _, err := d.virtualCluster.leader(); err != nil {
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
	rest := []func() error{d.restartOldServers, d.addServers}
	if d.resetsConnections {
		slices.Reverse(rest)
	}
	d.formerMembers += d.clusterSize
	return inOrder(d.checkMessageStream,
		func() error { return d.stream.checkEpoch(home) },
		func() error { return d.awaitProgress("after the restore") },
		func() error { return d.confirmRestore(home.Ancestors[len(home.Ancestors)-1].Index) },
		rest[0], rest[1],
		d.commandStep(v, "recover", "clean", "--yes"),
		d.awaitSettled)
}

func (d *disaster) checkMessageStream() error {
	return inOrder(
		func() error { return d.stream.write(6) }, // reuses the positions and numbers of all lost messages
		func() error { return d.stream.awaitDelivery(d.pendingMessages) },
		d.stream.compare)
}

// confirmRestore runs parleyd confirm-restore, after which the cluster stops holding back the scheduled items that it
// has inherited.
func (d *disaster) confirmRestore(fork uint64) error {
	began := time.Now()
	err := d.commandStep(d.victim, "confirm-restore", "--yes")()
	d.team.scheduled.recordRestore(restoreRecord{fork, began.UnixMilli(), time.Now().UnixMilli()})
	return err
}

func (d *disaster) addServers() error {
	for len(d.members()) < d.clusterSize {
		if err := d.join(d.victim, nil); err != nil {
			return err
		}
	}
	return d.awaitMembers()
}

// restartOldServers starts all servers of the former cluster at once. They must shut down, even if they form a majority
// of that cluster.
func (d *disaster) restartOldServers() error {
	for _, v := range d.oldServers {
		d.logStep("  the old %v returns from %s", v, filepath.Base(v.dir))
		d.machineByServer[v].superseded = true
		if err := d.start(v); err != nil {
			return err
		}
	}
	return d.await("the old servers to shut down", func() error {
		if i := slices.IndexFunc(d.oldServers, d.isRunning); i >= 0 {
			return fmt.Errorf("the old %v still runs", d.oldServers[i])
		}
		return nil
	})
}

// wasSuperseded reports whether an old server exited because it found the cluster that replaced its own.
func (m *machine) wasSuperseded(e processExit) bool {
	return m.superseded && e.code == exitcode.Config && strings.Contains(e.logTail, "stopped permanently")
}

// awaitSettled checks the tracked messages once more, and waits until the status stops warning about the old servers.
func (d *disaster) awaitSettled() error {
	defer d.stream.close()
	return inOrder(func() error { return d.stream.write(1) }, d.stream.compare, func() error {
		return d.awaitAtIdlePace("a clean status", func() error { return d.checkStatusOn(d.members()[0]) })
	})
}

// rollBack reverts all servers to disk snapshots.
func (c *virtualCluster) rollBack(r *round) (func() error, error) {
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	d.cutOffTeam()
	if err := d.recordFork(); err != nil {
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
			c.machineByServer[v].reloadDiskAtNextStart()
		}
		c.term = 0
		c.team.gate.open(0)
		d.stream.mu.Lock()
		defer d.stream.mu.Unlock()
		d.stream.mayRollBack = true
		return err
	}
	return func() error { return inOrder(revert, restart, d.checkMessageStream, d.awaitSettled) },
		inOrder(restart, d.stream.writeMessagesToLose, d.shipLostWrites,
			func() error { return c.signalAndWait(syscall.SIGKILL, members...) },
			d.beginOutage)
}

// emptyDirectory deletes a directory's contents. It keeps the directory itself, whose inode tells a server that it is
// not a copy.
func emptyDirectory(dir string) error {
	entries, err := os.ReadDir(dir)
	for _, entry := range entries {
		err = errors.Join(err, os.RemoveAll(filepath.Join(dir, entry.Name())))
	}
	return err
}

// replaceContents replaces the contents of one directory with a copy of another's.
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

// raiseBaselineForRestores raises the baseline of the leak check: a restored server calls each old server for as long
// as it runs, with one goroutine each.
func (c *virtualCluster) raiseBaselineForRestores(before resourceCounts) {
	before["goroutines in parley/realnet.(*lineage).run.func1"] += int64(c.formerMembers)
}
