package main

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

const chartDir = "tools/package/chart"

// writeChart writes the Helm chart as helm package would, with the same version as the programs.
func (r *release) writeChart(w io.Writer) error {
	const head = "Chart.yaml"
	text, err := os.ReadFile(filepath.Join(chartDir, head))
	if err != nil {
		return err
	}
	text = bytes.ReplaceAll(text, []byte(`"0.0.0"`), fmt.Appendf(nil, "%q", r.version))
	files := []file{{filepath.Join(r.scratch, head), head, 0o644}, {"LICENSE", "LICENSE", 0o644}}
	if err := os.WriteFile(files[0].source, text, 0o644); err != nil {
		return err
	}
	err = fs.WalkDir(os.DirFS(chartDir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() && path != head {
			files = append(files, file{filepath.Join(chartDir, path), path, 0o644})
		}
		return err
	})
	if err != nil {
		return err
	}
	return r.writeTar(w, name, files)
}
