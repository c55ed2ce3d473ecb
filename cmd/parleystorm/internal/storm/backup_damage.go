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

// Some seeds also run a single server whose backup location gets corrupted or fails, and which crashes in a loop. Full
// backups are only daily, so any repair must come from the server's own checks. This file injects the faults, and
// backup_oracle.go and backup_listing.go check the results.

// backupDamage is the name that selects these runs in -faults.
const backupDamage = "backup-damage"

const (
	// noticedWithin is how long the server may take to notice damage to a recent object: the interval in
	// docs/reference/backup-storage.md, plus time for the check.
	noticedWithin = time.Hour + 2*time.Minute
	// These are the limits for noticing an emptied bucket, and damage to an older full backup.
	emptiedNoticedWithin = 2 * time.Minute
	earlierNoticedWithin = 11 * time.Minute
	// repairedWithin allows for the longest pause between two attempts at a backup.
	repairedWithin  = 15 * time.Minute
	drawnRounds     = 6
	statusPollEvery = 5 * time.Second
)

// backupDamageRun is one run that damages the backups of a single server.
type backupDamageRun struct {
	*virtualCluster
	random   *rand.Rand
	server   *server
	stream   *directMessageStream
	location damageableLocation
	s3       *damageableBucket // nil if the location is a directory

	listingCheckState
	restoreCount, suspensionCount int
}

type backupRound struct {
	name        string
	needsBucket bool
	play        func(*backupDamageRun) error
}

// backupRounds lists the rounds that damage no objects. See damageRounds for the others.
var backupRounds = []backupRound{
	{"crash-loop", false, (*backupDamageRun).crashLoop},
	{"clean-stop", false, (*backupDamageRun).stopCleanly},
	{"outage", true, (*backupDamageRun).causeBucketOutage},
	{"restore-during-503s", true, (*backupDamageRun).restoreDuringOutage},
	{"restore-by-name", false, (*backupDamageRun).restoreByName},
	{"restore-before-suspension", false, (*backupDamageRun).restoreBeforeSuspension},
	{"slow-completion", true, (*backupDamageRun).slowDownMultipartUpload},
	{"administrator", false, (*backupDamageRun).tryAsAdministrator},
	{"shorter-schedule", false, (*backupDamageRun).shortenSchedule},
	{"no-key", true, (*backupDamageRun).removeKey},
}

// hasBackupDamage reports whether a seed includes a run with damaged backups. One seed in ten does, or every seed if
// -faults names backupDamage.
func hasBackupDamage(seed uint64, kinds []faultKind) bool {
	k, selected := findKind(kinds, backupDamage)
	return selected && (k.isNamedInFlag || seed%10 == 6)
}

// BackupDamagePlan returns the plan for a run with damaged backups. The location is a directory in one seed of three,
// and otherwise a bucket. pattern selects the rounds by name. If it is empty, they are chosen at random.
func BackupDamagePlan(seed uint64, pattern string) Plan {
	inBucket := seed%3 != 0
	random := rand.New(rand.NewPCG(seed, 'd'))
	script := func(c *virtualCluster) error {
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
		return (&backupDamageRun{virtualCluster: c, random: random}).run(inBucket, rounds)
	}
	return Plan{linkDelay: healthyDelay, syncTime: healthyDelay, purgeAfter: 30 * time.Second, damagesBackups: true,
		script: script, scriptDuration: 100 * (noticedWithin + repairedWithin)}
}

func (b *backupDamageRun) run(inBucket bool, rounds []backupRound) error {
	b.Patience = recoverWithin
	b.pollInterval = 250 * time.Millisecond
	b.hasOneServer = true
	b.noRetries = true
	b.effectiveFaults[backupDamage]++
	if err := b.startServer(inBucket); err != nil {
		return err
	}
	b.createTeam(nil)
	return b.withRecorder(func(recorder *recording.Recorder) (err error) {
		b.team.record = recorder.Observe
		// The first attachment precedes the setup, so that only the full backups have it.
		if b.stream, err = b.startDirectMessageStream(b.server); err != nil {
			return err
		} else if err := inOrder(b.setUpBackups, func() error { return b.withAdministrator(func(*unrecordedClient) {}) }); err != nil {
			return err
		}
		for _, r := range rounds {
			b.logStep("%s", r.name)
			play := func() error { return r.play(b) }
			if err := inOrder(b.prepareRound, b.checkBackupListing, play, b.checkBackupListing, b.checkStatus); err != nil {
				return err
			}
		}
		b.printStat("backups", "%d restores in %d rounds", b.restoreCount, len(rounds))
		return b.runAsNewUser("bob", func(*person) {}) // the linearizability checker rejects an empty history
	})
}

