//go:build linux && (slow || nightly)

package storm

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"syscall"
	"time"
)

// The last round of a seed with continuous backup loses every server with its disk, and restores from the bucket. As in
// any disaster, the recorded users are cut off first, so only unrecorded messages are lost.

const (
	totalLoss = "total-loss"

	oldHistoryStays = "the old history stays"
)

// abandonedBranch is the history that a rollback has discarded.
type abandonedBranch struct {
	forkIndex uint64 // the log position at which the branch diverges
	messages  []trackedMessage
	ended     time.Time
}

// lostCluster is what the bucket had of the cluster when its servers were lost.
type lostCluster struct {
	id      string   // abbreviated, as in the names of objects
	objects []string // the objects whose names contain id
	branch  string
	latest  *backupContents
}

// recordFork records the log position at which a rollback will fork the history. Call it after cutting off the team and
// before taking the disk snapshots.
func (d *disaster) recordFork() error {
	if !d.plan.isContinuous() {
		return nil
	}
	time.Sleep(time.Second) // let the team's last commands complete
	leader, err := d.virtualCluster.leader()
	if err != nil {
		return err
	}
	status, err := d.statusOf(leader)
	d.abandoned = &abandonedBranch{forkIndex: status.GetCommit()}
	return err
}

// shipLostWrites waits until the writes that a rollback is about to discard have reached the bucket.
func (d *disaster) shipLostWrites() error {
	if !d.plan.isContinuous() {
		return nil
	}
	d.abandoned.messages = d.stream.lostMessages
	d.abandoned.ended = time.Now().Add(shippedWithin)
	return errors.Join(d.pause(shippedWithin), d.bucket.recordRollback())
}

// totalLossRound is the round in which all servers are lost.
type totalLossRound struct {
	*disaster
	random *rand.Rand

	restorablePosition   uint64    // the position that was acknowledged shippedWithin before the bucket or the servers failed
	midway               time.Time // a moment between two tracked messages
	messagesBeforeMidway int       // number of tracked messages before midway
}

func (c *virtualCluster) loseAllServers(r *round) (func() error, error) {
	if err := c.prepareBackupsForLoss(); err != nil {
		return nil, err
	}
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	l := &totalLossRound{disaster: d, random: r.random()}
	v := r.victim
	restore := func() error {
		d.oldServers = nil // they never return
		point := []string{"--at", "latest"}
		if d.abandoned != nil {
			point = append(point, "--branch", d.lost.branch)
		}
		return inOrder(
			func() error { return os.RemoveAll(v.dir) },
			func() error { return c.installCredentials(v) },
			c.restoreBackup(v, bucketURL(backupsBucket), point...),
			d.startRestoredServer,
			func() error { return d.stream.reconnectTo(v) },
			d.finish)
	}
	return restore, inOrder(l.writeUntilLoss, l.inspectBucket, func() error { return d.loseAllBut(v) })
}

// prepareBackupsForLoss waits until the full backups from before a rollback have expired, because the abandoned branch
// must outlast them. After a wrong clock it waits for one backup, because a restore by time relies on the dates of the
// entries since then.
func (c *virtualCluster) prepareBackupsForLoss() error {
	var after time.Time
	switch {
	case c.abandoned != nil:
		after = c.abandoned.ended.Add((backupsKept - 1) * backupEvery)
	case c.plan.hasKind("wrong-clock"):
		after = time.Now()
	default:
		return nil
	}
	c.team.setPace(idlePace)
	time.Sleep(time.Until(after))
	for _, v := range c.members() {
		if _, err := c.awaitBackup(v, after); err != nil {
			return err
		}
	}
	return nil
}

