package mail

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/mailtest"
)

var secret = Secret("the cluster's secret")

func newJob(letter chat.Letter) replica.Mail {
	letter.Account = 7
	letter.Name = "ada"
	letter.To = "ada@example.test"
	return replica.Mail{Relay: chat.MailRelay{PublicURL: publicURL}, Letter: letter}
}

// A missed-message email says who wrote and where, and links to the first unread message.
func TestMissedWording(t *testing.T) {
	for _, c := range []struct {
		missed     chat.Missed
		text, path string
	}{
		{chat.Missed{Authors: []string{"bob"}}, "bob sent you a direct message", "3/9"},
		{chat.Missed{Authors: []string{"a", "b", "c"}, Room: "#ops", Mentioned: true}, "a, b and c mentioned you in #ops", "3/9"},
		{chat.Missed{Room: "ada,bob,cy", Root: 5}, "Someone wrote in a thread in the group ada, bob, cy", "3/t/5/9"},
	} {
		c.missed.Conversation = 3
		c.missed.Seq = 9
		m, _ := Compose(newJob(chat.Letter{Kind: chat.MissedMail, Missed: []chat.Missed{c.missed}}), secret, time.Time{})
		if m.Subject != "[Parley] "+c.text || !strings.Contains(m.Body, publicURL+"/?account=7#/c/"+c.path+"\n") {
			t.Errorf("want %q and %q, got %+v", c.text, c.path, m)
		}
	}
}

// A retry has the same Message-ID and link. No other cluster, recipient or kind of email gets that link.
func TestLinksAndIDsAreDerived(t *testing.T) {
	job := newJob(chat.Letter{Kind: chat.ResetMail, Entry: 40})
	job.Link = secret.NewLink(job.Kind, [32]byte{1}, job.To)
	first, ok := Compose(job, secret, time.Time{})
	job.ID++
	if retry, _ := Compose(job, secret, time.Now()); !ok || retry.ID != first.ID || retry.Body != first.Body {
		t.Errorf("first %+v, then %+v", first, retry)
	}
	job.Entry++
	if next, _ := Compose(job, secret, time.Time{}); next.ID == first.ID {
		t.Error("two emails have the same Message-ID")
	}
	if _, ok := Compose(job, Secret("restored"), time.Time{}); ok {
		t.Error("another cluster composed the email")
	}
	if job.Link == secret.NewLink(chat.ConfirmMail, job.Link.Seed, job.To) ||
		job.Link == secret.NewLink(job.Kind, job.Link.Seed, "eve@example.test") {
		t.Error("the link doesn't depend on the kind and the recipient")
	}
}

// Only the token that was issued unsubscribes.
func FuzzUnsubscribeToken(f *testing.F) {
	want := chat.StopMail{Account: 7, Version: 40}
	issued := secret.unsubscribeToken(want)
	for _, token := range []string{issued, "", issued[:24], "B" + issued[1:], Secret("other").unsubscribeToken(want)} {
		f.Add(token)
	}
	f.Fuzz(func(t *testing.T, token string) {
		if got, ok := secret.ParseUnsubscribe(token); ok != (token == issued) || (ok && got != want) {
			t.Errorf("%q: got %+v, %t", token, got, ok)
		}
	})
}

// No name can add a header, a sender or a line, or produce an email that violates SMTP's limits.
func FuzzHeaderInjection(f *testing.F) {
	for _, name := range []string{"x\r\nBcc: eve@example.test\r\n\r\nbody", `" <eve@example.test>, "`, `é\`, "é, <e@x>",
		"=?utf-8?q?=0D=0A?=", "\x00\xff\u2028", strings.Repeat("😀", 999), strings.Repeat("x", 2000)} {
		f.Add(name)
	}
	receive := func(t *testing.T, name string) mailtest.Email {
		job := newJob(chat.Letter{Kind: chat.MissedMail, Missed: []chat.Missed{{Authors: []string{name}, Room: name}}})
		job.Team = name
		m, _ := Compose(job, secret, time.Time{})
		raw, _ := m.encode(mailtest.From)
		email, err := mailtest.Parse(raw)
		if err != nil {
			t.Fatalf("%v in %s", err, raw)
		}
		return email
	}
	f.Fuzz(func(t *testing.T, name string) {
		got := receive(t, name)
		want := receive(t, "plain")
		sameHeaders := maps.EqualFunc(got.Header, want.Header, func(a, b []string) bool { return len(a) == len(b) })
		if !sameHeaders || strings.ContainsAny(got.Subject, "\r\n") ||
			strings.Count(got.Body, "\n") != strings.Count(want.Body, "\n") {
			t.Errorf("the name changed the structure of %s", got.Raw)
		}
		if from, err := got.Header.AddressList("From"); len(from) != 1 || from[0].Address != mailtest.From {
			t.Errorf("the sender is %v, %v in %s", from, err, got.Raw)
		}
		if slices.ContainsFunc(strings.Split(got.Raw, "\r\n"), func(line string) bool {
			return len(line) > 998 || strings.ContainsFunc(line, func(r rune) bool { return r < ' ' || r > '~' })
		}) {
			t.Errorf("invalid line in %q", got.Raw)
		}
	})
}
