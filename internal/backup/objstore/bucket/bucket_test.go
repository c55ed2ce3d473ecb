package bucket

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/minio/minio-go/v7"

	"parley/internal/backup/objstore"
	"parley/internal/testing/encodingtest"
)

const (
	testID     = "KEYOFTHETEST"
	testSecret = "very/Secret+0123"
)

func testEnvironment(name string) string {
	return map[string]string{accessKeyIDVar: testID, secretKeyVar: testSecret}[name]
}

// fake is a bucket in memory. A fault sees each request first, and reports whether it has answered it.
type fake struct {
	*Bucket
	fault   atomic.Pointer[fault]
	service http.Handler // without the fault
}

type fault func(w http.ResponseWriter, r *http.Request) bool

func newFake(t *testing.T, options ...gofakes3.Option) *fake {
	store := s3mem.New()
	f := &fake{}
	if err := store.CreateBucket("chat"); err != nil {
		t.Fatal(err)
	}
	s3 := gofakes3.New(store, options...).Server()
	f.service = s3
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault := f.fault.Load(); fault == nil || !(*fault)(w, r) {
			s3.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	at, err := Parse(server.URL + "/chat/team/a?region=test")
	if err != nil {
		t.Fatal(err)
	}
	f.Bucket = Open(at, Credentials{Getenv: testEnvironment})
	f.retryDelay = 0
	f.filePartSize = 2000
	f.streamPartSize = 1000
	return f
}

func (f *fake) set(fault fault) { f.fault.Store(&fault) }

func (f *fake) put(t *testing.T, name, text string) {
	t.Helper()
	if err := f.Put(t.Context(), name, int64(len(text)), strings.NewReader(text)); err != nil {
		t.Fatal(err)
	}
}

func (f *fake) read(ctx context.Context, name string) (string, error) {
	r, err := f.Get(ctx, name)
	if err != nil {
		return "", err
	}
	defer r.Close()
	data, err := io.ReadAll(r)
	return string(data), err
}

// unfinished counts the uploads that have parts in the bucket.
func (f *fake) unfinished(t *testing.T) int {
	t.Helper()
	found, err := f.client.ListMultipartUploads(t.Context(), "chat", "", "", "", "", 100)
	if err != nil {
		t.Fatal(err)
	}
	return len(found.Uploads)
}

// everyCall gives the errors of a read, a listing and a write.
func (f *fake) everyCall(ctx context.Context) map[string]error {
	_, get := f.read(ctx, "x")
	_, list := f.List(ctx, "")
	return map[string]error{"get": get, "list": list, "put": f.Put(ctx, "x", 1, strings.NewReader("x"))}
}

func TestMain(m *testing.M) {
	minio.DefaultRetryUnit = 1 // the library pauses even after its last attempt
	os.Exit(m.Run())
}

// Objects of one part and of several come back as they were put, from files and from streams, and only in
// their own folder.
func TestPutGetListRemove(t *testing.T) {
	f := newFake(t)
	ctx := t.Context()
	want := map[string]int64{}
	for _, size := range []int{0, 1, 1000, 1001, 4500} {
		text := strings.Repeat("0123456", size)[:size]
		for kind, r := range map[string]io.Reader{
			"file": strings.NewReader(text), "stream": iotest.HalfReader(strings.NewReader(text)),
		} {
			name := fmt.Sprint(kind, "/", size)
			if err := f.Put(ctx, name, int64(size), r); err != nil {
				t.Fatal(err)
			}
			if got, err := f.read(ctx, name); got != text || err != nil {
				t.Errorf("%s comes back with %d bytes: %v", name, len(got), err)
			}
			want[name] = int64(size)
		}
	}
	neighbour := f.location
	neighbour.prefix += "b"
	if err := Open(neighbour, f.credentials).Put(ctx, "x", 1, strings.NewReader("x")); err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(f.Remove(ctx, "file/1"), f.Remove(ctx, "file/1")); err != nil {
		t.Fatal(err)
	}
	delete(want, "file/1")
	if got, err := f.List(ctx, ""); !maps.Equal(got, want) || err != nil {
		t.Errorf("listed %v, %v; want %v", got, err, want)
	}
	top := []objstore.Entry{{Name: "file", Folder: true}, {Name: "stream", Folder: true}}
	if got, err := f.Store().List(ctx, ""); !slices.Equal(got, top) || err != nil {
		t.Errorf("the top has %v, %v", got, err)
	}
	if got, err := f.Store().List(ctx, "stream"); !slices.Contains(got, objstore.Entry{Name: "4500", Size: 4500,
		Version: "eb77538c2241eebf953caac27cf11c3d"}) ||
		err != nil {
		t.Errorf("a folder has %v, %v", got, err)
	}
	if _, err := f.Get(ctx, "file/1"); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a removed object: %v", err)
	}
}

