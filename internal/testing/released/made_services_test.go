package released

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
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
	"parley/internal/testing/mailtest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/pushtest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/realnettest"
)

// Files that a release has put into a bucket are read from there, and its backup in a bucket restores with them.
func TestReleasedBuckets(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Teams, func(t *testing.T, r release) {
		s := r.made(t, "buckets", 26450, createBuckets)
		s3 := s.startS3(saved[[]s3Object](s, "objects"))
		credentials := s.path("n1", "bucket-credentials")
		download := []string{"download", "#general", saved[string](s, "seq"), "--output", "-"}

		restored := newServers(t, proctest.ServerDirs(t, 1), realnettest.FreeAddresses(t, 1))
		backupURL := s3.url + "/backups/" + s3.await("backups", ".backup") + "?region=test"
		restore := today.command(t, "parleyd", "backup", "restore", backupURL, "--name", "n1", "--data", restored.Dirs[0],
			"--peers", proctest.Peers(restored.Addresses))
		restore.Env = []string{"AWS_SHARED_CREDENTIALS_FILE=" + credentials}
		proctest.Output(t, restore)
		check(t, os.Link(credentials, filepath.Join(restored.Dirs[0], "bucket-credentials")))
		ada := restored.serve(today).person(today, "ada")
		ada.parley("login", "ada")
		contains(t, ada.parley(download...), "before the upgrade")
		restored.Stop(0, syscall.SIGTERM)

		s.serve(today, "--backups", s.remembered("backups")) // the unpacked directory is a copy
		ada = s.user(today, "ada")
		contains(t, ada.parley(download...), "before the upgrade")
		s3.receiveFile(ada, "after the upgrade")
		contains(t, s.operate(today, "backup", "schedule"), s3.url+"/backups")
		s.operate(today, "backup", "now") // without a key, as before
		contains(t, proctest.Run(t, today.command(t, "parleyd", "status", "--data", s.Dirs[0])).Stderr, "unencrypted=yes")
	})
}

func createBuckets(t *testing.T, s site, old binaries) {
	s3 := s.startS3(nil)
	ada := s.serveWithAda(old)
	credentials := []byte("AWS_ACCESS_KEY_ID=test\nAWS_SECRET_ACCESS_KEY=test\n")
	check(t, os.WriteFile(s.path("n1", "bucket-credentials"), credentials, 0o600))
	s.operate(old, "files", "bucket", s3.url+"/files?region=test")
	s.save("seq", s3.receiveFile(ada, "before the upgrade"))
	s.Stop(0, syscall.SIGTERM)
	s.serve(old, "--backups", s3.url+"/backups?region=test")
	s3.await("backups", ".backup")
	s.Stop(0, syscall.SIGKILL)
	check(t, os.RemoveAll(s.path("n1", "files"))) // the cache
	s.save("objects", slices.Concat(s3.objects("files"), s3.objects("backups")))
}

// s3Server has the buckets "files", "attachments" and "backups".
type s3Server struct {
	t     *testing.T
	url   string
	store *s3mem.Backend
}

type s3Object struct {
	Bucket, Key string
	Metadata    map[string]string
	Content     []byte
}

func (s site) startS3(objects []s3Object) s3Server {
	store := s3mem.New()
	check(s.t, errors.Join(store.CreateBucket("files"), store.CreateBucket("attachments"), store.CreateBucket("backups")))
	for _, o := range objects {
		_, err := store.PutObject(o.Bucket, o.Key, o.Metadata, bytes.NewReader(o.Content), int64(len(o.Content)), nil)
		check(s.t, err)
	}
	return s3Server{t: s.t, url: s.serveService(gofakes3.New(store).Server()), store: store}
}

func (s s3Server) keys(bucket string) (keys []string) {
	list, err := s.store.ListBucket(bucket, nil, gofakes3.ListBucketPage{})
	check(s.t, err)
	for _, c := range list.Contents {
		keys = append(keys, c.Key)
	}
	return keys
}

func (s s3Server) objects(bucket string) (objects []s3Object) {
	for _, key := range s.keys(bucket) {
		object, err := s.store.GetObject(bucket, key, nil)
		check(s.t, err)
		content, err := io.ReadAll(object.Contents)
		check(s.t, err)
		objects = append(objects, s3Object{bucket, key, object.Metadata, content})
	}
	return objects
}

// await returns the first key that ends with suffix.
func (s s3Server) await(bucket, suffix string) (key string) {
	realnettest.Until(s.t, suffix+" in the bucket "+bucket, func() bool {
		return slices.ContainsFunc(s.keys(bucket), func(k string) bool {
			key = k
			return strings.HasSuffix(key, suffix)
		})
	})
	return key
}

// receiveFile has a user send a file, and waits until it is in the bucket. It returns the message's number.
func (s s3Server) receiveFile(from person, content string) (seq string) {
	out := from.parley("send", "#general", "--file", newFile(s.t, "plan.txt", content), "--json")
	s.await("files", fmt.Sprintf("%x", sha256.Sum256([]byte(content))))
	return fmt.Sprint(objectsOf(s.t, out)[0]["seq"])
}

