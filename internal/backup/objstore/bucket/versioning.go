package bucket

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
)

// A versioned bucket keeps what is deleted, including erased data. Versioning can't be turned off, only suspended, and
// the objects that were written before then still leave a version behind when they are deleted.

// versioning is the bucket's versioning state, as inferred from the responses to deletions.
type versioning struct {
	mu          sync.Mutex
	isEnabled   bool
	isSuspended bool
	// hasNoOldVersions is the result of the listing at listedAt, while versioning is suspended.
	hasNoOldVersions bool
	listedAt         time.Time
}

// versionListingInterval is the time between listings of a bucket's versions, which cost as much as any listing.
const versionListingInterval = 24 * time.Hour

// KeepsDeleted reports whether deleted objects may remain indefinitely as old versions, according to the last Remove.
func (b *Bucket) KeepsDeleted() bool { return b.mayHaveOldVersions() && !b.expiresOldVersions() }

func (b *Bucket) mayHaveOldVersions() bool {
	v := &b.versioning
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.isEnabled || (v.isSuspended && !v.hasNoOldVersions)
}

// lookForOldVersions finds out whether a bucket with suspended versioning still has versions that a deletion leaves
// behind. If the credentials may not list versions, it assumes so.
func (b *Bucket) lookForOldVersions(ctx context.Context) {
	v := &b.versioning
	v.mu.Lock()
	isDue := v.isSuspended && time.Since(v.listedAt) >= versionListingInterval
	if isDue {
		v.listedAt = time.Now()
	}
	v.mu.Unlock()
	if !isDue {
		return
	}
	found := false
	err := b.request(ctx, func(c *minio.Core) error {
		options := minio.ListObjectsOptions{Prefix: b.location.key(""), Recursive: true, WithVersions: true}
		for o := range c.ListObjectsIter(ctx, b.location.bucket, options) {
			found = !o.IsDeleteMarker && (!o.IsLatest || o.VersionID != "null")
			if o.Err != nil || found {
				return o.Err
			}
		}
		return ctx.Err()
	})
	v.mu.Lock()
	defer v.mu.Unlock()
	v.hasNoOldVersions = err == nil && !found
}

// deleteMarkerTransport records whether a deletion created a delete marker, which the library doesn't expose.
type deleteMarkerTransport struct {
	versioning *versioning
	http.RoundTripper
}

func (t deleteMarkerTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(r)
	if err != nil || r.Method != http.MethodDelete || response.StatusCode >= 300 || r.URL.Query().Has("uploadId") {
		return response, err
	}
	hasMarker := response.Header.Get("X-Amz-Delete-Marker") == "true"
	v := t.versioning
	v.mu.Lock()
	defer v.mu.Unlock()
	// While versioning is suspended, a marker has the version "null".
	v.isSuspended = hasMarker && response.Header.Get("X-Amz-Version-Id") == "null"
	v.isEnabled = hasMarker && !v.isSuspended
	if v.isEnabled {
		v.hasNoOldVersions = false
		v.listedAt = time.Time{}
	}
	return response, nil
}
