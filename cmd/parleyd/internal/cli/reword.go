package cli

import (
	"fmt"
	"io"

	"parley/cmd/parleyd/internal/wording"
)

// Scripts may match a released message, so only a terminal gets its new wording. Never pass these functions text that a
// user wrote, except as a value inside a message.

// Reword returns the clearer terminal wording of a message if the writer is a terminal, and otherwise the original
// message.
func Reword(w io.Writer, message string) string {
	if endsAtTerminal(w) {
		return wording.Reword(message)
	}
	return message
}

// RewordLines is like Reword, but treats each line of a report as a message.
func RewordLines(w io.Writer, report string) string {
	if endsAtTerminal(w) {
		return wording.RewordLines(report)
	}
	return report
}

func endsAtTerminal(w io.Writer) bool {

	return isTerminal(w)
}

// Printf is like fmt.Fprintf, but rewords the message if w is a terminal.
func Printf(w io.Writer, format string, args ...any) (int, error) {
	return io.WriteString(w, Reword(w, fmt.Sprintf(format, args...)))
}

// Println is like fmt.Fprintln, but rewords the message if w is a terminal.
func Println(w io.Writer, message string) (int, error) {
	return fmt.Fprintln(w, Reword(w, message))
}

// PrintLines is like Println, but rewords each line separately.
func PrintLines(w io.Writer, report string) (int, error) {
	return fmt.Fprintln(w, RewordLines(w, report))
}
