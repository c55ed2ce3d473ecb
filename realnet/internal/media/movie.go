package media

// MP4, M4A and QuickTime files are trees of boxes (ISO/IEC 14496-12), as are HEIC photos and some cameras' raw files.
// The first box declares a brand, but phones give voice notes a video brand, so only the tracks reveal what a file
// contains.

import (
	"encoding/binary"
	"io"
	"iter"
)

// maxBoxes limits the number of boxes that are read at each level of the tree.
const maxBoxes = 64

// describeMovie classifies a file as video if it has a video track, and otherwise as audio if it has a sound track.
// kind is the MIME type that the file's brand implies.
func describeMovie(file *io.SectionReader, kind string) Info {
	info := Info{Type: BinaryType}
	if brand := bytesAt(file, 4, 8); string(brand) == "ftypcrx " { // Canon's raw photos contain video tracks
		return info
	}
	for name, track := range mp4Boxes(findBox(file, "moov")) {
		if name != "trak" {
			continue
		}
		switch handler := string(bytesAt(findBox(findBox(track, "mdia"), "hdlr"), 8, 4)); {
		case handler == "vide" && kind != "audio/mp4": // an audiobook's video track holds chapter images
			w, h := trackSize(findBox(track, "tkhd"))
			return Info{kind, w, h}
		case handler == "soun":
			info.Type = "audio/mp4"
		}
	}
	return info
}

// trackSize returns a video track's display size. The track header ends with a 3×3 transformation matrix, the width and
// the height, all as fixed-point numbers with 16 fractional bits.
func trackSize(header *io.SectionReader) (w, h uint32) {
	end := bytesAt(header, header.Size()-44, 44)
	w = binary.BigEndian.Uint32(end[36:]) >> 16
	h = binary.BigEndian.Uint32(end[40:]) >> 16
	if binary.BigEndian.Uint32(end) == 0 && binary.BigEndian.Uint32(end[4:]) != 0 { // rotated by 90 or 270 degrees
		return h, w
	}
	return w, h
}

// mp4Boxes iterates over the type and content of each box in r, stopping at the first malformed box.
func mp4Boxes(r *io.SectionReader) iter.Seq2[string, *io.SectionReader] {
	return func(yield func(string, *io.SectionReader) bool) {
		for at, n := int64(0), 0; at < r.Size() && n < maxBoxes; n++ {
			head := bytesAt(r, at, 8)
			size := int64(binary.BigEndian.Uint32(head))
			skip := int64(8)
			switch size {
			case 0:
				size = r.Size() - at
			case 1:
				size = int64(binary.BigEndian.Uint64(bytesAt(r, at+8, 8)))
				skip = 16
			}
			if size < skip || size > r.Size()-at ||
				!yield(string(head[4:]), io.NewSectionReader(r, at+skip, size-skip)) {
				return
			}
			at += size
		}
	}
}

// findBox returns the content of the first box with the given type, or an empty reader if there is none.
func findBox(r *io.SectionReader, name string) *io.SectionReader {
	for found, content := range mp4Boxes(r) {
		if found == name {
			return content
		}
	}
	return io.NewSectionReader(r, 0, 0)
}

// bytesAt reads n bytes at offset at. Bytes that can't be read are returned as zeros.
func bytesAt(r *io.SectionReader, at int64, n int) []byte {
	b := make([]byte, n)
	_, _ = r.ReadAt(b, at)
	return b
}
