//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"

	"parley/internal/sys/bounded"
)

// This file runs an S3 service on the virtual network, and has the procedure that moves attachments there and back.

const (
	s3Name        = "s3.test"
	s3Port        = ":9000"
	backupsBucket = "backups"
	filesBucket   = "files"
	bucketPrefix  = "chat/"
	// The service rejects one in s3BusyEvery requests as overloaded.
	s3BusyEvery = 32
	// s3Timeout makes the service close a silent connection within closedWithin.
	s3Timeout = 100 * time.Second
)

func bucketURL(bucket string) string {
	return "http://" + s3Name + s3Port + "/" + bucket + "/" + path.Clean(bucketPrefix) + "?plain-http=yes&region=test"
}

// startS3 serves the buckets until the machines are closed, if the plan needs one.
func (c *virtualCluster) startS3() error {
	if !c.plan.hasKind(moveFilesProcedure) && (c.plan.backups == nil || !c.plan.backups.inBucket) {
		return nil
	}
	return c.serveS3(func(s3 http.Handler) http.Handler {
		if !c.plan.isContinuous() {
			return s3
		}
		c.bucket = &backupBucket{c: c, indexByBackup: map[string]uint64{}}
		return c.bucket.intercept(s3)
	})
}

// serveS3 serves the buckets through the handler that intercept returns.
func (c *virtualCluster) serveS3(intercept func(s3 http.Handler) http.Handler) error {
	c.s3 = s3mem.New()
	m := c.net.Add(s3Name)
	process := m.NewProcess()
	c.devices[s3Name] = &device{m, process}
	listener, err := process.Listen(context.Background(), "tcp", s3Name+s3Port)
	if err := errors.Join(err, c.s3.CreateBucket(backupsBucket), c.s3.CreateBucket(filesBucket)); err != nil {
		return notRunError{err}
	}
	handler := intercept(gofakes3.New(c.s3).Server())
	service := &http.Server{Handler: sometimesBusy(handler), ReadTimeout: s3Timeout, WriteTimeout: s3Timeout}
	go func() { _ = service.Serve(listener) }() // ends with the process
	return nil
}

// sometimesBusy rejects some requests as overloaded. It reads each body in advance, so that gofakes3 never waits for
// the network while it holds a lock.
func sometimesBusy(s3 http.Handler) http.HandlerFunc {
	var requests atomic.Int64
	return func(w http.ResponseWriter, r *http.Request) {
		body, err := bounded.ReadAll(r.Body, bounded.Journal)
		if err != nil || requests.Add(1)%s3BusyEvery == 0 {
			http.Error(w, "<Error><Code>SlowDown</Code></Error>", http.StatusServiceUnavailable)
			return
		}
		r.Body = io.NopCloser(bytes.NewReader(body))
		s3.ServeHTTP(w, r)
	}
}

// installCredentials writes the access key into a server's directory, if there is an S3 service.
func (c *virtualCluster) installCredentials(v *server) error {
	if c.s3 == nil {
		return nil
	}
	const text = "AWS_ACCESS_KEY_ID=storm\nAWS_SECRET_ACCESS_KEY=not-checked\n"
	return errors.Join(os.MkdirAll(v.dir, 0o700),
		os.WriteFile(filepath.Join(v.dir, "bucket-credentials"), []byte(text), 0o600))
}

// moveFilesToBucketAndBack follows docs/operating/file-storage.md: attachments move to a bucket for the round, and then
// back.
func (c *virtualCluster) moveFilesToBucketAndBack(r *round) (func() error, error) {
	hasNoGaps := func() error {
		_, err := c.parleydAt(r.victim, "", "files", "--data", r.victim.dir)
		return err
	}
	moveBack := func() error {
		return inOrder(
			c.commandStep(r.victim, "files", "bucket", "off"),
			func() error { return c.pause(5 * time.Second) }, // uploads that had chosen the bucket finish
			func() error { return c.await("the files to return from the bucket", hasNoGaps) },
			c.emptyFilesBucket)
	}
	files := c.team.filesInState(fileAttached)
	return moveBack, inOrder(
		c.commandStep(r.victim, "files", "bucket", bucketURL(filesBucket)),
		func() error {
			return c.await("the files to move to the bucket", func() error { return c.checkBucketHasFiles(files) })
		})
}

// attachmentObjectKeys returns the keys in the attachment bucket, by their last part.
func (c *virtualCluster) attachmentObjectKeys() (map[string]string, error) {
	list, err := c.s3.ListBucket(filesBucket, &gofakes3.Prefix{}, gofakes3.ListBucketPage{})
	if err != nil {
		return nil, notRunError{err}
	}
	keys := map[string]string{}
	for _, object := range list.Contents {
		keys[path.Base(object.Key)] = object.Key
	}
	return keys, nil
}

// checkBucketHasFiles returns an error for the first attachment that a message still refers to and whose object is
// missing or wrong.
func (c *virtualCluster) checkBucketHasFiles(files []*sharedFile) error {
	keys, err := c.attachmentObjectKeys()
	if err != nil {
		return err
	}
	for _, f := range files {
		var content []byte
		object, err := c.s3.GetObject(filesBucket, keys[f.Key().String()], nil)
		if err == nil {
			content, err = bounded.ReadAll(object.Contents, bounded.Journal)
		}
		if err == nil && !bytes.Equal(content, contentOf(f.seed, f.Size)) {
			err = errWrongCopy
		}
		if err != nil && f.state.Load() == fileAttached {
			return fmt.Errorf("file %d: %w", f.ID, err)
		}
	}
	return nil
}

func (c *virtualCluster) emptyFilesBucket() error {
	keys, err := c.attachmentObjectKeys()
	for _, key := range keys {
		_, failed := c.s3.DeleteObject(filesBucket, key)
		err = errors.Join(err, failed)
	}
	return err
}
