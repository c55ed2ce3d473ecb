package released

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"parley/core/chat"
	"parley/internal/proctest"
	"parley/internal/tier"
	"parley/realnet/client"
	"parley/realnet/internal/webpush/pushtest"
	"parley/realnet/realnettest"
)

// No archive can hold what involves another service, so these tests make it with the released programs.
// Package browser does the same for a domain and for a browser.

// startReleased runs one released server, at which ada has signed up with the released client.
func startReleased(t *testing.T, r release) (old binaries, s *servers, ada person) {
	old = r.commands(t)
	r.promised(t, dataOpens)
	s = found(t, old, 1, "init", "--auth", "open", "--login-policy", "multi").serve(old)
	ada = s.person(old, "ada")
	ada.parley("signup", "ada")
	return old, s, ada
}

// killAndUpgrade replaces the only server by today's, at today's feature level.
func (s *servers) killAndUpgrade() {
	s.Stop(0, syscall.SIGKILL)
	s.serve(today)
	today.operate(s.t, "upgrade", "--data", s.Dirs[0])
}

// Files that a release has put into a bucket are read from there, and its backup in a bucket restores with them.
func TestReleasedBuckets(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Teams, func(t *testing.T, r release) {
		store := s3mem.New()
		check(t, errors.Join(store.CreateBucket("files"), store.CreateBucket("backups")))
		s3 := httptest.NewServer(gofakes3.New(store).Server())
		t.Cleanup(s3.Close)
		awaitObject := func(bucket, suffix string) (key string) {
			realnettest.Until(t, suffix+" in the bucket "+bucket, func() bool {
				list, err := store.ListBucket(bucket, nil, gofakes3.ListBucketPage{})
				check(t, err)
				return slices.ContainsFunc(list.Contents, func(c *gofakes3.Content) bool {
					key = c.Key
					return strings.HasSuffix(key, suffix)
				})
			})
			return key
		}
		old, s, ada := startReleased(t, r)
		send := func(text string) (seq string) {
			out := ada.parley("send", "#general", "--file", newFile(t, "plan.txt", text), "--json")
			awaitObject("files", fmt.Sprintf("%x", sha256.Sum256([]byte(text))))
			return fmt.Sprint(objectsOf(t, out)[0]["seq"])
		}
		credentials := filepath.Join(s.Dirs[0], "bucket-credentials")
		check(t, os.WriteFile(credentials, []byte("AWS_ACCESS_KEY_ID=test\nAWS_SECRET_ACCESS_KEY=test\n"), 0o600))
		old.operate(t, "files", "bucket", s3.URL+"/files?region=test", "--data", s.Dirs[0])
		seq := send("before the upgrade")
		s.Stop(0, syscall.SIGTERM)
		s.serve(old, "--backups", s3.URL+"/backups?region=test")
		backupURL := s3.URL + "/backups/" + awaitObject("backups", ".backup") + "?region=test"

		s.Stop(0, syscall.SIGKILL)
		check(t, os.RemoveAll(filepath.Join(s.Dirs[0], "files"))) // the cache
		s.serve(today)
		ada.version = today
		contains(t, ada.parley("download", "#general", seq, "--output", "-"), "before the upgrade")
		send("after the upgrade")
		contains(t, today.operate(t, "backup", "schedule", "--data", s.Dirs[0]), s3.URL+"/backups")
		s.Stop(0, syscall.SIGTERM)

		s = newServers(t, []string{filepath.Join(t.TempDir(), "n1")}, realnettest.FreeAddresses(t, 1))
		restore := today.command(t, "parleyd", "backup", "restore", backupURL, "--name", "n1", "--data", s.Dirs[0],
			"--peers", "n1="+s.Addresses[0])
		restore.Env = []string{"AWS_SHARED_CREDENTIALS_FILE=" + credentials}
		proctest.Output(t, restore)
		check(t, os.Link(credentials, filepath.Join(s.Dirs[0], "bucket-credentials")))
		ada = s.serve(today).person(today, "ada")
		ada.parley("login", "ada")
		contains(t, ada.parley("download", "#general", seq, "--output", "-"), "before the upgrade")
	})
}