func (b *backupDamageRun) startServer(inBucket bool) error {
	b.location = damageableDirectory(filepath.Join(b.dir, "backups"))
	if inBucket {
		b.s3 = &damageableBucket{archived: map[string]bool{}}
		if err := b.serveS3(b.s3.intercept); err != nil {
			return err
		}
		b.s3.s3 = b.virtualCluster.s3
		b.location = b.s3
	}
	if err := b.bootstrap(openInitArgs); err != nil {
		return err
	}
	b.server = b.servers[0]
	return nil
}

// prepareRound ensures that the latest point needs every kind of object: a full backup, its attachments, and several
// segments and attachments that follow it.
func (b *backupDamageRun) prepareRound() error {
	if err := b.commandStep(b.server, "backup", "now")(); err != nil {
		return err
	}
	for range 3 {
		if err := inOrder(func() error { return b.stream.write(2) },
			func() error { return b.pause(shippedWithin) }); err != nil {
			return err
		}
	}
	return b.checkRestoreClaim(claimAllRestorable(fmt.Sprintf("the location is healthy and the last message is %v old",
		shippedWithin)))
}

// awaitHealthy waits until parleyd status reports that the backups can be restored. Meanwhile, the operator only
// acknowledges losses.
func (b *backupDamageRun) awaitHealthy() error {
	for began := time.Now(); b.restoreClaimOfStatus() == nil; {
		if time.Since(began) > repairedWithin {
			return checkError{backupRecovers,
				fmt.Errorf("status still fails after %v: %w", repairedWithin, b.checkStatusOn(b.server))}
		}
		if err := inOrder(b.acknowledgeLoss, func() error { return b.pause(statusPollEvery) }); err != nil {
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
					func(b *backupDamageRun) error { return b.damageAndAwaitRepair(how, what, next) }})
			}
		}
		for _, what := range []string{"full-backup", "segment"} {
			rounds = append(rounds, backupRound{how + "-earlier-" + what, how == "archive",
				func(b *backupDamageRun) error { return b.damageOlderObject(how, what) }})
		}
	}
	return rounds
}

// damageAndAwaitRepair damages objects that the latest point needs. parleyd status may be wrong about them only until
// the documented interval has passed, or a command has examined the location.
func (b *backupDamageRun) damageAndAwaitRepair(how, what, next string) error {
	names, err := b.chooseObjectsToDamage(what)
	for _, name := range names {
		// Hide the damage from listings only for recent segments. Other objects are reread daily, which is too long to
		// wait.
		err = errors.Join(err, b.damageObject(how, name, strings.HasSuffix(what, "segment")))
	}
	if err != nil || len(names) == 0 {
		return notRunError{fmt.Errorf("damage %q: %w", names, err)}
	}
	if b.s3 != nil { // slow down the repair, so that the test sees the status during it
		b.s3.editFailures(func(f *bucketFailures) { f.backupUploadDelay = 2 * statusPollEvery })
		defer b.s3.editFailures(func(f *bucketFailures) { f.backupUploadDelay = 0 })
	}
	b.recordDamage(noticedWithin)
	began := time.Now()
	deadline := began.Add(noticedWithin)
	if how == "delete" && what == "everything" {
		deadline = began.Add(emptiedNoticedWithin)
	}
	if next != "wait" {
		args := map[string][]string{"now": {"backup", "now"},
			"verify": b.withIdentityFlags("backup", "verify", "--at", "latest")}[next]
		_, failure := b.parleydAt(b.server, "", append(args, "--data", b.server.dir)...)
		if failure == nil {
			b.logStep("  backup %s exits with 0", next)
			return b.checkRestoreClaim(claimAllRestorable("backup " + next + " exits with 0"))
		}
		deadline = time.Now().Add(time.Minute) // a failed command updates the verdict
	}
	return b.awaitRepair(began, deadline, next == "wait")
}

// damageOlderObject damages an object after a new full backup has made it unnecessary for the latest point. A server
// lists the earlier segments in a bucket only every six hours, or after a full backup, so the operator takes another
// one.
func (b *backupDamageRun) damageOlderObject(how, what string) error {
	names, err := b.chooseObjectsToDamage(what)
	if err != nil || len(names) == 0 {
		return notRunError{fmt.Errorf("damage %q: %w", names, err)}
	}
	backUp := b.commandStep(b.server, "backup", "now")
	if err := inOrder(backUp, b.checkBackupListing); err != nil {
		return err
	} else if err := b.damageObject(how, names[0], false); err != nil {
		return notRunError{err}
	}
	b.recordDamage(earlierNoticedWithin)
	if what == "segment" && b.s3 != nil {
		return backUp()
	}
	return nil
}

