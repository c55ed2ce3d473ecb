package main

import (
	"archive/tar"
	"bytes"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"io"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// eachFile goes through what a container of the image begins with.
func eachFile(t *testing.T, image v1.Image, each func(h *tar.Header, content []byte)) {
	files := mutate.Extract(image)
	defer files.Close()
	for archive := tar.NewReader(files); ; {
		h, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		must(t, err)
		content, err := io.ReadAll(archive)
		must(t, err)
		each(h, content)
	}
}

// The same program gives the same bytes. The image is well formed, has no other program, and knows Let's Encrypt. Its
// user is not root, and owns only the places for volumes. It carries the licences.
func TestImage(t *testing.T) {
	t.Chdir(t.TempDir())
	must(t, os.WriteFile("parleyd", []byte("a program"), 0o600))
	r := release{version: "1.2.3", date: time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC)}
	write := func(w io.Writer) error { return r.writeImage(w, "arm64", "parleyd", []byte("the licences")) }
	var first, second bytes.Buffer
	must(t, errors.Join(write(&first), os.Chtimes("parleyd", r.date, r.date), write(&second)))
	if !bytes.Equal(first.Bytes(), second.Bytes()) {
		t.Error("two runs give different bytes")
	}
	image, err := tarball.Image(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(first.Bytes())), nil
	}, nil)
	must(t, err)
	must(t, validate.Image(image))
	config, err := image.ConfigFile()
	must(t, err)
	if config.Architecture != "arm64" || config.Config.User != "65532:65532" || !config.Created.Equal(r.date) {
		t.Errorf("its configuration is %+v", config)
	}
	var programs, owned, roots, licences []string
	eachFile(t, image, func(h *tar.Header, content []byte) {
		if h.Typeflag != tar.TypeDir && h.Mode&0o111 != 0 {
			programs = append(programs, h.Name)
		}
		if h.Uid == imageUser {
			owned = append(owned, strings.TrimSuffix(h.Name, "/"))
		}
		if string(content) == "the licences" {
			licences = append(licences, h.Name)
		}
		for block, rest := pem.Decode(content); block != nil; block, rest = pem.Decode(rest) {
			root, err := x509.ParseCertificate(block.Bytes)
			must(t, err)
			roots = append(roots, root.Subject.CommonName)
		}
	})
	if !slices.Equal(programs, []string{"usr/bin/parleyd"}) ||
		!slices.Equal(owned, []string{"var/lib/parley", "var/backups/parley", "run/parley"}) {
		t.Errorf("programs are %q, and the user owns %q", programs, owned)
	}
	if !slices.Equal(licences, []string{"usr/share/doc/parley-chat/copyright"}) {
		t.Errorf("the licences are in %q", licences)
	}
	if !slices.Contains(roots, "ISRG Root X1") {
		t.Errorf("the roots are %q", roots)
	}
}
