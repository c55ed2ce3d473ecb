package tape

import (
	"regexp"
	"strconv"
	"strings"
)

// Plans, histories and the text of a failure say c0 for the first client, and u0 for its account, because programs read them.
// What people read says ada for both.

var firstNames = strings.Fields("ada bob cy dora eli fay gus hana ivo jo kim lea max nia otto pia quinn rosa sam tess " +
	"uma vic wen xia yuri zoe")

// FirstGuest is the number of the first account that belongs to no client.
const FirstGuest = 1000

// Person is the name of the client with this number, and of its own account: ada, bob, cy, and after zoe ada2.
func Person(n int) string {
	if n >= FirstGuest {
		return "guest" + strconv.Itoa(n-FirstGuest+1)
	}
	name := firstNames[n%len(firstNames)]
	if round := n / len(firstNames); round > 0 {
		name += strconv.Itoa(round + 1)
	}
	return name
}

// Name is what people call somebody: n1 for a server, ada for a client.
func Name(w Who) string {
	if w.Kind == 'c' {
		return Person(w.N)
	}
	return w.String()
}

var (
	quoteOrPerson = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|\b[cu](?:0|[1-9][0-9]{0,3})\b`)
	quotedPerson  = regexp.MustCompile(`^"u[0-9]{1,4}"$|^"c[0-9]{1,4}\.[0-9]+"$|@u[0-9]{1,4}\b`)
	personID      = regexp.MustCompile(`[cu][0-9]+`)
)

// WithNames puts ada for c0 and u0, and ada.2 for her second device c0.2. What somebody has written stands in quotes, and stays
// as it is, unless it is such a name or mentions one.
func WithNames(text string) string {
	name := func(id string) string {
		n, _ := strconv.Atoi(id[1:])                                                         // at most four digits
		if name := Person(n); id[0] == 'c' || !strings.Contains(text, strconv.Quote(name)) { // a crowd has an account "bob" of its own
			return name
		}
		return id
	}
	return quoteOrPerson.ReplaceAllStringFunc(text, func(s string) string {
		if s[0] != '"' {
			return name(s)
		}
		return quotedPerson.ReplaceAllStringFunc(s, func(s string) string { return personID.ReplaceAllStringFunc(s, name) })
	})
}
