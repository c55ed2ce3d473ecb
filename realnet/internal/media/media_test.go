package media

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"image"
	"image/color"
	"image/draw"
	"image/gif"
	"image/jpeg"
	"image/png"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// A test picture has four quarters, each of one colour. Their letters describe it: "RGBW" is red and green above blue
// and white. The files in testdata are such pictures of 64×32 pixels, made with cwebp and webpmux.
var colours = map[rune]color.RGBA{'R': {255, 0, 0, 255}, 'G': {0, 255, 0, 255}, 'B': {0, 0, 255, 255},
	'W': {255, 255, 255, 255}, '-': {}}

func quarters(w, h int, letters string) image.Image {
	m := image.NewRGBA(image.Rect(0, 0, w, h))
	for i, letter := range letters {
		draw.Draw(m, image.Rect(i%2*w/2, i/2*h/2, (i%2+1)*w/2, (i/2+1)*h/2), image.NewUniform(colours[letter]),
			image.Point{}, draw.Src)
	}
	return m
}

// look describes an encoded picture by its format, its size and its quarters.
func look(t testing.TB, data []byte) string {
	t.Helper()
	m, name, err := image.Decode(bytes.NewReader(data))
	if err != nil {
		t.Fatal(err)
	}
	w := m.Bounds().Dx()
	h := m.Bounds().Dy()
	letters := []rune("????")
	near := func(a, b uint8) bool { return max(a, b)-min(a, b) < 10 }
	for i := range letters {
		got := color.RGBAModel.Convert(m.At((1+i%2*2)*w/4, (1+i/2*2)*h/4)).(color.RGBA)
		for letter, c := range colours {
			if near(got.R, c.R) && near(got.G, c.G) && near(got.B, c.B) && got.A == c.A {
				letters[i] = letter
			}
		}
	}
	return fmt.Sprintf("%s %d×%d %s", name, w, h, string(letters))
}

func asPNG(m image.Image) []byte {
	var b bytes.Buffer
	_ = (&png.Encoder{CompressionLevel: png.BestSpeed}).Encode(&b, m)
	return b.Bytes()
}

func asJPEG(m image.Image) []byte {
	var b bytes.Buffer
	_ = jpeg.Encode(&b, m, &jpeg.Options{Quality: 95})
	return b.Bytes()
}

func asGIF(m image.Image) []byte {
	var b bytes.Buffer
	frame := image.NewPaletted(m.Bounds(),
		color.Palette{colours['R'], colours['G'], colours['B'], colours['W'], colours['-']})
	draw.Draw(frame, frame.Rect, m, image.Point{}, draw.Src)
	_ = gif.EncodeAll(&b,
		&gif.GIF{Image: []*image.Paletted{frame, image.NewPaletted(frame.Rect, frame.Palette)}, Delay: []int{1, 1}})
	return b.Bytes()
}

func testdata(name string) []byte {
	data, err := os.ReadFile("testdata/" + name)
	if err != nil {
		panic(err)
	}
	return data
}

func be32(values ...uint32) (b []byte) {
	for _, v := range values {
		b = binary.BigEndian.AppendUint32(b, v)
	}
	return b
}

// exif has an orientation, and a text that no preview may have.
func exif(o byte) []byte {
	return []byte("MM\x00*\x00\x00\x00\x08\x00\x01\x01\x12\x00\x03\x00\x00\x00\x01\x00" + string(o) +
		"\x00\x00\x00\x00\x00\x00my home")
}

func turnedJPEG(o byte) []byte {
	plain := asJPEG(quarters(64, 32, "RGBW"))
	return slices.Concat(plain[:2], []byte{0xff, 0xe1, 0, byte(8 + len(exif(o)))}, []byte("Exif\x00\x00"),
		exif(o), plain[2:])
}

func pngChunk(name string, content []byte) []byte {
	named := append([]byte(name), content...)
	return slices.Concat(be32(uint32(len(content))), named, be32(crc32.ChecksumIEEE(named)))
}

func turnedPNG(o byte) []byte {
	plain := asPNG(quarters(64, 32, "RGB-"))
	return slices.Concat(plain[:33], pngChunk("eXIf", exif(o)), plain[33:])
}

