package media

import (
	"io"

	"github.com/bep/imagemeta"
	"golang.org/x/image/math/f64"
)

// orientation is the value of the EXIF Orientation tag, from 1 to 8, which records how the camera was held.
type orientation uint16

const upright orientation = 1

// readOrientation returns an image's EXIF orientation. Like browsers, it treats a missing or invalid tag as upright.
func readOrientation(r io.ReadSeeker, f imageFormat) orientation {
	o := upright
	_, _ = imagemeta.Decode(imagemeta.Options{
		R: r, ImageFormat: f.metadataFormat, Sources: imagemeta.EXIF,
		ShouldHandleTag: func(tag imagemeta.TagInfo) bool {
			return tag.Namespace == "IFD0" && tag.Tag == "Orientation"
		},
		HandleTag: func(tag imagemeta.TagInfo) error {
			if v, ok := tag.Value.(uint16); ok && v >= 1 && v <= 8 {
				o = orientation(v)
			}
			return imagemeta.ErrStopWalking
		},
	})
	return o
}

// size returns the dimensions of a w×h image after it is rotated upright.
func (o orientation) size(w, h int) (int, int) {
	if o >= 5 {
		return h, w
	}
	return w, h
}

// matrix returns the affine transformation from a stored image of w×h pixels to the upright image.
func (o orientation) matrix(w, h float64) f64.Aff3 {
	return [...]f64.Aff3{
		1: {1, 0, 0, 0, 1, 0},
		2: {-1, 0, w, 0, 1, 0},
		3: {-1, 0, w, 0, -1, h},
		4: {1, 0, 0, 0, -1, h},
		5: {0, 1, 0, 1, 0, 0},
		6: {0, -1, h, 1, 0, 0},
		7: {0, -1, h, -1, 0, w},
		8: {0, 1, 0, -1, 0, w},
	}[o]
}
