package chat

import (
	"fmt"
	"testing"
)

// withDeletedLea is an invite-only cluster at a feature level, in which the account Lea was deleted.
func withDeletedLea(t *testing.T, level uint8) *world {
	w := administeredAt(t, level)
	w.try(dev("lea"), Signup{Name: "Lea"}, Evidence{Invite: founding})
	w.deleteLea()
	return w
}

// deleteLea has Lea delete her own account, which revokes no shared invite.
func (w *world) deleteLea() { w.must(dev("lea"), DeleteAccount{}) }

// No command gives a new account a mention word or a held name.
func TestUnavailableNames(t *testing.T) {
	for name, want := range map[string]Result{
		"channel": {Code: BadName}, "Here": {Code: BadName}, "EVERYONE": {Code: BadName},
		"lea": {Code: NameTaken, Label: DeletedNameLabel}, "bob": {Code: NameTaken},
	} {
		w := withDeletedLea(t, Level13)
		equal(t, "sign-up", w.try(dev("new"), Signup{Name: name}, Evidence{Invite: founding}), want)
		equal(t, "administrator's bot", w.do(dev("ada"), CreateBot{name, InviteHash{9}}), want)
		equal(t, "operator's bot", w.operated(CreateBot{name, InviteHash{9}}, want.Code), want)
		equal(t, "import", w.operated(ImportAccount{Source: "U1", Name: name, Role: AsGuest}, want.Code), want)
		equal(t, "SSO", w.s.sso.pickAccountName(Level13, name, Claims{}), name+"2")
		w.operated(ImportAccount{Source: "U1", Name: name, Role: AsDeleted}, OK)
	}
}

// A release frees a name for one account, and only administrators and operators can release it.
func TestReleasedNameIsTakenOnce(t *testing.T) {
	w := withDeletedLea(t, Level13)
	w.join("cy", founding)
	w.refused(dev("cy"), ReleaseName{"lea"}, NotAdmin)
	w.refused(dev("ada"), ReleaseName{"cy"}, NameTaken)
	w.refused(dev("ada"), ReleaseName{"nobody"}, NoSuchUser)
	equal(t, "held", fmt.Sprint(w.s.imports.ImportSite().HeldNames), "[lea]")
	for _, audit := range []string{"allowed the name Lea to be used again", ""} {
		w.must(dev("ada"), ReleaseName{"LEA"})
		equal(t, "audit", Audit(ReleaseName{}, &w.out), audit)
	}
	w.s = w.reload()
	equal(t, "held after the release", len(w.s.imports.ImportSite().HeldNames), 0)
	equal(t, "first sign-up", w.join("lea", founding), OK)
	w.deleteLea()
	equal(t, "second sign-up", w.join("lea", founding), NameTaken)
}

// If nobody chose open registration, people on other machines need an invite or SSO, and can't take a deleted name.
func TestUnchosenOpenRegistrationHoldsNames(t *testing.T) {
	w := administeredAt(t, Level12)
	w.operated(Set{Name: "registration", Value: "open"}, OK)
	w.join("lea", founding)
	w.deleteLea()
	w.at.Level = Level13
	w.internal(Raise{Level: Level13})
	equal(t, "with an invite", w.join("lea", founding), NameTaken)
	equal(t, "SSO", w.s.sso.pickAccountName(Level13, "lea", Claims{}), "lea2")
	equal(t, "in the classroom", w.join("lea", InviteHash{}), OK)
}

// Open registration, as in the classroom, frees a name when its account is deleted.
func TestOpenRegistrationHoldsNoName(t *testing.T) {
	w := withDeletedLea(t, Level13)
	w.operated(Set{Name: "registration", Value: "open"}, OK)
	equal(t, "sign-up", w.join("lea", InviteHash{}), OK)
}

// A user who left before a move to this cluster holds their name against sign-ups, but not against the same import.
func TestImportedFormerUserHoldsTheName(t *testing.T) {
	w := administeredAt(t, Level13)
	w.operated(ImportAccount{Source: "U1", Name: "lea", Role: AsDeleted}, OK)
	w.operated(ImportAccount{Source: "B1", Name: "alerts", Role: AsLabel}, OK)
	equal(t, "former user", w.join("lea", founding), NameTaken)
	equal(t, "label", w.join("alerts", founding), OK)
	w.operated(ImportAccount{Source: "U2", Name: "lea", Role: AsMember}, OK)
}

// Entries from below level 13 keep their old rules.
func TestUnavailableNamesBeforeSafeDefaults(t *testing.T) {
	w := withDeletedLea(t, Level12)
	equal(t, "old entry with a mention word", w.join("channel", founding), OK)
	equal(t, "old entry with a deleted name", w.join("lea", founding), OK)
}
