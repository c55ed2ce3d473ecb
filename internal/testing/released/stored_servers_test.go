package released

import (
	"io/fs"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// These tests start the servers that releases have stored next to the main cluster since 0.9.

// storedSite returns the single server in a directory of the release's data. It listens on the release's port+n.
func (r release) storedSite(t *testing.T, dir, name string, n int) site {
	s := site{t: t, dir: dir, port: r.port + 17} // the mock service is at port+19
	s.servers = newServers(t, []string{s.path(name)}, []string{r.address(n)})
	return s
}

// A server that a release left hundreds of entries behind applies them with today's code, and reaches the digest of the
// server that applied them with the release.
func TestReleasedLogTail(t *testing.T) {
	tier.Slow(t)
	tier.Again(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		r.NightlyUnlessLatest(t)
		dir := r.unpack(t)
		behind := filepath.Join(dir, "behind")
		contains(t, today.operate(t, "verify", "--deep", "--since", filepath.Join(behind, "base.parley"),
			"--data", filepath.Join(behind, "n1")), "replayed on the backup")
		s := r.storedServers(t, dir)
		r.promisedData(t)
		s.Dirs[0] = filepath.Join(behind, "n1")
		s.Dirs[2] = filepath.Join(behind, "n4")
		s.start(0, today, "--backups", "off")
		s.start(2, today, "--backups", "off")
		s.level(today, 2)
		if strings.Contains(s.Log(2), "snapshot installed") {
			t.Error("n4 has received a snapshot instead of applying the log")
		}
		abe := s.person(today, "abe")
		abe.parley("login", "abe", "--password-file", filepath.Join(dir, "pw"))
		abe.printsExpected(t, dir, "launch-behind", "history", "#launch", "--limit", "0")
	})
}

// A server that a release left below its newest feature level keeps its messages and the settings that were chosen
// there, when the first start raises it to the floor.
func TestReleasedServerBelowItsLevel(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		r.takePorts(t)
		r.promisedData(t)
		s := r.storedSite(t, r.unpack(t), "waiting", 15)
		s.serve(today)
		sameObjects(t, s.user(today, "bob-waiting").search("written", "below"),
			`{"from":"bob","body":"written below the level"} {"hits":1}`)
		s.hasSettings(map[string]string{"registration": "open"})
		s.hasLevel(today, chat.FloorLevel)
		if copies := floorCopies(t, s.Dirs[0]); len(copies) != 1 || storedLevel(t, copies[0]) != r.Level-1 {
			t.Errorf("want one copy at level %d, and there are %v", r.Level-1, copies)
		}
	})
}

// A server whose attachments and backups a release has put into S3 serves the attachments with its stored access key,
// and continues the backup.
func TestReleasedOffSiteServer(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		r.takePorts(t)
		r.promisedData(t)
		s := r.storedSite(t, r.unpack(t), "offsite", 18)
		s3 := s.startS3(objectsIn(t, s.path("s3")))
		s.serve(today, "--backups", "default")
		for _, setting := range objectsOf(t, textOf(t, s.dir, "expected", "offsite-settings.json")) {
			s.hasSettings(map[string]string{setting["name"].(string): setting["value"].(string)})
		}
		val := s.user(today, "val")
		val.printsExpected(t, s.dir, "offsite", "history", "#general")
		if n := val.downloadsAll(s.path("sent"), "#general"); n != 2 {
			t.Errorf("#general has %d files, want 2", n)
		}

		stored := s3.keys("backups")
		val.parley("send", "#general", "after the upgrade")
		realnettest.Until(t, "a new segment", func() bool {
			return strings.Contains(strings.Join(without(s3.keys("backups"), stored), " "), ".segment")
		})
		s.operate(today, "backup", "verify", "--at", "latest", "--identity", s.path("backup.key"))
	})
}

// objectsIn reads a directory that has a subdirectory for each bucket.
func objectsIn(t *testing.T, dir string) (objects []s3Object) {
	metadata := map[string]string{"Last-Modified": time.Now().UTC().Format(http.TimeFormat)}
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			bucket, key, _ := strings.Cut(path, "/")
			objects = append(objects, s3Object{bucket, key, metadata, []byte(textOf(t, dir, path))})
		}
		return err
	}))
	return objects
}

// A server that a release has restored to an earlier point keeps the revocations and erasures that the restore added.
func TestReleasedAmendedRestore(t *testing.T) {
	tier.Nightly(t, "promises")
	eachRelease(t, chat.Level13, func(t *testing.T, r release) {
		r.takePorts(t)
		r.promisedData(t)
		s := r.storedSite(t, r.unpack(t), "amended", 17)
		s.serve(today)
		for name, want := range map[string]string{
			"xia": `{"code":"E_SUSPENDED"}`, "wes": `{"code":"E_BAD_PASSWORD"}`, "val": `{"name":"val"}`,
		} {
			var result proctest.Result
			awaitResult(t, "a sign-in with a known outcome", &result, func() bool { // a slow hash can time out
				check(t, os.RemoveAll(s.path("home-new-"+name)))
				result = s.user(today, "new-"+name).try("login", name, "--json", "--password-file", s.path("pw"))
				return result.Code != unknownOutcome
			})
			sameObjects(t, result.Stdout, want)
		}
		sameObjects(t, s.user(today, "new-val").parley("history", "#general", "--before", "3", "--json"),
			`{"from":"val"} {"from":"wes","body":"","unsent":true}`)
		contains(t, proctest.Run(t, today.command(t, "parleyd", "status", "--data", s.Dirs[0])).Stdout, "confirm-restore")
	})
}