// A device that subscribed at a released server is notified by today's under the same key, also of a message that was
// still waiting. The payload keeps its fields, because the release's service worker reads it.
func TestReleasedPushSubscription(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Teams, func(t *testing.T, r release) {
		s := r.made(t, "push", 26460, func(_ *testing.T, s site, old binaries) {
			s.createPendingPushes(old, "cleo", "the disk is full", "cleo")
		})
		device := pushtest.StartAt(t, s.serviceAddress()).Restore(saved[pushtest.SavedDevice](s, "cleo"))
		s.serveUpgraded()
		sameObjects(t, device.Next(t).Payload, saved[string](s, "payloads"))
		s.user(today, "ada").parley("send", "#general", "@cleo it is empty again")
		contains(t, device.Next(t).Body, "it is empty again")
	})
}

// One stored row represents the notifications of several users. Each gets theirs from today's server.
func TestReleasedSharedAlert(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Upkeep, func(t *testing.T, r release) {
		s := r.made(t, "shared-alert", 26470, func(_ *testing.T, s site, old binaries) {
			s.createPendingPushes(old, "#general", "@cleo @dan the disk is full", "cleo", "dan")
			s.killWithRowIn(old, "shared_alert")
		})
		service := pushtest.StartAt(t, s.serviceAddress())
		cleo := service.Restore(saved[pushtest.SavedDevice](s, "cleo"))
		dan := service.Restore(saved[pushtest.SavedDevice](s, "dan"))
		s.serve(today)
		sameObjects(t, cleo.Next(t).Payload+dan.Next(t).Payload, saved[string](s, "payloads"))
	})
}

// createPendingPushes has ada send a message whose notifications the push service never confirms.
func (s site) createPendingPushes(old binaries, to, text string, subscribers ...string) {
	service := pushtest.StartAt(s.t, s.serviceAddress())
	ada := s.serveWithAda(old)
	s.operate(old, "set", "push-hosts", service.Origin)
	s.operate(old, "set", "push-delay", "1s")
	service.SetDefaultResponse(pushtest.NoResponse)
	var devices []*pushtest.Device
	for _, name := range subscribers {
		devices = append(devices, s.subscribe(service, name))
	}
	ada.parley("send", to, text)
	payloads := ""
	for _, device := range devices {
		payloads += device.Next(s.t).Payload
	}
	contains(s.t, payloads, "the disk is full")
	s.save("payloads", payloads)
}

// subscribe signs somebody up with a device that gets notifications. Names must differ in their first letter.
func (s site) subscribe(service *pushtest.Service, name string) *pushtest.Device {
	t := s.t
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
	s.save(name, device.Save())
	return device
}

// A release configures a relay with implicit TLS and no password resets, and reads the password from a file.
// Today's server sends email with that configuration.
func TestReleasedImplicitTLSRelay(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level11, func(t *testing.T, r release) {
		dir := r.unpack(t)
		password := newFile(t, "relay-password", "secret\n")
		startRelay := func(s site) *mailtest.Relay {
			return mailtest.Start(s.t, mailtest.Options{ImplicitTLS: true, User: "chat", Password: "secret",
				Address: s.serviceAddress(), Certificate: storedRelayCertificate(dir)})
		}
		s := r.made(t, "implicit-tls", 26480, func(_ *testing.T, s site, old binaries) {
			relay := startRelay(s)
			s.create(old)
			s.serve(old, "--mail-password-file", password)
			s.operate(old, "mail", "set", "--relay", relay.Address, "--ca-file", filepath.Join(dir, "relay-ca.pem"),
				"--from", mailtest.From, "--url", "http://localhost", "--tls", "implicit", "--user", "chat",
				"--password-resets", "off")
		})
		relay := startRelay(s)
		s.serve(today, "--mail-password-file", password)
		sameObjects(t, s.operate(today, "mail", "--json"), `{"tls":"implicit","password_resets":false}`)
		s.operate(today, "invite", "--email", "iris@example.test")
		awaitEmail(t, relay, "iris@example.test")
	})
}

// A bot that is rebuilt stays signed in, and continues after the last message that it replied to.
func TestReleasedBotDirectory(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Teams, func(t *testing.T, r release) {
		s := r.made(t, "bot-directory", 26490, func(t *testing.T, s site, old binaries) {
			ada := s.serveWithAda(old)
			token := strings.TrimSpace(s.operate(old, "bot", "create", "echo"))
			ada.parley("send", "echo", "one")
			proctest.Output(t, exec.Command(r.program(t, "echo"), s.path("echo"), s.Addresses[0], token))
			ada.parley("send", "echo", "two")
		})
		s.serveUpgraded()
		echo := proctest.Build(t, string(today), "internal/testing/released/testdata/programs/echo")
		proctest.Output(t, exec.Command(echo, s.path("echo"), "", ""))
		sameObjects(t, s.user(today, "ada").parley("history", "echo", "--json"),
			`{"body":"one"} {"body":"you said one"} {"body":"two"} {"body":"you said two"}`)
	})
}
