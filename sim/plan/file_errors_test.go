package plan_test

import (
	"strings"
	"testing"

	"parley/internal/testing/encodingtest"
	"parley/sim/plan"
)

// An error in a plan's JSON names its line and its cause, whichever line ends the file has.
func TestErrorsNameLineAndCause(t *testing.T) {
	for text, want := range map[string]string{
		"{\n\"seed\": 1,\n}":                        "line 2, column 10: JSON allows no comma",
		"{\"ops\": [\n{},\n\n]}":                    "line 2, column 3: JSON allows no comma",
		"{\n// three\n}":                            "line 2, column 1: JSON has no comments",
		"{}\n# three":                               "line 2, column 1: JSON has no comments",
		"{\n“seed”: 1}":                             "line 2, column 1: JSON has only straight",
		"{\"seed\": 1\n\"voters\": 3}":              "line 2, column 1: a comma or a colon is missing",
		"{\n\"seed\": 1":                            "line 2, column 10: a closing bracket",
		"{\"seed\": 1,\n\"sead\": 2,\n\"ops\": []}": `line 2, column 9: json: unknown field "sead"`,
		"{\"ops\": [{},\n{\"at\": \"soon\"},\n{}]}": "line 2, column 13: read a time",
		"{\n\"voters\": \"3\"\n}":                   "line 2, column 13: json: cannot unmarshal string",
		"{}\n{}":                                    "line 2, column 1: there is more in the file",
		"\n":                                        "the file is empty",
	} {
		for _, end := range []string{"\n", "\r\n", "\r"} {
			saved := "\ufeff" + strings.ReplaceAll(text, "\n", end)
			if _, err := (plan.Catalog{}).Read(strings.NewReader(saved)); err == nil ||
				!strings.Contains(err.Error(), want) {
				t.Errorf("%q: %v, want %q", saved, err, want)
			}
		}
	}
}

// A plan may have a byte order mark, CRLF or UTF-16.
func TestPlanEncodings(t *testing.T) {
	encodingtest.Check(t, "{\n\"voters\": 5\n}\n", func(file string) (plan.Plan, error) {
		return plan.Catalog{}.Read(strings.NewReader(file))
	})
}
