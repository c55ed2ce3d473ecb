package e2e

import (
	"bytes"
	"crypto/sha256"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/storage"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// A URL with credentials is refused wherever one is taken, and is not repeated.
func TestCredentialsInURLAreNotRepeated(t *testing.T) {
	t.Parallel()
	data := found(t, 1).Dirs[0]
	for _, command := range []string{
		"files bucket URL --data DIR", "serve --data DIR --backups URL", "backup create URL --data DIR",
		"backup verify URL",
		"backup restore URL --name n1 --data DIR/new",
	} {
		var said bytes.Buffer
		args := strings.Fields(strings.NewReplacer("URL",
			"http://key:"+buckettest.BucketSecret+"@127.0.0.1:1/chat/x.backup", "DIR", data).Replace(command))
		code := run(args, cli.Stdio{In: strings.NewReader(""), Out: &said, Err: &said})
		if code != cli.ExitUsage || strings.Contains(said.String(), buckettest.BucketSecret[:5]) ||
			!strings.Contains(said.String(), "must not contain credentials") {
			t.Errorf("%s: exit %d: %s", command, code, &said)
		}
	}
}

// A bucket is chosen only if the server can use it. A cluster that has inherited it asks first, also after off.
func TestFilesBucketCommand(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s3 := buckettest.NewFakeS3(t)
	credentials := t.TempDir()
	c := realnettest.Start(t, realnettest.Options{Size: 1, OpenBucket: storage.BucketOpener(credentials)})
	c.Until("the newest level", func() bool { return c.Status(0).GetLevel() == uint32(chat.NewestLevel) })
	o := operatorCLI{t: t, dir: c.Dir(0)}
	choose := "files bucket " + s3.URL + "?region=test"
	buckettest.WriteCredentials(t, credentials, "")
	o.sees(choose, cli.ExitNo, "has no AWS_SECRET_ACCESS_KEY")
	buckettest.WriteCredentials(t, credentials, buckettest.BucketSecret)
	o.sees("files bucket "+s3.URL+"ter?region=test", cli.ExitNo, "the bucket does not exist")
	s3.Refuses.Store("DELETE")
	o.sees(choose, cli.ExitNo, "access is denied")
	s3.Refuses.Store("")
	o.sees("files bucket", cli.ExitOK, "Files are stored on the servers' disks")
	o.sees(choose, cli.ExitOK, "files are kept in the bucket")
	o.sees("files bucket", cli.ExitOK, "in the folder parley-")
	o.sees("confirm-restore", cli.ExitOK, "no restore to confirm")

	inherit := func() {
		if _, err := operator.Operate(
			patient(t), o.dir, chat.SetBucket{URL: s3.URL + "?region=test", Epoch: c.Birth.Epoch + 1},
		); err != nil {
			t.Fatal(err)
		}
	}
	inherit()
	o.sees("files bucket", cli.ExitOK, "only reads from the bucket")
	o.sees("confirm-restore", cli.ExitUsage, "after 30 days DELETES")
	o.sees("confirm-restore --yes", cli.ExitOK, "Confirmed")
	o.sees("confirm-restore", cli.ExitOK, "no restore to confirm")
	inherit()
	o.sees("files bucket off", cli.ExitOK, "Files are stored on the servers' disks")
	o.sees(choose, cli.ExitUsage, "add --replaces-old-cluster")
	o.sees(choose+" --replaces-old-cluster", cli.ExitOK, "files are kept in the bucket")
	o.sees(choose, cli.ExitOK, "files are kept in the bucket")
	inherit()
	o.sees("files bucket "+s3.URL+"/other?region=test --replaces-old-cluster", cli.ExitOK, "until all files have moved")
}

// A bucket that can be read but not written fails uploads with the reason, and status has it. Later
// uploads work, and clear it.
func TestRefusedUploadShowsInStatus(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	s3 := buckettest.NewFakeS3(t)
	credentials := t.TempDir()
	buckettest.WriteCredentials(t, credentials, buckettest.BucketSecret)
	c := realnettest.Start(t, realnettest.Options{Size: 1, OpenBucket: storage.BucketOpener(credentials)})
	c.Until("the newest level", func() bool { return c.Status(0).GetLevel() == uint32(chat.NewestLevel) })
	operatorCLI{t: t, dir: c.Dir(0)}.sees("files bucket "+s3.URL+"?region=test", cli.ExitOK, "")
	ann, err := client.New(client.Config{Servers: c.Addresses(), Device: [16]byte{1}, Secret: [32]byte{1},
		Timeout: realnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close()
	s3.Refuses.Store("PUT")
	if r, err := ann.Do(
		patient(t), chat.Signup{Name: "ann", Token: sha256.Sum256([]byte{0: 1, 31: 0})}, "a long password",
	); err != nil || r.Code != "" {
		t.Fatal(r.Code, err)
	}
	upload := client.Upload{Name: "x", Size: 1, Content: strings.NewReader("x")}
	if _, err := ann.Upload(patient(t), upload); err == nil || !strings.Contains(err.Error(), "access is denied") {
		t.Fatalf("the upload ends with %v", err)
	}
	c.Until("status to have the reason", func() bool {
		return strings.Contains(c.Status(0).GetFiles().GetBucketError(), "access is denied")
	})
	s3.Refuses.Store("")
	if _, err := ann.Upload(patient(t), upload); err != nil {
		t.Fatal(err)
	}
	c.Until("status to be clear", func() bool { return c.Status(0).GetFiles().GetBucketError() == "" })
}
