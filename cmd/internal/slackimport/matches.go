package slackimport

import (
	"cmp"
	"fmt"
	"io"
	"regexp"
	"strings"

	"parley/cmd/internal/textio"
)

// Match says that a person of the export has an account already.
type Match struct {
	Slack, Account string // Slack is an id, a name or an email address
	Line           int
}

var (
	matchLine = regexp.MustCompile(`^(.*?)(?:->|[\s,;=])+([^\s,;=]+)[\s,;]*$`)
	// A spreadsheet puts a comment into a cell of its own, and quotes it if it has a comma.
	matchComment = regexp.MustCompile(`(^|[\s,;])"?#.*`)
	// Excel reads the separator from such a first line.
	matchSeparator = regexp.MustCompile(`(?i)^"?sep=([^\w\s"]?)"?[\s,;]*$`)
	matchHeader    = regexp.MustCompile(`(?i)^\W*slack([\s_-]?(id|name|user|email))?\W+(parley|account)\b`)
)

// ReadMatches reads lines such as "U024BE7LH ada", also as a spreadsheet saves them.
func ReadMatches(file io.Reader) (matches []Match, err error) {
	in := textio.NewReader(file)
	unquote := func(field string) string { return strings.TrimPrefix(strings.Trim(field, "\"' \u00a0"), "@") }
	separator := ","
	for n := 1; ; n++ {
		line, err := in.Line()
		if err == io.EOF {
			return matches, nil
		} else if err != nil {
			return nil, err
		}
		if fault, hint := textio.Check(line); fault != "" {
			return nil, refusal(hint, "line %d %s", n, fault)
		}
		if named := matchSeparator.FindStringSubmatch(line); named != nil && len(matches) == 0 {
			separator = cmp.Or(named[1], separator)
			continue
		}
		line = matchComment.ReplaceAllString(strings.NewReplacer("\u00a0", " ", separator, ",").Replace(line), "")
		if line = strings.TrimSpace(line); strings.Trim(line, "\t ,;\"\x1a") == "" || (len(matches) == 0 && matchHeader.MatchString(line)) {
			continue
		}
		fields := matchLine.FindStringSubmatch(line)
		if fields == nil || unquote(fields[1]) == "" {
			return nil, refusal(matchHint, "line %d has only %q", n, line)
		}
		matches = append(matches, Match{unquote(fields[1]), unquote(fields[2]), n})
	}
}

const matchHint = "each line has a person's id, name or email address in Slack, and then the name of their account here"

// matched finds whom a line means. An id counts before a name or an address, which several may have.
func (p *people) matched(m Match) (*person, error) {
	if i, known := p.byID[m.Slack]; known && i != nobody {
		return p.all[i], nil
	}
	var found *person
	for _, who := range p.all {
		if (!strings.EqualFold(who.wanted, m.Slack) && !strings.EqualFold(who.email, m.Slack)) || !who.listed {
			continue
		}
		if found != nil {
			return nil, m.refusal("give the id instead", "%q is both %q and %q in the export", m.Slack, found.id, who.id)
		}
		found = who
	}
	if found == nil {
		return nil, m.refusal(matchHint, "the export has nobody called %q", m.Slack)
	}
	return found, nil
}

func (m Match) refusal(hint, format string, args ...any) error {
	return refusal(hint, "line %d of the matches: %s", m.Line, fmt.Sprintf(format, args...))
}
