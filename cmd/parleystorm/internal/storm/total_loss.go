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
// any disaster, the team is cut off first, and only a correspondence loses writes.

const (
	totalLoss = "total-loss"

	oldHistoryStays = "the old history stays"
)

// abandonedBranch is the history that a rollback has discarded.
type abandonedBranch struct {
	fork    uint64 // none of the team's later commands is on the branch
	letters []letter
	ended   time.Time
}

// lostCluster is what the bucket had of the cluster when its servers were lost.
type lostCluster struct {
	id      string   // abbreviated, as in the names of objects
	objects []string // whose names contain id
	branch  string
	latest  *snapshot
}

// noteFork runs before the disk snapshots of a rollback, when the team is cut off.
func (d *disaster) noteFork() error {
	if !d.plan.isContinuous() {
		return nil
	}
	time.Sleep(time.Second) // the team's last commands are decided
	leader, err := d.machines.leader()
	if err != nil {
		return err
	}
	status, err := d.statusOf(leader)
	d.abandoned = &abandonedBranch{fork: status.GetCommit()}
	return err
}

// shipLostWrites gives the writes that a rollback is about to lose the time to reach the bucket.
func (d *disaster) shipLostWrites() error {
	if !d.plan.isContinuous() {
		return nil
	}
	d.abandoned.letters = d.x.lost
	d.abandoned.ended = time.Now().Add(shippedWithin)
	return errors.Join(d.pause(shippedWithin), d.bucket.noteRollback())
}

// loss is one round of totalLoss.
type loss struct {
	*disaster
	random *rand.Rand

	due          uint64    // the position that was acknowledged shippedWithin before the bucket or the servers failed
	midway       time.Time // a moment between two letters
	beforeMidway int       // how many letters precede it
}

func (c *machines) loseEverything(r *round) (func() error, error) {
	if err := c.prepareBackupsForLoss(); err != nil {
		return nil, err
	}
	d, err := c.prepareDisaster(r)
	if err != nil {
		return nil, err
	}
	l := &loss{disaster: d, random: r.random()}
	v := r.victim
	restore := func() error {
		d.old = nil // they never return
		point := []string{"--at", "latest"}
		if d.abandoned != nil {
			point = append(point, "--branch", d.lost.branch)
		}
		return inOrder(
			func() error { return os.RemoveAll(v.dir) },
			func() error { return c.installCredentials(v) },
			c.restoreBackup(v, bucketURL(backupsBucket), point...),
			d.resume,
			func() error { return d.x.rejoin(v) },
			d.finish)
	}
	return restore, inOrder(l.writeUntilLoss, l.inspectBucket, func() error { return d.loseAllBut(v) })
}

// prepareBackupsForLoss waits until the full backups from before a rollback have expired, because the abandoned branch
// must outlast them. After a wrong clock it waits for one backup, because a restore by time relies on the dates of the
// entries since then.
func (c *machines) prepareBackupsForLoss() error {
	var after time.Time
	switch {
	case c.abandoned != nil:
		after = c.abandoned.ended.Add((backupsKept - 1) * backupEvery)
	case c.plan.has("wrong-clock"):
		after = time.Now()
	default:
		return nil
	}
	c.team.setPace(resting)
	time.Sleep(time.Until(after))
	for _, v := range c.members() {
		if _, err := c.awaitBackup(v, after); err != nil {
			return err
		}
	}
	return nil
}

// writeUntilLoss sends a message every second, until all servers die. In a third of the rounds, the bucket fails first.
func (l *loss) writeUntilLoss() error {
	l.cutOffTeam()
	time.Sleep(time.Second) // the team's last commands are decided
	if err := l.x.write(1); err != nil {
		return err
	}
	time.Sleep(time.Second)
	l.midway = time.Now()
	l.beforeMidway = len(l.x.letters)
	anyPhase := time.Duration(l.random.Int64N(int64(10 * time.Second))) // of the segment that is being collected
	if err := l.writeFor(shippedWithin + 2*time.Second + anyPhase); err != nil {
		return err
	}
	healthyUntil := time.Now()
	if l.random.IntN(3) == 0 {
		l.bucket.beginTrouble(oneOf(l.random, bucketRejects, bucketHidesSuccess), l.random)
		if err := l.writeFor(between(l.random, time.Second, 30*time.Second)); err != nil {
			return err
		}
	}
	for _, sent := range l.x.letters {
		if healthyUntil.Sub(sent.acknowledged) >= shippedWithin {
			l.due = uint64(sent.at.Index)
		}
	}
	l.logStep("  all servers are lost with their disks")
	defer l.bucket.endTrouble()
	return l.end(syscall.SIGKILL, l.members()...)
}

func (l *loss) writeFor(d time.Duration) error {
	for end := time.Now().Add(d); time.Until(end) > time.Second; {
		time.Sleep(time.Second - l.poll)
		if err := l.x.writeTexts(1); err != nil {
			return err
		}
	}
	return nil
}

