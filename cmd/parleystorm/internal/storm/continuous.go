//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"

	"parley/cmd/internal/exitcode"
	"parley/cmd/parleyd/parleydtest"
	"parley/internal/sys/bounded"
	"parley/internal/sys/host"
)

// Some seeds run continuous backup throughout their faults. A run can lose its servers only once, so each round also
// has a test restore from a copy of the bucket. total_loss.go has the real loss.

const (
	// continuousBackup is the name that selects runs with continuous backup in -faults.
	continuousBackup = "continuous"
	bucketFault      = "bucket"

	shipsInTime     = "shipped in time"
	restoresExactly = "restores exactly"

	// shippedWithin is how long an acknowledged command may take to reach a healthy bucket.
	shippedWithin = 15 * time.Second
	// lagReportedAfter is how long status may take to report an upload lag: a minute of lag, plus a minute until an
	// idle user sends a command.
	lagReportedAfter = 2*time.Minute + 5*time.Second
)

// isContinuous reports whether a seed runs continuous backup. One in five does, among the seeds without a Go bot or
// another disaster. Every seed does if -faults names continuousBackup.
func isContinuous(seed uint64, kinds []faultKind) bool {
	k, selected := findKind(kinds, continuousBackup)
	return selected && (k.isNamedInFlag || (seed%3 == 2 && seed%5 < 3))
}

// addContinuousBackup adds a round with a failing bucket, and ends the plan with the loss of all servers. In half of the
// plans, a rollback precedes that. It has its own random stream, so the other rounds stay the same.
func (p *Plan) addContinuousBackup(seed uint64) {
	random := rand.New(rand.NewPCG(seed, 'c'))
	p.backups = &backupPlan{inBucket: true, encrypted: true, continuous: true}
	p.rounds = slices.DeleteFunc(p.rounds, func(r plannedRound) bool { return r.kind.isDisaster() })
	add := func(at int, k faultKind, lasts time.Duration) {
		r := round{minDuration: lasts, endsOnTime: true, targetsLeader: random.IntN(2) == 0, pickSeed: random.Uint64()}
		p.rounds = slices.Insert(p.rounds, at, plannedRound{round: r, kind: k})
	}
	add(random.IntN(len(p.rounds)+1), faultKind{fault: fault{name: bucketFault, victimStaysUp: true},
		beginVirtual: (*virtualCluster).failBucket,
		target:       theCluster}, between(random, 5*time.Second, 5*time.Minute))
	if seed%2 == 0 {
		rollback, _ := findKind(disasters, rollbackProcedure)
		add(len(p.rounds), rollback, time.Second)
	}
	add(len(p.rounds), disasterKind(totalLoss, (*virtualCluster).loseAllServers), time.Second)
}

func (p Plan) isContinuous() bool { return p.backups != nil && p.backups.continuous }

// failBucket is a fault that users must not notice, and that status must report if it stops all uploads.
func (c *virtualCluster) failBucket(r *round) (func() error, error) {
	random := r.random()
	mode := drawBucketMode(random)
	c.bucket.beginFault(mode, random)
	return func() error {
		defer c.bucket.endFault()
		if mode == bucketIsSlow || r.minDuration < lagReportedAfter {
			return nil
		}
		if err := c.checkStatusOn(r.victim); !strings.Contains(fmt.Sprint(err), "continuous backup is") {
			return verdictError("the bucket has failed for %v, but status reports no lag: %v", r.minDuration, err)
		}
		return nil
	}, nil
}

// backupAuditor checks continuous backup until the first disaster, and makes the bucket fail during other faults.
type backupAuditor struct {
	c               *virtualCluster
	ctx             context.Context
	stop            context.CancelFunc
	working         sync.WaitGroup
	runningRestores atomic.Int64 // number of test restores in progress

	restorablePosition atomic.Uint64 // the highest position that must be restorable by now
	restoreCount       atomic.Int64
	worstLag           time.Duration // used only by watchLag
}

func (a *backupAuditor) join(c *virtualCluster) error {
	a.c = c
	a.ctx, a.stop = context.WithCancel(c.ctx)
	c.effectiveFaults[continuousBackup]++
	a.working.Go(a.watchLag)
	return nil
}

