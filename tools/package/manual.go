package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"
)

// Man pages are generated from the output of help --all. cobra's own generator needs the command tree, so using it would
// link a Markdown parser into both programs.

var summaries = map[string]string{"parley": "Chat through a Parley cluster", "parleyd": "Run and manage Parley servers"}

// addManual adds the man pages for a command and for all its subcommands and help topics.
func (r *release) addManual(command []string, summary string) error {
	help, err := output(filepath.Join(r.hostBin, command[0]), slices.Concat([]string{"help", "--all"}, command[1:])...)
	if err != nil {
		return err
	}
	title := strings.Join(command, "-")
	var related []string
	if len(command) > 1 {
		related = append(related, strings.Join(command[:len(command)-1], "-"))
	}
	description, reference, _ := strings.Cut(help, "\nUsage:\n")
	synopsis, reference, _ := strings.Cut(reference, "\n\n")
	page := fmt.Sprintf(".TH %s 1 %s \"Parley %s\"\n.nh\n.ad l\n.SH NAME\n%s \\- %s\n",
		strings.ToUpper(title), r.date.Format(time.DateOnly), r.version, escape(title), escape(summary))
	if synopsis != "" {
		page += ".SH SYNOPSIS\n" + verbatim(synopsis)
	}
	page += ".SH DESCRIPTION\n" + prose(description)
	for _, s := range section.FindAllStringSubmatch(reference+"\n", -1) {
		heading := s[1]
		body := strings.TrimRight(s[2], "\n")
		page += ".SH " + strings.ToUpper(heading) + "\n"
		if heading == "Examples" || heading == "Aliases" {
			page += verbatim(body)
			continue
		}
		for line := range strings.Lines(body) {
			line = strings.TrimPrefix(strings.TrimSpace(line), strings.Join(command, " ")+" ")
			isFlag := strings.HasSuffix(heading, "Flags")
			gap := " "
			if isFlag {
				gap = "  "
			}
			term, text, _ := strings.Cut(line, gap)
			text = strings.TrimSpace(text)
			page += fmt.Sprintf(".TP\n\\fB%s\\fR\n%s\n", escape(term), escape(text))
			if isFlag || term == "help" || command[len(command)-1] == "completion" {
				continue
			}
			related = append(related, title+"-"+term)
			if err := r.addManual(append(slices.Clone(command), term), text); err != nil {
				return err
			}
		}
	}
	return r.addPage(title, page+".SH SEE ALSO\n"+escape(strings.Join(related, "(1), "))+"(1)\n")
}

// section matches a heading in cobra's help output and the indented lines below it.
var section = regexp.MustCompile(`(?m)^(\S.*):\n((?: .*\n|\n)+)`)

func (r *release) addPage(title, roff string) error {
	var page bytes.Buffer
	zipped := gzip.NewWriter(&page)
	_, err := zipped.Write([]byte(roff))
	return errors.Join(err, zipped.Close(), r.add("share/man/man1/"+title+".1.gz", page.Bytes()))
}

// prose converts text to roff. It lets man reflow paragraphs, except those with indentation or columns.
func prose(text string) (roff string) {
	for paragraph := range strings.SplitSeq(strings.Trim(text, "\n"), "\n\n") {
		if strings.Contains(paragraph, "  ") {
			roff += ".PP\n" + verbatim(paragraph)
		} else {
			roff += ".PP\n" + escape(paragraph) + "\n"
		}
	}
	return roff
}

func verbatim(text string) string { return ".nf\n" + escape(text) + "\n.fi\n" }

// escape stops roff from interpreting text as requests, and from changing characters that users may paste into a shell.
func escape(text string) string {
	return strings.NewReplacer(`\`, `\e`, "-", `\-`, "'", `\(aq`, "`", `\(ga`, "~", `\(ti`, "…", "...", "\n.",
		"\n\\&.").Replace("\n" + text)[1:]
}
