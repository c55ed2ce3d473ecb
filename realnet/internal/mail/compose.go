package mail

import (
	"cmp"
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"strings"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// Compose writes the email for a job. It fails if the job's link was derived from another cluster's secret.
func Compose(job replica.Mail, secret Secret, now time.Time) (_ Message, ok bool) {
	code := secret.linkCode(job.Kind, job.Link.Seed, job.To)
	if job.Link != (chat.MailLink{}) && wire.HashInvite(code) != job.Link.Hash {
		return Message{}, false
	}
	d := emailComposer{Mail: job, team: teamName(job.Team), code: base64.RawURLEncoding.EncodeToString(code)}
	m := Message{ID: secret.messageID(job.Letter), Date: now, FromName: d.team, To: job.To}
	switch job.Kind {
	case chat.ConfirmMail:
		m.Subject, m.Body = d.confirmationEmail()
	case chat.ChangedMail:
		m.Subject, m.Body = d.addressChangedEmail()
	case chat.InviteMail:
		m.Subject, m.Body = d.invitationEmail()
	case chat.ResetMail:
		m.Subject, m.Body = d.resetEmail()
	case chat.MissedMail:
		m.Unsubscribe = job.Relay.PublicURL + "/unsubscribe?t=" +
			secret.unsubscribeToken(chat.StopMail{Account: job.Account, Version: job.Version})
		m.Subject, m.Body = d.missedMessagesEmail(m.Unsubscribe)
	default:
		return Message{}, false
	}
	return m, true
}

// ComposeTest writes the email that a server sends for parleyd mail test.
func ComposeTest(relay chat.MailRelay, team, server, to string, now time.Time) Message {
	return Message{ID: rand.Text(), Date: now, FromName: teamName(team), To: to,
		Subject: "Test email from Parley server " + server,
		Body: paragraphs(
			fmt.Sprintf("Server %s can send email through %s.", server, relay.Server),
			"Links in emails will start with this address. Check that it opens the web app:",
			relay.PublicURL)}
}

// emailComposer generates the text of an email. Each kind of email has a method that returns the subject and body.
type emailComposer struct {
	replica.Mail
	team, code string
}

const maxName = 100 // in characters

func teamName(team string) string { return cmp.Or(sanitizeLine(team, maxName), "Parley") }

func (d emailComposer) confirmationEmail() (subject, body string) {
	return "Confirm your email address for " + d.team, paragraphs(
		fmt.Sprintf("To use this address for the account %s at %s, open this link and sign in:", d.Name, d.team),
		d.accountLink("/email"),
		d.expiryNotice()+` In a terminal, pass it to "parley email confirm".`,
		"If this isn't your account, you can ignore this email.")
}

func (d emailComposer) addressChangedEmail() (subject, body string) {
	return "Your email address for " + d.team + " was changed or removed", paragraphs(
		fmt.Sprintf("The account %s at %s no longer uses this address.", d.Name, d.team),
		"If you didn't expect this, contact your administrator immediately, because someone else may have access to "+
			"your account. You can see the current address under Settings > Email:",
		d.Relay.PublicURL)
}

func (d emailComposer) invitationEmail() (subject, body string) {
	subject = "You are invited to " + d.team
	if d.By != "" {
		subject = sanitizeLine(d.By, maxName) + " invited you to " + d.team
	}
	action := "Open this link to create your account:"
	link := d.Relay.PublicURL + "/join#" + d.code
	if d.Account != 0 {
		action = fmt.Sprintf("Your messages have been imported into the account %s. Open this link to claim it:", d.Name)
		link = d.accountLink("/reset") + "/welcome"
	}
	return subject, paragraphs(subject+", a team chat.", action, link,
		d.expiryNotice()+" Don't forward this email, because anyone who has the link can use it.")
}

func (d emailComposer) resetEmail() (subject, body string) {
	return "Reset your password for " + d.team, paragraphs(
		fmt.Sprintf("To choose a new password for the account %s at %s, open this link:", d.Name, d.team),
		d.accountLink("/reset")+"/email",
		d.expiryNotice(),
		"If you didn't request a password reset, you can ignore this email. Your password hasn't changed.")
}

func (d emailComposer) missedMessagesEmail(unsubscribe string) (subject, body string) {
	subject = fmt.Sprintf("Unread messages in %d conversations", len(d.Missed))
	if len(d.Missed) == 1 {
		subject = describeMissed(d.Missed[0])
	}
	parts := []string{fmt.Sprintf("Your account %s at %s has unread messages.", d.Name, d.team)}
	for _, m := range d.Missed {
		thread := ""
		if m.Root != 0 {
			thread = fmt.Sprintf("/t/%d", m.Root)
		}
		parts = append(parts, fmt.Sprintf("%s:\n%s/?account=%d#/c/%d%s/%d",
			describeMissed(m), d.Relay.PublicURL, d.Account, m.Conversation, thread, m.Seq))
	}
	parts = append(parts, "To stop emails about unread messages, open this link:\n"+unsubscribe)
	return "[" + d.team + "] " + subject, paragraphs(parts...)
}

func describeMissed(m chat.Missed) string {
	who := cmp.Or(sanitizeLine(listNames(m.Authors), 2*maxName), "Someone")
	where := sanitizeLine(m.Room, maxName)
	switch {
	case where == "" && m.Root == 0:
		return who + " sent you a direct message"
	case where == "":
		where = "your direct messages"
	case !strings.HasPrefix(where, "#"):
		where = "the group " + strings.ReplaceAll(where, ",", ", ")
	}
	if m.Root != 0 {
		where = "a thread in " + where
	}
	if m.Mentioned {
		return who + " mentioned you in " + where
	}
	return who + " wrote in " + where
}

func listNames(names []string) string {
	if last := len(names) - 1; last > 0 {
		return strings.Join(names[:last], ", ") + " and " + names[last]
	}
	return strings.Join(names, "")
}

func (d emailComposer) accountLink(path string) string {
	return d.Relay.PublicURL + path + "#" + d.Name + "." + d.code
}

// expiryNotice returns the sentence that says when the email's link expires. It states a duration instead of a time,
// because the recipient's time zone is unknown.
func (d emailComposer) expiryNotice() string {
	const day = 24 * time.Hour
	text := "1 minute"
	switch left := time.Duration(d.LeftNs).Round(time.Minute); {
	case left >= 2*day:
		text = fmt.Sprintf("%d days", left.Round(time.Hour)/day)
	case left >= 2*time.Hour:
		text = fmt.Sprintf("%d hours", left/time.Hour)
	case left >= 2*time.Minute:
		text = fmt.Sprintf("%d minutes", left/time.Minute)
	}
	return "The link works once and expires in " + text + "."
}

func paragraphs(texts ...string) string { return strings.Join(texts, "\n\n") + "\n" }
