package chat

import (
	"fmt"
	"net/mail"
	"strings"
	"testing"
)

var testRelay = MailRelay{Server: "relay.example.org:587", From: "chat@example.org", PublicURL: "https://example.org"}

const adasAddress = "ada@home.example"

var emailedCode = InviteHash{'@'}

// withEmail has the administrator root, bob, and ada with a confirmed address. Nothing is queued.
func withEmail(t *testing.T) *world {
	w := withProvider(t)
	w.signup("ada", "bob")
	w.addEmail("ada", adasAddress)
	w.deliver()
	return w
}

func (w *world) newLink() MailLink {
	return MailLink{Hash: InviteHash{'@', 1, byte(w.at.Index), byte(w.at.Index >> 8)}}
}

func (w *world) addEmail(name, address string) {
	w.t.Helper()
	w.operated(SetMailRelay{testRelay, 1}, OK)
	w.provePassword(name)
	link := w.newLink()
	w.must(dev(name), SetEmail{address, link})
	w.must(dev(name), ConfirmEmail{link.Hash})
}

func (w *world) requestReset(code InviteHash) bool {
	return w.operated(RequestReset{w.uid("ada"), adasAddress, MailLink{Hash: code}}, OK).Sent
}

func (w *world) openBatches() { w.internal(Mailed{Due: w.s.mail.AccountsDueForDigest(w.at.Time)}) }

// deliver acts as a leader that has just restarted, and describes the emails that it sends.
func (w *world) deliver() string {
	w.openBatches()
	w.s = w.reload()
	var sent []string
	var progress Mailed
	for _, id := range w.s.mail.Queued() {
		progress.Done = append(progress.Done, MailedItem{Letter: id})
		if l, ok := w.s.mail.EmailToSend(id, w.at.Time); ok {
			text := []string{"", "confirm", "changed", "invite", "reset", "missed"}[l.Kind] + " " + l.To
			for _, m := range l.Missed {
				text += fmt.Sprint(" ", m.Room, m.Authors)
			}
			sent = append(sent, text)
		}
	}
	w.internal(progress)
	return strings.Join(sent, "; ")
}

func doing(name string, commands ...Command) func(*world) {
	return func(w *world) {
		for _, cmd := range commands {
			w.must(dev(name), cmd)
		}
	}
}

func operating(commands ...Command) func(*world) { return func(w *world) { w.operateAll(commands...) } }

// Changing an address needs a fresh proof and a confirmation from the same account, and notifies the old address.
func TestChangeOfEmail(t *testing.T) {
	w := withEmail(t)
	w.at.Time += recentAuthNs
	change := SetEmail{"ada@work.example", w.newLink()}
	w.shows("ada", change, Evidence{}, ProofNeeded)
	w.provePassword("ada")
	w.shows("ada", SetEmail{Address: change.Address}, Evidence{}, BadEmail)
	w.must(dev("ada"), change)
	equal(t, "emails", w.deliver(), "confirm ada@work.example")
	equal(t, "resets for the unconfirmed address", len(w.s.mail.ResetRequests(change.Address)), 0)
	equal(t, "resets for the old address", len(w.s.mail.ResetRequests("ADA@home.example")), 1)

	w.shows("bob", ConfirmEmail{change.Link.Hash}, Evidence{}, NoSuchConfirmation)
	w.shows("ada", ConfirmEmail{change.Link.Hash}, Evidence{}, OK)
	w.shows("ada", ConfirmEmail{change.Link.Hash}, Evidence{}, NoSuchConfirmation)
	equal(t, "emails", w.deliver(), "changed "+adasAddress)
	equal(t, "a late request for the old address", w.requestReset(emailedCode), false)

	for range 3 {
		doing("ada", SetEmail{adasAddress, w.newLink()}, RemoveEmail{})(w)
	}
	w.shows("ada", change, Evidence{}, TooManyEmails)
}

