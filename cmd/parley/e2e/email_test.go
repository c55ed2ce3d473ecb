package e2e

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/exit"
	"parley/internal/testing/mailtest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/web"
)

// startWithEmail starts a cluster with passwords, the web app and a relay. Its users are ada, an administrator, and bob.
func startWithEmail(t *testing.T) (*inProcess, *mailtest.Relay) {
	t.Parallel()
	relay := mailtest.Start(t, mailtest.Options{})
	p := &inProcess{T: t, dir: t.TempDir(), wrap: func(c app.Link) app.Link { return c }}
	site, err := web.New(web.Config{})
	ok(t, err)
	var epoch uint64
	p.servers, err = startServers(t, p.dir, 1, false, nil, func(b *serverdir.Birth) { epoch = b.Epoch })
	ok(t, err)
	t.Cleanup(p.servers.stop)
	p.servers.stop()
	node := p.servers.nodes[0]
	node.web = site.Serve
	ok(t, p.servers.start())
	var page string
	realnettest.Until(t, "the web app", func() bool {
		status, _ := trust.ClusterKeys{}.AskStatus(t.Context(), node.listen)
		page = status.GetPage()
		return page != ""
	})
	p.stdin = "first password\n"
	p.as("ada", 0, "signup ada --password-stdin")
	p.as("bob", 0, "signup bob --password-stdin")
	p.operator(chat.SetRole{Name: "ada", Admin: true})
	p.prints("ada", 0, "email", `address: +none\n.*not set up`)
	p.prints("ada", exit.Refused, "email set ada@example.test", "not set up")
	p.prints("ada", exit.Refused, "invite --email cy@example.test", "not set up")
	p.prints("new", exit.Refused, "reset --email ada", "turned off")
	p.operator(chat.SetMailRelay{Relay: relay.Config(page), Epoch: epoch})
	return p, relay
}

// A user confirms an address and resets their password with it. Replacing a stolen password removes the address.
func TestEmailAddressAndReset(t *testing.T) {
	tier.Slow(t)
	p, relay := startWithEmail(t)
	p.prints("bob", exit.Data, "email set bob@example", "domain is incomplete")
	p.prints("bob", exit.Usage, "email set bob@example.test", "cannot ask for a password")
	p.prints("bob", 0, "email set bob@example.test --password-stdin", "Sending a confirmation link")
	p.prints("bob", 0, "email", `none\nunconfirmed: +bob@example.test\n`)
	email := relay.Next(t)
	link := email.Link()
	p.prints("ada", exit.Refused, "email confirm "+link, "for the account bob")
	p.prints("bob", exit.Data, "email confirm "+link[:len(link)-1], "copy the whole link")
	p.stdin = "\ufeff" + strings.ReplaceAll(email.Body, "\n", "\r\n> ")
	p.prints("bob", 0, "email confirm --json", `"state":"confirmed"`)
	p.prints("bob", exit.Refused, "email confirm "+link, "has been used")
	p.prints("bob", exit.Usage, "email notifications no", "on or off")
	p.as("bob", 0, "email notifications off")
	p.prints("bob", 0, "email --json", `"address":"bob@example.test","notifications":false`)
	p.prints("ada", 0, "user list --json", `"email":"bob@example.test"`)
	p.prints("ada", 0, "user list", `^[^@]*$`)
	p.as("bob", exit.Refused, "email remove ada")

	p.stdin = "second password\n"
	p.prints("new", exit.Refused, "login bob --password-stdin", "reset --email")
	p.as("new", exit.Data, "reset --email=")
	for _, who := range []string{"nobody", "bob@example.test"} {
		p.prints("new", 0, "reset --email "+who, "^If that account has")
	}
	p.as("new", 0, "reset --password-stdin "+relay.Next(t).Link())
	p.stdin = "second password\nthird password\n"
	p.prints("new", 0, "passwd --password-stdin", "reset links go to bob@example.test")
	p.as("new", 0, "email remove")
	p.prints("new", 0, "email", `address: +none`)
}

// A confirmed address signs in like the account's name, also on a device that another one took over.
func TestLoginWithEmailAddress(t *testing.T) {
	tier.Slow(t)
	p, relay := startWithEmail(t)
	for _, name := range []string{"ada", "bob"} {
		p.as(name, 0, "email set "+name+"@example.test --password-stdin")
		p.prints("new", exit.Refused, "login "+name+"@example.test --password-stdin", "wrong name or password")
		p.as(name, 0, "email confirm "+relay.Next(t).Link())
	}
	p.prints("new", 0, "login BOB@example.test --password-stdin --takeover --json", `"name":"bob"`)
	p.prints("bob", 0, "login bob@example.test --password-stdin --takeover --json", `"name":"bob"`)
	p.prints("bob", exit.Refused, "login ada@example.test --password-stdin", "parley logout first")
	p.prints("bob", 0, "whoami", "bob")

	p.prints("ada", 0, "invite --email Bob@example.test", "warning: Bob@example.test already belongs to bob")
	p.prints("ada", 0, "invite --email cy@example.test", `^Sending an invite to cy@example.test.\n$`)
	p.prints("ada", 0, "invite --email cy@example.test", "warning: cy@example.test was already invited")
}

