package media

import (
	"bytes"
	"context"
	"fmt"
	"image"
	"image/color"
	"io"
	"time"

	"golang.org/x/image/draw"
)

// thumbnail is the whole image within thumbnailSide pixels, as a JPEG without any metadata.
const thumbnail PreviewShape = "thumbnail"

const (
	thumbnailSide      = 320
	maxThumbnailSource = 16_000_000 // pixels
)

// Thumbnail re-encodes an untrusted image for a link preview. It waits for other decodes to finish, and gives up at the
// deadline of ctx.
func (p *Previewer) Thumbnail(ctx context.Context, data []byte) ([]byte, error) {
	size := int64(len(data))
	if info := Describe(bytes.NewReader(data), size); uint64(info.Width)*uint64(info.Height) > maxThumbnailSource {
		return nil, fmt.Errorf("%w: the image has %d×%d pixels", ErrNoPreview, info.Width, info.Height)
	}
	select {
	case p.decodeSlot <- struct{}{}:
		defer func() { <-p.decodeSlot }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	deadline, hasDeadline := ctx.Deadline()
	if !hasDeadline {
		deadline = time.Now().Add(decodeTimeout)
	}
	source := &deadlineReader{r: bytes.NewReader(data), deadline: deadline}
	return makePreview(io.NewSectionReader(source, 0, size), thumbnail)
}

// encodeThumbnail puts a white background behind the image, because JPEG has no transparency.
func encodeThumbnail(small *image.RGBA) ([]byte, error) {
	opaque := image.NewRGBA(small.Rect)
	draw.Draw(opaque, opaque.Rect, image.NewUniform(color.White), image.Point{}, draw.Src)
	draw.Draw(opaque, opaque.Rect, small, image.Point{}, draw.Over)
	return encode(opaque, "image/jpeg")
}
