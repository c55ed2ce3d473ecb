package invites

import (
	"strings"
	"testing"
)

// Every common way of writing a list gives the same addresses, and a typo is kept for the caller to report.
func TestSplitAddresses(t *testing.T) {
	for list, want := range map[string]string{
		"a@x.org,b@x.org":                         "a@x.org b@x.org",
		"a@x.org\r\nb@x.org\r\n":                  "a@x.org b@x.org",
		"a@x.org; b@x.org":                        "a@x.org b@x.org",
		"a@x.org, b@x.org,":                       "a@x.org b@x.org",
		"\ufeffa@x.org\tb@x.org A@X.org":          "a@x.org b@x.org",
		`"King, Ada" <a@x.org>; Bob Li <b@x.org>`: "a@x.org b@x.org",
		"a@x.org Bob <b@x.org>":                   "a@x.org Bob <b@x.org>",
		" ,;\n":                                   "",
	} {
		if got := strings.Join(SplitAddresses(list), " "); got != want {
			t.Errorf("%q gives %q, want %q", list, got, want)
		}
	}
}
