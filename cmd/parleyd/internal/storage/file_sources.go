package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/backupfiles"
	"parley/cmd/internal/bucket"
	"parley/cmd/internal/place"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/backup"
)

// fileSources are the places where a command looks for copies of files, in the order in which they were added.
type fileSources struct {
	data    string // the server whose credentials open a bucket of backups; empty: they are the environment's
	list    backupfiles.Sources
	closers []func()
}

func (s *fileSources) close() {
	for _, done := range s.closers {
		done()
	}
}

// addServer adds the disk of the server in data.
func (s *fileSources) addServer(data string) {
	s.list = append(s.list, backupfiles.Source{Name: data, Get: realnet.FilesIn(data).Get})
}

// addPeers adds the other members of that server's cluster.
func (s *fileSources) addPeers(data string) {
	peers, err := realnet.DialFilePeers(data)
	if err != nil { // it matters only if a file is not found elsewhere
		s.addFailed("the other servers", err)
	}
	for _, p := range peers {
		s.list = append(s.list, backupfiles.Remote(realnet.NodeName(p.ID), p.Get))
		s.closers = append(s.closers, p.Close)
	}
}

// addBuckets adds the buckets that the rows name, with the credentials of the server in data. There are
// two while files move.
func (s *fileSources) addBuckets(data string, rows *backup.FileRows) {
	added := map[string]bool{"": true}
	for _, f := range rows.Files {
		url := rows.Bucket(f)
		if added[url] {
			continue
		}
		added[url] = true
		b, err := openBucket(data, url)
		if err != nil {
			s.addFailed("the bucket", err)
			continue
		}
		remote := backupfiles.Remote("the bucket", func(ctx context.Context, f chat.File) (io.ReadCloser, error) {
			return b.Get(ctx, f.Key().String())
		})
		s.list = append(s.list,
			backupfiles.Source{Name: remote.Name, Get: func(ctx context.Context, f chat.File) (io.ReadCloser, error) {
				if rows.Bucket(f) != url {
					return nil, fs.ErrNotExist
				}
				return remote.Get(ctx, f)
			}})
	}
}

func (s *fileSources) addFailed(name string, err error) {
	why := errors.New(err.Error()) // a missing key is not a missing file
	s.list = append(s.list, backupfiles.Source{Name: name,
		Get: func(context.Context, chat.File) (io.ReadCloser, error) { return nil, why }})
}

// addBackup adds what a backup holds, or the folder beside it. file is what it was opened from.
func (s *fileSources) addBackup(ctx context.Context, file string, b *backup.Backup) error {
	switch {
	case b.Contents != backup.Beside:
		s.list = append(s.list, backupfiles.InBackup("the backup", b))
	case bucket.IsURL(file):
		return s.addBackupBucket(ctx, file, s.data)
	case file != "-":
		if real, err := filepath.EvalSymlinks(file); err == nil &&
			!cli.Exists(filepath.Dir(file), backupfiles.FolderName) {
			file = real
		}
		s.addFolder(ctx, filepath.Join(filepath.Dir(file), backupfiles.FolderName))
	}
	return nil
}

func (s *fileSources) addFolder(ctx context.Context, dir string) {
	s.list = append(s.list, backupfiles.InFolder(dir, place.Dir(dir), ""),
		backupfiles.EncryptedInFolder(dir, place.Dir(dir), "", accessOf(ctx).identities))
}

// addBackupBucket adds the files of scheduled backups. The URL names their folder, one of them, or the folder of files
// beside them. The server in data has the credentials.
func (s *fileSources) addBackupBucket(ctx context.Context, url, data string) error {
	at, err := bucket.Parse(url)
	if err != nil {
		return cli.Usage("%v", err)
	}
	if folder, name := at.Split(); strings.HasSuffix(name, ".backup") || name == backupfiles.FolderName {
		at = folder
	}
	p := bucket.Open(at, bucket.CredentialsOf(data)).Place()
	keys := accessOf(ctx).identities
	both := backupfiles.Sources{
		backupfiles.Remote(at.String(), backupfiles.InFolder(at.String(), p, backupfiles.FolderName).Get),
		backupfiles.EncryptedInFolder(at.String(), p, backupfiles.FolderName, keys),
	}
	if keys != nil { // each miss costs two requests
		slices.Reverse(both)
	}
	s.list = append(s.list, both...)
	return mustHaveKey(ctx, at.String(), p)
}

// mustHaveKey fails before any work if all backups in a place need a key that was not given.
func mustHaveKey(ctx context.Context, name string, p place.Place) error {
	if err := (backupfiles.Folder{Place: p}).CheckKeys(ctx, accessOf(ctx).identities); err != nil {
		return keyError(name, err)
	}
	return nil
}

// sourcesFlag lets people name more places.
func sourcesFlag(cmd *cobra.Command, to *[]string) {
	cmd.Flags().StringArrayVar(to, "files", nil,
		"also look for attachments in `SOURCE`: a backup, a directory of scheduled backups, or a data directory (repeatable)")
}

// addNamed adds places that a person has named.
func (s *fileSources) addNamed(ctx context.Context, names []string) error {
	for _, name := range names {
		if err := s.addOneNamed(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (s *fileSources) addOneNamed(ctx context.Context, name string) error {
	data := s.data
	if located, path := locateBackup(ctx, name); path != name {
		data = accessOf(located).data
		name = path
	}
	if bucket.IsURL(name) {
		return s.addBackupBucket(ctx, name, data)
	}
	info, err := os.Stat(name)
	if err != nil && !cli.IsStandardInput(name) {
		return cli.Misconfigured(fmt.Errorf("look for files: %w", err),
			"name a backup, a folder of scheduled backups, or a server's directory")
	}
	if name != "-" && err == nil && info.IsDir() {
		for _, folder := range []string{
			backupfiles.FolderName, "files", filepath.Join("backups", backupfiles.FolderName), ".",
		} {
			if cli.Exists(name, folder) {
				s.addFolder(ctx, filepath.Join(name, folder))
			}
		}
		if !cli.Exists(name, backupfiles.FolderName) {
			return nil
		}
		return mustHaveKey(ctx, name, place.Dir(name))
	}
	b, done, err := openAnyBackup(ctx, name, accessOf(ctx).scratch)
	if err != nil {
		return err
	}
	s.closers = append(s.closers, done)
	return s.addBackup(ctx, name, b)
}

// fileTally is what has become of the files that a command wanted.
type fileTally struct {
	wanted  []chat.File
	missing []backupfiles.Missing
}

// String is like "7 files, 2.5 MiB", of those that were found.
func (t fileTally) String() string {
	bytes := backupfiles.Bytes(t.wanted)
	for _, m := range t.missing {
		bytes -= m.Size
	}
	return cli.AmountOfFiles(int64(len(t.wanted)-len(t.missing)), bytes)
}

// unexpected counts the missing files that the cluster has not given up as lost.
func (t fileTally) unexpected() (n int64) {
	for _, m := range t.missing {
		if m.State != chat.FileLost {
			n++
		}
	}
	return n
}

// list has a line for each missing file.
func (t fileTally) list() string {
	var text strings.Builder
	for _, m := range t.missing {
		fmt.Fprintf(&text, "%s: %s: %s\n", cli.Either(m.State == chat.FileLost, "lost", "missing"),
			describeFile(m.File), cli.OneLine(m.Why))
	}
	return text.String()
}

func describeFile(f chat.File) string {
	return fmt.Sprintf("file %d %q (%s)", f.ID, f.Name, cli.Size(f.Size).Rounded())
}
