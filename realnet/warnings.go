package realnet

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"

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

func (l *loop) noteRollback(account string) {
	if at, known := l.rollbacks[account]; !known || l.now()-at > time.Hour {
		l.log.Warn("a device reports that the cluster was rolled back", "account", account)
	}
	if l.rollbacks == nil {
		l.rollbacks = map[string]time.Duration{}
	}
	l.rollbacks[account] = l.now()
	if len(l.rollbacks) > maxRollbackReports {
		delete(l.rollbacks, l.rollbackReporters()[maxRollbackReports])
	}
}

// rollbackReporters returns the accounts that have reported a rollback, most recent first.
func (l *loop) rollbackReporters() []string {
	return slices.SortedFunc(maps.Keys(l.rollbacks), func(a, b string) int {
		return cmp.Or(cmp.Compare(l.rollbacks[b], l.rollbacks[a]), cmp.Compare(a, b))
	})
}

func (l *loop) rollbackReports() (list []*wire.RollbackReport) {
	for _, account := range l.rollbackReporters() {
		if age := l.now() - l.rollbacks[account]; age < rollbackReportTTL {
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
