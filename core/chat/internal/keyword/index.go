// Package keyword finds the accounts that have one of their keywords in a message.
//
// All accounts share one index. A search therefore costs one lookup per word of the message, however many accounts there
// are and however many keywords they have.
package keyword

import (
	"slices"
	"strings"

	"parley/core/chat/internal/textscan"
)

// Index contains the keywords of all accounts. The zero value is empty. Its maps are never iterated, so it is
// deterministic.
type Index struct {
	// entries contains each case-folded keyword, and each of its prefixes that ends with a token.
	entries   map[string]*entry
	byAccount map[uint64][]string // the case-folded keywords of each account that has any
}

// entry is a keyword, or the start of a longer one.
type entry struct {
	accounts []uint64 // the accounts that have exactly this keyword, in no particular order
	uses     int      // how many keywords equal this text or start with it; always positive
}

// IsEmpty reports whether no account has a keyword.
func (x *Index) IsEmpty() bool { return len(x.entries) == 0 && len(x.byAccount) == 0 }

// Set replaces the keywords of an account. None of them may be empty.
func (x *Index) Set(uid uint64, words []string) {
	for _, word := range x.byAccount[uid] {
		e := x.entries[word]
		i := slices.Index(e.accounts, uid)
		e.accounts = slices.Delete(e.accounts, i, i+1)
		x.countPrefixes(word, -1)
	}
	delete(x.byAccount, uid)
	if x.entries == nil {
		x.entries = map[string]*entry{}
		x.byAccount = map[uint64][]string{}
	}
	for _, word := range words {
		word = fold(word)
		x.countPrefixes(word, 1)
		x.entries[word].accounts = append(x.entries[word].accounts, uid)
		x.byAccount[uid] = append(x.byAccount[uid], word)
	}
}

func (x *Index) countPrefixes(word string, delta int) {
	for end := 0; end < len(word); {
		end += tokenLength(word[end:])
		e := x.entries[word[:end]]
		if e == nil {
			e = &entry{}
			x.entries[strings.Clone(word[:end])] = e
		}
		e.uses += delta
		if e.uses == 0 {
			delete(x.entries, word[:end])
		}
	}
}

// AccountsIn returns the ascending UIDs of the accounts that have a keyword in a message body. URLs are skipped.
func (x *Index) AccountsIn(body string) (uids []uint64) {
	text := fold(body)
	found := map[*entry]bool{} // keeps a repeated keyword from adding its accounts again
	for start := 0; start < len(text); {
		if textscan.PrefixLength(text[start:], "http://", "https://") > 0 {
			start += textscan.URLLength(text[start:])
			continue
		}
		next := start + tokenLength(text[start:])
		for end := next; ; end += tokenLength(text[end:]) {
			e := x.entries[text[start:end]]
			if e != nil && len(e.accounts) > 0 && !found[e] {
				found[e] = true
				uids = append(uids, e.accounts...)
			}
			if e == nil || end == len(text) {
				break
			}
		}
		start = next
	}
	slices.Sort(uids)
	return slices.Compact(uids)
}
