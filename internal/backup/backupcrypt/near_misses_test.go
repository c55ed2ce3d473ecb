package backupcrypt

import (
	"strings"
	"testing"

	"filippo.io/age"

	"parley/internal/testing/encodingtest"
)

// A text that is nearly a key works, or its error says what it is. No error repeats a key.
func TestNearMissesOfKeys(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	fill := strings.NewReplacer("PUB", key.Recipient().String(), "SEC", key.String()).Replace
	check := func(text, want string, err error) {
		t.Helper()
		if (err == nil) != (want == "") ||
			(err != nil && (!strings.Contains(err.Error(), want) || IsSecret(err.Error()))) {
			t.Errorf("%q: %v, want %q", text, err, want)
		}
	}
	hybrid, err := age.GenerateHybridIdentity() // the default of age-keygen 1.4
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range map[string]string{
		hybrid.Recipient().String():          "",
		hybrid.Recipient().String()[:1000]:   "mistyped",
		hybrid.Recipient().String() + ",PUB": "keys of one kind",
		hybrid.String():                      "the secret key",
		"\ufeff# ada, at home\r\nPUB\r\n":    "",
		"PUB\t# ada":                         "",
		`"PUB"; 'PUB'`:                       "",
		"PUB\n # PUB has left":               "",
		"PUB # bob PUB":                      "inside a comment",
		"PUB # ada, PUB":                     "inside a comment",
		"# ada PUB":                          "inside a comment",
		"# public key: PUB\nSEC":             "the secret key",
		"/etc/parley/recipients":             "a file path",
		"my keys.txt":                        "a file path",
		"Public key: PUB":                    "other text",
		"KEY=PUB":                            "other text",
		"ssh-ed25519 AAAA/b ada@example.com": "SSH key",
		"PUBx":                               "mistyped",
	} {
		_, err := ParseRecipients(fill(text))
		check(text, want, err)
	}
	for text, want := range map[string]string{
		"# public key: PUB\rSEC\r":            "",
		"# public key: PUB SEC":               "inside a comment",
		`# public key: PUB\nSEC`:              "inside a comment",
		"# public key: PUB":                   "has no key",
		`"SEC"`:                               "other text",
		"KEY=SEC":                             "other text",
		"SEC # ada":                           "other text",
		"-----BEGIN OPENSSH PRIVATE KEY-----": "SSH",
	} {
		_, err := ReadIdentities(strings.NewReader(fill(text)))
		check(text, want, err)
	}
}

// A key file may have a byte order mark, CRLF or UTF-16.
func TestIdentityEncodings(t *testing.T) {
	key, err := age.GenerateX25519Identity()
	if err != nil {
		t.Fatal(err)
	}
	encodingtest.Check(t, "# Zoë\n"+key.String()+"\n", func(file string) (Identities, error) {
		return ReadIdentities(strings.NewReader(file))
	})
}
