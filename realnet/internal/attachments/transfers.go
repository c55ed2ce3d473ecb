package attachments

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/realnet/internal/blob"
	"parley/realnet/internal/media"
	"parley/realnet/internal/transfer"
	"parley/realnet/internal/worker"
)

// This file implements uploads and downloads for both gRPC and HTTP.
//
// An upload asks the replica for permission, takes a concurrency slot, and writes its data to a temporary file. It then
// offers the temporary file to the replica, and polls until the file is stored. A download asks the replica for
// permission and takes a slot, and its transfer.Download fetches or repairs the local copy when necessary. Waits are
// bounded, so that a client can retry on another server.

// MayUpload checks whether a file would be accepted now. Like Upload and OpenFile, it fails with a *transfer.Rejection.
func (s *Service) MayUpload(ctx context.Context, conn Conn, who transfer.Caller, key uint64, size int64) error {
	_, err := s.checkUpload(ctx, requester{Caller: who, conn: conn}, key, size, s.pendingUploadBytes.Load())
	return err
}

// Upload receives a file, and returns when it is stored. It makes the checks of MayUpload before it reads any data.
func (s *Service) Upload(ctx context.Context, conn Conn, who transfer.Caller, u transfer.Upload) (chat.File, error) {
	return s.upload(ctx, requester{Caller: who, conn: conn}, u, nil)
}

// OpenFile opens a file that the caller may read. If this server has no copy, the first read fetches one. ctx also
// bounds the reads.
func (s *Service) OpenFile(
	ctx context.Context, conn Conn, who transfer.Caller, id chat.FileID,
) (*transfer.Download, error) {
	return s.openWithQuery(ctx, requester{Caller: who, conn: conn}, replica.OpenFile{ID: id, Describe: true})
}

// requester identifies the client or operator that requested a transfer, and its connection.
type requester struct {
	transfer.Caller
	conn       Conn
	byOperator bool // an operator has no device, and no connection limits
}

// uploadTimeout returns how long a step of an upload may wait. An operator gets much longer than usual, because the
// operator has no other server to try and can cancel the upload.
func (c requester) uploadTimeout(usual time.Duration) time.Duration {
	if c.byOperator {
		return operatorTimeout
	}
	return usual
}

// These constants determine how long a transfer waits before its client is told to retry, possibly on another server.
const (
	uploadSlotTimeout   = 2 * time.Second
	downloadSlotTimeout = 10 * time.Second      // long, because browsers don't retry images
	retryInterval       = 50 * time.Millisecond // the minimum time between a transfer's queries
	leaderTimeout       = 5 * time.Second       // while the replica is unavailable or has no leader
	busyTimeout         = 15 * time.Second      // while the replica is busy and the file is not being replicated
	operatorTimeout     = 24 * time.Hour
	minReplicationRate  = 256 << 10       // bytes per second that an upload is assumed to replicate at
	syncsPerUpload      = 12              // sequential syncs across all servers; extends the timeout on slow disks
	maxSyncTime         = 5 * time.Second // a longer operation was a stall, which doesn't predict later syncs
)

// storeTimeout returns how long a received file may take to be stored, given the duration of the slowest recent disk
// operation.
func storeTimeout(size int64, slowest time.Duration) time.Duration {
	return busyTimeout + time.Duration(size/minReplicationRate)*time.Second + syncsPerUpload*min(slowest, maxSyncTime)
}

// upload performs a whole upload. If sendReady is non-nil, it is called after the checks have passed and before the
// body is read, to tell the client to send the data.
func (s *Service) upload(ctx context.Context, c requester, u transfer.Upload, sendReady func() error) (chat.File, error) {
	ctx, stop := s.cancelOnClose(ctx)
	defer stop()
	if u.ForEmoji {
		if err := validateEmojiUpload(&u); err != nil {
			return chat.File{}, err
		}
	}
	others := s.pendingUploadBytes.Load()
	uid, err := s.checkUpload(ctx, c, u.Key, u.Size, others)
	if err != nil {
		return chat.File{}, err
	}
	release, err := s.takeSlot(ctx, s.uploads, uid, c.uploadTimeout(uploadSlotTimeout), "uploads")
	if err != nil {
		return chat.File{}, err
	}
	defer release()
	draft, err := s.receive(ctx, c, &u, others, sendReady)
	if err != nil {
		return chat.File{}, err
	}
	defer s.store.IO.Run(draft.Discard)
	if u.Sum != nil && !bytes.Equal(u.Sum(), draft.Sum[:]) {
		return chat.File{}, &transfer.Rejection{Code: string(chat.BadFile),
			Reason: "the uploaded data doesn't match the SHA-256 that the client sent"}
	}
	return s.awaitStored(ctx, c, &u, draft)
}

// cancelOnClose returns a context that is also cancelled when the service closes.
func (s *Service) cancelOnClose(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	detach := context.AfterFunc(s.ctx, cancel)
	return ctx, func() { detach(); cancel() }
}

