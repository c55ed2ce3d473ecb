//go:build linux && (slow || nightly)

package storm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"filippo.io/age"
	"github.com/johannesboyne/gofakes3"

	"parley/internal/sys/bounded"
	"parley/realnet/backup"
)

// This file injects faults into the bucket of continuous backup, and checks every deletion from it. It parses the
// object names that docs/storage.md describes, and shares no code with the pruning that it checks.

const pruningIsSafe = "pruning is safe"

// backupBucket intercepts every request to backupsBucket in a plan with continuous backup.
type backupBucket struct {
	c                *virtualCluster
	activeFault      atomic.Pointer[activeBucketFault] // nil: the bucket is healthy
	lastShippedIndex atomic.Uint64                     // the highest log index in any segment so far

	mu                    sync.Mutex // makes each request atomic, and guards the rest
	identities            []age.Identity
	indexByBackup         map[string]uint64  // log index of each full backup
	objectsBeforeRollback map[logObject]bool // what the bucket had when the servers were rolled back
	deletions             int                // number of deleted segments and attachments
}

// activeBucketFault is how the bucket behaves during a fault.
type activeBucketFault struct {
	mode  bucketMode
	delay time.Duration // added to each request to a slow bucket
	ended chan struct{}
}

type bucketMode string

const (
	bucketRejects bucketMode = "rejects all requests"
	bucketHangs   bucketMode = "hangs"
	bucketIsSlow  bucketMode = "is slow"
	// bucketHidesSuccess performs each write, and then responds with an error.
	bucketHidesSuccess bucketMode = "reports successful writes as failed"
)

func drawBucketMode(random *rand.Rand) bucketMode {
	return oneOf(random, bucketRejects, bucketHangs, bucketIsSlow, bucketHidesSuccess)
}

// beginFault starts a fault, which lasts until endFault.
func (b *backupBucket) beginFault(mode bucketMode, random *rand.Rand) {
	t := &activeBucketFault{mode: mode, ended: make(chan struct{})}
	text := string(mode)
	if mode == bucketIsSlow {
		t.delay = between(random, 200*time.Millisecond, 10*time.Second)
		text += fmt.Sprint(": a request takes ", t.delay)
	}
	b.c.logStep("  the bucket %s", text)
	b.activeFault.Store(t)
}

func (b *backupBucket) endFault() {
	if t := b.activeFault.Swap(nil); t != nil {
		close(t.ended)
	}
}

// intercept adds the current fault to the S3 handler. Request bodies must already be in memory. A delayed request takes
// effect even if its client has given up or died.
func (b *backupBucket) intercept(s3 http.Handler) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, "/"+backupsBucket) {
			s3.ServeHTTP(w, r)
			return
		}
		t := cmp.Or(b.activeFault.Load(), &activeBucketFault{})
		switch t.mode {
		case bucketHangs:
			<-t.ended
		case bucketIsSlow:
			select {
			case <-time.After(t.delay):
			case <-t.ended:
			}
		}
		response := httptest.NewRecorder()
		if t.mode != bucketRejects {
			b.serveAndCheck(s3, response, r)
		}
		isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
		if t.mode == bucketRejects || (t.mode == bucketHidesSuccess && !isRead) {
			http.Error(w, "<Error><Code>InternalError</Code></Error>", http.StatusInternalServerError)
			return
		}
		maps.Copy(w.Header(), response.Header())
		w.WriteHeader(response.Code)
		_, _ = response.Body.WriteTo(w) // the client may be gone
	}
}

func (b *backupBucket) serveAndCheck(s3 http.Handler, w *httptest.ResponseRecorder, r *http.Request) {
	b.mu.Lock()
	defer b.mu.Unlock()
	o, isLog := parseLogObject(strings.TrimPrefix(r.URL.Path, "/"+backupsBucket+"/"+bucketPrefix))
	if isLog && r.Method == http.MethodDelete {
		b.deletions++
		if err := b.checkDeletion(o); err != nil {
			b.c.fail(checkError{pruningIsSafe, err})
		}
	}
	s3.ServeHTTP(w, r)
	isStored := r.Method == http.MethodPut && w.Code == http.StatusOK
	if isLog && o.isSegment() && isStored {
		b.lastShippedIndex.Store(max(b.lastShippedIndex.Load(), o.last))
	}
}

func (b *backupBucket) addIdentity(identity age.Identity) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.identities = append(b.identities, identity)
}

// logObject is a segment or an attachment in parley-log.
type logObject struct {
	name, owner string
	first, last uint64 // log indexes. For an attachment, both are that of the entry that stored it
	from, to    string // the hashes that connect segments
}

func (o logObject) isSegment() bool { return o.to != "" }

var (
	logObjectName  = regexp.MustCompile(`^parley-log/([^/]+)/[^/]+/(\d+)-(\d+)(?:-(\w+)-(\w+)-.*\.segment|\.attachment)$`)
	fullBackupName = regexp.MustCompile(`^parley-(\w{8}-n\d+)-[^/]+\.backup$`)
)

