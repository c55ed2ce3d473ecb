package attachments

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"syscall"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/transfer"
	"parley/realnet/internal/worker"
)

// Start starts a job, which posts exactly one replica.FileDone. The event loop calls it.
func (s *Service) Start(job replica.FileJob) {
	s.disk.runningJobs.Add(1)
	s.running.Go(func() {
		defer s.disk.runningJobs.Add(-1)
		done := replica.FileDone{ID: job.ID}
		var err error
		if done.Listed, err = s.runJob(s.ctx, &job); err != nil {
			done.Failure = classifyFailure(job.Kind, err)
			done.Why = publicErrorText(err)
			s.scheduleDiskProbe(err)
			s.logFailure(&job, done.Failure, err)
		} else if (job.Kind == replica.StoreUpload || job.Kind == replica.PullFile) && !s.hasStoredCopy.Swap(true) {
			s.recordOwnership()
		}
		if job.Bucket != "" && done.Failure == replica.FileFailed {
			s.bucket.jobFailed()
		}
		s.checkUnmounted()
		s.host.Post(done)
	})
}

// runJob performs a job. Only a replica.ListBucket job returns a list.
func (s *Service) runJob(ctx context.Context, job *replica.FileJob) (listed []replica.FoundFile, err error) {
	var bucket Bucket
	if job.Bucket != "" {
		ctx = s.host.WithNetwork(ctx)
		if bucket, err = s.host.OpenBucket(job.Bucket); err != nil {
			return nil, err
		}
	}
	switch job.Kind {
	case replica.StoreUpload:
		return nil, s.commitUpload(ctx, job)
	case replica.PullFile:
		return nil, s.fetchCopy(ctx, job, bucket)
	case replica.CheckFile:
		return nil, asNoCopy(s.store.Check(ctx, job.Key, job.Size))
	case replica.RemoveFile:
		return nil, s.store.Remove(job.Key)
	case replica.PutInBucket:
		s.recordMachineOnce()
		return nil, s.putInBucket(ctx, job, bucket)
	case replica.RemoveFromBucket:
		// The original server may still need the object. Report it as missing, because a failure would count against
		// the bucket. The next listing finds the object again.
		if s.dirIsCopy {
			s.host.Warn("copied directory", copiedDirWarning)
			return nil, errNoCopy
		}
		return nil, bucket.Remove(ctx, job.Key.String())
	case replica.ListBucket:
		if listed, err = listBucket(ctx, bucket); err != nil {
			return nil, err
		}
		return s.hideUnknownObjects(ctx, listed)
	}
	panic(fmt.Sprintf("file job %d is of kind %d", job.ID, job.Kind))
}

// errNoCopy means that the copy that a job should read doesn't exist. It is distinct from fs.ErrNotExist, which can
// also mean a missing directory or missing credentials.
var errNoCopy = errors.New("there is no copy of the file")

// asNoCopy converts fs.ErrNotExist from opening or reading a copy to errNoCopy.
func asNoCopy(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return errNoCopy
	}
	return err
}

func classifyFailure(kind replica.FileJobKind, err error) replica.FileFailure {
	switch {
	case errors.Is(err, errNoCopy):
		return replica.FileMissing
	case kind == replica.CheckFile && errors.Is(err, syscall.EIO): // may be transient, so the check is retried
		return replica.FileFailed
	case errors.Is(err, blob.ErrMismatch), errors.Is(err, blob.ErrCorrupt):
		return replica.FileMismatch
	case blob.IsNoSpace(err):
		return replica.FileNoSpace
	}
	return replica.FileFailed
}

// publicErrorText describes an error for clients, without revealing file paths. The result is valid UTF-8, which
// responses and statuses require.
func publicErrorText(err error) string {
	var errno syscall.Errno
	switch {
	case errors.Is(err, blob.ErrCorrupt):
		return blob.ErrCorrupt.Error()
	case errors.Is(err, blob.ErrNotMounted):
		return blob.ErrNotMounted.Error()
	case blob.IsNoSpace(err):
		return "this server's disk has no space for the file"
	case (errors.As(err, new(*fs.PathError)) || errors.As(err, new(*os.LinkError))) && errors.As(err, &errno):
		return "the server's disk: " + errno.Error()
	}
	return worker.ErrorText(err)
}

