//go:build unix

package storage

import (
	"os"
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
)

// A command removes the scratch directory that a crash has left, but not those of running commands or other machines.
func TestAbandonedScratchIsRemoved(t *testing.T) {
	place := t.TempDir()
	abandoned := filepath.Join(place, ownScratchPrefix()+"1")
	foreign := filepath.Join(place, scratchPrefix+"other-1")
	err := InScratch(t.Context(), "", []string{place}, func(inUse string) error {
		for _, dir := range []string{abandoned, foreign} {
			if err := os.MkdirAll(filepath.Join(dir, "store"), 0o700); err != nil {
				return err
			}
		}
		return InScratch(t.Context(), "", []string{place}, func(string) error {
			for dir, want := range map[string]bool{abandoned: false, foreign: true, inUse: true} {
				if got := cli.Exists(dir, "."); got != want {
					t.Errorf("%s exists: %v, want %v", dir, got, want)
				}
			}
			return nil
		})
	})
	if err != nil {
		t.Fatal(err)
	}
}
