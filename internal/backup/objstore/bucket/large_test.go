package bucket

import (
	"fmt"
	"io"
	"net/http"
	"runtime"
	"sync/atomic"
	"testing"
	"time"

	"parley/internal/testing/tier"
)

type zeros struct{}

func (zeros) ReadAt(p []byte, _ int64) (int, error) {
	clear(p)
	return len(p), nil
}

// To move 1 GiB allocates less than 32 MB in all: up from a file, up from a stream, and down. The service
// here keeps no bytes.
func TestGibibyteNeedsLittleMemory(t *testing.T) {
	tier.Nightly(t, "buckets")
	const size = 1 << 30
	f := newFake(t)
	content := func() *io.SectionReader { return io.NewSectionReader(zeros{}, 0, size) }
	f.Bucket = Open(f.location, f.credentials)
	var moved atomic.Int64
	f.set(func(w http.ResponseWriter, r *http.Request) bool {
		switch query := r.URL.Query(); {
		case r.Method == http.MethodPut:
			n, _ := io.Copy(io.Discard, r.Body)
			moved.Add(n)
			w.Header().Set("ETag", `"x"`)
		case query.Has("uploadId"):
			fmt.Fprint(w,
				`<CompleteMultipartUploadResult><Bucket>chat</Bucket><ETag>"x"</ETag></CompleteMultipartUploadResult>`)
		case len(query) == 0:
			http.ServeContent(w, r, "", time.Now(), content())
		default:
			return false
		}
		return true
	})
	for name, move := range map[string]func() error{
		"file":   func() error { return f.Put(t.Context(), "x", size, content()) },
		"stream": func() error { return f.Put(t.Context(), "x", size, struct{ io.Reader }{content()}) },
		"down": func() error {
			r, err := f.Get(t.Context(), "x")
			if err != nil {
				return err
			}
			defer r.Close()
			n, err := io.Copy(io.Discard, r)
			moved.Add(n)
			return err
		},
	} {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		err := move()
		runtime.ReadMemStats(&after)
		allocated := float64(after.TotalAlloc-before.TotalAlloc) / 1e6
		t.Logf("%s: %.1f MB", name, allocated)
		if moved.Swap(0) != size || err != nil || allocated >= 32 {
			t.Errorf("%s: not all bytes have moved, or it took too much memory: %v", name, err)
		}
	}
}
