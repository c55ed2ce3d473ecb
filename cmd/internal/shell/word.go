// Package shell quotes arguments for commands that users copy into a POSIX shell.
package shell

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Word quotes a text, if a shell would not read it back as one word.
func Word(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Path is Word for a file's name, which a program must not take for a flag.
func Path(path string) string {
	if len(path) > 1 && path[0] == '-' {
		path = "./" + path
	}
	return Word(path)
}

// Text is Word for a sentence. It takes double quotes where those are enough, so that apostrophes stay readable.
func Text(text string) string {
	if strings.ContainsAny(text, "\"$`\\!") {
		return Word(text)
	}
	return `"` + text + `"`
}