// writeUntilLoss sends a message every second, until all servers die. In a third of the rounds, the bucket fails first.
func (l *totalLossRound) writeUntilLoss() error {
	l.cutOffTeam()
	time.Sleep(time.Second) // let the team's last commands complete
	if err := l.stream.write(1); err != nil {
		return err
	}
	time.Sleep(time.Second)
	l.midway = time.Now()
	l.messagesBeforeMidway = len(l.stream.messages)
	anyPhase := time.Duration(l.random.Int64N(int64(10 * time.Second))) // a random moment within a segment's interval
	if err := l.writeFor(shippedWithin + 2*time.Second + anyPhase); err != nil {
		return err
	}
	healthyUntil := time.Now()
	if l.random.IntN(3) == 0 {
		l.bucket.beginFault(oneOf(l.random, bucketRejects, bucketHidesSuccess), l.random)
		if err := l.writeFor(between(l.random, time.Second, 30*time.Second)); err != nil {
			return err
		}
	}
	for _, sent := range l.stream.messages {
		if healthyUntil.Sub(sent.ackedAt) >= shippedWithin {
			l.restorablePosition = uint64(sent.position.Index)
		}
	}
	l.logStep("  all servers are lost with their disks")
	defer l.bucket.endFault()
	return l.signalAndWait(syscall.SIGKILL, l.members()...)
}

func (l *totalLossRound) writeFor(d time.Duration) error {
	for end := time.Now().Add(d); time.Until(end) > time.Second; {
		time.Sleep(time.Second - l.pollInterval)
		if err := l.stream.writeTexts(1); err != nil {
			return err
		}
	}
	return nil
}

// inspectBucket checks every history in the bucket, and records which tracked messages were lost.
func (l *totalLossRound) inspectBucket() error {
	killed := time.Now()
	time.Sleep(time.Second) // let the requests in flight arrive
	remains, err := l.copyBucket()
	if err != nil {
		return err
	}
	defer remains.remove()
	if err := l.checkBranches(remains); err != nil {
		return checkError{restoresExactly, err}
	}
	isLost := func(sent trackedMessage) bool { return uint64(sent.position.Index) > l.lost.latest.position }
	if i := slices.IndexFunc(l.stream.messages, isLost); i >= 0 {
		l.stream.lostMessages = slices.Clone(l.stream.messages[i:])
		l.stream.messages = l.stream.messages[:i]
		l.printStat("lost", "%d messages, of which the first was acknowledged %v before the servers were lost",
			len(l.stream.lostMessages), killed.Sub(l.stream.lostMessages[0].ackedAt).Round(100*time.Millisecond))
	}
	return nil
}

// listedBranch is an entry of parleyd backup history.
type listedBranch struct {
	ID, Cluster string
	Abandoned   bool
}

// checkBranches requires that the bucket has one history or, after a rollback, two that the operator must choose
// between.
func (l *totalLossRound) checkBranches(remains *bucketCopy) error {
	text, _, err := remains.run("history", "--json")
	var history struct{ Branches []listedBranch }
	if err == nil {
		err = json.Unmarshal(text, &history)
	}
	if err != nil {
		return err
	}
	byKind := map[bool][]listedBranch{}
	for _, b := range history.Branches {
		byKind[b.Abandoned] = append(byKind[b.Abandoned], b)
	}
	live := byKind[false]
	abandoned := byKind[true]
	if len(live) != 1 || len(abandoned) > 1 || (len(abandoned) == 1) != (l.abandoned != nil) {
		return fmt.Errorf("the bucket has the wrong branches (there was a rollback: %t): %s", l.abandoned != nil, text)
	}
	if err := l.checkLiveBranch(remains, live[0]); err != nil || l.abandoned == nil {
		return err
	}
	if _, err := remains.read("--at", "latest"); !strings.Contains(fmt.Sprint(err), "2 different histories") {
		return fmt.Errorf("after a rollback, a restore does not ask for a branch: %v", err)
	}
	return l.checkAbandonedBranch(remains, abandoned[0])
}

func (l *totalLossRound) checkLiveBranch(remains *bucketCopy, b listedBranch) error {
	latest, err := remains.read("--at", "latest", "--branch", b.ID)
	if err != nil {
		return err
	}
	l.lost = &lostCluster{id: b.Cluster, objects: remains.namesWith(b.Cluster), branch: b.ID, latest: latest}
	kept := slices.DeleteFunc(slices.Clone(l.stream.messages), func(sent trackedMessage) bool {
		return uint64(sent.position.Index) > latest.position
	})
	absent := l.stream.messages[len(kept):]
	if l.abandoned != nil {
		absent = slices.Concat(absent, l.abandoned.messages)
	}
	if err := inOrder(func() error { return l.checkAndKeepRestore(latest, l.restorablePosition) },
		func() error { return latest.wantMessages(kept, absent) }); err != nil {
		return err
	}
	earlier, err := remains.read("--at", l.midway.UTC().Format(time.RFC3339Nano), "--branch", b.ID)
	if err != nil {
		return err
	}
	if err := earlier.wantMessages(l.stream.messages[:l.messagesBeforeMidway],
		l.stream.messages[l.messagesBeforeMidway:]); err != nil {
		return err
	}
	return l.checkAndKeepRestore(earlier, earlier.position)
}

