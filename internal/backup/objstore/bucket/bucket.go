// Package bucket stores objects under a prefix in a bucket of any S3-compatible service. It connects only to the
// service named in the URL, and its errors never contain credentials.
package bucket

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"parley/internal/backup/objstore"
)

// Bucket is a prefix within an S3 bucket. It implements realnet.Bucket, which documents the methods' guarantees.
type Bucket struct {
	location          Location
	credentials       Credentials
	transport         http.RoundTripper
	idleTimeout       time.Duration // longest wait without any bytes transferred
	completionTimeout time.Duration // the same while the service assembles a multipart upload
	retryDelay        time.Duration // base delay for retry backoff
	filePartSize      int64         // bytes per request, if the source is an io.ReaderAt
	streamPartSize    int64         // bytes per request otherwise; buffered in memory

	versioning versioning
	expiry     versionExpiryCache

	mu     sync.Mutex
	keys   accessKeys  // most recently loaded credentials
	client *minio.Core // signs with keys; nil before the first request
}

// Open returns a Bucket without sending a request or reading the credentials.
func Open(at Location, c Credentials) *Bucket {
	b := &Bucket{location: at, credentials: c, idleTimeout: 15 * time.Second, retryDelay: 100 * time.Millisecond,
		completionTimeout: 10 * time.Minute, filePartSize: 128 << 20,
		streamPartSize: 8 << 20}
	b.transport = b.newTransport()
	return b
}

// Location returns the bucket and prefix that b was opened with.
func (b *Bucket) Location() Location { return b.location }

