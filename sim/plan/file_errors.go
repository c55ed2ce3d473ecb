package plan

// jsonSpace is the whitespace that this file skips when it locates a JSON error. Plans can be written by hand, so
// errors include a line number and a likely cause.

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sort"
	"strings"
	"unicode/utf8"
)

const jsonSpace = " \t\n"

// decodeOne decodes text, which must contain exactly one plan, into p.
func decodeOne(text string, p *Plan) error {
	end, err := decodeFirst(text, p)
	syntax, isSyntax := errors.AsType[*json.SyntaxError](err)
	switch rest := strings.TrimLeft(text[end:], jsonSpace); {
	case err == nil && rest == "":
		return nil
	case err == nil:
		return errorAt(text, len(text)-len(rest),
			syntaxCause("", rest, errors.New("there is more in the file than one")))
	case err == io.EOF:
		return fmt.Errorf("the file is empty: %w", err)
	case err == io.ErrUnexpectedEOF:
		return errorAt(text, len(text), fmt.Errorf("a closing bracket or quote is missing: %w", err))
	case !isSyntax:
		return errorAt(text, offsetOfBadValue(text, err), err)
	}
	_, size := utf8.DecodeLastRuneInString(text[:syntax.Offset]) // the offset is after the invalid character
	at := int(syntax.Offset) - size
	before := strings.TrimRight(text[:at], jsonSpace)
	if strings.HasSuffix(before, ",") && strings.IndexAny(text[at:], "]}") == 0 {
		return errorAt(text, len(before)-1, fmt.Errorf("JSON allows no comma before a closing bracket: %w", err))
	}
	return errorAt(text, at, syntaxCause(before, text[at:], err))
}

func decodeFirst(text string, p *Plan) (end int64, err error) {
	d := json.NewDecoder(strings.NewReader(text))
	d.DisallowUnknownFields()
	err = d.Decode(p)
	return d.InputOffset(), err
}

// syntaxCause adds a likely cause to a common syntax error. The error occurred between before and rest.
func syntaxCause(before, rest string, err error) error {
	beginsWith := func(characters string) bool { return strings.IndexAny(rest, characters) == 0 }
	endsValue := before != "" && strings.ContainsAny(before[len(before)-1:], `"]}0123456789el`)
	switch {
	case beginsWith("/#"):
		return fmt.Errorf("JSON has no comments: %w", err)
	case beginsWith("'‘’“”„"):
		return fmt.Errorf(`JSON has only straight double quotes ("): %w`, err)
	case beginsWith("\u00a0\u200b\ufeff"):
		return fmt.Errorf("this is an invisible character, and no plain space: %w", err)
	case beginsWith(`"{[`) && endsValue:
		return fmt.Errorf("a comma or a colon is missing before this: %w", err)
	}
	return err
}

// offsetOfBadValue locates the value that made valid JSON fail to decode, because encoding/json reports no offset for
// an unknown field or an invalid duration. It searches for the shortest prefix that fails with the same error, and
// returns the offset of that prefix's last value.
func offsetOfBadValue(text string, failure error) int {
	type beginning struct {
		end     int
		closing string // the brackets that make the prefix valid JSON
	}
	var all []beginning
	closing := ""
	d := json.NewDecoder(strings.NewReader(text))
	d.UseNumber()
	for len(all) == 0 || closing != "" {
		token, err := d.Token()
		if err != nil {
			return 0
		}
		switch token {
		case json.Delim('{'):
			closing = "}" + closing
		case json.Delim('['):
			closing = "]" + closing
		case json.Delim('}'), json.Delim(']'):
			closing = closing[1:]
		}
		end := int(d.InputOffset())
		if isKey := strings.HasPrefix(strings.TrimLeft(text[end:], jsonSpace), ":"); !isKey || closing == "" {
			all = append(all, beginning{end, closing})
		}
	}
	first := sort.Search(len(all)-1, func(i int) bool {
		_, err := decodeFirst(text[:all[i].end]+all[i].closing, new(Plan))
		return err != nil && err.Error() == failure.Error()
	})
	return all[first].end - 1
}

func errorAt(text string, offset int, err error) error {
	before := text[:offset]
	column := utf8.RuneCountInString(before[strings.LastIndexByte(before, '\n')+1:]) + 1
	return fmt.Errorf("line %d, column %d: %w", strings.Count(before, "\n")+1, column, err)
}