// The service can check each part, and a part that was changed on its way is sent again.
func TestBucketVerifiesWhatItGets(t *testing.T) {
	f := newFake(t)
	var requests atomic.Int32
	f.set(func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodPut && requests.Add(1)%2 == 1 {
			body, _ := io.ReadAll(r.Body)
			body[0]++
			r.Body = io.NopCloser(bytes.NewReader(body))
		}
		return false
	})
	for _, text := range []string{"short", strings.Repeat("long", 1000)} {
		f.put(t, "x", text)
		if got, err := f.read(t.Context(), "x"); got != text || err != nil {
			t.Errorf("%.10q comes back as %.10q: %v", text, got, err)
		}
	}
}

// An upload that is cancelled, or whose source fails or is short, leaves neither an object nor parts.
func TestAbortedUploadLeavesNothing(t *testing.T) {
	broken := errors.New("the disk has failed")
	for want, rest := range map[error]io.Reader{
		broken: iotest.ErrReader(broken), io.ErrUnexpectedEOF: strings.NewReader(""),
		context.Canceled: bytes.NewReader(make([]byte, 3000)),
	} {
		f := newFake(t)
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		f.set(func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Query().Get("partNumber") == "3" {
				cancel()
				return true
			}
			return false
		})
		if err := f.Put(
			ctx, "x", 5000, io.MultiReader(bytes.NewReader(make([]byte, 2000)), rest),
		); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
		if objects, err := f.List(t.Context(), ""); len(objects) > 0 || err != nil || f.unfinished(t) > 0 {
			t.Errorf("%v leaves %v and %d uploads: %v", want, objects, f.unfinished(t), err)
		}
	}
}

// A stream that fails only at its end, as one that verifies a hash does, stores nothing. Nor does one that is too long.
func TestStreamIsReadToItsEnd(t *testing.T) {
	f := newFake(t)
	for _, size := range []int{10, 1000, 2500} {
		for _, end := range []io.Reader{iotest.ErrReader(errors.New("wrong hash")), strings.NewReader("more")} {
			err := f.Put(t.Context(), "x", int64(size),
				iotest.DataErrReader(io.MultiReader(bytes.NewReader(make([]byte, size)), end)))
			if _, missing := f.Get(t.Context(), "x"); err == nil || !errors.Is(missing, fs.ErrNotExist) {
				t.Errorf("%d bytes: %v, then %v", size, err, missing)
			}
		}
	}
}

// The parts of a killed process go after a day. Younger ones may be another server's, and those of
// another program are left alone.
func TestAbandonedPartsAreDeleted(t *testing.T) {
	clock := gofakes3.FixedTimeSource(time.Now().Add(-37 * time.Hour))
	f := newFake(t, gofakes3.WithTimeSource(clock), gofakes3.WithTimeSkewLimit(0))
	f.put(t, "x", "x")
	for _, name := range []string{"foreign", "parley-old", "parley-young"} {
		if _, err := f.client.NewMultipartUpload(t.Context(), "chat", f.location.key(name), putOptions); err != nil {
			t.Fatal(err)
		}
		clock.Advance(12 * time.Hour)
	}
	f.put(t, "x", strings.Repeat("x", 3000))
	if f.unfinished(t) != 2 {
		t.Errorf("%d unfinished uploads, want the foreign and the young one", f.unfinished(t))
	}
}

