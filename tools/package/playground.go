package main

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
)

// browsers is the platform of the playground, which is parleysim play built as a directory of static files.
const browsers = "js/wasm"

// packPlayground archives the playground, with the licences of the modules that its simulator links.
func (r *release) packPlayground() error {
	fmt.Fprintln(os.Stderr, "building for", browsers)
	dir := filepath.Join(r.scratch, "playground")
	if _, err := output("go", "run", "./cmd/parleysim", "play", "--static="+dir); err != nil {
		return err
	}
	// Go can't read the build info of a WebAssembly binary, so list the dependencies instead.
	modules, err := output("env", "GOOS=js", "GOARCH=wasm", "go", "list", "-deps",
		"-f", "{{with .Module}}{{if not .Main}}{{.Path}}@{{.Version}}{{end}}{{end}}", "./cmd/parleysim/internal/player")
	if err != nil {
		return err
	}
	copyright, err := licencesOf(strings.Fields(modules))
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(dir, "copyright.txt"), copyright, 0o644); err != nil {
		return err
	}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return err
	}
	var files []file
	for _, entry := range entries {
		files = append(files, file{filepath.Join(dir, entry.Name()), entry.Name(), 0o644})
	}
	base := "parley-play_" + r.version + "_web"
	return r.create(base+".tar.gz", func(w io.Writer) error { return r.writeTar(w, base, files) })
}
