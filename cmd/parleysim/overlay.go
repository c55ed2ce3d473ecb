package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
)

func newOverlay(s stdio) *cobra.Command {
	return &cobra.Command{
		Use: "overlay PATCH DIR", Short: "Prepare a build with one planted bug",
		Long: `Apply a patch to copies of its files, save them in the directory DIR, and print the value for the go
command's -overlay flag. The repository stays unchanged. Unlike git apply, this command accepts a
patch whose surrounding lines have changed. Run both commands in the repository's root directory.`,
		Example: "  parleysim overlay sim/mutants/M24-follower-acknowledges-early.patch /tmp",
		Args:    cobra.ExactArgs(2),
		RunE: func(_ *cobra.Command, args []string) error {
			files, err := applyPatch(".", args[0])
			if err != nil {
				return err
			}
			overlay, err := writeOverlay(args[1], files)
			if err == nil {
				_, err = fmt.Fprintln(s.out, overlay)
			}
			return err
		},
	}
}

// writeOverlay saves source files in a new directory below parent, and returns the value for the go command's -overlay
// flag. The keys of files are paths relative to the directory in which that command will run.
func writeOverlay(parent string, files map[string]string) (string, error) {
	dir, err := os.MkdirTemp(parent, "overlay")
	if err != nil {
		return "", err
	}
	replace := map[string]string{}
	for name, text := range files {
		// Keep the base name, because compiler errors show it.
		saved := filepath.Join(dir, fmt.Sprint(len(replace), "-", filepath.Base(name)))
		if err := os.WriteFile(saved, []byte(text), 0o600); err != nil {
			return "", err
		}
		replace[name] = saved
	}
	data, _ := json.Marshal(map[string]any{"Replace": replace}) // strings always encode
	overlay := filepath.Join(dir, "overlay.json")
	return overlay, os.WriteFile(overlay, data, 0o600)
}
