package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

const openSignUp = "anyone who can reach https://chat.example.com can sign up"

// init warns if open registration was chosen for a public address, at a terminal and in a pipe.
func TestInitWarnsAboutOpenRegistration(t *testing.T) {
	tier.Slow(t)
	for flags, warns := range map[string]bool{
		"--domain chat.example.com":                                                  true,
		"--domain chat.example.com --name n1 --peers n1=127.0.0.1:1":                 true,
		"--web-url https://chat.example.com --web 127.0.0.1:1 --web-proxy 127.0.0.1": true,
		"--domain chat.example.com --registration invite":                            false,
		"": false,
	} {
		args := func() []string {
			return append(strings.Fields("init --registration open "+flags), "--data", filepath.Join(t.TempDir(), "n1"))
		}
		if got := stderrAtTerminal(t, args()); strings.Contains(got, openSignUp) != warns {
			t.Errorf("init %s: want a warning: %t, got\n%s", flags, warns, got)
		}
		if piped := proctest.Run(t, parleyd(args()...)); strings.Contains(piped.Stderr, openSignUp) != warns {
			t.Errorf("init %s in a pipe: want a warning: %t", flags, warns)
		}
	}
}

// The server logs deliberately open registration once, and status warns until registration is restricted. Its exit code stays 0.
func TestServerWarnsAboutOpenRegistration(t *testing.T) {
	tier.Slow(t)
	dir := filepath.Join(t.TempDir(), "n1")
	addresses := realnettest.FreeAddresses(t, 2)
	proctest.Output(t, parleyd("init", "--data", dir, "--advertise", addresses[0], "--registration", "open"))
	server := proctest.Start(t, parleyd("serve", "--data", dir, "--ballast", "0", "--metrics", "off",
		"--web", addresses[1], "--web-proxy", "127.0.0.1", "--web-url", "https://chat.example.com"))
	status := []string{"status", "--data", dir}
	var piped proctest.Result
	realnettest.Until(t, "a healthy server that has logged the warning", func() bool {
		isLogged := strings.Contains(server.Log.String(), openSignUp)
		piped = proctest.Run(t, parleyd(status...))
		return isLogged && piped.Code == cli.ExitOK
	})

	for _, got := range []string{
		piped.Stdout,
		proctest.Output(t, parleyd(append(status, "--only")...)),
		proctest.Output(t, parleyd(append(status, "--json")...)),
		server.Log.String(),
	} {
		if strings.Count(got, openSignUp) != 1 {
			t.Errorf("want one warning in\n%s", got)
		}
	}
	proctest.Output(t, parleyd("set", "registration", "invite", "--data", dir))
	realnettest.Until(t, "the warning to clear", func() bool {
		return !strings.Contains(proctest.Run(t, parleyd(status...)).Stdout, openSignUp)
	})
}
