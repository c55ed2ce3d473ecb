package chat

import (
	"fmt"
	"strings"
	"testing"

	"parley/core/row"
)

const invitedAddress = "cy@exmaple.org"

// withInvitation has the administrator ada email an invitation, for the imported account with this name if it is set.
func withInvitation(t *testing.T, imported string) *world {
	w := withEmail(t)
	w.operated(SetRole{Name: "ada", Admin: true}, OK)
	if imported != "" {
		w.imported(imported, "")
	}
	w.must(dev("ada"), MailInvite{Address: invitedAddress, Name: imported, LifeNs: dayNs, Link: MailLink{Hash: emailedCode}})
	return w
}

func (w *world) emailedInvites() (list []OpenInvite) {
	for _, v := range append(w.s.invites.ListOpen(w.at.Time), w.s.mail.PersonalInvites(w.at.Time)...) {
		if v.Address != "" {
			list = append(list, v)
		}
	}
	return list
}

func (w *world) offered(name string) string { return w.s.mail.OfferedAddress(w.uid(name), w.at.Time) }

// wantErased checks that no row contains the invited address, and that an entry after since requested a purge.
func (w *world) wantErased(t *testing.T, when string, since uint64) {
	t.Helper()
	var stored []row.Row
	for _, table := range Tables() {
		stored = append(stored, w.store.rows(table)...)
	}
	equal(t, when+": stored", strings.Contains(fmt.Sprint(stored), invitedAddress), false)
	equal(t, when+": purge requested", w.reload().erasure.LastIndex() > since, true)
}

// joinByEmail has each way in which cy can use the invitation, and the imported account that it is for.
var joinByEmail = map[string]struct {
	imported string
	join     func(*world)
}{
	"signup": {"", func(w *world) { w.shows("cy", Signup{Name: "cy"}, Evidence{Hash: "chosen", Invite: emailedCode}, OK) }},
	"claim": {"cy", func(w *world) {
		w.shows("cy", UseReset{Name: "cy"}, Evidence{Hash: "chosen", Invite: emailedCode}, OK)
	}},
	"SSO signup": {"", (*world).joinWithSSO},
	"SSO claim":  {"cy", (*world).joinWithSSO},
}

func (w *world) joinWithSSO() {
	w.shows("cy", SignIn{}, w.vouched(employee("cy"), emailedCode), OK)
}

func (w *world) deleteCy() { w.operateAll(DeleteUser{Name: "cy", UID: w.uid("cy")}) }

// The list reports what became of an invitation's email.
func TestInvitationShowsDelivery(t *testing.T) {
	bounce := func(w *world) {
		w.internal(Mailed{Done: []MailedItem{{Letter: w.s.mail.Queued()[0], Bounced: true}}})
	}
	for _, imported := range []string{"", "cy"} {
		for name, c := range map[string]struct {
			happens func(*world)
			want    Delivery
		}{
			"nothing":   {func(*world) {}, DeliveryQueued},
			"accepted":  {func(w *world) { w.deliver() }, DeliverySent},
			"bounced":   {bounce, DeliveryFailed},
			"email off": {operating(SetMailRelay{Epoch: 1}), DeliveryFailed},
			"a restore": {operating(ConfirmRestore{2}), DeliveryQueued},
		} {
			w := withInvitation(t, imported)
			c.happens(w)
			w.s = w.reload()
			got := w.emailedInvites()[0]
			got.LeftNs = 0
			equal(t, name, got, OpenInvite{Hash: emailedCode, By: "ada", Uses: 1, Address: invitedAddress,
				Delivery: c.want, Account: imported})
		}
	}
}

// However an invitation ends, its address and its unsent email are erased.
func TestEndedInvitationIsErased(t *testing.T) {
	for _, imported := range []string{"", "cy"} {
		ends := map[string]func(*world){
			"revoked": doing("root", RevokeInvite{emailedCode}),
			"expired": func(w *world) {
				w.at.Time += dayNs
				w.internal(Mailed{})
			},
			"creator demoted":    operating(SetRole{Name: "ada"}),
			"creator suspended":  operating(Suspend{"ada"}),
			"creator offboarded": func(w *world) { w.operateAll(Offboard{Name: "ada", UID: w.uid("ada")}) },
			"creator erased":     func(w *world) { w.operateAll(EraseUser{"ada", w.uid("ada")}) },
			"creator's password": operating(SetPassword{Name: "ada", Hash: "new"}),
		}
		if imported != "" {
			ends["replaced"] = operating(CreateReset{"cy", resetCode, dayNs})
			ends["account suspended"] = operating(Suspend{"cy"})
			ends["account deleted"] = (*world).deleteCy
		}
		for name, happens := range ends {
			w := withInvitation(t, imported)
			before := w.s.erasure.LastIndex()
			happens(w)
			w.wantErased(t, name+" "+imported, before)
			equal(t, name+": works", w.s.invites.findInvite(emailedCode) >= 0 ||
				w.s.auth.HasReset("cy", emailedCode, w.at.Time), false)
		}
	}
}

