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

// A restore never makes things worse silently. Before it writes anything, it compares the backup with any later data
// that is at hand (restore_later.go). It stops if it would leave out newer data, or if the operator hasn't chosen what
// happens to later erasures. Otherwise it begins the new log with the commands that keep revoked access revoked.

// restoreChoices holds the flags with which an operator answers a review.
type restoreChoices struct {
	acceptLoss bool
	erasures   string
	undone     []string // the accounts and rooms of --undo-erasure
	later      []string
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
	fl.StringVar(&c.erasures, "erasures", "",
		"what happens to data that was erased after the backup: pass `keep` to erase it again, or undo to bring it back")
	fl.StringArrayVar(&c.undone, "undo-erasure", nil,
		"bring back the account or #room with this `NAME`, and keep the other erasures (repeatable)")
	fl.StringArrayVar(&c.later, "later", nil,
		"also look for later revocations and erasures in `SOURCE`: a backup, a backup location or a data directory (repeatable)")
}

func (c *restoreChoices) validate() error {
	switch {
	case !slices.Contains([]string{"", keepErasures, undoErasures}, c.erasures):
		return cli.Usage("--erasures must be keep or undo, not %.40q", c.erasures)
	case c.erasures == undoErasures && len(c.undone) > 0:
		return cli.Usage("--undo-erasure cannot be combined with --erasures undo, which undoes all of them")
	}
	return nil
}

// review is the comparison of a backup with later data.
type review struct {
	*restoreChoices
	backup  *backup.Backup
	point   backuplog.RestorePoint // the end of the backup
	history chat.History
	scratch string // the parent of temporary directories

	isOwnData bool // the backup is an export of the recovered server

	diff *chat.HistoryDiff
	// onlyRoom limits the comparison to one room. It is 0 for the whole cluster.
	onlyRoom  chat.ConversationID
	locations []*backupLocation // those that were read
	// laterEnds has the clusters that the later data descends from, by abbreviated ID, with their last log indexes.
	laterEnds map[string]uint64

	compared []string          // the later data that was read
	readTo   map[string]uint64 // how far each cluster's later data was read
	newer    []newerData       // what the restore leaves out without having been asked to
	unread   []unreadData

	failed     []chat.PostBackupChange // that could not be repeated
	isLockout  bool                    // the revocations leave no administrator who can sign in
	resetAdmin string                  // the administrator who gets a reset link
}

// newerData describes data that is newer than the backup, and how to restore it instead.
type newerData struct{ what, remedy string }

// unreadData is later data that could not be read. If trying again may help, the restore stops.
type unreadData struct {
	err       error
	isFixable bool
}

func newReview(choices *restoreChoices, b *backup.Backup, scratch string) (*review, error) {
	history, err := b.History()
	return &review{restoreChoices: choices, backup: b, history: history, scratch: scratch,
		diff: chat.NewHistoryDiff(history), laterEnds: map[string]uint64{},
		point: pointOf(b.Head.Index, b.Head.Taken), readTo: map[string]uint64{}}, err
}

// check completes the comparison, and fails unless the operator has made every choice that the review needs.
func (r *review) check() error {
	r.readUndoneRooms()
	var problems, remedies []string
	for _, n := range r.newer {
		if !r.acceptLoss {
			problems = append(problems, n.what)
			remedies = append(remedies, n.remedy)
		}
	}
	for _, u := range r.unread {
		if u.isFixable && !r.acceptLoss {
			problems = append(problems, cli.OneLine(u.err.Error()))
			remedies = append(remedies, unreadRemedy(u.err))
		}
	}
	if len(problems) > 0 {
		remedies = append(slices.Compact(remedies), "To continue anyway, add --accept-loss.")
		return cli.Fail(cli.ExitNo, fmt.Errorf("this restore would leave out newer data: %s", strings.Join(problems, "; ")),
			"nothing was changed.\n"+strings.Join(remedies, "\n")+r.erasureChoice())
	}
	for _, name := range r.undone {
		if !slices.ContainsFunc(r.erasuresFound(), func(c chat.PostBackupChange) bool { return isNamed(c, name) }) {
			return cli.Fail(cli.ExitUsage, fmt.Errorf("--undo-erasure %.40q: no such account or room was erased later", name),
				"nothing was changed"+r.listChanges("\nThese were erased:", r.erasuresFound(), describeErasure))
		}
	}
	if choice := r.erasureChoice(); choice != "" {
		return cli.Fail(cli.ExitUsage, errors.New("choose whether to bring back data that was erased after this backup"),
			"nothing was changed."+choice)
	}
	return nil
}