// watchLag requires that each acknowledged log position is uploaded within shippedWithin. It counts only the time
// during which the bucket is healthy and responses are guaranteed, because otherwise no server may be able to upload.
func (a *backupAuditor) watchLag() {
	type sample struct {
		after    time.Time // the position was acknowledged after this time, or during a fault
		position uint64
	}
	var waiting []sample
	for before := time.Now(); sleepUnlessDone(a.ctx, a.c.pollInterval); before = time.Now() {
		if bound := a.c.team.availability.currentBound(); a.c.bucket.activeFault.Load() != nil || bound == 0 ||
			bound > answerWithin {
			waiting = nil
			continue
		}
		waiting = append(waiting, sample{before, a.c.ledger.lastAcknowledgedPosition()})
		shipped := a.c.bucket.lastShippedIndex.Load()
		if i := slices.IndexFunc(waiting, func(s sample) bool { return s.position > shipped }); i >= 0 {
			a.worstLag = max(a.worstLag, time.Since(waiting[i].after))
		}
		if oldest := waiting[0]; time.Since(oldest.after) >= shippedWithin {
			if oldest.position > shipped {
				a.c.fail(checkError{shipsInTime, fmt.Errorf("position %d was acknowledged %v ago, but the segments in "+
					"the healthy bucket end at %d", oldest.position, shippedWithin, shipped)})
			}
			a.restorablePosition.Store(oldest.position)
			waiting = waiting[1:]
		}
	}
}

func (a *backupAuditor) beginRound(r *round, k faultKind) {
	if k.isDisaster() {
		a.close()
		return
	}
	random := rand.New(rand.NewPCG(r.pickSeed, 'b'))
	if k.allowsGlitches() && !isProcedure(k) && random.IntN(3) == 0 {
		a.c.bucket.beginFault(drawBucketMode(random), random)
	}
	after := time.Duration(random.Int64N(int64(r.minDuration + time.Second)))
	a.runningRestores.Add(1)
	a.working.Go(func() {
		defer a.runningRestores.Add(-1)
		if !sleepUnlessDone(a.ctx, after) {
			return
		}
		if err := a.testRestore(random); err != nil && a.ctx.Err() == nil {
			a.c.fail(checkError{restoresExactly, err})
		}
	})
}

// testRestore restores the latest point, and in half of the cases any other point that follows a retained backup.
func (a *backupAuditor) testRestore(random *rand.Rand) error {
	due := a.restorablePosition.Load()
	remains, err := a.c.copyBucket()
	if err != nil {
		return err
	}
	defer remains.remove()
	latest, err := remains.read("--at", "latest")
	if before := beforeGap.FindStringSubmatch(fmt.Sprint(err)); before != nil {
		latest, err = remains.read("--at", before[1])
	}
	if err != nil {
		return err
	}
	a.restoreCount.Add(1)
	if err := a.c.checkAndKeepRestore(latest, due); err != nil || random.IntN(2) == 0 {
		return err
	}
	base := oneOf(random, remains.backups...)
	index := base.index + random.Uint64N(base.endIndex-base.index+1)
	earlier, err := remains.read("--at", fmt.Sprint(index))
	if err != nil {
		return err
	} else if earlier.position != index {
		return fmt.Errorf("%s ends at position %d", earlier.name, earlier.position)
	}
	a.restoreCount.Add(1)
	return a.c.checkAndKeepRestore(earlier, min(due, index))
}

var beforeGap = regexp.MustCompile(`everything before the gap, pass --at (\d+)`)

func (a *backupAuditor) progress() func() error {
	a.c.bucket.endFault()
	return func() error {
		if a.runningRestores.Load() > 0 {
			return errors.New("a test restore has not ended")
		}
		return nil
	}
}

func (a *backupAuditor) finish() error {
	a.close()
	a.c.printStat("continuous", "%d test restores; a healthy bucket was at most %v behind", a.restoreCount.Load(), a.worstLag)
	return nil
}

func (a *backupAuditor) close() {
	if a.stop != nil {
		a.stop()
		a.c.bucket.endFault()
	}
	a.working.Wait()
}