var jobNames = map[replica.FileJobKind]string{
	replica.StoreUpload: "keep an upload", replica.PullFile: "fetch a file", replica.CheckFile: "check a file",
	replica.RemoveFile:  "remove a file",
	replica.PutInBucket: "upload a file to the bucket", replica.RemoveFromBucket: "remove a file from the bucket",
	replica.ListBucket: "list the bucket",
}

// logFailure logs a failed job. Repeats are suppressed for a minute: per file for corrupt or missing copies, and
// otherwise per job kind, source and failure.
func (s *Service) logFailure(job *replica.FileJob, failure replica.FileFailure, err error) {
	switch {
	case s.ctx.Err() != nil:
	case job.Kind == replica.CheckFile && (failure != replica.FileFailed || errors.Is(err, blob.ErrCorrupt)):
		if s.cfg.LogFilter.IsNews("bad copy "+job.Key.String(), s.host.Now()) {
			s.host.Log().Warn("an attachment is corrupt or missing, and will be fetched again. Check the disk",
				"file", job.Key.String(), "err", err)
		}
	case failure != replica.FileMissing &&
		s.cfg.LogFilter.IsNews(fmt.Sprint("file job ", job.Kind, job.From, failure), s.host.Now()):
		s.host.Log().Warn("cannot "+jobNames[job.Kind]+"; will retry", "file", job.Key.ID, "err", err)
	}
}

// commitUpload turns an upload's temporary file into a permanent copy.
func (s *Service) commitUpload(ctx context.Context, job *replica.FileJob) error {
	s.mu.Lock()
	draft := s.tempFiles[job.Temp]
	s.mu.Unlock()
	if draft == nil { // the client has abandoned the upload
		return errNoCopy
	}
	err := draft.Commit(ctx, job.Key)
	if errors.Is(err, blob.ErrDiscarded) {
		return errNoCopy
	}
	return err
}

// fetchCopy fetches and stores a copy, from the bucket if that is non-nil and otherwise from a peer.
func (s *Service) fetchCopy(ctx context.Context, job *replica.FileJob, bucket Bucket) (err error) {
	var from io.ReadCloser
	if bucket != nil {
		from, err = bucket.Get(ctx, job.Key.String())
	} else {
		from, err = s.host.FetchFrom(ctx, job.From, job.Key, job.Size)
	}
	if err != nil {
		return asNoCopy(err)
	}
	defer from.Close()
	s.countFetching(job.Key.ID, 1)
	defer s.countFetching(job.Key.ID, -1)
	body := &spaceCheckingReader{service: s, from: &transfer.BudgetedReader{From: from}, remaining: job.Size}
	err = s.store.Put(ctx, job.Key, job.Size, body)
	if errors.As(err, new(*transfer.SourceError)) {
		return asNoCopy(err)
	}
	return err
}

func (s *Service) countFetching(id chat.FileID, more int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fetching[id] += more; s.fetching[id] == 0 {
		delete(s.fetching, id)
	}
}

func (s *Service) countSending(sum [32]byte, more int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sending[sum] += more
	if s.sending[sum] == 0 {
		delete(s.sending, sum)
	}
}

// isReplicating reports whether the file that a query waits for is being transferred between servers.
func (s *Service) isReplicating(q replica.Query) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch q := q.(type) {
	case replica.OpenFile:
		return s.fetching[q.ID] > 0
	case replica.Upload:
		return s.sending[q.Sum] > 0
	}
	return false
}

func (s *Service) putInBucket(ctx context.Context, job *replica.FileJob, bucket Bucket) error {
	r, err := s.store.Open(job.Key, job.Size)
	if err != nil {
		return asNoCopy(err)
	}
	defer r.Close()
	return bucket.Put(ctx, job.Key.String(), job.Size, r)
}

// listBucket returns the files in the bucket, skipping objects whose names are not file keys.
func listBucket(ctx context.Context, bucket Bucket) (found []replica.FoundFile, err error) {
	objects, err := bucket.List(ctx, "")
	for name, size := range objects {
		if key, ok := chat.ParseFileKey(name); ok {
			found = append(found, replica.FoundFile{Key: key, Size: size})
		}
	}
	return found, err
}

// reportBadCopy tells the replica that a reader found a copy corrupt or missing. It first checks whether the disk is
// mounted, so that the replica doesn't mistake an unmounted disk for lost copies.
func (s *Service) reportBadCopy(key chat.FileKey) {
	s.checkUnmounted()
	s.host.Post(replica.FileDamaged{Key: key})
}
