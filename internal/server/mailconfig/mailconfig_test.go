package mailconfig_test

import (
	"os"
	"strings"
	"testing"

	"parley/internal/server/mailconfig"
	"parley/internal/testing/encodingtest"
	"parley/internal/testing/mailtest"
)

// A password is the same in every supported encoding, and anything but one line of text is rejected.
func TestParsePassword(t *testing.T) {
	for file, want := range map[string]string{
		"ü b": "ü b", "\ufeffü b\r\n": "ü b", "\xff\xfe\xfc\x00 \x00b\x00\r\x00\n\x00": "ü b",
		"": "", " \n": "", "user\npassword": "", "\xfc b": "", strings.Repeat("x", 5000): "",
	} {
		if got, err := mailconfig.ParsePassword(strings.NewReader(file)); got != want || (err != nil) != (want == "") {
			t.Errorf("%.20q: got %q, %v; want %q", file, got, err, want)
		}
	}
}

// A relay needs a host and a port.
func TestParseServer(t *testing.T) {
	for text, want := range map[string]string{
		" SMTP.example.test:0587 ": "smtp.example.test:587", "[::1]:465": "[::1]:465",
		"example.test": "", ":25": "", "a:0": "", "a:65536": "", "smtp://a:25": "", "me@a:25": "", "a\r\nb:25": "",
	} {
		if got, err := mailconfig.ParseServer(text); got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// A private key in the CA file doesn't reach the replicated configuration.
func TestParseCAKeepsOnlyCertificates(t *testing.T) {
	c := mailtest.NewCertificate(t)
	key, _ := os.ReadFile(c.KeyFile)
	file := "\ufeff" + strings.ReplaceAll(c.CA+string(key), "\n", "\r\n")
	if got, err := mailconfig.ParseCA(strings.NewReader(file)); got != c.CA {
		t.Errorf("got %q, %v", got, err)
	}
	if _, err := mailconfig.ParseCA(strings.NewReader(string(key))); err == nil {
		t.Error("a file without a certificate was accepted")
	}
}

// A password survives being stored and read again.
func FuzzParsePassword(f *testing.F) {
	f.Add("\ufeff \ufeffsecret\r\n")
	f.Fuzz(func(t *testing.T, file string) {
		if password, err := mailconfig.ParsePassword(strings.NewReader(file)); err == nil {
			if again, err := mailconfig.ParsePassword(strings.NewReader(password + "\n")); again != password {
				t.Errorf("%q became %q, %v", password, again, err)
			}
		}
	})
}

// The password and CA files may have a byte order mark, CRLF or UTF-16.
func TestFileEncodings(t *testing.T) {
	encodingtest.Check(t, "a Tür\n", func(file string) (string, error) {
		return mailconfig.ParsePassword(strings.NewReader(file))
	})
	encodingtest.Check(t, mailtest.NewCertificate(t).CA, func(file string) (string, error) {
		return mailconfig.ParseCA(strings.NewReader(file))
	})
}
