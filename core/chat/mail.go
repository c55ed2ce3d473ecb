package chat

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"parley/core/chat/internal/chars"
	"parley/core/chat/internal/codec"
	"parley/core/row"
)

// This package decides which emails must be sent to whom, and core/replica/internal/mailer sends them.
// docs/internals/rules/email.md specifies the rules.

// Mail holds the relay's configuration, the accounts' addresses and the emails that are waiting to be sent.
type Mail struct {
	s *State

	config   mailConfig
	accounts []*emailAccount // by UID
	queue    rowSet[queuedEmail]
	failures rowSet[failedEmail]
	// pendingMissedCount counts, across all accounts, the missed messages and the missed-message emails (digests) that
	// are waiting to be sent.
	pendingMissedCount int

	invitations rowSet[invitation] // in order of expiry
	// needsPurge is true while Apply is executing an entry that has erased an invitation's address, which the servers
	// must then purge from disk.
	needsPurge bool
}

// Mail returns the email state.
func (s *State) Mail() *Mail { return &s.mail }

// mailConfig is zero until a relay is first configured.
type mailConfig struct {
	MailRelay
	configuredAtIndex uint64 // log index of the first SetMailRelay
	// epoch identifies the cluster that may send email. A cluster restored from a backup has another epoch, and sends
	// nothing until the restore is confirmed.
	epoch uint64
}

// MailRelay is the cluster's SMTP configuration. If Server is empty, email is off and no field except NoResets may be
// set.
type MailRelay struct {
	Server    string // host:port
	From      string // the sender's address
	PublicURL string // base URL of all emailed links
	// Options holds settings that only the server's mail sender interprets. It never includes the password.
	Options  string
	NoResets bool  // password resets by email are turned off
	DelayNs  int64 // how long a message must stay unread before it is emailed; 0: 15 minutes
}

const (
	hourNs         = 3600 * second
	maxMailOptions = 32 << 10
	maxMailURL     = 512
)

// MailOff means that the cluster has no SMTP relay.
// Rejected: ask an operator to run `parleyd mail set`.
const MailOff Code = "E_MAIL_OFF"

// IsOn reports whether a relay is configured.
func (r MailRelay) IsOn() bool { return r.Server != "" }

func (r MailRelay) delayNs() int64 { return cmp.Or(r.DelayNs, hourNs/4) }

// intervalNs returns the minimum time between two missed-message emails to one account.
func (r MailRelay) intervalNs() int64 { return 4 * r.delayNs() }

// Check returns an error if the cluster would reject the configuration.
func (r MailRelay) Check() error {
	isWord := func(text string) bool {
		return text != "" && len(text) <= maxMailURL && chars.ValidLine(text) && !strings.Contains(text, " ")
	}
	isWeb := strings.HasPrefix(r.PublicURL, "https://") || strings.HasPrefix(r.PublicURL, "http://")
	switch {
	case r == MailRelay{NoResets: r.NoResets}:
		return nil
	case !isWord(r.Server):
		return fmt.Errorf("invalid relay %.80q: expected HOST:PORT", r.Server)
	case !isWord(r.PublicURL) || !isWeb:
		return fmt.Errorf("invalid public URL %.80q: expected one like https://chat.example.com", r.PublicURL)
	case len(r.Options) > maxMailOptions:
		return errors.New("the relay's options and CA certificates are too large")
	case r.DelayNs != 0 && (r.DelayNs < second || r.DelayNs > dayNs):
		return errors.New("the delay must be between 1 second and 24 hours")
	}
	return CheckEmail(r.From)
}

// Relay returns the current configuration.
func (m *Mail) Relay() MailRelay { return m.config.MailRelay }

// IsUnconfirmed reports whether a cluster with this epoch has inherited its email state from a backup, and must send
// nothing until ConfirmRestore.
func (m *Mail) IsUnconfirmed(epoch uint64) bool {
	return m.config.IsOn() && m.config.epoch != epoch
}