// Whatever is wrong with the service, each call fails with the reason and without the keys. No object
// seems to be missing.
func TestFailuresSayWhy(t *testing.T) {
	answer := func(status int, body string) fault {
		return func(w http.ResponseWriter, _ *http.Request) bool {
			w.WriteHeader(status)
			fmt.Fprint(w, body)
			return true
		}
	}
	refuse := func(status int, code, message string) fault {
		return answer(status, "<Error><Code>"+code+"</Code><Message>"+message+"</Message></Error>")
	}
	for _, c := range []struct {
		fault fault
		want  string
	}{
		{refuse(404, "NoSuchBucket", ""), "the bucket does not exist"},
		{refuse(403, "SignatureDoesNotMatch", testSecret), "the secret key is wrong"},
		{refuse(507, "Full", "no room\nfor "+testID+" "+testSecret), "Full: no room for [hidden] [hidden]"},
		{answer(502, "could not pass on "+testSecret[:10]), "502 Bad Gateway"},
		{answer(404, "no route"), ""},
		{answer(200, "<html><body>Welcome</body></html>"), ""},
		{func(http.ResponseWriter, *http.Request) bool { panic(http.ErrAbortHandler) },
			"write to bucket chat at 127.0.0.1"},
	} {
		f := newFake(t)
		f.set(c.fault)
		for call, err := range f.everyCall(t.Context()) {
			said := fmt.Sprint(err)
			leaksSecret := strings.Contains(said, testSecret[:10])
			lacksReason := call == "put" && !strings.Contains(said, c.want)
			if err == nil || errors.Is(err, fs.ErrNotExist) || leaksSecret || lacksReason {
				t.Errorf("%s: %v; want an error with %q", call, err, c.want)
			}
		}
	}
}

// A service that stands still fails the call, before its answer or in the middle of it.
func TestHangingBucketFails(t *testing.T) {
	for _, begun := range []bool{false, true} {
		f := newFake(t)
		f.idleTimeout = 10 * time.Millisecond
		f.set(func(w http.ResponseWriter, r *http.Request) bool {
			_, _ = io.Copy(io.Discard, r.Body)
			if begun && r.Method == http.MethodGet {
				w.Header().Set("Last-Modified", time.Now().UTC().Format(http.TimeFormat))
				w.Header().Set("Content-Length", "9999")
				fmt.Fprintf(w, "%-600s", "<ListBucketResult>")
				w.(http.Flusher).Flush()
			}
			<-r.Context().Done()
			return true
		})
		for call, err := range f.everyCall(t.Context()) {
			if !strings.Contains(fmt.Sprint(err), "has not responded for 10ms") {
				t.Errorf("%s: %v", call, err)
			}
		}
	}
}

// A listing whose second page fails, or that is cancelled, gives no names.
func TestListingIsWholeOrFails(t *testing.T) {
	f := newFake(t)
	f.put(t, "a", "a")
	f.put(t, "b", "b")
	var refuse atomic.Bool
	f.set(func(w http.ResponseWriter, r *http.Request) bool {
		r.URL.RawQuery += "&max-keys=1"
		if refuse.Load() && r.URL.Query().Has("continuation-token") {
			w.WriteHeader(http.StatusForbidden)
			return true
		}
		return false
	})
	if got, err := f.List(t.Context(), ""); len(got) != 2 || err != nil {
		t.Errorf("two pages: %v, %v", got, err)
	}
	refuse.Store(true)
	cancelled, cancel := context.WithCancel(t.Context())
	cancel()
	for _, ctx := range []context.Context{t.Context(), cancelled} {
		if got, err := f.List(ctx, ""); got != nil || err == nil {
			t.Errorf("listed %v, %v", got, err)
		}
	}
}

