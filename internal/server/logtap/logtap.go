// Package logtap hands a server's applied log entries from its event loop to continuous backup, without ever making the
// loop wait.
//
// The tap queues a few megabytes. If the consumer is slower, the tap falls behind and later reads the entries from the
// replica's log. If they have been compacted by then, it begins a new series, which needs a new full backup.
package logtap

import (
	"crypto/sha256"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/core/row"
)

// Tap is a queue of batches. The event loop calls Observe, and any goroutine may call the other methods.
type Tap struct {
	batchReady   chan struct{} // see BatchReady
	spooledIndex atomic.Uint64 // see MarkSpooled
	bucket       atomic.Value  // see Bucket
	hasBacklog   atomic.Bool   // see HasBacklog

	mu    sync.Mutex
	queue []*Batch // at most maxBatches with entries; only the last one grows

	// The remaining fields belong to the event loop.
	phase         phase
	resumeAt      Link       // while starting: the end of the spool, if its index is not 0
	waitingSince  time.Time  // while starting: since when a leader has been known although resumeAt was not applied
	start, last   raft.Mark  // while capturing: the entry before the series, and the last one queued
	backlogEnd    raft.Index // the last entry that was in the log at the start; 0 until that is known
	durable       raft.Index
	lastFile      chat.FileID   // the newest attachment seen
	reservedFiles []chat.FileID // attachments that are not stored yet
}

type phase uint8

const (
	starting phase = iota
	capturing
	stopped
)

// Batch is a run of consecutive applied entries, which may be empty.
type Batch struct {
	Kind    Kind
	After   raft.Mark // the entry before Entries
	Entries []Entry
	Bytes   int      // the approximate size of Entries
	Digests []Digest // may refer to entries of earlier batches
	Files   []File   // each is reported no later than the entry that stored it

	// IsBacklog is true if some of the entries were already in the log when the server started.
	IsBacklog bool

	Level      uint8     // the feature level after the last entry
	Recipients string    // the backup-recipient setting after the last entry
	Since      time.Time // when the batch was queued
}

// Kind describes how a Batch relates to the previous one.
type Kind uint8

// The values of Kind.
const (
	SeriesContinuation Kind = iota
	SeriesStart             // the first batch of a series: after a start, after a gap, or when the feature is turned on
	SeriesEnd               // the feature is off as of the entry After, and the batch is empty
)

// Entry is a log entry with the server's wall clock at its capture, in Unix milliseconds. The dates inside entries can
// be missing, stale or out of order.
type Entry struct {
	raft.Entry
	Date int64
}

// Digest is the digest of the server's rows at a log index.
type Digest struct {
	Index uint64
	Rows  row.Digest
}

// File is an attachment that was committed as stored at a log index.
type File struct {
	Index uint64
	Key   chat.FileKey
	Size  int64
}

// Link identifies a log entry by its index and a hash of the log up to that entry. It holds only a hash of the entry's
// chain value, because the value itself would allow guessing the text of the next entry.
type Link struct {
	Index uint64
	Hash  [8]byte
}

// LinkOf returns the link of the entry with the given index and chain value.
func LinkOf(index raft.Index, chain raft.Chain) Link {
	sum := sha256.Sum256(append([]byte("parley link\n"), chain[:]...))
	return Link{uint64(index), [8]byte(sum[:])}
}

const (
	// BatchBytes is the size at which a batch is complete.
	BatchBytes = 1 << 20
	// EntryOverhead is what an entry adds to Batch.Bytes besides its data.
	EntryOverhead = 32

	maxBatches = 4

	// resumeTimeout is how long a server that has a leader may take to reapply the entries in its spool. If it takes
	// longer, the store was rolled back without the spool.
	resumeTimeout = 10 * time.Second
)

// New returns a tap that has not captured anything.
func New() *Tap { return &Tap{batchReady: make(chan struct{}, 1)} }

// ResumeAt makes the first series continue after the given entry, if the log still contains it. It must be called
// before the event loop starts.
func (t *Tap) ResumeAt(end Link) {
	t.resumeAt = end
	t.hasBacklog.Store(end.Index != 0)
}

// HasBacklog reports whether entries from before the start may still have to be queued. After a crash they are older
// than their batch shows, and a server in a crash loop may not live until they would normally be due.
func (t *Tap) HasBacklog() bool { return t.hasBacklog.Load() }

