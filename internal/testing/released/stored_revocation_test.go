package released

import (
	"testing"
	"time"
)

// peopleOf09 checks the team of 0.8 as stored by 0.9, and the features that 0.9 added.
func peopleOf09(t *testing.T, s *servers, dir string, who func(home string) person) {
	storedOversight(t, s, dir, who, time.Date(2027, 1, 10, 2, 25, 0, 0, time.UTC))
}