// inspectBucket checks every history in the bucket, and cuts the lost letters from the correspondence.
func (l *loss) inspectBucket() error {
	killed := time.Now()
	time.Sleep(time.Second) // requests that were on their way arrive
	remains, err := l.copyBucket()
	if err != nil {
		return err
	}
	defer remains.remove()
	if err := l.checkBranches(remains); err != nil {
		return checkError{restoresExactly, err}
	}
	isLost := func(sent letter) bool { return uint64(sent.at.Index) > l.lost.latest.position }
	if i := slices.IndexFunc(l.x.letters, isLost); i >= 0 {
		l.x.lost = slices.Clone(l.x.letters[i:])
		l.x.letters = l.x.letters[:i]
		l.printStat("lost", "%d messages, of which the first was acknowledged %v before the servers were lost",
			len(l.x.lost), killed.Sub(l.x.lost[0].acknowledged).Round(100*time.Millisecond))
	}
	return nil
}

// listedBranch is an entry of parleyd backup history.
type listedBranch struct {
	ID, Cluster string
	Abandoned   bool
}

// checkBranches requires one history, or after a rollback two and a choice between them.
func (l *loss) checkBranches(remains *bucketCopy) error {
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
	if err := l.checkLive(remains, live[0]); err != nil || l.abandoned == nil {
		return err
	}
	if _, err := remains.read("--at", "latest"); !strings.Contains(fmt.Sprint(err), "2 different histories") {
		return fmt.Errorf("after a rollback, a restore does not ask for a branch: %v", err)
	}
	return l.checkAbandoned(remains, abandoned[0])
}

func (l *loss) checkLive(remains *bucketCopy, b listedBranch) error {
	latest, err := remains.read("--at", "latest", "--branch", b.ID)
	if err != nil {
		return err
	}
	l.lost = &lostCluster{id: b.Cluster, objects: remains.namesWith(b.Cluster), branch: b.ID, latest: latest}
	kept := slices.DeleteFunc(slices.Clone(l.x.letters), func(sent letter) bool {
		return uint64(sent.at.Index) > latest.position
	})
	absent := l.x.letters[len(kept):]
	if l.abandoned != nil {
		absent = slices.Concat(absent, l.abandoned.letters)
	}
	if err := inOrder(func() error { return l.keepRestored(latest, l.due) },
		func() error { return latest.wantLetters(kept, absent) }); err != nil {
		return err
	}
	earlier, err := remains.read("--at", l.midway.UTC().Format(time.RFC3339Nano), "--branch", b.ID)
	if err != nil {
		return err
	}
	if err := earlier.wantLetters(l.x.letters[:l.beforeMidway], l.x.letters[l.beforeMidway:]); err != nil {
		return err
	}
	return l.keepRestored(earlier, earlier.position)
}

func (l *loss) checkAbandoned(remains *bucketCopy, b listedBranch) error {
	s, err := remains.read("--at", "latest", "--branch", b.ID)
	if err != nil {
		return err
	}
	if err := s.wantLetters(l.abandoned.letters, l.x.letters); err != nil {
		return err
	}
	s.position = l.abandoned.fork // the team's later positions refer to the other branch
	return l.keepRestored(s, s.position)
}

// wantLetters requires that a copy has some letters once, with their attachments, and lacks others.
func (s *snapshot) wantLetters(present, absent []letter) error {
	for _, l := range present {
		if s.texts[l.word] != 1 {
			return fmt.Errorf("%s has %q %d times, want 1", s.name, l.word, s.texts[l.word])
		} else if l.file != nil && s.files[l.file.Name] != l.file.Sum {
			return fmt.Errorf("%s lacks the attachment of %q", s.name, l.word)
		}
	}
	for _, l := range absent {
		if s.texts[l.word] != 0 {
			return fmt.Errorf("%s has %q, which is later or on another branch", s.name, l.word)
		}
	}
	return nil
}

func (l bucketListing) namesWith(cluster string) []string {
	return slices.DeleteFunc(slices.Clone(l.names), func(name string) bool { return !strings.Contains(name, cluster) })
}

// checkLastSegments runs when the restored cluster has taken and pruned its own backups.
func (c *machines) checkLastSegments() error {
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
func (c *machines) findExpiredSegment() error {
	l, err := c.bucket.list()
	for _, o := range l.objects {
		precedes := func(f fullBackup) bool { return f.owner == o.owner && f.index < o.last }
		if !slices.ContainsFunc(l.backups, precedes) && !strings.HasPrefix(o.owner, c.lost.id) {
			return fmt.Errorf("no backup precedes %s", o.name)
		}
	}
	return err
}

// checkUnchanged also restores the history again, because the full backups of both clusters share their attachments.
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
	if again.position != lost.latest.position || len(again.files) != len(lost.latest.files) {
		return fmt.Errorf("%s ends at position %d with %d attachments, but it had position %d and %d attachments",
			again.name, again.position, len(again.files), lost.latest.position, len(lost.latest.files))
	}
	return nil
}
