package storage

import (
	"context"
	"errors"
	"fmt"
	goio "io"
	"os"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/schedule"
	"parley/internal/text/settingtext"
)

// keyFileName is the name under which operators are told to save the secret key.
const keyFileName = "parley-backups.key"

// chooseKey sets s.recipient, the public keys for which backups will be encrypted. In order of preference, it uses the
// keys that were passed, the cluster's current keys, the keys from --identity, or a newly generated key.
func (s *backupSetup) chooseKey(ctx context.Context) error {
	current := s.settings[backupcrypt.Setting]
	if s.recipient == "" && current != chat.UnconfirmedRecipient {
		keys, _ := schedule.ParseRecipients(current) // a mistyped key is replaced
		s.recipient = keys.String()
	}
	if s.recipient == "" {
		s.recipient = s.identities.PublicKeys()
	}
	if s.recipient == "" {
		return s.generateKey(ctx)
	}
	keys, err := backupcrypt.ParseRecipients(s.recipient)
	if err == nil {
		s.recipient = keys.String()
		err = chat.Set{Name: backupcrypt.Setting, Value: s.recipient}.Check()
	}
	if err != nil {
		return cli.Usage("the public key cannot be used: %v", err)
	}
	if err := s.checkLevelSupportsKey(ctx); err != nil {
		return err
	}
	if len(s.identities) > 0 && !s.identities.Match(keys) {
		return cli.Fail(cli.ExitNo, fmt.Errorf("--identity has no secret key for %s", settingtext.AbbreviateKeys(s.recipient)),
			"to replace the cluster's key, pass the new public key as --recipient")
	}
	fmt.Fprintf(s.io.Err, "Backups are encrypted for %s.\n", settingtext.AbbreviateKeys(s.recipient))
	return nil
}

func (s *backupSetup) checkLevelSupportsKey(ctx context.Context) error {
	if s.home == nil { // a new cluster starts at the newest feature level
		return nil
	}
	return status.CheckBackupKeys(ctx, s.data, s.recipient)
}

// generateKey generates a key pair, and gives the secret key to the operator before any backup is encrypted for it.
func (s *backupSetup) generateKey(ctx context.Context) error {
	if isDevNull(s.io.Out) {
		return cli.Fail(cli.ExitUsage, errors.New("standard output is discarded, so the new secret key would be lost"),
			"don't redirect it to "+os.DevNull+", or pass your own public key")
	}
	identities, file, err := backupcrypt.GenerateKey()
	if err != nil {
		return err
	}
	s.identities = identities
	s.recipient = identities.PublicKeys()
	fmt.Fprintf(s.io.Err, "\nThe secret key %s. It is not stored on the server, and nobody can restore the\n"+
		"backups without it. Save it as %s in two places, away from the servers.\n\n",
		cli.Either(cli.OnScreen(s.io), "below is shown only once", "is written to standard output"), keyFileName)
	if _, err := fmt.Fprint(s.io.Out, file); err != nil {
		return fmt.Errorf("write the secret key: %w", err)
	}
	s.isNewKey = true
	if cli.OnScreen(s.io) {
		fmt.Fprintln(s.io.Err)
	}
	if _, isTyped := cli.TerminalOf(s.io); isTyped && cli.OnScreen(s.io) {
		_, err = cli.PromptLine(ctx, s.io, "Press Enter when you have saved the key. ", false)
	}
	return err
}

func isDevNull(w goio.Writer) bool {
	f, isFile := w.(*os.File)
	if !isFile {
		return false
	}
	out, outErr := f.Stat()
	null, nullErr := os.Stat(os.DevNull)
	return outErr == nil && nullErr == nil && os.SameFile(out, null)
}
