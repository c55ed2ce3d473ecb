package e2e

import (
	"testing"

	"parley/internal/testing/tier"
)

// A personal export contains only its owner's address, even if the owner is an administrator.
func TestPersonalExportHasOwnEmail(t *testing.T) {
	tier.Slow(t)
	p, relay := startWithEmail(t)
	for _, user := range []string{"ada", "bob"} {
		p.as(user, 0, "email set "+user+"@example.test --password-stdin")
		p.as(user, 0, "email confirm "+relay.Next(t).Link())
	}
	p.as("bob", 0, "send ada hello")
	zipped, _ := p.as("ada", 0, "export -")
	exportHas(t, zipped, `"email":"ada@example.test"`, `"name":"bob"`, "!bob@example.test")
}
