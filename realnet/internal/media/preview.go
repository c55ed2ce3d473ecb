package media

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"image"
	"image/jpeg"
	"image/png"
	"io"
	"io/fs"
	"maps"
	"runtime/debug"
	"time"

	"golang.org/x/image/draw"
)

// PreviewShape is a kind of preview.
type PreviewShape string

const (
	ShapeFit    PreviewShape = "fitted" // the whole image within 800×800 pixels, never enlarged
	ShapeSquare PreviewShape = "square" // the central square at 192×192 pixels, for profile photos
)

// cacheKey returns the name under which a preview of this shape is cached. Increase the version suffix to invalidate
// all cached previews and cached failures.
func (s PreviewShape) cacheKey() string { return string(s) + "2" }

const (
	fittedSide = 800
	squareSide = 192

	maxDecodeBytes      = 256 << 20
	decodeTimeout       = 30 * time.Second
	slowRetryDelay      = 5 * time.Minute // how long an image is not retried after its decode timed out
	freeMemoryThreshold = 16 << 20        // a decode that needs more memory returns it to the OS afterwards
	maxOpaquePNG        = 128 << 10       // opaque previews up to this size stay PNG, to keep screenshots sharp
)

// ErrNoPreview means that no preview can be generated for a file, and that retrying soon won't help.
var ErrNoPreview = errors.New("no preview")

var errDecodeTimeout = fmt.Errorf("%w: decoding takes more than %v", ErrNoPreview, decodeTimeout)

// Previewer generates the image previews for one server.
type Previewer struct {
	// decodeSlot is a semaphore that allows one decode at a time. This bounds memory use and leaves the other CPUs for
	// chat traffic.
	decodeSlot chan struct{}
	// timedOut maps the key of each file whose decode timed out to the time of the timeout. The cause may have been a
	// busy machine, so the failure is not cached with the file. It is guarded by decodeSlot.
	timedOut map[string]time.Time
}

// NewPreviewer returns an idle Previewer.
func NewPreviewer() *Previewer {
	return &Previewer{decodeSlot: make(chan struct{}, 1), timedOut: map[string]time.Time{}}
}

// File is a stored attachment together with a cache for its previews.
type File interface {
	io.ReaderAt

	// Key returns a string that uniquely identifies the file and is the same for all its readers.
	Key() string

	// Open blocks until the file's data is available locally.
	Open() error

	// Preview returns the data cached under kind. On a cache miss, it calls draw and caches the result.
	Preview(kind string, draw func() ([]byte, error)) ([]byte, error)
}

// Preview returns a small upright PNG or JPEG of an image, or of an animation's first frame, without any metadata
// except the colour profile. The preview is generated once and cached with the file, as is a permanent failure. Preview
// waits for other decodes to finish until ctx is cancelled.
func (p *Previewer) Preview(ctx context.Context, f File, size int64, shape PreviewShape) ([]byte, error) {
	kept, err := f.Preview(shape.cacheKey(), func() ([]byte, error) { return nil, fs.ErrNotExist })
	if err != nil {
		kept, err = p.generateExclusive(ctx, f, size, shape)
	}
	if why, refused := bytes.CutPrefix(kept, []byte(ErrNoPreview.Error())); refused {
		return nil, fmt.Errorf("%w%s", ErrNoPreview, why)
	}
	return kept, err
}

