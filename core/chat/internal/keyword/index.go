// Package keyword finds the accounts that have one of their keywords in a message.
//
// All accounts share one index. A search therefore costs one lookup per word of the message, however many accounts there
// are and however many keywords they have.
//
// The chat depends on the result, so this package uses its own tables instead of the toolchain's, and any change needs a
// new feature level.
package keyword

import (
	"slices"
	"strings"

	"parley/core/chat/internal/textscan"
)

// Rules selects how keywords are compared with a text.
type Rules uint8

// The rules of each feature level.
const (
	Level14 Rules = iota // see visible.go and tokens.go
	Level13              // see level13.go
)

// keys returns the forms in which a stored keyword is indexed. Older clients stored a list with non-ASCII commas as one
// keyword, so there may be several.
func (r Rules) keys(word string) (keys []string) {
	if r == Level13 {
		return []string{foldAtLevel13(word)}
	}
	for _, part := range strings.FieldsFunc(word, IsComma) {
		if key := Key(part); key != "" {
			keys = append(keys, key)
		}
	}
	return keys
}

// readings returns the forms in which a message body is searched.
func (r Rules) readings(body string) []string {
	if r == Level13 {
		return []string{foldAtLevel13(body)}
	}
	return visibleReadings(body)
}

// tokenLength returns the length of the first token of a key or reading, which must not be empty. A token is a word or
// any other single character. A keyword matches whole tokens, so "cat" is not found in "category", but a Chinese or
// Japanese keyword is found anywhere.
func (r Rules) tokenLength(text string) int {
	if r == Level13 {
		return tokenLengthAtLevel13(text)
	}
	if i := strings.IndexByte(text[1:], tokenStart); i >= 0 {
		return 1 + i
	}
	return len(text)
}

// Index contains the keywords of all accounts. The zero value is empty. Its maps are never iterated, so it is
// deterministic.
type Index struct {
	Rules Rules // may be changed only while the index is empty

	// entries contains each key, and each of its prefixes that ends with a token.
	entries   map[string]*entry
	byAccount map[uint64][]string // the keys of each account that has keywords
}

// entry is a keyword, or the start of a longer one.
type entry struct {
	accounts []uint64 // the accounts that have exactly this keyword, in ascending order
	uses     int      // how many keywords equal this text or start with it; always positive
}

// IsEmpty reports whether no account has a keyword.
func (x *Index) IsEmpty() bool { return len(x.entries) == 0 && len(x.byAccount) == 0 }

// Set replaces the keywords of an account. None of them may be empty.
func (x *Index) Set(uid uint64, words []string) {
	for _, key := range x.byAccount[uid] {
		e := x.entries[key]
		i, _ := slices.BinarySearch(e.accounts, uid)
		e.accounts = slices.Delete(e.accounts, i, i+1)
		x.countPrefixes(key, -1)
	}
	delete(x.byAccount, uid)
	if x.entries == nil {
		x.entries = map[string]*entry{}
		x.byAccount = map[uint64][]string{}
	}
	for _, word := range words {
		keys := x.Rules.keys(word)
		x.byAccount[uid] = append(x.byAccount[uid], keys...)
		for _, key := range keys {
			x.countPrefixes(key, 1)
			e := x.entries[key]
			i, _ := slices.BinarySearch(e.accounts, uid)
			e.accounts = slices.Insert(e.accounts, i, uid)
		}
	}
}

func (x *Index) countPrefixes(key string, delta int) {
	for end := 0; end < len(key); {
		end += x.Rules.tokenLength(key[end:])
		e := x.entries[key[:end]]
		if e == nil {
			e = &entry{}
			x.entries[strings.Clone(key[:end])] = e
		}
		e.uses += delta
		if e.uses == 0 {
			delete(x.entries, key[:end])
		}
	}
}

// Matches returns, for each keyword in a message body, the ascending UIDs of the accounts that have it. The lists belong
// to the index, because copying them would cost more the more accounts there are.
func (x *Index) Matches(body string) (lists [][]uint64) {
	found := map[*entry]bool{} // keeps a repeated keyword from adding its accounts again
	for _, text := range x.Rules.readings(body) {
		for start := 0; start < len(text); {
			if x.Rules == Level13 && textscan.PrefixLength(text[start:], "http://", "https://") > 0 {
				start += textscan.URLLength(text[start:])
				continue
			}
			next := start + x.Rules.tokenLength(text[start:])
			for end := next; ; end += x.Rules.tokenLength(text[end:]) {
				e := x.entries[text[start:end]]
				if e != nil && len(e.accounts) > 0 && !found[e] {
					found[e] = true
					lists = append(lists, e.accounts)
				}
				if e == nil || end == len(text) {
					break
				}
			}
			start = next
		}
	}
	return lists
}
