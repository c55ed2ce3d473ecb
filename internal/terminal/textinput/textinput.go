// Package textinput reads input with package textio and rejects anything that is not valid text.
package textinput

import (
	"io"

	"parley/internal/terminal/problem"
	"parley/internal/terminal/textio"
	"parley/internal/text/textfile"
)

// Reader reads messages, passwords and the configuration.
type Reader = textio.Reader

// MaxBytes limits a line, and a text that is read whole.
const MaxBytes = textio.MaxBytes

// NewReader returns a Reader for the text in source.
func NewReader(source io.Reader) *Reader { return textio.NewReader(source) }

// UnixLines normalises the line endings in a text. See [textio.UnixLines].
func UnixLines(s string) string { return textio.UnixLines(s) }

// Check returns an error that locates the problem if s is not valid text. what names s in the message, such as "the
// password".
func Check(what, s string) *problem.Error {
	fault, hint := textfile.Check(s)
	if fault == "" {
		return nil
	}
	p := problem.Refusal(0, "E_BAD_TEXT", problem.Details{}).Local()
	p.Text = what + " " + fault
	p.Hint = hint
	return p
}

// CheckBody rejects, before sending, a message body that no cluster would accept. The servers may enforce a lower size
// limit.
func CheckBody(body string) error {
	switch {
	case body == "":
		return problem.Refusal(0, "E_EMPTY", problem.Details{}).Local()
	case len(body) > 64<<10:
		return problem.Refusal(0, "E_TOO_LARGE", problem.Details{}).Local()
	}
	if p := Check("the message", body); p != nil {
		return p
	}
	return nil
}
