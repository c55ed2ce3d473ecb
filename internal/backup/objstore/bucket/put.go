package bucket

import (
	"bufio"
	"bytes"
	"context"
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/minio/minio-go/v7"
)

const (
	maxParts           = 10_000         // S3's limit per object
	abandonedUploadAge = 24 * time.Hour // an unfinished upload this old was left by a killed process
)

// Put uploads size bytes from r. Each request carries the MD5 and SHA-256 of its body, so the service rejects data
// corrupted in transit. If r is an io.ReaderAt, it is read twice from offset 0, to hash and to send, instead of being
// buffered.
func (b *Bucket) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	s := &partSplitter{from: r, remaining: size, partSize: b.streamPartSize}
	if s.file, _ = r.(io.ReaderAt); s.file != nil {
		s.partSize = b.filePartSize
	}
	s.partSize = max(s.partSize, (size+maxParts-1)/maxParts)
	if size > s.partSize {
		return b.wrap("write to", b.putParts(ctx, b.location.key(name), s))
	}
	p, err := s.next()
	if err != nil {
		return err
	}
	return b.wrap("write to", b.request(ctx, func(c *minio.Core) error {
		info, err := c.PutObject(ctx, b.location.bucket, b.location.key(name), p.reader(), p.bytes.Size(),
			p.md5, p.sha256, putOptions)
		return requireETag(info.ETag, err)
	}))
}

// putOptions disables per-chunk signatures, because the request's signature already covers the body's SHA-256.
var putOptions = minio.PutObjectOptions{ContentType: "application/octet-stream", DisableContentSha256: true}

// requireETag rejects a successful response without an ETag or upload ID, which comes from a web server that stored
// nothing.
func requireETag(etag string, err error) error {
	if err == nil && etag == "" {
		return errNotS3
	}
	return err
}

func (b *Bucket) putParts(ctx context.Context, key string, s *partSplitter) (err error) {
	var upload string
	if err := b.request(ctx, func(c *minio.Core) (err error) {
		upload, err = c.NewMultipartUpload(ctx, b.location.bucket, key, putOptions)
		return requireETag(upload, err)
	}); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			b.abortUpload(ctx, key, upload)
		}
	}()
	var done []minio.CompletePart
	var sums []string
	for number := 1; s.remaining > 0; number++ {
		p, err := s.next()
		if err != nil {
			return err
		}
		var stored minio.ObjectPart
		if err := b.request(ctx, func(c *minio.Core) (err error) {
			stored, err = c.PutObjectPart(ctx, b.location.bucket, key, upload, number, p.reader(), p.bytes.Size(),
				minio.PutObjectPartOptions{Md5Base64: p.md5, Sha256Hex: p.sha256, DisableContentSha256: true})
			return requireETag(stored.ETag, err)
		}); err != nil {
			return err
		}
		done = append(done, minio.CompletePart{PartNumber: number, ETag: stored.ETag})
		sums = append(sums, p.sha256)
	}
	err = b.request(ctx, func(c *minio.Core) error {
		info, err := c.CompleteMultipartUpload(ctx, b.location.bucket, key, upload, done, minio.PutObjectOptions{})
		return requireETag(info.ETag, err)
	})
	// The response may have been lost, after which a retry fails because the upload no longer exists.
	if err != nil && !b.hasParts(ctx, key, s.partSize, sums) {
		return err
	}
	b.abortAbandonedUploads(ctx)
	return nil
}

// hasParts reports whether an object consists of parts with the given SHA-256 sums. It reads the object, because an
// earlier one with the same name and size may be the corrupt copy that the upload replaces.
func (b *Bucket) hasParts(ctx context.Context, key string, partSize int64, sums []string) bool {
	var body io.ReadCloser
	if b.request(ctx, func(c *minio.Core) (err error) {
		body, _, _, err = c.GetObject(ctx, b.location.bucket, key, minio.GetObjectOptions{})
		return err
	}) != nil {
		return false
	}
	defer body.Close()
	for _, want := range sums {
		sum := sha256.New()
		if _, err := io.Copy(sum, io.LimitReader(body, partSize)); err != nil || hex.EncodeToString(sum.Sum(nil)) != want {
			return false
		}
	}
	extra, err := io.CopyN(io.Discard, body, 1)
	return extra == 0 && err == io.EOF
}

