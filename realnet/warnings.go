package realnet

import (
	"maps"
	"slices"
	"sync"
)

// warnings are what parleyd status says of this server beside the state of its replica. Each has a topic, and lasts until it is ended.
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
	w.byTopic[topic] = text
	return !had
}

// list gives the texts in the order of their topics.
func (w *warnings) list() (texts []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, topic := range slices.Sorted(maps.Keys(w.byTopic)) {
		texts = append(texts, w.byTopic[topic])
	}
	return texts
}

// warn puts text into the server's status, and logs it if the topic had no warning. An empty text ends the topic's warning.
// The text says what is wrong and what to do; status puts the server's name before it.
func (s *Server) warn(topic, text string) {
	if s.warnings.set(topic, text) {
		s.log.Warn(text)
	}
}
