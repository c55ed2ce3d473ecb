package importer

import (
	"strings"
	"testing"

	"parley/internal/testing/encodingtest"
)

// Comments and Excel's line about the separator are skipped, however an editor or a spreadsheet writes them.
func TestMatchesSkipCommentsAndSeparators(t *testing.T) {
	for _, text := range []string{
		"U1\tada\t# the boss", "\t# people\nU1 ada", "U1;ada;# the boss", `U1,ada,"# boss, once"`,
		"\"# a, b\",\nU1,ada",
		"\ufeffsep=;\r\nSlack;Parley\r\nU1;ada", "\"sep=,\"\nU1,ada", "SEP=\t\nU1\tada",
		"sep=|\nU1|ada", "sep=;;\nU1;ada",
		"Slack,Parley\rU1,ada\r", "# people\rU1 ada", ",Slack,Parley\n,U1,,ada",
		"\xff\xfeU\x001\x00 \x00a\x00d\x00a\x00", "slack_id,parley_name\n\ufeff“U1”,ada\u200b",
	} {
		got, err := ReadMatches(strings.NewReader(text))
		if err != nil || len(got) != 1 || got[0].Slack != "U1" || got[0].Account != "ada" {
			t.Errorf("%q: %v, %v", text, got, err)
		}
	}
}

// A name is found whether its accents are letters of their own or not.
func TestMatchesIgnoreNormalForm(t *testing.T) {
	p := &people{all: []*person{{slackName: "jos\u00e9", inUserList: true}, {slackName: "zoe\u0308", inUserList: true}}}
	if !p.has("jose\u0301") || !p.has("Zo\u00eb") || p.has("jose") {
		t.Error("only the same letters with the same accents are a match")
	}
}

// A match file may have a byte order mark, CRLF or UTF-16.
func TestMatchFileEncodings(t *testing.T) {
	encodingtest.Check(t, "U1,ada\nZoë,zoe\n", func(file string) ([]Match, error) {
		return ReadMatches(strings.NewReader(file))
	})
}

// Empty rows are skipped at no cost, and a file past a limit gets a short error that names the limit.
func TestMatchFileLimits(t *testing.T) {
	got, err := ReadMatches(strings.NewReader(strings.Repeat(",\n", 1<<20) + "U1,ada"))
	if err != nil || len(got) != 1 || got[0].Line != 1<<20+1 {
		t.Errorf("after a million empty rows: %v, %v", got, err)
	}
	for want, text := range map[string]string{
		"longer than 64 KiB":     strings.Repeat("x", 120_000),
		"line 1 has only":        strings.Repeat("x", 2000),
		"more than 200000 lines": strings.Repeat("#\n", maxMatchLines+1),
		"is larger than 32 MiB":  strings.Repeat("\n", maxMatchBytes+1),
	} {
		_, err := ReadMatches(strings.NewReader(text))
		if err == nil || !strings.Contains(err.Error(), want) || len(err.Error()) > 200 {
			t.Errorf("got %.300v, want %q", err, want)
		}
	}
}
