// Package photo prepares an image for chat.SetPhoto. It is separate from package client so that programs that don't
// need it don't link the image decoders.
package photo

import (
	"bytes"
	"strings"

	"parley/realnet/internal/media"
)

// Draw crops a PNG, JPEG, GIF or WebP image to its upright central square, at most 512 pixels wide, and returns it with
// a file name. It strips metadata such as the location, because every user can download a profile photo.
func Draw(picture []byte) (drawn []byte, name string, err error) {
	if drawn, err = media.SanitizePhoto(bytes.NewReader(picture), int64(len(picture))); err != nil {
		return nil, "", err
	}
	kind := media.Describe(bytes.NewReader(drawn), int64(len(drawn))).Type
	return drawn, "photo." + strings.TrimPrefix(kind, "image/"), nil
}
