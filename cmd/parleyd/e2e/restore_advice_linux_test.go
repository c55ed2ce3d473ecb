package e2e

import (
	"path/filepath"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/backup/objstore/bucket/buckettest"
)

// Without credentials, a command that reads a bucket names the file to create, even before its directory exists.
func TestMissingCredentialsHintHasThePath(t *testing.T) {
	t.Parallel()
	url := buckettest.NewFakeS3(t).URL + "/backups"
	_, key := newBackupKey(t)
	data := filepath.Join(t.TempDir(), "new")
	o := operatorCLI{t: t, dir: data}
	for _, command := range []string{
		"backup verify " + url,
		"backup history " + url,
	} {
		o.sees(command+" --identity "+key, cli.ExitNo,
			"save the access key in "+filepath.Join(data, "bucket-credentials")+", after creating its directory")
	}
}
