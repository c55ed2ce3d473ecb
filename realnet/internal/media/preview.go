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

// Shape is a kind of preview.
type Shape string

const (
	Fitted Shape = "fitted" // the whole picture within 800×800 pixels, never enlarged
	Square Shape = "square" // its middle at 192×192 pixels, for people's photos
)

// kind is the name under which a preview is kept. Its number rises when previews, or the reasons against
// one, must be made anew.
func (s Shape) kind() string { return string(s) + "2" }

const (
	fittedSide = 800
	squareSide = 192

	maxDecodeBytes = 256 << 20
	decodeWithin   = 30 * time.Second
	slowFor        = 5 * time.Minute // so long a picture that took more is not decoded again
	releaseAbove   = 16 << 20        // a decode that took more memory returns it to the system at once
	maxOpaquePNG   = 128 << 10       // a screenshot's preview stays sharp if it is this small
)

// ErrNoPreview says that a file has no preview, and that trying again soon will not help.
var ErrNoPreview = errors.New("no preview")

var errSlow = fmt.Errorf("%w: decoding takes more than %v", ErrNoPreview, decodeWithin)

// Previewer makes the previews of one server.
type Previewer struct {
	// decoding has one element while a picture is decoded. That bounds memory, and leaves the other
	// processors to the chat.
	decoding chan struct{}
	// slow has the keys of the files whose decode took too long, and when it ended. The machine's load may have been
	// the cause, so that is not kept with the file. Only the holder of decoding uses it.
	slow map[string]time.Time
}

// NewPreviewer returns one that is idle.
func NewPreviewer() *Previewer {
	return &Previewer{decoding: make(chan struct{}, 1), slow: map[string]time.Time{}}
}

// File is a stored file, with a place for its previews.
type File interface {
	io.ReaderAt

	// Key is the same for all readers of one file, and for no other.
	Key() string

	// Open returns when the bytes are at hand.
	Open() error

	// Preview gives what is kept under kind. If nothing is, it calls draw, and keeps the result.
	Preview(kind string, draw func() ([]byte, error)) ([]byte, error)
}

// Preview gives a small upright PNG or JPEG of a picture, or of the first frame of an animation. Of the metadata it has
// only the colour profile. It is made once, and kept with the file; so is a lasting reason why there is none. Preview
// waits for its turn until ctx ends.
func (p *Previewer) Preview(ctx context.Context, f File, size int64, shape Shape) ([]byte, error) {
	kept, err := f.Preview(shape.kind(), func() ([]byte, error) { return nil, fs.ErrNotExist })
	if err != nil {
		kept, err = p.makeInTurn(ctx, f, size, shape)
	}
	if why, refused := bytes.CutPrefix(kept, []byte(ErrNoPreview.Error())); refused {
		return nil, fmt.Errorf("%w%s", ErrNoPreview, why)
	}
	return kept, err
}

// makeInTurn looks again when it has its turn, because a whole room asks for a new picture at once.
func (p *Previewer) makeInTurn(ctx context.Context, f File, size int64, shape Shape) ([]byte, error) {
	if err := f.Open(); err != nil { // other previews do not wait while this file is fetched
		return nil, err
	}
	select {
	case p.decoding <- struct{}{}:
		defer func() { <-p.decoding }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	return f.Preview(shape.kind(), func() ([]byte, error) {
		maps.DeleteFunc(p.slow, func(_ string, at time.Time) bool { return time.Since(at) > slowFor })
		if _, is := p.slow[f.Key()]; is {
			return nil, errSlow
		}
		source := &source{r: f, deadline: time.Now().Add(decodeWithin)}
		made, err := makePreview(io.NewSectionReader(source, 0, size), shape)
		switch {
		case source.err != nil:
			return nil, source.err
		case err != nil && source.late:
			p.slow[f.Key()] = time.Now()
			return nil, errSlow
		case err != nil:
			return fmt.Appendf(nil, "%v: %v", ErrNoPreview, err), nil
		}
		return made, nil
	})
}

func makePreview(file *io.SectionReader, shape Shape) ([]byte, error) {
	info := Describe(file, file.Size())
	f, known := pictures[info.Type]
	need := decodeBytes(file, info)
	switch {
	case !known:
		return nil, errors.New("the file is no PNG, JPEG, GIF or WebP")
	case !info.IsPicture():
		return nil, fmt.Errorf("the picture has %d×%d pixels, and the limit is %d million",
			info.Width, info.Height, MaxPixels/1_000_000)
	case need > maxDecodeBytes:
		return nil, fmt.Errorf("decoding the picture takes %d MiB, and the limit is %d MiB",
			need>>20, maxDecodeBytes>>20)
	case need > releaseAbove:
		defer debug.FreeOSMemory()
	}
	return render(file, f, info, shape)
}

func render(file *io.SectionReader, f format, info Info, shape Shape) (preview []byte, err error) {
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
	if preview, err = encode(shrink(picture, o, int(info.Width), int(info.Height), shape), info.Type); err != nil {
		return nil, err
	}
	return withProfile(preview, readProfile(file, info.Type)), nil
}

// shrink turns and scales a picture that has w×h pixels when it is upright.
func shrink(picture image.Image, o orientation, w, h int, shape Shape) *image.RGBA {
	part := image.Pt(w, h)
	to := image.Pt(w, h)
	if longer := max(w, h); shape == Square {
		part = image.Pt(min(w, h), min(w, h))
		to = image.Pt(squareSide, squareSide)
	} else if side := min(w, h); shape == photo {
		part = image.Pt(side, side)
		to = image.Pt(min(side, photoSide), min(side, photoSide))
	} else if longer > fittedSide {
		fit := func(side int) int { return max(1, int((int64(side)*fittedSide+int64(longer/2))/int64(longer))) }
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
	// Scale would need 150 MB more for a large photo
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

// source is a file while it is decoded. It tells a failed disk from a bad picture, and ends a decode that
// takes too long.
type source struct {
	r        io.ReaderAt
	deadline time.Time
	late     bool  // a read came after the deadline
	err      error // the first of r
}

func (s *source) ReadAt(p []byte, at int64) (int, error) {
	if time.Now().After(s.deadline) {
		s.late = true
		return 0, errSlow
	}
	n, err := s.r.ReadAt(p, at)
	if err != nil && err != io.EOF && s.err == nil {
		s.err = err
	}
	return n, err
}

// streamed makes a decoder come back to its source often: a few bytes of a progressive JPEG can make it
// visit every pixel.
func streamed(decode func(io.Reader) (image.Image, error)) func(*io.SectionReader) (image.Image, error) {
	return func(file *io.SectionReader) (image.Image, error) { return decode(shortReads{file}) }
}

type shortReads struct{ io.Reader }

func (r shortReads) Read(p []byte) (int, error) { return r.Reader.Read(p[:min(len(p), 512)]) }
