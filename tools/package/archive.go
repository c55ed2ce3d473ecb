package main

import (
	"archive/tar"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
)

// writeTar writes a gzipped tar archive of the files. It omits directory entries, because unpacking them into
// /usr/local would change the modes of existing directories.
func (r *release) writeTar(w io.Writer, top string, list []file) error {
	zipped := gzip.NewWriter(w)
	archive := tar.NewWriter(zipped)
	for _, f := range list {
		content, err := os.ReadFile(f.source)
		if err != nil {
			return err
		}
		if err := archive.WriteHeader(
			&tar.Header{Name: top + "/" + f.path, Mode: int64(f.mode), Size: int64(len(content)), ModTime: r.date},
		); err != nil {
			return err
		}
		if _, err := archive.Write(content); err != nil {
			return err
		}
	}
	return errors.Join(archive.Close(), zipped.Close())
}

func (r *release) writeDeb(w io.Writer, arch string, list []file) error {
	maintainer, err := output("git", "log", "-1", "--no-show-signature", "--format=%cn <%ce>")
	if err != nil {
		return err
	}
	info := &nfpm.Info{
		Name: name, Arch: arch, Version: debianVersion(r.version), VersionSchema: "none", MTime: r.date,
		Section: "net", Priority: "optional", Maintainer: maintainer, License: "Apache-2.0",
		Description: "replicated chat server and its terminal client\nparleyd runs one server of a Parley cluster. parley is the client.",
	}
	info.Depends = []string{"systemd | systemd-sysusers", "systemd | systemd-tmpfiles"}
	info.Recommends = []string{"ca-certificates"} // for push services, object storage and ACME
	info.Conflicts = []string{"parley"}           // that package also installs /usr/bin/parley
	info.Scripts = nfpm.Scripts{PostInstall: filesDir + "postinst", PreRemove: filesDir + "prerm",
		PostRemove: filesDir + "postrm"}
	add := func(source, path, kind string, mode os.FileMode) {
		info.Contents = append(info.Contents, &files.Content{Source: source, Destination: path, Type: kind,
			FileInfo: &files.ContentFileInfo{Mode: mode, MTime: r.date}})
	}
	add(filesDir+"parleyd.default", "/etc/default/parleyd", files.TypeConfig, 0o644)
	add(filesDir+"needrestart.conf", "/etc/needrestart/conf.d/parley.conf", files.TypeConfig, 0o644)
	for _, f := range list {
		path := strings.Replace(f.path, "zsh/site-functions", "zsh/vendor-completions", 1) // where Debian's zsh looks
		add(f.source, "/usr/"+path, files.TypeFile, f.mode)
	}
	return deb.Default.Package(nfpm.WithDefaults(info), w)
}

// debianVersion makes dpkg order a pre-release or pseudo-version before its release, as Go does.
func debianVersion(version string) string {
	return strings.ReplaceAll(strings.Replace(version, "-", "~", 1), "-", ".")
}
