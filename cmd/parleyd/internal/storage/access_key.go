package storage

import (
	"context"
	"errors"
	"fmt"
	goio "io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/sys/bounded"
	"parley/internal/terminal/shell"
)

// This file obtains a bucket's access key from the operator, and saves it.

// accessKeyRemedyPrefix is the start of a hint that lists the ways to pass an access key. Each caller appends its own
// flag for a credentials file.
const accessKeyRemedyPrefix = "run this command in a terminal, set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "

var errNoAccessKey = errors.New("there is no access key for this bucket")

// promptAccessKey asks for an access key at a terminal.
func promptAccessKey(ctx context.Context, io cli.Stdio) (*bucket.Credentials, error) {
	id, err := cli.PromptLine(ctx, io, "Access key ID: ", false)
	if err != nil {
		return nil, err
	}
	secret, err := cli.PromptLine(ctx, io, "Secret access key: ", true)
	if err == nil && (strings.TrimSpace(id) == "" || strings.TrimSpace(secret) == "") {
		err = errors.New("the access key is incomplete")
	}
	return new(bucket.StaticCredentials(id, secret)), err
}

// readAccessKey reads a bucket's access key from the file that was passed with --credentials.
func readAccessKey(io cli.Stdio, file string, at bucket.Location) (*bucket.Credentials, error) {
	c, err := readCredentials(io, file, at)
	if err != nil {
		return nil, cli.Misconfigured(fmt.Errorf("--credentials: %w", err),
			cli.Either(errors.Is(err, fs.ErrPermission), "let your shell read the file:  --credentials - < FILE",
				"the file has two lines, AWS_ACCESS_KEY_ID=... and AWS_SECRET_ACCESS_KEY=..."))
	}
	return &c, nil
}

// maxCredentialsBytes limits the size of the file that is passed with --credentials.
const maxCredentialsBytes = 256 << 10

func readCredentials(io cli.Stdio, file string, at bucket.Location) (none bucket.Credentials, err error) {
	from := io.In
	if !cli.IsStandardInput(file) {
		f, err := os.Open(file)
		if err != nil {
			return none, err
		}
		defer f.Close()
		from = f
	}
	text, err := bounded.ReadAll(from, maxCredentialsBytes)
	if err != nil {
		return none, err
	}
	return bucket.ReadCredentials(text, at)
}

// saveAccessKey saves a bucket's access key in a data directory, which it creates if necessary.
func saveAccessKey(w goio.Writer, key *bucket.Credentials, at bucket.Location, data string) (undo func() error, err error) {
	if err = os.MkdirAll(data, 0o700); err == nil {
		undo, err = key.SaveFor(at, data)
	}
	if err != nil {
		return nil, cli.ExplainDataError(data, fmt.Errorf("save the access key: %w", err))
	}
	fmt.Fprintf(w, "Saved the access key in %s.\n", shell.Path(filepath.Join(data, bucket.CredentialsFile)))
	return undo, nil
}
