package slackarchive

import (
	"io"
	"io/fs"
	"sync"

	"github.com/klauspost/compress/flate"
)

// inflaters has decompressors that are not in use. An export has many small files, and each new
// decompressor takes 40 kB.
var inflaters = sync.Pool{New: func() any { return flate.NewReader(nil) }}

// inflate replaces the decompressor of package zip, which takes a fifth of the importer's time for a later export.
func inflate(packed io.Reader) io.ReadCloser {
	r := inflaters.Get().(io.Reader)
	_ = r.(flate.Resetter).Reset(packed, nil) // it never fails
	return &inflater{r: r}
}

type inflater struct{ r io.Reader } // nil once it is closed

func (f *inflater) Read(b []byte) (int, error) {
	if f.r == nil {
		return 0, fs.ErrClosed
	}
	return f.r.Read(b)
}

func (f *inflater) Close() error {
	inflaters.Put(f.r) // which ignores nil
	f.r = nil
	return nil
}
