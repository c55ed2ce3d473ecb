// Docsite builds the manual as a searchable static site in dist/docs: go run -C tools ./docsite
//
// It needs mdBook 0.5 on PATH. The Markdown is written to be read in the repository, so docsite gives mdBook a
// temporary copy with adjusted links, and derives the navigation from docs/README.md.
package main

import (
	"embed"
	"fmt"
	"log"
	"os"
	"os/exec"
	"path/filepath"
)

//go:embed book.toml site.css
var config embed.FS

func main() {
	log.SetFlags(0)
	if len(os.Args) > 1 {
		log.Print("usage: go run -C tools ./docsite")
		os.Exit(64)
	}
	if err := build(".."); err != nil {
		log.Fatal("docsite: ", err)
	}
}

// build replaces dist/docs in the repository at root.
func build(root string) error {
	out, err := filepath.Abs(filepath.Join(root, "dist", "docs"))
	if err != nil {
		return err
	}
	files, err := collect(os.DirFS(root))
	if err != nil {
		return err
	}
	scratch, err := os.MkdirTemp("", "parley-docs-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(scratch)
	if err := writeBook(scratch, files); err != nil {
		return err
	}
	mdbook := exec.Command("mdbook", "build", "--dest-dir", out, scratch)
	mdbook.Stderr = os.Stderr
	if err := mdbook.Run(); err != nil {
		return fmt.Errorf("run mdBook 0.5: %w", err)
	}
	fmt.Println("Open", filepath.Join(out, "index.html"))
	return nil
}

// writeBook lays out the configuration and the files in dir as mdBook expects them.
func writeBook(dir string, files map[string]string) error {
	for name, content := range files {
		target := filepath.Join(dir, "src", name)
		if err := os.MkdirAll(filepath.Dir(target), 0o755); err != nil {
			return err
		}
		if err := os.WriteFile(target, []byte(content), 0o644); err != nil {
			return err
		}
	}
	return os.CopyFS(dir, config)
}
