package backuplog

import (
	"fmt"
	"slices"
	"testing"
)

func pruneTestStore(t *testing.T, p *memoryStore, head Head, bases ...BaseBackup) PrunePlan {
	survey, err := SummarizeFolder(t.Context(), p, testServer, head)
	must(t, err)
	plan := PlanPruning(survey, head, bases)
	must(t, plan.Apply(t.Context(), p, survey))
	return plan
}

// After a rollback to a snapshot that includes memory, one subfolder contains both branches. Deleting the abandoned
// branch leaves the live segments and attachments, including those that were uploaded after the marker.
func TestDeletingAnAbandonedBranchSparesTheLiveOne(t *testing.T) {
	for _, markedAt := range []int{6, 8, 12} {
		dest := newMemoryStore()
		subfolder := Subfolder{1, "0000000a"}
		before := newHistory(9)
		after := before.fork(3, 12, "second")
		before.ship(t, dest, subfolder, 3, 4, 7, 9)
		live := after.ship(t, dest, subfolder, 3, 6, 8, 12)
		for _, index := range []uint64{5, 11} {
			live = append(live, testServer.path(subfolder, attachmentName{Index: index, ID: 1}.String()))
			dest.objects[live[len(live)-1]] = nil
		}
		for _, head := range []int{markedAt, 12} {
			pruneTestStore(t, dest, Head{Series: subfolder.Series, Link: linkOf(after[head])}, BaseBackup{Name: "first", Index: 1})
			for _, chain := range openTestArchive(t, dest).Chains {
				if chain.End.Index == 12 && chain.IsAbandoned {
					t.Errorf("at index %d, the live branch is marked as abandoned", head)
				}
			}
		}
		survey, err := SummarizeFolder(t.Context(), dest, testServer, Head{})
		must(t, err)
		must(t, DeleteAbandoned(t.Context(), dest, survey))
		slices.Sort(live)
		if got := dest.names(""); !slices.Equal(got, live) {
			t.Errorf("marked at index %d: the deletion has left %q, want %q", markedAt, got, live)
		}
	}
}

// A rollback without memory starts a new series, so the abandoned attachments are deleted with their segments.
func TestDeletingAnAbandonedSeries(t *testing.T) {
	dest := newMemoryStore()
	before := newHistory(9)
	after := before.fork(3, 6, "second")
	old := Subfolder{1, "0000000a"}
	live := append(before.ship(t, dest, old, 3, 9)[:1], after.ship(t, dest, Subfolder{3, "0000000b"}, 6)...)
	dest.objects[testServer.path(old, attachmentName{Index: 5, ID: 1}.String())] = nil
	pruneTestStore(t, dest, Head{Series: "0000000b", Link: linkOf(after[6])}, BaseBackup{Name: "first", Index: 1})
	survey, err := SummarizeFolder(t.Context(), dest, testServer, Head{})
	must(t, err)
	must(t, DeleteAbandoned(t.Context(), dest, survey))
	if got := dest.names(""); !slices.Equal(got, live) {
		t.Errorf("the deletion has left %q, want %q", got, live)
	}
}

// The first full backup after each gap is needed, and the later ones are not.
func TestFirstBackupAfterAGapIsNeeded(t *testing.T) {
	dest := newMemoryStore()
	h := newHistory(30)
	h.ship(t, dest, Subfolder{1, "0000000a"}, 8)
	h.ship(t, dest, Subfolder{10, "0000000b"}, 18)
	h.ship(t, dest, Subfolder{20, "0000000c"}, 30)
	var bases []BaseBackup
	for _, index := range []uint64{2, 5, 9, 11, 15, 21, 25, 30} {
		bases = append(bases, BaseBackup{Name: fmt.Sprint(index), Index: index})
	}
	plan := pruneTestStore(t, dest, Head{Series: "0000000c", Link: linkOf(h[30])}, bases...)
	if got := slices.Sorted(slices.Values(plan.Needed)); !slices.Equal(got, []string{"11", "2", "21"}) {
		t.Errorf("the needed backups are %q", got)
	}
}

// A server can stop after it has uploaded an attachment, but before it has uploaded the attachment's entry. An
// abandoned branch keeps such an attachment even after its full backup has expired, but doesn't keep later ones.
func TestAbandonedBranchKeepsAttachmentsOfASubfolderWithoutSegments(t *testing.T) {
	dest := newMemoryStore()
	before := newHistory(9)
	after := before.fork(7, 20, "second")
	before.ship(t, dest, Subfolder{1, "0000000a"}, 3)
	before.ship(t, dest, Subfolder{3, "0000000c"}, 7, 9)
	after.ship(t, dest, Subfolder{7, "0000000d"}, 10)
	after.ship(t, dest, Subfolder{10, "0000000f"}, 20)
	needed := testServer.path(Subfolder{3, "0000000b"}, attachmentName{Index: 5, ID: 1}.String())
	expired := testServer.path(Subfolder{10, "0000000e"}, attachmentName{Index: 11, ID: 2}.String())
	dest.objects[needed] = nil
	dest.objects[expired] = nil
	pruneTestStore(t, dest, Head{Series: "0000000f", Link: linkOf(after[20])},
		BaseBackup{Name: "first", Index: 1}, BaseBackup{Name: "second", Index: 15})
	pruneTestStore(t, dest, Head{Series: "0000000f", Link: linkOf(after[20])},
		BaseBackup{Name: "first", Index: 1, IsKept: true}, BaseBackup{Name: "second", Index: 15})
	if names := dest.names(""); !slices.Contains(names, needed) || slices.Contains(names, expired) {
		t.Errorf("pruning has left %q, want %s without %s", names, needed, expired)
	}
}

// An attachment after the end of an abandoned branch expires, even if its subfolder began before that end.
func TestAbandonedBranchDoesNotKeepLaterAttachments(t *testing.T) {
	dest := newMemoryStore()
	before := newHistory(9)
	after := before.fork(7, 40, "second")
	before.ship(t, dest, Subfolder{1, "0000000a"}, 7, 9)
	after.ship(t, dest, Subfolder{7, "0000000d"}, 20)
	after.ship(t, dest, Subfolder{20, "0000000f"}, 40)
	expired := testServer.path(Subfolder{7, "0000000d"}, attachmentName{Index: 22, ID: 1}.String())
	dest.objects[expired] = nil
	head := Head{Series: "0000000f", Link: linkOf(after[40])}
	pruneTestStore(t, dest, head, BaseBackup{Name: "first", Index: 1}, BaseBackup{Name: "second", Index: 21})
	pruneTestStore(t, dest, head, BaseBackup{Name: "first", Index: 1, IsKept: true}, BaseBackup{Name: "second", Index: 21})
	pruneTestStore(t, dest, head, BaseBackup{Name: "first", Index: 1, IsKept: true}, BaseBackup{Name: "third", Index: 30})
	if names := dest.names(""); slices.Contains(names, expired) {
		t.Errorf("pruning has left %q, want them without %s", names, expired)
	}
}
