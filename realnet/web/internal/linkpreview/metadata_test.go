package linkpreview

import (
	"strings"
	"testing"
)

var pages = []struct {
	html, contentType string
	want              metadata
}{
	{`<title>T</title><meta name=description content=D><meta property="og:title" content="a &amp; b">
		<meta property=og:description content=c><meta property=og:image content=/i><meta property=og:image content=/j>`,
		"text/html", metadata{"a & b", "c", "/i"}},
	{"\ufeff<TITLE>\r\n<b>T</b> &lt;</TITLE><META NAME=Description CONTENT=D><svg><title>icon</title></svg>",
		"text/html", metadata{"<b>T</b> <", "D", ""}},
	{"<title>caf\xe9</title>", "text/html; charset=iso-8859-1", metadata{title: "café"}},
	{"<meta charset=shift_jis><title>\x93\xfa\x96\x7b</title>", "text/html", metadata{title: "日本"}},
	{strings.Repeat(" ", 2000) + "<title>café</title>", "text/html", metadata{title: "café"}},
	{"<!-- <title>a</title> --><script>'<title>b</title>'</script><title></title>", "text/html", metadata{}},
	{"", "", metadata{}},
}

// Open Graph properties come first, and texts are decoded from the page's character set.
func TestReadMetadata(t *testing.T) {
	for _, p := range pages {
		if got := readMetadata([]byte(p.html), p.contentType); got != p.want {
			t.Errorf("%.80q: got %q, want %q", p.html, got, p.want)
		}
	}
}

// No page makes the parser panic.
func FuzzReadMetadata(f *testing.F) {
	for _, p := range pages {
		f.Add([]byte(p.html), p.contentType)
	}
	f.Fuzz(func(t *testing.T, page []byte, contentType string) {
		if title := readMetadata(page, contentType).title; title != strings.TrimSpace(title) {
			t.Errorf("the title %q is not trimmed", title)
		}
	})
}
