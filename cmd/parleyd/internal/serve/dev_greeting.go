package serve

import (
	"cmp"
	"fmt"
	"os/exec"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/terminal/shell"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// devGreeting is the message that parleyd dev prints once its servers are listening.
type devGreeting struct {
	peers   string
	members []serverdir.Member
	page    devWebProxy
	invite  []byte // invite code required to sign up; nil if none is needed
	signIn  string // sign-in instructions for the sample data; empty without a sample
}

func (g devGreeting) link() string {
	if g.invite == nil {
		return g.page.url
	}
	return trust.Invitation{Code: g.invite}.Link(g.page.url)
}

func (g devGreeting) serverFlag() string {
	if g.peers == setup.DefaultPeers {
		return ""
	}
	return " --server " + shell.Word(strings.Join(addressesOf(g.members), ","))
}

// forLog formats the greeting for non-terminal output.
func (g devGreeting) forLog() string {
	client := "parley" + g.serverFlag() + "   (try 1|ada)"
	switch {
	case g.invite != nil:
		client = "parley join   (paste the invite above; parleyd invite prints another)"
	case g.signIn != "":
		client = "parley" + g.serverFlag() + "   (try 2|ada)"
	}
	page := "or open    " + g.link() + "   in a browser"
	if g.page.startErr != nil {
		page = fmt.Sprintf("the web app is not available: %v", g.page.startErr)
	}
	return strings.TrimSpace("chat with  " + client + "\n" + page + "\n" + g.signIn)
}

func (g devGreeting) forTerminal(children []*child) string {
	var b strings.Builder
	row := func(what, how string) { fmt.Fprintf(&b, "\n  %-15s%s", what, how) }
	if g.page.startErr != nil {
		row("no web app", g.page.startErr.Error())
	} else {
		row("in a browser", g.link())
	}
	row("account", cmp.Or(g.signIn, "create one when you first connect"))
	client := launcherOf("parley") + "parley"
	if g.invite != nil {
		row("in a terminal", client+" join, paste the invite above, and then "+client+" tui")
	} else {
		row("in a terminal", client+" tui"+g.serverFlag())
	}
	for _, c := range children {
		row("kill "+c.name, fmt.Sprint("kill -9 ", c.Pid))
	}
	stop := "stop all"
	if len(children) < len(g.members) {
		stop = "stop these"
	}
	row(stop, "Ctrl+C. Your data is kept. Pass --verbose to see the full log")
	return b.String() + "\n"
}

// launcherOf returns the prefix needed to run program: "go run ./cmd/" in a source checkout if it isn't installed, and
// otherwise "".
func launcherOf(program string) string {
	if _, err := exec.LookPath(program); err != nil && cli.Exists("cmd", program) {
		return "go run ./cmd/"
	}
	return ""
}
