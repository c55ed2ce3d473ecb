package chat

import "testing"

// A time zone appears in the directory and in exports. An invalid or unknown one changes nothing.
func TestProfileZone(t *testing.T) {
	w := withNewestLevel(t)
	shown := func() string {
		p, _ := w.reload().Person(w.uid("bob"), "ada")
		return p.Title + " " + p.Zone
	}
	w.must(dev("ada"), SetProfile{Parts: ProfileZone, Zone: "Asia/Tokyo"})
	w.must(dev("ada"), SetProfile{Parts: ProfileTitle, Title: "CTO"})
	equal(t, "set", shown(), "CTO Asia/Tokyo")
	equal(t, "exported", w.s.Exportable().Accounts[0].Zone, "Asia/Tokyo")

	both := SetProfile{Parts: ProfileTitle | ProfileZone, Title: "CEO", Zone: "Atlantis/Capital"}
	equal(t, "unknown", w.try(dev("ada"), both, Evidence{UnknownZone: true}), Result{Code: BadText, Label: ZoneLabel})
	both.Zone = "<b>"
	w.refused(dev("ada"), both, BadText)
	equal(t, "kept", shown(), "CTO Asia/Tokyo")

	w.must(dev("ada"), SetProfile{Parts: ProfileZone})
	equal(t, "cleared", shown(), "CTO ")
}
