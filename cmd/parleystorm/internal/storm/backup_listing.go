//go:build linux && (slow || nightly)

package storm

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"filippo.io/age"
)

// This file checks the output of parleyd backup list. While parleyd status exits with 0, every listed point must be
// restorable, and must stay listed for its retention period. The only exception is a loss that status has reported,
// that the administrators were told about and that the operator has acknowledged.

const (
	offersAreTrue = "backup list offers what can be restored"
	offersLast    = "a backup stays for its period"
	lossIsTold    = "lost backups are reported"

	lossProblem = "backups were lost or damaged"
	// toldWithin is how long the server may take to tell the administrators about a loss. It allows for two health
	// checks.
	toldWithin = 30 * time.Second
)

// backupListing is the output of parleyd backup list --json.
type backupListing struct {
	Backups []listingBackup
	Ranges  []listingRange
}

type listingBackup struct {
	Name, Problem string
	Taken         time.Time
	Index         uint64
}

type listingRange struct {
	From, To struct {
		Index uint64
		Time  time.Time
	}
}

// listingCheckState is what the checks of the backup listing remember between rounds.
type listingCheckState struct {
	previousListing backupListing // the previous listing; empty if a loss was acknowledged since
	// Backups taken between these times have a short retention period. The others have a week, which is longer than any
	// run.
	shortPeriodFrom, shortPeriodUntil time.Time

	damagedAt, noticeBy time.Time // time of the latest damage, and the deadline for noticing it
	acknowledgedLosses  int

	verifiedPoints map[string]bool // the points that were restored since an object was last damaged or deleted
	objects        []string        // the objects in the location when those points were restored
}

// recordDamage records that an object was damaged, which allows the backup listing to be wrong for noticedWithin.
func (o *listingCheckState) recordDamage(noticedWithin time.Duration) {
	o.damagedAt = time.Now()
	o.noticeBy = o.damagedAt.Add(noticedWithin)
	o.verifiedPoints = nil
}

// checkBackupListing waits for a healthy status and then checks the backup listing. After damage, it retries until the
// server must have noticed.
func (b *backupDamageRun) checkBackupListing() error {
	for {
		if err := b.awaitHealthy(); err != nil {
			return err
		}
		err := b.compareListing()
		if !errors.As(err, new(checkError)) || !time.Now().Before(b.noticeBy) {
			return err
		}
		for time.Now().Before(b.noticeBy) && b.backupProblem() == "" {
			if err := b.pause(statusPollEvery); err != nil {
				return err
			}
		}
	}
}

func (b *backupDamageRun) backupProblem() string {
	status, _ := b.statusOf(b.server) // the caller's status check fails too
	return status.GetBackups().GetError()
}

// acknowledgeLoss acknowledges a reported loss as an operator would, once that is the only problem left. The
// administrators must have been told first.
func (b *backupDamageRun) acknowledgeLoss() error {
	problem := b.backupProblem()
	if !strings.HasPrefix(problem, lossProblem) {
		return nil
	} else if b.damagedAt.IsZero() || b.checkStatusOn(b.server) == nil {
		return checkError{lossIsTold,
			fmt.Errorf("nothing was damaged or status exits with 0, but the server says: %s", problem)}
	}
	began := time.Now()
	for isTold := false; !isTold; {
		status, _ := b.statusOf(b.server)
		isTold = slices.Contains(status.GetToldWarnings(), fmt.Sprint(b.server, " lost backups"))
		if !isTold && time.Since(began) > toldWithin {
			return checkError{lossIsTold, fmt.Errorf("the administrators have no message after %v: %s", toldWithin, problem)}
		} else if err := b.pause(time.Second); err != nil {
			return err
		}
	}
	b.logStep("  the administrators have a message after at most %v, and the operator acknowledges: %s",
		time.Since(b.damagedAt).Round(time.Second), problem)
	b.acknowledgedLosses++
	b.previousListing = backupListing{}
	return b.commandStep(b.server, "backup", "list", "--acknowledge")()
}

func (b *backupDamageRun) compareListing() error {
	text, err := b.operate(b.server, "", "backup", "list", "--json")
	var now backupListing
	if err == nil {
		err = json.Unmarshal([]byte(text), &now)
	}
	if err != nil {
		return err
	}
	now.Backups = slices.DeleteFunc(now.Backups, func(o listingBackup) bool { return o.Problem != "" })
	if len(now.Backups) == 0 {
		return checkError{offersAreTrue, errors.New("status exits with 0, but no backup is offered")}
	} else if err := b.findVanishedBackup(now); err != nil {
		return checkError{offersLast, fmt.Errorf("status exits with 0, but %w", err)}
	} else if err := b.restoreListedPoints(now); err != nil {
		return err
	}
	b.previousListing = now
	return nil
}

