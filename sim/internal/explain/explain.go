package explain

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/sim/internal/check"
	"parley/sim/internal/cluster"
	"parley/sim/internal/describe"
	"parley/sim/internal/result"
	"parley/sim/internal/service"
	"parley/sim/internal/tape"
)

// Explainer adds details to a run's failure. It only reads the run's state.
type Explainer struct {
	*cluster.Cluster
	service.Set
}

// DetailsFor returns extra context for a failure message, as lines that are each preceded by a newline.
func (ex *Explainer) DetailsFor(checker, text string) string {
	who := tape.FirstNamed(text)
	namesServer := who.Kind == 'n' && who.N >= 1 && who.N <= len(ex.Servers)
	switch {
	case checker == "liveness" && ex.Healed():
		return ex.describeServers()
	case checker == "invariant" && ex.SteppingServer() != nil:
		return fmt.Sprintf("\nn%d violated the invariant in the middle of a step", ex.SteppingServer().ID)
	case checker == "disk" && strings.Contains(text, "duplicate key"):
		return ex.Checks.DescribeRowWrites(text)
	case (checker == "halt" || checker == "snapshots") && namesServer:
		return ex.Checks.DescribeWrongStoredRow(&ex.Servers[who.N-1].Server)
	}
	return ex.describeSubsystem(checker, text)
}

// Limits of a failure report: the lines available for details and earlier entries, and the longest log that is shown in
// full.
const (
	maxDetailLines     = 21
	maxWholeLogEntries = 60
)

// AddLogContext adds the log entries and snapshots that led to a failure. isEarlierLog is true if the history
// that is being checked belongs to a log that has since been replaced.
func (ex *Explainer) AddLogContext(f *result.Failure, isEarlierLog bool) {
	if judged := f.Checker == check.AuditChecker || f.Checker == check.Porcupine; judged && isEarlierLog {
		return
	}
	var named, related []uint64
	if f.Checker != "liveness" { // a liveness failure already describes every server
		named = ex.entriesNamed(f.Text)
	}
	for _, n := range named {
		e := ex.Checks.Log[n-1]
		level := ""
		if e.Kind == raft.Command && len(e.Data) > 0 {
			level = fmt.Sprint(", level ", e.Data[0])
		}
		f.Entries = append(f.Entries, fmt.Sprintf("%d of term %d%s: %s", n, e.Term, level, ex.EntryText(n)))
	}
	past := ex.snapshotsInstalled(f.Text)
	if isAboutChat(f.Checker) {
		related = slices.DeleteFunc(ex.Model().RelatedEntries(f.Checker, f.Text), func(n uint64) bool {
			return slices.Contains(named, n) || n > uint64(len(ex.Checks.Log))
		})
		room := maxDetailLines - min(9, strings.Count(f.Text, "\n")) - len(named) - len(past)
		related = slices.Sorted(slices.Values(related[:min(len(related), room)]))
	}
	for _, n := range related {
		past = append(past, timedLine{ex.Checks.CommittedAt[n-1], fmt.Sprintf("entry %d: %s", n, ex.EntryText(n))})
	}
	f.Past = sortedByTime(past)
	if len(ex.Checks.Log) <= maxWholeLogEntries {
		f.Log = sortedByTime(append(ex.wholeLog(slices.Concat(named, related)), ex.snapshotsInstalled(f.Text)...))
	}
}

// isAboutChat reports whether a checker's failures can depend on the contents of commands, rather than only on their
// replication.
func isAboutChat(checker string) bool {
	return !slices.Contains([]string{"order", "raft", "completeness", "configuration", "durable-ack", "disk", "repair",
		"liveness", "latency", "hung-disk", "stalled-disk", "chatter", "budget", cluster.StoppedByCaller}, checker)
}

// entriesNamed returns the first three committed entries that text mentions as "entry N", in log order.
func (ex *Explainer) entriesNamed(text string) (found []uint64) {
	words := strings.FieldsFunc(text, func(r rune) bool { return strings.ContainsRune(" ,;:(){}\n", r) })
	for i := 1; i < len(words) && len(found) < 3; i++ {
		n, _ := strconv.ParseUint(words[i], 10, 64)
		if words[i-1] == "entry" && n >= 1 && n <= uint64(len(ex.Checks.Log)) && !slices.Contains(found, n) {
			found = append(found, n)
		}
	}
	slices.Sort(found)
	return found
}

type timedLine struct {
	at   time.Duration
	text string
}

func sortedByTime(list []timedLine) (lines []string) {
	slices.SortStableFunc(list, func(a, b timedLine) int { return cmp.Compare(a.at, b.at) })
	for _, l := range list {
		lines = append(lines, describe.Seconds(l.at)+"  "+l.text)
	}
	return lines
}

// snapshotsInstalled describes the last two snapshots installed by the first server that text mentions, or by the
// leader.
func (ex *Explainer) snapshotsInstalled(text string) (list []timedLine) {
	s := ex.Leader()
	if who := tape.FirstNamed(text); who.Kind == 'n' && who.N >= 1 && who.N <= len(ex.Servers) {
		s = ex.Servers[who.N-1]
	}
	if s == nil {
		return nil
	}
	for _, in := range s.InstalledSnapshots()[max(0, len(s.InstalledSnapshots())-2):] {
		list = append(list, timedLine{in.At, fmt.Sprintf("n%d installs the snapshot of entry %d, having applied %d",
			s.ID, in.Index, in.AppliedBefore)})
	}
	return list
}

func (ex *Explainer) wholeLog(starred []uint64) (list []timedLine) {
	for i, at := range ex.Checks.CommittedAt[:min(len(ex.Checks.CommittedAt), len(ex.Checks.Log))] {
		n := uint64(i + 1)
		star := " "
		if slices.Contains(starred, n) {
			star = "*"
		}
		list = append(list, timedLine{at, fmt.Sprintf("%s entry %d: %s", star, n, ex.EntryText(n))})
	}
	return list
}

// EntryText describes a committed entry, its sender and its result.
func (ex *Explainer) EntryText(index uint64) string {
	e := ex.Checks.Log[index-1]
	req, ok := ex.Checks.RequestAt(e.Index)
	switch ran := ex.Model().CommandText(index); {
	case e.Kind == raft.Configuration:
		return ex.Checks.MembersAt(e.Index).String()
	case !ok || !req.Numbered:
		return cmp.Or(ran, describe.Entry(e))
	case ran == "":
		return fmt.Sprintf("%s, as number %d of device %s, which did not run here", describe.Command(req.Command),
			req.DSeq, describe.Device(req.Device))
	default:
		return fmt.Sprintf("%s (number %d of device %s)",
			ran, req.DSeq, ex.Model().DeviceName(chat.DeviceID(req.Device)))
	}
}
