//go:build linux && (slow || nightly)

package storm

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"parley/core/chat"
	"parley/realnet/client"
	"parley/realnet/recording"
)

// Some seeds also run a single server whose backup location is damaged and fails, and which crashes in a loop. The full
// backups are daily, so that only the server's own checks can repair anything. The rounds only cause trouble, and
// backup_oracle.go and backup_offers.go judge the result.

// backupDamage selects those runs in -faults.
const backupDamage = "backup-damage"

const (
	// noticedWithin is the interval that docs/reference/backup-storage.md states for recent objects, and time for the check.
	noticedWithin = time.Hour + 2*time.Minute
	// These are the same for a bucket that was emptied, and for an earlier full backup.
	emptiedNoticedWithin = 2 * time.Minute
	earlierNoticedWithin = 11 * time.Minute
	// repairedWithin allows for the longest pause between two attempts at a backup.
	repairedWithin  = 15 * time.Minute
	drawnRounds     = 6
	statusPollEvery = 5 * time.Second
)

// backupRun is one such run.
type backupRun struct {
	*machines
	random   *rand.Rand
	server   *server
	x        *correspondence
	location damageableLocation
	s3       *damageableBucket // nil if the location is a directory

	offerState
	restores, suspensions int
}

type backupRound struct {
	name        string
	needsBucket bool
	play        func(*backupRun) error
}

// backupRounds has the rounds without damage. See damageRounds for the others.
var backupRounds = []backupRound{
	{"crash-loop", false, (*backupRun).crashLoop},
	{"clean-stop", false, (*backupRun).stopCleanly},
	{"outage", true, (*backupRun).outage},
	{"restore-during-503s", true, (*backupRun).restoreDuringOutage},
	{"restore-by-name", false, (*backupRun).restoreByName},
	{"restore-before-suspension", false, (*backupRun).restoreBeforeSuspension},
	{"slow-completion", true, (*backupRun).slowCompletion},
	{"administrator", false, (*backupRun).tryAsAdministrator},
	{"shorter-schedule", false, (*backupRun).shortenSchedule},
	{"no-key", true, (*backupRun).removeKey},
}

// hasBackupDamage chooses one seed in ten, or every seed if -faults names backupDamage.
func hasBackupDamage(seed uint64, kinds []kind) bool {
	k, selected := findKind(kinds, backupDamage)
	return selected && (k.named || seed%10 == 6)
}

// BackupDamagePlan uses a directory in one seed of three, and otherwise a bucket. It draws the rounds if pattern is empty.
func BackupDamagePlan(seed uint64, pattern string) Plan {
	inBucket := seed%3 != 0
	random := rand.New(rand.NewPCG(seed, 'd'))
	script := func(c *machines) error {
		selection, err := regexp.Compile(pattern)
		if err != nil {
			return notRunError{fmt.Errorf("-backup-rounds: %w", err)}
		}
		var rounds []backupRound
		for _, all := range [][]backupRound{damageRounds(), slices.Clone(backupRounds)} {
			all = slices.DeleteFunc(all, func(r backupRound) bool {
				return (r.needsBucket && !inBucket) || !selection.MatchString(r.name)
			})
			if pattern == "" {
				random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
				all = all[:drawnRounds/2]
			}
			rounds = append(rounds, all...)
		}
		if len(rounds) == 0 {
			return notRunError{fmt.Errorf("no round of this seed matches %q", pattern)}
		}
		random.Shuffle(len(rounds), func(i, j int) { rounds[i], rounds[j] = rounds[j], rounds[i] })
		return (&backupRun{machines: c, random: random}).run(inBucket, rounds)
	}
	return Plan{linkDelay: healthyDelay, syncTime: healthyDelay, purgeAfter: 30 * time.Second, damagesBackups: true,
		script: script, scriptLasts: 100 * (noticedWithin + repairedWithin)}
}

func (b *backupRun) run(inBucket bool, rounds []backupRound) error {
	b.Patience = backWithin
	b.poll = 250 * time.Millisecond
	b.single = true
	b.noRetries = true
	b.effectiveFaults[backupDamage]++
	if err := b.startServer(inBucket); err != nil {
		return err
	}
	b.gatherTeam(nil)
	return b.withRecorder(func(recorder *recording.Recorder) (err error) {
		b.team.record = recorder.Observe
		// The first attachment precedes the setup, so that only the full backups have it.
		if b.x, err = b.startCorrespondence(b.server); err != nil {
			return err
		} else if err := inOrder(b.setUpBackups, func() error { return b.withAdministrator(func(*outsider) {}) }); err != nil {
			return err
		}
		for _, r := range rounds {
			b.logStep("%s", r.name)
			play := func() error { return r.play(b) }
			if err := inOrder(b.prepareRound, b.checkOffers, play, b.checkOffers, b.checkStatus); err != nil {
				return err
			}
		}
		b.printStat("backups", "%d restores in %d rounds", b.restores, len(rounds))
		return b.visit("bob", func(*person) {}) // the linearizability checker rejects an empty history
	})
}

