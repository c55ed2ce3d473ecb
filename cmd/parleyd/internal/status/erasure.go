package status

import (
	"fmt"
	"io"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/terminal/overview"
	"parley/realnet/wire"
)

// erasureOverdueAfter is how long an erasure may take before it counts as a problem. Shorter delays are normal, and
// occur after every edit.
const erasureOverdueAfter = 10 * time.Minute

// erasureView is the cluster-wide status of data erasure.
type erasureView struct {
	Last    uint64           `json:"last"` // log index of the last erasure or sweep step; 0 if there was none
	Done    bool             `json:"done"` // no server may still hold erased data
	MayHold []ErasureBlocker `json:"may_hold"`
	// ToDelete counts the erased messages whose database rows the background sweep has yet to delete.
	ToDelete     uint64 `json:"to_delete"`
	Blanking     bool   `json:"blanking"` // a sweep for erased accounts and replaced texts is running
	RetentionSec int64  `json:"retention_sec"`
	Reports      uint32 `json:"open_reports"`
	// OldCopies lists the copies that erasure never reaches. Once anything was erased, they are also in MayHold.
	OldCopies []ErasureBlocker `json:"old_copies,omitempty"`
}

// ErasureBlocker is a reason why a server may still hold erased data. A server can have several.
type ErasureBlocker struct {
	Server string `json:"server"`
	Reason string `json:"reason"` // one of the codes in docs/reference/administration.md
	Text   string `json:"text"`

	isRoutine bool // the server is erasing the data at the normal pace
}

// memberErasure is one server's progress with erasing data.
type memberErasure struct {
	Last uint64 `json:"last"` // log index of the last erasure that the server has applied
	// Purged is the log index of the last erasure whose data is gone from the server's store and search index.
	Purged        uint64 `json:"purged"`
	WaitingMs     int64  `json:"waiting_ms"`
	Why           string `json:"why,omitempty"` // what is delaying the purge
	SweepingMs    int64  `json:"sweeping_ms"`
	Files         int64  `json:"files"` // number of files that it has yet to delete
	InputLog      bool   `json:"input_log"`
	BeforeRecover bool   `json:"before_recover"` // its directory still has the old files from parleyd recover

	reported *wire.ErasureStatus
}

// memberErasureOf returns a server's erasure progress, or nil if the server doesn't report it.
func memberErasureOf(r *wire.StatusReply) *memberErasure {
	e := r.GetErasure()
	if e == nil {
		return nil
	}
	return &memberErasure{e.GetLast(), e.GetPurged(), e.GetWaitingMs(), cli.OneLine(e.GetWhy()),
		e.GetSweepingMs(), e.GetFiles(),
		e.GetInputLog(), e.GetBeforeRecover(), e}
}

func (e *memberErasure) waitingTime() time.Duration {
	return (time.Duration(e.WaitingMs) * time.Millisecond).Round(time.Second)
}

func (e *memberErasure) sweepingTime() time.Duration {
	return (time.Duration(e.SweepingMs) * time.Millisecond).Round(time.Second)
}

func (e *memberErasure) reasonSuffix() string { return cli.Either(e.Why == "", "", ": "+e.Why) }

// erasureOf builds the cluster's erasure status, taking the totals from the member with the highest applied index. It
// returns nil if no member reports erasure progress.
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
	e := newest.Erasure.reported
	v := &erasureView{Last: e.GetLast(), MayHold: []ErasureBlocker{}, ToDelete: e.GetToDelete(), Blanking: e.GetBlanking(),
		RetentionSec: e.GetRetentionSec(), Reports: e.GetReports()}
	for _, m := range members {
		// A server that has discarded its data for a repair doesn't know what was erased.
		if v.Last > 0 || newest.isRepairing() {
			m.listErasureBlockers(v.Last, func(reason, text string) {
				v.MayHold = append(v.MayHold, ErasureBlocker{m.ID, reason, text, m.isErasingNormally(reason)})
			})
		}
	}
	v.OldCopies = oldCopiesOf(members)
	if v.Last > 0 {
		v.MayHold = append(v.MayHold, v.OldCopies...)
	}
	v.Done = len(v.MayHold) == 0
	return v
}

