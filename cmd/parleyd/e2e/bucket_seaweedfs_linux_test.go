package e2e

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/backup/localdisk"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// seaweed is a real S3 service. All its ports are on loopback, and it reports to nobody.
type seaweed struct {
	t        *testing.T
	dir, url string
	master   string
	*proctest.Process
}

func newSeaweed(t *testing.T) *seaweed {
	s := &seaweed{t: t, dir: t.TempDir()}
	identities := fmt.Sprintf(`{"identities": [{"name": "parley", "actions": ["Admin", "Read", "Write", "List"],
		"credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, buckettest.BucketKey, buckettest.BucketSecret)
	if err := os.WriteFile(filepath.Join(s.dir, "s3.json"), []byte(identities), 0o600); err != nil {
		t.Fatal(err)
	}
	args := strings.Fields("server -dir=. -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=1024 " +
		"-volume.max=100 -volume.minFreeSpace=1MiB -s3 -s3.config=s3.json -s3.port.iceberg=0 -filer.localSocket=filer.sock -s3.localSocket=s3.sock")
	flags := strings.Fields(
		"s3.port s3.port.grpc master.port master.port.grpc volume.port volume.port.grpc filer.port filer.port.grpc",
	)
	addresses := realnettest.FreeAddresses(t, len(flags))
	var ports []string
	for i, address := range addresses {
		_, port, _ := net.SplitHostPort(address)
		args = append(args, "-"+flags[i]+"="+port)
		ports = append(ports, port)
	}
	s.url = "http://127.0.0.1:" + ports[0] + "/chat"
	t.Cleanup(func() {
		for _, port := range ports { // no flag moves these sockets
			left, _ := filepath.Glob("/tmp/seaweedfs-*-grpc-" + port + ".sock")
			for _, socket := range left {
				_ = os.Remove(socket)
			}
		}
	})
	s.Process = proctest.Start(t, s.command(args...))
	realnettest.Until(t, "SeaweedFS to listen", func() bool {
		_, err := s.open("").List(t.Context(), "")
		return err == nil || strings.Contains(err.Error(), "bucket does not exist")
	})
	s.master = "127.0.0.1:" + ports[2] + "." + ports[3]
	s.shell("s3.bucket.create -name chat")
	// version 4.18 takes 13 s for the second, nearly as long as a request may hang
	for _, name := range []string{"ready", "also/in/folders"} {
		realnettest.Until(t, "SeaweedFS to store", func() bool {
			return s.open("").Put(t.Context(), name, 1, strings.NewReader("x")) == nil
		})
	}
	return s
}

func (s *seaweed) shell(line string) {
	cmd := s.command("shell", "-master="+s.master)
	cmd.Stdin = strings.NewReader(line + "\n")
	proctest.Output(s.t, cmd)
}

func (s *seaweed) command(args ...string) *exec.Cmd {
	cmd := exec.Command("weed", args...)
	cmd.Dir = s.dir
	cmd.Env = []string{"HOME=" + s.dir, "TMPDIR=" + s.dir}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (s *seaweed) open(prefix string) *bucket.Bucket {
	at, err := bucket.Parse(s.url + "/" + prefix)
	if err != nil {
		s.t.Fatal(err)
	}
	keys := map[string]string{"AWS_ACCESS_KEY_ID": buckettest.BucketKey,
		"AWS_SECRET_ACCESS_KEY": buckettest.BucketSecret}
	return bucket.Open(at, bucket.Credentials{Getenv: func(name string) string { return keys[name] }})
}

func (s *seaweed) objects(prefix string) []string {
	s.t.Helper()
	sizes, err := s.open(prefix).List(s.t.Context(), "")
	if err != nil {
		s.t.Fatal(err)
	}
	return slices.DeleteFunc(slices.Sorted(maps.Keys(sizes)), func(name string) bool {
		return strings.Contains(name, "parley-probe-")
	})
}

func (s *seaweed) has(prefix string, f sentFile) bool {
	return slices.ContainsFunc(s.objects(prefix), func(name string) bool {
		return strings.HasSuffix(name, "/"+f.Key().String())
	})
}

// bucketUser is an operator and a person at one cluster. said has all that commands have printed.
type bucketUser struct {
	*servers
	person *client.Client
	said   *proctest.Log
}

type sentFile struct {
	chat.File
	seq uint64
}

const testCache = 1 << 20

func (u *bucketUser) serve(i int, flags ...string) {
	u.Launch(i, parleyd(append([]string{"serve", "--data", u.Dirs[i], "--ballast=0", "--web=off", "--file-cache=1MiB",
		"--file-grace=1s"}, flags...)...))
}

// runs runs a command with the credentials in its environment, and gives what it has printed.
func (u *bucketUser) runs(code int, want string, args ...string) string {
	u.t.Helper()
	cmd := parleyd(args...)
	cmd.Env = append(cmd.Env, "AWS_ACCESS_KEY_ID="+buckettest.BucketKey,
		"AWS_SECRET_ACCESS_KEY="+buckettest.BucketSecret)
	said, _ := cmd.CombinedOutput() // the code says it
	fmt.Fprintf(u.said, "%s", said)
	if cmd.ProcessState.ExitCode() != code || !bytes.Contains(said, []byte(want)) {
		u.t.Fatalf("%s: exit %d, want %d and %q:\n%s", args, cmd.ProcessState.ExitCode(), code, want, said)
	}
	return string(said)
}

func (u *bucketUser) until(what string, fact func(*status.View) bool) {
	u.t.Helper()
	keys, _ := realnet.ReadKeys(u.Dirs[0])
	realnettest.Until(u.t, what, func() bool {
		v := status.AskWithKeys(u.t.Context(), u.Addresses, keys)
		return v.Files != nil && !slices.ContainsFunc(v.Members, func(m status.MemberView) bool {
			return m.Files == nil || m.Files.Scanning
		}) && fact(v)
	})
}

// connect makes the client of a new device.
func (u *bucketUser) connect(device byte, first func(token [32]byte) chat.Command) {
	secret := [32]byte{device}
	c, err := client.New(client.Config{Servers: u.Addresses, Device: [16]byte{device}, Secret: secret,
		Timeout: realnettest.Patience})
	if err != nil {
		u.t.Fatal(err)
	}
	u.t.Cleanup(func() { _ = c.Close() })
	u.person = c
	u.do(first(sha256.Sum256(secret[:])))
}

func (u *bucketUser) do(cmd chat.Command) replica.Reply {
	u.t.Helper()
	r, err := u.person.Do(patient(u.t), cmd)
	if err != nil || r.Code != "" {
		u.t.Fatalf("%T: %s %v", cmd, r.Code, err)
	}
	return r
}

func (u *bucketUser) upload(size int) (chat.File, error) {
	content := make([]byte, size)
	rand.Read(content)
	return u.person.Upload(patient(u.t),
		client.Upload{Name: "data.bin", Size: int64(size), Content: bytes.NewReader(content)})
}

func (u *bucketUser) send(size int) sentFile {
	u.t.Helper()
	f, err := u.upload(size)
	if err != nil {
		u.t.Fatal(err)
	}
	return sentFile{f, u.do(client.Attach(chat.Send{To: "bob"}, f)).Result.Seq}
}

func (u *bucketUser) downloads(files ...sentFile) {
	u.t.Helper()
	for _, f := range files {
		sum := sha256.New()
		if _, err := u.person.Download(patient(u.t), client.Download{File: f.Key(), To: sum}); err != nil ||
			[32]byte(sum.Sum(nil)) != f.Sum {
			u.t.Fatalf("download file %d: %v", f.ID, err)
		}
	}
}

func (u *bucketUser) unsend(f sentFile) { u.do(chat.Unsend{In: chat.Where{Name: "bob"}, Seq: f.seq}) }

// A cluster moves its files to a real S3 service while it runs, backs up there, is restored from there,
// and outlasts the service.
func TestWithSeaweedFS(t *testing.T) {
	tier.Nightly(t, "buckets")
	tier.Tool(t, "weed")
	s3 := newSeaweed(t)
	u := &bucketUser{servers: found(t, 3, "--auth", "open", "--send-rate", "0"), said: new(proctest.Log)}
	for i := range u.Dirs {
		u.serve(i)
	}
	u.until("the newest level", func(v *status.View) bool { return v.Level == uint32(chat.NewestLevel) })
	u.connect(2, func(token [32]byte) chat.Command { return chat.Signup{Name: "bob", Token: token} })
	u.connect(1, func(token [32]byte) chat.Command { return chat.Signup{Name: "ann", Token: token} })
	// a backup sends the last in two parts
	files := []sentFile{u.send(1), u.send(700 << 10), u.send(700 << 10), u.send(9 << 20)}

	t.Log("a wrong secret is refused, and servers without credentials are named")
	choose := []string{"files", "bucket", s3.url + "/files", "--data", u.Dirs[0]}
	buckettest.WriteCredentials(t, u.Dirs[0], buckettest.BucketSecret+"wrong")
	u.runs(cli.ExitNo, "the secret key is wrong", choose...)
	buckettest.WriteCredentials(t, u.Dirs[0], buckettest.BucketSecret)
	u.runs(cli.ExitOK, "every server needs the credentials", choose...)
	u.until("n3 to miss its credentials", func(v *status.View) bool { return v.Members[2].Files.BucketError != "" })
	u.runs(cli.ExitNo, "n3 cannot use the bucket", "files", "bucket", "--data", u.Dirs[0])
	buckettest.WriteCredentials(t, u.Dirs[1], buckettest.BucketSecret)
	buckettest.WriteCredentials(t, u.Dirs[2], buckettest.BucketSecret)

	t.Log("files move, the caches stay bounded, and evicted files can be downloaded")
	files = append(files, u.send(700<<10))
	small := func(v *status.View) bool {
		return v.Files.InBucket == int64(len(files)) && !slices.ContainsFunc(v.Members, func(m status.MemberView) bool {
			return m.Files.HeldBytes > testCache
		})
	}
	u.until("all files in the bucket, and small caches", small)
	u.downloads(files...)
	u.until("small caches again", small)
	for _, dir := range u.Dirs {
		realnettest.Until(t, "a small folder of files", func() bool {
			return localdisk.DirSize(filepath.Join(dir, "files")) <= testCache
		})
	}
	u.until("no server to complain", func(v *status.View) bool { return v.PrintBucket(u.said) })

	t.Log("unsend deletes the object")
	gone := files[1]
	files = slices.Delete(files, 1, 2)
	if !s3.has("files", gone) {
		t.Fatalf("the bucket has only %v", s3.objects("files"))
	}
	u.unsend(gone)
	realnettest.Until(t, "the object to go", func() bool { return !s3.has("files", gone) })

	t.Log("a scheduled backup goes to the bucket, with its files")
	u.Kill(2)
	u.serve(2, "--backups", s3.url+"/backups?unencrypted=yes")
	u.until("a backup", func(v *status.View) bool {
		return v.Members[2].Backups != nil && v.Members[2].Backups.AgeMs >= 0
	})
	u.runs(cli.ExitOK, "good", "backup", "schedule", "--data", u.Dirs[2])
	url := regexp.MustCompile(`http\S+\.backup`).FindString(u.runs(cli.ExitUsage, "specify a backup", "backup",
		"verify", s3.url+"/backups"))
	u.runs(cli.ExitOK, "checksums of 4 files", "backup", "verify", url)
	later := u.send(100)

	t.Log("a cluster that is restored on a bare machine changes nothing in the bucket")
	r := &bucketUser{servers: serversIn(t, proctest.ServerDirs(t, 1)...), said: u.said}
	filesBefore := s3.objects("files")
	backupsBefore := s3.objects("backups")
	r.runs(cli.ExitOK, "Restored 4 files", "backup", "restore", url, "--name", "n1", "--data", r.Dirs[0], "--peers",
		"n1="+r.Addresses[0])
	buckettest.WriteCredentials(t, r.Dirs[0], buckettest.BucketSecret)
	r.serve(0)
	r.connect(3, func(token [32]byte) chat.Command { return chat.Login{Name: "ann", Token: token, Takeover: true} })
	r.downloads(files...)
	own := r.send(100)
	unsent := files[0]
	r.unsend(unsent)
	r.until("its own copy of an unsent file to go", func(v *status.View) bool {
		return v.Members[0].Files.Held == int64(len(files))
	})
	r.runs(cli.ExitUsage, "DELETES", "confirm-restore", "--data", r.Dirs[0])
	if now := s3.objects("files"); !slices.Equal(now, filesBefore) {
		t.Errorf("the bucket had %v, and has %v", filesBefore, now)
	}
	u.downloads(unsent, later)

	t.Log("once confirmed it takes the files over, but leaves its ancestor's backups")
	u.KillAll()
	r.runs(cli.ExitOK, "Confirmed", "confirm-restore", "--yes", "--data", r.Dirs[0])
	realnettest.Until(t, "the bucket to follow", func() bool {
		return s3.has("files", own)
	})
	r.AwaitText(0, "objects in the bucket that no message refers to are kept")
	if !s3.has("files", later) {
		t.Error("the attachment from after the backup is gone")
	}
	r.Kill(0)
	r.serve(0, "--backups", s3.url+"/backups?unencrypted=yes", "--backup-keep=1")
	r.AwaitText(0, "backup created and verified")
	if now := s3.objects("backups"); len(now) != len(backupsBefore)+2 { // a backup, and one new file
		t.Errorf("the backups were %v, and are %v", backupsBefore, now)
	}
	r.runs(cli.ExitOK, "checksums of 4 files", "backup", "verify", url)

	t.Log("without the bucket uploads fail with the reason, and nothing else does")
	cached := r.send(100)
	s3.Kill()
	_, err := r.upload(100)
	if refused, _ := errors.AsType[*client.FileError](err); refused == nil || refused.Code != "E_BUCKET" ||
		!strings.Contains(refused.Why, "connection refused") {
		t.Errorf("an upload ends with %v", err)
	}
	fmt.Fprintln(u.said, err)
	r.do(chat.Send{To: "bob", Body: "the chat goes on"})
	r.downloads(cached)
	r.runs(cli.ExitNo, "connection refused", "status", "--json", "--data", r.Dirs[0])
	r.until("no file to be lost", func(v *status.View) bool { return v.Files.Lost == 0 })

	t.Log("no output and no backup has the credentials")
	file := filepath.Join(t.TempDir(), "backup")
	_, _, _ = outcome(t, "backup", "create", file, "--data", r.Dirs[0]) // it lacks the files that were evicted
	all, err := os.ReadFile(file)
	for _, server := range append(u.Servers, r.Servers...) {
		all = append(all, server.Log.String()...)
	}
	if all = append(all, u.said.String()...); err != nil || bytes.Contains(all, []byte(buckettest.BucketSecret)) ||
		bytes.Contains(all, []byte(buckettest.BucketKey)) {
		t.Errorf("the credentials were shown, or there is no backup: %v", err)
	}
}