// Each distinct address gets one invite, and a list with an invalid address sends none.
func TestEmailInvites(t *testing.T) {
	tier.Slow(t)
	p, relay := startWithEmail(t)
	p.prints("bob", exit.Refused, "invite --email cy@example.test", "only administrators")
	p.prints("ada", exit.Data, "invite --email cy@example.test,dee", `"dee"`)
	p.as("ada", exit.Usage, "invite --email=")
	p.as("ada", exit.Usage, "invite --email cy@example.test --uses 2")
	p.prints("ada", 0, "invite list", "There are no open invites.")
	p.prints("ada", 0, "invite --guest --email cy@example.test,CY@example.test --email dee@example.test",
		`^Sending an invite to cy@example.test.\nSending an invite to dee@example.test.\n$`)
	for range 2 {
		email := relay.Next(t)
		name, _, _ := strings.Cut(email.To, "@")
		p.as(name, 0, "join --password-stdin --name "+name+" "+email.Link())
		p.prints("ada", 0, "user list", name+" +guest")
	}

	p.prints("ada", exit.Refused, "user reset bob --email eve@example.test", "not been claimed")
	p.operator(chat.ImportAccount{Source: "U1", Name: "eve", Role: chat.AsMember})
	p.prints("ada", 0, "user reset eve --email eve@example.test --json", `"t":"email_invite".*"name":"eve"`)
	p.as("eve", 0, "join --password-stdin "+relay.Next(t).Link())
	p.as("eve", 0, "email set eve@example.test --password-stdin")
	p.as("eve", 0, "email confirm "+relay.Next(t).Link())
	p.as("ada", 0, "email remove eve")
	p.prints("eve", 0, "email", `address: +none`)
}

// An administrator finds, revokes and resends emailed invites, and piped lists keep their format.
func TestManageEmailedInvites(t *testing.T) {
	tier.Slow(t)
	p, relay := startWithEmail(t)
	p.as("ada", 0, "invite --email cy@exmaple.test")
	mistyped := relay.Next(t).Link()
	p.operator(chat.ImportAccount{Source: "U1", Name: "eve", Role: chat.AsMember})
	p.as("ada", 0, "user reset eve --email eve@example.test")
	replaced := relay.Next(t).Link()
	p.prints("ada", 0, "invite list", `^\w{8}  uses left 1 +ends in 7d +member +by ada\n\w{8} .*\n$`)
	p.prints("ada", 0, "invite list --json", `^.*"email":"cy@exmaple.test","delivery":"(queued|sent)"}\n.*"account":"eve"}\n$`)
	p.prints("ada", 0, "invite list --emailed", `DELIVERY +EMAIL\n.*cy@exmaple.test\n.*claims eve.*eve@example.test\n$`)
	p.as("bob", exit.Refused, "invite list --emailed")

	p.prints("ada", 0, "invite revoke CY@exmaple.test", "^Revoked invite")
	p.as("cy", exit.Refused, "join --password-stdin --name cy "+mistyped)
	p.prints("ada", exit.NoSuch, "invite resend cy@exmaple.test", "no active invite was emailed")
	p.prints("ada", 0, "invite resend eve@example.test", "Sending a new invite")
	p.as("eve", exit.Refused, "join --password-stdin "+replaced)
	p.as("eve", 0, "join --password-stdin --confirm-email eve@example.test "+relay.Next(t).Link())
	p.prints("eve", 0, "email", `address: +eve@example.test`)
	p.prints("ada", 0, "invite list --emailed", "no active emailed invites")
}

// A script confirms no address unless it names the one to which the invite was sent.
func TestScriptedJoinConfirmsNoAddress(t *testing.T) {
	tier.Slow(t)
	p, relay := startWithEmail(t)
	for _, c := range []struct{ name, flags, want string }{
		{"cy", "", `^Signup successful!\nOther commands will use the servers in PARLEY_SERVER .*\n$`},
		{"dee", "--confirm-email dee@example.test ", "not emailed to dee@example.test"},
	} {
		p.as("ada", 0, "invite --email forwarder@example.test")
		p.prints(c.name, 0, "join --password-stdin --name "+c.name+" "+c.flags+relay.Next(t).Link(), c.want)
		p.prints(c.name, 0, "email", `address: +none`)
	}
}
