package realnet_test

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/datadir"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/wire"
)

// fileCluster is a cluster on which ada has signed up.
type fileCluster struct {
	*realnettest.Cluster
	t   *testing.T
	ada *realnettest.Person
}

func startForFiles(t *testing.T, o realnettest.Options) *fileCluster {
	t.Parallel()
	o.NoSearch = true
	c := &fileCluster{Cluster: realnettest.Start(t, o), t: t}
	c.ada = c.person("ada")
	return c
}

func (c *fileCluster) person(name string) *realnettest.Person {
	p := realnettest.NewPerson(name, "pass", c.Addresses())
	c.t.Cleanup(p.Close)
	p.Signup(c.t)
	return p
}

func someBytes(size int) []byte {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{byte(size), byte(size >> 8)}).Read(data)
	return data
}

// mayRepeat is true of the refusals that a slow machine can cause.
func mayRepeat(err error) bool {
	r, ok := errors.AsType[realnettest.TransferError](err)
	return ok && (r.GetCode() == string(replica.Busy) || r.GetCode() == string(replica.Unavailable))
}

// upload has ada upload a file at the i-th server.
func (c *fileCluster) upload(i int, key uint64, data []byte) (file chat.File) {
	c.t.Helper()
	var err error
	c.Until("an answer to the upload", func() bool {
		file, err = c.ada.Upload(patient(c.t), c.Addresses()[i], key, "../notes.txt", data)
		return !mayRepeat(err)
	})
	if err != nil || file.Sum != sha256.Sum256(data) || file.Name != "notes.txt" {
		c.t.Fatalf("the upload at n%d gives %+v, %v", i+1, file, err)
	}
	return file
}

// share has ada upload a file at the i-th server, and send it to somebody.
func (c *fileCluster) share(i int, to string, data []byte) (chat.File, replica.Reply) {
	c.t.Helper()
	file := c.upload(i, uint64(len(data)), data)
	r, err := c.ada.Command(patient(c.t),
		chat.Send{To: to, Body: chat.WithFiles("", file.Name), Files: chat.FileIDsOf(file.ID)})
	if err != nil || r.Code != "" {
		c.t.Fatalf("send the file: %s, %v", r.Code, err)
	}
	return file, r
}

// wantFile wants the i-th server to give a person the file. No attempt may give a wrong byte.
func (c *fileCluster) wantFile(p *realnettest.Person, i int, file chat.File, data []byte) {
	c.t.Helper()
	c.Until("the download", func() bool {
		got, err := p.Download(patient(c.t), c.Addresses()[i], file.Key(), 0)
		endsEarly := err == nil && len(got) < len(data)
		if !bytes.HasPrefix(data, got) || endsEarly || (err != nil && !mayRepeat(err)) {
			c.t.Fatalf("n%d gives %d bytes of %d, right ones: %v; then %v",
				i+1, len(got), len(data), bytes.HasPrefix(data, got), err)
		}
		return err == nil
	})
}

func (c *fileCluster) path(i int, file chat.File) string {
	store, _ := blob.Open(datadir.FilesPath(c.Dir(i)))
	return store.Path(file.Key())
}

func (c *fileCluster) holds(i int, file chat.File, data []byte) bool {
	got, _ := os.ReadFile(c.path(i, file))
	return bytes.Equal(got, data)
}

func (c *fileCluster) awaitCopies(file chat.File, data []byte, servers ...int) {
	c.t.Helper()
	c.Until("good copies", func() bool {
		return !slices.ContainsFunc(servers, func(i int) bool { return !c.holds(i, file, data) })
	})
}

// onDisk counts all that is in the i-th server's directory of files.
func (c *fileCluster) onDisk(i int) (n int) {
	_ = filepath.WalkDir(datadir.FilesPath(c.Dir(i)), func(_ string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && e.Name() != "owner.json" {
			n++
		}
		return nil
	})
	return n
}

func (c *fileCluster) damage(i int, file chat.File, data []byte) {
	c.t.Helper()
	bad := slices.Clone(data)
	bad[len(bad)*2/3] ^= 1
	if err := os.WriteFile(c.path(i, file), bad, 0o600); err != nil {
		c.t.Fatal(err)
	}
}

func wantRefusal(t *testing.T, err error, code, text string) {
	t.Helper()
	if r, ok := errors.AsType[realnettest.TransferError](err); !ok || r.GetCode() != code ||
		!strings.Contains(r.Error(), text) {
		t.Errorf("got %v, want %s with %q", err, code, text)
	}
}

