package status

import (
	"fmt"
	"io"
	"time"

	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/realnet/wire"
)

// erasedWithin is when an erasure becomes a problem. Until then a server is only waiting or working, as
// it does after each edit.
const erasedWithin = 10 * time.Minute

// erasureView is what parleyd status has of the cluster's erasures.
type erasureView struct {
	Last         uint64    `json:"last"` // position of the last erasure, or step of a sweep; 0: there never was one
	Done         bool      `json:"done"` // MayHold is empty
	MayHold      []Holding `json:"may_hold"`
	ToDelete     uint64    `json:"to_delete"` // erased messages whose rows wait for the sweep
	Blanking     bool      `json:"blanking"`  // the sweep for erased accounts and replaced texts is under way
	RetentionSec int64     `json:"retention_sec"`
	Reports      uint32    `json:"open_reports"`
}

// Holding is a reason why a server may still hold erased data. A server can have several.
type Holding struct {
	Server string `json:"server"`
	Reason string `json:"reason"` // one of the words in docs/reference/administration.md
	Text   string `json:"text"`
}

// memberErasure is how far one server is.
type memberErasure struct {
	Last          uint64 `json:"last"`   // as far as it has applied
	Purged        uint64 `json:"purged"` // its store and its search index are clean up to this erasure
	WaitingMs     int64  `json:"waiting_ms"`
	Why           string `json:"why,omitempty"` // what holds the purge up
	SweepingMs    int64  `json:"sweeping_ms"`
	Files         int64  `json:"files"` // whose bytes it has yet to delete
	InputLog      bool   `json:"input_log"`
	BeforeRecover bool   `json:"before_recover"` // its directory has the old files of a recover

	told *wire.ErasureStatus
}

// memberErasureOf is nil if the server does not tell.
func memberErasureOf(r *wire.StatusReply) *memberErasure {
	e := r.GetErasure()
	if e == nil {
		return nil
	}
	return &memberErasure{e.GetLast(), e.GetPurged(), e.GetWaitingMs(), cli.OneLine(e.GetWhy()),
		e.GetSweepingMs(), e.GetFiles(),
		e.GetInputLog(), e.GetBeforeRecover(), e}
}

func (e *memberErasure) waiting() time.Duration {
	return (time.Duration(e.WaitingMs) * time.Millisecond).Round(time.Second)
}

func (e *memberErasure) sweeping() time.Duration {
	return (time.Duration(e.SweepingMs) * time.Millisecond).Round(time.Second)
}

func (e *memberErasure) because() string { return cli.Either(e.Why == "", "", ": "+e.Why) }

// erasureOf takes the cluster's numbers from the member that has applied most. It is nil if none tells.
func erasureOf(members ...MemberView) *erasureView {
	var newest *MemberView
	for i, m := range members {
		if m.Erasure != nil && (newest == nil || m.Applied > newest.Applied) {
			newest = &members[i]
		}
	}
	if newest == nil {
		return nil
	}
	e := newest.Erasure.told
	v := &erasureView{Last: e.GetLast(), MayHold: []Holding{}, ToDelete: e.GetToDelete(), Blanking: e.GetBlanking(),
		RetentionSec: e.GetRetentionSec(), Reports: e.GetReports()}
	for _, m := range members {
		if v.Last > 0 || newest.repairs() { // one that has discarded its data does not know what was erased
			m.holdings(v.Last, func(reason, text string) { v.MayHold = append(v.MayHold, Holding{m.ID, reason, text}) })
		}
	}
	v.Done = len(v.MayHold) == 0
	return v
}

func (m *MemberView) repairs() bool { return m.State == "quarantined" || m.State == "mending" }

// holdings tells why a server may still hold what was erased up to last.
func (m *MemberView) holdings(last uint64, add func(reason, text string)) {
	e := m.Erasure
	switch {
	case m.State == "down":
		add("down", "does not answer, and erases when it returns")
		return
	case e == nil:
		add("unknown", "does not tell how far it is")
		return
	case m.repairs():
		add("quarantined", "is being repaired, and erases afterwards")
	case e.waiting() > erasedWithin:
		add("overdue", fmt.Sprintf("is overdue, after %v%s", e.waiting(), e.because()))
	case e.Last < last:
		add("behind", "is behind, and erases when it has caught up")
	case e.told.GetToDelete() > 0:
		add("sweeping", fmt.Sprintf("has yet to delete the rows of %s",
			overview.Count(e.told.GetToDelete(), "message")))
	case e.told.GetBlanking():
		add("sweeping", "is looking through all messages for erased texts")
	case e.Purged < e.Last:
		add("purging", fmt.Sprintf("purges within minutes; it has waited for %v%s", e.waiting(), e.because()))
	}
	if e.Files > 0 {
		add("files", "has yet to delete the bytes of "+overview.Count(e.Files, "file"))
	}
	if m.Files != nil && m.Files.DiskAway {
		add("files", "deletes erased files when their disk is mounted again")
	}
	if m.Aside {
		add("set_aside",
			"keeps a copy in store/before-repair, and deletes it once a majority is known to hold everything")
	}
	if e.InputLog {
		add("input_log", "writes an input log, which keeps all texts. Start it without --diary, and delete that folder")
	}
	if e.BeforeRecover {
		add("before_recover", "keeps its old files in before-recover-EPOCH. Delete that folder")
	}
}

// erasureProblems has only what is overdue. A server that is down or is being repaired is a problem already.
func (m *MemberView) erasureProblems(leads bool) (list []problem) {
	e := m.Erasure
	if e == nil || m.repairs() {
		return nil
	}
	if e.waiting() > erasedWithin {
		list = append(list, problem{m.ID + " erasure",
			fmt.Sprintf("%s still holds data that was erased %v ago%s. See docs/operating/erasure.md",
				m.ID, e.waiting().Round(time.Minute), e.because())})
	}
	if leads && e.sweeping() > erasedWithin {
		list = append(list, problem{"cluster erasure",
			fmt.Sprintf("the servers have been deleting erased messages for %v, and are not done. See docs/operating/erasure.md",
				e.sweeping().Round(time.Minute))})
	}
	return list
}

// print says nothing of a cluster that has erased nothing and has no retention. where names the servers
// that were asked.
func (v *erasureView) print(w io.Writer, where string) {
	if v == nil {
		return
	}
	if v.RetentionSec > 0 {
		fmt.Fprintln(w, "retention:", overview.RetentionIs("", v.RetentionSec))
	}
	if !v.Done {
		fmt.Fprintln(w, "erasure: these servers may still hold erased data:")
	} else if v.Last > 0 {
		fmt.Fprintf(w, "erasure: done on %s, up to entry %d\n", where, v.Last)
	}
	for _, h := range v.MayHold {
		fmt.Fprintf(w, "  %s %s\n", h.Server, h.Text)
	}
}
