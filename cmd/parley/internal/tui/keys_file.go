package tui

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
)

// This file parses the key bindings file. Each line, such as "go-to = alt+k ctrl+k", replaces the default keys of one
// action.

// maxKeyFileErrors is the maximum number of errors shown. A file with more is probably not a key bindings file.
const maxKeyFileErrors = 8

// useKeys applies the contents of a key bindings file and shows any errors in it.
func (m *model) useKeys(path, text string) {
	var faults []string
	m.keys, faults = parseKeys(text)
	m.keys.path = path
	if len(faults) == 0 {
		return
	}
	m.print("In " + safe.Text(path) + ":")
	m.print(faults[:min(len(faults), maxKeyFileErrors)]...)
	if more := len(faults) - maxKeyFileErrors; more > 0 {
		m.print(fmt.Sprintf("and %d more", more))
	}
	m.print("The other bindings work. " + m.keys.keyName("help") + " lists all actions and keys.")
}

// parseKeys parses a key bindings file. It skips invalid lines, whose actions keep their default keys. The returned
// errors are sanitised for a terminal.
func parseKeys(text string) (k keymap, faults []string) {
	k = defaultKeys()
	var changed bindings
	for i, line := range strings.Split(text, "\n") {
		line, _, _ = strings.Cut(line, "#")
		if strings.TrimSpace(line) == "" {
			continue
		}
		b, err := k.parseLine(line)
		if err == nil {
			err = changed.checkConflicts(b)
		}
		if err != nil {
			faults = append(faults, fmt.Sprintf("line %d: %s", i+1, safe.Line(err.Error(), 200)))
			continue
		}
		b.line = i + 1
		*k.named(b.name) = *b
		changed = append(changed, b)
	}
	for _, b := range changed {
		for _, other := range k.bindings {
			had := len(other.boundKeys)
			other.boundKeys = slices.DeleteFunc(other.boundKeys, func(key string) bool {
				return other.line == 0 && b.displaces(key, other)
			})
			if had > 0 && len(other.boundKeys) == 0 {
				const fault = "line %d uses the only remaining key for %[2]s; add %[2]s = KEY, or %[2]s = none"
				faults = append(faults, fmt.Sprintf(fault, b.line, other.name))
			}
		}
	}
	return k, faults
}

func (k keymap) parseLine(line string) (*binding, error) {
	name, keys, hasEquals := strings.Cut(line, "=")
	name = strings.ToLower(strings.TrimSpace(name))
	words := strings.Fields(spacedPlus.ReplaceAllString(keys, "$1+"))
	switch {
	case !hasEquals || name == "":
		return nil, fmt.Errorf("%.40q is not ACTION = KEYS, such as go-to = alt+k", strings.TrimSpace(line))
	case k.named(name) == nil:
		return nil, k.unknownAction(name)
	case len(words) == 0:
		return nil, fmt.Errorf("missing key; to disable the action, write %s = none", name)
	case len(words) == 1 && strings.EqualFold(unquoted(words[0]), "none"):
		words = nil
	}
	b := &binding{action: k.named(name).action}
	for _, word := range words {
		key, err := parseKey(unquoted(word))
		if err != nil {
			return nil, err
		}
		if (isCharacter(key) || key == "space") && b.scopes&inTextInput != 0 {
			return nil, fmt.Errorf("%q is needed for typing; give %s a key with ctrl or alt", key, name)
		}
		if slices.Contains(b.boundKeys, key) {
			continue
		}
		b.boundKeys = append(b.boundKeys, key)
		if !slices.Contains(strings.Fields(b.keys), key) {
			b.customKeys = append(b.customKeys, key)
		}
	}
	return b, nil
}

var spacedPlus = regexp.MustCompile(`(?i)\b(ctrl|alt|shift|super)\s*\+\s*`)

// unquoted strips list punctuation (quotes and commas) from a word, unless that character is the key itself.
func unquoted(word string) string {
	bare := strings.TrimRight(strings.TrimLeft(word, `"'`), `"',`)
	if bare == "" || (strings.HasSuffix(bare, "+") && !strings.HasSuffix(bare, "++") && bare != "+") {
		return word
	}
	return bare
}

