package textio

import (
	"fmt"
	"io"
	"strings"
	"time"

	"parley/internal/text/textfile"
	"parley/realnet/trust"
)

const (
	pasteGap       = 250 * time.Millisecond // longest pause between lines that were pasted or piped together
	pipeGap        = 5 * time.Second        // longest pause in a pipe after a partial token
	maxLines       = 500
	maxPastedBytes = 32 << 10
)

// Token reads an invite or token that may be wrapped over several lines, and returns it unwrapped. It fails only if the
// input is empty or is not text.
//
// In a pipe, lines after the token are left for the next read, because they may hold a password. At a terminal, Token
// writes its prompts to out and discards the rest of a paste, which would otherwise answer the next prompt.
func (in *Reader) Token(out io.Writer, prompt string) (string, error) {
	r := tokenScanner{in: in, out: io.Discard}
	if in.IsTerminal() {
		r.out = out
	}
	emptyLines := 0
	for more := true; more; more = r.wantsMore() {
		if r.token == "" {
			if emptyLines++; emptyLines > maxLines {
				return "", errOnlyBlank
			}
			fmt.Fprint(r.out, prompt)
		}
		line, err := in.Line()
		if err != nil && r.token == "" {
			return "", err
		} else if err != nil {
			break
		}
		if strings.Contains(line, "\x00") && !in.IsTerminal() {
			return "", textfile.ErrNUL
		}
		r.add(line)
	}
	r.finish()
	return r.token, nil
}

// tokenScanner holds the state of one call to Token.
type tokenScanner struct {
	in    *Reader
	out   io.Writer
	lines []string
	bytes int // total length of lines

	token      string // best candidate so far
	state      trust.TokenState
	tokenLines int // number of lines read up to the end of token
}

func (r *tokenScanner) add(line string) {
	if r.token == "" { // only empty lines so far
		r.lines = nil
	}
	r.lines = append(r.lines, line)
	r.bytes += len(line)
	if token, s := trust.FindToken(strings.Join(r.lines, "\n")); s > r.state || (s == r.state && token != r.token) {
		r.token = token
		r.state = s
		r.tokenLines = len(r.lines)
	}
}

func (r *tokenScanner) wantsMore() bool {
	switch {
	case r.token == "":
		return true
	case r.state == trust.WholeToken || r.bytes >= maxPastedBytes || len(r.lines) >= maxLines:
		return false
	case r.state == trust.PartialToken && !r.in.IsTerminal():
		return r.in.Pending(pipeGap)
	case r.in.Pending(pasteGap):
		return true
	case r.state == trust.PartialToken && strings.TrimSpace(r.lines[len(r.lines)-1]) != "":
		fmt.Fprint(r.out, "The rest of it (Enter if there is none): ")
		return true
	}
	return false
}

// finish pushes back the lines after the token, and discards those that belong to the same paste or quotation.
func (r *tokenScanner) finish() {
	r.in.Unread(r.lines[r.tokenLines:])
	switch {
	case r.state >= trust.CodelessToken && r.token == strings.TrimSpace(r.lines[0]):
		// The token was alone on the first line, so it wasn't pasted from an email. Keep the following input, which was
		// typed ahead or comes from a script.
	case r.in.IsTerminal():
		r.in.Discard(pasteGap)
	default:
		r.skipQuote()
	}
}

// skipQuote skips lines that only close the brackets or quotes around a token, or that continue its ">" quotation.
func (r *tokenScanner) skipQuote() {
	isQuoted := func(line string) bool { return strings.HasPrefix(strings.TrimSpace(line), ">") }
	quoted := isQuoted(r.lines[r.tokenLines-1])
	for n := 0; n < maxLines && r.in.Pending(pasteGap); n++ {
		line, err := r.in.Line()
		if err != nil {
			return
		}
		if closes := strings.Trim(line, " \t>'\"`”’»).") == ""; !closes && !(quoted && isQuoted(line)) {
			r.in.Unread([]string{line})
			return
		}
	}
}