// A user who has unsubscribed gets no missed-message emails at a new address either.
func TestChangeOfEmailKeepsOptOut(t *testing.T) {
	w := withEmail(t)
	w.must(dev("ada"), SetEmailNotify{})
	w.addEmail("ada", "ada@work.example")
	w.deliver()
	w.send("bob", "ada", "hi")
	w.at.Time += hourNs
	equal(t, "emails", w.deliver(), "")
}

// Each of these permanently cancels an emailed reset link, and its email if that is still queued.
func TestWhatCancelsAnEmailedReset(t *testing.T) {
	noResets := testRelay
	noResets.NoResets = true
	for name, happens := range map[string]func(*world){
		"an hour":           func(w *world) { w.at.Time += hourNs },
		"a new address":     func(w *world) { w.addEmail("ada", "ada@work.example") },
		"a removed address": doing("ada", RemoveEmail{}),
		"a new password":    doing("ada", Passwd{}),
		"a set password":    doing("root", ResetPassword{Name: "ada"}),
		"a suspension":      operating(Suspend{"ada"}, Resume{"ada"}),
		"resets turned off": operating(SetMailRelay{noResets, 1}, SetMailRelay{testRelay, 1}),
		"a restore":         operating(ConfirmRestore{2}),
	} {
		w := withEmail(t)
		equal(t, "requested", w.requestReset(emailedCode), true)
		happens(w)
		equal(t, "a retried request after "+name, w.requestReset(emailedCode), false)
		equal(t, "sent after "+name, strings.Contains(w.deliver(), "reset"), false)
		equal(t, "open after "+name, w.s.auth.HasReset("ada", emailedCode, w.at.Time), false)
	}
}

// A stranger's requests are limited, and leave the user's devices, an administrator's link and a working link.
func TestResetRequestsDoNoHarm(t *testing.T) {
	w := withEmail(t)
	w.must(dev("root"), CreateReset{"ada", resetCode, dayNs})
	for i := range byte(4) {
		equal(t, "requested", w.requestReset(InviteHash{'@', i}), i < 3)
	}
	equal(t, "emails", w.deliver(), "reset "+adasAddress)
	equal(t, "signed in", w.s.Whoami(dev("ada")).Name, "ada")
	equal(t, "the administrator's link", w.s.auth.HasReset("ada", resetCode, w.at.Time), true)
	equal(t, "the last link", w.s.auth.HasReset("ada", InviteHash{'@', 2}, w.at.Time), true)
	w.at.Time += hourNs
	equal(t, "requested an hour later", w.requestReset(emailedCode), true)
}

// An SSO address receives notifications but never a reset link.
func TestSSOAddressOnlyNotifies(t *testing.T) {
	w := withEmail(t)
	w.linkOwn("bob")
	w.linkOwn("ada")
	w.send("ada", "bob", "hi")
	w.at.Time += hourNs
	equal(t, "emails", w.deliver(), "missed bob@example.org [ada]")
	w.operateAll(SetProvider{}, CreateReset{"bob", resetCode, dayNs})
	equal(t, "resets for the SSO address", len(w.s.mail.ResetRequests("bob")), 0)
	w.shows("phone", UseReset{Name: "bob"}, Evidence{Hash: "chosen", Invite: resetCode}, OK)
	equal(t, "resets for bob", len(w.s.mail.ResetRequests("bob")), 0)
	equal(t, "a reset for an account without a password", w.requestReset(emailedCode), false)
}

// An import emails each unclaimed account once, and the address does not become the account's.
func TestMailInviteForImportedAccount(t *testing.T) {
	w := withEmail(t)
	uid := w.imported("cy", "")
	w.operated(CreateReset{"cy", resetCode, dayNs}, OK)
	invite := MailInvite{Address: "cy@example.org", Name: "cy", LifeNs: dayNs, KeepOpen: true}
	for i := range byte(2) {
		invite.Link.Hash = InviteHash{'@', i}
		equal(t, "queued", w.operated(invite, OK).Sent, i == 0)
	}
	equal(t, "emails", w.deliver(), "invite cy@example.org")
	w.shows("cy", UseReset{Name: "cy"}, Evidence{Hash: "chosen", Invite: emailedCode}, OK)
	equal(t, "address", w.s.mail.Email(uid), Email{})
	w.operated(invite, NotAllowed)
}

