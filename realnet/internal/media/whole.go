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

// maxScans bounds the time that a progressive JPEG takes: a scan of 14 bytes can make the decoder visit every pixel.
// Encoders write about ten.
const maxScans = 100

// CheckWhole says why a small file is no PNG, GIF, JPEG or WebP of at most side×side pixels that is all there.
// It decodes the first frame. Of an animation's other frames it reads only the lengths, since a few bytes can hold
// millions of pixels.
func CheckWhole(file []byte, side uint32) error {
	const kinds = "PNG, GIF, JPEG or WebP"
	found := mimetype.Detect(file)
	kind := types[found.String()]
	f, isPicture := pictures[kind]
	name := strings.ToUpper(strings.TrimPrefix(found.Extension(), "."))
	switch {
	case !isPicture && name == "TXT":
		return errors.New("the file holds text, not " + kinds)
	case !isPicture && name != "":
		return fmt.Errorf("the file holds %s, not %s", name, kinds)
	case !isPicture:
		return errors.New("the file holds no " + kinds)
	}
	r := io.NewSectionReader(bytes.NewReader(file), 0, int64(len(file)))
	info := Describe(r, r.Size())
	if max(info.Width, info.Height) > side {
		return fmt.Errorf("the picture has %d×%d pixels, and may have %d×%[3]d", info.Width, info.Height, side)
	}
	const startOfScan = "\xff\xda" // which coded data never has
	if kind == "image/jpeg" && bytes.Count(file, []byte(startOfScan)) > maxScans {
		return fmt.Errorf("the JPEG has more than %d scans: save it again", maxScans)
	}
	if info.Type != kind || !framesAreWhole(file, kind, side) || !decodes(r, f) {
		return fmt.Errorf("the %s is cut off or damaged", name)
	}
	return nil
}

func decodes(r *io.SectionReader, f format) (ok bool) {
	defer func() { _ = recover() }() // ok stays false
	_, err := f.decode(r)
	return err == nil
}

// framesAreWhole looks at what a decoder of the first frame does not. Those of PNG and JPEG read to the end.
func framesAreWhole(file []byte, kind string, side uint32) bool {
	switch kind {
	case "image/gif":
		return gifIsWhole(file, side)
	case "image/webp":
		return int64(binary.LittleEndian.Uint32(file[4:]))+8 <= int64(len(file))
	}
	return true
}

// gifIsWhole follows the blocks of a GIF to its trailer (GIF89a, sections 15 to 27). The file has a whole header.
func gifIsWhole(file []byte, side uint32) bool {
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
			if number(at+1)+number(at+5) > side || number(at+3)+number(at+7) > side { // browsers may enlarge the canvas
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
