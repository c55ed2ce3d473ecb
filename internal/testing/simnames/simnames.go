// Package simnames assigns first names to simulated users. Plans, histories and failure messages are read by programs,
// so they call the first client c0 and its account u0. Human-readable output calls both ada.
package simnames

import (
	"regexp"
	"strconv"
	"strings"
)

var firstNames = strings.Fields("ada bob cy dora eli fay gus hana ivo jo kim lea max nia otto pia quinn rosa sam tess " +
	"uma vic wen xia yuri zoe")

// accountKindPrefixes names the accounts that belong to no client, whose numbers start at 1000, 2000 and 3000.
var accountKindPrefixes = [...]string{1: "guest", 2: "imported", 3: "bot"}

// Person returns the name of client n and of its own account: ada, bob, cy and so on, with ada2 following zoe.
func Person(n int) string {
	if kind := n / 1000; 0 < kind && kind < len(accountKindPrefixes) {
		return accountKindPrefixes[kind] + strconv.Itoa(n%1000+1)
	}
	name := firstNames[n%len(firstNames)]
	if round := n / len(firstNames); round > 0 {
		name += strconv.Itoa(round + 1)
	}
	return name
}

var (
	quoteOrPerson = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|\b[cu](?:0|[1-9][0-9]{0,3})\b`)
	quotedPerson  = regexp.MustCompile(`^"[uU][0-9]{1,4}(,[uU][0-9]{1,4})*"$|^"c[0-9]{1,4}\.[0-9]+"$|@u[0-9]{1,4}\b`)
	personID      = regexp.MustCompile(`[cuU][0-9]+`)
)

// Replace replaces client and account IDs in text with names: c0 and u0 become ada, and her second device c0.2 becomes
// ada.2. Quoted user text is left unchanged, unless it is such an ID or a list of them, or mentions one.
func Replace(text string) string {
	name := func(id string) string {
		n, _ := strconv.Atoi(id[1:]) // at most four digits
		if id[0] == 'U' {            // names are case-insensitive, and some clients test that
			return strings.Map(upper, Person(n))
		}
		// Keep the ID if the text quotes the same name, because the chat fuzzing workload has its own account "bob".
		if name := Person(n); id[0] == 'c' || !strings.Contains(text, strconv.Quote(name)) {
			return name
		}
		return id
	}
	return quoteOrPerson.ReplaceAllStringFunc(text, func(s string) string {
		if s[0] != '"' {
			return name(s)
		}
		return quotedPerson.ReplaceAllStringFunc(s, func(s string) string {
			return personID.ReplaceAllStringFunc(s, name)
		})
	})
}

func upper(r rune) rune {
	if 'a' <= r && r <= 'z' {
		return r - 'a' + 'A'
	}
	return r
}
