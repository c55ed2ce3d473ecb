package verbs

import (
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/render"
)

// The terminal UI puts -- before the text, even if the field is empty.
func TestTakeOverNeedsAText(t *testing.T) {
	item := render.ScheduledItem{Scheduled: chat.Scheduled{ID: 57, Author: "bob"}}
	if c, _, err := takeOver(t.Context(), nil, &item, typedTime{text: "-- "}); err == nil {
		t.Errorf("an empty text became %+v", c)
	}
}
