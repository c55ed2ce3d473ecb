package storage

import (
	"bytes"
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
	"parley/internal/backup/backupcrypt"
	"parley/internal/backup/backuplog"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/terminal/shell"
)

// backupAccess holds the keys, credentials and options with which a command reads backups. It is stored in the
// command's context, because any attachment source may turn out to be a backup.
type backupAccess struct {
	identities     backupcrypt.Identities
	credentialsDir string // directory with the bucket credentials; empty for the environment
	// salvageDir is where the intact prefix of a truncated encrypted backup is decrypted. If it is empty, such a backup
	// is rejected.
	salvageDir string

	stdin            io.Reader // standard input, positioned after any keys
	dataDir, scratch string    // --data and --scratch, for spooling a piped backup

	point *pointInTime // nil without --at
	// unshippedSpool holds the segments that the server had not uploaded. Only recover sets it, because other commands
	// must show what would survive the loss of the server.
	unshippedSpool backuplog.UnshippedSpool
}

type backupAccessKey struct{}

func backupAccessFrom(ctx context.Context) backupAccess {
	a, _ := ctx.Value(backupAccessKey{}).(backupAccess)
	return a
}

// IdentityFlag adds --identity to a command that reads backups. It wraps cmd.RunE, which must already be set and runs
// only if the keys can be read.
func IdentityFlag(cmd *cobra.Command, std cli.Stdio) {
	files := cmd.Flags().StringArray("identity", nil,
		"decrypt backups with the secret key in `FILE` (repeatable); pass - for standard input (before "+
			"the backup, if both are piped)")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		flag := func(name string) string {
			if f := cmd.Flag(name); f != nil {
				return f.Value.String()
			}
			return ""
		}
		sources, _ := cmd.Flags().GetStringArray("files") // not every command has --files
		backups := countStandardInput(slices.Concat(args, sources, []string{flag("since"), flag("from")}))
		hasKeys := countStandardInput(*files) > 0
		if hasKeys && flag("cluster") == "-" {
			return errTwoInputs
		}
		if backups > 1 {
			return cli.Usage("only one backup can come from standard input")
		}
		point, err := parsePoint(cmd, std)
		if err != nil {
			return err
		}
		a := backupAccess{stdin: std.In, dataDir: flag("data"), scratch: flag("scratch"), point: point}
		keysFrom := std
		if hasKeys && backups > 0 {
			if keysFrom.In, a.stdin, err = splitKeysFromBackup(cmd.Context(), std); err != nil {
				return err
			}
		}
		if !bucket.HasEnvCredentials() {
			a.credentialsDir = flag("data")
		}
		if flag("damaged") == "true" || flag("without-files") == "true" {
			a.salvageDir = TempDir(flag("scratch"))
		}
		for _, file := range *files {
			keys, err := readIdentities(file, keysFrom)
			if err != nil {
				return err
			}
			a.identities = append(a.identities, keys...)
		}
		cmd.SetContext(context.WithValue(cmd.Context(), backupAccessKey{}, a))
		return explainNoCredentials(run(cmd, args), a.credentialsDir)
	}
}

// explainNoCredentials adds the path of the credentials file in dir to the hint of bucket.ErrNoCredentials. The error
// itself contains no path, because users who upload attachments may see it.
func explainNoCredentials(err error, dir string) error {
	if dir == "" || !errors.Is(err, bucket.ErrNoCredentials) {
		return err
	}
	if absolute, err := filepath.Abs(dir); err == nil {
		dir = absolute
	}
	code := cli.ExitNo
	hint := "save the access key in " + shell.Path(filepath.Join(dir, bucket.CredentialsFile)) +
		cli.Either(cli.Exists(dir, "."), "", ", after creating its directory") + ". " + credentialsFormat
	if exit, ok := errors.AsType[*cli.Error](err); ok {
		code = exit.Code
		hint = strings.TrimPrefix(exit.Hint+"; "+hint, "; ")
	}
	return cli.Fail(code, err, hint)
}

func countStandardInput(names []string) (n int) {
	for _, name := range names {
		if cli.IsStandardInput(name) {
			n++
		}
	}
	return n
}

var errTwoInputs = cli.Fail(cli.ExitUsage,
	errors.New("only one input can be read from standard input, so pass a file to --identity"),
	"to pipe both a key and its backup, send the key first:  cat KEY_FILE BACKUP | COMMAND")

