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

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/objstore"
	"parley/internal/backup/objstore/bucket"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/serverdir"
)

// fileSources is the list of locations in which a command looks for attachments, in the order they were added.
type fileSources struct {
	credentialsDir string // data directory with bucket credentials; empty for the environment
	list           backupfiles.Sources
	closers        []func()
}

func (s *fileSources) close() {
	for _, done := range s.closers {
		done()
	}
}

// addServer adds the attachment folder of a data directory.
func (s *fileSources) addServer(data string) {
	s.list = append(s.list, backupfiles.Source{Name: data, Get: serverdir.FilesIn(data).Get})
}

// addPeers adds the other members of the data directory's cluster.
func (s *fileSources) addPeers(data string) {
	peers, err := realnet.DialFilePeers(data)
	if err != nil { // reported only if an attachment isn't found elsewhere
		s.addFailingSource("the other servers", err)
	}
	for _, p := range peers {
		s.list = append(s.list, backupfiles.RemoteSource(serverdir.NodeName(p.ID), p.Get))
		s.closers = append(s.closers, p.Close)
	}
}

// addBuckets adds the S3 buckets that a backup's attachment records refer to, using the credentials in the data
// directory. There are two while attachments are being migrated.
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
			s.addFailingSource("the bucket", err)
			continue
		}
		remote := backupfiles.RemoteSource("the bucket", func(ctx context.Context, f chat.File) (io.ReadCloser, error) {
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

func (s *fileSources) addFailingSource(name string, err error) {
	// Drop the error chain, so that a missing key file isn't mistaken for a missing attachment.
	why := errors.New(err.Error())
	s.list = append(s.list, backupfiles.Source{Name: name,
		Get: func(context.Context, chat.File) (io.ReadCloser, error) { return nil, why }})
}

// addBackup adds the attachments inside a backup, or the shared folder next to it. file is the path or URL that the
// backup was opened from.
func (s *fileSources) addBackup(ctx context.Context, file string, b *backup.Backup) error {
	switch {
	case b.Contents != backup.FilesExternal:
		s.list = append(s.list, backupfiles.BackupSource("the backup", b))
	case bucket.IsURL(file):
		return s.addBackupBucket(ctx, file, s.credentialsDir)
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
	s.list = append(s.list, backupfiles.FolderSource(dir, objstore.Dir(dir), ""),
		backupfiles.EncryptedFolderSource(dir, objstore.Dir(dir), "", backupAccessFrom(ctx).identities))
}

// addBackupBucket adds the attachments of scheduled backups in a bucket. url may name the backup folder, one backup or
// the attachment folder. The credentials come from the data directory.
func (s *fileSources) addBackupBucket(ctx context.Context, url, data string) error {
	at, err := bucket.Parse(url)
	if err != nil {
		return cli.Usage("%v", err)
	}
	if folder, name := at.Split(); strings.HasSuffix(name, ".backup") || name == backupfiles.FolderName {
		at = folder
	}
	p := bucket.Open(at, bucket.CredentialsOf(data)).Store()
	keys := backupAccessFrom(ctx).identities
	both := backupfiles.Sources{
		backupfiles.RemoteSource(at.String(), backupfiles.FolderSource(at.String(), p, backupfiles.FolderName).Get),
		backupfiles.EncryptedFolderSource(at.String(), p, backupfiles.FolderName, keys),
	}
	if keys != nil { // try encrypted copies first, because each miss costs two requests
		slices.Reverse(both)
	}
	s.list = append(s.list, both...)
	return checkDecryptionKeyGiven(ctx, at.String(), p)
}

// checkDecryptionKeyGiven fails early if every backup in a folder or bucket needs a decryption key that was not
// supplied.
func checkDecryptionKeyGiven(ctx context.Context, name string, p objstore.Store) error {
	if err := (backupfiles.Folder{Store: p}).CheckKeys(ctx, backupAccessFrom(ctx).identities); err != nil {
		return missingKeyError(name, err)
	}
	return nil
}

// sourcesFlag adds --files, which specifies additional attachment sources.
func sourcesFlag(cmd *cobra.Command, to *[]string) {
	cmd.Flags().StringArrayVar(to, "files", nil,
		"also look for attachments in `SOURCE`: a backup, a directory of scheduled backups, or a data directory (repeatable)")
}

// addSourcesFromFlag adds the sources that the operator specified.
func (s *fileSources) addSourcesFromFlag(ctx context.Context, names []string) error {
	for _, name := range names {
		if err := s.addSourceNamed(ctx, name); err != nil {
			return err
		}
	}
	return nil
}

func (s *fileSources) addSourceNamed(ctx context.Context, name string) error {
	data := s.credentialsDir
	if located, path := locateBackup(ctx, name); path != name {
		data = backupAccessFrom(located).credentialsDir
		name = path
	}
	if bucket.IsURL(name) {
		return s.addBackupBucket(ctx, name, data)
	}
	info, err := os.Stat(name)
	if err != nil && !cli.IsStandardInput(name) {
		return cli.Misconfigured(fmt.Errorf("look for files: %w", err),
			"specify a backup, a folder of scheduled backups or a server's data directory")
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
		return checkDecryptionKeyGiven(ctx, name, objstore.Dir(name))
	}
	b, done, err := openAnyBackup(ctx, name, backupAccessFrom(ctx).scratch)
	if err != nil {
		return err
	}
	s.closers = append(s.closers, done)
	return s.addBackup(ctx, name, b)
}

// fileTally records which attachments a command wanted and which of them it couldn't find.
type fileTally struct {
	wanted  []chat.File
	missing []backupfiles.MissingFile
}

// String summarises the attachments that were found, as in "7 files, 2.5 MiB".
func (t fileTally) String() string {
	bytes := backupfiles.Bytes(t.wanted)
	for _, m := range t.missing {
		bytes -= m.Size
	}
	return cli.AmountOfFiles(int64(len(t.wanted)-len(t.missing)), bytes)
}

// countUnexpectedlyMissing counts the missing attachments that the cluster hasn't marked as lost.
func (t fileTally) countUnexpectedlyMissing() (n int64) {
	for _, m := range t.missing {
		if m.State != chat.FileLost {
			n++
		}
	}
	return n
}

// describeMissing returns one line for each missing attachment.
func (t fileTally) describeMissing() string {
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