// SetMailRelay configures email. Turning it off discards unsent emails, but keeps the accounts' addresses.
type SetMailRelay struct {
	Relay MailRelay
	// Epoch identifies the cluster, and changes when it is restored from a backup. Only the epoch of the first
	// SetMailRelay is recorded, so reconfiguring email does not confirm a restore.
	Epoch uint64
}

func (SetMailRelay) info() Info {
	return Info{Kind: 150, Name: "setmailrelay", Level: Level11, From: FromOperators, Rate: Unlimited,
		WhenDiskIsShort: true}
}

func (c SetMailRelay) fields(v *codec.Visitor) Command {
	v.Text(&c.Relay.Server, &c.Relay.From, &c.Relay.PublicURL, &c.Relay.Options)
	v.Flag(&c.Relay.NoResets)
	v.Signed(&c.Relay.DelayNs)
	v.Number(&c.Epoch)
	return c
}

func (c SetMailRelay) apply(s *State, x execution) {
	m := &s.mail
	config := &s.mail.config
	switch {
	case c.Relay.Check() != nil:
		x.out.Result.Code = BadSetting
		return
	case c.Relay == config.MailRelay:
		return
	case config.configuredAtIndex == 0:
		config.configuredAtIndex = x.at.Index
		config.epoch = c.Epoch
	}
	config.MailRelay = c.Relay
	for _, text := range []*string{&config.Server, &config.From, &config.PublicURL, &config.Options} {
		*text = strings.Clone(*text)
	}
	s.touchRow(mailRelayTable, rowKey{})
	x.out.WebPushChanged = true // tells all clients to reload their notification settings
	if !m.OffersResets() {
		m.cancelResets()
	}
	if !config.IsOn() {
		for i := range s.mail.queue {
			m.clearUndeliveredInvitation(&s.mail.queue[i])
			m.recordInvitationDelivery(&s.mail.queue[i], DeliveryFailed)
		}
		m.dropQueuedEmails(func(*queuedEmail) bool { return true })
		m.dropFailures(func(*failedEmail) bool { return true })
		for _, e := range s.mail.accounts {
			m.dropMissed(e, everyAlert)
		}
	}
}

func (c SetMailRelay) audit(*Outcome) string {
	switch {
	case !c.Relay.IsOn():
		return "turned email off"
	case c.Relay.NoResets:
		return "set the mail relay to " + c.Relay.Server + ", without password resets"
	}
	return "set the mail relay to " + c.Relay.Server
}

// confirmRestore lets the cluster with this epoch send email. It also cancels emailed reset links, which may have been
// used since the backup.
func (m *Mail) confirmRestore(epoch uint64) {
	if config := &m.config; config.configuredAtIndex != 0 && config.epoch != epoch {
		config.epoch = epoch
		m.s.touchRow(mailRelayTable, rowKey{})
		m.cancelResets()
	}
}

func (r *mailConfig) columns(c *columnVisitor) {
	c.number("id", new(uint64))
	c.number("since", &r.configuredAtIndex)
	c.number("epoch", &r.epoch)
	c.number("delay", &r.DelayNs)
	c.flag("no_resets", &r.NoResets)
	c.text("server", &r.Server)
	c.text("sender", &r.From)
	c.text("public_url", &r.PublicURL)
	c.blob("options", &r.Options)
}

var mailRelayTable = &row.Table{Name: "mail_relay", Key: 1, Hot: true, Later: true, Columns: columnsOf(new(mailConfig))}

var mailRelayState = &table{
	// Rows are validated on load, so the consistency check skips this table.
	Table: mailRelayTable, forget: outlivesAccounts, check: checkedElsewhere,
	loadRow: loadMailRelay, salvage: salvagedAt(Level11, loadMailRelay),
	rowAt: mailRelayRow, rows: singleRow(mailRelayRow),
	restore: restoresRelay,
}