// erasureChoice asks for a choice about later erasures. It returns "" if there are none or the operator has chosen.
func (r *review) erasureChoice() string {
	erasures := r.erasuresFound()
	if len(erasures) == 0 || r.erasures != "" || len(r.undone) > 0 {
		return ""
	}
	return r.listChanges("\nErased after the backup:", erasures, describeErasure) +
		"\nAdd --erasures keep to erase all of this again, --erasures undo to bring it back, " +
		"or --undo-erasure NAME to bring back only one account or room."
}

func (r *review) erasuresFound() []chat.PostBackupChange {
	return r.changes(func(c chat.PostBackupChange) bool { return c.Kind.IsErasure() })
}

func (r *review) changes(matches func(chat.PostBackupChange) bool) []chat.PostBackupChange {
	return slices.DeleteFunc(r.diff.Changes(), func(c chat.PostBackupChange) bool { return !matches(c) })
}

func isNamed(c chat.PostBackupChange, name string) bool {
	return c.Name != "" && strings.EqualFold(c.Name, name)
}

// isUndone reports whether the operator has chosen to undo the erasures with the same name as c.
func (r *review) isUndone(c chat.PostBackupChange) bool {
	return r.erasures == undoErasures || slices.ContainsFunc(r.undone, func(name string) bool { return isNamed(c, name) })
}

// isKept reports whether the restore repeats a change. A deleted account is suspended only if it comes back.
func (r *review) isKept(c chat.PostBackupChange) bool {
	if c.Kind == chat.PostBackupDeparture {
		return r.isUndone(c)
	}
	return !c.Kind.IsErasure() || !r.isUndone(c)
}

func (r *review) revocations() []chat.PostBackupChange {
	return r.changes(func(c chat.PostBackupChange) bool {
		return c.Kind == chat.PostBackupAccess || (c.Kind == chat.PostBackupDeparture && r.isKept(c))
	})
}

func (r *review) settings() []chat.PostBackupChange {
	return r.changes(func(c chat.PostBackupChange) bool { return c.Kind == chat.PostBackupSetting })
}

func (r *review) keptErasures() []chat.PostBackupChange {
	return r.changes(func(c chat.PostBackupChange) bool { return c.Kind.IsErasure() && r.isKept(c) })
}

func (r *review) undoneErasures() []chat.PostBackupChange {
	return r.changes(func(c chat.PostBackupChange) bool { return c.Kind.IsErasure() && !r.isKept(c) })
}

// amend makes the restore begin the new cluster's log with the changes that are kept, and an entry in the audit log.
// All founders get the same commands from the same backup, later data and choices. It must be called only once.
func (r *review) amend(birth *serverdir.Birth, did string) {
	mark := r.backup.Snapshot.Mark
	plan := chat.NewRestorePlan(r.history.State, uint64(mark.Index), int64(mark.Time), int64(birth.Epoch))
	hadAdmin := plan.CanAdminSignIn()
	plan.AddAuditEntry(did + r.summarise())
	plan.DropPendingWork()
	for _, c := range r.changes(r.isKept) {
		if !plan.Reapply(c) {
			r.failed = append(r.failed, c)
		}
	}
	r.isLockout = hadAdmin && !plan.CanAdminSignIn()
	if r.isLockout {
		r.resetAdmin = plan.ResetAdmin(wire.HashInvite(resetCode(birth)))
	}
	r.backup.Amend(plan.Commands)
}

// restoredBackup describes the restore of a backup for the audit log.
func restoredBackup(b *backup.Backup) string {
	return fmt.Sprintf("restored the cluster to log entry %d, from %s", b.Head.Index, b.Head.Taken.Format(time.RFC3339))
}

