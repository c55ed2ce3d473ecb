//go:build slow || nightly

package browser

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"reflect"
	"slices"
	"testing"

	"parley/internal/tier"
)

// place is in every piece of metadata that tells a location, and harmless in those that must stay.
const place, harmless = "48.8584N", "Acme One"

const xmpWithLocation = `<x:xmpmeta><rdf:RDF><rdf:Description exif:GPSLatitude="` + place + `" tiff:Model="` + harmless + `">` +
	`<photoshop:City>` + place + `</photoshop:City></rdf:Description></rdf:RDF></x:xmpmeta>`

func bytesOf(order binary.ByteOrder, parts ...any) (b []byte) {
	for _, part := range parts {
		if text, ok := part.(string); ok {
			part = []byte(text)
		}
		b, _ = binary.Append(b, order, part)
	}
	return b
}

// exifWithLocation says that the camera was turned by a quarter, what it is called, and where it was.
func exifWithLocation(order binary.ByteOrder) []byte {
	type entry struct {
		Tag, Type    uint16
		Count, Value uint32
	}
	mark := map[binary.ByteOrder]string{binary.LittleEndian: "II", binary.BigEndian: "MM"}[order]
	return bytesOf(order, mark, uint16(42), uint32(8),
		uint16(3), entry{0x110, 2, 9, 68}, []uint16{0x112, 3}, uint32(1), []uint16{6, 0}, entry{0x8825, 4, 1, 50}, uint32(0),
		uint16(1), entry{2, 5, 3, 78}, uint32(0), harmless+"\x00\x00", place+place+place)
}

func movieBox(name string, parts ...any) []byte {
	content := bytesOf(binary.BigEndian, parts...)
	return bytesOf(binary.BigEndian, uint32(8+len(content)), name, content)
}

// movieWithLocation has it as Android and as Apple write it, behind the frames.
func movieWithLocation() []byte {
	item := func(n byte, text string) []byte {
		return movieBox(string([]byte{0, 0, 0, n}), movieBox("data", uint32(1), uint32(0), text))
	}
	return slices.Concat(movieBox("ftyp", "qt  ", uint32(0)), movieBox("mdat", "frames of video"), movieBox("moov",
		movieBox("udta", movieBox("\xa9xyz", uint32(8<<16), place)),
		movieBox("meta", movieBox("keys", uint32(0), uint32(2), movieBox("mdta", "com.apple.quicktime.model"), movieBox("mdta", "com.apple.quicktime.location.ISO6709")),
			movieBox("ilst", item(1, harmless), item(2, place)))))
}

func sunset() image.Image {
	m := image.NewRGBA(image.Rect(0, 0, 320, 240))
	for x := range 320 {
		for y := range 240 {
			m.Set(x, y, color.RGBA{uint8(90 + x/2), uint8(110 + x/4), uint8(220 - x/2), 255})
			if x > 200+y/8 {
				m.Set(x, y, color.RGBA{30, 70, 60, 255})
			}
		}
	}
	return m
}

// jpegWithLocation is a motion photo: a video follows its end.
func jpegWithLocation(t testing.TB) []byte {
	var plain bytes.Buffer
	check(t, jpeg.Encode(&plain, sunset(), nil))
	segment := func(marker uint16, parts ...any) []byte {
		content := bytesOf(binary.BigEndian, parts...)
		return bytesOf(binary.BigEndian, marker, uint16(2+len(content)), content)
	}
	return slices.Concat(plain.Bytes()[:2], segment(0xffe1, "Exif\x00\x00", exifWithLocation(binary.BigEndian)),
		segment(0xffe1, "http://ns.adobe.com/xap/1.0/\x00", xmpWithLocation),
		segment(0xffed, "Photoshop 3.0\x008BIM\x04\x04\x00\x00", uint32(14), "\x1c\x02\x5a\x00\x08"+place+"\x00"), plain.Bytes()[2:], movieWithLocation())
}

func pngWithLocation(t testing.TB) []byte {
	var plain bytes.Buffer
	check(t, png.Encode(&plain, sunset()))
	chunk := func(text string) []byte {
		return bytesOf(binary.BigEndian, uint32(len(text)-4), text, crc32.ChecksumIEEE([]byte(text)))
	}
	const header = 33
	return slices.Concat(plain.Bytes()[:header], chunk("eXIf"+string(exifWithLocation(binary.LittleEndian))),
		chunk("iTXtXML:com.adobe.xmp\x00\x00\x00\x00\x00"+xmpWithLocation), chunk("tEXtexif:GPSLatitude\x00"+place), plain.Bytes()[header:])
}

// What servers get of a photo or a video has no location, and the same length, pixels, orientation and camera. Other files stay as they are.
func TestLocationIsRemoved(t *testing.T) {
	tier.Nightly(t, "page")
	ada := open(t, startCluster(t, 1).url).signUp("ada")
	room, _ := ada.roomAndThread()
	exif := exifWithLocation(binary.LittleEndian)
	located := []diskFile{
		onDisk(t, "photo.jpg", jpegWithLocation(t)),
		onDisk(t, "photo.png", pngWithLocation(t)),
		onDisk(t, "photo.webp", bytesOf(binary.LittleEndian, "RIFF", uint32(12+len(exif)), "WEBPEXIF", uint32(len(exif)), exif)),
		onDisk(t, "photo.heic", slices.Concat(movieBox("ftyp", "heic", uint32(0)), movieBox("mdat", uint32(6), "Exif\x00\x00", exif, xmpWithLocation))),
		onDisk(t, "photo.dng", exif),
		onDisk(t, "video without a suffix", movieWithLocation()),
	}
	others := []diskFile{
		onDisk(t, "photos.tar", slices.Concat(make([]byte, 512), jpegWithLocation(t))),
		onDisk(t, "cut off.jpg", jpegWithLocation(t)[:40]),
	}
	room.choose(slices.Concat(located, others)...)
	ada.sees(".notes", "and 3 more")
	ada.keys("\r")
	ada.until(latestMessages + ".length === 1")
	got := value[[]struct {
		Width, Height int
		Bytes         []byte
	}](ada, `Promise.all(`+latestMessages+`[0].files.map(async (f) =>
		({ ...f, bytes: btoa(String.fromCharCode(...new Uint8Array(await (await fetch('/api/files/' + f.key)).arrayBuffer()))) })))`)

	for i, f := range located {
		if b := got[i].Bytes; bytes.Contains(b, []byte(place)) || len(b) != len(f.bytes) || bytes.Count(b, []byte(harmless)) != bytes.Count(f.bytes, []byte(harmless)) {
			t.Errorf("%s has become %q", f.path, b)
		}
	}
	for i, f := range located[:2] {
		before, _, err := image.Decode(bytes.NewReader(f.bytes))
		check(t, err)
		after, _, err := image.Decode(bytes.NewReader(got[i].Bytes))
		check(t, err)
		if !reflect.DeepEqual(before, after) {
			t.Errorf("%s has other pixels", f.path)
		}
	}
	if photo := got[0]; photo.Width != 240 || photo.Height != 320 {
		t.Errorf("the photo is shown with %d×%d pixels, want 240×320", photo.Width, photo.Height)
	}
	for i, f := range others {
		if !bytes.Equal(got[len(located)+i].Bytes, f.bytes) {
			t.Errorf("%s was changed", f.path)
		}
	}
}
