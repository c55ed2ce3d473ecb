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

// The accounts that belong to no client begin at 1000, 2000 and 3000.
var otherAccounts = [...]string{1: "guest", 2: "imported", 3: "bot"}

// Person is the name of the client with this number, and of its own account: ada, bob, cy, and after zoe ada2.
func Person(n int) string {
	if kind := n / 1000; 0 < kind && kind < len(otherAccounts) {
		return otherAccounts[kind] + strconv.Itoa(n%1000+1)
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

// Replace puts ada for c0 and u0, and ada.2 for her second device c0.2. What somebody has written stands in quotes, and
// stays as it is, unless it is such a name or a group of them, or mentions one.
func Replace(text string) string {
	name := func(id string) string {
		n, _ := strconv.Atoi(id[1:]) // at most four digits
		if id[0] == 'U' {            // names ignore case, and some clients try that
			return strings.Map(upper, Person(n))
		}
		// a crowd has an account "bob" of its own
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
