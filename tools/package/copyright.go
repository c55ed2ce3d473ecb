package main

import (
	"bytes"
	"debug/buildinfo"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// copyrightPath is the single file that contains all licence texts. Minimal Debian and Ubuntu systems delete the other
// files in share/doc.
const copyrightPath = "share/doc/" + name + "/copyright"

// dataCredits credits the data that Go and the modules embed without including its licence.
//
//go:embed files/data-credits.txt
var dataCredits []byte

var (
	// licenceName matches a module's own licence file, but not third-party files such as LICENSE-3RD-PARTY.md.
	licenceName = regexp.MustCompile(`(?i)^((un)?licen[cs]e|copying)(-mit|-apache)?(\.md|\.txt|\.rst)?$`)
	// noticeName matches all files that must be redistributed. Some licences identify the copyright holders only by
	// referring to AUTHORS.
	noticeName = regexp.MustCompile(
		`(?i)(^|[-_.])((un)?licen[cs]es?|copying|copyright|notices?|patents|authors)($|[-_.])`,
	)
	codeName = regexp.MustCompile(`\.(go|sh|py|ya?ml)$`)
)

// collectLicences returns the copyright file for these binaries: the texts of Parley, Go, each linked module, and
// embedded data.
func collectLicences(binaries ...string) ([]byte, error) {
	var linked []string
	for _, binary := range binaries {
		info, err := buildinfo.ReadFile(binary)
		if err != nil {
			return nil, err
		}
		for _, module := range info.Deps {
			linked = append(linked, module.Path+"@"+module.Version)
		}
	}
	return licencesOf(linked)
}

// licencesOf is like collectLicences for a program that links the given modules. Each has the form PATH@VERSION, and
// duplicates are allowed.
func licencesOf(linked []string) ([]byte, error) {
	own, err := os.ReadFile("LICENSE")
	if err != nil {
		return nil, err
	}
	goroot, err := output("go", "env", "GOROOT")
	if err != nil {
		return nil, err
	}
	out := bytes.NewBufferString(
		"This file has Parley's licence, and then those of the software and data that Parley includes.\n",
	)
	addText(out, "Parley: LICENSE", own)
	// Some distributions move LICENSE and PATENTS out of GOROOT. This directory has copies of both.
	if err := addTexts(out, "Go", os.DirFS(filepath.Join(goroot, "src/vendor/golang.org/x/crypto"))); err != nil {
		return nil, fmt.Errorf("collect the licence of Go in %s: %w", goroot, err)
	}
	for _, module := range slices.Compact(slices.Sorted(slices.Values(linked))) {
		dir, err := moduleDir(module)
		if err == nil {
			err = addTexts(out, module, os.DirFS(dir))
		}
		if err != nil {
			return nil, fmt.Errorf("collect the licence of %s: %w", module, err)
		}
	}
	addText(out, "Data", dataCredits)
	return out.Bytes(), nil
}

// moduleDir returns the directory with the source of PATH@VERSION.
func moduleDir(module string) (string, error) {
	modulePath, linked, _ := strings.Cut(module, "@")
	found, err := output("go", "list", "-m", "-f", "{{.Version}} {{.Dir}}", modulePath)
	required, dir, _ := strings.Cut(found, " ")
	switch {
	case err != nil:
		return "", err
	case required != linked:
		return "", fmt.Errorf("go.mod requires %s: build the programs for -bin from this checkout", required)
	case dir == "":
		return "", errors.New("its source is not in the module cache: run go mod download")
	}
	return dir, nil
}

// addTexts adds the licences and notices in all directories of a module, because build info does not say
// which packages are linked.
func addTexts(out *bytes.Buffer, module string, source fs.FS) error {
	licensed := false
	err := fs.WalkDir(source, ".", func(file string, entry fs.DirEntry, err error) error {
		switch base := path.Base(file); {
		case err != nil:
			return err
		case entry.IsDir() && base == "testdata":
			return fs.SkipDir
		case entry.IsDir() || !noticeName.MatchString(base) || codeName.MatchString(base):
			return nil
		}
		text, err := fs.ReadFile(source, file)
		if err != nil {
			return err
		}
		licensed = licensed || (licenceName.MatchString(file) && len(bytes.TrimSpace(text)) > 0)
		addText(out, module+": "+file, text)
		return nil
	})
	if err == nil && !licensed {
		return errors.New(
			"its top directory has no licence text: use a release that has one, or add the file's name to licenceName in tools/package",
		)
	}
	return err
}

func addText(out *bytes.Buffer, title string, text []byte) {
	fmt.Fprintf(out, "\n==> %s <==\n\n%s\n", title, bytes.TrimRight(text, "\n"))
}
