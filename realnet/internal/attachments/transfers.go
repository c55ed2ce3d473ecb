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

// MayUpload checks whether a file would be accepted now. Like Upload and OpenFile, it fails with a *transfer.Refusal.
func (f *Service) MayUpload(ctx context.Context, conn Conn, who transfer.Caller, key uint64, size int64) error {
	_, err := f.mayUpload(ctx, fileClient{Caller: who, conn: conn}, key, size, f.receiving.Load())
	return err
}

// Upload receives a file, and returns when it is stored. It makes the checks of MayUpload before it reads any data.
func (f *Service) Upload(ctx context.Context, conn Conn, who transfer.Caller, u transfer.Upload) (chat.File, error) {
	return f.upload(ctx, fileClient{Caller: who, conn: conn}, u, nil)
}

// OpenFile opens a file that the caller may read. If this server has no copy, the first read fetches one. ctx also
// bounds the reads.
func (f *Service) OpenFile(
	ctx context.Context, conn Conn, who transfer.Caller, id chat.FileID,
) (*transfer.Download, error) {
	return f.openAs(ctx, fileClient{Caller: who, conn: conn}, replica.OpenFile{ID: id, Describe: true})
}

// fileClient is who asks for a transfer, and on which connection.
type fileClient struct {
	transfer.Caller
	conn       Conn
	byOperator bool // there is neither a device nor a connection
}

// uploadWithin is how long a step of an upload may wait. An operator has no other server to try, and ends
// the wait itself.
func (c fileClient) uploadWithin(usual time.Duration) time.Duration {
	if c.byOperator {
		return operatorWithin
	}
	return usual
}

// How long a transfer waits before its client is told to try again, perhaps at another server.
const (
	uploadSlotWithin   = 2 * time.Second
	downloadSlotWithin = 10 * time.Second      // a browser does not ask for a picture again
	askAgain           = 50 * time.Millisecond // between two queries of one transfer
	leaderWithin       = 5 * time.Second       // while the replica says that it cannot answer
	fileCallWithin     = 15 * time.Second      // while it says "not yet", and the file is not moving between servers
	operatorWithin     = 24 * time.Hour
	slowestSpread      = 256 << 10       // bytes a second: an upload has more time for reaching the other servers
	syncsPerUpload     = 12              // in sequence, on all servers: an upload has more time on slow disks
	slowestSync        = 5 * time.Second // a longer disk operation was a stall, which does not predict the next syncs
)

// storeWithin is how long a received file may take to be stored, given the slowest recent disk operation.
func storeWithin(size int64, slowest time.Duration) time.Duration {
	return fileCallWithin + time.Duration(size/slowestSpread)*time.Second + syncsPerUpload*min(slowest, slowestSync)
}

func (f *Service) upload(ctx context.Context, c fileClient, u transfer.Upload, goAhead func() error) (chat.File, error) {
	ctx, stop := f.untilStop(ctx)
	defer stop()
	if u.ForEmoji {
		if err := refuseEmojiUpload(&u); err != nil {
			return chat.File{}, err
		}
	}
	others := f.receiving.Load()
	uid, err := f.mayUpload(ctx, c, u.Key, u.Size, others)
	if err != nil {
		return chat.File{}, err
	}
	release, err := f.takeSlot(ctx, f.uploads, uid, c.uploadWithin(uploadSlotWithin), "uploads")
	if err != nil {
		return chat.File{}, err
	}
	defer release()
	draft, err := f.receive(ctx, c, &u, others, goAhead)
	if err != nil {
		return chat.File{}, err
	}
	defer f.store.IO.Run(draft.Discard)
	if u.Sum != nil && !bytes.Equal(u.Sum(), draft.Sum[:]) {
		return chat.File{}, &transfer.Refusal{Code: string(chat.BadFile),
			Why: "the bytes that arrived have another SHA-256 than the client has named"}
	}
	return f.awaitStored(ctx, c, &u, draft)
}

// untilStop gives a context that also ends with the loop.
func (f *Service) untilStop(ctx context.Context) (context.Context, func()) {
	ctx, cancel := context.WithCancel(ctx)
	detach := context.AfterFunc(f.ctx, cancel)
	return ctx, func() { detach(); cancel() }
}

