package storage

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backuplog"
	"parley/realnet/backup"
)

// Deleting a room also deletes the record of what was revoked or erased in it. A restore that brings a deleted room
// back therefore also reads the last restore point before the deletion. parleyd room restore uses only this part of the
// review.

func (r *restoreReview) addLocation(l *backupLocation) {
	if !slices.ContainsFunc(r.locations, func(known *backupLocation) bool { return known.name() == l.name() }) {
		r.locations = append(r.locations, l)
	}
}

func (r *restoreReview) recordLineage(later backup.Lineage) {
	for _, a := range later {
		r.lastIndexByCluster[a.Cluster[:8]] = max(r.lastIndexByCluster[a.Cluster[:8]], a.Index)
	}
}

// undoneRoomDeletions returns the room deletions that the restore will undo.
func (r *restoreReview) undoneRoomDeletions() []chat.PostBackupChange {
	return r.changesMatching(func(c chat.PostBackupChange) bool {
		return c.Kind == chat.PostBackupRoomDeletion && (r.onlyRoom != 0 || r.isErasureUndone(c))
	})
}

func (r *restoreReview) readUndoneRooms() {
	for _, deletion := range r.undoneRoomDeletions() {
		for _, l := range r.locations {
			r.readBeforeDeletion(l, deletion)
		}
	}
}

// readBeforeDeletion compares a room in the backup with its state just before it was deleted, if a location has that
// state.
func (r *restoreReview) readBeforeDeletion(l *backupLocation, deletion chat.PostBackupChange) {
	lastIn := func(cluster string) uint64 { return min(deletion.Index-1, r.lastIndexByCluster[cluster]) }
	var best []backuplog.RestorePath
	reached := r.point.Index
	for _, branch := range l.Branches() {
		for _, chain := range branch.Chains {
			index := min(chain.End.Index, lastIn(chain.Server.Cluster()))
			if index <= reached || chain.IsAbandoned {
				continue
			}
			routes, err := l.Choose(backuplog.Target{Index: index, Branch: chain.ID})
			if gap, is := errors.AsType[*backuplog.GapError](err); is {
				routes = []backuplog.RestorePath{gap.Before}
			}
			if len(routes) > 0 && routes[0].To.Index > reached {
				best = routes
				reached = routes[0].To.Index
			}
		}
	}
	for _, b := range l.skippedBackups {
		if reached < b.Index && b.Index <= lastIn(b.Server.Cluster()) {
			r.recordUnreadable(l.path(b.Name), b.err)
		}
	}
	if best == nil {
		return
	}
	err := l.withReplayedRoutes(best, r.scratch, nil, func(later *backup.Backup) error {
		shared, isLater := r.backup.LastCommonIndex(later)
		history, err := later.History()
		if err == nil && isLater {
			_, err = r.diff.Add(history, shared, deletion.Room)
		}
		return err
	})
	if err != nil {
		r.recordUnreadable(l.name(), err)
	}
}

// RoomReview compares a deleted room in a backup with later data, as a restore of the whole cluster does.
type RoomReview struct {
	choices restoreChoices

	// These describe the running cluster.
	Data    string
	Live    chat.History
	Lineage backup.Lineage
}

// AddFlags adds the flags that choose how later revocations and erasures are handled.
func (v *RoomReview) AddFlags(cmd *cobra.Command) {
	fl := cmd.Flags()
	fl.BoolVar(&v.choices.acceptLoss, "accept-loss", false, "continue even if later backups can't be read")
	fl.StringVar(&v.choices.erasurePolicy, "erasures", keepErasures,
		"what happens to text that was erased after the backup: pass `keep` to leave it out, or undo to bring it back")
	fl.StringArrayVar(&v.choices.laterSources, "later", nil,
		"also look for later revocations and erasures in `SOURCE`: a backup or a backup location (repeatable)")
}

// RoomFindings is the result of a RoomReview.
type RoomFindings struct {
	// Commands reapply the later revocations and erasures to the backup. Pass them to offline.AmendStore.
	Commands []chat.Command
	// Access and Text are notes for the operator, about the room's members and about its messages.
	Access, Text []string
}

// Run reviews a room of the backup b, which was read from file.
func (v *RoomReview) Run(ctx context.Context, b *backup.Backup, file, scratch string, room chat.ConversationID) (RoomFindings, error) {
	if err := v.choices.validate(); err != nil {
		return RoomFindings{}, err
	}
	r, err := newRestoreReview(&v.choices, b, scratch)
	if err != nil {
		return RoomFindings{}, err
	}
	r.onlyRoom = room
	r.recordLineage(v.Lineage)
	shared, _ := b.Lineage().LastCommonIndex(v.Lineage)
	if _, err := r.diff.Add(v.Live, shared, room); err != nil {
		return RoomFindings{}, err
	}
	if err := r.findRoomSources(ctx, file, v.Data); err != nil {
		return RoomFindings{}, err
	}
	r.readUndoneRooms()
	for _, u := range r.unreadableData {
		if u.mayRetryHelp && !r.acceptLoss {
			return RoomFindings{}, cli.Fail(cli.ExitNo, u.err,
				"nothing was changed.\n"+unreadableDataRemedy(u.err)+"\nTo continue anyway, add --accept-loss.")
		}
	}
	return r.roomFindings(), ctx.Err()
}

// findRoomSources lists the backup's location and those of the server in data, and reads the sources of --later.
func (r *restoreReview) findRoomSources(ctx context.Context, file, data string) error {
	located, file := locateBackup(ctx, file)
	locations, err := listKnownLocations(ctx, data)
	if p := backupAccessFrom(ctx).point; p != nil {
		r.addLocation(p.location)
	} else if dir := backupLocationOf(file); dir != "" {
		if l, unlisted := listLocation(located, dir, false); unlisted == nil { // a single file need not be in a location
			r.addLocation(l)
		}
	}
	if err != nil {
		r.unreadableData = append(r.unreadableData,
			unreadableLaterData{fmt.Errorf("cannot look for later backups: %w", err), true})
	}
	for _, l := range locations {
		r.addLocation(l)
	}
	for _, source := range r.laterSources {
		if err := r.readLaterSource(ctx, source); err != nil {
			return err
		}
	}
	return nil
}

func (r *restoreReview) roomFindings() (found RoomFindings) {
	plan := chat.NewRestorePlan(r.history.State, r.history.Index, r.history.Time, 0)
	for _, c := range r.diff.Changes() {
		switch {
		case c.Kind == chat.PostBackupRoomDeletion:
			if unseen := r.diff.DescribeUnknownChanges(c); unseen != "" {
				found.Text = append(found.Text, cli.OneLine(unseen)+".")
			}
		case !r.isChangeKept(c):
			found.Text = append(found.Text, "Brought back, although it was erased after the backup: "+describeErasure(c)+".")
		case !plan.Reapply(c):
			found.Text = append(found.Text, "warning: this could not be repeated: "+describeChange(c, cli.DirOf("DIR")))
		case c.Kind.IsErasure():
			found.Text = append(found.Text, "Left out: "+describeErasure(c)+". To bring it back, pass --erasures undo.")
		case c.Kind == chat.PostBackupAccess:
			found.Access = append(found.Access, cli.OneLine(c.Text))
		}
	}
	for _, u := range r.unreadableData {
		found.Text = append(found.Text, "warning: "+cli.OneLine(u.err.Error()))
	}
	found.Commands = plan.Commands
	return found
}
