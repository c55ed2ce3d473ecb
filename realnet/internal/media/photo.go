package media

import (
	"fmt"
	"io"
)

// profilePhoto is the central square of an image, at most photoSide pixels wide. The web app crops photos the same way.
const profilePhoto PreviewShape = "photo"

const photoSide = 512

// SanitizePhoto re-encodes a profile photo as an upright PNG or JPEG, removing all metadata except the colour profile.
// It runs on the owner's own machine, so it limits neither memory nor time.
func SanitizePhoto(r io.ReaderAt, size int64) ([]byte, error) {
	info := Describe(r, size)
	if !info.IsDisplayableImage() {
		return nil, fmt.Errorf("it must be a PNG, JPEG, GIF or WebP image of at most %d megapixels", MaxPixels/1_000_000)
	}
	return renderPreview(io.NewSectionReader(r, 0, size), imageFormats[info.Type], info, profilePhoto)
}