// claimedPNG has a header, and no pixels.
func claimedPNG(w, h uint32, depth byte) []byte {
	return slices.Concat([]byte("\x89PNG\r\n\x1a\n"), pngChunk("IHDR", append(be32(w, h), depth, 6, 0, 0, 0)),
		pngChunk("IDAT", nil))
}

// claimedJPEG has a header of 7000×7000 pixels, and a few of them.
func claimedJPEG(marker byte) []byte {
	data := asJPEG(quarters(16, 16, "RGBW"))
	copy(data[bytes.Index(data, []byte{0xff, 0xc0})+1:], []byte{marker, 0, 17, 8, 0x1b, 0x58, 0x1b, 0x58})
	return data
}

func box(name string, content ...[]byte) []byte {
	all := slices.Concat(content...)
	return slices.Concat(be32(uint32(8+len(all))), []byte(name), all)
}

// track is 1920×1080 pixels. a and b begin its matrix.
func track(handler string, a, b uint32) []byte {
	return box("trak", box("tkhd", make([]byte, 40), be32(a, b, 0, -b, a, 0, 0, 0, 1<<30, 1920<<16, 1080<<16)),
		box("mdia", box("mdhd", make([]byte, 24)), box("hdlr", make([]byte, 8), []byte(handler), make([]byte, 13))))
}

// movie has its tracks after its data, as a camera writes them.
func movie(brand string, tracks ...[]byte) []byte {
	return slices.Concat(box("ftyp", []byte(brand+"\x00\x00\x00\x00isom")), be32(1), []byte("mdat"), be32(0, 16+5000),
		make([]byte, 5000), box("moov", tracks...))
}

var (
	sound    = track("soun", 1<<16, 0)
	video    = track("vide", 1<<16, 0)
	portrait = track("vide", 0, 1<<16)
)

var samples = []struct {
	name   string
	data   []byte
	want   Info
	inline bool
}{
	{"PNG", asPNG(quarters(64, 32, "RGBW")), Info{"image/png", 64, 32}, true},
	{"PNG, turned", turnedPNG(8), Info{"image/png", 32, 64}, true},
	{"JPEG, upside down", turnedJPEG(3), Info{"image/jpeg", 64, 32}, true},
	{"JPEG, turned", turnedJPEG(6), Info{"image/jpeg", 32, 64}, true},
	{"JPEG, with no such orientation", turnedJPEG(9), Info{"image/jpeg", 64, 32}, true},
	{"GIF", asGIF(quarters(64, 32, "RGBW")), Info{"image/gif", 64, 32}, true},
	{"WebP", testdata("lossless.webp"), Info{"image/webp", 64, 32}, true},
	{"WebP, animated", testdata("animated.webp"), Info{"image/webp", 64, 32}, true},
	{"WebP, turned", testdata("turned.webp"), Info{"image/webp", 32, 64}, true},
	{"the most pixels", claimedPNG(10_000, 5_000, 8), Info{"image/png", 10_000, 5_000}, true},
	{"a billion pixels", claimedPNG(40_000, 25_000, 8), Info{"image/png", 40_000, 25_000}, false},
	{"2³² pixels", claimedPNG(1<<16, 1<<16, 8), Info{"image/png", 1 << 16, 1 << 16}, false},

	{"MP4", movie("isom", sound, video), Info{"video/mp4", 1920, 1080}, true},
	{"a phone's upright video", movie("qt  ", portrait, sound), Info{"video/quicktime", 1080, 1920}, true},
	{"M4A", movie("M4A ", sound), Info{Type: "audio/mp4"}, true},
	{"an audio book with chapters", movie("M4B ", video, sound), Info{Type: "audio/mp4"}, true},
	{"a phone's voice note", movie("mp42", sound), Info{Type: "audio/mp4"}, true},
	{"3GP", movie("3gp4", sound), Info{Type: "audio/mp4"}, true},
	{"MP3", []byte("ID3\x04\x00\x00\x00\x00\x00\x23"), Info{Type: "audio/mpeg"}, true},
	{"MP3 without a tag", []byte("\xff\xfb\x90\x64\x00"), Info{Type: "audio/mpeg"}, true},
	{"WAV", []byte("RIFF\x24\x00\x00\x00WAVEfmt "), Info{Type: "audio/wav"}, true},
	{"FLAC", []byte("fLaC\x00\x00\x00\x22"), Info{Type: "audio/flac"}, true},
	{"Opus", []byte("OggS\x00\x02" + strings.Repeat("\x00", 20) + "\x01\x13OpusHead\x01\x02"),
		Info{Type: "audio/ogg"}, true},
	{"WebM", []byte("\x1a\x45\xdf\xa3\x9f\x42\x82\x84webm\x42\x87"), Info{Type: "video/webm"}, true},

	{"empty", nil, Info{Type: BinaryType}, false},
	{"HTML", []byte("<!doctype html><script>alert(1)</script>"), Info{Type: BinaryType}, false},
	{"HTML after PNG's signature", []byte("\x89PNG\r\n\x1a\n<html><script>alert(1)</script>"),
		Info{Type: BinaryType}, false},
	{"SVG", []byte(`<svg xmlns="http://www.w3.org/2000/svg" onload="alert(1)"/>`), Info{Type: BinaryType}, false},
	{"PDF", []byte("%PDF-1.7\n"), Info{Type: BinaryType}, false},
	{"text in UTF-16", []byte("\xff\xfeh\x00i\x00"), Info{Type: BinaryType}, false},
	{"no pixels", []byte("GIF89a\x00\x00\x00\x00\x00\x00\x00;"), Info{Type: BinaryType}, false},
	{"HEIC", movie("heic", video), Info{Type: BinaryType}, false},
	{"AVIF", movie("avif", video), Info{Type: BinaryType}, false},
	{"a camera's raw photo", movie("crx ", video), Info{Type: BinaryType}, false},
	{"an unknown brand without tracks", movie("abcd"), Info{Type: BinaryType}, false},
	{"a video that was cut off", movie("isom", video)[:4000], Info{Type: BinaryType}, false},
}