// The file wins over the environment, and is read again for each request.
func TestCredentialsChangeWithoutRestart(t *testing.T) {
	f := newFake(t)
	f.credentials.File = filepath.Join(t.TempDir(), CredentialsFile)
	var signed atomic.Value
	f.set(func(_ http.ResponseWriter, r *http.Request) bool {
		signed.Store(r.Header.Get("Authorization"))
		return false
	})
	for _, id := range []string{testID, "SECOND", "THIRD"} {
		if id != testID {
			if err := os.WriteFile(f.credentials.File, []byte(accessKeyIDVar+"="+id+"\n"+secretKeyVar+"=s"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		f.put(t, "x", "x")
		if !strings.Contains(signed.Load().(string), "Credential="+id+"/") {
			t.Errorf("signed with %s, want %s", signed.Load(), id)
		}
	}
}

// Without credentials no request is made, and no object seems to be missing. The error has no path.
func TestNoCredentialsNoRequest(t *testing.T) {
	f := newFake(t)
	f.credentials = Credentials{File: filepath.Join(t.TempDir(), CredentialsFile),
		Getenv: func(string) string { return "" }}
	f.set(func(_ http.ResponseWriter, r *http.Request) bool {
		t.Errorf("asked for %s", r.URL)
		return true
	})
	for call, err := range f.everyCall(t.Context()) {
		if said := fmt.Sprint(err); errors.Is(err, fs.ErrNotExist) || !strings.Contains(said, CredentialsFile) ||
			strings.Contains(said, f.credentials.File) {
			t.Errorf("%s: %v", call, err)
		}
	}
}

// The file is read as editors, shells and the AWS tools write it. An error never quotes it.
func TestCredentialsFile(t *testing.T) {
	plain := accessKeyIDVar + "=" + testID + "\r\n" + secretKeyVar + "=" + testSecret + "\r\n"
	for text, want := range map[string]string{
		plain:                 "",
		"# caf\xe9\n" + plain: "",
		"export AWS_ACCESS_KEY_ID='" + testID + "'\nexport AWS_SECRET_ACCESS_KEY=\"" + testSecret +
			`"`: "",
		"[default]\naws_access_key_id = " + testID + "\naws_secret_access_key = " + testSecret + "\n[other]\n" +
			accessKeyIDVar + "=x": "",
		accessKeyIDVar + "=x\n[chat]\n" + plain: "",

		"":                               "has no " + accessKeyIDVar,
		testID + "\n" + testSecret:       "line 1 is not NAME=VALUE",
		accessKeyIDVar + "=" + testID:    "has no " + secretKeyVar,
		plain + sessionTokenVar + "=a b": "has a space",
	} {
		file := filepath.Join(t.TempDir(), CredentialsFile)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := Credentials{Getenv: func(name string) string {
			return map[string]string{credentialsFileVar: file}[name]
		}}.load(Location{bucket: "chat"})
		got.section = "" // see TestSessionTokenStaysWithItsService
		if said := fmt.Sprint(err); (want == "" && got != (accessKeys{id: testID, secret: testSecret})) ||
			!strings.Contains(said, want) || strings.Contains(said, testID) {
			t.Errorf("%q gives %v, %v; want %q", text, got, err, want)
		}
	}
}

// Credentials may have a byte order mark, CRLF or UTF-16, both in a server's file and as input to backup setup.
func TestCredentialsEncodings(t *testing.T) {
	const text = accessKeyIDVar + "=" + testID + "\n" + secretKeyVar + "=" + testSecret + "\n"
	at := Location{bucket: "chat"}
	path := filepath.Join(t.TempDir(), CredentialsFile)
	encodingtest.Check(t, text, func(file string) (accessKeys, error) {
		if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
			t.Fatal(err)
		}
		return Credentials{File: path}.load(at)
	})
	encodingtest.Check(t, text, func(file string) (accessKeys, error) {
		c, err := ReadCredentials([]byte(file), at)
		if err != nil {
			return accessKeys{}, err
		}
		return c.load(at)
	})
}
