package bucket

import (
	"strings"
	"testing"
)

// urls has the spelling of each good URL, or a part of the error for a bad one.
var urls = map[string]string{
	" HTTPS://S3.example.com/chat/ ":                           "https://s3.example.com/chat",
	"https://s3.example.com/chat/a/b/?style=host&region=eu-1":  "https://s3.example.com/chat/a/b?region=eu-1&style=host",
	"http://127.0.0.1:8333/chat":                               "http://127.0.0.1:8333/chat",
	"http://[::1]:8333/chat":                                   "http://[::1]:8333/chat",
	"http://localhost/chat":                                    "http://localhost/chat",
	"http://192.0.2.1/chat?plain-http=yes":                     "http://192.0.2.1/chat?plain-http=yes",
	"http://192.0.2.1/chat":                                    "use https://",
	"http://localhost.example.com/chat":                        "use https://",
	"s3://chat/SECRET":                                         "does not say which service",
	"chat":                                                     "has the form",
	"https://s3.example.com":                                   "does not include a bucket",
	"https://s3.example.com:99999/chat":                        "port",
	"https://chat.s3.eu-west-1.amazonaws.com/files":            "after the host",
	"https://s3.example.com/c":                                 "3 to 63",
	"https://s3.example.com/chat/../SECRET":                    "prefix",
	"https://s3.example.com/chat/a//b":                         "prefix",
	"https://key:SECRET@s3.example.com/chat":                   "must not contain credentials",
	"https://key:SECRET/+%@s3.example.com/chat":                "must not contain credentials",
	"https://key:SECRET/chat":                                  "has the form",
	"https://s3.example.com/chat?secret_key=SECRET":            "only these options",
	"https://s3.example.com/chat?X-Amz-Signature=SECRET&%zz=1": "only these options",
}

// A URL has one spelling. One that is unsafe or unclear is refused, and not repeated.
func TestParse(t *testing.T) {
	for text, want := range urls {
		l, err := Parse(text)
		isSpelledRight := err == nil && l.String() == want
		isRefusedSafely := err != nil && strings.Contains(err.Error(), want) && !strings.Contains(err.Error(), "SECRET")
		if !isSpelledRight && !isRefusedSafely {
			t.Errorf("%q gives %v, %v; want %q", text, l, err, want)
		}
	}
}

// What was parsed is parsed alike from its spelling, and Split undoes Join.
func FuzzParse(f *testing.F) {
	for text := range urls {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		l, err := Parse(text)
		if err != nil {
			return
		}
		again, err := Parse(l.Join("x").String())
		if folder, name := again.Split(); err != nil || folder != l || name != "x" {
			t.Errorf("%q is spelled %q, which gives %v, %v", text, l, again, err)
		}
	})
}
