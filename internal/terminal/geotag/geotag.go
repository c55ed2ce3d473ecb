// Package geotag strips location metadata from photos and videos, as parts/upload/location.js does in the web app.
//
// The location is overwritten in place, which preserves the pixels, the orientation, and the offsets that HEIC files
// and motion photos use to locate their embedded parts. Those parts have their own metadata, so the whole image file is
// searched.
package geotag

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"io"
	"slices"
)

const (
	maxBytes = 128 << 20 // maximum bytes read at once
	maxParts = 1000      // maximum boxes in a list, or metadata blocks of one kind
)

var bigEndian = binary.BigEndian

// Remove returns the file's content with location metadata removed, and whether there was any. It detects the format
// from the content. The result reads from file, which is not modified.
func Remove(file *io.SectionReader) (_ *io.SectionReader, found bool, _ error) {
	head, err := readSpan(file, span{0, 12})
	if err != nil {
		return nil, false, err
	}
	spans := []span{{0, file.Size()}}
	erase := eraseMetadata
	switch {
	case hasAt(head, 0, "\x89PNG\r\n"):
		erase = eraseInPNG
	case hasAt(head, 0, "\xff\xd8\xff", "II*\x00", "MM\x00*"), hasAt(head, 0, "RIFF") && hasAt(head, 8, "WEBP"):
	case hasAt(head, 4, "ftyp") && hasAt(head, 8, "hei", "hev", "mif", "msf1", "avif", "avis"):
	case hasAt(head, 4, "ftyp", "moov", "mdat", "wide"):
		if spans, err = metadataOfMovie(file); err != nil {
			return nil, false, err
		}
	default:
		return file, false, nil
	}
	for _, s := range spans {
		b, err := readSpan(file, s)
		if err != nil {
			return nil, false, err
		}
		if erase(b) {
			file = io.NewSectionReader(overlay{file, s.at, b}, 0, file.Size())
			found = true
		}
	}
	return file, found, nil
}

type span struct{ at, size int64 }

func readSpan(file *io.SectionReader, s span) ([]byte, error) {
	b := make([]byte, min(s.size, file.Size()-s.at, maxBytes))
	_, err := io.ReadFull(io.NewSectionReader(file, s.at, s.size), b)
	return b, err
}

// overlay is an io.ReaderAt that replaces one byte range of a file.
type overlay struct {
	file  io.ReaderAt
	at    int64
	bytes []byte
}

func (o overlay) ReadAt(b []byte, at int64) (int, error) {
	n, err := o.file.ReadAt(b, at)
	if from, to := max(at, o.at), min(at+int64(n), o.at+int64(len(o.bytes))); from < to {
		copy(b[from-at:to-at], o.bytes[from-o.at:])
	}
	return n, err
}

// tailFrom returns b[at:], or nil if at is out of range.
func tailFrom(b []byte, at int) []byte {
	if at < 0 || at > len(b) {
		return nil
	}
	return b[at:]
}

// hasAt reports whether b contains one of texts at offset at.
func hasAt(b []byte, at int, texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return bytes.HasPrefix(tailFrom(b, at), []byte(text)) })
}

func fillWithSpaces(b []byte) {
	for i := range b {
		b[i] = ' '
	}
}

// erasers lists the signature that starts each kind of metadata, and the function that erases it. Each function reports
// whether it found a location.
var erasers = []struct {
	beginning string
	erase     func(b []byte, at int) bool
}{
	{"II*\x00", eraseGPS},
	{"MM\x00*", eraseGPS},
	{xmpBeginning, eraseXMP},
	{"8BIM\x04\x04", erasePhotoshopIPTC},
	{"\x1c\x02\x00\x00\x02", eraseIPTC},
	{"moov", eraseInMovie},
}

func eraseMetadata(b []byte) (found bool) {
	for _, e := range erasers {
		for at, n := 0, 0; n < maxParts; n++ {
			i := bytes.Index(b[at:], []byte(e.beginning))
			if i < 0 {
				break
			}
			found = e.erase(b, at+i) || found
			at += i + 1
		}
	}
	return found
}

// eraseInPNG erases location metadata from a PNG file, including ImageMagick's copies of it: a text chunk for each tag,
// and compressed profiles.
func eraseInPNG(b []byte) (found bool) {
	const raw = "Raw profile type "
	var copies [][]byte
	seal := func(chunk []byte) { bigEndian.PutUint32(chunk[len(chunk):len(chunk)+4], crc32.ChecksumIEEE(chunk)) }
	for b = tailFrom(b, 8); len(b) >= 12 && int64(bigEndian.Uint32(b)) <= int64(len(b)-12); {
		chunk := b[4 : 8+bigEndian.Uint32(b)] // type and data; the checksum follows
		b = b[len(chunk)+8:]
		isText := hasAt(chunk, 0, "tEXt", "zTXt", "iTXt")
		if hasAt(chunk, 0, "eXIf", "iTXt", "tEXt") && eraseMetadata(chunk[4:]) {
			found = true
			seal(chunk)
		}
		if isText && hasAt(chunk, 4, "exif:GPS", raw+"exif", raw+"APP1", raw+"iptc", raw+"8bim", raw+"xmp") {
			found = found || hasAt(chunk, 4, "exif:GPS")
			copies = append(copies, chunk)
		}
	}
	if !found {
		return false
	}
	for _, chunk := range copies {
		clear(chunk)
		copy(chunk, "skIp") // a private chunk type, which decoders skip
		seal(chunk)
	}
	return true
}
