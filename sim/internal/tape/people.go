package tape

import (
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Plans, histories and the text of a failure say c0 for the first client, and u0 for its account, because programs read them.
// What people read says ada for both.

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

// Name is what people call somebody: n1 for a server, ada for a client.
func Name(w Who) string {
	if w.Kind == 'c' {
		return Person(w.N)
	}
	return w.String()
}

var (
	quoteOrPerson = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|\b[cu](?:0|[1-9][0-9]{0,3})\b`)
	quotedPerson  = regexp.MustCompile(`^"[uU][0-9]{1,4}(,[uU][0-9]{1,4})*"$|^"c[0-9]{1,4}\.[0-9]+"$|@u[0-9]{1,4}\b`)
	personID      = regexp.MustCompile(`[cuU][0-9]+`)
)

// WithNames puts ada for c0 and u0, and ada.2 for her second device c0.2. What somebody has written stands in quotes, and stays
// as it is, unless it is such a name or a group of them, or mentions one.
func WithNames(text string) string {
	name := func(id string) string {
		n, _ := strconv.Atoi(id[1:]) // at most four digits
		if id[0] == 'U' {            // names ignore case, and some clients try that
			return strings.Map(upper, Person(n))
		}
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

// account is what an account was called.
type account struct {
	uid  uint64
	name string
}

// NameAccount notes the name of an account. It is no method, because package sim exports those of Tape.
func NameAccount(t *Tape, uid uint64, name string) {
	if !slices.ContainsFunc(t.names, func(a account) bool { return a.uid == uid }) {
		t.names = append(t.names, account{uid, name})
	}
}

var (
	quoteOrAccounts = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"|\(account [0-9]+\)|\baccounts [0-9]+ and [0-9]+|\baccount [0-9]+`)
	number          = regexp.MustCompile(`[0-9]+`)
	cutDevice       = regexp.MustCompile(`\b[0-9a-f]{8}…|\b[0-9a-f]{12}\b`)
)

// withIDs puts c0.2 for a device, also if its id is cut short, and u0 for the number of an account. The number stays beside a name that
// several accounts have had.
func withIDs(t *Tape, text string) string {
	if t == nil {
		return text
	}
	text = cutDevice.ReplaceAllStringFunc(t.WithClientNames(text), func(id string) string {
		for _, d := range t.devices {
			if strings.HasPrefix(d[0], strings.TrimSuffix(id, "…")) {
				return d[1]
			}
		}
		return id
	})
	return quoteOrAccounts.ReplaceAllStringFunc(text, func(s string) string {
		if s[0] != 'a' { // a quotation, or a number behind its name
			return s
		}
		_, numbers, _ := strings.Cut(s, " ")
		return number.ReplaceAllStringFunc(numbers, t.accountName)
	})
}

func (t *Tape) accountName(uid string) string {
	i := slices.IndexFunc(t.names, func(a account) bool { return strconv.FormatUint(a.uid, 10) == uid })
	if i < 0 {
		return "account " + uid
	}
	it := t.names[i]
	if slices.ContainsFunc(t.names, func(a account) bool { return a.name == it.name && a != it }) {
		return it.name + " (account " + uid + ")"
	}
	return it.name
}

// Named is WithNames for a text about the run of a tape, which may name people by their devices or by the numbers of their accounts.
// The tape may be nil.
func Named(t *Tape, text string) string { return WithNames(withIDs(t, text)) }

var anyID = regexp.MustCompile(`\b[ncu][0-9]{1,3}\b`)

// AllNamed lists the servers and clients that a text names, also by a device or an account.
func AllNamed(t *Tape, text string) (list []Who) {
	for _, id := range anyID.FindAllString(withIDs(t, text), -1) {
		list = append(list, FirstNamed(strings.Replace(id, "u", "c", 1)))
	}
	return list
}

func upper(r rune) rune {
	if 'a' <= r && r <= 'z' {
		return r - 'a' + 'A'
	}
	return r
}
