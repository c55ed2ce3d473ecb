//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"parley/internal/sys/bounded"
)

// damageableLocation is a backup location whose objects the test can change without the server knowing.

type damageableLocation interface {
	path() string // the path or URL, as an operator passes it
	names() ([]string, error)
	// edit replaces an object's contents. If isSilent is set, it avoids changing a listing where that is possible.
	edit(name string, isSilent bool, change func([]byte) []byte) error
	remove(name string) error
}

// damageableDirectory can keep the modification time of a file that it edits, as a decaying disk would.
type damageableDirectory string

func (d damageableDirectory) path() string { return string(d) }

func (d damageableDirectory) names() (names []string, err error) {
	err = fs.WalkDir(os.DirFS(d.path()), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && e.Type().IsRegular() {
			names = append(names, name)
		}
		return nil // the server may just have deleted it
	})
	return names, err
}

func (d damageableDirectory) edit(name string, isSilent bool, change func([]byte) []byte) error {
	path := filepath.Join(d.path(), name)
	info, statErr := os.Stat(path)
	content, readErr := bounded.ReadFile(path, bounded.Journal)
	if err := errors.Join(statErr, readErr); err != nil {
		return err
	}
	if err := os.WriteFile(path, change(content), 0o600); err != nil || !isSilent {
		return err
	}
	return os.Chtimes(path, time.Time{}, info.ModTime())
}

func (d damageableDirectory) remove(name string) error {
	return os.Remove(filepath.Join(d.path(), name))
}

// auditorKey is the access key for the test's own restores, which the server's simulated outages don't affect.
const auditorKey = "auditor"

const auditorCredentials = "AWS_ACCESS_KEY_ID=" + auditorKey + "\nAWS_SECRET_ACCESS_KEY=not-checked\n"

// damageableBucket adds storage classes and failures to the fake S3 service.
type damageableBucket struct {
	s3 *s3mem.Backend

	mu       sync.Mutex
	archived map[string]bool // by key
	failures bucketFailures
}

// bucketFailures are the current faults of a damageableBucket.
type bucketFailures struct {
	unavailableUntil      time.Time     // the server's requests get 503 until then
	completionDelay       time.Duration // delays the completion of a multipart upload
	backupUploadDelay     time.Duration // delays the upload of a full backup
	attachmentUploadDelay time.Duration // delays the upload of an attachment by continuous backup
	slowCompletions       int           // number of multipart completions that were delayed

	// The test's own restores get 503 for auditorOutage, starting with their first request for an attachment.
	auditorOutage time.Duration
	auditorUntil  time.Time
}

func (b *damageableBucket) path() string { return bucketURL(backupsBucket) }

func (b *damageableBucket) names() (names []string, err error) {
	list, err := b.s3.ListBucket(backupsBucket, &gofakes3.Prefix{}, gofakes3.ListBucketPage{})
	if err != nil {
		return nil, err
	}
	for _, object := range list.Contents {
		names = append(names, strings.TrimPrefix(object.Key, bucketPrefix))
	}
	return names, nil
}

func (b *damageableBucket) edit(name string, _ bool, change func([]byte) []byte) error {
	object, err := b.s3.GetObject(backupsBucket, bucketPrefix+name, nil)
	if err != nil {
		return err
	}
	content, err := bounded.ReadAll(object.Contents, bounded.Journal)
	if err == nil {
		content = change(content)
		_, err = b.s3.PutObject(backupsBucket, bucketPrefix+name, object.Metadata, bytes.NewReader(content),
			int64(len(content)), nil)
	}
	return err
}

func (b *damageableBucket) remove(name string) error {
	_, err := b.s3.DeleteObject(backupsBucket, bucketPrefix+name)
	return err
}

func (b *damageableBucket) archive(name string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.archived[bucketPrefix+name] = true
}

// editFailures edits the current faults, and returns them.
func (b *damageableBucket) editFailures(edit func(*bucketFailures)) bucketFailures {
	b.mu.Lock()
	defer b.mu.Unlock()
	edit(&b.failures)
	return b.failures
}

var listedObject = regexp.MustCompile(`(?s)<Key>([^<]*)</Key>.*?</Contents>`)

func (b *damageableBucket) intercept(s3 http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		key := strings.TrimPrefix(r.URL.Path, "/"+backupsBucket+"/")
		isCompletion := r.Method == http.MethodPost && r.URL.Query().Has("uploadId")
		status, code, delay := b.decideFault(r, key, isCompletion)
		if status != http.StatusOK {
			http.Error(w, "<Error><Code>"+code+"</Code></Error>", status)
			return
		}
		if delay > 0 {
			_ = http.NewResponseController(w).SetWriteDeadline(time.Time{}) // otherwise the upload fails
			time.Sleep(delay)
		}
		response := httptest.NewRecorder()
		s3.ServeHTTP(response, r)
		body := response.Body.Bytes()
		b.mu.Lock()
		if r.Method != http.MethodGet && r.Method != http.MethodHead && (isCompletion || r.URL.RawQuery == "") {
			delete(b.archived, key)
		} else if r.URL.Query().Has("list-type") {
			body = listedObject.ReplaceAllFunc(body, b.addStorageClass)
		}
		b.mu.Unlock()
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = w.Write(body) // the client may be gone
	})
}

// decideFault decides whether a request fails or waits.
func (b *damageableBucket) decideFault(
	r *http.Request, key string, isCompletion bool,
) (status int, code string, delay time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	f := &b.failures
	until := f.unavailableUntil
	if strings.Contains(r.Header.Get("Authorization"), "="+auditorKey+"/") {
		isAttachment := strings.Contains(key, "/parley-files/") || strings.HasSuffix(key, ".attachment")
		if isAttachment && f.auditorOutage > 0 {
			f.auditorUntil = cmp.Or(f.auditorUntil, time.Now().Add(f.auditorOutage))
		}
		until = f.auditorUntil
	}
	switch {
	case time.Now().Before(until):
		return http.StatusServiceUnavailable, "", 0
	case b.archived[key] && r.Method == http.MethodGet:
		return http.StatusForbidden, "InvalidObjectState", 0
	case r.Method == http.MethodPut && strings.HasSuffix(key, ".backup"):
		return http.StatusOK, "", f.backupUploadDelay
	case r.Method == http.MethodPut && strings.HasSuffix(key, ".attachment") && f.attachmentUploadDelay > 0:
		return http.StatusOK, "", f.attachmentUploadDelay
	case isCompletion && f.completionDelay > 0:
		f.slowCompletions++
		return http.StatusOK, "", f.completionDelay
	}
	return http.StatusOK, "", 0
}

var storageClass = regexp.MustCompile(`<StorageClass>\w*</StorageClass>`)

// addStorageClass marks an object in an S3 listing as archived, if it is. The caller holds the lock.
func (b *damageableBucket) addStorageClass(listed []byte) []byte {
	if !b.archived[string(listedObject.FindSubmatch(listed)[1])] {
		return listed
	}
	return bytes.Replace(storageClass.ReplaceAll(listed, nil), []byte("</Key>"),
		[]byte("</Key><StorageClass>GLACIER</StorageClass>"), 1)
}
