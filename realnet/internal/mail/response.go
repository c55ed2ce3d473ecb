package mail

import (
	"net/textproto"
	"regexp"

	"parley/core/replica"
)

// Relays disagree about codes. Some report a quota as a permanent error, and many report a problem with the client or
// the sender only after RCPT or DATA. This file therefore reads the text of a response as well. The result is only a
// hint to the replica, which also compares the responses to different emails.

var (
	// These match the enhanced status codes of RFC 3463.
	badMailboxCode = regexp.MustCompile(`^5\.(1\.([136]|10)|2\.1)\b`)
	badDomainCode  = regexp.MustCompile(`^5\.1\.[24]\b`)
	perEmailCode   = regexp.MustCompile(`^[45]\.(1\.[1-46]|2\.[23]|3\.4)\b`) // the address, a full mailbox, or the size
	policyCode     = regexp.MustCompile(`^5\.(7\.\d+|1\.[78])\b`)

	// These match the text of a response.
	limitWords = regexp.MustCompile(`(?i)^[45]\.4\.5\b|throttl|\brate\b|rate.?limit|too (many|much|fast)|slow down|` +
		`probation|(daily|hourly|sending|submission|relay|connections?|thread) ?(\w+ )?(limit|quota)`)
	badMailboxWords = regexp.MustCompile(
		`(?i)(user|mailbox|recipient) unknown|(unknown|no such) (user|mailbox|recipient)|(not|n't) exist`)
	recipientWords = regexp.MustCompile(
		`(?i)unknown|no such|not (found|local)|unroute?able|invalid (recipient|address)|mailbox`)
	policyWords = regexp.MustCompile(`(?i)relay|sender|client|host|helo|dns|authenticat|quota|limit`)
	oauthWords  = regexp.MustCompile(`(?i)^5\.7\.(30|139)\b|basic authentication`)
)

const noOAuthHint = "Parley doesn't support OAuth. For Microsoft 365, use a connector instead of a password"

// classifyResponse determines whether an SMTP error response concerns the relay, this email or the recipient's address.
func classifyResponse(at smtpStep, response *textproto.Error) (_ replica.MailOutcome, hint string) {
	const credentials = "check --user and this server's password. Gmail requires an app password"
	const policy = "check that the relay allows this server and --user to send from the --from address to this recipient"
	const limited = "the relay is busy, or a rate limit or quota is exhausted. Try again later"
	words := anyAddress.ReplaceAllString(response.Msg, "")
	isTemporary := response.Code < 500
	isLimit := limitWords.MatchString(words) && !perEmailCode.MatchString(words)
	isAboutEmail := (at == settingRecipient || at == startingData || at == confirming) && response.Code != 421
	switch {
	case oauthWords.MatchString(words):
		return replica.MailFailed, noOAuthHint
	case isLimit && isAboutEmail:
		return replica.MailThrottled, limited
	case isLimit:
		return replica.MailFailed, limited
	case isTemporary && isAboutEmail && (at == settingRecipient || perEmailCode.MatchString(words)):
		return replica.MailDeferred, "the relay reports a temporary problem. Check the recipient's address, or try again later"
	case isTemporary && isAboutEmail:
		return replica.MailThrottled, limited
	case isTemporary:
		return replica.MailFailed, "the relay is busy or unavailable. Try again later"
	case at == authenticating || response.Code == 530:
		return replica.MailFailed, credentials
	case !isAboutEmail:
		return replica.MailFailed, policy
	case at != settingRecipient:
		return replica.MailRejected, policy
	}
	outcome := classifyRecipient(response.Code, words)
	switch outcome {
	case replica.MailBounced:
		return outcome, "check the recipient's address"
	case replica.MailUnrecognized:
		return outcome, "check the recipient's address. If it is correct, " + policy
	}
	return outcome, policy
}

// classifyRecipient classifies a permanent error after RCPT. OpenSMTPD's "Invalid recipient" and Exim's "Unrouteable
// address" are also how those relays respond to everyone when they are misconfigured.
func classifyRecipient(code int, words string) replica.MailOutcome {
	isMailboxCode := code == 550 || code == 551 || code == 553
	switch {
	case badMailboxCode.MatchString(words):
		return replica.MailBounced
	case badDomainCode.MatchString(words):
		return replica.MailUnrecognized
	case !isMailboxCode || policyCode.MatchString(words) || policyWords.MatchString(words):
		return replica.MailRejected
	case badMailboxWords.MatchString(words):
		return replica.MailBounced
	case recipientWords.MatchString(words):
		return replica.MailUnrecognized
	}
	return replica.MailRejected
}
