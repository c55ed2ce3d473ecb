// Package photo prepares an image for chat.SetPhoto. It is separate from package client so that programs that don't
// need it don't link the image decoders.
package photo

import (
	"bytes"
	"strings"

	"parley/realnet/internal/media"
)

// Draw gives the upright middle square of a PNG, JPEG, GIF or WebP, at most 512 pixels wide, and a file name for it.
// The result has none of the picture's metadata, such as where it was taken: everybody can fetch a person's photo.
func Draw(picture []byte) (drawn []byte, name string, err error) {
	if drawn, err = media.Photo(bytes.NewReader(picture), int64(len(picture))); err != nil {
		return nil, "", err
	}
	kind := media.Describe(bytes.NewReader(drawn), int64(len(drawn))).Type
	return drawn, "photo." + strings.TrimPrefix(kind, "image/"), nil
}
