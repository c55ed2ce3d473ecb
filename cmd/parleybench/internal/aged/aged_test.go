package aged

import (
	"strings"
	"testing"
)

// The check after a replacement fails for every lost, duplicated or reordered message.
func TestCheckSequence(t *testing.T) {
	for _, history := range []string{"0 1 2", "0 2", "0 1", "0 1 1 2", "0 1 2 2", "0 2 1", "0 1 2 3", ""} {
		if err := checkSequence(strings.Fields(history), 3); (err == nil) != (history == "0 1 2") {
			t.Errorf("history %q: %v", history, err)
		}
	}
}
