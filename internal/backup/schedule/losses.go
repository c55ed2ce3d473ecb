package schedule

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"parley/internal/backup/backupfiles"
	"parley/internal/backup/backuplog"
	"parley/internal/health"
	"parley/internal/text/textformat"
	"parley/realnet/serverdir"
)

// A new backup makes the latest point restorable again, but not the earlier points that were lost, and whatever deleted
// or damaged the backups may do so again. The ledger therefore keeps each loss, and parleyd status fails, until an
// operator acknowledges it. A loss is withdrawn only if the same backup reappears, as when a disk is mounted again.

// Loss is something that a server wrote to its backup location, and later found to be missing or damaged.
type Loss struct {
	Path string    `json:"path"` // or URL
	Why  string    `json:"problem"`
	At   time.Time `json:"noticed"`
}

func (l Loss) String() string { return l.Path + ": " + l.Why }

func (l Loss) id() string { return fmt.Sprint(l.At.UnixNano(), " ", l.Path) }

// operatorChoices holds the deletions and acknowledgements that commands pass to a server. It is stored in choicesFile,
// because the server may be stopped.
type operatorChoices struct {
	Deleted      []string `json:"deleted,omitempty"`      // names of backups
	Acknowledged []string `json:"acknowledged,omitempty"` // see Loss.id
}

const choicesFile = "backup-choices.json"

func loadOperatorChoices(data string) (c operatorChoices) {
	_ = loadJSON(data, choicesFile, &c) // most servers have no such file
	return c
}

// Acknowledge tells the server in a data directory that an operator has seen these losses.
func Acknowledge(data string, losses []Loss) error {
	c := loadOperatorChoices(data)
	l, _ := loadLedger(data)
	acknowledged := slices.DeleteFunc(l.Losses, func(loss Loss) bool { return !slices.Contains(c.Acknowledged, loss.id()) })
	c.Acknowledged = nil
	for _, loss := range slices.Concat(acknowledged, losses) {
		c.Acknowledged = append(c.Acknowledged, loss.id())
	}
	return saveJSON(data, choicesFile, c)
}

// announceDeletion tells the server that an operator is about to delete these leftovers, so that it doesn't report them
// as lost.
func announceDeletion(data string, leftovers []Leftover) error {
	c := loadOperatorChoices(data)
	l, _ := loadLedger(data)
	c.Deleted = slices.DeleteFunc(c.Deleted, func(name string) bool {
		return l.Backups[name] == nil && !slices.Contains(l.OfRemovedServers, name)
	})
	for _, leftover := range leftovers {
		c.Deleted = append(c.Deleted, strings.Replace(leftover.Name, PreRollbackSuffix, ".backup", 1))
	}
	return saveJSON(data, choicesFile, c)
}

func (l *backupLedger) dropAcknowledgedLosses(data string) {
	if len(l.Losses) > 0 {
		acknowledged := loadOperatorChoices(data).Acknowledged
		l.dropLosses(func(loss Loss) bool { return slices.Contains(acknowledged, loss.id()) })
	}
}

func (l *backupLedger) dropLosses(isChosen func(Loss) bool) {
	before := len(l.Losses)
	l.Losses = slices.DeleteFunc(l.Losses, isChosen)
	l.isEdited = l.isEdited || len(l.Losses) < before
}

func (s *scheduler) addLoss(name, why string) {
	loss := Loss{s.folder.Path(name), why, s.now().UTC()}
	s.log.Warn("a backup was lost or damaged", "file", loss.Path, "why", why)
	s.ledger.Losses = append(s.ledger.Losses, loss)
	s.ledger.isEdited = true
}

// describeLosses returns the status problem for the losses, or "" if there are none.
func (s *scheduler) describeLosses() string {
	losses := s.ledger.Losses
	if len(losses) == 0 {
		return ""
	}
	return fmt.Sprintf("%s: %v%s. Find the cause, such as a lifecycle rule, a clean-up job or the wrong disk, and then run "+
		"on %s:  %s", health.BackupsLost, losses[0], textformat.AndMore(len(losses)-1), serverdir.NodeName(s.folder.home.ID),
		s.data.Command("parleyd backup list --acknowledge"))
}