func (m *MemberView) isErasingNormally(reason string) bool {
	switch reason {
	case "behind", "sweeping":
		return true
	case "purging":
		return m.Erasure.Why == ""
	case "files":
		return m.Files == nil || !m.Files.DiskAway
	}
	return false
}

func (m *MemberView) isRepairing() bool { return m.State == "quarantined" || m.State == "mending" }

// listErasureBlockers calls add for each reason why the server may still hold data that was erased up to log index last.
func (m *MemberView) listErasureBlockers(last uint64, add func(reason, text string)) {
	e := m.Erasure
	switch {
	case m.State == "down":
		add("down", "is not responding and will erase the data when it returns")
		return
	case e == nil:
		add("unknown", "doesn't report its progress")
		return
	case m.isRepairing():
		add("quarantined", "is being repaired, and will erase the data afterwards")
	case e.waitingTime() > erasureOverdueAfter:
		add("overdue", fmt.Sprintf("is overdue after %v%s", e.waitingTime(), e.reasonSuffix()))
	case e.Last < last:
		add("behind", "will erase the data once it has caught up")
	case e.reported.GetToDelete() > 0:
		add("sweeping", fmt.Sprintf("still has to delete %s",
			overview.Count(e.reported.GetToDelete(), "message")))
	case e.reported.GetBlanking():
		add("sweeping", "is scanning all messages for erased text")
	case e.Purged < e.Last:
		add("purging", fmt.Sprintf("will purge the data within minutes and has waited %v so far%s",
			e.waitingTime(), e.reasonSuffix()))
	}
	if e.Files > 0 {
		add("files", "still has to delete "+overview.Count(e.Files, "file"))
	}
	if m.Files != nil && m.Files.DiskAway {
		add("files", "will delete erased files once their disk is mounted again")
	}
	if m.Aside {
		add("set_aside",
			"keeps a copy in store/before-repair until a majority of the servers is known to have all data")
	}
	if e.InputLog {
		add("input_log", "writes an input log that contains every message. Start it without --diary, and delete that folder")
	}
}

// erasureProblems returns only overdue erasures. A server that is down or being repaired is already reported as a
// problem.
func (m *MemberView) erasureProblems(leads bool) (list []problem) {
	e := m.Erasure
	if e == nil || m.isRepairing() {
		return nil
	}
	if e.waitingTime() > erasureOverdueAfter {
		list = append(list, problem{m.ID + " erasure",
			fmt.Sprintf("%s still holds data that was erased %v ago%s. See docs/admin/retention.md",
				m.ID, e.waitingTime().Round(time.Minute), e.reasonSuffix())})
	}
	if leads && e.sweepingTime() > erasureOverdueAfter {
		list = append(list, problem{"cluster erasure",
			fmt.Sprintf("the servers are still deleting erased messages after %v. See docs/admin/retention.md",
				e.sweepingTime().Round(time.Minute))})
	}
	return list
}

// print prints the retention period and erasure progress, or nothing if the cluster has neither. where names the
// servers that were queried.
func (v *erasureView) print(w io.Writer, where string) {
	if v == nil {
		return
	}
	v.printRetention(w)
	v.printReports(w)
	if !v.Done {
		fmt.Fprintln(w, "Erasure: these servers may still hold erased data:")
	} else if v.Last > 0 {
		fmt.Fprintf(w, "Erasure: done on %s, up to entry %d\n", where, v.Last)
	}
	for _, h := range v.MayHold {
		fmt.Fprintf(w, "  %s %s\n", h.Server, h.Text)
	}
	v.printOldCopies(w, "Old data")
}

func (v *erasureView) printRetention(w io.Writer) {
	if v.RetentionSec > 0 {
		fmt.Fprintln(w, overview.RetentionMessage("", v.RetentionSec))
	}
}

// printReports prints the number of open abuse reports and the command that lists them. Only that command shows a
// report about the sole administrator.
func (v *erasureView) printReports(w io.Writer) {
	if v.Reports > 0 {
		fmt.Fprintf(w, "Reports: %d open. To see them, run parleyd reports\n", v.Reports)
	}
}
