package media

import (
	"bytes"
	"compress/zlib"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"

	"parley/internal/sys/bounded"
)

// An ICC profile defines the colour space of an image's pixel values. Phones use Display P3, and such an image looks
// washed out without its profile. Go's codecs drop profiles, so this file copies the profile from an image to its
// preview.

const (
	jpegProfile = "ICC_PROFILE\x00\x01\x01" // the segment signature, followed by "chunk 1 of 1"
	// maxICCProfileBytes is the capacity of one JPEG segment. The Display P3 profile is about 500 bytes.
	maxICCProfileBytes = 1<<16 - 3 - len(jpegProfile)
	maxSegments        = 1000 // maximum number of segments or chunks searched for a profile
)

// readICCProfile returns an image's ICC profile, or nil unless it is a complete RGB profile. A greyscale or CMYK profile
// wouldn't match the preview, which is RGB.
func readICCProfile(file *io.SectionReader, kind string) []byte {
	var r io.Reader
	switch kind {
	case "image/jpeg":
		r = findJPEGProfile(file)
	case "image/png":
		r = findPNGProfile(file)
	case "image/webp": // the profile follows the extended header (RFC 9649, section 2.7)
		if head := bytesAt(file, 30, 8); string(head[:4]) == "ICCP" {
			r = io.NewSectionReader(file, 38, int64(binary.LittleEndian.Uint32(head[4:])))
		}
	}
	if r == nil {
		return nil
	}
	p, err := bounded.Head(r, int64(maxICCProfileBytes))
	if err != nil || len(p) < 128 || string(p[16:20]) != "RGB " || string(p[36:40]) != "acsp" {
		return nil
	}
	if size := binary.BigEndian.Uint32(p); 128 <= size && size <= uint32(len(p)) {
		return p[:size]
	}
	return nil
}

func findJPEGProfile(file *io.SectionReader) io.Reader {
	const (
		app2        = 0xe2
		startOfScan = 0xda
		head        = int64(4 + len(jpegProfile))
	)
	for at, n := int64(2), 0; n < maxSegments; n++ {
		b := bytesAt(file, at, int(head))
		size := 2 + int64(binary.BigEndian.Uint16(b[2:]))
		if b[0] != 0xff || b[1] == startOfScan {
			break
		}
		if b[1] == app2 && string(b[4:]) == jpegProfile && size > head {
			return io.NewSectionReader(file, at+head, size-head)
		}
		at += size
	}
	return nil
}

func findPNGProfile(file *io.SectionReader) io.Reader {
	for at, n := int64(8), 0; n < maxSegments && at < file.Size(); n++ {
		// A chunk starts with its size and type. In iCCP, a name, a zero byte and the compression method follow.
		b := bytesAt(file, at, 8+80)
		switch string(b[4:8]) {
		case "IDAT":
			return nil
		case "iCCP":
			r, err := zlib.NewReader(io.NewSectionReader(file, at+8+int64(bytes.IndexByte(b[8:], 0))+2,
				2*int64(maxICCProfileBytes)))
			if err != nil {
				return nil
			}
			return r
		}
		at += 12 + int64(binary.BigEndian.Uint32(b))
	}
	return nil
}

// insertICCProfile inserts an ICC profile into a PNG or JPEG that Go's encoder has produced.
func insertICCProfile(picture, profile []byte) []byte {
	if profile == nil {
		return picture
	}
	if picture[0] == 0xff {
		head := binary.BigEndian.AppendUint16([]byte{0xff, 0xe2}, uint16(2+len(jpegProfile)+len(profile)))
		return slices.Concat(picture[:2], head, []byte(jpegProfile), profile, picture[2:])
	}
	const afterHeader = 33
	chunk := bytes.NewBufferString("iCCPICC\x00\x00")
	w := zlib.NewWriter(chunk)
	_, _ = w.Write(profile) // writing to a buffer can't fail
	_ = w.Close()
	return slices.Concat(picture[:afterHeader], binary.BigEndian.AppendUint32(nil, uint32(chunk.Len()-4)),
		binary.BigEndian.AppendUint32(chunk.Bytes(), crc32.ChecksumIEEE(chunk.Bytes())), picture[afterHeader:])
}