// findLostBackups compares the ledger with a new listing of the location.
func (s *scheduler) findLostBackups() {
	l := s.ledger
	listed := map[string]*backupFile{}
	for _, b := range s.folder.ownBackups {
		listed[b.name] = b
	}
	for _, name := range slices.Sorted(maps.Keys(l.Backups)) {
		e := l.Backups[name]
		before := *e
		b := listed[name]
		isOwn := strings.HasPrefix(name, s.folder.prefix)
		switch {
		case b == nil && e.IsWatched && isOwn && !s.mayHaveRemovedBackup(name):
			s.recordDamage(name, noLongerExists)
		case b == nil || b.verifiedAt.IsZero() || !isOwn:
		case b.verifyErr != nil:
			s.recordDamage(name, b.verifyErr.Error())
		case e.Damage != "":
			e.Damage = ""
			l.dropLosses(func(loss Loss) bool { return loss.Path == s.folder.Path(name) })
		}
		e.IsWatched = b != nil && isOwn
		l.isEdited = l.isEdited || *e != before
		if b == nil && l.remainingPeriod(name) <= 0 {
			delete(l.Backups, name)
			l.isEdited = true
		}
	}
	s.findLostBackupsOfRemovedServers()
	// Save the time of the check only occasionally, because a directory is listed every second.
	if now := s.now(); now.Sub(l.CheckedAt).Abs() >= bucketScanInterval || l.isEdited {
		l.CheckedAt = now.UTC()
		l.isEdited = true
	}
}

// findLostBackupsOfRemovedServers notices that a removed server's full backup is gone. After a move to a new machine,
// only those backups cover the past.
func (s *scheduler) findLostBackupsOfRemovedServers() {
	l := s.ledger
	var watched []string
	for _, leftover := range s.folder.Leftovers {
		if leftover.Kind == LeftoverRemovedServer && IsBackupName(leftover.Name) {
			watched = append(watched, leftover.Name)
		}
	}
	if len(watched) == 0 && len(l.OfRemovedServers) == 0 {
		return
	}
	if s.folder.watchesRemovedServers() {
		l.dropLosses(func(loss Loss) bool {
			return slices.ContainsFunc(watched, func(name string) bool { return loss.Path == s.folder.Path(name) })
		})
		for _, name := range l.OfRemovedServers {
			if !slices.Contains(s.folder.allBackupNames, name) &&
				!slices.Contains(loadOperatorChoices(s.data.Path).Deleted, name) {
				s.addLoss(name, noLongerExists)
			}
		}
	} else {
		watched = nil
	}
	l.isEdited = l.isEdited || !slices.Equal(watched, l.OfRemovedServers)
	l.OfRemovedServers = watched
}

// watchesRemovedServers reports whether this server checks the backups of removed servers. Only a cluster's sole server
// does, because with several, a missing backup may have been deleted with parleyd backup delete on another server.
func (f *Folder) watchesRemovedServers() bool {
	home, err := serverdir.LoadHome(f.data.Path) // f.home has the membership from when the server started
	return err == nil && len(home.Servers()) == 1 && !f.isFormerLocation
}

// hasUnacknowledgedMissingBackup reports whether one of the folder's backups is missing and no operator has
// acknowledged that. The backup may only have been moved, so its manifest, segments and attachments must stay.
func (l *backupLedger) hasUnacknowledgedMissingBackup(f *Folder) bool {
	for name, e := range l.Backups {
		isPending := func(loss Loss) bool { return loss.Path == f.Path(name) }
		isExpected := e.IsWatched || (e.Damage != "" && slices.ContainsFunc(l.Losses, isPending))
		if isExpected && !slices.Contains(f.allBackupNames, name) {
			return true
		}
	}
	return false
}