// A device that subscribed at a released server is notified by today's under the same key, also of a message that was
// still waiting. The payload keeps its fields, because the release's service worker reads it.
func TestReleasedPushSubscription(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Teams, func(t *testing.T, r release) {
		service := pushtest.Start(t)
		old, s, ada := startReleased(t, r)
		set := func(version binaries, name, value string) {
			version.operate(t, "set", name, value, "--data", s.Dirs[0])
		}
		set(old, "push-hosts", service.Origin)
		set(old, "push-delay", "1s")
		device := subscribe(t, s, service, "bob")

		device.Answer(pushtest.Never) // so the released server is killed with the notification still due
		ada.parley("send", "bob", "the disk is full")
		released := device.Next(t)
		contains(t, released.Body, "the disk is full")
		s.killAndUpgrade()
		sameObjects(t, device.Next(t).Payload, released.Payload)
		ada.parley("send", "#general", "@bob it is empty again")
		contains(t, device.Next(t).Body, "it is empty again")
	})
}

// One stored row stands for the notifications of several people. Each gets theirs from today's server.
func TestReleasedSharedAlert(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r release) {
		service := pushtest.Start(t)
		old, s, ada := startReleased(t, r)
		old.operate(t, "set", "push-hosts", service.Origin, "--data", s.Dirs[0])
		old.operate(t, "set", "push-delay", "1s", "--data", s.Dirs[0])
		bob := subscribe(t, s, service, "bob")
		cleo := subscribe(t, s, service, "cleo")
		bob.Answer(pushtest.Never)
		cleo.Answer(pushtest.Never)
		ada.parley("send", "#general", "@bob @cleo the disk is full")
		released := bob.Next(t).Payload + cleo.Next(t).Payload
		s.killWithRowIn("shared_alert")
		s.serve(today)
		sameObjects(t, bob.Next(t).Payload+cleo.Next(t).Payload, released)
	})
}

// killWithRowIn kills the only server, and demands that it leaves one row in a table.
func (s *servers) killWithRowIn(table string) {
	s.t.Helper()
	s.Stop(0, syscall.SIGKILL)
	counts := today.operate(s.t, "backup", "create", filepath.Join(s.t.TempDir(), "backup"), "--data", s.Dirs[0])
	contains(s.t, counts, " "+table+" 1")
}

// subscribe signs somebody up with a device that gets notifications. Names must differ in their first letter.
func subscribe(t *testing.T, s *servers, service *pushtest.Service, name string) *pushtest.Device {
	c, err := client.New(client.Config{Servers: s.Addresses, Device: [16]byte{name[0]},
		Secret:  [32]byte{1},
		Timeout: realnettest.Patience})
	check(t, err)
	defer c.Close()
	do := func(cmd chat.Command) chat.Result {
		reply, err := c.Do(t.Context(), cmd)
		if err != nil || (reply.Code != "" && reply.Code != string(chat.Retry)) {
			t.Fatalf("%T: %q, %v", cmd, reply.Code, err)
		}
		return reply.Result
	}
	do(chat.Signup{Name: name})
	var key string
	realnettest.Until(t, "the cluster's key", func() bool {
		key = do(chat.AskPushKey{}).Label
		return key != ""
	})
	device := service.NewDevice(key)
	do(chat.Subscribe{Endpoint: device.Endpoint, PublicKey: device.PublicKey, Auth: device.Auth, ServerKey: key,
		Page: "https://chat.example.test"})
	return device
}

// A bot that is built anew stays logged in, and goes on behind the message that it answered last.
func TestReleasedBotDirectory(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Teams, func(t *testing.T, r release) {
		old, s, ada := startReleased(t, r)
		dir := filepath.Join(t.TempDir(), "echo")
		token := strings.TrimSpace(old.operate(t, "bot", "create", "echo", "--data", s.Dirs[0]))
		ada.parley("send", "echo", "one")
		proctest.Output(t, exec.Command(r.builtThen(t, "echo"), dir, s.Addresses[0], token))
		ada.parley("send", "echo", "two")
		s.killAndUpgrade()
		proctest.Output(t, exec.Command(r.builtToday(t, "echo"), dir, "", ""))
		sameObjects(t, ada.parley("history", "echo", "--json"),
			`{"body":"one"} {"body":"you said one"} {"body":"two"} {"body":"you said two"}`)
	})
}
