package tape

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"parley/internal/testing/simnames"
)

// Name returns the display name of a server or client, such as n1 or ada.
func Name(w Who) string {
	if w.Kind == 'c' {
		return simnames.Person(w.N)
	}
	return w.String()
}

// account records an account's name.
type account struct {
	uid  uint64
	name string
}

// RecordAccountName records the name of an account. It is not a method, because package sim exports the methods of Tape.
func RecordAccountName(t *Tape, uid uint64, name string) {
	if !slices.ContainsFunc(t.names, func(a account) bool { return a.uid == uid }) {
		t.names = append(t.names, account{uid, name})
	}
}

var (
	quoteOrAccounts = regexp.MustCompile(
		`"(?:[^"\\\n]|\\.)*"|\(account [0-9]+\)|\baccounts [0-9]+ and [0-9]+|\baccount [0-9]+`,
	)
	number        = regexp.MustCompile(`[0-9]+`)
	shortDeviceID = regexp.MustCompile(`\b[0-9a-f]{8}…|\b[0-9a-f]{12}\b`)
)

// withIDs replaces device IDs, including truncated ones, with labels such as c0.2, and account numbers with names such
// as u0. The number is kept next to a name that several accounts have had.
func withIDs(t *Tape, text string) string {
	if t == nil {
		return text
	}
	text = shortDeviceID.ReplaceAllStringFunc(t.WithClientNames(text), func(id string) string {
		for _, d := range t.devices {
			if strings.HasPrefix(d[0], strings.TrimSuffix(id, "…")) {
				return d[1]
			}
		}
		return id
	})
	return quoteOrAccounts.ReplaceAllStringFunc(text, func(s string) string {
		if s[0] != 'a' { // a quoted string, or a number that already follows its name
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

// WithDisplayNames is like simnames.Replace for a text about a recorded run, which may also refer to users by device ID
// or account number. t may be nil.
func WithDisplayNames(t *Tape, text string) string { return simnames.Replace(withIDs(t, text)) }

var anyID = regexp.MustCompile(`\b[ncu][0-9]{1,3}\b`)

// MentionedActors returns the servers and clients that a text mentions, directly or through a device or an account.
func MentionedActors(t *Tape, text string) (list []Who) {
	for _, id := range anyID.FindAllString(withIDs(t, text), -1) {
		list = append(list, FirstNamed(strings.Replace(id, "u", "c", 1)))
	}
	return list
}