// generateExclusive generates a preview while holding decodeSlot. It checks the cache again after acquiring the slot,
// because all members of a room request a new image at the same time.
func (p *Previewer) generateExclusive(ctx context.Context, f File, size int64, shape PreviewShape) ([]byte, error) {
	if err := f.Open(); err != nil { // fetch the file first, so that other previews don't wait for it
		return nil, err
	}
	select {
	case p.decodeSlot <- struct{}{}:
		defer func() { <-p.decodeSlot }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return f.Preview(shape.cacheKey(), func() ([]byte, error) {
		maps.DeleteFunc(p.timedOut, func(_ string, at time.Time) bool { return time.Since(at) > slowRetryDelay })
		if _, is := p.timedOut[f.Key()]; is {
			return nil, errDecodeTimeout
		}
		source := &deadlineReader{r: f, deadline: time.Now().Add(decodeTimeout)}
		made, err := makePreview(io.NewSectionReader(source, 0, size), shape)
		switch {
		case source.err != nil:
			return nil, source.err
		case err != nil && source.timedOut:
			p.timedOut[f.Key()] = time.Now()
			return nil, errDecodeTimeout
		case err != nil:
			return fmt.Appendf(nil, "%v: %v", ErrNoPreview, err), nil
		}
		return made, nil
	})
}

func makePreview(file *io.SectionReader, shape PreviewShape) ([]byte, error) {
	info := Describe(file, file.Size())
	f, known := imageFormats[info.Type]
	need := estimateDecodeMemory(file, info)
	switch {
	case !known:
		return nil, errors.New("the file is not a PNG, JPEG, GIF or WebP image")
	case !info.IsDisplayableImage():
		return nil, fmt.Errorf("the picture has %d×%d pixels, and the limit is %d million",
			info.Width, info.Height, MaxPixels/1_000_000)
	case need > maxDecodeBytes:
		return nil, fmt.Errorf("decoding the picture takes %d MiB, and the limit is %d MiB",
			need>>20, maxDecodeBytes>>20)
	case need > freeMemoryThreshold:
		defer debug.FreeOSMemory()
	}
	return renderPreview(file, f, info, shape)
}

func renderPreview(file *io.SectionReader, f imageFormat, info Info, shape PreviewShape) (preview []byte, err error) {
	defer func() {
		if p := recover(); p != nil {
			preview = nil
			err = fmt.Errorf("the decoder failed: %v", p)
		}
	}()
	o := readOrientation(io.NewSectionReader(file, 0, file.Size()), f)
	picture, err := f.decode(file)
	if err != nil {
		return nil, err
	}
	small := scaleToShape(picture, o, int(info.Width), int(info.Height), shape)
	if shape == thumbnail {
		return encodeThumbnail(small)
	}
	if preview, err = encode(small, info.Type); err != nil {
		return nil, err
	}
	return insertICCProfile(preview, readICCProfile(file, info.Type)), nil
}

// scaleToShape rotates, crops and scales an image to the given shape. w and h are the image's upright dimensions.
func scaleToShape(picture image.Image, o orientation, w, h int, shape PreviewShape) *image.RGBA {
	part := image.Pt(w, h)
	to := image.Pt(w, h)
	maxSide := int64(fittedSide)
	if shape == thumbnail {
		maxSide = thumbnailSide
	}
	if longer := max(w, h); shape == ShapeSquare {
		part = image.Pt(min(w, h), min(w, h))
		to = image.Pt(squareSide, squareSide)
	} else if side := min(w, h); shape == profilePhoto {
		part = image.Pt(side, side)
		to = image.Pt(min(side, photoSide), min(side, photoSide))
	} else if int64(longer) > maxSide {
		fit := func(side int) int { return max(1, int((int64(side)*maxSide+int64(longer/2))/int64(longer))) }
		to = image.Pt(fit(w), fit(h))
	}
	storedW, storedH := o.size(w, h)
	m := o.matrix(float64(storedW), float64(storedH))
	m[2] -= float64(w-part.X) / 2
	m[5] -= float64(h-part.Y) / 2
	for i := range 3 {
		m[i] *= float64(to.X) / float64(part.X)
		m[3+i] *= float64(to.Y) / float64(part.Y)
	}
	small := image.NewRGBA(image.Rectangle{Max: to})
	// Use Transform, because Scale would need 150 MB more for a large photo.
	draw.BiLinear.Transform(small, m, picture, picture.Bounds(), draw.Src, nil)
	return small
}

func encode(small *image.RGBA, kind string) ([]byte, error) {
	var b bytes.Buffer
	if kind != "image/jpeg" {
		if err := png.Encode(&b, small); err != nil || b.Len() <= maxOpaquePNG || !small.Opaque() {
			return b.Bytes(), err
		}
		b.Reset()
	}
	err := jpeg.Encode(&b, small, &jpeg.Options{Quality: 85})
	return b.Bytes(), err
}

// deadlineReader wraps a file during decoding. It aborts a decode that exceeds the deadline, and records read errors so
// that a disk failure isn't mistaken for an invalid image.
type deadlineReader struct {
	r        io.ReaderAt
	deadline time.Time
	timedOut bool  // set if a read was attempted after the deadline
	err      error // the first error from r
}

func (s *deadlineReader) ReadAt(p []byte, at int64) (int, error) {
	if time.Now().After(s.deadline) {
		s.timedOut = true
		return 0, errDecodeTimeout
	}
	n, err := s.r.ReadAt(p, at)
	if err != nil && err != io.EOF && s.err == nil {
		s.err = err
	}
	return n, err
}

// withSmallChunks wraps a decoder so that it reads in small chunks and therefore hits the deadline check often. A few
// bytes of a progressive JPEG can make the decoder process every pixel.
func withSmallChunks(decode func(io.Reader) (image.Image, error)) func(*io.SectionReader) (image.Image, error) {
	return func(file *io.SectionReader) (image.Image, error) { return decode(smallChunkReader{file}) }
}

type smallChunkReader struct{ io.Reader }

func (r smallChunkReader) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(len(p), 512)]) }
