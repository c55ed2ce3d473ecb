// Command package builds the release artifacts: a .tar.gz for each platform, a .deb and a container image for each
// Linux architecture, compose.yaml, the Helm chart, the simulator playground as static files, and SHA256SUMS.
//
//	go run -C tools ./package
//
// It gets the version, the man pages, the completion scripts and the list of modules to credit from the programs
// themselves.
package main

import (
	"crypto/sha256"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"time"
)

const (
	name     = "parley-chat" // Debian's parley is a vocabulary trainer
	host     = runtime.GOOS + "/" + runtime.GOARCH
	filesDir = "tools/package/files/"
)

var (
	programs  = []string{"parley", "parleyd"}
	platforms = []string{"linux/amd64", "linux/arm64", "darwin/amd64", "darwin/arm64", browsers}
)

//go:embed files/compose.yaml
var composeFile []byte

// release holds the state of one run of this command.
type release struct {
	out, scratch string
	hostBin      string // directory with the programs built for this machine
	version      string
	date         time.Time // the commit's date, which makes the build reproducible
	shared       []file    // files that the packages of all platforms include
	sums         strings.Builder
}

// file is a file to install at path, relative to /usr or /usr/local.
type file struct {
	source, path string
	mode         os.FileMode
}

func main() {
	var r release
	flag.StringVar(&r.out, "out", "dist", "write the packages into `DIR`; paths are relative to the repository")
	flag.StringVar(&r.hostBin, "bin", "", "take the programs for this machine from `DIR`, instead of building them")
	list := flag.String("platforms", strings.Join(platforms, ","), "build only for these")
	flag.Parse()
	if flag.NArg() > 0 {
		flag.Usage()
		os.Exit(2)
	}
	if err := r.run(strings.Split(*list, ",")); err != nil {
		fmt.Fprintln(os.Stderr, "package:", err)
		os.Exit(1)
	}
}

func (r *release) run(wanted []string) (err error) {
	for _, platform := range wanted {
		if !slices.Contains(platforms, platform) {
			return fmt.Errorf("unknown platform %q: choose from %s", platform, strings.Join(platforms, ","))
		}
	}
	root, err := output("git", "rev-parse", "--show-toplevel")
	if err != nil {
		return err
	}
	if err := errors.Join(os.Chdir(root), os.MkdirAll(r.out, 0o755)); err != nil {
		return err
	}
	if r.scratch, err = os.MkdirTemp("", "parley-package-"); err != nil {
		return err
	}
	defer os.RemoveAll(r.scratch)
	if err := r.prepare(); err != nil {
		return err
	}
	for _, platform := range wanted {
		if err := r.pack(platform); err != nil {
			return fmt.Errorf("%s: %w", platform, err)
		}
	}
	if err := r.create("compose.yaml", func(w io.Writer) error {
		_, err := w.Write(composeFile)
		return err
	}); err != nil {
		return err
	}
	if err := r.create(name+"-"+r.version+".tgz", r.writeChart); err != nil {
		return err
	}
	return os.WriteFile(filepath.Join(r.out, "SHA256SUMS"), []byte(r.sums.String()), 0o644)
}

// prepare determines the version and date, and collects the files that all platforms share.
func (r *release) prepare() error {
	date, err := output("git", "log", "-1", "--no-show-signature", "--format=%cI")
	if err != nil {
		return err
	}
	if r.date, err = time.Parse(time.RFC3339, date); err != nil {
		return err
	}
	if r.hostBin, err = r.build(host); err != nil {
		return err
	}
	if err := os.Setenv("PARLEY_HOME", r.scratch); err != nil { // keeps local settings out of the man pages
		return err
	}
	version, err := output(filepath.Join(r.hostBin, "parleyd"), "--version")
	if err != nil {
		return err
	}
	r.version = strings.TrimPrefix(strings.TrimPrefix(version, "parleyd "), "v")
	docs := "share/doc/" + name + "/"
	// Include the manual, and the Markdown files in the source tree that it links to.
	pages, err := output("git", "ls-files", "docs", "*.md")
	if err != nil {
		return err
	}
	for _, page := range strings.Split(pages, "\n") {
		r.shared = append(r.shared, file{page, docs + page, 0o644})
	}
	for _, program := range programs {
		if err := errors.Join(
			r.addCompletion(program), r.addManual([]string{program}, summaries[program]),
		); err != nil {
			return err
		}
	}
	return nil
}

