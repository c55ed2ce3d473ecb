package problem

import (
	"errors"
	"testing"

	"parley/internal/terminal/exit"
	"parley/realnet/client"
)

// A failed transfer is told with the servers' reason, and with the exit code that says whether to try again.
func TestTransferProblems(t *testing.T) {
	for want, row := range map[string]struct {
		err  error
		exit int
	}{
		`could not transfer "a": no other server has it`: {&client.NotAppliedError{Code: "E_UNAVAILABLE",
			Cause: errors.New("no other server has it")}, exit.NotApplied},
		`the servers don't have enough disk space for "a"`: {&client.FileError{Code: "E_NO_SPACE"},
			exit.NotApplied},
		`the file storage bucket is unavailable: refused`: {&client.FileError{Code: "E_BUCKET", Why: "refused"},
			exit.NotApplied},
		`"a" changed while it was being read`: {client.ErrFileChanged, exit.NoInput},
	} {
		if p := From(OfTransfer(row.err, "a")); p.Text != want || p.Exit != row.exit {
			t.Errorf("exit %d: %s; want %d: %s", p.Exit, p.Text, row.exit, want)
		}
	}
}