func (b *backupDamageRun) findVanishedBackup(now backupListing) error {
	isShort := func(taken time.Time) bool {
		return !taken.Before(b.shortPeriodFrom) && !taken.After(b.shortPeriodUntil)
	}
	for _, old := range b.previousListing.Backups {
		if !isShort(old.Taken) && !slices.ContainsFunc(now.Backups, func(o listingBackup) bool { return o.Name == old.Name }) {
			return fmt.Errorf("%s is gone after %v", old.Name, time.Since(old.Taken).Round(time.Second))
		}
	}
	for _, old := range b.previousListing.Ranges {
		covers := func(r listingRange) bool { return r.From.Index <= old.From.Index && old.To.Index <= r.To.Index }
		if !isShort(old.From.Time) && !slices.ContainsFunc(now.Ranges, covers) {
			return fmt.Errorf("some points from %d to %d are gone", old.From.Index, old.To.Index)
		}
	}
	return nil
}

// restoreListedPoints restores every full backup, and enough points to replay every segment: the end of each range, and
// the point before each full backup in it. It adds a random point of each range.
func (b *backupDamageRun) restoreListedPoints(now backupListing) error {
	objects, err := b.location.names()
	if err != nil {
		return notRunError{err}
	}
	if b.verifiedPoints == nil ||
		slices.ContainsFunc(b.objects, func(name string) bool { return !slices.Contains(objects, name) }) {
		b.verifiedPoints = map[string]bool{}
	}
	b.objects = objects
	var points []uint64
	for _, r := range now.Ranges {
		points = append(points, r.To.Index, r.From.Index+b.random.Uint64N(r.To.Index-r.From.Index))
	}
	for _, o := range now.Backups {
		if err := b.restoreListedPoint(o.Index, o.Name); err != nil {
			return err
		}
		if slices.ContainsFunc(now.Ranges,
			func(r listingRange) bool { return r.From.Index < o.Index && o.Index <= r.To.Index }) {
			points = append(points, o.Index-1)
		}
	}
	for _, index := range points {
		if err := b.restoreListedPoint(index, "--at", fmt.Sprint(index)); err != nil {
			return err
		}
	}
	return nil
}

// restoreListedPoint restores a listed point, which must contain exactly the tracked messages up to a log index.
func (b *backupDamageRun) restoreListedPoint(index uint64, point ...string) error {
	name := strings.Join(point, " ")
	if b.verifiedPoints[name] {
		return nil
	}
	restored, err := b.readPoint(point...)
	for i := 0; err == nil && i < len(b.stream.messages); i++ {
		l := b.stream.messages[i]
		isIncluded := uint64(l.position.Index) <= index
		if isIncluded != (restored.countByText[l.uniqueWord] == 1) {
			err = fmt.Errorf("it has the message at index %d %d times", l.position.Index, restored.countByText[l.uniqueWord])
		} else if isIncluded && l.file != nil && restored.sumByFileName[l.file.Name] != l.file.Sum {
			err = fmt.Errorf("it lacks the attachment of the message at index %d", l.position.Index)
		}
	}
	if err != nil && !errors.As(err, new(notRunError)) {
		return checkError{offersAreTrue, fmt.Errorf("status exits with 0 and %s is offered, but %w", name, err)}
	}
	b.verifiedPoints[name] = err == nil
	return err
}

// readPoint reads a point on a machine that has only the keys and the name of the location. It uses backup cat, which is
// cheaper than a restore and reads the same objects.
func (b *backupDamageRun) readPoint(point ...string) (*backupContents, error) {
	b.restoreCount++
	dir, err := os.MkdirTemp(b.dir, "offer")
	if err != nil {
		return nil, notRunError{err}
	}
	defer os.RemoveAll(dir)
	identity, err := age.GenerateX25519Identity()
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "bucket-credentials"), []byte(auditorCredentials), 0o600),
		os.WriteFile(filepath.Join(dir, "serve.json"), fmt.Appendf(nil, `{"backups": %q}`, b.location.path()),
			0o600)); err != nil {
		return nil, notRunError{err}
	}
	encrypted, err := b.runOnFreshMachine(b.withIdentityFlags(slices.Concat([]string{"backup", "cat"}, point,
		[]string{"--data", dir, "--scratch", dir, "--recipient", identity.Recipient().String()})...))
	if err != nil {
		return nil, err
	}
	return readEncryptedBackup(encrypted, identity)
}
