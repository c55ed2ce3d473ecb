// Package media detects from a file's content whether browsers can display or play it, and generates image previews.
//
// All input is untrusted, so the file name never determines the type, dimensions are checked before pixels are decoded,
// and a panic in a parser is returned as an error.
package media

import (
	"image"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"strings"

	"github.com/bep/imagemeta"
	"github.com/gabriel-vasile/mimetype"
	"golang.org/x/image/webp"
)

// BinaryType is the MIME type of every file that is not an image, audio or video in a format that browsers support.
const BinaryType = "application/octet-stream"

// MaxPixels is the size of the largest image that is displayed. It allows for a phone's "50 megapixels", which are
// slightly more, such as 8160×6144.
const MaxPixels = 52_000_000

// Info describes a file, based only on its content.
type Info struct {
	Type string // a MIME type: image/…, audio/…, video/… or BinaryType

	// Width and Height are the dimensions of an image, or of an MP4 or QuickTime video, after applying its orientation.
	// They are 0 for other files.
	Width, Height uint32
}

// imageFormat holds the decoding functions for one image format.
type imageFormat struct {
	decodeConfig   func(io.Reader) (image.Config, error)
	decode         func(*io.SectionReader) (image.Image, error)
	metadataFormat imagemeta.ImageFormat
}

// imageFormats maps a MIME type to its decoder.
var imageFormats = map[string]imageFormat{
	"image/png":  {png.DecodeConfig, withSmallChunks(png.Decode), imagemeta.PNG},
	"image/jpeg": {jpeg.DecodeConfig, withSmallChunks(jpeg.Decode), imagemeta.JPEG},
	"image/gif":  {gif.DecodeConfig, withSmallChunks(gif.Decode), imagemeta.GIF},
	"image/webp": {webp.DecodeConfig, decodeWebP, imagemeta.WebP},
}

// browserTypes maps the types that package mimetype detects to MIME types that browsers accept. Any other type is
// served as a download: SVG and HTML can run scripts, and most browsers can't display HEIC.
var browserTypes = map[string]string{
	"image/png": "image/png", "image/apng": "image/png", "image/jpeg": "image/jpeg", "image/gif": "image/gif",
	"image/webp": "image/webp",

	"audio/mpeg": "audio/mpeg", "audio/aac": "audio/aac", "audio/flac": "audio/flac", "audio/wav": "audio/wav",
	"audio/ogg": "audio/ogg",
	"audio/mp4": "audio/mp4", "audio/x-m4a": "audio/mp4",

	"video/mp4": "video/mp4", "video/x-m4v": "video/mp4", "video/3gpp": "video/mp4",
	"video/quicktime": "video/quicktime",
	"video/webm":      "video/webm",
}

const (
	sniffBytes     = 4096
	maxHeaderBytes = 16 << 20 // an image's dimensions must appear within this many bytes
)

// Describe determines a file's type and dimensions from its headers, without decoding any pixels. An unreadable or
// unrecognised file has the type BinaryType.
func Describe(r io.ReaderAt, size int64) (info Info) {
	defer func() {
		if recover() != nil {
			info = Info{Type: BinaryType}
		}
	}()
	head := make([]byte, min(size, sniffBytes))
	if n, _ := r.ReadAt(head, 0); n < len(head) {
		return Info{Type: BinaryType}
	}
	kind, known := browserTypes[mimetype.Detect(head).String()]
	f, isPicture := imageFormats[kind]
	switch {
	case !known:
		return Info{Type: BinaryType}
	case strings.HasSuffix(kind, "/mp4") || kind == "video/quicktime":
		return describeMovie(io.NewSectionReader(r, 0, size), kind)
	case !isPicture:
		return Info{Type: kind}
	}
	c, err := f.decodeConfig(io.NewSectionReader(r, 0, min(size, maxHeaderBytes)))
	if err != nil || c.Width <= 0 || c.Height <= 0 {
		return Info{Type: BinaryType}
	}
	w, h := readOrientation(io.NewSectionReader(r, 0, size), f).size(c.Width, c.Height)
	return Info{kind, uint32(w), uint32(h)}
}

// IsDisplayableImage reports whether the file is an image of at most MaxPixels pixels.
func (i Info) IsDisplayableImage() bool {
	_, known := imageFormats[i.Type]
	return known && uint64(i.Width)*uint64(i.Height) <= MaxPixels
}

// CanDisplayInline reports whether a browser may display or play the file. It returns false for any Type that Describe
// can't produce.
func (i Info) CanDisplayInline() bool {
	if strings.HasPrefix(i.Type, "image/") {
		return i.IsDisplayableImage()
	}
	return i.Type != "" && browserTypes[i.Type] == i.Type
}
