package exporter

import (
	"slices"

	"parley/core/chat"
)

// sectionRecord is a sidebar section in a personal export.
type sectionRecord struct {
	Type      string   `json:"type"`
	Name      string   `json:"name,omitempty"`
	Collapsed bool     `json:"collapsed"`
	Channels  []string `json:"channels,omitempty"`
}

var sectionTypes = map[chat.SectionID]string{chat.StarredSection: "starred", chat.RoomsSection: "rooms",
	chat.DirectSection: "direct"}

// writeSections omits conversations that are not in the export, because the account can no longer read them.
func (w *writer) writeSections() error {
	if len(w.Sections) == 0 {
		return nil
	}
	var list []sectionRecord
	for _, s := range w.Sections {
		record := sectionRecord{Type: "custom", Name: s.Name, Collapsed: s.Collapsed}
		if s.ID.IsBuiltIn() {
			record.Type = sectionTypes[s.ID]
		}
		for i := range w.Conversations {
			if c := &w.Conversations[i]; slices.Contains(s.Conversations, c.ID) {
				record.Channels = append(record.Channels, w.names.conversation(c))
			}
		}
		list = append(list, record)
	}
	return writeList(w.zip, "sections.json", list)
}
