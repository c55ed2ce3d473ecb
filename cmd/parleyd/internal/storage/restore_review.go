package storage

import (
	"crypto/hmac"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backuplog"
	"parley/internal/terminal/overview"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/wire"
)

// A restore must never silently lose data or bring back revoked access. Before it writes anything, it reviews the
// backup: it compares it with any later data that is available (restore_later.go). It stops if it would omit newer
// data, or if the operator hasn't chosen what happens to later erasures. Otherwise it starts the new log with commands
// that reapply the later revocations.

// restoreChoices holds the flags that choose how a restore handles data that is newer than the backup.
type restoreChoices struct {
	acceptLoss     bool
	erasurePolicy  string
	erasuresToUndo []string // the accounts and rooms of --undo-erasure
	laterSources   []string
}

// The values of --erasures.
const (
	keepErasures = "keep"
	undoErasures = "undo"
)

func (c *restoreChoices) addFlags(cmd *cobra.Command) {
	fl := cmd.Flags()
	fl.BoolVar(&c.acceptLoss, "accept-loss", false,
		"continue even if newer data is left out or can't be read, or attachments are missing")
	fl.StringVar(&c.erasurePolicy, "erasures", "",
		"what happens to data that was erased after the backup: pass `keep` to erase it again, or undo to bring it back")
	fl.StringArrayVar(&c.erasuresToUndo, "undo-erasure", nil,
		"bring back the account or #room with this `NAME`, and keep the other erasures (repeatable)")
	fl.StringArrayVar(&c.laterSources, "later", nil,
		"also look for later revocations and erasures in `SOURCE`: a backup, a backup location or a data directory (repeatable)")
}

func (c *restoreChoices) validate() error {
	switch {
	case !slices.Contains([]string{"", keepErasures, undoErasures}, c.erasurePolicy):
		return cli.Usage("--erasures must be keep or undo, not %.40q", c.erasurePolicy)
	case c.erasurePolicy == undoErasures && len(c.erasuresToUndo) > 0:
		return cli.Usage("--undo-erasure cannot be combined with --erasures undo, which undoes all of them")
	}
	return nil
}

// restoreReview is the comparison of a backup with later data.
type restoreReview struct {
	*restoreChoices
	backup  *backup.Backup
	point   backuplog.RestorePoint // the end of the backup
	history chat.History
	scratch string // the parent of temporary directories

	isOwnData bool // the backup is an export of the recovered server

	diff *chat.HistoryDiff
	// onlyRoom limits the comparison to one room. It is 0 for the whole cluster.
	onlyRoom  chat.ConversationID
	locations []*backupLocation // the backup locations that were read
	// lastIndexByCluster maps the abbreviated ID of each cluster that the later data descends from to its last log
	// index.
	lastIndexByCluster map[string]uint64

	comparedSources    []string          // descriptions of the later data that was read
	indexReadByCluster map[string]uint64 // the last log index read, by cluster
	omittedNewerData   []newerData       // newer data that the restore would omit unasked
	unreadableData     []unreadableLaterData

	unappliedChanges  []chat.PostBackupChange // later changes that could not be reapplied
	locksOutAllAdmins bool                    // the revocations leave no administrator who can sign in
	adminToReset      string                  // the administrator who gets a reset link
}

// newerData describes data that is newer than the backup, and how to restore it instead.
type newerData struct{ what, remedy string }

// unreadableLaterData is later data that could not be read. If trying again may help, the restore stops.
type unreadableLaterData struct {
	err          error
	mayRetryHelp bool
}

func newRestoreReview(choices *restoreChoices, b *backup.Backup, scratch string) (*restoreReview, error) {
	history, err := b.History()
	return &restoreReview{restoreChoices: choices, backup: b, history: history, scratch: scratch,
		diff: chat.NewHistoryDiff(history), lastIndexByCluster: map[string]uint64{},
		point: unhashedPoint(b.Head.Index, b.Head.Taken), indexReadByCluster: map[string]uint64{}}, err
}