// checkUpload checks permissions, quotas and disk space for an upload, and returns the uploader's ID. others is the
// number of bytes that concurrent uploads have yet to write.
func (s *Service) checkUpload(ctx context.Context, c requester, key uint64, size, others int64) (chat.UID, error) {
	c.conn.Throttle(ctx)
	r, err := s.retryQuery(ctx, c, replica.MayUpload{Key: key, Size: size, Receiving: others, ByOperator: c.byOperator},
		c.uploadTimeout(busyTimeout))
	if err != nil {
		return 0, err
	}
	if s.stallMonitorFor(c, &s.store.IO).Stalled() {
		return 0, s.diskError(blob.ErrStalled)
	}
	if !s.hasSpace(size + others) {
		return 0, s.diskError(syscall.ENOSPC)
	}
	return r.Result.UID, nil
}

// takeSlot waits for a concurrency slot, and fails with replica.Busy after the timeout. what names the kind of transfer
// in that error.
func (s *Service) takeSlot(
	ctx context.Context, slots *transfer.Slots, uid chat.UID, timeout time.Duration, what string,
) (release func(), err error) {
	ctx, stop := context.WithTimeout(ctx, timeout)
	defer stop()
	if release, err = slots.Acquire(ctx, uid); err == nil {
		return release, nil
	}
	most, perUser := slots.Limits()
	if errors.Is(err, transfer.ErrUserBusy) {
		most = perUser
		what += " per user"
	}
	return nil, &transfer.Rejection{Code: string(replica.Busy), Retryable: true,
		Reason: fmt.Sprintf("%s has reached its limit of %d concurrent %s", s.host.ID().String(), most, what)}
}

// receive writes an upload's data to a temporary file and syncs it. others is the value that was passed to checkUpload.
func (s *Service) receive(
	ctx context.Context, c requester, u *transfer.Upload, others int64, sendReady func() error,
) (*blob.TempFile, error) {
	pause := s.cfg.StallTimeout
	body := &spaceCheckingReader{service: s, remaining: u.Size, pending: &s.pendingUploadBytes,
		from: &transfer.BudgetedReader{From: u.Body, SetDeadline: u.SetDeadline, Budget: transfer.TimeBudget{MaxStall: pause}}}
	now := s.pendingUploadBytes.Add(u.Size) - u.Size
	defer func() { s.pendingUploadBytes.Add(-body.remaining) }()
	if now > others { // another upload has started since the check
		if _, err := s.checkUpload(ctx, c, u.Key, u.Size, now); err != nil {
			return nil, err
		}
	}
	if sendReady != nil && sendReady() != nil {
		return nil, s.StoppingError()
	}
	draft, err := s.receiveUnlessStalled(ctx, c, u.Size, body)
	switch {
	case err == nil:
		if u.SetDeadline != nil {
			_ = u.SetDeadline(time.Time{}) // ctx reports a disconnected client
		}
		return draft, nil
	case transfer.IsTooSlow(err):
		return nil, &transfer.Rejection{Code: transfer.Stalled,
			Reason: fmt.Sprintf("the upload stalled after %d of %d bytes: it may pause for %v, and must average %d KiB a second",
				u.Size-body.remaining, u.Size, pause, transfer.MinRate>>10)}
	case errors.Is(err, blob.ErrMismatch):
		return nil, &transfer.Rejection{Code: string(chat.BadFile), Reason: err.Error()}
	case s.ctx.Err() != nil:
		return nil, s.StoppingError()
	case errors.As(err, new(*transfer.SourceError)), ctx.Err() != nil:
		if refusal, ok := errors.AsType[*transfer.Rejection](err); ok {
			return nil, refusal
		}
		return nil, &transfer.Rejection{Code: transfer.Stalled,
			Reason: fmt.Sprintf("the upload was interrupted after %d of %d bytes", u.Size-body.remaining, u.Size)}
	}
	return nil, s.diskError(err)
}

// awaitStored offers a temporary file to the replica, and waits until the file is stored.
func (s *Service) awaitStored(
	ctx context.Context, c requester, u *transfer.Upload, draft *blob.TempFile,
) (chat.File, error) {
	s.mu.Lock()
	s.lastTempID++
	temp := s.lastTempID
	s.tempFiles[temp] = draft
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		delete(s.tempFiles, temp)
		s.mu.Unlock()
	}()
	info := media.Describe(draft, u.Size)
	if u.ForEmoji {
		if err := s.validateEmojiImage(draft, u.Size); err != nil {
			return chat.File{}, err
		}
		info.Type = chat.EmojiUploadType(info.Type)
	}
	q := replica.Upload{Key: u.Key, Temp: temp, Size: u.Size, Sum: draft.Sum, Name: chat.SanitizeFileName(u.Name),
		Type: info.Type, Width: info.Width, Height: info.Height, ByOperator: c.byOperator}
	timeout := storeTimeout(u.Size, s.store.IO.Slowest())
	r, err := s.retryQuery(ctx, c, q, c.uploadTimeout(timeout))
	if err != nil {
		return chat.File{}, err
	}
	return *r.File, nil
}

