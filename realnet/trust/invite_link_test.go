package trust

import (
	"fmt"
	"strings"
	"testing"
)

const linkCode = "MDEyMzQ1Njc4OWFiY2RlZg"

// A link that is damaged, or would bring keys in clear text, is refused before anything is asked.
func TestBadInviteLinks(t *testing.T) {
	for link, why := range map[string]string{
		"http://chat.example/join#" + linkCode:       "without TLS",
		"https://chat.example/#" + linkCode:          "not a valid invite",
		"https://chat.example/join#" + linkCode[:20]: "incomplete",
	} {
		_, _, err := parseInviteLink(link)
		if said := fmt.Sprint(err); !strings.Contains(said, why) || strings.Contains(said, linkCode[:8]) {
			t.Errorf("%s: %v", link, err)
		}
	}
}

// What is asked for the servers never holds the code.
func FuzzInviteLink(f *testing.F) {
	f.Add("https://chat.example/join#" + linkCode)
	f.Fuzz(func(t *testing.T, link string) {
		if page, code, err := parseInviteLink(link); err == nil &&
			(strings.Contains(page, "#") || (code != nil && len(code) != 16)) {
			t.Errorf("page %q, code %x", page, code)
		}
	})
}
