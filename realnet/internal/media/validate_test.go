package media

import (
	"bytes"
	"fmt"
	"image"
	"image/color/palette"
	"image/gif"
	"slices"
	"strings"
	"testing"
)

func animatedGIF() []byte {
	frame := image.NewPaletted(image.Rect(0, 0, 16, 16), palette.Plan9)
	var b bytes.Buffer
	_ = gif.EncodeAll(&b, &gif.GIF{Image: []*image.Paletted{frame, frame, frame}, Delay: []int{5, 5, 5}})
	return b.Bytes()
}

func wholePictures() map[string][]byte {
	m := quarters(64, 32, "RGBW")
	all := map[string][]byte{"png": asPNG(m), "jpeg": asJPEG(m), "gif": asGIF(m), "animated gif": animatedGIF()}
	for _, name := range []string{
		"animated.webp", "lossless.webp", "lossy-transparent.webp", "lossy.webp", "turned.webp",
	} {
		all[name] = testdata(name)
	}
	return all
}

// emptyScans is a progressive JPEG. Each of its scans has 14 bytes, and makes the decoder visit every block.
func emptyScans(side, scans int) []byte {
	const (
		start    = "\xff\xd8"
		quantize = "\xff\xdb\x00\x43\x00"
		frame    = "\xff\xc2\x00\x0b\x08%s%[1]s\x01\x01\x11\x00"
		huffman  = "\xff\xc4\x00\x14\x10\x01%s\xe0" // one code, which ends a run of 16,384 blocks
		scan     = "\xff\xda\x00\x08\x01\x01\x00\x01\x3f\x10\x00\x00\x00\x00"
		end      = "\xff\xd9"
	)
	return []byte(start + quantize + strings.Repeat("\x01", 64) + fmt.Sprintf(frame,
		[]byte{byte(side >> 8), byte(side)}) +
		fmt.Sprintf(huffman, make([]byte, 15)) + strings.Repeat(scan, scans) + end)
}

// A whole picture passes, and no beginning of it does.
func TestCutOffPicturesAreRefused(t *testing.T) {
	for name, file := range wholePictures() {
		if err := ValidateImage(file, 64); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		for n := len(file) - 1; n >= 0; n -= 1 + (len(file)-n)/8 {
			if ValidateImage(file[:n], 64) == nil {
				t.Errorf("%s passes with %d of %d bytes", name, n, len(file))
			}
		}
	}
}

// A refusal says what the file is.
func TestCheckWholeNamesTheCause(t *testing.T) {
	growing := animatedGIF()
	growing[bytes.LastIndex(growing, []byte("\x2c\x00\x00\x00\x00\x10\x00"))+6] = 0x40 // the last frame's width
	for _, c := range []struct {
		file []byte
		want string
	}{
		{[]byte(`<svg xmlns="http://www.w3.org/2000/svg"/>`), "holds SVG"},
		{slices.Concat(box("ftyp", []byte("heic\x00\x00\x00\x00mif1heic")), box("meta")), "holds HEIC"},
		{[]byte("just words\n"), "is a text file"},
		{[]byte{1, 2, 0, 255}, "is not a PNG"},
		{claimedPNG(40_000, 25_000, 8), "has 40000×25000 pixels, but the limit is 64×64"},
		{asPNG(quarters(2, 65, "RGBW")), "has 2×65 pixels"},
		{asJPEG(quarters(64, 64, "RGBW"))[:620], "is truncated or corrupt"},
		{growing, "GIF is truncated or corrupt"},
		{emptyScans(64, maxScans+1), "JPEG has more than 100 scans"},
	} {
		if got := fmt.Sprint(ValidateImage(c.file, 64)); !strings.Contains(got, c.want) {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

// Whatever passes has the still picture that readers with reduced motion get.
func FuzzCheckWhole(f *testing.F) {
	for _, file := range wholePictures() {
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		if ValidateImage(file, 64) != nil {
			return
		}
		if _, err := previewOf(file, ShapeFit); err != nil {
			t.Error(err)
		}
	})
}