// check completes the comparison, and fails unless the operator has made every choice that the review needs.
func (r *restoreReview) check() error {
	r.readUndoneRooms()
	var problems, remedies []string
	for _, n := range r.omittedNewerData {
		if !r.acceptLoss {
			problems = append(problems, n.what)
			remedies = append(remedies, n.remedy)
		}
	}
	for _, u := range r.unreadableData {
		if u.mayRetryHelp && !r.acceptLoss {
			problems = append(problems, cli.OneLine(u.err.Error()))
			remedies = append(remedies, unreadableDataRemedy(u.err))
		}
	}
	if len(problems) > 0 {
		remedies = append(slices.Compact(remedies), "To continue anyway, add --accept-loss.")
		return cli.Fail(cli.ExitNo, fmt.Errorf("this restore would leave out newer data: %s", strings.Join(problems, "; ")),
			"nothing was changed.\n"+strings.Join(remedies, "\n")+r.askForErasureChoice())
	}
	for _, name := range r.erasuresToUndo {
		if !slices.ContainsFunc(r.laterErasures(), func(c chat.PostBackupChange) bool { return isChangeNamed(c, name) }) {
			return cli.Fail(cli.ExitUsage, fmt.Errorf("--undo-erasure %.40q: no such account or room was erased later", name),
				"nothing was changed"+r.listChanges("\nThese were erased:", r.laterErasures(), describeErasure))
		}
	}
	if choice := r.askForErasureChoice(); choice != "" {
		return cli.Fail(cli.ExitUsage, errors.New("choose whether to bring back data that was erased after this backup"),
			"nothing was changed."+choice)
	}
	return nil
}

// askForErasureChoice returns a text that asks the operator whether to keep or undo later erasures. It returns "" if
// there are none or the operator has already chosen.
func (r *restoreReview) askForErasureChoice() string {
	erasures := r.laterErasures()
	if len(erasures) == 0 || r.erasurePolicy != "" || len(r.erasuresToUndo) > 0 {
		return ""
	}
	return r.listChanges("\nErased after the backup:", erasures, describeErasure) +
		"\nAdd --erasures keep to erase all of this again, --erasures undo to bring it back, " +
		"or --undo-erasure NAME to bring back only one account or room."
}

func (r *restoreReview) laterErasures() []chat.PostBackupChange {
	return r.changesMatching(func(c chat.PostBackupChange) bool { return c.Kind.IsErasure() })
}

func (r *restoreReview) changesMatching(matches func(chat.PostBackupChange) bool) []chat.PostBackupChange {
	return slices.DeleteFunc(r.diff.Changes(), func(c chat.PostBackupChange) bool { return !matches(c) })
}

func isChangeNamed(c chat.PostBackupChange, name string) bool {
	return c.Name != "" && strings.EqualFold(c.Name, name)
}

// isErasureUndone reports whether the operator has chosen to undo the erasures with the same name as c.
func (r *restoreReview) isErasureUndone(c chat.PostBackupChange) bool {
	return r.erasurePolicy == undoErasures ||
		slices.ContainsFunc(r.erasuresToUndo, func(name string) bool { return isChangeNamed(c, name) })
}

// isChangeKept reports whether the restore reapplies a later change. A deleted account is suspended only if the restore
// brings it back.
func (r *restoreReview) isChangeKept(c chat.PostBackupChange) bool {
	if c.Kind == chat.PostBackupDeparture {
		return r.isErasureUndone(c)
	}
	return !c.Kind.IsErasure() || !r.isErasureUndone(c)
}

func (r *restoreReview) laterRevocations() []chat.PostBackupChange {
	return r.changesMatching(func(c chat.PostBackupChange) bool {
		return c.Kind == chat.PostBackupAccess || (c.Kind == chat.PostBackupDeparture && r.isChangeKept(c))
	})
}

func (r *restoreReview) laterSettings() []chat.PostBackupChange {
	return r.changesMatching(func(c chat.PostBackupChange) bool { return c.Kind == chat.PostBackupSetting })
}

func (r *restoreReview) keptErasures() []chat.PostBackupChange {
	return r.changesMatching(func(c chat.PostBackupChange) bool { return c.Kind.IsErasure() && r.isChangeKept(c) })
}

func (r *restoreReview) undoneErasures() []chat.PostBackupChange {
	return r.changesMatching(func(c chat.PostBackupChange) bool { return c.Kind.IsErasure() && !r.isChangeKept(c) })
}

// amendBackup makes the restore start the new cluster's log with the reapplied changes and an audit log entry. Given
// the same backup, later data and choices, all initial servers compute the same commands. It must be called only once.
func (r *restoreReview) amendBackup(birth *serverdir.Birth, did string) {
	mark := r.backup.Snapshot.Mark
	plan := chat.NewRestorePlan(r.history.State, uint64(mark.Index), int64(mark.Time), int64(birth.Epoch))
	hadAdmin := plan.CanAdminSignIn()
	plan.AddAuditEntry(did + r.summariseLaterChanges())
	plan.DropPendingWork()
	for _, c := range r.changesMatching(r.isChangeKept) {
		if !plan.Reapply(c) {
			r.unappliedChanges = append(r.unappliedChanges, c)
		}
	}
	r.locksOutAllAdmins = hadAdmin && !plan.CanAdminSignIn()
	if r.locksOutAllAdmins {
		r.adminToReset = plan.ResetAdmin(wire.HashInvite(adminResetCode(birth)))
	}
	r.backup.Amend(plan.Commands)
}

