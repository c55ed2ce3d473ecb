package chat

import (
	"fmt"
	"strings"
	"time"
)

// Text that Apply stores is part of the replicated state, so it can't simply be edited: servers of different versions
// must write the same bytes, and existing text is never rewritten. This file maps such text to the current wording,
// which readers use for the audit log and for notices. From feature level 13 on, Apply stores notices in the new
// wording, so those mappings must not change.

// rewordings holds each stored text with its current wording. In stored, %s is any value and %v is a duration.
var rewordings = []struct{ stored, current string }{
	// Notices
	{noticeOwnersOnly, "allowed only owners to post"},
	{noticeAllWrite, "allowed all members to post"},
	{noticeShared, "shared the room's history with all members"},
	{noticeHidden, "limited members to the messages sent since they joined"},
	{reportedNotice, "A message was reported. Review it in the web app under Administration, Reports, or with `parley reports`."},
	{"%s has joined with company sign-in. %s", "%s has signed up with SSO. %s"},
	{"The identity provider has signed %s under Administration in the page. %s",
		"The identity provider has signed %s under Administration in the web app. %s"},

	// The audit log
	{"changed %s: " + noticeOwnersOnly, "changed %s: allowed only owners to post"},
	{"changed %s: " + noticeAllWrite, "changed %s: allowed all members to post"},
	{"changed %s: " + noticeShared, "changed %s: shared the room's history with all members"},
	{"changed %s: " + noticeHidden, "changed %s: limited members to the messages sent since they joined"},
	{"changed %s: newcomers join it", "changed %s: turned auto-join on"},
	{"changed %s: newcomers no longer join it", "changed %s: turned auto-join off"},
	{"made an invite: role %s, uses 1, good for %v", "created an invite (%s, 1 use, expires in %s)"},
	{"made an invite: role %s, uses %s, good for %v", "created an invite (%s, %s uses, expires in %s)"},
	{"made a %s link for %s, good for %v", "created a %s link for %s (expires in %s)"},
	{"made the user group %s, with %s", "created the user group %s with %s"},
	{"made the bot %s", "created the bot %s"},
	{"made the webhook %s", "created the webhook %s"},
	{"ended the warning %s", "cleared the warning %s"},
	{"ended %s of %s", "signed out %s of %s"},
	{"removed the second factors of %s", "reset 2FA for %s"},
	{"turned company sign-in off", "turned SSO off"},
	{"set company sign-in to %s", "set the SSO provider to %s"},
	{"unlinked %s from company sign-in", "unlinked %s from SSO"},
	{"joined with company sign-in", "signed up with SSO"},
	{"linked the account to company sign-in", "linked the account to SSO"},
	{"claimed the account with company sign-in", "claimed the account with SSO"},
	{"offboarded %s, refusing their addresses at company sign-in%s", "offboarded %s, blocking their addresses from SSO%s"},
	{"began an import of %s", "started an import of %s"},
	{"began to order a certificate for %s, on %s", "started ordering a certificate for %s on %s"},
}

// scheduledRewordings holds the phrases of the notices about scheduled messages and reminders, which Apply combines into
// one message. Those notices contain names, but no other text from users.
var scheduledRewordings = []struct{ stored, current string }{
	{"What was not sent keeps its text. Find it under Later in the page,", "Unsent text is kept. Find it under Later in the web app,"},
	{"It comes again at its next time.", "It will repeat as scheduled."},
	{"It does not repeat until you give it a new time.", "It will not repeat until you reschedule it."},
	{"a recipient is gone", "a recipient's account was deleted"},
	{"you may not write there", "you are not allowed to post there"},
	{"the message that it answers is gone", "the message that it replies to no longer exists"},
	{"one of its files is lost", "one of its attachments is missing"},
	{"too many messages wait for its recipient", "its recipient has too many undelivered messages"},
	{"it was refused", "it was rejected"},
}

// CurrentWording returns today's wording of an audit log entry, a room's notice or a message from the servers. It returns
// any other text unchanged. Don't pass a message that a user wrote.
func CurrentWording(stored string) string {
	for _, r := range rewordings {
		if values, ok := matchTemplate(r.stored, stored); ok {
			return fmt.Sprintf(r.current, values...)
		}
	}
	return stored
}

// noticeText returns the text that Apply stores for a notice at the current feature level.
func (s *State) noticeText(text string) string {
	if s.level < levelRewordedNotices {
		return text
	}
	return CurrentWording(text)
}

// scheduledNoticeText is like noticeText, for the notices about scheduled messages and reminders.
func (s *State) scheduledNoticeText(text string) string {
	if s.level < levelRewordedNotices {
		return text
	}
	for _, r := range scheduledRewordings {
		text = strings.ReplaceAll(text, r.stored, r.current)
	}
	return text
}

// matchTemplate returns the values in text, if all of it matches the template.
func matchTemplate(template, text string) (values []any, ok bool) {
	parts := strings.Split(template, "%")
	if text, ok = strings.CutPrefix(text, parts[0]); !ok {
		return nil, false
	}
	for i, part := range parts[1:] {
		following := part[1:]
		var value string
		if isLast := i == len(parts)-2; isLast {
			value, ok = strings.CutSuffix(text, following)
			text = ""
		} else {
			value, text, ok = strings.Cut(text, following)
		}
		// A leading value is one name. Otherwise the template would match user text at the end of any entry.
		isLeading := i == 0 && parts[0] == ""
		if !ok || (isLeading && strings.Contains(value, " ")) {
			return nil, false
		}
		if part[0] == 'v' {
			value = formatDurationInWords(value)
		}
		values = append(values, value)
	}
	return values, text == ""
}

// formatDurationInWords rewrites a duration such as 168h0m0s in the largest unit that divides it.
func formatDurationInWords(text string) string {
	d, err := time.ParseDuration(text)
	for _, unit := range []struct {
		length time.Duration
		name   string
	}{{24 * time.Hour, "day"}, {time.Hour, "hour"}, {time.Minute, "minute"}} {
		if err == nil && d%unit.length == 0 {
			return formatCount(int64(d/unit.length), unit.name)
		}
	}
	return text
}
