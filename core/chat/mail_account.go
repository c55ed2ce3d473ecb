package chat

import (
	"cmp"
	"fmt"

	"parley/core/chat/internal/chars"
	"parley/core/row"
)

// Email is an account's address and its status. Only the owner and administrators may see the address.
type Email struct {
	Address string
	Pending string // an address that is waiting for confirmation
	FromSSO bool   // the identity provider verified Address; it receives no reset links
	Off     bool   // the user has turned off missed-message emails
	Bounced bool   // the relay permanently rejected Address, which stops missed-message emails
	Version uint64 // log index of the entry that set Address
}

// emailAccount is the email state of a live account. It outlasts the address, so that removing the address does not
// reset the rate limits.
type emailAccount struct {
	account UID
	Email
	confirm, reset emailedLink

	missed []Alert // unread mentions and direct messages that have not been emailed, by log index
	// batch is the log index at which the pending missed-message email was created. That email covers all earlier
	// missed messages. It is 0 if none is pending.
	batch uint64
	// nextBatchAt is the earliest cluster time for the next missed-message email.
	nextBatchAt int64
}

// Email returns an account's email status, or the zero value if the account does not exist or has never used email.
func (m *Mail) Email(uid UID) Email {
	if e := m.findAccount(uid); e != nil {
		return e.Email
	}
	return Email{}
}

// OwnerOf returns the name of the account that signs in with a confirmed address, or "" if there is none. An address
// that several accounts share identifies one only if all the others are suspended.
func (m *Mail) OwnerOf(address string) string {
	address = chars.Fold(address)
	var active, suspended []string
	for _, e := range m.accounts {
		if address == "" || len(e.Address) != len(address) || chars.Fold(e.Address) != address {
			continue
		}
		if a := m.s.byUID(e.account); a.suspended {
			suspended = append(suspended, a.name)
		} else {
			active = append(active, a.name)
		}
	}
	switch {
	case len(active) == 1:
		return active[0]
	case len(active) == 0 && len(suspended) == 1:
		return suspended[0]
	}
	return ""
}

func compareEmailAccount(e *emailAccount, uid UID) int { return cmp.Compare(e.account, uid) }

func (m *Mail) findAccount(uid UID) *emailAccount {
	return lookup(m.accounts, uid, compareEmailAccount)
}

// email returns the account's email state, or nil if it has never used email.
func (a *account) email() *emailAccount {
	if a.extra == nil {
		return nil
	}
	return a.extra.email
}

// editAccount finds or creates an account's email state, and marks its row as changed.
func (m *Mail) editAccount(a *account) *emailAccount {
	if a.email() == nil {
		m.add(a, &emailAccount{account: a.uid})
	}
	m.touch(a.email())
	return a.email()
}

func (m *Mail) touch(e *emailAccount) { m.s.touchRow(emailTable, rowKey{uint64(e.account)}) }

func (m *Mail) add(a *account, e *emailAccount) {
	a.editExtras().email = e
	m.accounts = insert(m.accounts, e, a.uid, compareEmailAccount)
	m.unsent += int(bit(e.batch != 0))
}

func (e *emailAccount) columns(c *columnVisitor) {
	c.number("account", &e.account)
	c.number("version", &e.Version)
	c.number("batch", &e.batch)
	c.number("next_at", &e.nextBatchAt)
	c.flag("from_sso", &e.FromSSO)
	c.flag("unsubscribed", &e.Off)
	c.flag("bounced", &e.Bounced)
	c.text("address", &e.Address)
	c.text("pending", &e.Pending)
	c.number("confirm_expires", &e.confirm.expires)
	c.number("confirm_refilled", &e.confirm.bucketFullAt)
	c.array("confirm_hash", e.confirm.hash[:])
	c.number("reset_expires", &e.reset.expires)
	c.number("reset_refilled", &e.reset.bucketFullAt)
	c.array("reset_hash", e.reset.hash[:])
}

var emailTable = &row.Table{Name: "email", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(emailAccount))}

var emailState = &table{
	Table: emailTable, check: checkUnsentMail,
	loadRow: loadEmail, salvage: salvagedAt(Level11, loadEmail), forget: forgetEmail,
	rowAt: func(s *State, key rowKey) (row.Row, bool) {
		if e := s.mail.findAccount(UID(key[0])); e != nil {
			return rowOf(emailTable, e), true
		}
		return row.Row{}, false
	},
	rows: func(s *State, each func(row.Row)) {
		for _, e := range s.mail.accounts {
			each(rowOf(emailTable, e))
		}
	},
	restore: restoresAddresses | restoresLinks,
}

func loadEmail(s *State, v []row.Value) error {
	e := new(emailAccount)
	readRow(v, e)
	isValid := func(address string) bool { return address == "" || CheckEmail(address) == nil }
	a := s.byUID(e.account)
	if !a.isLiving() || a.email() != nil || !isValid(e.Address) || !isValid(e.Pending) {
		return fmt.Errorf("account %d cannot have this email address", e.account)
	}
	s.mail.add(a, e)
	return nil
}

// forgetEmail deletes a deleted account's email state, missed messages, and queued and failed emails.
func forgetEmail(s *State, d deletion) {
	m := &s.mail
	m.dropLetters(func(l *queuedLetter) bool { return l.account == d.account.uid })
	m.dropFailures(func(f *failedLetter) bool { return f.id.Account == d.account.uid })
	if e := d.account.email(); e != nil {
		m.dropMissed(e, everyAlert)
		m.setBatch(e, 0)
		s.mail.accounts = without(s.mail.accounts, e.account, compareEmailAccount)
	}
}

func checkUnsentMail(s *State) error {
	unsent := 0
	for _, e := range s.mail.accounts {
		unsent += len(e.missed) + int(bit(e.batch != 0))
	}
	if unsent != s.mail.unsent {
		return fmt.Errorf("%d missed messages and batches, but %d are counted", unsent, s.mail.unsent)
	}
	return nil
}
