package archive

import (
	"io"
	"io/fs"
	"sync"

	"github.com/klauspost/compress/flate"
)

// inflaters pools idle decompressors, because an export has many small files and each decompressor allocates 40 kB.
var inflaters = sync.Pool{New: func() any { return flate.NewReader(nil) }}

// inflate replaces the decompressor of package zip, which accounts for a fifth of the time of an incremental import.
func inflate(packed io.Reader) io.ReadCloser {
	r := inflaters.Get().(io.Reader)
	_ = r.(flate.Resetter).Reset(packed, nil) // it never fails
	return &inflater{r: r}
}

type inflater struct{ r io.Reader } // r is nil after Close

func (f *inflater) Read(b []byte) (int, error) {
	if f.r == nil {
		return 0, fs.ErrClosed
	}
	return f.r.Read(b)
}

func (f *inflater) Close() error {
	inflaters.Put(f.r) // Put ignores nil, so closing twice is safe
	f.r = nil
	return nil
}
