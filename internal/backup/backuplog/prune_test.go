package backuplog

import (
	"fmt"
	"slices"
	"testing"
)

func pruneTestPlace(t *testing.T, p *memoryPlace, head Head, bases ...Base) Pruning {
	survey, err := TakeSurvey(t.Context(), p, testOwner, head)
	must(t, err)
	plan := PlanPruning(survey, head, bases)
	must(t, plan.Apply(t.Context(), p, survey))
	return plan
}

// After a rollback to a snapshot that includes memory, one run contains both branches. Deleting the abandoned branch
// leaves the live segments and attachments, including those that were uploaded after the marker.
func TestDeletingAnAbandonedBranchSparesTheLiveOne(t *testing.T) {
	for _, markedAt := range []int{6, 8, 12} {
		place := newMemoryPlace()
		run := Run{1, "0000000a"}
		before := newHistory(9)
		after := before.fork(3, 12, "second")
		before.ship(t, place, run, 3, 4, 7, 9)
		live := after.ship(t, place, run, 3, 6, 8, 12)
		for _, index := range []uint64{5, 11} {
			live = append(live, testOwner.path(run, attachmentName{Index: index, ID: 1}.String()))
			place.objects[live[len(live)-1]] = nil
		}
		for _, head := range []int{markedAt, 12} {
			pruneTestPlace(t, place, Head{Series: run.Series, Link: linkOf(after[head])}, Base{Name: "first", Index: 1})
			for _, track := range openTestArchive(t, place).Tracks {
				if track.End.Index == 12 && track.IsAbandoned {
					t.Errorf("at index %d, the live branch is marked as abandoned", head)
				}
			}
		}
		survey, err := TakeSurvey(t.Context(), place, testOwner, Head{})
		must(t, err)
		must(t, DeleteAbandoned(t.Context(), place, survey))
		slices.Sort(live)
		if got := place.names(""); !slices.Equal(got, live) {
			t.Errorf("marked at index %d: the deletion has left %q, want %q", markedAt, got, live)
		}
	}
}

// A rollback without memory starts a new series, so the abandoned attachments are deleted with their segments.
func TestDeletingAnAbandonedSeries(t *testing.T) {
	place := newMemoryPlace()
	before := newHistory(9)
	after := before.fork(3, 6, "second")
	old := Run{1, "0000000a"}
	live := append(before.ship(t, place, old, 3, 9)[:1], after.ship(t, place, Run{3, "0000000b"}, 6)...)
	place.objects[testOwner.path(old, attachmentName{Index: 5, ID: 1}.String())] = nil
	pruneTestPlace(t, place, Head{Series: "0000000b", Link: linkOf(after[6])}, Base{Name: "first", Index: 1})
	survey, err := TakeSurvey(t.Context(), place, testOwner, Head{})
	must(t, err)
	must(t, DeleteAbandoned(t.Context(), place, survey))
	if got := place.names(""); !slices.Equal(got, live) {
		t.Errorf("the deletion has left %q, want %q", got, live)
	}
}

// The first full backup after each gap is needed, and the later ones are not.
func TestFirstBackupAfterAGapIsNeeded(t *testing.T) {
	place := newMemoryPlace()
	h := newHistory(30)
	h.ship(t, place, Run{1, "0000000a"}, 8)
	h.ship(t, place, Run{10, "0000000b"}, 18)
	h.ship(t, place, Run{20, "0000000c"}, 30)
	var bases []Base
	for _, index := range []uint64{2, 5, 9, 11, 15, 21, 25, 30} {
		bases = append(bases, Base{Name: fmt.Sprint(index), Index: index})
	}
	plan := pruneTestPlace(t, place, Head{Series: "0000000c", Link: linkOf(h[30])}, bases...)
	if got := slices.Sorted(slices.Values(plan.Needed)); !slices.Equal(got, []string{"11", "2", "21"}) {
		t.Errorf("the needed backups are %q", got)
	}
}

// A server can stop after it has uploaded an attachment, but before it has uploaded the attachment's entry. An abandoned
// branch keeps such an attachment even after its full backup has expired, but doesn't keep later ones.
func TestAbandonedBranchKeepsAttachmentsOfARunWithoutSegments(t *testing.T) {
	place := newMemoryPlace()
	before := newHistory(9)
	after := before.fork(7, 20, "second")
	before.ship(t, place, Run{1, "0000000a"}, 3)
	before.ship(t, place, Run{3, "0000000c"}, 7, 9)
	after.ship(t, place, Run{7, "0000000d"}, 10)
	after.ship(t, place, Run{10, "0000000f"}, 20)
	needed := testOwner.path(Run{3, "0000000b"}, attachmentName{Index: 5, ID: 1}.String())
	expired := testOwner.path(Run{10, "0000000e"}, attachmentName{Index: 11, ID: 2}.String())
	place.objects[needed] = nil
	place.objects[expired] = nil
	pruneTestPlace(t, place, Head{Series: "0000000f", Link: linkOf(after[20])},
		Base{Name: "first", Index: 1}, Base{Name: "second", Index: 15})
	pruneTestPlace(t, place, Head{Series: "0000000f", Link: linkOf(after[20])},
		Base{Name: "first", Index: 1, IsKept: true}, Base{Name: "second", Index: 15})
	if names := place.names(""); !slices.Contains(names, needed) || slices.Contains(names, expired) {
		t.Errorf("pruning has left %q, want %s without %s", names, needed, expired)
	}
}

// An attachment after the end of an abandoned branch expires, even if its run began before that end.
func TestAbandonedBranchDoesNotKeepLaterAttachments(t *testing.T) {
	place := newMemoryPlace()
	before := newHistory(9)
	after := before.fork(7, 40, "second")
	before.ship(t, place, Run{1, "0000000a"}, 7, 9)
	after.ship(t, place, Run{7, "0000000d"}, 20)
	after.ship(t, place, Run{20, "0000000f"}, 40)
	expired := testOwner.path(Run{7, "0000000d"}, attachmentName{Index: 22, ID: 1}.String())
	place.objects[expired] = nil
	head := Head{Series: "0000000f", Link: linkOf(after[40])}
	pruneTestPlace(t, place, head, Base{Name: "first", Index: 1}, Base{Name: "second", Index: 21})
	pruneTestPlace(t, place, head, Base{Name: "first", Index: 1, IsKept: true}, Base{Name: "second", Index: 21})
	pruneTestPlace(t, place, head, Base{Name: "first", Index: 1, IsKept: true}, Base{Name: "third", Index: 30})
	if names := place.names(""); slices.Contains(names, expired) {
		t.Errorf("pruning has left %q, want them without %s", names, expired)
	}
}
