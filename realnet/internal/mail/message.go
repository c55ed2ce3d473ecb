package mail

import (
	"bytes"
	"errors"
	"net/mail"
	"strings"
	"time"
	"unicode"

	gomail "github.com/wneessen/go-mail"

	"parley/core/chat"
)

// Message is a plain-text email to one recipient.
type Message struct {
	ID          string // the part of the Message-ID before the @
	Date        time.Time
	FromName    string
	To          string
	Subject     string
	Body        string
	Unsubscribe string // the URL for one-click unsubscribe (RFC 8058), if any
}

func (m Message) encode(from string) ([]byte, error) {
	if err := errors.Join(chat.CheckEmail(from), chat.CheckEmail(m.To)); err != nil {
		return nil, err
	}
	_, domain, _ := strings.Cut(from, "@")
	msg := gomail.NewMsg(gomail.WithNoDefaultUserAgent())
	// Package net/mail doesn't escape a backslash in a non-ASCII name.
	msg.FromMailAddress(&mail.Address{Name: strings.ReplaceAll(headerText(m.FromName), `\`, "/"), Address: from})
	msg.ToMailAddress(&mail.Address{Address: m.To})
	msg.Subject(headerText(m.Subject))
	msg.SetDateWithValue(m.Date)
	msg.SetMessageIDWithValue(m.ID + "@" + domain)
	msg.SetGenHeader("Auto-Submitted", "auto-generated") // RFC 3834: no out-of-office replies
	// Exchange ignores that header. Its "All" would also suppress the reports of undeliverable email.
	msg.SetGenHeader("X-Auto-Response-Suppress", "OOF, AutoReply")
	msg.SetGenHeader("X-PM-KeepID", "true") // Postmark otherwise replaces the Message-ID
	if m.Unsubscribe != "" {
		msg.SetGenHeader(gomail.HeaderListUnsubscribe, "<"+m.Unsubscribe+">")
		msg.SetGenHeader(gomail.HeaderListUnsubscribePost, "List-Unsubscribe=One-Click")
	}
	msg.SetBodyString(gomail.TypeTextPlain, m.Body)
	var data bytes.Buffer
	_, err := msg.WriteTo(&data)
	return data.Bytes(), err
}

// headerText sanitises text for use in a header. It also breaks up anything that a mail client would decode as an
// encoded word (RFC 2047).
func headerText(text string) string { return strings.ReplaceAll(sanitizeLine(text, 200), "=?", "= ?") }

// sanitizeLine makes untrusted text safe to embed in a line, and truncates it to a number of characters.
func sanitizeLine(text string, limit int) string {
	words := strings.FieldsFunc(text, func(r rune) bool {
		return unicode.IsSpace(r) || unicode.IsControl(r) || unicode.Is(unicode.Bidi_Control, r)
	})
	runes := []rune(strings.Join(words, " "))
	if len(runes) > limit {
		runes = append(runes[:limit-1], '…')
	}
	return string(runes)
}
