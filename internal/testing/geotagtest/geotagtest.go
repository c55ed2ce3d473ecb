// Package geotagtest generates photos and videos with location metadata, for testing both the web app and the terminal
// client.
package geotagtest

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"image"
	"image/color"
	"image/jpeg"
	"image/png"
	"slices"
)

// File is a sample file.
type File struct {
	Name  string
	Bytes []byte
}

// Files returns one sample in each format. The first two are images that can be decoded.
func Files() []File {
	exif := exifWithLocation(binary.LittleEndian)
	return []File{
		{"photo.jpg", JPEG()},
		{"photo.png", pngWithLocation()},
		{"photo.webp", bytesOf(binary.LittleEndian, "RIFF", uint32(12+len(exif)), "WEBPEXIF", uint32(len(exif)), exif)},
		{"photo.heic", slices.Concat(movieBox("ftyp", "heic", uint32(0)),
			movieBox("mdat", uint32(6), "Exif\x00\x00", exif, xmpWithLocation))},
		{"photo.dng", exif},
		{"video without a suffix", movieWithLocation()},
	}
}

// Place appears in all metadata that reveals a location, and Harmless in the metadata that must be preserved.
const (
	Place    = "48.8584N"
	Harmless = "Acme One"
)

const xmpWithLocation = `<x:xmpmeta><rdf:RDF><rdf:Description exif:GPSLatitude="` + Place + `" tiff:Model="` +
	Harmless + `">` +
	`<photoshop:City>` + Place + `</photoshop:City></rdf:Description></rdf:RDF></x:xmpmeta>`

func bytesOf(order binary.ByteOrder, parts ...any) (b []byte) {
	for _, part := range parts {
		if text, ok := part.(string); ok {
			part = []byte(text)
		}
		b, _ = binary.Append(b, order, part)
	}
	return b
}

// exifWithLocation returns Exif data with a 90° orientation, a camera model and a GPS location.
func exifWithLocation(order binary.ByteOrder) []byte {
	type entry struct {
		Tag, Type    uint16
		Count, Value uint32
	}
	mark := map[binary.ByteOrder]string{binary.LittleEndian: "II", binary.BigEndian: "MM"}[order]
	return bytesOf(order, mark, uint16(42), uint32(8),
		uint16(3), entry{0x110, 2, 9, 68}, []uint16{0x112, 3}, uint32(1), []uint16{6, 0},
		entry{0x8825, 4, 1, 50}, uint32(0),
		uint16(1), entry{2, 5, 3, 78}, uint32(0), Harmless+"\x00\x00", Place+Place+Place)
}

func movieBox(name string, parts ...any) []byte {
	content := bytesOf(binary.BigEndian, parts...)
	return bytesOf(binary.BigEndian, uint32(8+len(content)), name, content)
}

// movieWithLocation returns a video with location metadata after its frames, in both Android's and Apple's format.
func movieWithLocation() []byte {
	item := func(n byte, text string) []byte {
		return movieBox(string([]byte{0, 0, 0, n}), movieBox("data", uint32(1), uint32(0), text))
	}
	return slices.Concat(movieBox("ftyp", "qt  ", uint32(0)), movieBox("mdat", "frames of video"), movieBox("moov",
		movieBox("udta", movieBox("\xa9xyz", uint32(8<<16), Place)),
		movieBox("meta", movieBox("keys", uint32(0), uint32(2), movieBox("mdta", "com.apple.quicktime.model"),
			movieBox("mdta", "com.apple.quicktime.location.ISO6709")),
			movieBox("ilst", item(1, Harmless), item(2, Place)))))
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

// JPEG returns a motion photo: a JPEG with a video appended.
func JPEG() []byte {
	var plain bytes.Buffer
	_ = jpeg.Encode(&plain, sunset(), nil) // writing to a buffer can't fail
	segment := func(marker uint16, parts ...any) []byte {
		content := bytesOf(binary.BigEndian, parts...)
		return bytesOf(binary.BigEndian, marker, uint16(2+len(content)), content)
	}
	return slices.Concat(plain.Bytes()[:2], segment(0xffe1, "Exif\x00\x00", exifWithLocation(binary.BigEndian)),
		segment(0xffe1, "http://ns.adobe.com/xap/1.0/\x00", xmpWithLocation),
		segment(0xffed, "Photoshop 3.0\x008BIM\x04\x04\x00\x00", uint32(14), "\x1c\x02\x5a\x00\x08"+Place+"\x00"),
		plain.Bytes()[2:], movieWithLocation())
}

func pngWithLocation() []byte {
	var plain bytes.Buffer
	_ = png.Encode(&plain, sunset()) // writing to a buffer can't fail
	chunk := func(text string) []byte {
		return bytesOf(binary.BigEndian, uint32(len(text)-4), text, crc32.ChecksumIEEE([]byte(text)))
	}
	const header = 33
	return slices.Concat(plain.Bytes()[:header], chunk("eXIf"+string(exifWithLocation(binary.LittleEndian))),
		chunk("iTXtXML:com.adobe.xmp\x00\x00\x00\x00\x00"+xmpWithLocation), chunk("tEXtexif:GPSLatitude\x00"+Place),
		plain.Bytes()[header:])
}
