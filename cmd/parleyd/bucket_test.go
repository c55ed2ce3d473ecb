package main

import (
	"bytes"
	"crypto/sha256"
	"strings"
	"testing"

	"parley/cmd/internal/backupfiles"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// A URL with credentials is refused wherever one is taken, and is not repeated.
func TestCredentialsInURLAreNotRepeated(t *testing.T) {
	t.Parallel()
	data := found(t, 1).dirs[0]
	for _, command := range []string{
		"files bucket URL --data DIR", "serve --data DIR --backups URL", "backup create URL --data DIR", "backup verify URL",
		"backup restore URL --name n1 --data DIR/new",
	} {
		var said bytes.Buffer
		args := strings.Fields(strings.NewReplacer("URL", "http://key:"+bucketSecret+"@127.0.0.1:1/chat/x.backup", "DIR", data).Replace(command))
		code := run(args, stdio{strings.NewReader(""), &said, &said})
		if code != exitUsage || strings.Contains(said.String(), bucketSecret[:5]) || !strings.Contains(said.String(), "must not hold credentials") {
			t.Errorf("%s: exit %d: %s", command, code, &said)
		}
	}
}

// A bucket is chosen only if the server can use it. A cluster that has inherited it asks first, also after off.
func TestFilesBucketCommand(t *testing.T) {
	t.Parallel()
	s3, credentials := newFakeS3(t), t.TempDir()
	c := realnettest.Start(t, realnettest.Options{Size: 1, OpenBucket: bucketOpener(credentials)})
	c.Until("the newest level", func() bool { return c.Status(0).GetLevel() == uint32(chat.NewestLevel) })
	o, choose := operator{t: t, dir: c.Dir(0)}, "files bucket "+s3.url+"?region=test"
	giveCredentials(t, credentials, "")
	o.sees(choose, exitNo, "has no AWS_SECRET_ACCESS_KEY")
	giveCredentials(t, credentials, bucketSecret)
	o.sees("files bucket "+s3.url+"ter?region=test", exitNo, "there is no such bucket")
	s3.refuses.Store("DELETE")
	o.sees(choose, exitNo, "access is denied")
	s3.refuses.Store("")
	o.sees("files bucket", exitOK, filesOnDisks)
	o.sees(choose, exitOK, "files are kept in the bucket")
	o.sees("files bucket", exitOK, "in the folder parley-")
	o.sees("confirm-restore", exitOK, "nothing waits")

	inherit := func() {
		if _, err := realnet.Operate(patient(t), o.dir, chat.SetBucket{URL: s3.url + "?region=test", Epoch: c.Birth.Epoch + 1}); err != nil {
			t.Fatal(err)
		}
	}
	inherit()
	o.sees("files bucket", exitOK, "only reads there")
	o.sees("confirm-restore", exitUsage, "DELETES each file")
	o.sees("confirm-restore --yes", exitOK, "confirmed")
	o.sees("confirm-restore", exitOK, "nothing waits")
	inherit()
	o.sees("files bucket off", exitOK, filesOnDisks)
	o.sees(choose, exitUsage, "add --replaces-old-cluster")
	o.sees(choose+" --replaces-old-cluster", exitOK, "files are kept in the bucket")
	o.sees(choose, exitOK, "files are kept in the bucket")
	inherit()
	o.sees("files bucket "+s3.url+"/other?region=test --replaces-old-cluster", exitOK, "until all have moved")
}

// Files are found in a bucket by the URL of a backup as by that of its folder, with the credentials in the server's directory.
func TestFilesAreFoundByTheURLOfABackup(t *testing.T) {
	t.Parallel()
	s3, data := newFakeS3(t), t.TempDir()
	giveCredentials(t, data, bucketSecret)
	file := chat.File{ID: 1, Size: 1, Sum: sha256.Sum256([]byte("x"))}
	b, err := openBucket(data, s3.url+"/backups?region=test")
	if err == nil {
		err = b.Put(t.Context(), "parley-files/01/"+file.Key().String(), 1, strings.NewReader("x"))
	}
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"", "/monday.backup", "/parley-files"} {
		from := fileSources{data: data}
		if err := from.addNamed(t.Context(), []string{s3.url + "/backups" + name + "?region=test"}); err != nil {
			t.Fatal(err)
		}
		if missing, err := backupfiles.Copy(t.Context(), "", []chat.File{file}, from.list, backupfiles.Discard); len(missing) > 0 || err != nil {
			t.Errorf("backups%s: %v, %v", name, missing, err)
		}
	}
}

// A bucket that can be read but not written fails uploads with the reason, and status has it. Later uploads work, and clear it.
func TestRefusedUploadShowsInStatus(t *testing.T) {
	t.Parallel()
	s3, credentials := newFakeS3(t), t.TempDir()
	giveCredentials(t, credentials, bucketSecret)
	c := realnettest.Start(t, realnettest.Options{Size: 1, OpenBucket: bucketOpener(credentials)})
	c.Until("the newest level", func() bool { return c.Status(0).GetLevel() == uint32(chat.NewestLevel) })
	operator{t: t, dir: c.Dir(0)}.sees("files bucket "+s3.url+"?region=test", exitOK, "")
	ann, err := realnet.NewClient(realnet.ClientConfig{Servers: c.Addresses(), Device: [16]byte{1}, Secret: [32]byte{1}, Timeout: realnettest.Patience})
	if err != nil {
		t.Fatal(err)
	}
	defer ann.Close()
	s3.refuses.Store("PUT")
	if r, err := ann.Do(patient(t), chat.Signup{Name: "ann", Token: sha256.Sum256([]byte{0: 1, 31: 0})}, "a long password"); err != nil || r.Code != "" {
		t.Fatal(r.Code, err)
	}
	upload := client.Upload{Name: "x", Size: 1, Content: strings.NewReader("x")}
	if _, err := ann.Upload(patient(t), upload); err == nil || !strings.Contains(err.Error(), "access is denied") {
		t.Fatalf("the upload ends with %v", err)
	}
	c.Until("status to have the reason", func() bool { return strings.Contains(c.Status(0).GetFiles().GetBucketError(), "access is denied") })
	s3.refuses.Store("")
	if _, err := ann.Upload(patient(t), upload); err != nil {
		t.Fatal(err)
	}
	c.Until("status to be clear", func() bool { return c.Status(0).GetFiles().GetBucketError() == "" })
}
