package e2e

import (
	"bytes"
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/lifecycle"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket/buckettest"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// These tests follow docs/operating/protected-backups.md, and take the policy and the lifecycle rule from that page.

// protectedBucketGuide returns the page's lifecycle rule, and the actions that its policy allows.
func protectedBucketGuide(t *testing.T) (rule lifecycle.Rule, actions []string) {
	page, err := os.ReadFile("../../../docs/operating/protected-backups.md")
	var guide struct {
		Rules     []lifecycle.Rule
		Statement []struct{ Action []string }
	}
	for _, block := range regexp.MustCompile("(?s)```json(.*?)```").FindAllSubmatch(page, -1) {
		if err == nil {
			err = json.Unmarshal(block[1], &guide)
		}
	}
	if err != nil || len(guide.Rules) != 1 || len(guide.Statement) == 0 {
		t.Fatalf("the guide has %+v: %v", guide, err)
	}
	for _, s := range guide.Statement {
		actions = append(actions, s.Action...)
	}
	return guide.Rules[0], actions
}

// actionOf returns the IAM action that a request needs, or "" for one that no policy here allows.
func actionOf(r *http.Request) string {
	query := r.URL.Query()
	isObject := strings.Contains(strings.Trim(r.URL.Path, "/"), "/")
	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	switch {
	case query.Has("versionId"):
		return ""
	case isObject && isRead:
		return "s3:GetObject"
	case isObject && r.Method == http.MethodDelete:
		return cli.Either(query.Has("uploadId"), "s3:AbortMultipartUpload", "s3:DeleteObject")
	case isObject:
		return "s3:PutObject"
	}
	for parameter, action := range map[string]string{"list-type": "s3:ListBucket", "location": "s3:GetBucketLocation",
		"uploads": "s3:ListBucketMultipartUploads", "lifecycle": "s3:GetLifecycleConfiguration"} {
		if isRead && query.Has(parameter) {
			return action
		}
	}
	return ""
}

// behindPolicy returns the URL of the bucket behind a proxy that allows only some actions. The proxy also responds to
// every 16th request with 503.
func (s *seaweed) behindPolicy(actions []string) string {
	target, _ := url.Parse(strings.TrimSuffix(s.url, "/chat"))
	forward := httputil.NewSingleHostReverseProxy(target)
	var requests atomic.Int64
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case !slices.Contains(actions, actionOf(r)):
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
		case requests.Add(1)%16 == 0:
			http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
		default:
			forward.ServeHTTP(w, r)
		}
	}))
	s.t.Cleanup(proxy.Close)
	return proxy.URL + "/chat"
}

