package e2e

import (
	"testing"

	"parley/internal/testing/tier"
)

// At a terminal, Tab completes the verb's words, the path, and then the new emoji's name.
func TestEmojiAtTerminal(t *testing.T) {
	tier.Slow(t)
	p := newWithFolder(t)
	p.write("Ship It.png", squarePNG(1))
	ada := p.sit("ada")
	ada.see("logged in")
	ada.press("\\emoji a\t")
	ada.see(`\emoji add `)
	ada.press(p.path("Sh") + "\t")
	ada.see(`It.png `)
	ada.press("\r")
	ada.see("Added :ship_it:.")
	ada.press("\\emoji remove sh\t")
	ada.see("remove ship_it ")
	ada.press("\r")
	ada.see("Removed :ship_it:.")
}