// A repeated import emails those who received nothing.
func TestUndeliveredMailInviteIsRepeated(t *testing.T) {
	for name, happens := range map[string]func(*world){
		"mail off": operating(SetMailRelay{Epoch: 1}, SetMailRelay{testRelay, 1}),
		"a bounce": func(w *world) { w.internal(Mailed{Done: []MailedItem{{w.s.mail.Queued()[0], true}}}) },
	} {
		w := withEmail(t)
		w.imported("cy", "")
		invite := MailInvite{Address: "cy@example.org", Name: "cy", LifeNs: dayNs, KeepOpen: true, Link: w.newLink()}
		w.operated(invite, OK)
		happens(w)
		invite.Link = w.newLink()
		equal(t, "queued after "+name, w.operated(invite, OK).Sent, true)
	}
}

// An administrator's link removes the address, which a thief may have added.
func TestOnlyEmailedResetKeepsAddress(t *testing.T) {
	for code, want := range map[InviteHash]string{emailedCode: adasAddress, resetCode: ""} {
		w := withEmail(t)
		w.requestReset(emailedCode)
		w.must(dev("root"), CreateReset{"ada", resetCode, dayNs})
		w.shows("phone", UseReset{Name: "ada"}, Evidence{Hash: "chosen", Invite: code}, OK)
		equal(t, "address", w.s.mail.Email(w.uid("ada")).Address, want)
		equal(t, "notified", w.deliver() == "changed "+adasAddress, want == "")
	}
}

// Mentions and direct messages are reported after 15 minutes, at most once an hour, and a batch never grows.
func TestMissedMessagesAreBatched(t *testing.T) {
	w := withEmail(t)
	w.send("bob", "ada", "hi")
	w.send("bob", General, "no mention")
	w.send("root", General, "@ada")
	w.at.Time += 14 * 60 * second
	equal(t, "after 14 minutes", w.deliver(), "")
	w.at.Time += 60 * second
	w.openBatches()
	w.send("root", "ada", "too late for this batch")
	equal(t, "after 15 minutes", w.deliver(), "missed "+adasAddress+" [bob] #general[root]")
	w.at.Time += 59 * 60 * second
	equal(t, "within the hour", w.deliver(), "")
	w.at.Time += 60 * second
	equal(t, "an hour later", w.deliver(), "missed "+adasAddress+" [root]")
	equal(t, "idle", w.s.mail.IsIdle(), true)
}

// Each of these stops an email whose batch is already open.
func TestMissedMessageIsCheckedAgain(t *testing.T) {
	room := Where{Name: "#ops"}
	for name, happens := range map[string]func(w *world, seq uint64){
		"read":         func(w *world, seq uint64) { w.must(dev("ada"), MarkRead{In: room, Seq: seq}) },
		"deleted":      func(w *world, seq uint64) { w.must(dev("bob"), Unsend{In: room, Seq: seq}) },
		"edited":       func(w *world, seq uint64) { w.must(dev("bob"), Edit{In: room, Seq: seq, Body: "oops"}) },
		"muted":        func(w *world, _ uint64) { w.must(dev("ada"), SetNotifyLevel{room, NotifyNothing}) },
		"left":         func(w *world, _ uint64) { w.must(dev("ada"), ChangeRoom{Op: LeaveRoom, Room: room}) },
		"blocked":      func(w *world, _ uint64) { w.must(dev("ada"), Block{"bob"}) },
		"erased":       func(w *world, _ uint64) { w.operateAll(EraseUser{"bob", w.uid("bob")}) },
		"suspended":    func(w *world, _ uint64) { w.operateAll(Suspend{"ada"}) },
		"unsubscribed": func(w *world, _ uint64) { w.must(dev("ada"), SetEmailNotify{}) },
	} {
		w := withEmail(t)
		w.inRoom("ada", "#ops", CreateRoom, InviteMember)
		seq := w.send("bob", "#ops", "@ada").Seq
		w.at.Time += hourNs
		w.openBatches()
		equal(t, "queued", len(w.s.mail.Queued()), 1)
		happens(w, seq)
		equal(t, name, w.deliver(), "")
	}
}

