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

// warnings are what parleyd status says of this server beside the state of its replica. Each has a topic, and lasts
// until it is ended.
type warnings struct {
	mu      sync.Mutex
	byTopic map[string]string
}

// set begins, changes or, with an empty text, ends a warning. It reports whether the topic had none before.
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
	// it may hold a path, and a status with other bytes cannot be sent
	w.byTopic[topic] = strings.ToValidUTF8(text, "?")
	return !had
}

// list gives the topics in order, and their texts.
func (w *warnings) list() (topics, texts []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	topics = slices.Sorted(maps.Keys(w.byTopic))
	for _, topic := range topics {
		texts = append(texts, w.byTopic[topic])
	}
	return topics, texts
}

// warn puts text into the server's status, and logs it if the topic had no warning. An empty text ends the topic's
// warning. The text says what is wrong and what to do; status puts the server's name before it.
func (s *Server) warn(topic, text string) {
	if s.warnings.set(topic, text) {
		s.log.Warn(text)
	}
}

// A device that has seen a history which the cluster lacks says that the cluster went back in time. It may lie, so its
// report is no warning: status names its account, and the operator judges.
const (
	reportsLast = 7 * 24 * time.Hour
	maxReports  = 100 // accounts; the oldest report goes
)

func (l *loop) noteRollback(account string) {
	if at, known := l.rollbacks[account]; !known || l.now()-at > time.Hour {
		l.log.Warn("a device says that the cluster went back in time", "account", account)
	}
	if l.rollbacks == nil {
		l.rollbacks = map[string]time.Duration{}
	}
	l.rollbacks[account] = l.now()
	if len(l.rollbacks) > maxReports {
		delete(l.rollbacks, l.reporters()[maxReports])
	}
}

// reporters lists the accounts that have reported a rollback, the latest first.
func (l *loop) reporters() []string {
	return slices.SortedFunc(maps.Keys(l.rollbacks), func(a, b string) int {
		return cmp.Or(cmp.Compare(l.rollbacks[b], l.rollbacks[a]), cmp.Compare(a, b))
	})
}

func (l *loop) rollbackReports() (list []*wire.RollbackReport) {
	for _, account := range l.reporters() {
		if age := l.now() - l.rollbacks[account]; age < reportsLast {
			list = append(list, &wire.RollbackReport{Account: account, AgeMs: age.Milliseconds()})
		}
	}
	return list
}

// lowSpace returns the warning for a disk with less than 1 GiB and less than a fifth free, or nothing. That is before
// anything is refused.
func lowSpace(path string, free, total int64, refused string) string {
	if free >= min(ampleSpace, total/5) {
		return ""
	}
	return fmt.Sprintf("the disk of %s has only %s free, and %s stop when it is nearly full. Make room there, or enlarge it",
		path, humanize.IBytes(uint64(max(free, 0))), refused)
}
