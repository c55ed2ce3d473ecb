package media

import (
	"encoding/binary"
	"io"
)

// estimateDecodeMemory estimates the number of bytes needed to decode an image.
func estimateDecodeMemory(file *io.SectionReader, info Info) int64 {
	pixels := int64(min(uint64(info.Width)*uint64(info.Height), MaxPixels))
	rows := 32 * int64(max(info.Width, info.Height)) // row buffers and block padding
	switch info.Type {
	case "image/jpeg":
		return (pixels + rows) * jpegBitsPerPixel(file) / 8
	case "image/png":
		header := bytesAt(file, 24, 5) // IHDR: bit depth, colour type, compression, filter, interlacing
		return rows + pixels*int64(max(header[0]/2, 4))*int64(1+header[4])
	case "image/webp":
		if string(bytesAt(file, 12, 4)) == "VP8 " {
			return rows + 2*pixels + file.Size()
		}
		return rows + 8*pixels + file.Size()
	}
	return rows + 2*pixels
}

// jpegBitsPerPixel estimates the decoder's memory use per pixel from the JPEG frame header. A progressive JPEG needs
// four extra bytes per sample until its last scan.
func jpegBitsPerPixel(file *io.SectionReader) int64 {
	const (
		baseline    = 0xc0
		extended    = 0xc1
		progressive = 0xc2
		worst       = 8 * (4*5 + 4)
	)
	for at := int64(2); at < maxHeaderBytes; {
		b := bytesAt(file, at, 19)
		marker := b[1]
		startsSegment := b[0] == 0xff && marker >= baseline && marker != 0xff
		switch {
		case !startsSegment || (marker >= 0xd0 && marker <= 0xda): // the decoder may interpret these bytes differently
			return worst
		case marker != baseline && marker != extended && marker != progressive:
			at += 2 + int64(binary.BigEndian.Uint16(b[2:]))
			continue
		}
		bits := int64(8)
		converted := int64(0)
		is420 := b[11] == 0x22 && b[14] == 0x11 && b[17] == 0x11 // chroma subsampling 4:2:0, as from most cameras
		switch components := b[9]; {
		case components == 3 && b[10] == 1 && is420:
			bits = 12
		case components == 3 && b[10] == 1:
			bits = 24
		case components != 1: // RGB and CMYK images need an extra copy for conversion
			bits = 32
			converted = 32
		}
		if b[1] == progressive {
			bits *= 5
		}
		return bits + converted
	}
	return worst
}
