package e2e

import (
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
)

// init says which version can read its token, and knows a token of a later version for what it is.
func TestFoundersTokenNamesItsVersion(t *testing.T) {
	for flag, version := range map[string]string{
		"--team": "0.4", "--min-password=9": "0.3", "--registration=invite": "0.2",
	} {
		says(t, cli.ExitOK, "the other founders need parleyd "+version+" or later",
			"init", "--name", "n1", flag, "--data", filepath.Join(t.TempDir(), "n1"))
	}
	says(t, cli.ExitUsage, "this program is too old",
		"init", "--name", "n2", "--cluster", "parley9-abcd", "--data", filepath.Join(t.TempDir(), "n2"))
}
