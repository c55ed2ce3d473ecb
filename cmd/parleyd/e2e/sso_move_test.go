package e2e

import (
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/testing/oidctest"
	"parley/internal/testing/tier"
)

// Only turning SSO off lets passwords work again. A provider that has moved keeps accounts and requirement.
func TestProviderMoves(t *testing.T) {
	tier.Slow(t)
	c := startCompany(t, 1)
	o := c.operator(0)
	former := c.provider.Issuer
	o.sees(c.setCommand(), cli.ExitOK, former)
	c.signIn(c.redirect(0, "ada"), chat.OK)
	o.sees("user role ada admin", cli.ExitOK, "admin")
	o.sees("set company-sign-in required", cli.ExitOK, "required")
	c.provider = oidctest.Start()
	t.Cleanup(c.provider.Close)
	c.provider.Add("ada", nil)

	o.sees("sso off", cli.ExitUsage, "sets company-sign-in to optional")
	o.sees(c.setCommand(), cli.ExitUsage, "SSO stays required")
	o.sees(c.setCommand()+"--moved-from "+former+"/", cli.ExitUsage, "the current issuer is")
	o.sees(c.setCommand()+"--moved-from "+former, cli.ExitOK, "Moved 1 link")
	o.sees("sso set --moved-from "+former, cli.ExitOK, "already been moved")
	o.sees("set company-sign-in", cli.ExitOK, "required")

	o.sees("invite --uses 50", cli.ExitOK, "parley://")
	o.sees("user offboard ada --dry-run", cli.ExitOK, "will be revoked (50 uses left)")
	o.sees("user offboard ada --yes --end-invites --refuse-address bob@example.com", cli.ExitOK, "Offboarded")
	o.sees("user offboard ada --dry-run --json", cli.ExitOK, `"other_invites":[]`)
	c.provider.Add("bob", nil)
	c.signIn(c.redirect(0, "ada"), chat.Suspended)
	c.signIn(c.redirect(0, "bob"), chat.NotAdmitted)
}