// abortUpload deletes the parts of a multipart upload, even if ctx is cancelled. If it fails, abortAbandonedUploads
// cleans up later.
func (b *Bucket) abortUpload(ctx context.Context, key, upload string) {
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer stop()
	_ = b.request(ctx, func(c *minio.Core) error { return c.AbortMultipartUpload(ctx, b.location.bucket, key, upload) })
}

// abortAbandonedUploads aborts the multipart uploads that killed processes left under this prefix. Their parts are
// billed but don't appear in listings. Other programs may share the prefix, so it touches only keys with a path element
// that starts with "parley-", as all of Parley's do.
func (b *Bucket) abortAbandonedUploads(ctx context.Context) {
	var found minio.ListMultipartUploadsResult
	// Errors are ignored because the credentials may not have this permission.
	_ = b.request(ctx, func(c *minio.Core) (err error) {
		found, err = c.ListMultipartUploads(ctx, b.location.bucket, b.location.key(""), "", "", "", 100)
		return err
	})
	for _, u := range found.Uploads {
		if ctx.Err() == nil && strings.Contains("/"+u.Key, "/parley-") && !u.Initiated.IsZero() &&
			time.Since(u.Initiated) > abandonedUploadAge {
			b.abortUpload(ctx, u.Key, u.UploadID)
		}
	}
}

// partSplitter splits the data of an upload into parts.
type partSplitter struct {
	from              io.Reader
	file              io.ReaderAt // set if from is an io.ReaderAt
	offset, remaining int64
	partSize          int64
	buffer            []byte // holds the current part if file is nil
}

// uploadPart is the body of one request.
type uploadPart struct {
	bytes       *io.SectionReader
	onDisk      bool
	md5, sha256 string // encoded for their HTTP headers
}

func (s *partSplitter) next() (uploadPart, error) {
	size := min(s.remaining, s.partSize)
	p := uploadPart{bytes: io.NewSectionReader(s.file, s.offset, size), onDisk: s.file != nil}
	if s.file == nil {
		if s.buffer == nil {
			s.buffer = make([]byte, size)
		}
		if err := s.fill(s.buffer[:size]); err != nil {
			return uploadPart{}, sourceError(err)
		}
		p.bytes = io.NewSectionReader(bytes.NewReader(s.buffer), 0, size)
	}
	weak := md5.New()
	strong := sha256.New()
	if _, err := io.CopyN(io.MultiWriter(weak, strong), p.reader(), size); err != nil {
		return uploadPart{}, sourceError(err)
	}
	p.md5 = base64.StdEncoding.EncodeToString(weak.Sum(nil))
	p.sha256 = hex.EncodeToString(strong.Sum(nil))
	s.offset += size
	s.remaining -= size
	return p, nil
}

// fill reads the next part of a stream. For the last part it reads on to EOF, because that is where a verifying reader
// reports its error.
func (s *partSplitter) fill(buffer []byte) error {
	limit := int64(len(buffer))
	if limit == s.remaining {
		limit++
	}
	to := &fixedBuffer{buffer}
	if _, err := io.Copy(to, io.LimitReader(s.from, limit)); err != nil || len(to.rest) == 0 {
		return err
	}
	return io.ErrUnexpectedEOF
}

// fixedBuffer is an io.Writer into a fixed-size slice. It fails on overflow.
type fixedBuffer struct{ rest []byte }

func (f *fixedBuffer) Write(p []byte) (int, error) {
	n := copy(f.rest, p)
	f.rest = f.rest[n:]
	if n < len(p) {
		return n, errors.New("it is longer than its size")
	}
	return n, nil
}

func sourceError(err error) error {
	if err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return fmt.Errorf("read the data to upload: %w", err)
}

// reader returns a new reader of the part. Each attempt needs its own, because net/http may still be reading from that
// of a failed attempt.
func (p uploadPart) reader() io.Reader {
	r := io.NewSectionReader(p.bytes, 0, p.bytes.Size())
	if !p.onDisk {
		return r
	}
	return bufio.NewReaderSize(r, int(min(r.Size(), 256<<10)))
}
