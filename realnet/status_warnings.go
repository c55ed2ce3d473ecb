package realnet

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/server/longtask"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// warnings holds the server's active warnings, which `parleyd status` shows in addition to the replica's state. There
// is at most one per topic, and it stays until it is cleared.
type warnings struct {
	mu      sync.Mutex
	byTopic map[string]string
}

// set sets a topic's warning, or clears it if text is empty. It reports whether this raised a new warning.
func (w *warnings) set(topic, text string) (begins bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	_, had := w.byTopic[topic]
	if text == "" {
		delete(w.byTopic, topic)
		return false
	}
	if w.byTopic == nil {
		w.byTopic = map[string]string{}
	}
	// The text may contain a path, and protobuf can't encode a string with invalid UTF-8.
	w.byTopic[topic] = strings.ToValidUTF8(text, "?")
	return !had
}

// list returns the topics in sorted order, and their texts.
func (w *warnings) list() (topics, texts []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	topics = slices.Sorted(maps.Keys(w.byTopic))
	for _, topic := range topics {
		texts = append(texts, w.byTopic[topic])
	}
	return topics, texts
}

// warn sets a warning in the server's status, and logs it if the topic had none. An empty text clears the topic's
// warning. The text should state the problem and the remedy. `parleyd status` prefixes it with the server's name.
func (s *Server) warn(topic, text string) {
	if s.warnings.set(topic, text) {
		s.log.Warn(text)
	}
}

// A device that has seen history that the cluster doesn't have reports a rollback. The device could be lying, so its
// report doesn't raise a warning. Instead, the status lists the account, and the operator decides.
const (
	rollbackReportTTL  = 7 * 24 * time.Hour
	maxRollbackReports = 100 // accounts; the oldest report is dropped beyond this
)

// rollbackLog records when each account last reported a rollback. Only the event loop accesses it.
type rollbackLog struct{ reportedAt map[string]time.Duration }

func (r *rollbackLog) add(log *slog.Logger, now time.Duration, account string) {
	if at, known := r.reportedAt[account]; !known || now-at > time.Hour {
		log.Warn("a device reports that the cluster was rolled back", "account", account)
	}
	if r.reportedAt == nil {
		r.reportedAt = map[string]time.Duration{}
	}
	r.reportedAt[account] = now
	if len(r.reportedAt) > maxRollbackReports {
		delete(r.reportedAt, r.accounts()[maxRollbackReports])
	}
}

// accounts returns the accounts that have reported a rollback, most recent first.
func (r *rollbackLog) accounts() []string {
	return slices.SortedFunc(maps.Keys(r.reportedAt), func(a, b string) int {
		return cmp.Or(cmp.Compare(r.reportedAt[b], r.reportedAt[a]), cmp.Compare(a, b))
	})
}

func (r *rollbackLog) rollbackReports(now time.Duration) (list []*wire.RollbackReport) {
	for _, account := range r.accounts() {
		if age := now - r.reportedAt[account]; age < rollbackReportTTL {
			list = append(list, &wire.RollbackReport{Account: account, AgeMs: age.Milliseconds()})
		}
	}
	return list
}

// lowSpace returns a warning if a disk has both less than 1 GiB and less than a fifth of its space free, and otherwise
// "". This threshold is reached before any request is rejected. refused names the operations that will stop.
func lowSpace(path string, free, total int64, refused string) string {
	if free >= min(ampleSpace, total/5) {
		return ""
	}
	return fmt.Sprintf("the disk of %s has only %s free, and %s will stop when it is nearly full. Free some space or enlarge the disk",
		path, humanize.IBytes(uint64(max(free, 0))), refused)
}

// maxPausedWarnings limits the warnings about paused bots and webhooks in one status.
const maxPausedWarnings = 10

// describePaused warns about each paused bot or webhook that is still receiving requests, because a team may be missing
// its alerts. Only the leader adds warnings.
func describePaused(reply *wire.StatusReply, state *chat.State) {
	if reply.Role != wire.Role_ROLE_LEADER {
		return
	}
	list := state.Revocations().PausedIntegrationsInUse()
	for _, p := range list[:min(len(list), maxPausedWarnings)] {
		text := "the bot " + p.Name + " is paused, and its requests are being rejected. An administrator can give it a new token, resume it or revoke it"
		if p.Kind == chat.HookCredential {
			text = "the webhook " + p.Name + " in " + p.Room +
				" is paused, and its posts are being rejected. An owner of the room can give it a new URL, resume it or revoke it"
		}
		worker.AddClusterWarning(reply, fmt.Sprint("paused ", p.ID), text)
	}
}

// overdueWarningDelay is how long a scheduled message may be overdue before the leader warns. It is longer than an
// account needs to send max-scheduled messages at the default send-rate.
const overdueWarningDelay = 10 * time.Minute

// describeScheduled adds the state of scheduled messages to a status. Only the leader adds warnings.
func describeScheduled(reply *wire.StatusReply, st *replica.ScheduledStatus) {
	if *st == (replica.ScheduledStatus{}) {
		return
	}
	reply.Scheduled = &wire.ScheduledStatus{
		Waiting: int64(st.Waiting), Failed: int64(st.Failed), Held: int64(st.Held), Unconfirmed: st.Unconfirmed,
		OverdueMs: st.OverdueMs,
	}
	if reply.Role != wire.Role_ROLE_LEADER {
		return
	}
	warn := func(topic, text string) { worker.AddClusterWarning(reply, topic, text) }
	if st.Unconfirmed {
		warn("scheduled messages unconfirmed",
			"scheduled messages and reminders are on hold because this cluster was restored. Once the old cluster is permanently shut down, run parleyd confirm-restore")
	}
	if st.OverdueMs >= overdueWarningDelay.Milliseconds() {
		warn("scheduled messages overdue",
			fmt.Sprintf("a scheduled message is %d minutes overdue. Check the servers' clocks, their disk space and the send-rate setting",
				st.OverdueMs/time.Minute.Milliseconds()))
	}
}

// describeTasks adds the server's long operations to its status.
func (s *Server) describeTasks(reply *wire.StatusReply) {
	for _, r := range s.tasks.Reports() {
		reply.Tasks = append(reply.Tasks, encodeTask(r))
	}
}

func encodeTask(r longtask.Report) *wire.Task {
	return &wire.Task{Name: r.Name, Done: r.Done, Total: r.Total, LeftMs: r.Left.Milliseconds()}
}
