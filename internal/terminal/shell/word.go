// Package shell quotes arguments for commands that users copy into a POSIX shell.
package shell

import (
	"regexp"
	"strings"
)

var plainWord = regexp.MustCompile(`^[\w@%+=:,./-]+$`)

// Word quotes text if a shell would not otherwise read it as one literal word.
func Word(text string) string {
	if plainWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Path is like Word, but for a file path. It prefixes "./" to a path that would look like a flag.
func Path(path string) string {
	if len(path) > 1 && path[0] == '-' {
		path = "./" + path
	}
	return Word(path)
}

// Text is like Word, but for a sentence. It uses double quotes where they are safe, so that apostrophes stay readable.
func Text(text string) string {
	if strings.ContainsAny(text, "\"$`\\!") {
		return Word(text)
	}
	return `"` + text + `"`
}