// The bytes decide the type, and the dimensions are those that people see.
func TestDescribe(t *testing.T) {
	for _, s := range samples {
		if got := Describe(bytes.NewReader(s.data), int64(len(s.data))); got != s.want || got.CanDisplayInline() != s.inline {
			t.Errorf("%s: %+v, inline %v; want %+v, %v", s.name, got, got.CanDisplayInline(), s.want, s.inline)
		}
	}
}

// A type that another version has stored is not shown.
func TestUnknownTypesAreNotInline(t *testing.T) {
	for _, kind := range []string{"", "text/html", "image/svg+xml", "image/apng", "video/x-m4v", "audio/x"} {
		if (Info{kind, 1, 1}).CanDisplayInline() {
			t.Errorf("%q is inline", kind)
		}
	}
}

// memoryFile is a File.
type memoryFile struct {
	io.ReaderAt
	kept  sync.Map
	keeps atomic.Int32
}

func (f *memoryFile) Preview(kind string, draw func() ([]byte, error)) ([]byte, error) {
	if data, ok := f.kept.Load(kind); ok {
		return data.([]byte), nil
	}
	data, err := draw()
	if err == nil {
		f.kept.Store(kind, data)
		f.keeps.Add(1)
	}
	return data, err
}

func (f *memoryFile) Key() string { return fmt.Sprintf("%p", f) }
func (f *memoryFile) Open() error { return nil }

func previewOf(data []byte, shape PreviewShape) ([]byte, error) {
	return previewer.Preview(context.Background(), &memoryFile{ReaderAt: bytes.NewReader(data)},
		int64(len(data)), shape)
}

