//go:build slow || nightly

package browser

import (
	"strings"
	"testing"

	"parley/internal/testing/tier"
)

// The page takes an invite that mail has wrapped, and highlights what the index has found.
func TestWrappedInviteAndHighlights(t *testing.T) {
	tier.Nightly(t, "page")
	c := startCluster(t, 1, "--registration", "invite")
	cut := len(c.url) - 10
	ada := open(t, c.url[:cut]) // what a click on the first line opens
	ada.sees(".card", "This link is incomplete")
	ada.submit("name", "ada", "password", password, "code", "> <"+c.url[:cut]+" > "+c.url[cut:]+">. See you")
	const text = "👍 plan C or C++ in Łódź"
	ada.say(text)
	ada.search("c++ lodz", text)
	ada.until("texts('.rows mark').join() === 'C++,Łódź'")

	invite := strings.TrimSpace(run(t, program(t, "parleyd"), "invite", "--data", c.dir(1)))
	page, _, _ := strings.Cut(c.url, "#")
	open(t, page+"#"+invite[len(invite)-22:]+"%3E.").signUp("bob")
}