// Observe queues the entries that m has applied since the last call. It returns the value for replica.RetainLog.
func (t *Tap) Observe(m *replica.Machine, date func() int64) raft.Index {
	if applied, durable, digest, ok := m.Progress(); ok {
		if t.backlogEnd == 0 {
			t.backlogEnd = lastIndex(m.Raft(), applied)
		}
		t.advanceTo(m, applied, date)
		if t.HasBacklog() && t.phase != starting {
			_, hasNext := m.Raft().Mark(t.last.Index + 1) // a new leader may have truncated the log
			t.hasBacklog.Store(t.phase == capturing && t.last.Index < t.backlogEnd && hasNext)
		}
		if t.phase == capturing && durable != t.durable {
			t.durable = durable
			t.editOpenBatch(m, func(b *Batch) { b.Digests = AddDigest(b.Digests, Digest{uint64(durable), digest}) })
		}
	}
	switch t.phase {
	case starting:
		return raft.Index(t.resumeAt.Index)
	case capturing:
		return min(max(raft.Index(t.spooledIndex.Load()), t.start.Index), t.last.Index)
	}
	return 0
}

// lastIndex returns the index of the last entry in a log that has the entry from.
func lastIndex(log *raft.Machine, from raft.Index) raft.Index {
	for ; ; from++ {
		if _, exists := log.Mark(from + 1); !exists {
			return from
		}
	}
}

func (t *Tap) advanceTo(m *replica.Machine, applied raft.Index, date func() int64) {
	isOn := m.Settings().ContinuousBackup
	if t.phase == starting {
		t.resume(m, applied, isOn)
	} else if t.phase == stopped && isOn {
		t.beginAtEnd(m, applied)
	}
	if t.phase == capturing && t.last.Index < applied {
		t.capture(m, applied, date())
	}
	if t.phase == capturing && !isOn {
		t.endSeries(applied)
	}
}

func (t *Tap) endSeries(applied raft.Index) {
	t.phase = stopped
	t.push(&Batch{Kind: SeriesEnd, After: raft.Mark{Index: applied}})
}

// resume begins the first series, at the end of the spool if possible, or reports that the feature is off.
func (t *Tap) resume(m *replica.Machine, applied raft.Index, isOn bool) {
	end := raft.Index(t.resumeAt.Index)
	if applied < end {
		if m.Role().Leader == 0 || t.waitingSince.IsZero() {
			t.waitingSince = time.Now()
		}
		if time.Since(t.waitingSince) < resumeTimeout {
			return
		}
	}
	mark, ok := m.Raft().Mark(end)
	canResume := ok && end <= applied && LinkOf(end, mark.Chain) == t.resumeAt
	newest, _ := m.Raft().Mark(applied)
	switch {
	case isOn && canResume:
		t.beginSeries(m, mark)
	case newest.Term != m.Role().Term || m.Role().Leader == 0:
		// After a start the stored rows lag behind the log, so beginning there would make the previous series look
		// rolled back.
	case isOn:
		t.beginAtEnd(m, applied)
	default:
		t.endSeries(applied)
	}
}

// beginAtEnd begins a series with the last applied entry, so that even an idle server has a segment to resume from.
func (t *Tap) beginAtEnd(m *replica.Machine, applied raft.Index) {
	if !t.hasCapacity() {
		return
	}
	mark, ok := m.Raft().Mark(max(applied, 1) - 1)
	if !ok {
		mark, ok = m.Raft().Mark(applied)
	}
	if ok { // false while a snapshot is being installed
		t.beginSeries(m, mark)
	}
}

func (t *Tap) beginSeries(m *replica.Machine, after raft.Mark) {
	t.bucket.Store(m.Chat().Files().Bucket().FolderURL()) // for the attachments that were queued before a restart
	t.phase = capturing
	t.start = after
	t.last = after
	t.lastFile = 0
	t.reservedFiles = nil
	t.push(&Batch{Kind: SeriesStart, After: after})
}

