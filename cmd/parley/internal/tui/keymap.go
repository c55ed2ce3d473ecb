package tui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// keymap holds the key bindings of all actions.
type keymap struct {
	bindings
	path string // of the key bindings file; empty if unavailable
}

// binding is an action and its current keys.
type binding struct {
	action
	boundKeys []string
	// customKeys lists the bound keys that are not this action's defaults. They take precedence over other actions'
	// defaults.
	customKeys []string
	line       int // line in the key bindings file, or 0 for the defaults
}

type bindings []*binding

func defaultKeys() (k keymap) {
	for _, a := range actionTable() {
		k.bindings = append(k.bindings, &binding{action: a, boundKeys: strings.Fields(a.keys)})
	}
	return k
}

// named returns the binding of an action, or nil.
func (list bindings) named(name string) *binding {
	if i := slices.IndexFunc(list, func(b *binding) bool { return b.name == name }); i >= 0 {
		return list[i]
	}
	return nil
}

// forKey returns the binding that handles a key, or nil.
func (list bindings) forKey(key string) (first *binding) {
	for _, b := range list {
		if slices.Contains(b.customKeys, key) {
			return b
		}
		if first == nil && slices.Contains(b.boundKeys, key) {
			first = b
		}
	}
	return first
}

// label returns the short label of the first key that triggers the named action among these bindings, or "" if none
// does.
func (list bindings) label(name string) string {
	b := cmp.Or(list.named(name), &binding{})
	for _, key := range b.boundKeys {
		if list.forKey(key) == b {
			return shortLabel(key)
		}
	}
	return ""
}

// keyName returns the name of an action's first key for use in a sentence, such as Ctrl+K.
func (k keymap) keyName(name string) string {
	switch b := k.named(name); {
	case b == nil:
		panic(fmt.Sprintf("tui: there is no action %q", name))
	case len(b.boundKeys) == 0:
		return "(no key for " + name + ")"
	default:
		return longLabel(b.boundKeys[0])
	}
}

var keyLabels = map[string]string{"up": "↑", "down": "↓", "left": "←", "right": "→", "pgup": "PgUp", "pgdown": "PgDn"}

// cutModifiers splits ctrl+alt+k into ctrl+alt+ and k. The key itself may be +.
func cutModifiers(key string) (modifiers, base string) {
	i := strings.LastIndexByte(key[:len(key)-1], '+') + 1
	return key[:i], key[i:]
}

func longLabel(key string) (label string) {
	modifiers, base := cutModifiers(key)
	if modifiers == "" && isCharacter(base) {
		return base
	}
	for modifier := range strings.SplitAfterSeq(modifiers, "+") {
		label += capitalized(modifier)
	}
	return label + cmp.Or(keyLabels[base], capitalized(base))
}

// shortLabel returns the compact name of a key for the key hint bar and the F1 help.
func shortLabel(key string) string {
	switch modifiers, base := cutModifiers(key); {
	case modifiers == "ctrl+" && isCharacter(base):
		return "^" + capitalized(base)
	case key == "shift+tab":
		return "⇧Tab"
	}
	return longLabel(key)
}

func isCharacter(key string) bool { return len([]rune(key)) == 1 }

func capitalized(word string) string {
	letters := []rune(word)
	first := min(1, len(letters))
	return strings.ToUpper(string(letters[:first])) + string(letters[first:])
}
