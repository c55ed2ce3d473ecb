package chat

import (
	"slices"
	"strings"

	"parley/core/chat/internal/chars"
)

// maxName is how long a name may be, in bytes.
const maxName = 32

// validName says whether an account may be called so: an ASCII letter or digit, then letters,
// digits, '.', '_', '-'. That shuts out look-alikes, control characters, and the day on which two
// binaries with different Unicode tables disagree.
func validName(name string) bool {
	if len(name) == 0 || len(name) > maxName || !chars.IsAlphanumeric(name[0]) {
		return false
	}
	for i := range len(name) {
		if c := name[i]; !chars.IsAlphanumeric(c) && c != '.' && c != '_' && c != '-' {
			return false
		}
	}
	return !reservedName(name)
}

func reservedName(name string) bool {
	return chars.Fold(name) == "parley" || chars.Fold(name) == "system"
}

// Key is what a name is unique by: two spellings of one name have the same.
func Key(name string) string { return chars.Fold(name) }

func (s *State) removeKey(key string) {
	if i, found := slices.BinarySearchFunc(s.byKey, key, compareKey); found {
		s.byKey = slices.Delete(s.byKey, i, i+1)
	}
}

// Lookup finds the account now called name.
func (s *State) Lookup(name string) (UID, bool) {
	if a := s.names[chars.Fold(name)]; a != nil {
		return a.uid, true
	}
	return 0, false
}

// Name is what an account is called, or was until it was deleted; empty if there never was one.
func (s *State) Name(uid UID) (name string, deleted bool) {
	if a := s.byUID(uid); a != nil {
		return a.name, a.ended != 0
	}
	return "", false
}

// List gives names in the order of their keys: those whose key begins with the folded prefix, byte
// by byte, from behind the key of after on; at most limit, and never more than the settings' page.
func (s *State) List(prefix, after string, limit int) (names []string, more bool) {
	return s.ListFor(0, prefix, after, limit)
}

// ListFor is List with only the accounts that the viewer sees. No account has the uid 0, which sees all.
func (s *State) ListFor(viewer UID, prefix, after string, limit int) (names []string, more bool) {
	by := s.byUID(viewer)
	prefix, after = chars.Fold(prefix), chars.Fold(after)
	if limit <= 0 || limit > s.settings.PageAccounts {
		limit = s.settings.PageAccounts
	}
	from, _ := slices.BinarySearchFunc(s.byKey, prefix, compareKey)
	if after != "" {
		behind, found := slices.BinarySearchFunc(s.byKey, after, compareKey)
		if found {
			behind++
		}
		from = max(from, behind)
	}
	for _, a := range s.byKey[from:] {
		if !strings.HasPrefix(a.key, prefix) {
			break
		}
		if by != nil && !s.sees(by, a) {
			continue
		}
		if len(names) >= limit {
			return names, true
		}
		if names == nil {
			names = make([]string, 0, min(limit, len(s.byKey)-from))
		}
		names = append(names, a.name)
	}
	return names, false
}
