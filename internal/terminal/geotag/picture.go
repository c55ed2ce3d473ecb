package geotag

import (
	"bytes"
	"encoding/binary"
	"regexp"
	"slices"
)

// Exif data (CIPA DC-008) is a TIFF file whose first directory points to a GPS directory.

const (
	gpsPointer = 0x8825
	lastGPSTag = 31
	entryBytes = 12
)

var bytesOfType = map[uint16]int64{1: 1, 2: 1, 3: 2, 4: 4, 5: 8, 6: 1, 7: 1, 8: 2, 9: 4, 10: 8, 11: 4, 12: 8}

type tiffEntry struct {
	tag, kind    uint16
	count, value int64
}

func readDirectory(tiff []byte, order binary.ByteOrder, start int64) (list []tiffEntry) {
	if start < 8 || start+2 > int64(len(tiff)) {
		return nil
	}
	n := int(order.Uint16(tiff[start:]))
	for b := tiff[start+2:]; len(list) < n && len(b) >= entryBytes; b = b[entryBytes:] {
		count := int64(order.Uint32(b[4:]))
		value := int64(order.Uint32(b[8:]))
		list = append(list, tiffEntry{order.Uint16(b), order.Uint16(b[2:]), count, value})
	}
	return list
}

// eraseGPS empties the GPS directory of the TIFF data that starts at b[at]. It reports whether there was a location.
func eraseGPS(b []byte, at int) bool {
	if hasAt(b, at-10, "\xff\xe1") { // in a JPEG, keep bad offsets from reaching outside the segment
		b = b[:min(len(b), at-8+int(bigEndian.Uint16(b[at-8:])))]
	}
	tiff := tailFrom(b, at)
	if len(tiff) < 8 {
		return false
	}
	var order binary.ByteOrder = bigEndian
	if tiff[0] == 'I' {
		order = binary.LittleEndian
	}
	first := readDirectory(tiff, order, int64(order.Uint32(tiff[4:])))
	i := slices.IndexFunc(first, func(e tiffEntry) bool {
		return e.tag == gpsPointer && (e.kind == 4 || e.kind == 13) && e.count == 1
	})
	if i < 0 {
		return false
	}
	entries := readDirectory(tiff, order, first[i].value)
	if !slices.ContainsFunc(entries, func(e tiffEntry) bool { return e.tag > 0 && e.tag <= lastGPSTag }) {
		return false // tag 0 is only a version
	}
	for _, e := range entries {
		if size, end := bytesOfType[e.kind]*e.count, int64(len(tiff)); size > 4 && size <= 4096 && e.value >= 8 {
			clear(tiff[min(e.value, end):min(e.value+size, end)])
		}
	}
	clear(tiff[first[i].value:][:2+entryBytes*len(entries)])
	return true
}

// XMP is XML, so a property can be overwritten with spaces.

const (
	xmpBeginning = "<rdf:RDF"
	maxXMP       = 1 << 20
	placeName    = `[\w-]{1,32}:(?:GPS\w*|Gps\w*|Latitude|Longt?itude|\w{0,16}Altitude|` +
		`City|State|Country\w*|Location\w*|Sublocation)`
)

var (
	placeAttribute = regexp.MustCompile(`\s` + placeName + `\s*=\s*(?:"[^"]*"|'[^']*')`)
	placeElement   = regexp.MustCompile(`<(` + placeName + `)(?:\s|\s[^>]*[^>/])?>`)
)

func eraseXMP(b []byte, at int) (found bool) {
	text := b[at+1 : min(len(b), at+maxXMP)]
	text, _, _ = bytes.Cut(text, []byte(xmpBeginning)) // the next packet gets its own call
	text, _, _ = bytes.Cut(text, []byte("</rdf:RDF>"))
	erase := func(property []byte) {
		// A JPEG may split XMP across segments. Segment headers contain these bytes and must be preserved.
		if !slices.Contains(property, 0) && !slices.Contains(property, 0xff) {
			fillWithSpaces(property)
			found = true
		}
	}
	for _, m := range placeElement.FindAllSubmatchIndex(text, maxParts) {
		end := "</" + string(text[m[2]:m[3]]) + ">"
		if i := bytes.Index(text[m[1]:], []byte(end)); i >= 0 {
			erase(text[m[0] : m[1]+i+len(end)])
		}
	}
	for _, attribute := range placeAttribute.FindAll(text, -1) {
		erase(attribute)
	}
	return found
}

// iptcPlaces lists the IPTC datasets that hold a location. IPTC data is a list of numbered strings, stored in a
// Photoshop resource or a TIFF file.

var iptcPlaces = []byte{26, 27, 90, 92, 95, 100, 101}

// erasePhotoshopIPTC erases the IPTC data in a Photoshop resource. The resource's header includes a name padded to an
// even length.
func erasePhotoshopIPTC(b []byte, at int) bool {
	return at+6 < len(b) && eraseIPTC(b, at+6+(int(b[at+6])+2)&^1+4)
}

func eraseIPTC(b []byte, at int) (found bool) {
	for b = tailFrom(b, at); len(b) >= 5 && b[0] == 0x1c && b[3] < 0x80; {
		text := b[5:min(len(b), 5+int(bigEndian.Uint16(b[3:])))]
		if b[1] == 2 && slices.Contains(iptcPlaces, b[2]) && len(bytes.TrimSpace(text)) > 0 {
			fillWithSpaces(text)
			found = true
		}
		b = b[5+len(text):]
	}
	return found
}