// A preview is upright, fits its shape, keeps transparency, and has no metadata.
func TestPreview(t *testing.T) {
	framed := image.NewRGBA(image.Rect(0, 0, 96, 32)) // only its middle has colours
	draw.Draw(framed, image.Rect(32, 0, 64, 32), quarters(32, 32, "RGBW"), image.Point{}, draw.Src)
	noise := image.NewGray(image.Rect(0, 0, 400, 300))
	random := rand.New(rand.NewPCG(1, 1))
	for i := range noise.Pix {
		noise.Pix[i] = uint8(random.IntN(200))
	}
	for i, c := range []struct {
		data  []byte
		shape PreviewShape
		want  string
	}{
		{turnedJPEG(1), ShapeFit, "jpeg 64×32 RGBW"},
		{turnedJPEG(2), ShapeFit, "jpeg 64×32 GRWB"},
		{turnedJPEG(3), ShapeFit, "jpeg 64×32 WBGR"},
		{turnedJPEG(4), ShapeFit, "jpeg 64×32 BWRG"},
		{turnedJPEG(5), ShapeFit, "jpeg 32×64 RBGW"},
		{turnedJPEG(6), ShapeFit, "jpeg 32×64 BRWG"},
		{turnedJPEG(7), ShapeFit, "jpeg 32×64 WGBR"},
		{turnedJPEG(8), ShapeFit, "jpeg 32×64 GWRB"},
		{turnedJPEG(6), ShapeSquare, "jpeg 192×192 BRWG"},
		{turnedPNG(6), ShapeFit, "png 32×64 BR-G"},
		{asPNG(framed), ShapeSquare, "png 192×192 RGBW"},
		{asPNG(quarters(1600, 50, "RGB-")), ShapeFit, "png 800×25 RGB-"},
		{asPNG(quarters(2, 4000, "RRBB")), ShapeFit, "png 1×800 RRBB"},
		{asPNG(noise), ShapeFit, "jpeg 400×300 ????"},
		{asGIF(quarters(64, 32, "RGB-")), ShapeFit, "png 64×32 RGB-"},
		{testdata("lossy.webp"), ShapeFit, "png 64×32 RGBW"},
		{testdata("lossy-transparent.webp"), ShapeFit, "png 64×32 RGB-"},
		{testdata("lossless.webp"), ShapeFit, "png 64×32 RGB-"},
		{testdata("animated.webp"), ShapeFit, "png 64×32 RGB-"},
		{testdata("turned.webp"), ShapeFit, "png 32×64 BRWG"},
	} {
		preview, err := previewOf(c.data, c.shape)
		if err != nil {
			t.Errorf("%d: %v", i, err)
		} else if got := look(t, preview); got != c.want || bytes.Contains(preview, []byte("my home")) {
			t.Errorf("%d: %s, want %s without metadata", i, got, c.want)
		}
	}
}

// What would exhaust the server is refused by its header, with the limit.
func TestPreviewRefusals(t *testing.T) {
	hugeFrame := testdata("animated.webp")
	copy(hugeFrame[bytes.Index(hugeFrame, []byte("ANMF"))+14:], "\xff\x3f\x00\xff\x3f\x00")
	for want, data := range map[string][]byte{
		"40000×25000 pixels, and the limit is 52 million": claimedPNG(40_000, 25_000, 8),
		"takes 381 MiB, and the limit is 256 MiB":         claimedPNG(10_000, 5_000, 16),
		"takes 352 MiB":                claimedJPEG(0xc2),
		"takes 1716 MiB":               claimedPNG(50_000_000, 1, 8),
		"larger than its animation":    hugeFrame,
		"not a PNG, JPEG, GIF or WebP": movie("isom", video),
		"unexpected EOF":               claimedPNG(10, 10, 8),
	} {
		if _, err := previewOf(data, ShapeFit); !errors.Is(err, ErrNoPreview) || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Many who ask at once cause one decode. That also holds for a picture that cannot be decoded.
func TestPreviewIsMadeOnce(t *testing.T) {
	for _, data := range [][]byte{turnedJPEG(1), turnedJPEG(1)[:700]} {
		f := &memoryFile{ReaderAt: bytes.NewReader(data)}
		var asking sync.WaitGroup
		for range 10 {
			asking.Go(func() { _, _ = previewer.Preview(t.Context(), f, int64(len(data)), ShapeSquare) })
		}
		asking.Wait()
		if f.keeps.Load() != 1 {
			t.Errorf("%d previews were made of %d bytes", f.keeps.Load(), len(data))
		}
	}
}

type readerFunc func([]byte, int64) (int, error)

func (f readerFunc) ReadAt(p []byte, at int64) (int, error) { return f(p, at) }

// While one picture is decoded, another waits. A disk's error is not kept as the picture's fault.
func TestOneDecodeAtATime(t *testing.T) {
	reading := make(chan struct{}, 100)
	fail := make(chan struct{})
	errDisk := errors.New("the disk failed")
	slow := &memoryFile{ReaderAt: readerFunc(func([]byte, int64) (int, error) {
		reading <- struct{}{}
		<-fail
		return 0, errDisk
	})}
	first := make(chan error)
	go func() { _, err := previewer.Preview(t.Context(), slow, 1000, ShapeFit); first <- err }()
	<-reading
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 {
		_, err := previewer.Preview(ended, &memoryFile{ReaderAt: bytes.NewReader(turnedJPEG(1))}, 100, ShapeFit)
		if !errors.Is(err, context.Canceled) {
			t.Errorf("the second did not wait: %v", err)
		}
	}
	close(fail)
	if err := <-first; !errors.Is(err, errDisk) || slow.keeps.Load() != 0 {
		t.Errorf("the first: %v, and %d were kept", err, slow.keeps.Load())
	}
}

// A picture whose decode took too long is refused for some minutes, and then gets its preview.
func TestTimeoutIsForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		data := turnedJPEG(1)
		delay := decodeTimeout
		f := &memoryFile{ReaderAt: readerFunc(func(p []byte, at int64) (int, error) {
			time.Sleep(delay)
			return bytes.NewReader(data).ReadAt(p, at)
		})}
		for i, want := range []error{ErrNoPreview, ErrNoPreview, nil} {
			if _, err := previewer.Preview(t.Context(), f, int64(len(data)), ShapeFit); !errors.Is(err, want) {
				t.Errorf("request %d: got %v, want %v", i, err, want)
			}
			delay = 0
			time.Sleep(slowRetryDelay * 2 / 3)
		}
	})
}

