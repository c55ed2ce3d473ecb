package status

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/realnet/serverdir"
)

// This file lists the copies of the cluster's data that erasure never reaches: the directories that parleyd recover
// keeps, and the data of removed servers. Status names them even before anything has been erased.

// oldCopiesOf returns one ErasureBlocker for each copy. A deletion that was confirmed on any member counts.
func oldCopiesOf(members []MemberView) (copies []ErasureBlocker) {
	var removed, deleted []uint64
	for _, m := range members {
		if m.Erasure != nil {
			copies = append(copies, m.oldDirectories()...)
			removed = append(removed, m.Erasure.reported.GetRemovedServers()...)
			deleted = append(deleted, m.Erasure.reported.GetDeletedServers()...)
		}
	}
	slices.Sort(removed)
	for _, id := range slices.Compact(removed) {
		if name := serverdir.NodeName(raft.ID(id)); !slices.Contains(deleted, id) {
			copies = append(copies, ErasureBlocker{Server: name, Reason: "removed",
				Text: "was removed, and erasure does not reach its data directory or its backups. " +
					"Delete them, and then run: parleyd members confirm-deleted " + name})
		}
	}
	return copies
}

func (m *MemberView) oldDirectories() (copies []ErasureBlocker) {
	add := func(text string) {
		copies = append(copies, ErasureBlocker{Server: m.ID, Reason: "before_recover", Text: text})
	}
	dirs := m.Erasure.reported.GetOldDirectories()
	for _, d := range dirs {
		fate := cli.Either(d.GetExpires(), "which expires with the backups of its time",
			"which never expires, because it may hold the only copy of some data")
		event := cli.Either(strings.Contains(d.GetPath(), "before-upgrade-"), "an upgrade", "a recovery")
		add(fmt.Sprintf("keeps files from before %s in %s, %s. To delete them, run this on %s: parleyd recover clean --data DIR",
			event, cli.OneLine(d.GetPath()), fate, m.ID))
	}
	return copies
}

// printOldCopies prints the copies, unless they are listed among the servers that may hold erased data.
func (v *erasureView) printOldCopies(w io.Writer, label string) {
	for _, h := range v.OldCopies {
		if !slices.Contains(v.MayHold, h) {
			fmt.Fprintf(w, "%s: %s %s\n", label, h.Server, h.Text)
		}
	}
}
