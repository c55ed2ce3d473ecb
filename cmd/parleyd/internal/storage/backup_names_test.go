package storage

import (
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/backup/objstore/bucket/buckettest"
)

// The name of a backup in a bucket leads to its URL, and to the credentials of the server that lists it.
func TestBackupInABucketIsLocatedByName(t *testing.T) {
	const name = "parley-0123abcd-n1-20260101T000000Z.backup"
	folder := buckettest.NewFakeS3(t).URL + "/backups?region=test"
	data := t.TempDir()
	t.Setenv(cli.DataVariable, data)
	buckettest.WriteCredentials(t, data, buckettest.BucketSecret)
	b, err := openBucket(data, folder)
	if err != nil {
		t.Fatal(err)
	}
	if err := b.Put(t.Context(), name, 4, strings.NewReader("PARL")); err != nil {
		t.Fatal(err)
	}
	if err := setup.Remember(data, setup.Remembered{"backups": folder}); err != nil {
		t.Fatal(err)
	}
	ctx, url := locateBackup(t.Context(), name)
	if err := withBackup(ctx, url, t.TempDir(), nil); err == nil || !strings.Contains(err.Error(), "cut short") {
		t.Errorf("%s was not downloaded and checked: %v", url, err)
	}
}
