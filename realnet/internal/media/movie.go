package media

// MP4, M4A and QuickTime files are trees of boxes (ISO/IEC 14496-12), and so are HEIC photos and some cameras' raw
// files. The first box names a brand, but phones give a voice note the brand of a video. Only the tracks tell them
// apart.

import (
	"encoding/binary"
	"io"
	"iter"
)

// maxBoxes bounds the boxes that are read at each level.
const maxBoxes = 64

// describeMovie looks for a track of video, or else of sound. kind is the type that the brand stands for.
func describeMovie(file *io.SectionReader, kind string) Info {
	info := Info{Type: Download}
	if brand := bytesAt(file, 4, 8); string(brand) == "ftypcrx " { // Canon's raw photos have tracks of video
		return info
	}
	for name, track := range boxes(findBox(file, "moov")) {
		if name != "trak" {
			continue
		}
		switch handler := string(bytesAt(findBox(findBox(track, "mdia"), "hdlr"), 8, 4)); {
		case handler == "vide" && kind != "audio/mp4": // in an audio book, these are the chapters' pictures
			w, h := trackSize(findBox(track, "tkhd"))
			return Info{kind, w, h}
		case handler == "soun":
			info.Type = "audio/mp4"
		}
	}
	return info
}

// trackSize reads the end of a track's header: a matrix of 3×3 numbers, the width and the height, all
// with 16 bits of fraction.
func trackSize(header *io.SectionReader) (w, h uint32) {
	end := bytesAt(header, header.Size()-44, 44)
	w = binary.BigEndian.Uint32(end[36:]) >> 16
	h = binary.BigEndian.Uint32(end[40:]) >> 16
	if binary.BigEndian.Uint32(end) == 0 && binary.BigEndian.Uint32(end[4:]) != 0 { // a quarter turn
		return h, w
	}
	return w, h
}

// boxes gives the name and the content of each box in r, up to the first that is malformed.
func boxes(r *io.SectionReader) iter.Seq2[string, *io.SectionReader] {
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

// findBox gives the content of the first box of that name, which is empty if there is none.
func findBox(r *io.SectionReader, name string) *io.SectionReader {
	for found, content := range boxes(r) {
		if found == name {
			return content
		}
	}
	return io.NewSectionReader(r, 0, 0)
}

// bytesAt reads n bytes. Those that r does not have are 0.
func bytesAt(r *io.SectionReader, at int64, n int) []byte {
	b := make([]byte, n)
	_, _ = r.ReadAt(b, at)
	return b
}