// open opens a file for download, and waits until this server has a copy.
func (s *Service) open(ctx context.Context, c requester, id chat.FileID) (*transfer.Download, error) {
	return s.openWithQuery(ctx, c, replica.OpenFile{ID: id, ByOperator: c.byOperator})
}

// openWithQuery authorises a download with q and takes a download slot, which closing the download releases.
func (s *Service) openWithQuery(ctx context.Context, c requester, q replica.OpenFile) (*transfer.Download, error) {
	c.conn.Throttle(ctx)
	r, err := s.retryQuery(ctx, c, q, busyTimeout)
	if err != nil {
		return nil, err
	}
	release, err := s.takeSlot(ctx, s.downloads, r.Result.UID, downloadSlotTimeout, "downloads")
	if err != nil {
		return nil, err
	}
	fetch := func() error {
		_, err := s.retryQuery(ctx, c, replica.OpenFile{ID: q.ID, ByOperator: q.ByOperator}, busyTimeout)
		return err
	}
	repair := func() error {
		s.reportBadCopy(r.File.Key())
		return fetch()
	}
	return transfer.NewDownload(*r.File, transfer.Source{
		Store: s.store, MaxStall: s.cfg.StallTimeout, Fetch: fetch, Repair: repair, ToRejection: s.diskError,
		HasSpace: s.hasSpace, Release: release,
		ReadMonitor: s.stallMonitorFor(c, &s.store.Reads),
	}), nil
}

// retryQuery retries a client's query until it succeeds, fails permanently or times out. The timeout restarts while the
// file is being replicated. Except for an operator, it gives up after leaderTimeout if the replica stays unavailable.
func (s *Service) retryQuery(ctx context.Context, c requester, q replica.Query, timeout time.Duration) (replica.Reply, error) {
	deadline := s.host.Now() + timeout
	lastBusy := s.host.Now()
	for {
		asked := s.host.Now()
		r, ok := s.host.Call(ctx, replica.Call{Device: c.Device, Token: c.Token, Bot: c.Bot, Query: q})
		if !ok {
			return r, s.StoppingError()
		}
		if r.Class == session.Applied {
			c.conn.SignedIn()
			return r, nil
		}
		if s.isReplicating(q) {
			deadline = s.host.Now() + timeout
		}
		if s.disk.unmounted.Load() && r.Code == string(replica.Unavailable) { // retrying here would not help
			return r, s.diskError(blob.ErrNotMounted)
		}
		refusal := &transfer.Rejection{Code: r.Code, ExceededLimit: r.Result.Label, Reason: r.Why, Retryable: true}
		switch replica.Code(r.Code) {
		case replica.Busy:
			if s.stallMonitorFor(c, &s.store.IO).Stalled() {
				return r, s.diskError(blob.ErrStalled)
			}
			lastBusy = s.host.Now()
			refusal.Reason = cmp.Or(r.Why, "the servers did not replicate the file in time")
		case replica.Unavailable, replica.NotLeader:
			refusal.Code = string(replica.Unavailable)
			refusal.Reason = cmp.Or(r.Why, s.host.ID().String()+" cannot reach a majority of the servers")
		default:
			refusal.Retryable = r.Code == string(replica.Rate) || r.Code == string(replica.Differ)
			return r, refusal
		}
		if s.host.Now() >= deadline || (s.host.Now() >= lastBusy+leaderTimeout && !c.byOperator) {
			return r, refusal
		}
		if !worker.Sleep(ctx, asked+retryInterval-s.host.Now()) { // no delay if the call itself took that long
			return r, s.StoppingError()
		}
	}
}

// StoppingError returns the error for a transfer that ends because the server is stopping. A client that has
// disconnected gets the same error, but never reads it.
func (s *Service) StoppingError() error {
	return &transfer.Rejection{Code: string(replica.Unavailable),
		Reason: s.host.ID().String() + " is stopping", Retryable: true}
}

// diskError logs a disk failure during a transfer, schedules a test write, and returns the error for the client.
func (s *Service) diskError(err error) error {
	s.scheduleDiskProbe(err)
	s.updateStallWarning()
	if s.cfg.LogFilter.IsNews("transfer: "+publicErrorText(err), s.host.Now()) {
		s.host.Log().Warn("cannot write or read a file", "err", err)
	}
	if blob.IsNoSpace(err) {
		return &transfer.Rejection{Code: string(replica.NoSpace), Reason: publicErrorText(err)}
	}
	return &transfer.Rejection{Code: transfer.Disk, Reason: publicErrorText(err), Retryable: true}
}
