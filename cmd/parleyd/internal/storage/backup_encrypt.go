package storage

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/schedule"
	"parley/internal/server/remembered"
	"parley/internal/text/settingtext"
	"parley/realnet/backup"
)

// An encrypted backup is an ordinary backup wrapped in an age file. The server can't decrypt it, so it verifies the
// rows and hashes each attachment before encryption, and compares ciphertext checksums afterwards. No plaintext is
// written to the backup destination.

// mustFollowSetting fails if c.recipients differs from the backup-recipient setting as read from a majority. The
// scheduler uses the locally applied setting, so a server that has just joined or restarted could otherwise write an
// unencrypted backup.
func (c *creation) mustFollowSetting(ctx context.Context) error {
	list, err := cli.ReadSettings(ctx, c.data)
	i := slices.IndexFunc(list, func(s chat.Setting) bool { return s.Name == backupcrypt.Setting })
	if i < 0 {
		return err
	}
	want, err := schedule.ParseRecipients(list[i].Value)
	if err == nil && want.String() != c.recipients.String() {
		err = cli.Fail(cli.ExitNoServer, fmt.Errorf("the setting %s has just changed, so the backup will be retried with the new keys",
			backupcrypt.Setting), "")
	}
	return err
}

// encrypt passes the writer to the write function, wrapped in age encryption if the backup has recipients. It records
// the ciphertext's checksum, so that the file can be verified without the key.
func (c *creation) encrypt(w io.Writer, write func(io.Writer) error) error {
	if c.recipients == nil {
		return write(w)
	}
	return c.recipients.Encrypt(io.MultiWriter(w, &c.written), write)
}

// readBackEncrypted verifies a file against the checksum of the ciphertext that encrypt wrote.
func (c *creation) readBackEncrypted(ctx context.Context, file string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	if err = c.written.Compare(ctx, f); errors.Is(err, backupfiles.ErrCorrupt) {
		return errReadBack
	}
	return err
}

// inServerDirectory calls do with an empty work directory inside the data directory. Its name is fixed, so that each
// run cleans up what a killed process left behind.
func (c *creation) inServerDirectory(do func(work string) error) error {
	work := filepath.Join(c.data, ".backup-work")
	_ = os.RemoveAll(work) // if this fails, Mkdir reports an error
	if err := os.Mkdir(work, 0o700); err != nil {
		return err
	}
	defer os.RemoveAll(work)
	return do(work)
}

// willEncrypt predicts whether a manual backup will be encrypted, from the setting that the server has last seen.
func (c *creation) willEncrypt() bool {
	known, _ := remembered.Load(c.data) // on error, useClusterKeys still decides correctly
	return c.recipients != nil || (!c.unencrypted && known[schedule.RecipientKey] != "")
}

// useClusterKeys encrypts a manual backup for the keys in the backed-up cluster's settings, unless the operator has
// chosen otherwise.
func (c *creation) useClusterKeys(b *backup.Backup) (err error) {
	if c.scheduled || c.unencrypted || c.recipients != nil {
		return nil
	}
	if c.recipients, err = schedule.ParseRecipients(b.Recipient); err != nil {
		return cli.Misconfigured(err, "for this backup only, pass --recipient KEY or --unencrypted")
	}
	return nil
}

// reportEncryption prints the public keys for which a manual backup is encrypted.
func (c *creation) reportEncryption(w io.Writer) {
	if !c.scheduled && c.recipients != nil {
		fmt.Fprintf(w, "encrypted for %s\n%s\n", settingtext.AbbreviateKeys(c.recipients.String()), backupcrypt.LostKeyWarning)
	}
}

// encryptsBackups reports whether the backed-up cluster encrypts its backups.
func encryptsBackups(b *backup.Backup) bool { return b.Recipient != "" }