// connect reloads the credentials and returns a client that uses them.
func (b *Bucket) connect() (*minio.Core, accessKeys, error) {
	k, err := b.credentials.loadFor(b.location)
	if err != nil {
		return nil, k, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.client == nil || k != b.keys {
		lookup := map[string]minio.BucketLookupType{"path": minio.BucketLookupPath, "host": minio.BucketLookupDNS}
		client, err := minio.NewCore(b.location.host, &minio.Options{
			Creds: credentials.NewStaticV4(k.id, k.secret, k.token), Secure: b.location.scheme == "https",
			Region:       b.location.region,
			BucketLookup: lookup[b.location.style], Transport: b.transport,
			// Bucket.request handles retries, because the library would also retry requests that timed out.
			MaxRetries: 1,
		})
		if err != nil {
			return nil, k, err
		}
		b.location.pinHost(client)
		b.client = client
		b.keys = k
	}
	return b.client, k, nil
}

// Attempt limits for one request. A service that reports being busy is retried for about ten seconds in total.
const (
	maxAttempts       = 3
	maxAttemptsIfBusy = 6
)

// request calls do and retries transient failures with backoff.
func (b *Bucket) request(ctx context.Context, do func(*minio.Core) error) error {
	for attempt := 1; ; attempt++ {
		client, k, err := b.connect()
		if errors.Is(err, ErrNoCredentials) {
			return err
		}
		if err != nil { // not wrapped, so that a missing credentials file isn't mistaken for a missing object
			return &requestError{text: err.Error()}
		}
		if err = do(client); err == nil {
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		f := b.translateError(err, k)
		most := maxAttempts
		pause := b.retryDelay * time.Duration(attempt*attempt)
		if f.isServiceBusy {
			most = maxAttemptsIfBusy
			// Add jitter so that servers don't retry in lockstep.
			pause = b.retryDelay<<attempt + rand.N(b.retryDelay<<attempt+1)
		}
		if !f.transient || attempt >= most {
			return f
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// wrap adds the operation, bucket and host to a non-nil error.
func (b *Bucket) wrap(doing string, err error) error {
	if err == nil {
		return nil
	}
	failure := &objstore.ServiceError{Err: fmt.Errorf("%s bucket %s at %s: %w", doing, b.location.bucket, b.location.host, err)}
	if f, is := errors.AsType[*requestError](err); is {
		failure.IsTemporary = f.transient || f.timedOut
		failure.IsAboutObject = f.code != "" && !f.transient
	}
	return failure
}

// Get reads an object.
func (b *Bucket) Get(ctx context.Context, name string) (io.ReadCloser, error) {
	var body io.ReadCloser
	err := b.request(ctx, func(c *minio.Core) (err error) {
		body, _, _, err = c.GetObject(ctx, b.location.bucket, b.location.key(name), minio.GetObjectOptions{})
		return err
	})
	if err = b.confirmObjectMissing(ctx, name, err); err != nil {
		return nil, b.wrap("read from", err)
	}
	return &downloadReader{body, ctx, b}, nil
}

// downloadReader translates errors from reading a response body, so that a dropped connection isn't mistaken for a
// short object.
type downloadReader struct {
	io.ReadCloser
	ctx  context.Context
	from *Bucket
}

func (d *downloadReader) Read(p []byte) (int, error) {
	n, err := d.ReadCloser.Read(p)
	switch {
	case err == nil || err == io.EOF:
		return n, err
	case d.ctx.Err() != nil:
		return n, d.ctx.Err()
	}
	return n, d.from.wrap("read from", d.from.translateError(err, accessKeys{}))
}

// Remove deletes an object.
func (b *Bucket) Remove(ctx context.Context, name string) error {
	err := b.request(ctx, func(c *minio.Core) error {
		return c.RemoveObject(ctx, b.location.bucket, b.location.key(name), minio.RemoveObjectOptions{})
	})
	if err = b.confirmObjectMissing(ctx, name, err); errors.Is(err, fs.ErrNotExist) {
		return nil
	} else if err == nil {
		b.lookForOldVersions(ctx)
		b.readLifecycle(ctx)
	}
	return b.wrap("delete from", err)
}

// confirmObjectMissing converts a NoSuchKey error into fs.ErrNotExist, but only if a listing confirms it. The library
// reports every 404 as NoSuchKey, including one from a misconfigured proxy, and a missing attachment may be declared
// lost.
func (b *Bucket) confirmObjectMissing(ctx context.Context, name string, err error) error {
	if f, is := errors.AsType[*requestError](err); !is || f.code != minio.NoSuchKey {
		return err
	}
	objects, err := b.list(ctx, name, true)
	if err != nil {
		return err
	}
	if _, listed := objects[name]; listed {
		return fmt.Errorf("the service lists %s, but reports it as missing when it is requested", name)
	}
	return fmt.Errorf("%s: %w", name, fs.ErrNotExist)
}

// List returns the sizes of all objects whose names begin with prefix, including those in subfolders.
func (b *Bucket) List(ctx context.Context, prefix string) (map[string]int64, error) {
	objects, err := b.list(ctx, prefix, true)
	if err != nil {
		return nil, b.wrap("list", err)
	}
	sizes := make(map[string]int64, len(objects))
	for name, o := range objects {
		sizes[name] = o.Size
	}
	return sizes, nil
}

// list returns objects by name. Unless recursive is set, it returns subfolders, with a trailing slash, instead of
// their contents.
func (b *Bucket) list(ctx context.Context, prefix string, recursive bool) (map[string]objstore.Entry, error) {
	objects := map[string]objstore.Entry{}
	err := b.request(ctx, func(c *minio.Core) error {
		clear(objects)
		for o := range c.ListObjectsIter(ctx, b.location.bucket, minio.ListObjectsOptions{
			Prefix: b.location.key(prefix), Recursive: recursive, FetchOwner: new(false),
		}) {
			if o.Err != nil {
				return o.Err
			}
			if name, inside := strings.CutPrefix(o.Key, b.location.key("")); inside &&
				!(recursive && strings.HasSuffix(name, "/")) {
				objects[name] = objstore.Entry{Size: o.Size, Version: strings.Trim(o.ETag, `"`),
					IsArchived: slices.Contains(archiveClasses, o.StorageClass)}
			}
		}
		return ctx.Err() // the library ends a cancelled listing without an error
	})
	if err != nil {
		return nil, err
	}
	return objects, nil
}
