package e2e

import (
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
)

// init recognizes a token from a later version.
func TestFoundersTokenOfLaterVersion(t *testing.T) {

	says(t, cli.ExitUsage, "this program is too old",
		"init", "--name", "n2", "--cluster", "parley9-abcd", "--data", filepath.Join(t.TempDir(), "n2"))
}