// mayUpload takes into account the bytes that other uploads have yet to write.
func (f *Service) mayUpload(ctx context.Context, c fileClient, key uint64, size, others int64) (chat.UID, error) {
	c.conn.Throttle(ctx)
	r, err := f.ask(ctx, c, replica.MayUpload{Key: key, Size: size, Receiving: others, ByOperator: c.byOperator},
		c.uploadWithin(fileCallWithin))
	if err != nil {
		return 0, err
	}
	if f.monitorFor(c, &f.store.IO).Stalled() {
		return 0, f.refuseDisk(blob.ErrStalled)
	}
	if !f.hasRoom(size + others) {
		return 0, f.refuseDisk(syscall.ENOSPC)
	}
	return r.Result.UID, nil
}

func (f *Service) takeSlot(
	ctx context.Context, slots *transfer.Slots, uid chat.UID, within time.Duration, what string,
) (release func(), err error) {
	ctx, stop := context.WithTimeout(ctx, within)
	defer stop()
	if release, err = slots.Take(ctx, uid); err == nil {
		return release, nil
	}
	most, ofOne := slots.Most()
	if errors.Is(err, transfer.ErrPersonBusy) {
		most = ofOne
		what += " of one person"
	}
	return nil, &transfer.Refusal{Code: string(replica.Busy), Again: true,
		Why: fmt.Sprintf("%s serves no more than %d %s at once", f.host.ID().String(), most, what)}
}

// receive writes and syncs the bytes of an upload. others is what the replica was told of other uploads.
func (f *Service) receive(
	ctx context.Context, c fileClient, u *transfer.Upload, others int64, goAhead func() error,
) (*blob.Draft, error) {
	pause := f.cfg.Stall
	body := &roomyReader{files: f, left: u.Size, count: &f.receiving,
		from: &transfer.Paced{From: u.Body, SetDeadline: u.SetDeadline, Pace: transfer.Pace{Pause: pause}}}
	now := f.receiving.Add(u.Size) - u.Size
	defer func() { f.receiving.Add(-body.left) }()
	if now > others { // another upload has begun since
		if _, err := f.mayUpload(ctx, c, u.Key, u.Size, now); err != nil {
			return nil, err
		}
	}
	if goAhead != nil && goAhead() != nil {
		return nil, f.Interrupted()
	}
	draft, err := f.receiveUnlessStalled(ctx, c, u.Size, body)
	switch {
	case err == nil:
		if u.SetDeadline != nil {
			_ = u.SetDeadline(time.Time{}) // if the client has gone, ctx says so
		}
		return draft, nil
	case transfer.TooSlow(err):
		return nil, &transfer.Refusal{Code: transfer.Stalled,
			Why: fmt.Sprintf("the upload stalled after %d of %d bytes: it may pause for %v, and must average %d KiB a second",
				u.Size-body.left, u.Size, pause, transfer.SlowestRate>>10)}
	case errors.Is(err, blob.ErrWrong):
		return nil, &transfer.Refusal{Code: string(chat.BadFile), Why: err.Error()}
	case f.ctx.Err() != nil:
		return nil, f.Interrupted()
	case errors.As(err, new(*transfer.SourceError)), ctx.Err() != nil:
		if refusal, ok := errors.AsType[*transfer.Refusal](err); ok {
			return nil, refusal
		}
		return nil, &transfer.Refusal{Code: transfer.Stalled,
			Why: fmt.Sprintf("the upload broke off after %d of %d bytes", u.Size-body.left, u.Size)}
	}
	return nil, f.refuseDisk(err)
}

// awaitStored offers a draft to the replica, until the file is stored.
func (f *Service) awaitStored(
	ctx context.Context, c fileClient, u *transfer.Upload, draft *blob.Draft,
) (chat.File, error) {
	f.mu.Lock()
	f.lastTemp++
	temp := f.lastTemp
	f.drafts[temp] = draft
	f.mu.Unlock()
	defer func() {
		f.mu.Lock()
		delete(f.drafts, temp)
		f.mu.Unlock()
	}()
	info := media.Describe(draft, u.Size)
	if u.ForEmoji {
		if err := f.refuseEmojiPicture(draft, u.Size); err != nil {
			return chat.File{}, err
		}
		info.Type = chat.EmojiType(info.Type)
	}
	q := replica.Upload{Key: u.Key, Temp: temp, Size: u.Size, Sum: draft.Sum, Name: chat.FileName(u.Name),
		Type: info.Type, Width: info.Width, Height: info.Height, ByOperator: c.byOperator}
	within := storeWithin(u.Size, f.store.IO.Slowest())
	r, err := f.ask(ctx, c, q, c.uploadWithin(within))
	if err != nil {
		return chat.File{}, err
	}
	return *r.File, nil
}

