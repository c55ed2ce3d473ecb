package media

import (
	"bytes"
	"encoding/binary"
	"errors"
	"image"
	"io"

	"golang.org/x/image/riff"
	"golang.org/x/image/webp"
)

// decodeWebP decodes a WebP image, adding two features that package webp is missing: decoding the first frame of an
// animation, and converting the colour range of a lossy image.
func decodeWebP(file *io.SectionReader) (m image.Image, err error) {
	const animated = 1 << 1
	var still io.Reader = file
	var offset image.Point
	if head := bytesAt(file, 12, 18); string(head[:4]) == "VP8X" && head[8]&animated != 0 {
		if still, offset, err = firstFrame(file, parseWebPSize(head[12:])); err != nil {
			return nil, err
		}
	}
	switch m, err = webp.Decode(still); m := m.(type) {
	case *image.NRGBA:
		m.Rect = m.Rect.Add(offset)
	case *image.NYCbCrA:
		expandToFullRange(&m.YCbCr)
		m.Rect = m.Rect.Add(offset)
	case *image.YCbCr:
		expandToFullRange(m)
		m.Rect = m.Rect.Add(offset)
	}
	return m, err
}

// firstFrame returns the first frame of an animation as a standalone WebP file, and the frame's offset on the canvas
// (RFC 9649, section 2.7.1.1).
func firstFrame(file io.Reader, canvas image.Point) (io.Reader, image.Point, error) {
	_, chunks, err := riff.NewReader(file)
	var id riff.FourCC
	var length uint32
	var content io.Reader
	for err == nil && string(id[:]) != "ANMF" {
		id, length, content, err = chunks.Next()
	}
	var head [20]byte // the frame's offset, size and duration, and the type of its first chunk
	if err == nil {
		_, err = io.ReadFull(content, head[:])
	}
	if err != nil {
		return nil, image.Point{}, err
	}
	offset := image.Pt(2*uint24(head[0:]), 2*uint24(head[3:]))
	// Only the canvas has been checked against MaxPixels, so the frame must fit inside it.
	if end := offset.Add(parseWebPSize(head[6:])); end.X > canvas.X || end.Y > canvas.Y {
		return nil, offset, errors.New("webp: a frame is larger than its animation")
	}
	var flags byte
	if string(head[16:]) == "ALPH" {
		flags = 1 << 4
	}
	start := binary.LittleEndian.AppendUint32([]byte("RIFF"), 22+length-16)
	start = append(append(start, "WEBPVP8X\x0a\x00\x00\x00"...), flags, 0, 0, 0)
	start = append(append(start, head[6:12]...), head[16:]...)
	return io.MultiReader(bytes.NewReader(start), content), offset, nil
}

func uint24(b []byte) int { return int(b[0]) | int(b[1])<<8 | int(b[2])<<16 }

func parseWebPSize(b []byte) image.Point { return image.Pt(uint24(b)+1, uint24(b[3:])+1) }

// expandToFullRange converts limited-range YCbCr (16 to 235 for luma, 16 to 240 for chroma) to the full range that
// package image assumes. Without this, white would appear grey.
func expandToFullRange(m *image.YCbCr) {
	stretch := func(plane []byte, from, to, span int) {
		var table [256]byte
		for v := range table {
			table[v] = byte(min(max(to+(v-from)*255/span, 0), 255))
		}
		for i, v := range plane {
			plane[i] = table[v]
		}
	}
	stretch(m.Y, 16, 0, 219)
	stretch(m.Cb, 128, 128, 224)
	stretch(m.Cr, 128, 128, 224)
}
