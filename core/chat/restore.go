package chat

import (
	"cmp"
	"slices"
	"strings"

	"parley/core/chat/internal/codec"
)

// A restored cluster must be confirmed before it uses the external resources that it has inherited.
//
// Operators test restores next to the live cluster, and a backup contains that cluster's bucket, domain, push
// subscriptions and SSO refresh tokens. A test cluster that used them could delete the live cluster's files, notify
// users twice or invalidate tokens by rotating them.
//
// Each of these features therefore records the epoch or log position at which it was configured. A restored cluster has
// a new epoch and knows where its inherited log ends, so it can recognise inherited settings without any change to the
// backup. Until ConfirmRestore updates those records, it only reads the bucket, orders no certificates, refreshes no
// SSO tokens and sends no notifications. It also holds inherited scheduled messages. Any new feature with effects
// outside the cluster must wait for the confirmation too.

// restores holds the state that is kept only so that a restore can compare it with a backup.
type restores struct {
	s *State

	deletedRoomAccess rowSet[roomAccess]
}

// ConfirmRestore is an operator's confirmation that a restored cluster replaces the cluster that it was restored from.
type ConfirmRestore struct {
	Epoch uint64 // epoch of the restored cluster
}

func (ConfirmRestore) info() Info {
	return Info{Kind: 48, Name: "confirmrestore", Level: Teams, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c ConfirmRestore) fields(v *codec.Visitor) Command {
	v.Number(&c.Epoch)
	return c
}

func (ConfirmRestore) audit(*Outcome) string {
	return "confirmed that this cluster replaces the one that it was restored from"
}

func (c ConfirmRestore) apply(s *State, x execution) {
	SetBucket{URL: s.files.Bucket().URL, Epoch: c.Epoch}.apply(s, x)
	s.notifications.confirmWebPushAfterRestore(c.Epoch, x.out)
	s.sso.confirmProviderAfterRestore(c.Epoch)
	s.mail.confirmRestore(c.Epoch)
	s.schedules.confirmRestore(x.at, c.Epoch)
	if s.certificates.domain != nil {
		next := s.certificates.domain.Clone()
		next.Since = x.at.Index
		s.certificates.putDomain(next)
	}
}

// Work that was pending in a backup may have been done since, and no newer state reliably shows whether it was. A
// restore therefore drops that work. If someone may be waiting for it, a notice tells them that the outcome is unknown.
// Scheduled messages are held instead (see scheduled_fire.go).

// hasPendingWork reports whether the state has work with effects outside the cluster.
func (re *restores) hasPendingWork(now int64) bool {
	s := re.s
	hasBotWork := s.interactions.hasPending(now) || !s.privateItems.IsEmpty() || s.bots.hasPendingEnvelopes()
	return hasBotWork || s.mail.hasPending() || s.notifications.AlertCount() > 0
}

func (re *restores) dropPendingWork(at Stamp, out *Outcome) {
	s := re.s
	s.interactions.dropPending(at)
	s.privateItems.discardAll(out)
	s.bots.skipPendingEnvelopes(at)
	s.notifications.dropAllAlerts(everyAlert)
	s.mail.dropPending()
}

// A restore writes the first entries of the new cluster's log itself, so that they are applied before any client is
// served. A HistoryDiff decides what they contain. They are ordinary operator commands if those have exactly the right
// effect, and otherwise AmendRestore and RestrictRestore.

// RestorePlan builds the commands with which a restored cluster's log begins.
type RestorePlan struct {
	// Commands is the result so far. Each command takes one log entry.
	Commands []Command

	state     *State // the backup's state with Commands applied
	lastStamp Stamp  // log index and time of the last command
}

// NewRestorePlan starts a plan for a backup that ends at the given log index and cluster time, and takes ownership of
// its state. date is the time of the restore.
func NewRestorePlan(restored *State, index uint64, timeNs, date int64) *RestorePlan {
	p := &RestorePlan{state: restored, lastStamp: Stamp{Index: index, Time: timeNs, Date: date}}
	if restored.Level() < levelAuditLog { // earlier levels have no audit log and no erasure
		p.add(Raise{Level: levelAuditLog})
	}
	return p
}

// Reapply adds the commands that reapply a change from after the backup, and reports whether all of them succeed.
func (p *RestorePlan) Reapply(change PostBackupChange) bool {
	p.raiseToMinFeatureLevel()
	succeeded := true
	for _, cmd := range change.commands {
		succeeded = p.add(cmd) && succeeded
	}
	return succeeded
}

// raiseToMinFeatureLevel raises the feature level to the minimum at which servers serve clients. The first leader would
// do that anyway, and doing it first means that no restriction has to handle a lower level.
func (p *RestorePlan) raiseToMinFeatureLevel() {
	if p.state.Level() < FloorLevel {
		p.add(Raise{Level: FloorLevel})
	}
}

// DropPendingWork drops the work that was pending in the backup. See hasPendingWork.
func (p *RestorePlan) DropPendingWork() {
	if p.state.restores.hasPendingWork(p.lastStamp.Time) {
		p.raiseToMinFeatureLevel()
		p.add(RestrictRestore{Op: restrictPending})
	}
}

// AddAuditEntry adds a command that describes the restore in the audit log.
func (p *RestorePlan) AddAuditEntry(text string) { p.add(AmendRestore{Op: amendRecord, Body: text}) }

// CanAdminSignIn reports whether at least one administrator has the credentials that are needed to sign in to the
// restored cluster.
func (p *RestorePlan) CanAdminSignIn() bool {
	s := p.state
	return slices.ContainsFunc(s.byKey, func(a *account) bool {
		hasPassword := a.hasPassword() && a.hash != revokedPassword && !a.hasLostFactors()
		hasOwnMethod := (hasPassword || len(a.factors().passkeys) > 0) && !s.auth.mustLink(a)
		return s.admin.isActive(a) && (s.settings.OpenAuth || s.sso.isLinked(a) || hasOwnMethod)
	})
}

// hasLostFactors reports whether an account requires 2FA, but has no code that could accompany a password.
func (a *account) hasLostFactors() bool {
	return a.hasFactors() && a.factors().app.id == 0 && a.factors().recoveryHashes == ""
}

// ResetAdmin adds a reset link for the oldest active administrator who can use one, and returns that administrator's
// name. It returns "" if there is none.
func (p *RestorePlan) ResetAdmin(code InviteHash) string {
	s := p.state
	for _, a := range s.accounts {
		if !s.admin.isActive(a) || s.sso.isLinked(a) {
			continue
		}
		// Remove 2FA, which would block the reset link, and the password, which would otherwise be enough on its own.
		if a.hasLostFactors() {
			p.add(RestrictRestore{Op: restrictPassword, Account: a.uid})
			p.add(ResetFactors{a.name})
		}
		if p.add(CreateReset{a.name, code, MaxResetLifeNs}) {
			return a.name
		}
	}
	return ""
}

func (p *RestorePlan) add(cmd Command) bool {
	if IsOperatorCommand(cmd) {
		cmd = ByOperator{Seq: p.state.admin.operatorSeq + 1, Command: cmd, Date: p.lastStamp.Date}
	}
	p.Commands = append(p.Commands, cmd)
	p.lastStamp.Index++
	p.lastStamp.Level = RestoreEntryLevel(p.state.Level(), cmd)
	var out Outcome
	p.state.ApplyInternal(p.lastStamp, cmd, &out)
	return out.Result.Code == OK
}

// RestoreEntryLevel returns the feature level of the log entry for a command of a RestorePlan. previous is the level of
// the preceding entry, or of the backup.
func RestoreEntryLevel(previous uint8, cmd Command) uint8 {
	raise, _ := cmd.(Raise)
	return max(previous, raise.Level, FirstLevel)
}

// If the backup key or location was changed after the backup, a restore can trust neither the old value nor the new
// one, which may be an attacker's. It therefore sets UnconfirmedRecipient. Servers then take no backups and report that
// as a problem, until an operator sets backup-recipient.

func (c *historyComparison) compareBackups() {
	was := c.restored
	later := c.newer
	keysOf := func(s *State) []string { return slices.Sorted(strings.SplitSeq(s.backupRecipient, ",")) }
	// If encryption was only turned off, the backup's key is the stricter choice.
	hasNewKey := later.backupRecipient != "" && !slices.Equal(keysOf(was), keysOf(later))
	hasMoved := later.backupLocation != was.backupLocation && (later.backupLocation != "" || !c.hasDiverged)
	if was.backupRecipient == UnconfirmedRecipient || (!hasNewKey && !hasMoved) {
		return
	}
	change := saferSetting("backups wait for an operator, because their key or location was changed after the backup")
	choose := func(purpose, name, value string) {
		change.Remedies = append(change.Remedies, remedy(purpose, "parleyd set %s %s", name, value))
	}
	if hasMoved {
		choose("If the later location is yours, first run", BackupLocationName, cmp.Or(later.backupLocation, defaultBackupLocation))
	}
	if hasNewKey && later.backupRecipient != UnconfirmedRecipient {
		choose("If the later key is yours, resume with", backupRecipientName, later.backupRecipient)
	}
	if was.backupRecipient != "" {
		choose("To resume with the backup's key", backupRecipientName, was.backupRecipient)
	} else {
		choose("To resume without encryption, with backup-continuous off", backupRecipientName, "off")
	}
	notice := "The servers were restored from a backup, and " + change.Text + "."
	for _, r := range change.Remedies {
		notice += " " + r.Purpose + ": `" + strings.Join(r.Command, " ") + "`."
	}
	c.recordChange(change, RestrictRestore{Op: restrictBackups, Text: notice})
}

// suspendBackups stops backups until an operator sets backup-recipient, and notifies the administrators.
func suspendBackups(s *State, at Stamp, notice string) {
	backupRecipientText.set(s, at, UnconfirmedRecipient)
	if notice != "" && validText(notice) {
		s.schedules.queueNotice(s.successorOrAdmins(nil), strings.Clone(notice))
	}
}
