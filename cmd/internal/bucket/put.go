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
	maxParts  = 10_000         // of one object, in S3
	abandoned = 24 * time.Hour // an unfinished upload of this age is of a process that was killed
)

// Put stores the size bytes of r. Each request has the MD5 and the SHA-256 of its bytes, so the service refuses what
// was changed on the way. An io.ReaderAt is read twice for that, from offset 0, and needs no buffer for a part.
func (b *Bucket) Put(ctx context.Context, name string, size int64, r io.Reader) error {
	s := &source{from: r, left: size, partSize: b.streamPart}
	if s.file, _ = r.(io.ReaderAt); s.file != nil {
		s.partSize = b.filePart
	}
	s.partSize = max(s.partSize, (size+maxParts-1)/maxParts)
	if size > s.partSize {
		return b.wrap("write to", b.putParts(ctx, b.at.key(name), s))
	}
	p, err := s.next()
	if err != nil {
		return err
	}
	return b.wrap("write to", b.request(ctx, func(c *minio.Core) error {
		info, err := c.PutObject(ctx, b.at.bucket, b.at.key(name), p.reader(), p.bytes.Size(),
			p.md5, p.sha256, putOptions)
		return acknowledged(info.ETag, err)
	}))
}

// putOptions leaves out signatures for each chunk: the request's own covers the SHA-256.
var putOptions = minio.PutObjectOptions{ContentType: "application/octet-stream", DisableContentSha256: true}

// acknowledged refuses the "200 OK" of a web server that has stored nothing.
func acknowledged(etag string, err error) error {
	if err == nil && etag == "" {
		return errNotS3
	}
	return err
}

func (b *Bucket) putParts(ctx context.Context, key string, s *source) (err error) {
	var upload string
	if err := b.request(ctx, func(c *minio.Core) (err error) {
		upload, err = c.NewMultipartUpload(ctx, b.at.bucket, key, putOptions)
		return acknowledged(upload, err)
	}); err != nil {
		return err
	}
	defer func() {
		if err != nil {
			b.abort(ctx, key, upload)
		}
	}()
	var done []minio.CompletePart
	for number := 1; s.left > 0; number++ {
		p, err := s.next()
		if err != nil {
			return err
		}
		var stored minio.ObjectPart
		if err := b.request(ctx, func(c *minio.Core) (err error) {
			stored, err = c.PutObjectPart(ctx, b.at.bucket, key, upload, number, p.reader(), p.bytes.Size(),
				minio.PutObjectPartOptions{Md5Base64: p.md5, Sha256Hex: p.sha256, DisableContentSha256: true})
			return acknowledged(stored.ETag, err)
		}); err != nil {
			return err
		}
		done = append(done, minio.CompletePart{PartNumber: number, ETag: stored.ETag})
	}
	if err = b.request(ctx, func(c *minio.Core) error {
		info, err := c.CompleteMultipartUpload(ctx, b.at.bucket, key, upload, done, minio.PutObjectOptions{})
		return acknowledged(info.ETag, err)
	}); err == nil {
		b.abortAbandoned(ctx)
	}
	return err
}

// abort deletes the parts of an upload, also after ctx has ended. If it fails, abortAbandoned does it later.
func (b *Bucket) abort(ctx context.Context, key, upload string) {
	ctx, stop := context.WithTimeout(context.WithoutCancel(ctx), 5*time.Second)
	defer stop()
	_ = b.request(ctx, func(c *minio.Core) error { return c.AbortMultipartUpload(ctx, b.at.bucket, key, upload) })
}

// abortAbandoned deletes the parts that killed processes have left in this folder. No listing shows them, but they cost
// money. Other programs may share the folder. All that Parley writes has a name, or lies in a folder, that begins with
// "parley-".
func (b *Bucket) abortAbandoned(ctx context.Context) {
	var found minio.ListMultipartUploadsResult
	_ = b.request(ctx, func(c *minio.Core) (err error) { // the keys may lack this right
		found, err = c.ListMultipartUploads(ctx, b.at.bucket, b.at.key(""), "", "", "", 100)
		return err
	})
	for _, u := range found.Uploads {
		if ctx.Err() == nil && strings.Contains("/"+u.Key, "/parley-") && !u.Initiated.IsZero() &&
			time.Since(u.Initiated) > abandoned {
			b.abort(ctx, u.Key, u.UploadID)
		}
	}
}

// source cuts what is uploaded into parts.
type source struct {
	from         io.Reader
	file         io.ReaderAt // from, if it is one
	offset, left int64
	partSize     int64
	buffer       []byte // the latest part, if there is no file
}

// part is the body of one request.
type part struct {
	bytes       *io.SectionReader
	onDisk      bool
	md5, sha256 string // as their headers have them
}

func (s *source) next() (part, error) {
	size := min(s.left, s.partSize)
	p := part{bytes: io.NewSectionReader(s.file, s.offset, size), onDisk: s.file != nil}
	if s.file == nil {
		if s.buffer == nil {
			s.buffer = make([]byte, size)
		}
		if err := s.fill(s.buffer[:size]); err != nil {
			return part{}, sourceError(err)
		}
		p.bytes = io.NewSectionReader(bytes.NewReader(s.buffer), 0, size)
	}
	weak := md5.New()
	strong := sha256.New()
	if _, err := io.CopyN(io.MultiWriter(weak, strong), p.reader(), size); err != nil {
		return part{}, sourceError(err)
	}
	p.md5 = base64.StdEncoding.EncodeToString(weak.Sum(nil))
	p.sha256 = hex.EncodeToString(strong.Sum(nil))
	s.offset += size
	s.left -= size
	return p, nil
}

// fill reads the next part of a stream. After the last it reads to the end, where a reader that verifies
// gives its verdict.
func (s *source) fill(buffer []byte) error {
	limit := int64(len(buffer))
	if limit == s.left {
		limit++
	}
	to := &filling{buffer}
	if _, err := io.Copy(to, io.LimitReader(s.from, limit)); err != nil || len(to.rest) == 0 {
		return err
	}
	return io.ErrUnexpectedEOF
}

// filling is a buffer that does not grow.
type filling struct{ rest []byte }

func (f *filling) Write(p []byte) (int, error) {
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
	return fmt.Errorf("read what is uploaded: %w", err)
}

// reader reads the part from its start. Each attempt needs its own: net/http may still read that of a failed one.
func (p part) reader() io.Reader {
	r := io.NewSectionReader(p.bytes, 0, p.bytes.Size())
	if !p.onDisk {
		return r
	}
	return bufio.NewReaderSize(r, int(min(r.Size(), 256<<10)))
}
