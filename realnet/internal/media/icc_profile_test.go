package media

import (
	"bytes"
	"io"
	"slices"
	"testing"
)

func someProfile(space string, size uint32) []byte {
	p := append(be32(size), make([]byte, 500)...)
	copy(p[16:], space)
	copy(p[36:], "acsp")
	return p
}

func profileOf(data []byte, kind string) []byte {
	return readICCProfile(io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))), kind)
}

// A preview has the colour profile of its picture, unless that is cut or not for RGB.
func TestPreviewKeepsColourProfile(t *testing.T) {
	good := someProfile("RGB ", 504)
	for kind, picture := range map[string][]byte{"image/jpeg": turnedJPEG(6), "image/png": turnedPNG(6)} {
		plain, _ := previewOf(picture, ShapeFit)
		for _, c := range [][2][]byte{
			{good, good}, {someProfile("CMYK", 504), nil}, {someProfile("RGB ", 505), nil}, {good[:9], nil},
		} {
			preview, err := previewOf(insertICCProfile(picture, c[0]), ShapeFit)
			if err != nil || !bytes.Equal(profileOf(preview, kind), c[1]) || look(t, preview) != look(t, plain) {
				t.Errorf("%s with %.20q: %v, and the profile %.20q", kind, c[0], err, profileOf(preview, kind))
			}
		}
	}
	if got := profileOf(
		slices.Concat(make([]byte, 30), []byte("ICCP\xf8\x01\x00\x00"), good, []byte("VP8 ")), "image/webp",
	); !bytes.Equal(got, good) {
		t.Errorf("a WebP has the profile %.20q", got)
	}
}

// The "50 megapixels" of phones are pictures.
func TestPhonesFitThePixelLimit(t *testing.T) {
	if info := (Info{"image/jpeg", 8192, 6144}); !info.CanDisplayInline() {
		t.Errorf("%+v is a download", info)
	}
}

func FuzzProfile(f *testing.F) {
	f.Add(insertICCProfile(turnedJPEG(1), someProfile("RGB ", 504)))
	f.Add(insertICCProfile(turnedPNG(1), someProfile("RGB ", 504)))
	plain := turnedJPEG(1)
	f.Fuzz(func(t *testing.T, data []byte) {
		for kind := range imageFormats {
			if p := profileOf(data, kind); !bytes.Equal(profileOf(insertICCProfile(plain, p), "image/jpeg"), p) {
				t.Fatalf("a profile of %d bytes is not kept", len(p))
			}
		}
	})
}