func (r *review) summarise() (text string) {
	for _, part := range []struct {
		verb, noun string
		changes    []chat.PostBackupChange
	}{
		{"keeping", "later revocation", r.revocations()},
		{"keeping", "later setting", r.settings()},
		{"keeping", "later erasure", r.keptErasures()},
		{"undoing", "later erasure", r.undoneErasures()},
	} {
		if len(part.changes) > 0 {
			text += ", " + part.verb + " " + overview.Count(len(part.changes), part.noun)
		}
	}
	return text
}

// resetCode derives the code of the administrator's reset link from the cluster's secret, which all founders know.
func resetCode(birth *serverdir.Birth) []byte {
	mac := hmac.New(sha256.New, birth.Secret)
	mac.Write([]byte("parley reset after a restore\n"))
	return mac.Sum(nil)[:wire.InviteLen]
}

// report says what the restore has done about later changes. dir is the new data directory.
func (r *review) report(w io.Writer, dir string) {
	describe := func(c chat.PostBackupChange) string { return describeChange(c, cli.DirOf(dir)) }
	var text string
	for _, n := range r.newer {
		text += "\nLeft out: " + n.what + "."
	}
	text += r.listChanges("\nAccess that was revoked after the backup stays revoked:", r.revocations(), describe)
	text += r.listChanges("\nSettings that became safer after the backup stay that way:", r.settings(), describe)
	text += r.listChanges("\nThese don't work, because they were created or resumed after the backup:", r.diff.StoppedIntegrations(), describe)
	text += r.listChanges("\nErased again:", r.keptErasures(), describeErasure)
	text += r.listChanges("\nBrought back, although it was erased after the backup:", r.undoneErasures(), describeErasure)
	text += r.listChanges("\nwarning: these could not be repeated, so repeat them once the server is running:", r.failed, describe)
	for _, c := range r.undoneRooms() {
		if unseen := r.diff.DescribeUnknownChanges(c); unseen != "" {
			text += "\nwarning: " + cli.OneLine(unseen)
		}
	}
	for _, u := range r.unread {
		text += "\nwarning: " + cli.OneLine(u.err.Error())
	}
	switch {
	case len(r.compared) == 0 && r.isOwnData:
		text += "\nRepeat any recent offboarding, suspension, sign-out or erasure, which may have reached only the lost servers."
	case len(r.compared) == 0:
		text += fmt.Sprintf("\nwarning: nothing is known about changes after %s. "+
			"Repeat any later suspensions, sign-outs, password or token changes and erasures once the server is running",
			r.backup.Head.Taken.Format(time.RFC3339))
	case len(r.revocations())+len(r.settings())+len(r.erasuresFound()) == 0:
		text += "\nNothing was revoked or erased later, according to " + strings.Join(r.compared, " and ") + "."
	}
	fmt.Fprint(w, strings.TrimPrefix(text+"\n", "\n"))
}

func (r *review) listChanges(heading string, list []chat.PostBackupChange, describe func(chat.PostBackupChange) string) string {
	if len(list) == 0 {
		return ""
	}
	for _, c := range list {
		heading += "\n  " + describe(c)
	}
	return heading
}

// reportLockout gives an administrator a way back in. It needs the keys in the new data directory.
func (r *review) reportLockout(w io.Writer, dir string) error {
	if !r.isLockout {
		return nil
	}
	if r.resetAdmin == "" {
		fmt.Fprintf(w, "warning: no administrator can sign in. Once the server is running, undo a change above, "+
			"or appoint one with:  %s\n", cli.DirOf(dir).Command("parleyd user role NAME admin"))
		return nil
	}
	home, err := serverdir.LoadHome(dir)
	keys, unread := realnet.ReadKeys(dir)
	if err := errors.Join(err, unread); err != nil {
		return cli.ExplainDataError(dir, err)
	}
	link := trust.ResetLink{Invitation: cli.Invitation(keys, resetCode(&home.Birth)), Name: r.resetAdmin}
	fmt.Fprintf(w, "No administrator can sign in, so %s can choose a new password with this secret link, "+
		"which is single-use and expires in 7 days. Paste it into parley reset:\n  %s\n", r.resetAdmin, link)
	return nil
}