func s3Client(t *testing.T, bucketURL string) *minio.Client {
	at, _ := url.Parse(bucketURL)
	c, err := minio.New(at.Host, &minio.Options{Region: "us-east-1",
		Creds: credentials.NewStaticV4(buckettest.BucketKey, buckettest.BucketSecret, "")})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// pruneOnce has the server prune a backup, and returns the status.
func (c *continuousSite) pruneOnce() (status string) {
	data := c.s.Dirs[0]
	says(c.t, cli.ExitOK, "", "set", "backup-keep", "1", "--data", data)
	says(c.t, cli.ExitOK, "", "set", "backup-every", "1s", "--data", data)
	for range 3 {
		says(c.t, cli.ExitOK, "", "backup", "now", "--data", data)
	}
	says(c.t, cli.ExitOK, "", "set", "backup-every", "1d", "--data", data)
	says(c.t, cli.ExitOK, "", "backup", "now", "--data", data)
	code, status, _ := outcome(c.t, "status", "--data", data)
	if code != cli.ExitOK {
		c.t.Errorf("status exits with %d:\n%s", code, status)
	}
	return status
}

// Whoever has the server's key can ruin every current object, but the bucket's earlier state still restores. Status warns
// about old versions only until the bucket has the lifecycle rule.
func TestStolenServerCannotEraseBackups(t *testing.T) {
	tier.Nightly(t, "buckets")
	tier.Tool(t, "weed")
	tier.Tool(t, "rclone")
	a := newAlbum(t, 1)
	s3 := newSeaweed(t)
	rule, actions := protectedBucketGuide(t)
	owner := s3Client(t, s3.url)
	a.must(owner.EnableVersioning(t.Context(), "chat"))
	restricted := s3.behindPolicy(actions)
	a.send(300_000)
	c, _ := setUpBackups(a, restricted+"/backups")
	const warning = "old versions"
	if status := c.pruneOnce(); !strings.Contains(status, warning) {
		t.Errorf("without a lifecycle rule, status has no warning:\n%s", status)
	}
	c.must(owner.SetBucketLifecycle(t.Context(), "chat", &lifecycle.Configuration{Rules: []lifecycle.Rule{rule}}))
	c.flush() // instead of waiting for an hour
	c.until(0, "Created", "backup", "now")
	if status := c.pruneOnce(); strings.Contains(status, warning) {
		t.Errorf("with the lifecycle rule, status still warns:\n%s", status)
	}
	c.send(300_000)
	c.say("say before the attack")
	c.s.Stop(0, syscall.SIGTERM)

	// The service dates versions to the second.
	beforeAttack := time.Now().Truncate(time.Second).Add(time.Second)
	realnettest.Until(t, "a later second", func() bool { return time.Since(beforeAttack) > time.Second })
	ruinBackups(t, owner, s3Client(t, restricted))
	mustEnd(t, cli.ExitNo, "", withAccessKey(parleyd("backup", "verify", c.location, "--at", "latest", "--identity", c.key)))

	c.location = t.TempDir()
	rclone := exec.Command("rclone", "copy", "--s3-version-at", beforeAttack.UTC().Format(time.RFC3339), "s3:chat/backups", c.location)
	rclone.Env = []string{"HOME=" + t.TempDir(), "RCLONE_CONFIG_S3_TYPE=s3", "RCLONE_CONFIG_S3_PROVIDER=SeaweedFS",
		"RCLONE_CONFIG_S3_ENDPOINT=" + strings.TrimSuffix(s3.url, "/chat"),
		"RCLONE_CONFIG_S3_ACCESS_KEY_ID=" + buckettest.BucketKey, "RCLONE_CONFIG_S3_SECRET_ACCESS_KEY=" + buckettest.BucketSecret}
	proctest.CombinedOutput(t, rclone)
	next := serversIn(t, t.TempDir())
	data := next.Dirs[0]
	says(t, cli.ExitOK, "replayed to index", "backup", "restore", c.location, "--at", "latest", "--identity", c.key,
		"--name", "n1", "--peers", "n1="+next.Addresses[0], "--data", data)
	next.start(0)
	c.moveTo(next)
	c.wantMessages(chat.General, "say before the attack")
	c.compare()
	says(t, cli.ExitOK, "", "set", "backup-location", "default", "--data", data)
	says(t, cli.ExitOK, "", "confirm-restore", "--yes", "--data", data)
	mustEnd(t, cli.ExitOK, "with the secret key succeeded",
		withAccessKey(parleyd("backup", "setup", restricted+"/new", "--identity", c.key, "--data", data)))
}

// ruinBackups overwrites half of the objects and deletes the others. It requires that nothing more is allowed.
func ruinBackups(t *testing.T, owner, thief *minio.Client) {
	ctx := t.Context()
	list := func(withVersions bool) []minio.ObjectInfo {
		return slices.Collect(owner.ListObjectsIter(ctx, "chat",
			minio.ListObjectsOptions{Prefix: "backups/", Recursive: true, WithVersions: withVersions}))
	}
	for i, o := range list(false) {
		err := o.Err
		if err == nil && i%2 == 0 {
			_, err = thief.PutObject(ctx, "chat", o.Key, bytes.NewReader([]byte("ruined")), 6,
				minio.PutObjectOptions{DisableContentSha256: true})
		} else if err == nil {
			err = thief.RemoveObject(ctx, "chat", o.Key, minio.RemoveObjectOptions{})
		}
		if err != nil {
			t.Fatalf("ruin %s: %v", o.Key, err)
		}
	}
	version := list(true)[0]
	for what, err := range map[string]error{
		"delete a version":   thief.RemoveObject(ctx, "chat", version.Key, minio.RemoveObjectOptions{VersionID: version.VersionID}),
		"suspend versioning": thief.SuspendVersioning(ctx, "chat"),
		"change the rules":   thief.SetBucketLifecycle(ctx, "chat", new(lifecycle.Configuration)),
	} {
		if minio.ToErrorResponse(err).Code != "AccessDenied" {
			t.Errorf("the guide's policy lets the server's key %s: %v", what, err)
		}
	}
}

// A key that may not delete at all is accepted with a warning, and the scheduled full backups continue.
func TestBackupsContinueWithoutDelete(t *testing.T) {
	tier.Nightly(t, "buckets")
	tier.Tool(t, "weed")
	a := newAlbum(t, 1)
	s3 := newSeaweed(t)
	_, actions := protectedBucketGuide(t)
	actions = slices.DeleteFunc(actions, func(action string) bool { return action == "s3:DeleteObject" })
	a.send(5000)
	c, output := setUpBackups(a, s3.behindPolicy(actions)+"/backups")
	if !strings.Contains(output, "old backups cannot be pruned there") {
		t.Errorf("setup has no warning:\n%s", output)
	}
	data := c.s.Dirs[0]
	says(t, cli.ExitOK, "", "set", "backup-keep", "1", "--data", data)
	says(t, cli.ExitOK, "", "set", "backup-every", "2s", "--data", data)
	c.send(5000)
	c.say("say without deletions")
	realnettest.Until(t, "five full backups", func() bool {
		return strings.Count(strings.Join(s3.objects("backups"), "\n")+"\n", ".backup\n") >= 5
	})
	c.until(0, "AccessDenied", "status")
	c.s.Stop(0, syscall.SIGTERM)
	c.restore("--at", "latest")
	c.wantMessages(chat.General, "say without deletions")
	c.compare()
}