func (b *backupRun) startServer(inBucket bool) error {
	b.location = damageableDirectory(filepath.Join(b.dir, "backups"))
	if inBucket {
		b.s3 = &damageableBucket{archived: map[string]bool{}}
		if err := b.serveS3(b.s3.intercept); err != nil {
			return err
		}
		b.s3.s3 = b.machines.s3
		b.location = b.s3
	}
	if err := b.bootstrap(initOpen); err != nil {
		return err
	}
	b.server = b.servers[0]
	return nil
}

// prepareRound ensures that the latest point needs every kind of object: a full backup, its attachments, and several
// segments and attachments that follow it.
func (b *backupRun) prepareRound() error {
	if err := b.command(b.server, "backup", "now")(); err != nil {
		return err
	}
	for range 3 {
		if err := inOrder(func() error { return b.x.write(2) }, func() error { return b.pause(shippedWithin) }); err != nil {
			return err
		}
	}
	return b.checkClaim(claimAll(fmt.Sprintf("the location is healthy and the last message is %v old", shippedWithin)))
}

// awaitHealthy waits until status makes a claim. The operator does nothing but acknowledge losses.
func (b *backupRun) awaitHealthy() error {
	for began := time.Now(); b.claimOfStatus() == nil; {
		if time.Since(began) > repairedWithin {
			return checkError{backupRecovers, fmt.Errorf("status still fails after %v: %w", repairedWithin, b.statusOn(b.server))}
		}
		if err := inOrder(b.attendToLoss, func() error { return b.pause(statusPollEvery) }); err != nil {
			return err
		}
	}
	return nil
}

// damageRounds returns every combination of a kind of damage, its target and what the operator does next.
func damageRounds() (rounds []backupRound) {
	for _, how := range strings.Fields("flip truncate delete archive") {
		for _, what := range strings.Fields("segment last-segment new-attachment full-backup old-attachments everything") {
			for _, next := range strings.Fields("wait now verify") {
				rounds = append(rounds, backupRound{how + "-" + what + "-" + next, how == "archive",
					func(b *backupRun) error { return b.damage(how, what, next) }})
			}
		}
		for _, what := range []string{"full-backup", "segment"} {
			rounds = append(rounds, backupRound{how + "-earlier-" + what, how == "archive",
				func(b *backupRun) error { return b.damageEarlier(how, what) }})
		}
	}
	return rounds
}

// damage allows status to be wrong only until the stated interval has passed, or a command has examined the location.
func (b *backupRun) damage(how, what, next string) error {
	names, err := b.targets(what)
	for _, name := range names {
		// Only the recent segments are reread more often than daily, which would take too long to wait for.
		err = errors.Join(err, b.damageObject(how, name, strings.HasSuffix(what, "segment")))
	}
	if err != nil || len(names) == 0 {
		return notRunError{fmt.Errorf("damage %q: %w", names, err)}
	}
	if b.s3 != nil { // a repair takes long enough for the test to see what status says meanwhile
		b.s3.change(func(f *bucketFailures) { f.backupTime = 2 * statusPollEvery })
		defer b.s3.change(func(f *bucketFailures) { f.backupTime = 0 })
	}
	b.noteDamage(noticedWithin)
	began := time.Now()
	deadline := began.Add(noticedWithin)
	if how == "delete" && what == "everything" {
		deadline = began.Add(emptiedNoticedWithin)
	}
	if next != "wait" {
		args := map[string][]string{"now": {"backup", "now"}, "verify": b.withKeys("backup", "verify", "--at", "latest")}[next]
		_, failure := b.parleydAt(b.server, "", append(args, "--data", b.server.dir)...)
		if failure == nil {
			b.logStep("  backup %s exits with 0", next)
			return b.checkClaim(claimAll("backup " + next + " exits with 0"))
		}
		deadline = time.Now().Add(time.Minute) // a failed command updates the verdict
	}
	return b.awaitRepair(began, deadline, next == "wait")
}

// damageEarlier damages an object after a new full backup has made it unnecessary for the latest point. A server lists
// the earlier segments in a bucket only every six hours, or after a full backup, so the operator takes another one.
func (b *backupRun) damageEarlier(how, what string) error {
	names, err := b.targets(what)
	if err != nil || len(names) == 0 {
		return notRunError{fmt.Errorf("damage %q: %w", names, err)}
	}
	backUp := b.command(b.server, "backup", "now")
	if err := inOrder(backUp, b.checkOffers); err != nil {
		return err
	} else if err := b.damageObject(how, names[0], false); err != nil {
		return notRunError{err}
	}
	b.noteDamage(earlierNoticedWithin)
	if what == "segment" && b.s3 != nil {
		return backUp()
	}
	return nil
}