// A file that is acknowledged is on a majority, and reaches all servers. A copy that changes is replaced
// while somebody reads it.
func TestFileIsReplicatedAndHealed(t *testing.T) {
	c := startForFiles(t, realnettest.Options{})
	bob := c.person("bob")
	data := someBytes(300_000)
	file := c.upload(1, uint64(len(data)), data)
	if !c.holds(1, file, data) || (!c.holds(0, file, data) && !c.holds(2, file, data)) {
		t.Fatal("the file is acknowledged, and no majority holds it")
	}
	if again, _ := c.share(2, "bob", data); again != file {
		t.Errorf("the same upload at another server gives %+v, not %+v", again, file)
	}
	c.awaitCopies(file, data, 0, 1, 2)
	c.wantFile(bob, 0, file, data)
	c.damage(0, file, data)
	c.wantFile(bob, 0, file, data)
	if err := os.Remove(c.path(2, file)); err != nil {
		t.Fatal(err)
	}
	c.wantFile(bob, 2, file, data)
	c.awaitCopies(file, data, 0, 1, 2)
	if got, err := bob.Download(patient(t), c.Addresses()[1], file.Key(), 70_001); err != nil ||
		!bytes.Equal(got, data[70_001:]) {
		t.Errorf("from an offset: %d bytes, %v", len(got), err)
	}
	c.Until("one copy each", func() bool { return c.onDisk(0) == 1 && c.onDisk(1) == 1 && c.onDisk(2) == 1 })
}

// A file has the rights of its message, at each request. Its key opens nothing, and its id alone does not either.
func TestFileRights(t *testing.T) {
	c := startForFiles(t, realnettest.Options{Size: 1})
	bob := c.person("bob")
	cy := c.person("cy")
	data := someBytes(100)
	refused := func(p *realnettest.Person, key chat.FileKey, offset int64, code string) {
		t.Helper()
		got, err := p.Download(patient(t), c.Addresses()[0], key, offset)
		wantRefusal(t, err, code, "")
		if len(got) > 0 {
			t.Errorf("%s got %d bytes", p.Name, len(got))
		}
	}
	refused(bob, new(c.upload(0, 100, data)).Key(), 0, "E_NO_SUCH_FILE")
	file, _ := c.share(0, "bob", data)
	c.wantFile(bob, 0, file, data)
	refused(cy, file.Key(), 0, "E_NO_SUCH_FILE")
	refused(bob, chat.FileKey{ID: file.ID}, 0, "E_NO_SUCH_FILE")
	refused(bob, file.Key(), 101, "E_BAD_FILE")
	refused(bob, file.Key(), -1, "E_BAD_FILE")
	thief := realnettest.NewPerson("thief", "", nil)
	thief.Device = bob.Device
	refused(thief, file.Key(), 0, "E_NO_SESSION")
	_, err := thief.BeginUpload(patient(t), c.Addresses()[0], 1, "x", 1)
	wantRefusal(t, err, "E_NO_SESSION", "")
}

// A bad upload gets a clear answer, and leaves nothing behind.
func TestBadUploadsLeaveNothing(t *testing.T) {
	c := startForFiles(t, realnettest.Options{Size: 1})
	address := c.Addresses()[0]
	data := someBytes(100_000)
	c.Until("the scan", func() bool { return c.Status(0).GetFiles().GetScanned() })
	_, err := c.ada.BeginUpload(patient(t), address, 1, "empty", 0)
	wantRefusal(t, err, "E_EMPTY", "")
	_, err = c.ada.BeginUpload(patient(t), address, 1, "large", 100<<20+1)
	wantRefusal(t, err, "E_TOO_LARGE", "max-file=100MiB")
	if _, err = c.ada.BeginUpload(patient(t), address, 1, strings.Repeat("n", 20<<10), 1); err == nil ||
		!strings.Contains(err.Error(), "at most 16384") {
		t.Errorf("a long head: %v", err)
	}
	for why, send := range map[string]func(*realnettest.UploadStream){
		"match the SHA-256": func(u *realnettest.UploadStream) { u.Write(make([]byte, len(data))) },
		"end after 99999":   func(u *realnettest.UploadStream) { u.Write(data[1:]) },
		"more than 100000":  func(u *realnettest.UploadStream) { u.Write(append(data, 0)) },
		"neither data":      func(u *realnettest.UploadStream) { _ = u.Stream.Send(&wire.UploadPart{}) },
		"a part of": func(u *realnettest.UploadStream) {
			_ = u.Stream.Send(&wire.UploadPart{Data: make([]byte, 1<<20+100)})
		},
		"ends without its SHA": func(u *realnettest.UploadStream) { u.Write(data); _ = u.Stream.CloseSend() },
	} {
		u, err := c.ada.BeginUpload(patient(t), address, 1, "bad", len(data))
		if err != nil {
			t.Fatal(err)
		}
		send(u)
		if strings.HasPrefix(why, "ends") {
			_, err = u.NextResponse()
		} else {
			_, err = u.Finish(sha256.Sum256(data))
		}
		wantRefusal(t, err, "E_BAD_FILE", why)
		if c.onDisk(0) != 0 {
			t.Fatalf("%s: something is left", why)
		}
	}
	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	if _, err := c.ada.BeginUpload(ctx, address, 1, "cancelled", len(data)); err != nil {
		t.Fatal(err)
	}
	c.Until("a draft", func() bool { return c.onDisk(0) == 1 })
	cancel()
	c.Until("no draft", func() bool { return c.onDisk(0) == 0 })
	if rows := c.Status(0).GetFiles().GetAll().GetFiles(); rows != 0 {
		t.Errorf("%d rows are left", rows)
	}
}

