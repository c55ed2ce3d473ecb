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

// The oracle also holds Parley to what parleyd backup list offers. While status exits with 0, every offered point must
// restore, and a point must stay on offer for its period. Only a loss that status has reported, that the administrators
// were told about and that the operator has acknowledged excuses either.

const (
	offersAreTrue = "backup list offers what can be restored"
	offersLast    = "a backup stays for its period"
	lossIsTold    = "lost backups are reported"

	lossProblem = "backups were lost or damaged"
	// toldWithin allows for two of the server's health checks.
	toldWithin = 30 * time.Second
)

// offers is the output of parleyd backup list --json.
type offers struct {
	Backups []offeredBackup
	Ranges  []offeredRange
}

type offeredBackup struct {
	Name, Problem string
	Taken         time.Time
	Index         uint64
}

type offeredRange struct {
	From, To struct {
		Index uint64
		Time  time.Time
	}
}

// offerState is what the oracle remembers between rounds.
type offerState struct {
	promised offers // the last ones, or none if a loss was acknowledged since
	// The backups between these times have a short period. The others have a week, which is longer than any run.
	shortFrom, shortUntil time.Time

	damagedAt, noticeBy time.Time // of the latest damage; zero if there was none
	acknowledged        int

	verified map[string]bool // the points that were restored since an object was last damaged or deleted
	objects  []string        // in the location at that time
}

// noteDamage allows the offers to be wrong for a while.
func (o *offerState) noteDamage(noticedWithin time.Duration) {
	o.damagedAt = time.Now()
	o.noticeBy = o.damagedAt.Add(noticedWithin)
	o.verified = nil
}

// checkOffers ends a round.
func (b *backupRun) checkOffers() error {
	for {
		if err := b.awaitHealthy(); err != nil {
			return err
		}
		err := b.compareOffers()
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

func (b *backupRun) backupProblem() string {
	status, _ := b.statusOf(b.server) // claimOfStatus fails too
	return status.GetBackups().GetError()
}

// attendToLoss does what status asks of the operator, once a loss is the only problem left.
func (b *backupRun) attendToLoss() error {
	problem := b.backupProblem()
	if !strings.HasPrefix(problem, lossProblem) {
		return nil
	} else if b.damagedAt.IsZero() || b.statusOn(b.server) == nil {
		return checkError{lossIsTold, fmt.Errorf("nothing was damaged or status exits with 0, but the server says: %s", problem)}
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
	b.acknowledged++
	b.promised = offers{}
	return b.command(b.server, "backup", "list", "--acknowledge")()
}

func (b *backupRun) compareOffers() error {
	text, err := b.operate(b.server, "", "backup", "list", "--json")
	var now offers
	if err == nil {
		err = json.Unmarshal([]byte(text), &now)
	}
	if err != nil {
		return err
	}
	now.Backups = slices.DeleteFunc(now.Backups, func(o offeredBackup) bool { return o.Problem != "" })
	if len(now.Backups) == 0 {
		return checkError{offersAreTrue, errors.New("status exits with 0, but no backup is offered")}
	} else if err := b.findBrokenPromise(now); err != nil {
		return checkError{offersLast, fmt.Errorf("status exits with 0, but %w", err)}
	} else if err := b.restoreOffers(now); err != nil {
		return err
	}
	b.promised = now
	return nil
}

func (b *backupRun) findBrokenPromise(now offers) error {
	isShort := func(taken time.Time) bool { return !taken.Before(b.shortFrom) && !taken.After(b.shortUntil) }
	for _, old := range b.promised.Backups {
		if !isShort(old.Taken) && !slices.ContainsFunc(now.Backups, func(o offeredBackup) bool { return o.Name == old.Name }) {
			return fmt.Errorf("%s is gone after %v", old.Name, time.Since(old.Taken).Round(time.Second))
		}
	}
	for _, old := range b.promised.Ranges {
		covers := func(r offeredRange) bool { return r.From.Index <= old.From.Index && old.To.Index <= r.To.Index }
		if !isShort(old.From.Time) && !slices.ContainsFunc(now.Ranges, covers) {
			return fmt.Errorf("some points from %d to %d are gone", old.From.Index, old.To.Index)
		}
	}
	return nil
}

// restoreOffers restores every full backup, and enough points to replay every segment: the end of each range, and the
// point before each full backup in it. It adds a random point of each range.
func (b *backupRun) restoreOffers(now offers) error {
	objects, err := b.location.names()
	if err != nil {
		return notRunError{err}
	}
	if b.verified == nil || slices.ContainsFunc(b.objects, func(name string) bool { return !slices.Contains(objects, name) }) {
		b.verified = map[string]bool{}
	}
	b.objects = objects
	var points []uint64
	for _, r := range now.Ranges {
		points = append(points, r.To.Index, r.From.Index+b.random.Uint64N(r.To.Index-r.From.Index))
	}
	for _, o := range now.Backups {
		if err := b.restoreOffer(o.Index, o.Name); err != nil {
			return err
		}
		if slices.ContainsFunc(now.Ranges, func(r offeredRange) bool { return r.From.Index < o.Index && o.Index <= r.To.Index }) {
			points = append(points, o.Index-1)
		}
	}
	for _, index := range points {
		if err := b.restoreOffer(index, "--at", fmt.Sprint(index)); err != nil {
			return err
		}
	}
	return nil
}

// restoreOffer requires that a point has exactly the letters up to a log index.
func (b *backupRun) restoreOffer(index uint64, point ...string) error {
	name := strings.Join(point, " ")
	if b.verified[name] {
		return nil
	}
	restored, err := b.readPoint(point...)
	for i := 0; err == nil && i < len(b.x.letters); i++ {
		l := b.x.letters[i]
		isIncluded := uint64(l.at.Index) <= index
		if isIncluded != (restored.texts[l.word] == 1) {
			err = fmt.Errorf("it has the message at index %d %d times", l.at.Index, restored.texts[l.word])
		} else if isIncluded && l.file != nil && restored.files[l.file.Name] != l.file.Sum {
			err = fmt.Errorf("it lacks the attachment of the message at index %d", l.at.Index)
		}
	}
	if err != nil && !errors.As(err, new(notRunError)) {
		return checkError{offersAreTrue, fmt.Errorf("status exits with 0 and %s is offered, but %w", name, err)}
	}
	b.verified[name] = err == nil
	return err
}

// readPoint reads a point on a machine that has only the keys and the name of the location. It uses backup cat, which is
// cheaper than a restore and reads the same objects.
func (b *backupRun) readPoint(point ...string) (*snapshot, error) {
	b.restores++
	dir, err := os.MkdirTemp(b.dir, "offer")
	if err != nil {
		return nil, notRunError{err}
	}
	defer os.RemoveAll(dir)
	identity, err := age.GenerateX25519Identity()
	if err := errors.Join(err, os.WriteFile(filepath.Join(dir, "bucket-credentials"), []byte(auditorCredentials), 0o600),
		os.WriteFile(filepath.Join(dir, "serve.json"), fmt.Appendf(nil, `{"backups": %q}`, b.location.path()), 0o600)); err != nil {
		return nil, notRunError{err}
	}
	encrypted, err := b.runElsewhere(b.withKeys(slices.Concat([]string{"backup", "cat"}, point,
		[]string{"--data", dir, "--scratch", dir, "--recipient", identity.Recipient().String()})...))
	if err != nil {
		return nil, err
	}
	return readEncryptedBackup(encrypted, identity)
}