// awaitRepair logs how long the server takes to report and to repair damage. It restores only when something has changed.
// If isUnattended is set, nobody has seen the damage, so a failing status must outlast the repair.
func (b *backupDamageRun) awaitRepair(began, deadline time.Time, isUnattended bool) error {
	acknowledged := b.acknowledgedLosses
	var seen []string
	reported := "no failing status was seen"
	for first := true; ; first = false {
		isDue := !time.Now().Before(deadline)
		if problem := b.backupProblem(); problem != "" {
			b.logStep("  status reports: %s", problem)
			reported = fmt.Sprint("status failed after ", time.Since(began).Round(time.Second))
			if err := b.awaitHealthy(); err != nil {
				return err
			} else if isUnattended && b.acknowledgedLosses == acknowledged {
				return checkError{lossIsTold, errors.New("status exits with 0 after the repair, although nobody has seen the damage")}
			}
			isDue = true
		}
		names, _ := b.location.names() // the restore reports the error
		names = slices.DeleteFunc(names, func(name string) bool { return strings.HasSuffix(name, ".segment") })
		if isDue || first || !slices.Equal(names, seen) {
			seen = names
			c := b.restoreClaimOfStatus()
			if err := b.checkRestoreClaim(c); c != nil && err == nil {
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

// chooseObjectsToDamage returns the objects of the given kind to damage, out of those that the latest point needs.
func (b *backupDamageRun) chooseObjectsToDamage(what string) ([]string, error) {
	names, err := b.location.names()
	if err != nil {
		return nil, err
	}
	byKind := map[string][]string{"everything": names}
	firstNew := uint64(b.stream.messages[len(b.stream.messages)-6].position.Index) // see prepareRound
	slices.SortFunc(names, func(x, y string) int { return strings.Compare(path.Base(x), path.Base(y)) })
	for _, name := range names {
		switch o, isLog := parseLogObject(name); {
		case isLog && o.isSegment() && o.last >= firstNew &&
			o.first <= uint64(b.stream.messages[len(b.stream.messages)-1].position.Index):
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

func (b *backupDamageRun) damageObject(how, name string, isSilent bool) error {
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

// crashLoop repeatedly kills the server before its next segment is due for upload.
func (b *backupDamageRun) crashLoop() error {
	for range 8 + b.random.IntN(8) {
		err := inOrder(
			func() error { return b.stream.send(1, b.random.IntN(3) == 0) },
			func() error { return b.pause(between(b.random, 100*time.Millisecond, 3*time.Second)) },
			b.checkStatus,
			func() error { return b.signalAndWait(syscall.SIGKILL, b.server) },
			func() error { return b.start(b.server) })
		if err != nil {
			return err
		}
	}
	return nil
}

// stopCleanly stops the server right after a user uploads an attachment, at several phases of the server's timers. The
// server must back up the attachment before it exits. It normally does so immediately, so a bucket is slowed down to
// keep the copy in progress at the stop.
func (b *backupDamageRun) stopCleanly() error {
	if b.s3 != nil {
		b.s3.editFailures(func(f *bucketFailures) { f.attachmentUploadDelay = 1500 * time.Millisecond })
		defer b.s3.editFailures(func(f *bucketFailures) { f.attachmentUploadDelay = 0 })
	}
	for range 5 {
		err := inOrder(
			func() error { return b.stream.writeTexts(1) }, // the clients have reconnected
			func() error { return b.pause(time.Duration(b.random.Int64N(int64(time.Second)))) },
			func() error { return b.stream.write(1) },
			func() error { return b.signalAndWait(syscall.SIGTERM, b.server) },
			func() error { return b.checkRestoreClaim(claimAllRestorable("the server has stopped cleanly")) },
			func() error { return b.start(b.server) })
		if err != nil {
			return err
		}
	}
	return nil
}

// causeBucketOutage makes the bucket respond to the server with 503 for a while.
func (b *backupDamageRun) causeBucketOutage() error {
	until := time.Now().Add(between(b.random, 2*time.Second, 4*time.Minute))
	b.logStep("  for %v", time.Until(until))
	b.s3.editFailures(func(f *bucketFailures) { f.unavailableUntil = until })
	for time.Now().Before(until.Add(shippedWithin)) {
		pause := func() error { return b.pause(between(b.random, 5*time.Second, 40*time.Second)) }
		if err := inOrder(func() error { return b.stream.write(1) }, pause, b.checkStatus); err != nil {
			return err
		}
	}
	return nil
}

// slowDownMultipartUpload sends an attachment that needs a multipart upload, to a bucket that takes minutes to complete
// one.
func (b *backupDamageRun) slowDownMultipartUpload() error {
	delay := between(b.random, time.Minute, 5*time.Minute)
	b.s3.editFailures(func(f *bucketFailures) { *f = bucketFailures{completionDelay: delay} })
	send := b.stream.nextMessage()
	l := trackedMessage{uniqueWord: send.Body}
	if err := b.awaitCall("a large attachment", func() {
		if l.file = b.stream.writer.uploadOfSize(9 << 20); l.file != nil {
			reply := b.stream.writer.mustRequest(client.Request{Command: client.Attach(send, l.file.File)})
			l.position = reply.Pos
			l.seq = reply.Result.Seq
		}
	}); err != nil {
		return err
	}
	l.ackedAt = time.Now()
	b.stream.messages = append(b.stream.messages, l)
	if _, err := b.parleydAt(b.server, "", "backup", "now", "--data", b.server.dir); err != nil {
		return checkError{backupRecovers, fmt.Errorf("completing an upload takes %v, and the backup fails: %w", delay, err)}
	}
	if err := b.checkRestoreClaim(claimAllRestorable("backup now exits with 0")); err != nil {
		return err
	}
	if b.s3.editFailures(func(f *bucketFailures) { f.completionDelay = 0 }).slowCompletions == 0 {
		return notRunError{errors.New("no upload had several parts")}
	}
	// Continuous backup may be in the middle of a slow upload, which delays later attachments.
	if err := inOrder(func() error { return b.pause(delay) }, b.checkStatus); err != nil {
		return err
	}
	b.stream.messages = b.stream.messages[:len(b.stream.messages)-1] // the attachment would make every later restore costly
	return b.awaitCall("its deletion", func() {
		b.stream.writer.mustRequest(client.Request{Command: chat.Unsend{In: chat.Where{Name: send.To}, Seq: l.seq}})
	})
}

// restoreDuringOutage makes the bucket fail in the middle of a restore. The restore must survive an outage of a few
// seconds.
func (b *backupDamageRun) restoreDuringOutage() error {
	for _, outage := range []time.Duration{2 * time.Second, time.Hour} {
		b.s3.editFailures(func(f *bucketFailures) { *f = bucketFailures{auditorOutage: outage} })
		c := claimAllRestorable(fmt.Sprintf("a restore during %v of 503s", outage))
		refused, err := b.checkRestore(c, b.location.path(), "--at", "latest")
		if refused && outage < time.Minute {
			err = checkError{backupRecovers, fmt.Errorf("%s fails", c.source)}
		}
		if err != nil {
			return err
		}
	}
	b.s3.editFailures(func(f *bucketFailures) { *f = bucketFailures{} })
	return nil
}

// restoreByName restores the newest full backup by its name, although newer segments exist.
func (b *backupDamageRun) restoreByName() error {
	names, err := b.chooseObjectsToDamage("full-backup")
	if err != nil {
		return notRunError{err}
	}
	folder, options, _ := strings.Cut(b.location.path(), "?")
	file := strings.TrimSuffix(folder+"/"+names[0]+"?"+options, "?")
	_, err = b.checkRestore(claimAllRestorable("a restore of the newest full backup"), file)
	return err
}

// restoreBeforeSuspension restores a point just before a user was suspended. The user must stay suspended, because
// later segments record the suspension.
func (b *backupDamageRun) restoreBeforeSuspension() error {
	name := b.newOutsiderName("guest")
	guest, err := b.newGuest(b.server, name)
	if err != nil {
		return err
	}
	guest.shutDown()
	if err := b.stream.writeTexts(1); err != nil {
		return err
	}
	point := fmt.Sprint(b.stream.messages[len(b.stream.messages)-1].position.Index)
	c := claimAllRestorable("a restore to just before a suspension")
	b.suspensionCount++
	c.suspendedGuests = b.suspensionCount
	if err := inOrder(b.commandStep(b.server, "user", "suspend", name),
		func() error { return b.pause(shippedWithin) }); err != nil {
		return err
	}
	refused, err := b.checkRestore(c, b.location.path(), "--at", point)
	if refused {
		return checkError{backupRecovers, fmt.Errorf("%s fails", c.source)}
	}
	return err
}
