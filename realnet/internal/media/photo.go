package media

import (
	"fmt"
	"io"
)

// photo is the middle square of a picture, at most photoSide pixels wide. The page makes the same.
const photo Shape = "photo"

const photoSide = 512

// Photo draws a person's photo anew, as an upright PNG or JPEG, so that it has no metadata but the colour profile. It
// is for the picture's owner, and so limits neither memory nor time.
func Photo(r io.ReaderAt, size int64) ([]byte, error) {
	info := Describe(r, size)
	if !info.IsPicture() {
		return nil, fmt.Errorf("it is no PNG, JPEG, GIF or WebP of at most %d million pixels", MaxPixels/1_000_000)
	}
	return render(io.NewSectionReader(r, 0, size), pictures[info.Type], info, photo)
}