// checkAndKeepRestore checks that a restore has the commands and attachments up to the position due, and saves its
// messages for checkBackupsAndExports to compare.
func (c *virtualCluster) checkAndKeepRestore(s *backupContents, due uint64) error {
	if s.position < due {
		return fmt.Errorf("%s ends at position %d, but position %d was acknowledged at least %v earlier",
			s.name, s.position, due, shippedWithin)
	}
	files := c.team.filesInState(fileAttached)
	c.ledger.mu.Lock()
	err := c.ledger.compareFiles(s, due, files)
	c.ledger.mu.Unlock()
	messages := *s
	messages.sumByFileName = nil // later attachments may still have been on their way
	return errors.Join(err, c.saveForFinalCheck(&messages, due))
}

// bucketCopy is a copy of the bucket at one instant, on a machine that has only that copy and the operator's keys.
type bucketCopy struct {
	bucketListing
	c     *virtualCluster
	dir   string
	taken time.Time
}

func (c *virtualCluster) copyBucket() (b *bucketCopy, err error) {
	b = &bucketCopy{c: c, taken: time.Now()}
	if b.dir, err = os.MkdirTemp(c.dir, "bucket"); err != nil {
		return nil, notRunError{err}
	}
	b.bucketListing, err = c.bucket.copyTo(b.location())
	return b, err
}

func (b *bucketCopy) location() string { return filepath.Join(b.dir, "objects") }

// remove deletes the copy, unless the test has failed.
func (b *bucketCopy) remove() {
	time.AfterFunc(time.Millisecond, func() {
		if b.c.ctx.Err() == nil {
			_ = os.RemoveAll(b.dir) // otherwise it is removed with the run's directory
		}
	})
}

// run runs a subcommand of parleyd backup on the copy.
func (b *bucketCopy) run(verb string, flags ...string) (stdout []byte, stderr string, err error) {
	var out bytes.Buffer
	var remarks strings.Builder
	args := b.c.withIdentityFlags(slices.Concat([]string{"backup", verb, b.location(), "--scratch", b.dir}, flags)...)
	ctx := host.With(b.c.ctx, host.Host{Network: b.c.device("restorer").Process, SharesProcess: true})
	if code := parleydtest.Run(ctx, args, strings.NewReader(""), &out, &remarks); code != exitcode.OK {
		err = &commandError{args, code, remarks.String()}
	}
	return out.Bytes(), remarks.String(), err
}

// read restores a point. Each of its attachments must have the right bytes, or be reported as missing.
func (b *bucketCopy) read(point ...string) (*backupContents, error) {
	identity, err := age.GenerateX25519Identity()
	if err != nil {
		return nil, notRunError{err}
	}
	encrypted, remarks, err := b.run("cat", append(point, "--recipient", identity.Recipient().String())...)
	if err != nil && !strings.Contains(remarks, "the backup was written, but is missing") {
		return nil, err
	}
	name := fmt.Sprintf("the restore %s from the bucket of %s", strings.Join(point, " "), b.taken.Format("15:04:05.000"))
	s, err := readEncryptedBackup(encrypted, identity)
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	s.name = name
	if strings.Contains(remarks, "trying another copy") { // no fault corrupts the bucket
		return nil, fmt.Errorf("%s could not use the first server's copy:\n%s", name, remarks)
	}
	for _, f := range s.listedFiles {
		sum, isPresent := s.sumByFileName[f.Name]
		if isPresent && sum != f.Sum {
			return nil, fmt.Errorf("%s has the wrong bytes for file %d", name, f.ID)
		} else if !isPresent && !strings.Contains(remarks, fmt.Sprintf(": file %d ", f.ID)) {
			return nil, fmt.Errorf("%s lacks file %d, and does not report it:\n%s", name, f.ID, remarks)
		}
	}
	return s, nil
}

func readEncryptedBackup(encrypted []byte, identity age.Identity) (*backupContents, error) {
	plain, err := age.Decrypt(bytes.NewReader(encrypted), identity)
	if err != nil {
		return nil, err
	}
	content, err := bounded.ReadAll(plain, bounded.Journal)
	if err != nil {
		return nil, err
	}
	return readBackup(content, "")
}
