package main

import (
	"bytes"
	"compress/gzip"
	"context"
	"crypto/sha256"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"parley/internal/sys/bounded"
)

// workerScript runs the player in a web worker. It is appended to Go's wasm_exec.js to form a single file.
//
//go:embed play_worker.js
var workerScript []byte

// simulatorName is the file name of the player's WebAssembly build. The page decompresses it, so the web server needs
// no compression or MIME type configuration.
const simulatorName = "simulator.wasm.gz"

// simulatorFile tells the page where to load the player from. The URLs contain a content hash, so that caches can't mix
// two versions.
type simulatorFile struct {
	Worker   string `json:"worker"`
	Program  string `json:"program"`
	Packed   int    `json:"packed"` // compressed size in bytes
	Unpacked int    `json:"unpacked"`
}

// writeStatic writes the playground to the --static directory, as files that any web server can serve.
func (c *playCommand) writeStatic(ctx context.Context, page []byte) error {
	if err := makeStaticDir(c.static); err != nil {
		return err
	}
	source, err := findCheckout()
	if err != nil {
		return err
	}
	challenges, err := source.challenges()
	if err != nil {
		return err
	}
	program, err := c.buildWebAssembly(ctx, source)
	if err != nil {
		return err
	}
	runtime, err := source.wasmRuntime(ctx)
	if err != nil {
		return err
	}
	packed := gzipped(program)
	worker := append(runtime, workerScript...)
	version := fmt.Sprintf("?v=%.6x", sha256.Sum256(append(program, worker...)))
	simulator := simulatorFile{Worker: "worker.js" + version, Program: simulatorName + version, Packed: len(packed),
		Unpacked: len(program)}
	list, err := json.Marshal(manifest{challenges, &simulator})
	if err != nil {
		return err
	}
	write := func(name string, data []byte) error { return os.WriteFile(filepath.Join(c.static, name), data, 0o666) }
	err = errors.Join(write(simulatorName, packed), write("worker.js", worker), write(manifestName, list),
		write("index.html", page))
	if err != nil {
		return err
	}
	fmt.Fprintf(c.out, "Wrote the playground into %s. Put that folder on any web server: a visitor loads %.1f MB.\n",
		c.static, float64(len(packed)+len(page))/1e6)
	return nil
}

// makeStaticDir creates the output directory. It rejects a directory with unrelated files, because its index.html would
// be overwritten.
func makeStaticDir(dir string) error {
	if err := os.MkdirAll(dir, 0o777); err != nil {
		return fmt.Errorf("--static: %w", err)
	}
	there, err := os.ReadDir(dir)
	if err != nil {
		return fmt.Errorf("--static: %w", err)
	}
	if _, err := os.Stat(filepath.Join(dir, simulatorName)); errors.Is(err, fs.ErrNotExist) && len(there) > 0 {
		return usage(
			"--static=%s has other files: want a new or an empty directory, or one that this command has written", dir,
		)
	}
	return nil
}

func (c *playCommand) buildWebAssembly(ctx context.Context, source checkout) ([]byte, error) {
	dir, err := os.MkdirTemp("", "parleysim-static-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	program := filepath.Join(dir, "player.wasm")
	compiled := 0
	progress := func(string) {
		compiled++
		if compiled%25 == 1 {
			fmt.Fprintf(c.err, "Compiling the simulator to WebAssembly: package %d…\n", compiled)
		}
	}
	if err := source.buildPlayer(
		ctx, playerBuild{program: program, forBrowsers: true, progress: progress},
	); err != nil {
		return nil, err
	}
	return bounded.ReadFile(program, bounded.Journal)
}

// wasmRuntime returns wasm_exec.js, which must come from the same Go toolchain that compiled the program.
func (c checkout) wasmRuntime(ctx context.Context) ([]byte, error) {
	cmd := exec.CommandContext(ctx, "go", "env", "GOROOT")
	cmd.Dir = string(c)
	root, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("find Go's wasm_exec.js: %w", err)
	}
	return bounded.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib", "wasm", "wasm_exec.js"), bounded.Journal)
}

func gzipped(data []byte) []byte {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, _ = w.Write(data) // writing to a buffer can't fail
	w.Close()
	return packed.Bytes()
}
