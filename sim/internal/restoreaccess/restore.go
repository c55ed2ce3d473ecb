package restoreaccess

import (
	"cmp"
	"fmt"

	"parley/core/chat"
	"parley/core/row"
)

// restoredCluster is the restored cluster, with the plan that has created it.
type restoredCluster struct {
	*cluster
	plan     *chat.RestorePlan
	applied  int  // how many of the plan's commands have been applied
	hadAdmin bool // an administrator could sign in to the backup
}

// history returns a history without messages. The tests of core/chat cover edited and deleted text.
func (c *cluster) history() chat.History {
	return chat.History{State: c.state.Clone(), Index: c.stamp.Index, Time: c.stamp.Time,
		Rows: func(func(row.Row) error) error { return nil }}
}

// findPostBackupChanges finds the changes made after the backup, in the same way as parleyd.
func (w *simulation) findPostBackupChanges() ([]chat.PostBackupChange, error) {
	diff := chat.NewHistoryDiff(w.backup.history())
	_, err := diff.Add(w.live.history(), w.backup.stamp.Index, 0)
	for _, d := range w.deletions {
		// From this feature level on, the state itself has what a continuous backup would show.
		const levelDeletedRoomAccess = chat.Level14
		if err == nil && w.undoesErasures && d.before.state.Level() < levelDeletedRoomAccess {
			_, err = diff.Add(d.before.history(), w.backup.stamp.Index, d.room)
		}
	}
	return diff.Changes(), err
}

func (w *simulation) restore() (restoredCluster, error) {
	at := w.backup.stamp
	r := restoredCluster{cluster: w.backup.clone(),
		plan: chat.NewRestorePlan(w.backup.state.Clone(), at.Index, at.Time, at.Date)}
	r.hadAdmin = r.plan.CanAdminSignIn()
	changes, err := w.findPostBackupChanges()
	if err != nil {
		return r, err
	}
	r.plan.DropPendingWork()
	for _, c := range changes {
		isUndone := c.Kind.IsErasure() && w.undoesErasures
		if isUndone || (c.Kind == chat.PostBackupDeparture && !w.undoesErasures) {
			continue
		}
		w.trace = append(w.trace, fmt.Sprint("the restore keeps a change of kind ", c.Kind, ": ", cmp.Or(c.Text, c.Name)))
		if !r.plan.Reapply(c) {
			return r, fmt.Errorf("cannot keep %+v", c)
		} else if c.Text != "" && len(c.Remedies) == 0 {
			return r, fmt.Errorf("no command undoes %+v", c)
		}
	}
	if err := r.applyPlan(); err != nil {
		return r, err
	}
	r.raiseLevel(chat.FloorLevel)
	return r, nil
}

// applyPlan applies the plan's new commands through their encoding. No cluster time passes.
func (r *restoredCluster) applyPlan() error {
	for _, cmd := range r.plan.Commands[r.applied:] {
		decoded, err := chat.DecodeCommand(chat.EncodeCommand(cmd))
		if err != nil {
			return err
		}
		r.out.Reset()
		r.stamp.Index++
		r.stamp.Level = chat.RestoreEntryLevel(r.state.Level(), decoded)
		r.state.ApplyInternal(r.stamp, decoded, &r.out)
	}
	r.applied = len(r.plan.Commands)
	return nil
}

// resetAdmin returns the administrator for whom the restore creates a reset link with this code, or "".
func (r *restoredCluster) resetAdmin(code chat.InviteHash) string {
	if !r.hadAdmin || r.plan.CanAdminSignIn() {
		return ""
	}
	name := r.plan.ResetAdmin(code)
	_ = r.applyPlan() // the link is then missing, which the caller reports
	return name
}