// awaitRepair logs how long the server takes to report and to repair damage. It restores only when something has changed.
// If isUnattended is set, nobody has seen the damage, so a failing status must outlast the repair.
func (b *backupRun) awaitRepair(began, deadline time.Time, isUnattended bool) error {
	acknowledged := b.acknowledged
	var seen []string
	reported := "no failing status was seen"
	for first := true; ; first = false {
		isDue := !time.Now().Before(deadline)
		if problem := b.backupProblem(); problem != "" {
			b.logStep("  status reports: %s", problem)
			reported = fmt.Sprint("status failed after ", time.Since(began).Round(time.Second))
			if err := b.awaitHealthy(); err != nil {
				return err
			} else if isUnattended && b.acknowledged == acknowledged {
				return checkError{lossIsTold, errors.New("status exits with 0 after the repair, although nobody has seen the damage")}
			}
			isDue = true
		}
		names, _ := b.location.names() // the restore reports the error
		names = slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".segment") })
		if isDue || first || !slices.Equal(names, seen) {
			seen = names
			c := b.claimOfStatus()
			if err := b.checkClaim(c); c != nil && err == nil {
				b.logStep("  %s, and a restore was complete after %v", reported, time.Since(began).Round(time.Second))
				return nil
			} else if isDue {
				return err
			}
		}
		if err := b.pause(statusPollEvery); err != nil {
			return err
		}
	}
}

// targets chooses among the objects that the latest point needs.
func (b *backupRun) targets(what string) ([]string, error) {
	names, err := b.location.names()
	if err != nil {
		return nil, err
	}
	byKind := map[string][]string{"everything": names}
	firstNew := uint64(b.x.letters[len(b.x.letters)-6].at.Index) // see prepareRound
	slices.SortFunc(names, func(x, y string) int { return strings.Compare(path.Base(x), path.Base(y)) })
	for _, name := range names {
		switch o, isLog := parseLogObject(name); {
		case isLog && o.isSegment() && o.last >= firstNew && o.first <= uint64(b.x.letters[len(b.x.letters)-1].at.Index):
			byKind["segment"] = append(byKind["segment"], name)
			byKind["last-segment"] = []string{name}
		case isLog && !o.isSegment():
			byKind["new-attachment"] = []string{name}
		case fullBackupName.MatchString(name):
			byKind["full-backup"] = []string{name}
		case sharedAttachmentName.MatchString(name):
			byKind["old-attachments"] = append(byKind["old-attachments"], name)
		}
	}
	if list := byKind[what]; what == "segment" && len(list) > 1 {
		return []string{oneOf(b.random, list[:len(list)-1]...)}, nil
	}
	return byKind[what], nil
}

var sharedAttachmentName = regexp.MustCompile(`^parley-files/.*\d+-[0-9a-f]{32,}`)

func (b *backupRun) damageObject(how, name string, isSilent bool) error {
	switch how {
	case "delete":
		return b.location.remove(name)
	case "archive":
		b.s3.archive(name)
		return nil
	}
	return b.location.edit(name, isSilent, func(content []byte) []byte {
		if len(content) == 0 {
			return content
		}
		at := b.random.IntN(len(content))
		if how == "truncate" {
			return content[:at]
		}
		content[at] ^= 1 << b.random.IntN(8)
		return content
	})
}

// crashLoop kills the server each time before a segment would normally be due.
func (b *backupRun) crashLoop() error {
	for range 8 + b.random.IntN(8) {
		err := inOrder(
			func() error { return b.x.send(1, b.random.IntN(3) == 0) },
			func() error { return b.pause(between(b.random, 100*time.Millisecond, 3*time.Second)) },
			b.checkStatus,
			func() error { return b.end(syscall.SIGKILL, b.server) },
			func() error { return b.start(b.server) })
		if err != nil {
			return err
		}
	}
	return nil
}

// stopCleanly stops the server right after an upload, at several phases of its timers. It must take the time to ship that.
// A server copies an attachment at once, so a bucket is slowed down until the copy is still under way at the stop.
func (b *backupRun) stopCleanly() error {
	if b.s3 != nil {
		b.s3.change(func(f *bucketFailures) { f.attachmentTime = 1500 * time.Millisecond })
		defer b.s3.change(func(f *bucketFailures) { f.attachmentTime = 0 })
	}
	for range 5 {
		err := inOrder(
			func() error { return b.x.writeTexts(1) }, // the clients have reconnected
			func() error { return b.pause(time.Duration(b.random.Int64N(int64(time.Second)))) },
			func() error { return b.x.write(1) },
			func() error { return b.end(syscall.SIGTERM, b.server) },
			func() error { return b.checkClaim(claimAll("the server has stopped cleanly")) },
			func() error { return b.start(b.server) })
		if err != nil {
			return err
		}
	}
	return nil
}