// splitKeysFromBackup separates the secret keys from the backup that follows them on standard input. Piping both means
// that the keys never have to be on this machine's disk.
func splitKeysFromBackup(ctx context.Context, std cli.Stdio) (keys, backup io.Reader, err error) {
	if _, typed := cli.TerminalOf(std); typed {
		return nil, nil, errTwoInputs
	}
	const (
		encryptedStart = backupcrypt.Magic + "v1\n"
		plainStart     = "PARLBKUP"
	)
	text, rest, err := cli.SplitInput(ctx, std.In, encryptedStart, plainStart)
	if err == nil && (len(text) == 0 || rest == nil) {
		err = errTwoInputs
	}
	return bytes.NewReader(text), rest, err
}

const identityRemedy = "nothing was changed. --identity takes the file that age-keygen wrote, with a line that begins with AGE-SECRET-KEY-"

func readIdentities(file string, std cli.Stdio) (backupcrypt.Identities, error) {
	if backupcrypt.IsSecret(file) {
		return nil, cli.Usage("--identity takes a file name, not the key itself, because other users can see command lines")
	}
	from := std.In
	if !cli.IsStandardInput(file) {
		f, err := os.Open(file)
		if err != nil {
			return nil, cli.Misconfigured(fmt.Errorf("--identity: %w", err),
				cli.Either(errors.Is(err, fs.ErrPermission),
					"nothing was changed. Redirect the file instead:  --identity - < FILE", identityRemedy))
		}
		defer f.Close()
		from = f
	} else if _, typed := cli.TerminalOf(std); typed {
		return nil, cli.Usage("--identity - cannot read from a terminal: add  < FILE")
	}
	keys, err := backupcrypt.ReadIdentities(from)
	if err != nil {
		return nil, cli.Misconfigured(fmt.Errorf("--identity %s: %w", file, err), identityRemedy)
	}
	return keys, nil
}

// missingKeyError returns the error for a backup or backup folder whose key was not supplied.
func missingKeyError(name string, err error) error {
	return cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", name, err),
		cli.Either(errors.Is(err, backupcrypt.ErrNoKey), identityRemedy,
			"nothing was changed. A backup needs the key that was in use when it was created. Repeat --identity for each key that you have"))
}

// openDecrypted returns a reader of a backup's plaintext, and the file to close afterwards. An encrypted backup is
// decrypted as it is read. name is used in error messages.
func openDecrypted(ctx context.Context, f *os.File, name string) (*io.SectionReader, *os.File, error) {
	info, err := f.Stat()
	if err != nil {
		return nil, nil, errors.Join(err, f.Close())
	}
	start := make([]byte, len(backupcrypt.Magic))
	if n, _ := f.ReadAt(start, 0); !backupcrypt.IsEncrypted(start[:n]) { // backup.Read reports any read error
		return io.NewSectionReader(f, 0, info.Size()), f, nil
	}
	a := backupAccessFrom(ctx)
	plain, err := a.identities.DecryptAt(f, info.Size())
	if err == nil {
		return plain, f, nil
	}
	defer f.Close()
	if backupcrypt.IsKeyError(err) {
		return nil, nil, missingKeyError(name, err)
	}
	remedy := "nothing was changed. Copy it again"
	if stream, unreadable := a.identities.Decrypt(f); unreadable == nil {
		if a.salvageDir != "" {
			return spoolIntactPrefix(ctx, stream, a.salvageDir, info.Size())
		}
		remedy += "; if there is no intact copy, restore it with --damaged"
	}
	return nil, nil, cli.Fail(cli.ExitNo, fmt.Errorf("%s: %w", name, err), remedy)
}

// spoolIntactPrefix copies a stream, up to the point where it is corrupt, to an unlinked temporary file.
func spoolIntactPrefix(
	ctx context.Context, stream io.Reader, dir string, size int64,
) (*io.SectionReader, *os.File, error) {
	f, err := os.CreateTemp(dir, ".parley-scratch-")
	if err != nil {
		return nil, nil, cli.Misconfigured(err, ScratchRemedy)
	}
	_ = os.Remove(f.Name()) // the open file stays readable
	err = CopyUntil(ctx, f, stream)
	if at, is := errors.AsType[*fs.PathError](err); (is && at.Path == f.Name()) || ctx.Err() != nil {
		return nil, nil, errors.Join(scratchError(err, dir, size), ctx.Err(), f.Close())
	}
	intact, _ := f.Seek(0, io.SeekCurrent) // on error the size is 0, and the backup is rejected
	return io.NewSectionReader(f, 0, intact), f, nil
}
