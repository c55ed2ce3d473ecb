package mailtest

import (
	"bytes"
	"errors"
	"io"
	"mime"
	"mime/quotedprintable"
	"net/mail"
	"regexp"
	"strings"
)

// Email is a received plain-text email.
type Email struct {
	To      string // the bare address, from the envelope if a Relay received the email
	Subject string // decoded
	Body    string // decoded, with LF line endings
	Header  mail.Header
	Raw     string
}

// Parse decodes an email.
func Parse(raw []byte) (Email, error) {
	m, err := mail.ReadMessage(bytes.NewReader(raw))
	if err != nil {
		return Email{}, err
	}
	to, err := mail.ParseAddress(m.Header.Get("To"))
	if err != nil {
		return Email{}, err
	}
	if m.Header.Get("Content-Transfer-Encoding") == "quoted-printable" {
		m.Body = quotedprintable.NewReader(m.Body)
	}
	body, bodyErr := io.ReadAll(m.Body)
	subject, subjectErr := new(mime.WordDecoder).DecodeHeader(m.Header.Get("Subject"))
	return Email{To: to.Address, Subject: subject, Body: strings.ReplaceAll(string(body), "\r\n", "\n"),
		Header: m.Header, Raw: string(raw)}, errors.Join(bodyErr, subjectErr)
}

var link = regexp.MustCompile(`(?m)^https?://\S+$`)

// Link returns the first link that is on a line of its own, or "".
func (e Email) Link() string { return link.FindString(e.Body) }