// A photo is the upright middle of its picture, is never enlarged, and has no metadata.
func TestPhoto(t *testing.T) {
	for want, data := range map[string][]byte{
		"jpeg 32×32 BRWG": turnedJPEG(6), "png 512×512 RGBW": asPNG(quarters(520, 600, "RGBW")),
	} {
		made, err := SanitizePhoto(bytes.NewReader(data), int64(len(data)))
		if err != nil {
			t.Fatal(err)
		}
		if got := look(t, made); got != want || bytes.Contains(made, []byte("Exif")) {
			t.Errorf("%s, want %s without metadata", got, want)
		}
	}
}

// A decoder's panic is an error, and a decoder that has had its time gets no more bytes.
func TestDecoderIsContained(t *testing.T) {
	data := turnedJPEG(1)
	faulty := imageFormat{decode: func(*io.SectionReader) (image.Image, error) { panic("a bug") }}
	if _, err := renderPreview(
		io.NewSectionReader(bytes.NewReader(data), 0, 10), faulty, Info{}, ShapeFit,
	); !strings.Contains(fmt.Sprint(err), "a bug") {
		t.Errorf("a panic gave %v", err)
	}
	late := io.NewSectionReader(&deadlineReader{r: bytes.NewReader(data)}, 0, int64(len(data)))
	if _, err := renderPreview(
		late, imageFormats["image/jpeg"], Info{}, ShapeFit,
	); !strings.Contains(fmt.Sprint(err), "more than 30s") {
		t.Errorf("a late decoder gave %v", err)
	}
}

// No file makes a parser panic, gets a type outside the list, or gets a preview of another size than its
// dimensions say.
func FuzzDescribeAndPreview(f *testing.F) {
	for _, s := range samples {
		f.Add(s.data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		file := io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data)))
		describeMovie(file, "video/mp4") // here no panic is recovered
		jpegBitsPerPixel(file)
		info := Describe(file, file.Size())
		if info.Type != BinaryType && browserTypes[info.Type] != info.Type {
			t.Fatalf("the type is %q", info.Type)
		}
		if max(info.Width, info.Height) > 100 { // they would only slow the search
			return
		}
		preview, err := previewOf(data, ShapeFit)
		switch {
		case err == nil && !strings.Contains(look(t, preview), fmt.Sprintf(" %d×%d ", info.Width, info.Height)):
			t.Fatalf("%+v has the preview %s", info, look(t, preview))
		case err != nil && (!errors.Is(err, ErrNoPreview) || strings.Contains(err.Error(), "the decoder failed")):
			t.Fatal(err)
		}
	})
}

// The preview of a phone's photo, of 12 million pixels.
func BenchmarkPreview(b *testing.B) {
	data := asJPEG(quarters(4000, 3000, "RGBW"))
	b.ReportAllocs()
	for b.Loop() {
		if _, err := previewOf(data, ShapeFit); err != nil {
			b.Fatal(err)
		}
	}
}

var previewer = NewPreviewer()
