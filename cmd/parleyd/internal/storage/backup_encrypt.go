package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"parley/cmd/internal/backupcrypt"
	"parley/cmd/internal/backupfiles"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/realnet/backup"
)

// An encrypted backup is an ordinary one inside a file of age. A server cannot read it back, so it verifies the rows
// and hashes each file before it encrypts them, and afterwards compares checksums. Nothing unencrypted is written to
// the backup's place.

// parseRecipients reads the value of the setting. It returns nil if backups are not encrypted.
func parseRecipients(value string) (*backupcrypt.Recipients, error) {
	if value == "" || value == setup.Off {
		return nil, nil
	}
	r, err := backupcrypt.ParseRecipients(value)
	if err != nil {
		return nil, fmt.Errorf("the setting %s: %w", backupcrypt.Setting, err)
	}
	return r, nil
}

// mustFollowSetting keeps a server that has just joined or returned from writing an unencrypted backup. It plans by the
// setting as far as it has applied the log; this asks a majority.
func (c *creation) mustFollowSetting(ctx context.Context) error {
	list, err := cli.ReadSettings(ctx, c.data)
	i := slices.IndexFunc(list, func(s chat.Setting) bool { return s.Name == backupcrypt.Setting })
	if i < 0 {
		return err
	}
	want, err := parseRecipients(list[i].Value)
	if err == nil && want.String() != c.recipients.String() {
		err = cli.Fail(cli.ExitNobody, fmt.Errorf("the setting %s has just changed; the next attempt follows it",
			backupcrypt.Setting), "")
	}
	return err
}

// encrypt has write fill w, through age if the backup is to be encrypted.
func (c *creation) encrypt(w io.Writer, write func(io.Writer) error) error {
	if c.recipients == nil {
		return write(w)
	}
	return c.recipients.Encrypt(io.MultiWriter(w, &c.written), write)
}

// readBackEncrypted checks that a file has what encrypt wrote.
func (c *creation) readBackEncrypted(ctx context.Context, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	if err = c.written.Compare(ctx, f); errors.Is(err, backupfiles.ErrDamaged) {
		return errReadBack
	}
	return err
}

// inServerDirectory has do work in a new folder in the server's directory. That has the same name each time, so what
// kill -9 has left goes.
func (c *creation) inServerDirectory(do func(work string) error) error {
	work := filepath.Join(c.data, ".backup-work")
	_ = os.RemoveAll(work) // if that fails, the next step tells why
	if err := os.Mkdir(work, 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(work)
	return do(work)
}

// reportEncryption says what somebody who has made a backup by hand must know.
func (c *creation) reportEncryption(w io.Writer, b *backup.Backup) {
	switch {
	case c.scheduled:
	case c.recipients != nil:
		fmt.Fprintf(w, "encrypted for %v\n%s\n", c.recipients, backupcrypt.LostKeyWarning)
	case encryptsBackups(b):
		fmt.Fprintln(w,
			"warning: this backup is not encrypted, although the scheduled ones are. --recipient KEY encrypts it")
	}
}

// encryptsBackups reports whether a cluster with these rows encrypts its scheduled backups.
func encryptsBackups(b *backup.Backup) bool { return hasRows(b, "backup_recipient") }