func (s *scheduler) recordDamage(name, why string) {
	e := s.ledger.Backups[name]
	if e.Damage == "" && !slices.Contains(loadOperatorChoices(s.data.Path).Deleted, name) {
		e.Damage = why
		s.addLoss(name, why)
	}
}

// lacksReportedDamage reports whether a command has found damage to a backup that the ledger tracks but still considers
// intact.
func (l *backupLedger) lacksReportedDamage(b *backupFile) bool {
	e := l.Backups[b.name]
	if e == nil || !e.IsWatched || e.Damage != "" || b.verifiedAt.IsZero() {
		return false
	}
	return b.verifyErr != nil || (e.MissingFiles != nil && b.missingFiles.Files-b.missingFiles.Unverified > *e.MissingFiles)
}

// mayHaveRemovedBackup reports whether the server itself may have renamed or pruned a backup that is gone. The ledger
// doesn't show that after a crash or a rollback.
func (s *scheduler) mayHaveRemovedBackup(name string) bool {
	if slices.Contains(s.folder.inheritedBackups, strings.TrimSuffix(name, ".backup")+PreRollbackSuffix) {
		return true
	}
	newer := 0
	for _, b := range s.folder.ownBackups {
		if b.prefix == s.folder.prefix && b.name > name && b.verifyErr == nil && !s.plan.isExtra(b.name) {
			newer++
		}
	}
	return newer >= s.plan.Keep && s.ledger.remainingPeriod(name) <= 0
}

// findLostAttachments records a loss if these backups are missing more attachments than at the previous check.
// Attachments that a backup never had don't count. Call it after each check. isCorrupt is true if the check has found a
// newly corrupt copy.
func (s *scheduler) findLostAttachments(backups []*backupFile, isCorrupt bool) {
	var worst backupfiles.MissingSummary
	for _, b := range backups {
		if !b.isIntact(s.now()) {
			continue
		}
		isWorse := s.ledger.setMissingFiles(b.name, b.missingFiles.Files-b.missingFiles.Unverified)
		if (isWorse || isCorrupt) && b.missingFiles.Files > worst.Files {
			worst = b.missingFiles
		}
	}
	if worst.Files > 0 {
		s.addLoss(backupfiles.FolderName, worst.Example+textformat.AndMore(int(worst.Files)-1))
	}
}

// setMissingFiles records how many attachments a backup lacks, and reports whether that is more than at the last check.
func (l *backupLedger) setMissingFiles(name string, count int64) (isWorse bool) {
	e := l.Backups[name]
	if e == nil || (e.MissingFiles != nil && *e.MissingFiles == count) {
		return false
	}
	isWorse = e.MissingFiles != nil && count > *e.MissingFiles
	e.MissingFiles = &count
	l.isEdited = true
	return isWorse
}

// findLostSegments records new damage to the objects of continuous backup that any full backup needs.
func (s *scheduler) findLostSegments() {
	if !s.segments.isSurveyed {
		return
	}
	l := s.ledger
	reported := map[bool][]uint64{true: l.DamagedSegments, false: l.DamagedAttachments} // by IsSegment
	current := map[bool][]uint64{}
	oldest := s.oldestIndex()
	var found []backuplog.DamagedObject
	for _, d := range s.segments.checker.DamagedObjects(0) {
		_, isReported := slices.BinarySearch(reported[d.IsSegment], d.Index)
		isNew := !isReported && d.Index > oldest && !d.WasNeverCopied
		if isNew {
			found = append(found, d)
		}
		if isNew || isReported {
			current[d.IsSegment] = append(current[d.IsSegment], d.Index)
		}
	}
	if len(found) > 0 {
		s.addLoss(found[0].Path, "it "+found[0].Why+textformat.AndMore(len(found)-1))
	}
	l.isEdited = l.isEdited || len(current[true]) != len(l.DamagedSegments) || len(current[false]) != len(l.DamagedAttachments)
	l.DamagedSegments = current[true]
	l.DamagedAttachments = current[false]
}