func (l *totalLossRound) checkAbandonedBranch(remains *bucketCopy, b listedBranch) error {
	s, err := remains.read("--at", "latest", "--branch", b.ID)
	if err != nil {
		return err
	}
	if err := s.wantMessages(l.abandoned.messages, l.stream.messages); err != nil {
		return err
	}
	s.position = l.abandoned.forkIndex // the team's later positions refer to the other branch
	return l.checkAndKeepRestore(s, s.position)
}

// wantMessages requires that a restore contains certain messages exactly once, with their attachments, and none of
// certain others.
func (s *backupContents) wantMessages(present, absent []trackedMessage) error {
	for _, l := range present {
		if s.countByText[l.uniqueWord] != 1 {
			return fmt.Errorf("%s has %q %d times, want 1", s.name, l.uniqueWord, s.countByText[l.uniqueWord])
		} else if l.file != nil && s.sumByFileName[l.file.Name] != l.file.Sum {
			return fmt.Errorf("%s lacks the attachment of %q", s.name, l.uniqueWord)
		}
	}
	for _, l := range absent {
		if s.countByText[l.uniqueWord] != 0 {
			return fmt.Errorf("%s has %q, which is later or on another branch", s.name, l.uniqueWord)
		}
	}
	return nil
}

func (l bucketListing) namesWith(cluster string) []string {
	return slices.DeleteFunc(slices.Clone(l.names), func(name string) bool { return !strings.Contains(name, cluster) })
}

// checkLastSegments checks the bucket's segments after the restored cluster has taken and pruned its own backups.
func (c *virtualCluster) checkLastSegments() error {
	if !c.plan.isContinuous() {
		return nil
	}
	if err := c.await("the expired segments to be pruned", c.findExpiredSegment); err != nil {
		return err
	}
	remains, err := c.copyBucket()
	if err != nil {
		return err
	}
	defer remains.remove()
	if err := c.lost.checkUnchanged(remains); err != nil {
		return checkError{oldHistoryStays, err}
	}
	c.bucket.mu.Lock()
	defer c.bucket.mu.Unlock()
	c.printStat("pruning", "%d segments and attachments were deleted, and no retained backup needed them",
		c.bucket.deletions)
	return nil
}

// findExpiredSegment returns an error for an object of the restored cluster that precedes all backups of its server.
func (c *virtualCluster) findExpiredSegment() error {
	l, err := c.bucket.list()
	for _, o := range l.objects {
		precedes := func(f fullBackup) bool { return f.owner == o.owner && f.index < o.last }
		if !slices.ContainsFunc(l.backups, precedes) && !strings.HasPrefix(o.owner, c.lost.id) {
			return fmt.Errorf("no backup precedes %s", o.name)
		}
	}
	return err
}

// checkUnchanged requires that the lost cluster's objects are still in the bucket. It also restores that cluster again,
// because the full backups of both clusters share their attachments.
func (lost *lostCluster) checkUnchanged(remains *bucketCopy) error {
	now := remains.namesWith(lost.id)
	for _, name := range slices.Concat(lost.objects, now) {
		if !slices.Contains(now, name) {
			return fmt.Errorf("the restored cluster has deleted %s", name)
		} else if !slices.Contains(lost.objects, name) {
			return fmt.Errorf("the restored cluster has added %s", name)
		}
	}
	again, err := remains.read("--at", "latest", "--branch", lost.branch)
	if err != nil {
		return err
	}
	if again.position != lost.latest.position || len(again.sumByFileName) != len(lost.latest.sumByFileName) {
		return fmt.Errorf("%s ends at position %d with %d attachments, but it had position %d and %d attachments",
			again.name, again.position, len(again.sumByFileName), lost.latest.position, len(lost.latest.sumByFileName))
	}
	return nil
}
