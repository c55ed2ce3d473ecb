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

// This package decides which emails must be sent to whom, and core/replica/internal/mailer sends them. docs/internals/rules/email.md
// specifies the rules.

// Mail holds the relay's configuration, the accounts' addresses and the emails that are waiting to be sent.
type Mail struct {
	s *State

	config   mailConfig
	accounts []*emailAccount // by UID
	queue    rowSet[queuedLetter]
	failures rowSet[failedLetter]
	// unsent counts, across all accounts, the missed messages and the batches of them that are waiting to be emailed.
	unsent int

	invitations rowSet[invitation] // in order of expiry
	// needsPurge is set from when an entry erases an invitation until that entry has been applied.
	needsPurge bool
}

// Mail Mail returns the email state.
func (s *State) Mail() *Mail { return &s.mail }

// mailConfig is zero until a relay is first configured.
type mailConfig struct {
	MailRelay
	since uint64 // log index of the first SetMailRelay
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
	case config.since == 0:
		config.since = x.at.Index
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
			m.forgetInvitation(&s.mail.queue[i])
			m.noteDelivery(&s.mail.queue[i], DeliveryFailed)
		}
		m.dropLetters(func(*queuedLetter) bool { return true })
		m.dropFailures(func(*failedLetter) bool { return true })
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
	if config := &m.config; config.since != 0 && config.epoch != epoch {
		config.epoch = epoch
		m.s.touchRow(mailRelayTable, rowKey{})
		m.cancelResets()
	}
}

func (r *mailConfig) columns(c *columnVisitor) {
	c.number("id", new(uint64))
	c.number("since", &r.since)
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
	return rowOf(mailRelayTable, &s.mail.config), s.mail.config.since != 0
}

func loadMailRelay(s *State, v []row.Value) error {
	var config mailConfig
	readRow(v, &config)
	if config.since == 0 || config.Check() != nil {
		return errors.New("the mail relay is invalid")
	}
	s.mail.config = config
	return nil
}
