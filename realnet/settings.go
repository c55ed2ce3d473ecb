package realnet

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"

	"parley/core/chat"
)

// noteSettings lets sessions see the settings in force. While the rows are fetched again, the last known ones stay.
func (s *Server) noteSettings() {
	if now := s.machine.Settings(); now != *s.settings.Load() && now != (chat.Settings{}) {
		s.settings.Store(new(now))
	}
}

// logIgnored says what in node.json has no effect. The server starts all the same: a later version may have written the file.
func (s *Server) logIgnored() {
	path := filepath.Join(s.cfg.Dir, homeName)
	if text, err := os.ReadFile(path); err == nil {
		strict := json.NewDecoder(bytes.NewReader(text))
		strict.DisallowUnknownFields()
		if err := strict.Decode(new(homeFile)); err != nil {
			s.log.Warn("a field of node.json is ignored: use parleyd set, or the flags that parleyd serve --help lists", "path", path, "reason", err)
		}
	}
	inForce := s.settings.Load().Describe()
	for i, written := range s.home.Settings.Describe() {
		if written != inForce[i] {
			s.log.Info("node.json has a setting that is not in force: only parleyd set changes settings",
				"setting", written.Name, "node.json", written.Value, "in-force", inForce[i].Value)
		}
	}
}