// cutWithin is how long a test waits for a server to end a transfer. It is less than Patience, as it passes for each
// guard that is tried.
const cutWithin = 5 * time.Second

// An upload that stalls is told so, and leaves nothing behind.
func TestStalledUploadEnds(t *testing.T) {
	c := startForFiles(t, realnettest.Options{Size: 1, Limits: realnet.Limits{Stall: 30 * time.Millisecond}})
	ctx, cancel := context.WithCancel(patient(t))
	defer cancel()
	u, err := c.ada.BeginUpload(ctx, c.Addresses()[0], 1, "stalls", 1000)
	if err == nil {
		defer time.AfterFunc(cutWithin, cancel).Stop()
		u.Write(make([]byte, 10))
		_, err = u.NextResponse()
	}
	wantRefusal(t, err, "E_STALLED", "of 1000 bytes")
	if c.onDisk(0) != 0 {
		t.Error("something is left")
	}
}

// One person has only some of the uploads in progress, and all people together have a limit too.
func TestUploadsInProgress(t *testing.T) {
	tier.Slow(t)
	c := startForFiles(t, realnettest.Options{Size: 1, Limits: realnet.Limits{Uploads: 2}})
	bob := c.person("bob")
	cy := c.person("cy")
	address := c.Addresses()[0]
	first, end := context.WithCancel(patient(t))
	defer end()
	_, err := c.ada.BeginUpload(first, address, 1, "first", 10)
	if _, failed := bob.BeginUpload(patient(t), address, 1, "second", 10); errors.Join(err, failed) != nil {
		t.Fatal(err, failed)
	}
	refused := make(chan error, 1)
	go func() {
		_, err := cy.BeginUpload(first, address, 1, "third", 10)
		refused <- err
	}()
	_, err = c.ada.BeginUpload(patient(t), address, 2, "another", 10)
	wantRefusal(t, err, "E_BUSY", "limit of 1 concurrent uploads per user")
	wantRefusal(t, <-refused, "E_BUSY", "limit of 2 concurrent uploads")
	end()
	c.upload(0, 3, someBytes(10))
}

// download opens a download on a connection that reads no more than 64 KiB.
func (c *fileCluster) download(raw *realnettest.RawConn, file chat.File) {
	b, _ := wire.Codec{}.Marshal(&wire.DownloadRequest{Device: c.ada.Device[:], Secret: c.ada.Secrets.Device[:],
		Key: file.Key().String()})
	raw.Open(wire.Files_Download_FullMethodName)
	raw.Message(b.Len(), b.Materialize())
	raw.CloseSend()
}