// outage has the bucket respond to the server with 503.
func (b *backupRun) outage() error {
	until := time.Now().Add(between(b.random, 2*time.Second, 4*time.Minute))
	b.logStep("  for %v", time.Until(until))
	b.s3.change(func(f *bucketFailures) { f.until = until })
	for time.Now().Before(until.Add(shippedWithin)) {
		pause := func() error { return b.pause(between(b.random, 5*time.Second, 40*time.Second)) }
		if err := inOrder(func() error { return b.x.write(1) }, pause, b.checkStatus); err != nil {
			return err
		}
	}
	return nil
}

// slowCompletion sends an attachment that needs a multipart upload, to a bucket that takes minutes to complete one.
func (b *backupRun) slowCompletion() error {
	delay := between(b.random, time.Minute, 5*time.Minute)
	b.s3.change(func(f *bucketFailures) { *f = bucketFailures{completionTime: delay} })
	send := b.x.nextMessage()
	l := letter{word: send.Body}
	if err := b.awaitCall("a large attachment", func() {
		if l.file = b.x.writer.uploadOf(9 << 20); l.file != nil {
			reply := b.x.writer.must(client.Request{Command: client.Attach(send, l.file.File)})
			l.at = reply.Pos
			l.seq = reply.Result.Seq
		}
	}); err != nil {
		return err
	}
	l.acknowledged = time.Now()
	b.x.letters = append(b.x.letters, l)
	if _, err := b.parleydAt(b.server, "", "backup", "now", "--data", b.server.dir); err != nil {
		return checkError{backupRecovers, fmt.Errorf("completing an upload takes %v, and the backup fails: %w", delay, err)}
	}
	if err := b.checkClaim(claimAll("backup now exits with 0")); err != nil {
		return err
	}
	if b.s3.change(func(f *bucketFailures) { f.completionTime = 0 }).completions == 0 {
		return notRunError{errors.New("no upload had several parts")}
	}
	// Continuous backup may be in the middle of a slow upload, which delays later attachments.
	if err := inOrder(func() error { return b.pause(delay) }, b.checkStatus); err != nil {
		return err
	}
	b.x.letters = b.x.letters[:len(b.x.letters)-1] // the attachment would make every later restore costly
	return b.awaitCall("its deletion", func() {
		b.x.writer.must(client.Request{Command: chat.Unsend{In: chat.Where{Name: send.To}, Seq: l.seq}})
	})
}

// restoreDuringOutage has the bucket fail in the middle of a restore, which must outlast a few seconds of that.
func (b *backupRun) restoreDuringOutage() error {
	for _, outage := range []time.Duration{2 * time.Second, time.Hour} {
		b.s3.change(func(f *bucketFailures) { *f = bucketFailures{auditorOutage: outage} })
		c := claimAll(fmt.Sprintf("a restore during %v of 503s", outage))
		refused, err := b.checkRestore(c, b.location.path(), "--at", "latest")
		if refused && outage < time.Minute {
			err = checkError{backupRecovers, fmt.Errorf("%s fails", c.source)}
		}
		if err != nil {
			return err
		}
	}
	b.s3.change(func(f *bucketFailures) { *f = bucketFailures{} })
	return nil
}

// restoreByName names the newest full backup, although segments follow it.
func (b *backupRun) restoreByName() error {
	names, err := b.targets("full-backup")
	if err != nil {
		return notRunError{err}
	}
	folder, options, _ := strings.Cut(b.location.path(), "?")
	file := strings.TrimSuffix(folder+"/"+names[0]+"?"+options, "?")
	_, err = b.checkRestore(claimAll("a restore of the newest full backup"), file)
	return err
}

// restoreBeforeSuspension restores a point in time, from segments that also show a later suspension.
func (b *backupRun) restoreBeforeSuspension() error {
	name := b.newOutsiderName("guest")
	guest, err := b.newGuest(b.server, name)
	if err != nil {
		return err
	}
	guest.exit()
	if err := b.x.writeTexts(1); err != nil {
		return err
	}
	point := fmt.Sprint(b.x.letters[len(b.x.letters)-1].at.Index)
	c := claimAll("a restore to just before a suspension")
	b.suspensions++
	c.suspendedGuests = b.suspensions
	if err := inOrder(b.command(b.server, "user", "suspend", name), func() error { return b.pause(shippedWithin) }); err != nil {
		return err
	}
	refused, err := b.checkRestore(c, b.location.path(), "--at", point)
	if refused {
		return checkError{backupRecovers, fmt.Errorf("%s fails", c.source)}
	}
	return err
}
