package realnet_test

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"parley/core/chat"
	"parley/internal/testing/tier"
	"parley/realnet"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
)

var erasedFiles = flag.Int("erased-files", 100, "how many files TestErasedFilesLeaveCacheAndBucket erases")

// memoryBucket is a bucket that can refuse to delete.
type memoryBucket struct {
	mu      sync.Mutex
	objects map[string][]byte
	refuses atomic.Bool
	lists   atomic.Int64
}

func (b *memoryBucket) Put(_ context.Context, name string, _ int64, r io.Reader) error {
	data, err := io.ReadAll(r)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		b.objects[name] = data
	}
	return err
}

func (b *memoryBucket) Get(_ context.Context, name string) (io.ReadCloser, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if data, ok := b.objects[name]; ok {
		return io.NopCloser(bytes.NewReader(data)), nil
	}
	return nil, fs.ErrNotExist
}

func (b *memoryBucket) Remove(_ context.Context, name string) error {
	if b.refuses.Load() {
		return errors.New("refused by the test")
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	delete(b.objects, name)
	return nil
}

func (b *memoryBucket) List(_ context.Context, prefix string) (map[string]int64, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lists.Add(1)
	sizes := map[string]int64{}
	for name, data := range b.objects {
		if strings.HasPrefix(name, prefix) {
			sizes[name] = int64(len(data))
		}
	}
	return sizes, nil
}

// A room with many files is deleted, and the server is killed before any bytes have gone. After its restart they leave
// the cache and the bucket, and a file of another room stays.
func TestErasedFilesLeaveCacheAndBucket(t *testing.T) {
	tier.Nightly(t, "servers")
	bucket := &memoryBucket{objects: map[string][]byte{}}
	tuning := soonPurged
	tuning.FileGrace = 100 * time.Millisecond // the bucket is listed every 72 times that
	c := startForFiles(t, realnettest.Options{Size: 1, Tuning: tuning,
		OpenBucket: func(string) (realnet.Bucket, error) { return bucket, nil }})
	s := &erasureScene{fileCluster: c}
	s.operate(chat.SetBucket{URL: "https://bucket.invalid/chat", Folder: "parley-test", Epoch: c.Birth.Epoch})
	room := s.do(c.ada, chat.ChangeRoom{Op: chat.CreateRoom, Room: chat.Where{Name: "#deleted"}}).Result.Conversation
	stays, _ := c.share(0, "ada", someBytes(9))
	for i := range *erasedFiles {
		c.share(0, "#deleted", someBytes(10+i))
	}
	objects := func() []string {
		sizes, _ := bucket.List(t.Context(), "")
		return slices.Collect(maps.Keys(sizes))
	}

	bucket.refuses.Store(true)
	release, err := serverdir.HoldFiles(c.Dir(0))
	if err != nil {
		t.Fatal(err)
	}
	defer release()
	s.operate(chat.DeleteRoom{Room: room, Name: "#deleted"})
	c.Until("the sweep", func() bool { return c.Status(0).GetFiles().GetAll().GetFiles() == 1 })
	c.Abort(0)
	if c.onDisk(0) <= *erasedFiles || len(objects()) <= *erasedFiles {
		t.Fatalf("before the restart there are only %d copies and %d objects", c.onDisk(0), len(objects()))
	}
	release()
	bucket.refuses.Store(false)
	begin := time.Now()
	c.Restart(0)
	c.Until("the removals", func() bool { return len(objects()) <= 1 && c.onDisk(0) <= 1 })
	t.Logf("%d files have left cache and bucket %v after the restart",
		*erasedFiles, time.Since(begin).Round(time.Millisecond))
	if !slices.Equal(objects(), []string{stays.Key().String()}) {
		t.Errorf("the bucket has %v", objects())
	}
	c.wantFile(c.ada, 0, stays, someBytes(9))
}

// An object that no row names is normally deleted. One that is newer than the server's log shows that the server is a
// clone, so the object may be the original's only copy of an attachment.
func TestCloneKeepsNewerObjectsInTheBucket(t *testing.T) {
	tier.Slow(t)
	bucket := &memoryBucket{objects: map[string][]byte{}}
	tuning := soonPurged
	tuning.FileGrace = 10 * time.Millisecond
	c := startForFiles(t, realnettest.Options{Size: 1, Tuning: tuning,
		OpenBucket: func(string) (realnet.Bucket, error) { return bucket, nil }})
	s := &erasureScene{fileCluster: c}
	s.operate(chat.SetBucket{URL: "https://bucket.invalid/chat", Folder: "parley-test", Epoch: c.Birth.Epoch})
	put := func(id chat.FileID) (exists func() bool) {
		name := (&chat.File{ID: id}).Key().String()
		_ = bucket.Put(t.Context(), name, 1, strings.NewReader("x")) // it can't fail
		return func() bool {
			_, err := bucket.Get(t.Context(), name)
			return err == nil
		}
	}
	hasLeftover := put(1)
	c.Until("the removal of a leftover", func() bool { return !hasLeftover() })

	const id = 40
	hasNewer := put(id)
	listed := bucket.lists.Load()
	c.Until("two listings", func() bool { return bucket.lists.Load() >= listed+2 })
	for range id { // the clone's own log passes the object's ID
		s.do(c.ada, chat.Send{To: "ada", Body: "hello"})
	}
	listed = bucket.lists.Load()
	c.Until("two more listings", func() bool { return bucket.lists.Load() >= listed+2 })
	if !hasNewer() {
		t.Error("the newer object was deleted")
	}
}