// A client that does not read loses its connection: after a pause, or as soon as it holds too much memory.
func TestUnreadDownloadsEnd(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		limits      realnet.Limits
		size, times int
	}{
		"one large file":   {realnet.Limits{Stall: 100 * time.Millisecond}, 400_000, 1},
		"many small files": {realnet.Limits{Buffers: 1 << 20}, 60_000, 24},
	} {
		t.Run(name, func(t *testing.T) {
			c := startForFiles(t, realnettest.Options{Size: 1, Limits: test.limits})
			var file chat.File
			c.Until("an upload that does not pause", func() bool {
				file, _ = c.ada.Upload(patient(t), c.Addresses()[0], 1, "file", someBytes(test.size))
				return file.ID != 0
			})
			raw, err := realnettest.DialRaw(c.Addresses()[0])
			if err != nil {
				t.Fatal(err)
			}
			defer raw.Close()
			for range test.times {
				c.download(raw, file)
			}
			for giveUp := time.After(cutWithin); ; raw.KeepAlive() {
				select {
				case <-raw.Ended:
					return
				case <-giveUp:
					t.Fatal("the connection stays")
				case <-time.After(time.Second):
				}
			}
		})
	}
}

// The connection of a transfer has no session, and still counts as logged in: strangers do not push it out.
func TestUploadOutlastsStrangers(t *testing.T) {
	c := startForFiles(t, realnettest.Options{Size: 1, Limits: realnet.Limits{Connections: 4, OfOne: 4}})
	u, err := c.ada.BeginUpload(patient(t), c.Addresses()[0], 1, "slow", 1)
	if err != nil {
		t.Fatal(err)
	}
	for range 40 { // more than may knock
		dialed(t, c.Addresses()[0])
	}
	u.Write([]byte{1})
	if _, err := u.Finish(sha256.Sum256([]byte{1})); err != nil {
		t.Error(err)
	}
}

