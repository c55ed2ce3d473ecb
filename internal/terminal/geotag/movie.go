package geotag

import (
	"bytes"
	"io"
)

// MP4 and QuickTime files are trees of boxes (ISO/IEC 14496-12). Android stores the location in a ©xyz box, and Apple
// stores it in a metadata item with its own key.

const positionBox = "\xa9xyz"

// box is an MP4 box, starting with its 4-byte size and 4-byte name.
type box []byte

func (b box) name() string    { return string(b[4:8]) }
func (b box) content() []byte { return b[8:] }

// boxesIn splits b into boxes, stopping at the first malformed one.
func boxesIn(b []byte) (list []box) {
	for len(b) >= 8 && len(list) < maxParts {
		size := int64(bigEndian.Uint32(b))
		if size < 8 || size > int64(len(b)) {
			break
		}
		list = append(list, b[:size])
		b = b[size:]
	}
	return list
}

// metadataOfMovie locates the top-level boxes that can contain metadata. It skips over the others, which may hold
// gigabytes of video.
func metadataOfMovie(file *io.SectionReader) (spans []span, _ error) {
	for at, n := int64(0), 0; at+16 <= file.Size() && n < maxParts; n++ {
		head, err := readSpan(file, span{at, 16})
		if err != nil {
			return nil, err
		}
		size := int64(bigEndian.Uint32(head))
		left := file.Size() - at
		switch size {
		case 0:
			size = left
		case 1:
			size = int64(bigEndian.Uint64(head[8:]))
		}
		size = min(size, left)
		if size < 8 {
			break
		}
		if hasAt(head, 4, "moov", "uuid") {
			spans = append(spans, span{at, size})
		}
		at += size
	}
	return spans, nil
}

func eraseInMovie(b []byte, at int) bool {
	boxes := boxesIn(tailFrom(b, at-4))
	return len(boxes) > 0 && eraseInBox(boxes[0], 0)
}

func eraseInBox(b box, depth int) (found bool) {
	switch {
	case b.name() == "meta":
		return eraseItems(b.content())
	case hasAt(b, 4, positionBox, "loci"):
		clear(b.content())
		copy(b[4:], "free")
		return true
	case hasAt(b, 4, "moov", "trak", "udta") && depth < 4:
		for _, inner := range boxesIn(b.content()) {
			found = eraseInBox(inner, depth+1) || found
		}
	}
	return found
}

// eraseItems blanks the location items in a meta box and renames their keys.
func eraseItems(meta []byte) (found bool) {
	var keys, items []box
	// MP4 has a leading version field; QuickTime doesn't.
	for _, b := range boxesIn(bytes.TrimPrefix(meta, make([]byte, 4))) {
		switch b.name() {
		case "keys":
			keys = boxesIn(tailFrom(b.content(), 8))
		case "ilst":
			items = boxesIn(b.content())
		}
	}
	isPlace := map[string]bool{positionBox: true} // other items are named by their key's index
	for i, key := range keys {
		if at := bytes.Index(key, []byte("location")); at >= 0 {
			copy(key[at:], "withheld")
			isPlace[string(bigEndian.AppendUint32(nil, uint32(i+1)))] = true
		}
	}
	for _, item := range items {
		for _, data := range boxesIn(item.content()) {
			value := tailFrom(data.content(), 8)
			if isPlace[item.name()] && data.name() == "data" && len(bytes.TrimSpace(value)) > 0 {
				fillWithSpaces(value)
				found = true
			}
		}
	}
	return found
}
