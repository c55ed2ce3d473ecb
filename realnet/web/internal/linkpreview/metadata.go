package linkpreview

import (
	"bytes"
	"cmp"
	"strings"
	"unicode/utf8"

	"golang.org/x/net/html"
	"golang.org/x/net/html/atom"
	"golang.org/x/net/html/charset"
)

// metadata is what a page's HTML declares. image is a URL, which may be relative.
type metadata struct{ title, description, image string }

// readMetadata prefers a page's Open Graph properties to its title element and description.
func readMetadata(page []byte, contentType string) metadata {
	// Package charset looks only at the first 1,024 bytes before it falls back to Windows-1252.
	_, guess, isCertain := charset.DetermineEncoding(page, contentType)
	if !isCertain && guess == "windows-1252" && utf8.Valid(page) {
		contentType = "text/html; charset=utf-8"
	}
	text, err := charset.NewReader(bytes.NewReader(page), contentType)
	if err != nil {
		return metadata{}
	}
	found := map[string]string{} // the first value of each meta name, and of "<title>"
	record := func(name, value string) { found[name] = cmp.Or(found[name], strings.TrimSpace(value)) }
	for z := html.NewTokenizer(text); z.Next() != html.ErrorToken; {
		switch tag := z.Token(); {
		case tag.DataAtom == atom.Meta:
			record(strings.ToLower(cmp.Or(attribute(tag, "property"), attribute(tag, "name"))), attribute(tag, "content"))
		case tag.DataAtom == atom.Title && tag.Type == html.StartTagToken && z.Next() == html.TextToken:
			record("<title>", string(z.Text()))
		}
	}
	return metadata{cmp.Or(found["og:title"], found["<title>"]), cmp.Or(found["og:description"], found["description"]),
		found["og:image"]}
}

func attribute(tag html.Token, name string) string {
	for _, a := range tag.Attr {
		if a.Key == name {
			return a.Val
		}
	}
	return ""
}
