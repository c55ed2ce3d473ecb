package released

import (
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The readings and the story compare what the manual promises to a script: exit codes, HTTP statuses, the names and
// types of JSON fields, and the values that identify an object or an error. They ignore wording and all other values.

// output is what a script sees of a reading, or of a step of the story.
type output struct {
	Name string // the command or request
	Code int    // the exit code or the HTTP status
	Text string
}

// compareOutputs returns what the outputs of the same commands have lost since the release.
func (m manual) compareOutputs(was, is []output) (differences []string) {
	for i, old := range was {
		if is[i].Code != old.Code {
			differences = append(differences, fmt.Sprintf("%s: code %d, want %d", old.Name, is[i].Code, old.Code))
			continue
		}
		present := m.factsOf(is[i].Text)
		for _, fact := range slices.Sorted(maps.Keys(m.factsOf(old.Text))) {
			if !present[fact] {
				differences = append(differences, fmt.Sprintf("%s: no %s", old.Name, fact))
			}
		}
	}
	return differences
}

// factsOf describes the documented parts of an output's JSON lines, such as "msg.files[].name (string)" and
// "err.code = E_BLOCKED".
func (m manual) factsOf(text string) map[string]bool {
	facts := map[string]bool{}
	for line := range strings.Lines(text) {
		var value any
		if json.Unmarshal([]byte(line), &value) != nil {
			continue // text for people
		}
		if word, ok := value.(string); ok && m.shows(word) { // a webhook's response
			facts["response "+word] = true
		}
		object, _ := value.(map[string]any)
		kind, _ := object["t"].(string)
		m.addFacts(facts, kind, value)
	}
	return facts
}

// identifier matches a field and its value, if programs branch on that value.
var identifier = regexp.MustCompile(`^((t|v|type|subtype|class|ok) = .*|code = E_\w+|error = [a-z_]+)$`)

func (m manual) addFacts(facts map[string]bool, path string, value any) {
	switch value := value.(type) {
	case []any:
		for _, element := range value {
			m.addFacts(facts, path+"[]", element)
		}
	case map[string]any:
		for name, field := range value {
			if !m.shows(name) || field == nil {
				continue
			}
			fact := fmt.Sprintf("%s = %v", name, field)
			if !identifier.MatchString(fact) {
				fact = fmt.Sprintf("%s (%s)", name, jsonType(field))
			}
			facts[path+"."+fact] = true
			m.addFacts(facts, path+"."+name, field)
		}
	}
}

func jsonType(value any) string {
	switch value.(type) {
	case map[string]any:
		return "object"
	case []any:
		return "array"
	case float64:
		return "number"
	}
	return fmt.Sprintf("%T", value)
}

// A planted change is found if it affects a documented field or a code, and ignored otherwise.
func TestPlantedChangesOfOutputs(t *testing.T) {
	m := manual{words: map[string]bool{"t": true, "code": true, "msg": true, "files": true, "size": true, "ok": true}}
	was := output{Name: "send", Text: `{"t":"err","code":"E_BLOCKED","msg":"no","files":[{"size":1}],"debug":1}
		"ok"
		for people`}
	for _, c := range []struct{ from, to, want string }{
		{`"no"`, `"other words"`, ""},
		{"for people", "other words", ""},
		{`"size":1`, `"size":2,"new":1`, ""},
		{`,"debug":1`, ``, ""},
		{`"msg":`, `"text":`, "send: no err.msg (string)"},
		{`"size":1`, `"size":"1"`, "send: no err.files[].size (number)"},
		{`E_BLOCKED`, `E_DENIED`, "send: no err.code = E_BLOCKED"},
		{`"ok"`, `"done"`, "send: no response ok"},
	} {
		is := output{Text: strings.Replace(was.Text, c.from, c.to, 1)}
		if got := strings.Join(m.compareOutputs([]output{was}, []output{is}), "; "); got != c.want {
			t.Errorf("%s for %s: found %q, want %q", c.to, c.from, got, c.want)
		}
	}
	if got := m.compareOutputs([]output{was}, []output{{Code: 1, Text: was.Text}}); len(got) != 1 {
		t.Errorf("for another exit code: found %q", got)
	}
}