// open returns when this server has a copy.
func (f *Service) open(ctx context.Context, c fileClient, id chat.FileID) (*transfer.Download, error) {
	return f.openAs(ctx, c, replica.OpenFile{ID: id, ByOperator: c.byOperator})
}

func (f *Service) openAs(ctx context.Context, c fileClient, q replica.OpenFile) (*transfer.Download, error) {
	c.conn.Throttle(ctx)
	r, err := f.ask(ctx, c, q, fileCallWithin)
	if err != nil {
		return nil, err
	}
	release, err := f.takeSlot(ctx, f.downloads, r.Result.UID, downloadSlotWithin, "downloads")
	if err != nil {
		return nil, err
	}
	fetch := func() error {
		_, err := f.ask(ctx, c, replica.OpenFile{ID: q.ID, ByOperator: q.ByOperator}, fileCallWithin)
		return err
	}
	repair := func() error {
		f.suspect(r.File.Key())
		return fetch()
	}
	return transfer.NewDownload(*r.File, transfer.Source{
		Store: f.store, Pause: f.cfg.Stall, Fetch: fetch, Repair: repair, Refuse: f.refuseDisk,
		HasRoom: f.hasRoom, Release: release,
		Reads: f.monitorFor(c, &f.store.Reads),
	}), nil
}

// ask repeats a query for a client until the replica has applied it, or refused it for good, or the time is up.
func (f *Service) ask(ctx context.Context, c fileClient, q replica.Query, within time.Duration) (replica.Reply, error) {
	until := f.host.Now() + within
	lastBusy := f.host.Now()
	for {
		asked := f.host.Now()
		r, ok := f.host.Call(ctx, replica.Call{Device: c.Device, Token: c.Token, Bot: c.Bot, Query: q})
		if !ok {
			return r, f.Interrupted()
		}
		if r.Class == session.Applied {
			c.conn.SignedIn()
			return r, nil
		}
		if f.isMoving(q) {
			until = f.host.Now() + within
		}
		if f.disk.away.Load() && r.Code == string(replica.Unavailable) { // waiting here would not help
			return r, f.refuseDisk(blob.ErrAway)
		}
		refusal := &transfer.Refusal{Code: r.Code, Label: r.Result.Label, Why: r.Why, Again: true}
		switch replica.Code(r.Code) {
		case replica.Busy:
			if f.monitorFor(c, &f.store.IO).Stalled() {
				return r, f.refuseDisk(blob.ErrStalled)
			}
			lastBusy = f.host.Now()
			refusal.Why = cmp.Or(r.Why, "the servers have not passed the file on in time")
		case replica.Unavailable, replica.NotLeader:
			refusal.Code = string(replica.Unavailable)
			refusal.Why = cmp.Or(r.Why, f.host.ID().String()+" does not reach a majority of the servers")
		default:
			refusal.Again = r.Code == string(replica.Rate) || r.Code == string(replica.Differ)
			return r, refusal
		}
		if f.host.Now() >= until || (f.host.Now() >= lastBusy+leaderWithin && !c.byOperator) {
			return r, refusal
		}
		if !worker.Sleep(ctx, asked+askAgain-f.host.Now()) { // no pause if the replica has waited
			return r, f.Interrupted()
		}
	}
}

// Interrupted is the answer when the server stops. A client that has gone gets the same, and does not read it.
func (f *Service) Interrupted() error {
	return &transfer.Refusal{Code: string(replica.Unavailable),
		Why: f.host.ID().String() + " is stopping", Again: true}
}

// refuseDisk is the answer when this server's disk fails a transfer.
func (f *Service) refuseDisk(err error) error {
	f.doubt(err)
	f.reportStall()
	if f.cfg.Logged.IsNews("transfer: "+plainly(err), f.host.Now()) {
		f.host.Log().Warn("cannot write or read a file", "err", err)
	}
	if blob.NoSpace(err) {
		return &transfer.Refusal{Code: string(replica.NoSpace), Why: plainly(err)}
	}
	return &transfer.Refusal{Code: transfer.Disk, Why: plainly(err), Again: true}
}