func (k keymap) unknownAction(name string) error {
	var names []string
	for _, b := range k.bindings {
		names = append(names, b.name)
	}
	text := fmt.Sprintf("unknown action %.40q", name)
	if similar := problem.Similar(name, names); len(similar) > 0 {
		text += "; did you mean " + strings.Join(similar, " or ") + "?"
	}
	return errors.New(text)
}

// checkConflicts returns an error if b conflicts with an earlier line.
func (earlier bindings) checkConflicts(b *binding) error {
	for _, other := range earlier {
		if other.name == b.name {
			return fmt.Errorf("line %d already binds %s; list all its keys on one line", other.line, b.name)
		}
		for _, key := range b.boundKeys {
			if slices.Contains(other.boundKeys, key) && (b.displaces(key, other) || other.displaces(key, b)) {
				return fmt.Errorf("line %d already binds %s to %s", other.line, longLabel(key), other.name)
			}
		}
	}
	return nil
}

// displaces reports whether binding a key to this action removes the key from the other action. An action with a wider
// scope keeps its default key in the remaining contexts: with "reply = ctrl+k", that key is still go-to in the draft
// field.
func (b *binding) displaces(key string, other *binding) bool {
	isNarrower := b.scopes&^other.scopes == 0 && b.scopes != other.scopes
	keepsDefault := isNarrower && !slices.Contains(other.customKeys, key)
	return slices.Contains(b.customKeys, key) && b.scopes&other.scopes != 0 && !keepsDefault
}

var (
	modifierNames = []string{"ctrl", "alt", "shift", "super"} // in Bubble Tea's order
	namedKey      = regexp.MustCompile(
		`^((pg)?(up|down)|left|right|home|end|enter|tab|esc|space|backspace|delete|insert|f[1-9]|f1\d)$`,
	)
	keyAliases = map[string]string{
		"control": "ctrl", "option": "alt", "meta": "alt", "cmd": "super", "escape": "esc",
		"return": "enter", "del": "delete",
		"pageup": "pgup", "pagedown": "pgdown", "pgdn": "pgdown", "↑": "up", "↓": "down", "←": "left", "→": "right",
	}
	shortModifier = regexp.MustCompile(`^(\^|⇧|C-|M-|(?i:ctrl-|alt-|shift-))(.+)$`)
	longModifiers = map[string]string{"^": "ctrl", "⇧": "shift", "C-": "ctrl", "M-": "alt"}
	// indistinguishableKeys maps a key to another for which most terminals send the same bytes.
	indistinguishableKeys = map[string]string{"ctrl+i": "Tab", "ctrl+m": "Enter", "ctrl+[": "Esc"}
)

// parseKey converts a key to Bubble Tea's notation. It also accepts the notations of the F1 help and tmux: ^K, C-k.
func parseKey(word string) (string, error) {
	var held []string
	rest := word
	for parts := shortModifier.FindStringSubmatch(rest); parts != nil; parts = shortModifier.FindStringSubmatch(rest) {
		held = append(held, cmp.Or(longModifiers[parts[1]], strings.TrimSuffix(parts[1], "-")))
		rest = parts[2]
	}
	modifiers, base := cutModifiers(rest)
	held = append(held, strings.FieldsFunc(modifiers, func(r rune) bool { return r == '+' })...)
	for i := range held {
		held[i] = canonicalKeyName(held[i])
		if !slices.Contains(modifierNames, held[i]) {
			return "", fmt.Errorf("%.40q is not a key; the modifiers are ctrl, alt, shift and super", word)
		}
	}
	name := canonicalKeyName(base)
	switch isTyped := isCharacter(name) && unicode.IsPrint([]rune(name)[0]); {
	case !isTyped && !namedKey.MatchString(name):
		return "", fmt.Errorf("%.40q is not a key; keys look like ctrl+k, alt+up, shift+tab or f2", word)
	case isTyped && len(held) == 0:
		return base, nil
	case isTyped && slices.Equal(held, []string{"shift"}):
		return strings.ToUpper(base), nil
	}
	key := ""
	for _, modifier := range modifierNames {
		if slices.Contains(held, modifier) {
			key += modifier + "+"
		}
	}
	key += name
	if indistinguishableKeys[key] != "" {
		return "", fmt.Errorf("most terminals cannot tell %s from %s; choose another key",
			longLabel(key), indistinguishableKeys[key])
	}
	return key, nil
}

func canonicalKeyName(word string) string {
	word = strings.ToLower(word)
	return cmp.Or(keyAliases[word], word)
}
