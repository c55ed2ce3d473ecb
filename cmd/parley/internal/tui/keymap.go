package tui

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// keymap says which keys each action has.
type keymap struct {
	bindings
	path string // of the file that changes them; empty if there is no place for one
}

// binding is an action with its present keys.
type binding struct {
	action
	bound []string
	added []string // those of bound that are not among its defaults. They come before any other action's defaults
	line  int      // of the file, which has changed them; 0: none has
}

type bindings []*binding

func defaultKeys() (k keymap) {
	for _, a := range actionTable() {
		k.bindings = append(k.bindings, &binding{action: a, bound: strings.Fields(a.keys)})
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

// of returns the binding that gets a key, or nil.
func (list bindings) of(key string) (first *binding) {
	for _, b := range list {
		if slices.Contains(b.added, key) {
			return b
		}
		if first == nil && slices.Contains(b.bound, key) {
			first = b
		}
	}
	return first
}

// label names the first key that gives an action among these. It is empty if none does.
func (list bindings) label(name string) string {
	b := cmp.Or(list.named(name), &binding{})
	for _, key := range b.bound {
		if list.of(key) == b {
			return shortLabel(key)
		}
	}
	return ""
}

// spelled names the key of an action for a sentence, such as Ctrl+K.
func (k keymap) spelled(name string) string {
	switch b := k.named(name); {
	case b == nil:
		panic(fmt.Sprintf("tui: there is no action %q", name))
	case len(b.bound) == 0:
		return "(no key for " + name + ")"
	default:
		return longLabel(b.bound[0])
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

// shortLabel is for the key line and F1.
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
