package importer

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"parley/internal/sys/bounded"
	"parley/internal/text/textfile"
)

// Match maps a user in the export to an existing Parley account.
type Match struct {
	Slack, Account string // Slack is a user ID, name or email address
	Line           int
}

var (
	matchLine = regexp.MustCompile(`^(.*?)(?:->|[\s,;=])+([^\s,;=]+)[\s,;]*$`)
	// matchComment allows a leading quote, because a spreadsheet saves a comment as a cell and quotes it if it contains
	// a comma.
	matchComment = regexp.MustCompile(`(^|[\s,;])"?#.*`)
	// matchSeparator matches the "sep=" first line that tells Excel which separator a file uses.
	matchSeparator = regexp.MustCompile(`(?i)^"?sep=([^\w\s"]?)"?[\s,;]*$`)
	matchHeader    = regexp.MustCompile(`(?i)^\W*(slack|mattermost)([\s_-]?(id|name|user|email))?\W+(parley|account)(\b|_)`)
	swappedHeader  = regexp.MustCompile(`(?i)^(parley|account).*\b(slack|mattermost)`)
	matchColumns   = regexp.MustCompile(`(?:->|[\s,;=])+`)
)

// ReadMatches parses lines such as "U024BE7LH ada". It also accepts CSV saved by a spreadsheet.
func ReadMatches(file io.Reader) (matches []Match, err error) {
	data, err := bounded.Head(file, maxMatchBytes+1)
	if err != nil {
		return nil, err
	} else if len(data) > maxMatchBytes {
		return nil, newImportError(matchHint, "the file is larger than %d MiB", maxMatchBytes>>20)
	} else if bytes.HasPrefix(data, []byte("PK\x03\x04")) {
		return nil, newImportError("save it as CSV", "the file is a zip or a spreadsheet, not text")
	}
	text, _ := textfile.Decode(data) // Check reports NUL bytes, with their line
	separator := ","
	var n, parsed int
	for line := range strings.SplitSeq(text, "\n") {
		n++
		switch {
		case strings.TrimLeft(line, "\t ,;") == "": // a spreadsheet may save a million empty rows
			continue
		case len(line) > maxMatchLineBytes:
			return nil, newImportError(matchHint, "line %d is longer than %d KiB", n, maxMatchLineBytes>>10)
		}
		if parsed++; parsed > maxMatchLines {
			return nil, newImportError(matchHint, "the file has more than %d lines that are not empty", maxMatchLines)
		}
		if fault, hint := textfile.Check(line); fault != "" {
			return nil, newImportError(hint, "line %d %s", n, fault)
		}
		line = strings.TrimSpace(spaceNormalizer.Replace(line))
		if named := matchSeparator.FindStringSubmatch(line); named != nil && len(matches) == 0 {
			separator = cmp.Or(named[1], separator)
			continue
		}
		line = matchComment.ReplaceAllString(strings.ReplaceAll(line, separator, ","), "")
		if line = strings.TrimSpace(line); strings.Trim(line, "\t ,;\"\x1a") == "" ||
			(len(matches) == 0 && matchHeader.MatchString(line)) {
			continue
		}
		fields := matchLine.FindStringSubmatch(strings.TrimLeft(line, ",; \t")) // a table may begin with empty columns
		if fields == nil || unquote(fields[1]) == "" {
			return nil, newImportError(matchHint, "line %d has only %.100q", n, line)
		}
		matches = append(matches, Match{unquote(fields[1]), unquote(fields[2]), n})
	}
	return matches, nil
}

const (
	maxMatchLines     = 200_000 // no Slack channel has this many members
	maxMatchBytes     = 32 << 20
	maxMatchLineBytes = 64 << 10
)

// spaceNormalizer replaces special spaces and removes the invisible characters that come from copying a web page or
// concatenating files.
var spaceNormalizer = strings.NewReplacer("\u00a0", " ", "\u202f", " ", "\u3000", " ", "\u200b", "", "\ufeff", "")

func unquote(field string) string {
	return strings.TrimPrefix(strings.Trim(field, "\"'‘’“”„ "), "@")
}

const matchHint = "each line must contain an ID, name or email address from the export, followed by the name of a Parley account"

// resolveMatch returns the user that a match refers to, or nil. An ID takes precedence over a name or email address,
// which is an error if several users share it.
func (p *people) resolveMatch(m Match) (*person, error) {
	if i, known := p.byID[m.Slack]; known && i != noAuthor {
		return p.all[i], nil
	}
	if p.byMatchKey == nil {
		p.indexForMatches()
	}
	switch found := p.byMatchKey[matchKey(m.Slack)]; len(found) {
	case 0:
		return nil, nil
	case 1:
		return found[0], nil
	default:
		return nil, m.lineError("use the user's ID instead", "%q matches both %q and %q in the export",
			m.Slack, found[0].id, found[1].id)
	}
}

func (p *people) indexForMatches() {
	p.byMatchKey = map[string][]*person{}
	for _, who := range p.all {
		if !who.inUserList {
			continue
		}
		for _, key := range slices.Compact([]string{matchKey(who.slackName), matchKey(who.email)}) {
			p.byMatchKey[key] = append(p.byMatchKey[key], who)
		}
	}
}

// matchKey is the same for names that differ only in case or in Unicode normal form.
func matchKey(name string) string {
	return strings.Map(func(r rune) rune {
		lowest := r
		for other := unicode.SimpleFold(r); other != r; other = unicode.SimpleFold(other) {
			lowest = min(lowest, other)
		}
		return lowest
	}, norm.NFC.String(name))
}

// has reports whether the export has a user with this ID, name or email address.
func (p *people) has(name string) bool {
	who, ambiguous := p.resolveMatch(Match{Slack: name})
	return who != nil || ambiguous != nil
}

// unmatchedError explains a line whose Slack user or Parley account doesn't exist.
func (p *people) unmatchedError(m Match, isAccount func(name string) bool) error {
	columns := matchColumns.Split(m.Slack, -1)
	inExport := p.has(m.Slack)
	hasMoreColumns := len(columns) > 1 && (p.has(unquote(columns[0])) || strings.ContainsAny(m.Slack, ",;\t"))
	neitherFits := !inExport && !hasMoreColumns && !isAccount(m.Account)
	switch {
	case p.has(m.Account) && (isAccount(m.Slack) || neitherFits):
		return m.lineError(matchHint, "the columns appear to be swapped: %q is in the export, and must come before %q",
			m.Account, m.Slack)
	case inExport:
		return m.lineError("to see all accounts, run parleyd user list", "no account named %q exists", m.Account)
	case hasMoreColumns:
		return m.lineError(matchHint+". Remove the other columns, or start them with #", "it has more than two columns")
	case swappedHeader.MatchString(m.Slack + " " + m.Account):
		return m.lineError(matchHint, "the columns are swapped: %q must come before %q", m.Account, m.Slack)
	case m.Line == 1:
		return m.lineError(matchHint+". If the line is a heading, start it with #", "the export has no user named %q",
			m.Slack)
	}
	return m.lineError(matchHint, "the export has no user named %q", m.Slack)
}

func (m Match) lineError(hint, format string, args ...any) error {
	return newImportError(hint, "line %d of the match file: %s", m.Line, fmt.Sprintf(format, args...))
}
