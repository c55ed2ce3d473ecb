package main

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	imagename "github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// The container image contains parleyd and the few files that it needs. It is built without a container daemon, and
// includes no files from the build machine's system.

const (
	imageTag  = "localhost/" + name + ":latest" // the host localhost stops engines from searching public registries
	imageUser = 65532                           // also the group ID; other shell-less images use the same one
	imageData = "/var/lib/parley"
)

func (r *release) imageConfig() v1.Config {
	return v1.Config{
		User:         fmt.Sprintf("%d:%[1]d", imageUser),
		Entrypoint:   []string{"/usr/bin/parleyd"},
		Cmd:          []string{"serve", "--data", imageData},
		Env:          []string{"PATH=/usr/bin", "PARLEYD_DATA=" + imageData},
		WorkingDir:   imageData,
		Volumes:      map[string]struct{}{imageData: {}},
		ExposedPorts: map[string]struct{}{"2056/tcp": {}, "443/tcp": {}, "80/tcp": {}},
		Healthcheck: &v1.HealthConfig{
			Test: []string{"CMD", "/usr/bin/parleyd", "health"}, Interval: 15 * time.Second,
			Timeout: 15 * time.Second, Retries: 3,
			// The server reads its whole store at startup. The first successful check ends this period.
			StartPeriod: 30 * time.Minute,
		},
		Labels: map[string]string{
			"org.opencontainers.image.title":    "Parley chat server",
			"org.opencontainers.image.version":  r.version,
			"org.opencontainers.image.licenses": "Apache-2.0",
		},
	}
}

// writeImage writes an archive for docker load and podman load.
func (r *release) writeImage(w io.Writer, arch, program string, copyright []byte) error {
	files, err := r.imageFiles(program, copyright)
	if err != nil {
		return err
	}
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) {
		return io.NopCloser(bytes.NewReader(files)), nil
	}, tarball.WithCompressedCaching)
	if err != nil {
		return err
	}
	created := v1.Time{Time: r.date.UTC()}
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: arch, Created: created, Config: r.imageConfig(), RootFS: v1.RootFS{Type: "layers"},
	})
	if err == nil {
		image, err = mutate.Append(image,
			mutate.Addendum{Layer: layer, History: v1.History{Created: created, CreatedBy: "tools/package"}})
	}
	if err != nil {
		return err
	}
	return tarball.Write(imagename.MustParseReference(imageTag), image, w)
}

// imageFiles returns the image's only layer. A new named volume inherits the owner of the directory that it is mounted
// on.
func (r *release) imageFiles(program string, copyright []byte) ([]byte, error) {
	parleyd, err := os.ReadFile(program)
	if err != nil {
		return nil, err
	}
	var layer bytes.Buffer
	archive := tar.NewWriter(&layer)
	add := func(path string, mode int64, owner int, content []byte) {
		header := &tar.Header{Name: path, Mode: mode, Uid: owner, Gid: owner,
			Size: int64(len(content)), ModTime: r.date}
		if err == nil {
			err = archive.WriteHeader(header) // a trailing slash creates a directory
		}
		if err == nil {
			_, err = archive.Write(content)
		}
	}
	for dir := range strings.FieldsSeq(
		"etc etc/ssl etc/ssl/certs run usr usr/bin usr/share usr/share/doc usr/share/doc/" + name +
			" var var/backups var/lib",
	) {
		add(dir+"/", 0o755, 0, nil)
	}
	add("tmp/", 0o1777, 0, nil)
	add(imageData[1:]+"/", 0o700, imageUser, nil)
	add("var/backups/parley/", 0o700, imageUser, nil) // for --backups
	add("run/parley/", 0o700, imageUser, nil)         // for --token-file
	add("etc/passwd", 0o644, 0, fmt.Appendf(nil, "root:x:0:0::/:/sbin/nologin\nparley:x:%d:%[1]d::%s:/sbin/nologin\n",
		imageUser, imageData))
	add("etc/group", 0o644, 0, fmt.Appendf(nil, "root:x:0:\nparley:x:%d:\n", imageUser))
	add("etc/ssl/certs/ca-certificates.crt", 0o644, 0, rootCertificates())
	add("usr/"+copyrightPath, 0o644, 0, copyright)
	add("usr/bin/parleyd", 0o755, 0, parleyd)
	err = errors.Join(err, archive.Close())
	return layer.Bytes(), err
}

// rootCertificates returns Mozilla's root certificates, which a server uses to verify push services, object storage and
// its ACME directory. It omits roots with constraints, because a PEM file can't express partial trust.
func rootCertificates() (file []byte) {
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			file = append(file, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return file
}

// isStatic reports whether a Linux program is statically linked.
func isStatic(program string) (bool, error) {
	f, err := elf.Open(program)
	if err != nil {
		return false, err
	}
	defer f.Close()
	return !slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP }), nil
}

// packImage writes the image for one architecture. It skips the image if the program is not statically linked.
func (r *release) packImage(base, arch, program string) error {
	static, err := isStatic(program)
	if err != nil {
		return err
	}
	if !static {
		fmt.Fprintf(os.Stderr, "no container image: %s needs shared libraries. Build it with CGO_ENABLED=0\n", program)
		return nil
	}
	copyright, err := collectLicences(program)
	if err != nil {
		return err
	}
	return r.create(base+".image.tar", func(w io.Writer) error { return r.writeImage(w, arch, program, copyright) })
}