// Resending replaces the link, renews its lifetime and keeps its creator. It can't redirect the invitation.
func TestResendInvite(t *testing.T) {
	for _, imported := range []string{"", "cy"} {
		w := withInvitation(t, imported)
		w.deliver()
		w.at.Time += hourNs
		resend := ResendInvite{emailedCode, invitedAddress, w.newLink()}
		w.shows("bob", resend, Evidence{}, NotAdmin)
		w.operated(ResendInvite{emailedCode, "other@example.org", resend.Link}, NoSuchInvite)
		equal(t, "queued", w.operated(resend, OK).Sent, true)
		equal(t, "listed", fmt.Sprint(w.emailedInvites()), fmt.Sprint([]OpenInvite{{Hash: resend.Link.Hash, By: "ada",
			Uses: 1, LeftNs: dayNs, Address: invitedAddress, Delivery: DeliveryQueued, Account: imported}}))
		equal(t, "queued by a retry", w.operated(resend, OK).Sent, false)
		equal(t, "emails", w.deliver(), "invite "+invitedAddress)
		w.operated(ResendInvite{emailedCode, invitedAddress, w.newLink()}, NoSuchInvite)
	}
}

// An invitation's address becomes the account's only after a yes from that account. Otherwise it is erased.
func TestInvitedAddressNeedsAYes(t *testing.T) {
	for way, c := range joinByEmail {
		joined := func() *world {
			w := withInvitation(t, c.imported)
			c.join(w)
			w.s = w.reload()
			equal(t, way+": offered", w.offered("cy"), invitedAddress)
			equal(t, way+": listed", len(w.emailedInvites()), 0)
			equal(t, way+": resets before the answer", len(w.s.mail.ResetRequests(invitedAddress)), 0)
			return w
		}
		w := joined()
		w.shows("bob", AnswerEmailOffer{Accept: true}, Evidence{}, NoSuchConfirmation)
		w.must(dev("cy"), AnswerEmailOffer{Accept: true})
		equal(t, way+": address", w.s.mail.Email(w.uid("cy")).Address, invitedAddress)
		equal(t, way+": resets", len(w.s.mail.ResetRequests(invitedAddress)) == 1, !strings.HasPrefix(way, "SSO"))
		equal(t, way+": offered after a yes", w.offered("cy"), "")

		for name, happens := range map[string]func(*world){
			"a no": doing("cy", AnswerEmailOffer{}),
			"no answer": func(w *world) {
				w.at.Time += offerLifeNs
				w.shows("cy", AnswerEmailOffer{Accept: true}, Evidence{}, NoSuchConfirmation)
			},
			"removal":    doing("root", RemoveEmail{"cy"}),
			"suspension": operating(Suspend{"cy"}),
			"deletion":   (*world).deleteCy,
		} {
			w := joined()
			before := w.s.erasure.LastIndex()
			happens(w)
			w.wantErased(t, way+", then "+name, before)
		}
	}
}

// Accounts may share an address, so accepting one neither reveals nor changes the account that already has it.
func TestInvitedAddressOfAnotherAccount(t *testing.T) {
	w := withInvitation(t, "")
	w.addEmail("bob", invitedAddress)
	bobs := w.s.mail.Email(w.uid("bob"))
	joinByEmail["signup"].join(w)
	w.must(dev("cy"), AnswerEmailOffer{Accept: true})
	equal(t, "bob's address", w.s.mail.Email(w.uid("bob")), bobs)
	equal(t, "resets", len(w.s.mail.ResetRequests(invitedAddress)), 2)
}

// A user isn't asked about an address that the SSO provider has just verified.
func TestVerifiedAddressIsNotOffered(t *testing.T) {
	w := withEmail(t)
	w.operated(MailInvite{Address: "Cy@example.org", LifeNs: dayNs, Link: MailLink{Hash: emailedCode}}, OK)
	w.joinWithSSO()
	equal(t, "offered", w.offered("cy"), "")
	equal(t, "from SSO", w.s.mail.Email(w.uid("cy")).FromSSO, true)
}

// Below feature level 12, the address is not recorded.
func TestOlderLevelRecordsNoInvitation(t *testing.T) {
	w := withEmail(t)
	w.at.Level = Level11
	w.operated(MailInvite{Address: invitedAddress, LifeNs: dayNs, Link: MailLink{Hash: emailedCode}}, OK)
	joinByEmail["signup"].join(w)
	equal(t, "records", len(w.s.mail.invitations), 0)
	equal(t, "last erasure", w.s.erasure.LastIndex(), 0)
}
