package chatmodel

// This file finds the parts of a text in which a name counts as a mention, as specified in
// docs/reference/message-syntax.md.

import "strings"

// stripCodeAndLinks returns text with each code span, code block and link replaced by a space.
func stripCodeAndLinks(text string) string {
	kept := []byte{' '}
	for text != "" {
		rest, found := cutCodeOrLink(text, kept[len(kept)-1])
		switch {
		case found:
			kept = append(kept, ' ')
		case text[0] == '`':
			rest = strings.TrimLeft(text, "`")
			kept = append(kept, ' ')
		case text[0] == '@' && strings.IndexByte(alphanumeric, kept[len(kept)-1]) < 0:
			// A link can't start inside a name.
			rest = strings.TrimLeft(text[1:], alphanumeric+punctuation)
			kept = append(kept, text[:len(text)-len(rest)]...)
		default:
			kept = append(kept, text[0])
			rest = text[1:]
		}
		text = rest
	}
	return string(kept)
}

func cutCodeOrLink(text string, before byte) (rest string, found bool) {
	switch {
	case text[0] == '`':
		return cutCode(text)
	case text[0] == '[':
		return cutLabelledLink(text[1:])
	case strings.IndexByte(alphanumeric, before) >= 0:
		return "", false
	}
	_, isAddress := cutAny(text, "http://", "https://")
	if _, www := cutAny(text, "www."); !isAddress && (!www || strings.IndexByte("./-", before) >= 0) {
		return "", false
	}
	beyondASCII := false
	for i, r := range text {
		if r <= ' ' || strings.ContainsRune("<>\"`", r) || (r == '@' && beyondASCII) {
			return text[i:], true
		}
		beyondASCII = r > 127
	}
	return "", true
}

func cutCode(text string) (rest string, found bool) {
	code := strings.TrimLeft(text, "`")
	fence := strings.TrimSuffix(text, code)
	if len(fence) >= 3 {
		_, rest, found = strings.Cut(code, "```")
		return strings.TrimLeft(rest, "`"), found
	}
	code, rest, found = strings.Cut(code, fence)
	return rest, found && !strings.ContainsAny(code, "`\n") && !strings.HasPrefix(rest, "`")
}

func cutLabelledLink(text string) (rest string, found bool) {
	label, target, _ := strings.Cut(text, "](")
	url, known := cutAny(target, "http://", "https://", "mailto:")
	if !known || label == "" || strings.ContainsAny(label, "[]\n") {
		return "", false
	}
	depth := 1
	for i, r := range url {
		depth += strings.Count(string(r), "(") - strings.Count(string(r), ")")
		if depth == 0 || depth > 2 || r <= ' ' {
			return url[i+1:], depth == 0 && i > 0
		}
	}
	return "", false
}

// cutAny removes the first matching prefix, ignoring case.
func cutAny(text string, prefixes ...string) (rest string, found bool) {
	for _, prefix := range prefixes {
		if len(text) >= len(prefix) && lowerASCII(text[:len(prefix)]) == prefix {
			return text[len(prefix):], true
		}
	}
	return "", false
}

// isLatin reports whether r is one of the non-ASCII letters and accents that docs/internals/rules/conversations.md lists.
func isLatin(r rune) bool {
	within := func(first, last rune) bool { return first <= r && r <= last }
	isAccent := within(0x300, 0x36f) || within(0x1ab0, 0x1aff) || within(0xfe20, 0xfe2f)
	isRare := within(0x2c60, 0x2c7f) || within(0xa720, 0xa7ff) || within(0xab30, 0xab6f) || within('ﬀ', 'ﬆ')
	isCommon := (within('À', 'ʻ') && r != '×' && r != '÷') || within('ᴀ', 'ỿ')
	isOrdinal := r == 'ª' || r == 'º'
	return isCommon || isOrdinal || isAccent || isRare
}
