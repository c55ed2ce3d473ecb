package pasted

import (
	"encoding/base64"
	"slices"
	"strings"
	"testing"
)

const (
	keys = "AAAAAAAAAAAAAAAAAAAAAAA-_BBBBBBBBBBBBBBBBBBBBBBB"
	code = "MDEyMzQ1Njc4OWFiY2RlZg"

	noCode = "parley://a.example:2056,[::1]:2056/#" + keys
	invite = noCode + "." + code
	link   = "https://chat.example/join#" + code
)

var tokens = []string{invite, noCode, link, "https://chat.example/join",
	"parleyd://a.example:2056/#" + keys + "." + code,
	"parley2-" + base64.RawURLEncoding.EncodeToString([]byte(`{"name":"a}","peers":{"n1":"a:1"}}sum!`)),
	"parley3-" + base64.RawURLEncoding.EncodeToString([]byte(`{"settings":{}}sum!`))}

func wrap(text string, width int, between string) string {
	var lines []string
	for line := range slices.Chunk([]byte(text), width) {
		lines = append(lines, string(line))
	}
	return strings.Join(lines, between)
}

// Every kind of token is found, however it is wrapped and whatever stands around it.
func TestTokenInMail(t *testing.T) {
	t.Parallel()
	for _, token := range tokens {
		for _, around := range []string{"%", "%.", "<%>.", `"%"`, "“%”,", "(%)", "`%`", "> %\n> \n> Ada", "[join](%)",
			"parley join '%' --name bob",
			"Hello,\r\nsee https://example.org/help and use %. It lasts a week.\r\n", "\ufeff%\n\nRegards"} {
			for _, between := range []string{"\n", "\r\n  ", "\n> > ", " ", "=\r\n", " \\\n", "\u200b"} {
				for _, width := range []int{1, 7, 20, 25, 30, 60, 84, 85, 200} {
					text := strings.Replace(around, "%", wrap(token, width, between), 1)
					if got := Token(text); got != token {
						t.Fatalf("%q is read as %q", text, got)
					}
				}
			}
		}
	}
	for _, text := range []string{"Https" + link[5:],
		"https://scanner.example/?url=https%3A%2F%2Fchat.example%2Fjoin%23" + code + "&data=1",
		"<" + link + "|" + link + ">", link + "\nRegards"} {
		if got := Token(text); got != link {
			t.Errorf("%q is read as %q", text, got)
		}
	}
}

// A code that is too short or too long is not taken for a whole one, nor for none.
func TestDamagedTokenStaysDamaged(t *testing.T) {
	for _, text := range []string{
		invite[:len(invite)-1], invite + "A", link[:len(link)-1], noCode + "\n." + code[:9], noCode[:len(noCode)-1],
	} {
		if token, found := Find(text); found != Partial {
			t.Errorf("%q is read as %q", text, token)
		}
	}
}

// A complete token that was found once is found again as it is.
func FuzzToken(f *testing.F) {
	for _, token := range tokens {
		f.Add("<" + wrap(token, 30, "\n> ") + ">.")
	}
	f.Fuzz(func(t *testing.T, text string) {
		if token, found := Find(text); found == Complete && Token(token) != token {
			t.Errorf("%q is read as %q, and that as %q", text, token, Token(token))
		}
	})
}