// capture queues as many of the applied entries as fit.
func (t *Tap) capture(m *replica.Machine, applied raft.Index, date int64) {
	if _, ok := m.Raft().Mark(t.last.Index); !ok {
		t.beginAtEnd(m, applied)
	}
	for fits := true; fits && t.last.Index < applied; {
		entries, _ := m.Raft().Entries(t.last.Index+1, BatchBytes/4)
		entries = entries[:min(len(entries), int(applied-t.last.Index))]
		fits = len(entries) > 0 && t.editOpenBatch(m, func(b *Batch) {
			t.findStoredFiles(m.Chat(), b)
			b.IsBacklog = b.IsBacklog || (t.HasBacklog() && t.last.Index < t.backlogEnd)
			for _, e := range entries {
				b.Entries = append(b.Entries, Entry{e, date})
				b.Bytes += len(e.Data) + EntryOverhead
				t.last = raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain, Time: e.Time}
			}
		})
	}
}

// findStoredFiles adds the attachments that have become stored since the last call, or since the series began.
func (t *Tap) findStoredFiles(state *chat.State, b *Batch) {
	isSettled := func(f *chat.FileRow) bool {
		if f != nil && f.State == chat.FileStored && f.Changed > uint64(t.start.Index) {
			b.Files = append(b.Files, File{f.Changed, f.Key(), f.Size})
			t.bucket.Store(state.Files().Bucket().FolderURL())
		}
		return f == nil || f.State != chat.FileReserved
	}
	t.reservedFiles = slices.DeleteFunc(t.reservedFiles, func(id chat.FileID) bool { return isSettled(state.Files().ByID(id)) })
	for f := range state.Files().After(t.lastFile) {
		t.lastFile = f.ID
		if !isSettled(f) {
			t.reservedFiles = append(t.reservedFiles, f.ID)
		}
	}
}

// AddDigest appends d to list. It replaces the previous digest unless replicas compare their rows there, which bounds
// the list's size.
func AddDigest(list []Digest, d Digest) []Digest {
	const comparedEvery = 4096
	if n := len(list); n > 0 && list[n-1].Index%comparedEvery != 0 {
		list = list[:n-1]
	}
	return append(list, d)
}

// editOpenBatch calls change with the batch that is being filled, unless the queue is full.
func (t *Tap) editOpenBatch(m *replica.Machine, change func(*Batch)) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	n := len(t.queue)
	if n == 0 || t.queue[n-1].Bytes >= BatchBytes {
		if n >= maxBatches {
			return false
		}
		t.queue = append(t.queue, &Batch{After: t.last, Since: time.Now()})
	}
	b := t.queue[len(t.queue)-1]
	files := len(b.Files)
	change(b)
	b.Level = m.Level()
	b.Recipients = m.Chat().BackupRecipient()
	if b.Bytes >= BatchBytes || b.IsBacklog || len(b.Files) > files {
		select {
		case t.batchReady <- struct{}{}:
		default:
		}
	}
	return true
}

func (t *Tap) hasCapacity() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.queue) < maxBatches
}

func (t *Tap) push(b *Batch) {
	t.mu.Lock()
	defer t.mu.Unlock()
	b.Since = time.Now()
	t.queue = append(t.queue, b)
}

// Next removes and returns the oldest batch, or nil if there is none.
func (t *Tap) Next() *Batch {
	t.mu.Lock()
	defer t.mu.Unlock()
	if len(t.queue) == 0 {
		return nil
	}
	b := t.queue[0]
	t.queue = slices.Delete(t.queue, 0, 1)
	return b
}

// Oldest returns when the oldest queued entry was captured, or the zero time if there is none.
func (t *Tap) Oldest() time.Time {
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := slices.IndexFunc(t.queue, func(b *Batch) bool { return len(b.Entries) > 0 }); i >= 0 {
		return t.queue[i].Since
	}
	return time.Time{}
}

// BatchReady receives a value when a batch is complete, has a backlog, or has an attachment, which may be deleted a
// second later. The consumer must poll for other batches.
func (t *Tap) BatchReady() <-chan struct{} { return t.batchReady }

// MarkSpooled records that the entries up to index are durable in the spool, so that the log may drop them.
func (t *Tap) MarkSpooled(index uint64) { t.spooledIndex.Store(index) }

// Bucket returns the URL of the folder in which the cluster stores attachments, or "" if it uses the servers' disks.
func (t *Tap) Bucket() string {
	url, _ := t.bucket.Load().(string)
	return url
}
