//go:build slow || nightly

package slackimport

import (
	"strings"
	"testing"
)

// Comments and Excel's line about the separator are skipped, however an editor or a spreadsheet writes them.
func TestMatchesSkipCommentsAndSeparators(t *testing.T) {
	for _, text := range []string{
		"U1\tada\t# the boss", "\t# people\nU1 ada", "U1;ada;# the boss", `U1,ada,"# boss, once"`, "\"# a, b\",\nU1,ada",
		"\ufeffsep=;\r\nSlack;Parley\r\nU1;ada", "\"sep=,\"\nU1,ada", "SEP=\t\nU1\tada", "sep=|\nU1|ada", "sep=;;\nU1;ada",
	} {
		got, err := ReadMatches(strings.NewReader(text))
		if err != nil || len(got) != 1 || got[0].Slack != "U1" || got[0].Account != "ada" {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}
