package cli

import (
	"errors"
	"testing"

	"parley/realnet/operator"
)

// Naming full disks keeps the call's error, and what that says of the command's effect.
func TestFullDisksKeepTheError(t *testing.T) {
	const named = "timed out, because the disk is full on n1, n2"
	for cause, want := range map[error]string{
		operator.ErrOutcomeUnknown: named + ". The command may still take effect",
		operator.ErrNoMajority:     named,
	} {
		if err := (&FullDisksError{[]string{"n1", "n2"}, cause}); err.Error() != want || !errors.Is(err, cause) {
			t.Errorf("%v, want %q around its cause", err, want)
		}
	}
}