// build returns a directory with the programs for a platform.
func (r *release) build(platform string) (string, error) {
	if platform == host && r.hostBin != "" {
		return filepath.Abs(r.hostBin)
	}
	fmt.Fprintln(os.Stderr, "building for", platform)
	goos, goarch, _ := strings.Cut(platform, "/")
	dir := filepath.Join(r.scratch, platform)
	_, err := output("env", "CGO_ENABLED=0", "GOOS="+goos, "GOARCH="+goarch,
		"go", "build", "-buildvcs=true", "-trimpath", "-tags=grpcnotrace", "-ldflags=-s -w", "-o", dir+"/",
		"./cmd/parley", "./cmd/parleyd")
	return dir, err
}

func (r *release) addCompletion(program string) error {
	for _, shell := range []struct{ name, path string }{
		{"bash", "share/bash-completion/completions/" + program},
		{"zsh", "share/zsh/site-functions/_" + program},
		{"fish", "share/fish/vendor_completions.d/" + program + ".fish"},
	} {
		script, err := output(filepath.Join(r.hostBin, program), "completion", shell.name)
		if err != nil {
			return err
		}
		if err := r.add(shell.path, []byte(script+"\n")); err != nil {
			return err
		}
	}
	return nil
}

// add puts a generated file into all packages.
func (r *release) add(path string, content []byte) error {
	source := filepath.Join(r.scratch, fmt.Sprint(len(r.shared)))
	r.shared = append(r.shared, file{source, path, 0o644})
	return os.WriteFile(source, content, 0o644)
}

func (r *release) pack(platform string) error {
	if platform == browsers {
		return r.packPlayground()
	}
	bin, err := r.build(platform)
	if err != nil {
		return err
	}
	files := slices.Clone(r.shared)
	var binaries []string
	for _, program := range programs {
		binary := filepath.Join(bin, program)
		binaries = append(binaries, binary)
		files = append(files, file{binary, "bin/" + program, 0o755})
	}
	copyright, err := collectLicences(binaries...)
	if err != nil {
		return err
	}
	source := filepath.Join(r.scratch, "copyright")
	if err := os.WriteFile(source, copyright, 0o644); err != nil {
		return err
	}
	files = append(files, file{source, copyrightPath, 0o644})
	goos, goarch, _ := strings.Cut(platform, "/")
	base := strings.Join([]string{name, r.version, goos, goarch}, "_")
	if goos == "linux" {
		files = append(files,
			file{filesDir + "parleyd.service", "lib/systemd/system/parleyd.service", 0o644},
			file{filesDir + "sysusers.conf", "lib/sysusers.d/parley.conf", 0o644},
			file{filesDir + "tmpfiles.conf", "lib/tmpfiles.d/parley.conf", 0o644})
		if err := r.create(base+".deb", func(w io.Writer) error { return r.writeDeb(w, goarch, files) }); err != nil {
			return err
		}
		if err := r.packImage(base, goarch, filepath.Join(bin, "parleyd")); err != nil {
			return err
		}
	}
	return r.create(base+".tar.gz", func(w io.Writer) error { return r.writeTar(w, base, files) })
}

// create writes one artifact and records its checksum.
func (r *release) create(base string, write func(io.Writer) error) error {
	f, err := os.Create(filepath.Join(r.out, base))
	if err != nil {
		return err
	}
	sum := sha256.New()
	if err := errors.Join(write(io.MultiWriter(f, sum)), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("write %s: %w", base, err), os.Remove(f.Name()))
	}
	fmt.Fprintf(&r.sums, "%x  %s\n", sum.Sum(nil), base)
	fmt.Println(f.Name())
	return nil
}

// output runs a program and returns its standard output.
func output(program string, args ...string) (string, error) {
	var stderr strings.Builder
	cmd := exec.Command(program, args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%v: %w\n%s", cmd, err, &stderr)
	}
	return strings.TrimRight(string(out), "\n"), nil
}