func parseLogObject(name string) (o logObject, ok bool) {
	parts := logObjectName.FindStringSubmatch(name)
	if parts == nil {
		return o, false
	}
	o = logObject{name: name, owner: parts[1], from: parts[4], to: parts[5]}
	o.first, _ = strconv.ParseUint(parts[2], 10, 64) // the pattern has matched digits
	o.last = o.first
	if o.isSegment() {
		o.last, _ = strconv.ParseUint(parts[3], 10, 64)
	}
	return o, true
}

// fullBackup is a retained backup, with the segments of its server that continue it without a gap.
type fullBackup struct {
	name, owner     string
	index, endIndex uint64      // end is the last log index in segments, or else index
	objects         []logObject // the segments and attachments that the points up to end need
}

// bucketListing is the contents of the bucket at one instant.
type bucketListing struct {
	names   []string
	objects []logObject // in log order
	backups []fullBackup
}

// checkDeletion rejects the deletion of an object that a retained backup needs. The caller holds the lock.
func (b *backupBucket) checkDeletion(o logObject) error {
	l, err := b.listLocked()
	for _, f := range l.backups {
		if slices.Contains(f.objects, o) {
			return fmt.Errorf("%s is deleted, but %s is retained and needs it for the entries from %d to %d",
				o.name, f.name, f.index+1, f.endIndex)
		}
	}
	return err
}

func (b *backupBucket) list() (bucketListing, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.listLocked()
}

func (b *backupBucket) listLocked() (l bucketListing, err error) {
	list, err := b.c.s3.ListBucket(backupsBucket, &gofakes3.Prefix{}, gofakes3.ListBucketPage{})
	if err != nil {
		return l, notRunError{err}
	}
	for _, object := range list.Contents {
		name := strings.TrimPrefix(object.Key, bucketPrefix)
		l.names = append(l.names, name)
		if o, is := parseLogObject(name); is {
			l.objects = append(l.objects, o)
		}
	}
	slices.SortFunc(l.objects, func(a, b logObject) int { return cmp.Compare(a.first, b.first) })
	for _, name := range l.names {
		if parts := fullBackupName.FindStringSubmatch(name); parts != nil {
			index, err := b.indexOf(name)
			if err != nil {
				return l, fmt.Errorf("read %s: %w", name, err)
			}
			f := fullBackup{name: name, owner: parts[1], index: index, endIndex: index}
			// A backup that is kept for an abandoned branch must not stop the pruning of the live one.
			isLeftover := strings.HasSuffix(name, ".before-rollback.backup")
			f.addContinuingSegments(slices.DeleteFunc(slices.Clone(l.objects), func(o logObject) bool {
				return o.owner != f.owner || (isLeftover && !b.objectsBeforeRollback[o])
			}))
			l.backups = append(l.backups, f)
		}
	}
	return l, nil
}

// addContinuingSegments sets the backup's end and objects, given its server's objects in log order.
func (f *fullBackup) addContinuingSegments(objects []logObject) {
	isReached := map[string]bool{}
	for _, o := range objects {
		isNext := (o.first <= f.index+1 && f.index < o.last) || isReached[o.from]
		if o.isSegment() && isNext {
			isReached[o.to] = true
			f.objects = append(f.objects, o)
			f.endIndex = max(f.endIndex, o.last)
		}
	}
	for _, o := range objects {
		if !o.isSegment() && f.index < o.first && o.first <= f.endIndex {
			f.objects = append(f.objects, o)
		}
	}
}

// recordRollback records the bucket's contents before a rollback. Call it once the branch to be abandoned is fully
// uploaded.
func (b *backupBucket) recordRollback() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	l, err := b.listLocked()
	b.objectsBeforeRollback = map[logObject]bool{}
	for _, o := range l.objects {
		b.objectsBeforeRollback[o] = true
	}
	return err
}

func (b *backupBucket) indexOf(name string) (uint64, error) {
	if index, isKnown := b.indexByBackup[name]; isKnown {
		return index, nil
	}
	content, err := b.read(name)
	plain := io.Reader(bytes.NewReader(content))
	if bytes.HasPrefix(content, []byte("age-")) { // the first backups can precede the setting
		plain, err = age.Decrypt(plain, b.identities...)
	}
	if err != nil {
		return 0, err
	}
	head, err := backup.PeekHead(plain)
	if err == nil {
		b.indexByBackup[name] = head.Index
	}
	return head.Index, err
}

func (b *backupBucket) read(name string) ([]byte, error) {
	object, err := b.c.s3.GetObject(backupsBucket, bucketPrefix+name, nil)
	if err != nil {
		return nil, notRunError{err}
	}
	return bounded.ReadAll(object.Contents, bounded.Journal)
}

// copyTo writes to a directory what would remain if every server were lost at this instant.
func (b *backupBucket) copyTo(dir string) (bucketListing, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	l, err := b.listLocked()
	for i := 0; i < len(l.names) && err == nil; i++ {
		err = b.copyObject(l.names[i], filepath.Join(dir, l.names[i]))
	}
	return l, err
}

func (b *backupBucket) copyObject(name, path string) error {
	content, err := b.read(name)
	if err := errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)); err != nil {
		return notRunError{err}
	}
	return nil
}
