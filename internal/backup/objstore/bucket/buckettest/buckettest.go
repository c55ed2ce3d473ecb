// Package buckettest provides an in-memory S3 service. Only tests import it.
package buckettest

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"parley/internal/backup/objstore/bucket"
)

const (
	// BucketKey is the access key of the tests' buckets.
	BucketKey = "PARLEYTESTKEY"
	// BucketSecret is the secret for BucketKey. It must never appear in output.
	BucketSecret = "never/Shown+anywhere0123"
)

// WriteCredentials writes bucket credentials into the data directory data.
func WriteCredentials(t testing.TB, data, secret string) {
	t.Helper()
	text := "AWS_ACCESS_KEY_ID=" + BucketKey + "\r\nAWS_SECRET_ACCESS_KEY=" + secret + "\r\n"
	if err := os.WriteFile(filepath.Join(data, bucket.CredentialsFile), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

// FakeS3 is an in-memory S3 service with one bucket, "chat".
type FakeS3 struct {
	URL      string
	Requests atomic.Int64
	Refuses  atomic.Value // a string; requests whose method and URL contain it get 403
}

// NewFakeS3 serves a FakeS3 on loopback until the test ends.
func NewFakeS3(t testing.TB) *FakeS3 {
	store := s3mem.New()
	f := &FakeS3{}
	if err := store.CreateBucket("chat"); err != nil {
		t.Fatal(err)
	}
	s3 := gofakes3.New(store).Server()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		f.Requests.Add(1)
		if text, _ := f.Refuses.Load().(string); text != "" && strings.Contains(r.Method+" "+r.URL.String(), text) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		s3.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	f.URL = server.URL + "/chat"
	return f
}
