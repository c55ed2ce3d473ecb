package chatmodel

import (
	"fmt"
	"slices"

	"parley/core/chat"
	"parley/core/replica"
)

// resumeEmail clears the bounce of an account, which may be nil.
func (m *Model) resumeEmail(a *Account) {
	if a != nil && a.Email(Now).Bounced {
		m.changeEmail(a, func(e *chat.Email) { e.Bounced = false })
	}
}

// mailFailuresDifference checks that the list names exactly the accounts whose address has bounced, and no deleted
// account. The reasons come from the relay, so the model doesn't predict them. A full list may omit accounts.
func (m *Model) mailFailuresDifference(got *replica.MailFailureList, pos uint64) *difference {
	most := m.sizes.ListedMailFailures
	if len(got.List) > most || (got.More && len(got.List) < most) {
		return textDifference(fmt.Sprint(len(got.List), " failures"), fmt.Sprint("a list that is cut off at ", most))
	}
	if n := count(got.List, func(f chat.MailFailure) bool { return f.Reason != "" }); n > m.sizes.FailedEmails {
		return textDifference(fmt.Sprint(n, " failures with a reason"), fmt.Sprint("at most ", m.sizes.FailedEmails))
	}
	var listed, want []string
	for _, f := range got.List {
		if f.Name != "" && m.AccountNamed(f.Name, pos) == nil {
			return textDifference("a failed email for "+f.Name, "no account of that name")
		}
		if f.State == chat.MailStopped {
			listed = append(listed, f.Name+" "+f.Address)
		}
	}
	for _, a := range m.accounts {
		if e := a.Email(pos); e.Bounced {
			want = append(want, a.Name+" "+e.Address)
		}
	}
	want = slices.DeleteFunc(want, func(text string) bool { return got.More && !slices.Contains(listed, text) })
	slices.Sort(listed)
	slices.Sort(want)
	return listsDiffer(listed, want, func(text *string) string { return "the bounced address of " + *text })
}