// describeRestoreForAudit describes the restore of a backup for the audit log.
func describeRestoreForAudit(b *backup.Backup) string {
	return fmt.Sprintf("restored the cluster to log entry %d, from %s", b.Head.Index, b.Head.Taken.Format(time.RFC3339))
}

func (r *restoreReview) summariseLaterChanges() (text string) {
	for _, part := range []struct {
		verb, noun string
		changes    []chat.PostBackupChange
	}{
		{"keeping", "later revocation", r.laterRevocations()},
		{"keeping", "later setting", r.laterSettings()},
		{"keeping", "later erasure", r.keptErasures()},
		{"undoing", "later erasure", r.undoneErasures()},
	} {
		if len(part.changes) > 0 {
			text += ", " + part.verb + " " + overview.Count(len(part.changes), part.noun)
		}
	}
	return text
}

// adminResetCode derives the code of the administrator's password reset link from the cluster's secret, so that all
// initial servers compute the same code.
func adminResetCode(birth *serverdir.Birth) []byte {
	mac := hmac.New(sha256.New, birth.Secret)
	mac.Write([]byte("parley reset after a restore\n"))
	return mac.Sum(nil)[:wire.InviteLen]
}

// report says what the restore has done about later changes. dir is the new data directory.
func (r *restoreReview) report(w io.Writer, dir string) {
	describe := func(c chat.PostBackupChange) string { return describeChange(c, cli.DirOf(dir)) }
	var text string
	for _, n := range r.omittedNewerData {
		text += "\nLeft out: " + n.what + "."
	}
	text += r.listChanges("\nAccess that was revoked after the backup stays revoked:", r.laterRevocations(), describe)
	text += r.listChanges("\nSettings that became safer after the backup stay that way:", r.laterSettings(), describe)
	text += r.listChanges("\nThese don't work, because they were created or resumed after the backup:", r.diff.StoppedIntegrations(), describe)
	text += r.listChanges("\nErased again:", r.keptErasures(), describeErasure)
	text += r.listChanges("\nBrought back, although it was erased after the backup:", r.undoneErasures(), describeErasure)
	text += r.listChanges("\nwarning: these could not be repeated, so repeat them once the server is running:",
		r.unappliedChanges, describe)
	for _, c := range r.undoneRoomDeletions() {
		if unseen := r.diff.DescribeUnknownChanges(c); unseen != "" {
			text += "\nwarning: " + cli.OneLine(unseen)
		}
	}
	for _, u := range r.unreadableData {
		text += "\nwarning: " + cli.OneLine(u.err.Error())
	}
	switch {
	case len(r.comparedSources) == 0 && r.isOwnData:
		text += "\nRepeat any recent offboarding, suspension, sign-out or erasure, which may have reached only the lost servers."
	case len(r.comparedSources) == 0:
		text += fmt.Sprintf("\nwarning: nothing is known about changes after %s. "+
			"Repeat any later suspensions, sign-outs, password or token changes and erasures once the server is running",
			r.backup.Head.Taken.Format(time.RFC3339))
	case len(r.laterRevocations())+len(r.laterSettings())+len(r.laterErasures()) == 0:
		text += "\nNothing was revoked or erased later, according to " + strings.Join(r.comparedSources, " and ") + "."
	}
	fmt.Fprint(w, strings.TrimPrefix(text+"\n", "\n"))
}

func (r *restoreReview) listChanges(heading string, list []chat.PostBackupChange,
	describe func(chat.PostBackupChange) string) string {
	if len(list) == 0 {
		return ""
	}
	for _, c := range list {
		heading += "\n  " + describe(c)
	}
	return heading
}

// reportLockout prints how an administrator can regain access. It needs the keys in the new data directory.
func (r *restoreReview) reportLockout(w io.Writer, dir string) error {
	if !r.locksOutAllAdmins {
		return nil
	}
	if r.adminToReset == "" {
		fmt.Fprintf(w, "warning: no administrator can sign in. Once the server is running, undo a change above, "+
			"or appoint one with:  %s\n", cli.DirOf(dir).Command("parleyd user role NAME admin"))
		return nil
	}
	home, err := serverdir.LoadHome(dir)
	keys, unread := realnet.ReadKeys(dir)
	if err := errors.Join(err, unread); err != nil {
		return cli.ExplainDataError(dir, err)
	}
	link := trust.ResetLink{Invitation: cli.Invitation(keys, adminResetCode(&home.Birth)), Name: r.adminToReset}
	fmt.Fprintf(w, "No administrator can sign in, so %s can choose a new password with this secret link, "+
		"which is single-use and expires in 7 days. Paste it into parley reset:\n  %s\n", r.adminToReset, link)
	return nil
}