// Files stop while the chat still has room. A directory of files that cannot be written refuses uploads,
// and nothing else.
func TestDiskTroubleStopsOnlyFiles(t *testing.T) {
	t.Parallel()
	t.Run("short", func(t *testing.T) {
		free, ok := realnet.FreeSpace(t.TempDir())
		if !ok {
			tier.Lacks(t, "a system that tells the free space")
		}
		c := startForFiles(t, realnettest.Options{Size: 1, Tuning: replica.Config{SoftSpace: free * 2 / 3}})
		_, err := c.ada.BeginUpload(patient(t), c.Addresses()[0], 1, "file", 10)
		wantRefusal(t, err, "E_NO_SPACE", "enough disk space")
		c.ada.Say(t, "ada", "still here")
	})
	t.Run("broken", func(t *testing.T) {
		c := startForFiles(t, realnettest.Options{Size: 1})
		inTheWay := filepath.Join(datadir.FilesPath(c.Dir(0)), "tmp")
		if err := errors.Join(os.Mkdir(filepath.Dir(inTheWay), 0o700), os.WriteFile(inTheWay, nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		_, err := c.ada.Upload(patient(t), c.Addresses()[0], 1, "file", someBytes(10))
		wantRefusal(t, err, "E_DISK", "not a directory")
		if err != nil && strings.Contains(err.Error(), c.Dir(0)) {
			t.Errorf("the client is told a path: %v", err)
		}
		c.ada.Say(t, "ada", "still here")
		if err := os.Remove(inTheWay); err != nil {
			t.Fatal(err)
		}
		c.upload(0, 1, someBytes(10))
	})
}

// An open session hears of a new limit on files.
func TestHelloFollowsLargestFile(t *testing.T) {
	c := startForFiles(t, realnettest.Options{Size: 1})
	p, err := realnettest.DialSilently(c.Addresses()[0])
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	defer context.AfterFunc(patient(t), p.Close)()
	await := func(size int64) {
		for f := new(wire.ServerFrame); f.GetHello().GetMaxFile() != size; {
			if f, err = p.Stream.Recv(); err != nil {
				t.Fatalf("no hello with %d: %v", size, err)
			}
		}
	}
	_ = p.Send(&wire.ClientFrame{Hello: &wire.ClientHello{Protocol: wire.Protocol, FollowMembers: true}})
	await(100 << 20)
	if _, err := operator.Operate(patient(t), c.Dir(0), chat.Set{Name: "max-file", Value: "2MiB"}); err != nil {
		t.Fatal(err)
	}
	await(2 << 20)
}

// The leader dies during an upload. The same upload succeeds at another server, and the old leader
// fetches what it has missed.
func TestFilesOutliveTheLeader(t *testing.T) {
	tier.Slow(t)
	c := startForFiles(t, realnettest.Options{})
	leader := c.Leader()
	before := someBytes(200_000)
	during := someBytes(3_000_000)
	other := (leader + 1) % 3
	first, _ := c.share(leader, "ada", before)
	u, err := c.ada.BeginUpload(patient(t), c.Addresses()[leader], uint64(len(during)), "notes.txt", len(during))
	if err != nil {
		t.Fatal(err)
	}
	u.Write(during[:2_000_000])
	c.Abort(leader)
	if _, err := u.NextResponse(); err == nil {
		t.Fatal("half of a file was acknowledged")
	}
	second, _ := c.share(other, "ada", during)
	c.wantFile(c.ada, other, first, before)
	c.Restart(leader)
	c.awaitCopies(second, during, 0, 1, 2)
	c.Until("a status without lacking files", func() bool {
		st := c.Status(leader).GetFiles()
		return st.GetHeld().GetFiles() == 2 && st.GetAll().GetFiles() == 2 && st.GetLacking().GetFiles() == 0 &&
			c.onDisk(leader) == 2
	})
}

// A server takes another's place only when a majority of the new voters has all files.
func TestReplacementWaitsForFiles(t *testing.T) {
	tier.Slow(t)
	c := startForFiles(t, realnettest.Options{})
	data := someBytes(100_000)
	c.Level()
	c.Abort(1)
	file, _ := c.share(0, "ada", data)
	c.Abort(2) // for good. Now only n1 has the file, and nobody can fetch it
	unreadable := c.path(0, file)
	if err := errors.Join(os.Rename(unreadable, unreadable+".away"), os.Symlink(unreadable, unreadable)); err != nil {
		t.Fatal(err)
	}
	c.Restart(1)
	added := c.Join(0, 3)
	votes := func() bool {
		return slices.ContainsFunc(c.Status(0).GetMembers(), func(m *wire.MemberStatus) bool {
			return m.GetId() == 4 && !m.GetLearner()
		})
	}
	c.Until("a change that waits", func() bool {
		if votes() {
			t.Fatal("n4 votes without the file")
		}
		return c.Status(0).GetFiles().GetChangeWaits()+c.Status(1).GetFiles().GetChangeWaits() != ""
	})
	survey, err := operator.SurveyFiles(patient(t), c.Dir(1), 0)
	if err != nil || len(survey.List) != 1 || survey.List[0].File != file ||
		!slices.Contains(survey.List[0].Lackers, 2) {
		t.Errorf("the survey is %+v, %v", survey, err)
	}
	if err := errors.Join(
		os.Rename(unreadable+".away", unreadable), operator.RescanFiles(patient(t), c.Dir(0)),
	); err != nil {
		t.Fatal(err)
	}
	c.Until("the replacement", votes)
	if !c.holds(1, file, data) && !c.holds(added, file, data) {
		t.Error("only one of the new voters has the file")
	}
	c.wantFile(c.ada, added, file, data)
}

// CheckFiles finds the copies that are damaged or gone, and the server fetches them again.
func TestCheckFilesRepairs(t *testing.T) {
	tier.Slow(t)
	c := startForFiles(t, realnettest.Options{})
	var files []chat.File
	for size := range 3 {
		file, _ := c.share(0, "ada", someBytes(100+size))
		c.awaitCopies(file, someBytes(100+size), 0, 1, 2)
		files = append(files, file)
	}
	c.damage(1, files[0], someBytes(100))
	damaged := map[chat.FileKey]bool{}
	err := errors.Join(os.Remove(c.path(1, files[1])),
		operator.CheckFiles(patient(t), c.Dir(1), func(key chat.FileKey, _ int64, bad bool) { damaged[key] = bad }))
	if bad, checked := damaged[files[2].Key()]; err != nil || bad || !checked || !damaged[files[0].Key()] {
		t.Errorf("found %v, %v", damaged, err)
	}
	for size, file := range files {
		c.awaitCopies(file, someBytes(100+size), 1)
	}
}

// A copy goes with its row, but not while a backup holds the files.
func TestRemovalWaitsForBackup(t *testing.T) {
	tier.Slow(t)
	c := startForFiles(t, realnettest.Options{Size: 1, Tuning: replica.Config{FileGrace: time.Millisecond}})
	file := c.upload(0, 1, someBytes(10))
	release, err := serverdir.HoldFiles(c.Dir(0))
	if _, failed := c.ada.Command(patient(t), chat.DropFile{File: file.ID}); errors.Join(err, failed) != nil {
		t.Fatal(err, failed)
	}
	c.Until("the replica's removal", func() bool { return c.Status(0).GetFiles().GetHeld().GetFiles() == 0 })
	if !c.holds(0, file, someBytes(10)) {
		t.Error("the copy went during the backup")
	}
	release()
	c.Until("the removal", func() bool { return c.onDisk(0) == 0 })
}
