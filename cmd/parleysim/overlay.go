package main

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
)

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
