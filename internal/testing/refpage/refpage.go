// Package refpage lets a test keep a page in docs/reference in sync with the code. Only tests import it.
//
// Each page starts with a manually maintained introduction. Everything after the marker is generated.
package refpage

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"
)

const marker = "<!-- The rest of this page is generated. Do not edit it. -->\n"

// Check fails the test unless the page at path contains generated after its marker. If rewrite is set, it updates the
// page instead. command is the command that regenerates the page, which the page's footer mentions.
func Check(t testing.TB, path, command, generated string, rewrite bool) {
	t.Helper()
	page, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	introduction, got, found := strings.Cut(string(page), marker)
	if !found {
		t.Fatalf("%s lacks the line %s", path, marker)
	}
	want := fmt.Sprintf("\n%s\n\n---\n\nThis reference is generated from the code. To regenerate it, run `%s`.\n",
		strings.TrimSpace(generated), command)
	switch {
	case got == want:
	case !rewrite:
		t.Errorf("%s is out of date: run %s\n%s", path, command, firstDifference(got, want))
	case t.Failed():
		t.Errorf("%s is not written while a text is missing", path)
	default:
		if err := os.WriteFile(path, []byte(introduction+marker+want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// firstDifference describes the first line in which two unequal texts differ.
func firstDifference(page, code string) string {
	for {
		a, pageRest, _ := strings.Cut(page, "\n")
		b, codeRest, _ := strings.Cut(code, "\n")
		if a != b || pageRest+codeRest == "" {
			return fmt.Sprintf("the page has: %s\nthe code has: %s", a, b)
		}
		page = pageRest
		code = codeRest
	}
}

// Table formats a Markdown table. The cells are Markdown, and the first row is the header.
func Table(rows [][]string) string {
	var text strings.Builder
	for i, row := range rows {
		for _, cell := range row {
			text.WriteString("| " + strings.NewReplacer("|", `\|`, "\n", " ").Replace(cell) + " ")
		}
		text.WriteString("|\n")
		if i == 0 {
			text.WriteString(strings.Repeat("|---", len(row)) + "|\n")
		}
	}
	return text.String()
}

var markdownSyntax = regexp.MustCompile("(?m)[\\\\`*<~$]|^[#>+]|\\b_|_\\b")

// Escape escapes plain text so that Markdown renders it literally.
func Escape(text string) string { return markdownSyntax.ReplaceAllString(text, `\$0`) }

// Code formats a name or value as inline code. It returns "" for empty text.
func Code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}
