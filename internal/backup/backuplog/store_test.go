package backuplog

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"parley/internal/backup/objstore"
)

// memoryStore is a objstore.Store in memory.
type memoryStore struct {
	before  func() error  // is called before each change; may be nil
	after   func() error  // the same after it, so that a change can succeed although its caller sees an error
	latency time.Duration // of each listing and download

	mu      sync.Mutex
	objects map[string][]byte
}

var errOutage = errors.New("the bucket is down")

func newMemoryStore() *memoryStore { return &memoryStore{objects: map[string][]byte{}} }

func (p *memoryStore) change(do func()) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.before != nil {
		if err := p.before(); err != nil {
			return err
		}
	}
	do()
	if p.after != nil {
		return p.after()
	}
	return nil
}

func (p *memoryStore) Put(_ context.Context, name string, size int64, r io.Reader) error {
	data, err := io.ReadAll(r)
	if err != nil || int64(len(data)) != size {
		return errors.Join(err, io.ErrUnexpectedEOF)
	}
	return p.change(func() { p.objects[name] = data })
}

func (p *memoryStore) Remove(_ context.Context, name string) error {
	return p.change(func() { delete(p.objects, name) })
}

func (p *memoryStore) Get(_ context.Context, name string) (io.ReadCloser, error) {
	time.Sleep(p.latency)
	p.mu.Lock()
	defer p.mu.Unlock()
	data, exists := p.objects[name]
	if !exists {
		return nil, fs.ErrNotExist
	}
	return io.NopCloser(bytes.NewReader(data)), nil
}

func (p *memoryStore) List(_ context.Context, folder string) (list []objstore.Entry, err error) {
	time.Sleep(p.latency)
	p.mu.Lock()
	defer p.mu.Unlock()
	found := map[string]objstore.Entry{}
	for path, data := range p.objects {
		if rest, is := strings.CutPrefix(path, folder+"/"); is {
			name, _, isFolder := strings.Cut(rest, "/")
			found[name] = objstore.Entry{Name: name, Size: int64(len(data)), Folder: isFolder}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		list = append(list, found[name])
	}
	return list, nil
}

// names returns the paths of the objects with a suffix.
func (p *memoryStore) names(suffix string) []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.objects)), func(s string) bool { return !strings.HasSuffix(s, suffix) })
}

func (p *memoryStore) Rename(context.Context, objstore.Entry, string) error {
	return errors.ErrUnsupported
}

func (p *memoryStore) Path(name string) string { return name }

func (p *memoryStore) Traits() objstore.Traits { return objstore.Traits{} }