func mailRelayRow(s *State, _ rowKey) (row.Row, bool) {
	return rowOf(mailRelayTable, &s.mail.config), s.mail.config.configuredAtIndex != 0
}

func loadMailRelay(s *State, v []row.Value) error {
	var config mailConfig
	readRow(v, &config)
	if config.configuredAtIndex == 0 || config.Check() != nil {
		return errors.New("the mail relay is invalid")
	}
	s.mail.config = config
	return nil
}

// Email is an account's address and its status. Only the owner and administrators may see the address.
type Email struct {
	Address string
	Pending string // an address that is waiting for confirmation
	FromSSO bool   // the identity provider verified Address; password reset links are never sent to such an address
	Off     bool   // the user has turned off missed-message emails
	Bounced bool   // the relay permanently rejected Address, which stops missed-message emails
	Version uint64 // log index of the entry that set Address
}

// emailAccount is the email state of an account that has not been deleted. It is kept when the address is removed, so
// that removing the address does not reset the rate limits.
type emailAccount struct {
	account UID
	Email
	confirmLink, resetLink emailedLink

	missedMessages []Alert // unread mentions and direct messages that have not been emailed, by log index
	// digestIndex is the log index at which the pending missed-message email (digest) was created, or 0 if none is
	// pending. That email covers all earlier missed messages.
	digestIndex uint64
	// nextDigestAt is the earliest cluster time for the next missed-message email.
	nextDigestAt int64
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

// mutableAccount finds or creates an account's email state, and marks its row as changed.
func (m *Mail) mutableAccount(a *account) *emailAccount {
	if a.email() == nil {
		m.addAccount(a, &emailAccount{account: a.uid})
	}
	m.touchAccountRow(a.email())
	return a.email()
}

func (m *Mail) touchAccountRow(e *emailAccount) { m.s.touchRow(emailTable, rowKey{uint64(e.account)}) }

func (m *Mail) addAccount(a *account, e *emailAccount) {
	a.editExtras().email = e
	m.accounts = insert(m.accounts, e, a.uid, compareEmailAccount)
	m.pendingMissedCount += int(bit(e.digestIndex != 0))
}

func (e *emailAccount) columns(c *columnVisitor) {
	c.number("account", &e.account)
	c.number("version", &e.Version)
	c.number("batch", &e.digestIndex)
	c.number("next_at", &e.nextDigestAt)
	c.flag("from_sso", &e.FromSSO)
	c.flag("unsubscribed", &e.Off)
	c.flag("bounced", &e.Bounced)
	c.text("address", &e.Address)
	c.text("pending", &e.Pending)
	c.number("confirm_expires", &e.confirmLink.expires)
	c.number("confirm_refilled", &e.confirmLink.bucketFullAt)
	c.array("confirm_hash", e.confirmLink.hash[:])
	c.number("reset_expires", &e.resetLink.expires)
	c.number("reset_refilled", &e.resetLink.bucketFullAt)
	c.array("reset_hash", e.resetLink.hash[:])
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
	s.mail.addAccount(a, e)
	return nil
}

// forgetEmail deletes a deleted account's email state, missed messages, and queued and failed emails.
func forgetEmail(s *State, d deletion) {
	m := &s.mail
	m.dropQueuedEmails(func(l *queuedEmail) bool { return l.account == d.account.uid })
	m.dropFailures(func(f *failedEmail) bool { return f.id.Account == d.account.uid })
	if e := d.account.email(); e != nil {
		m.dropMissed(e, everyAlert)
		m.setDigestIndex(e, 0)
		s.mail.accounts = without(s.mail.accounts, e.account, compareEmailAccount)
	}
}

func checkUnsentMail(s *State) error {
	unsent := 0
	for _, e := range s.mail.accounts {
		unsent += len(e.missedMessages) + int(bit(e.digestIndex != 0))
	}
	if unsent != s.mail.pendingMissedCount {
		return fmt.Errorf("%d missed messages and batches, but %d are counted", unsent, s.mail.pendingMissedCount)
	}
	return nil
}