// A permanent rejection stops the emails until the user turns them on again.
func TestBounceStopsEmails(t *testing.T) {
	w := withEmail(t)
	miss := func() {
		w.send("bob", "ada", "hi")
		w.at.Time += hourNs
		w.openBatches()
	}
	miss()
	w.internal(Mailed{Done: []MailedItem{{w.s.mail.Queued()[0], true}}})
	miss()
	equal(t, "after a bounce", w.deliver(), "")
	w.must(dev("ada"), SetEmailNotify{On: true})
	miss()
	equal(t, "turned on again", w.deliver(), "missed "+adasAddress+" [bob]")
}

// Reconfiguring the relay does not confirm a restore.
func TestOnlyConfirmRestoreReleasesEmail(t *testing.T) {
	w := withEmail(t)
	w.operateAll(SetMailRelay{Epoch: 2}, SetMailRelay{testRelay, 2})
	equal(t, "unconfirmed", w.s.mail.IsUnconfirmed(2), true)
	w.operateAll(ConfirmRestore{2})
	equal(t, "unconfirmed", w.s.mail.IsUnconfirmed(2), false)
}

// An accepted address is a single address for net/mail too, and needs no quoting.
func FuzzCheckEmail(f *testing.F) {
	for address, isValid := range map[string]bool{
		"o'hara+chat@mail.example.org": true, "a@xn--bcher-kva.example": true,
		"": false, "ada": false, "@example.org": false, "ada@localhost": false, "a..b@example.org": false,
		"Ada <a@example.org>": false, "a@example.org,b@example.org": false, "a@example.org\r\nBcc: b": false,
		"a%b.example@example.org": false, "a@[127.0.0.1]": false, "a@-b.org": false, "ä@example.org": false,
		"=?utf-8?q?b?=@example.org": false, strings.Repeat("a", 65) + "@example.org": false,
	} {
		if err := CheckEmail(address); (err == nil) != isValid {
			f.Errorf("CheckEmail(%q) = %v", address, err)
		}
		f.Add(address)
	}
	f.Fuzz(func(t *testing.T, address string) {
		parsed, err := mail.ParseAddress(address)
		if CheckEmail(address) == nil && (err != nil || parsed.String() != "<"+address+">") {
			t.Errorf("%q is accepted, but parses as %v, %v", address, parsed, err)
		}
	})
}

// A failure is listed while its email is retried, and for a week if the email was not delivered. The address is shown
// only while the account has it, and a bounce stays listed until it is cleared.
func TestMailFailures(t *testing.T) {
	w := withEmail(t)
	fail := func(isFinal bool) LetterID {
		w.send("bob", "ada", "hi")
		w.at.Time += hourNs
		w.openBatches()
		id := w.s.mail.Queued()[0]
		w.internal(NoteMailFailures{Failures: []FailedItem{{id, "550 No", isFinal}}})
		return id
	}
	want := func(when string, want ...MailFailure) {
		t.Helper()
		w.s = w.reload()
		got := w.s.mail.Failures(w.at.Time)
		for i := range got {
			got[i].AgeNs = 0
		}
		equal(t, when, fmt.Sprint(got), fmt.Sprint(want))
	}
	listed := func(state MailFailureState, address, reason string) MailFailure {
		return MailFailure{Kind: MissedMail, State: state, Name: "ada", Address: address, Reason: reason}
	}
	fail(false)
	want("retrying", listed(MailRetrying, adasAddress, "550 No"))
	w.deliver()
	want("delivered")

	w.internal(Mailed{Done: []MailedItem{{fail(true), true}}})
	w.at.Time += hourNs
	want("bounced", listed(MailStopped, adasAddress, "550 No"))
	w.operateAll(ResumeMail{})
	want("resumed", listed(MailUndelivered, adasAddress, "550 No"))
	w.must(dev("ada"), RemoveEmail{})
	want("without the address", listed(MailUndelivered, "", "550 No"))
	w.at.Time += 7 * dayNs
	want("after a week")
}
