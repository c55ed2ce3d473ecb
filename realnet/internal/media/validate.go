package media

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/gabriel-vasile/mimetype"
)

// maxScans bounds the time needed to decode a progressive JPEG, in which a 14-byte scan can make the decoder process
// every pixel. Encoders normally write about ten scans.
const maxScans = 100

// ValidateImage returns an error unless file, which must be small, is a complete PNG, GIF, JPEG or WebP image of at most
// side×side pixels. It decodes the first frame, but checks only the lengths of an animation's other frames, because a
// few bytes can encode millions of pixels.
func ValidateImage(file []byte, side uint32) error {
	const kinds = "PNG, GIF, JPEG or WebP"
	found := mimetype.Detect(file)
	kind := browserTypes[found.String()]
	f, isPicture := imageFormats[kind]
	name := strings.ToUpper(strings.TrimPrefix(found.Extension(), "."))
	switch {
	case !isPicture && name == "TXT":
		return errors.New("it is a text file, not a " + kinds + " image")
	case !isPicture && name != "":
		return fmt.Errorf("the file holds %s, not %s", name, kinds)
	case !isPicture:
		return errors.New("it is not a " + kinds + " image")
	}
	r := io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file)))
	info := Describe(r, r.Size())
	if max(info.Width, info.Height) > side {
		return fmt.Errorf("the picture has %d×%d pixels, but the limit is %d×%[3]d", info.Width, info.Height, side)
	}
	const startOfScan = "\xff\xda" // this marker never occurs in entropy-coded data
	if kind == "image/jpeg" && bytes.Count(file, []byte(startOfScan)) > maxScans {
		return fmt.Errorf("the JPEG has more than %d scans: save it again", maxScans)
	}
	if info.Type != kind || !framesAreComplete(file, kind, side) || !canDecode(r, f) {
		return fmt.Errorf("the %s is truncated or corrupt", name)
	}
	return nil
}

func canDecode(r *io.SectionReader, f imageFormat) (ok bool) {
	defer func() { _ = recover() }() // after a panic, ok stays false
	_, err := f.decode(r)
	return err == nil
}

// framesAreComplete reports whether the data after the first frame is complete. PNG and JPEG need no check, because
// their decoders read to the end of the file.
func framesAreComplete(file []byte, kind string, side uint32) bool {
	switch kind {
	case "image/gif":
		return gifIsComplete(file, side)
	case "image/webp":
		return int64(binary.LittleEndian.Uint32(file[4:]))+8 <= int64(len(file))
	}
	return true
}

// gifIsComplete reports whether a GIF's blocks lead to its trailer (GIF89a, sections 15 to 27) and all frames fit
// within side×side pixels. The file must have a complete header.
func gifIsComplete(file []byte, side uint32) bool {
	const (
		extension = 0x21
		frame     = 0x2c
		trailer   = 0x3b
	)
	colourTable := func(flags byte) int { return int(flags>>7) * 3 << (1 + flags&7) }
	number := func(at int) uint32 { return uint32(binary.LittleEndian.Uint16(file[at:])) }
	for at := 13 + colourTable(file[10]); at < len(file); at++ {
		switch {
		case file[at] == extension:
			at += 2
		case file[at] == frame && at+10 <= len(file):
			// Browsers may enlarge the canvas to fit an oversized frame.
			if number(at+1)+number(at+5) > side || number(at+3)+number(at+7) > side {
				return false
			}
			at += 11 + colourTable(file[at+9])
		default:
			return file[at] == trailer
		}
		for at < len(file) && file[at] != 0 {
			at += 1 + int(file[at])
		}
	}
	return false
}
