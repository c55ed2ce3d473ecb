package serve

import (
	"io"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/servertest"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/testing/tier"
)

// Each row is a series of starts: their flags, and what each runs with. @ is the directory of the certificate.
func TestRememberedFlagsOfEachStart(t *testing.T) {
	tier.Slow(t)
	t.Parallel()
	const (
		tls     = "--web :443 --web-cert @/cert --web-key @/key --web-url https://example.com --web-name n1.example.com"
		proxied = "--web :8080 --web-url https://example.com"
		proxy   = " --web-proxy 10.0.0.9"
	)
	certificates := servertest.ExampleCertificate(t)
	for what, starts := range map[string][][2]string{
		"all stays":         {{tls + " --metrics :9", tls + " --metrics :9"}, {"", tls + " --metrics :9"}},
		"another port":      {{tls, tls}, {"--web :8443", strings.Replace(tls, "443", "8443", 1)}},
		"a whole new page":  {{tls, tls}, {"--web 127.0.0.1:80", "--web 127.0.0.1:80"}, {"", "--web 127.0.0.1:80"}},
		"a move to a proxy": {{tls, tls}, {proxied + proxy, proxied}, {proxy, proxied}},
		"the proxy left out": {{proxied + proxy, proxied}, {"", ""}, {proxy, proxied},
			{"--web default --web-url off", ""}, {proxy, ""}},
		"loopback, no proxy": {{"--web 127.0.0.1:80 --web-url https://example.com" + proxy,
			"--web 127.0.0.1:80 --web-url https://example.com"}, {"", "--web 127.0.0.1:80"}},
		"no name for a proxy": {{tls, tls}, {proxy, strings.TrimSuffix(tls, " --web-name n1.example.com")}, {"", tls}},
		"certificate off":     {{tls, tls}, {"--web-cert off", ""}, {proxy, ""}, {"--web :443", "error: unencrypted"}},
		"URL off":             {{tls, tls}, {"--web-url=", "--web :443 --web-cert @/cert --web-key @/key"}},
		"off and on": {{tls, tls}, {"--web off --metrics off", "--web off --metrics off"},
			{"", "--web off --metrics off"}, {"--web :443 --metrics default", tls}},
		"a typo": {{tls, tls}, {"--web-cert @/typo", "error: is remembered"},
			{"--web-name example.org", "error: --web-name"}, {"", tls}},
		"a typo while off": {{"--web off --web-cert @/typo", "--web off"}, {"--web default", ""}},
		"the domain's port": {{"--domain-listen :7", "--domain-listen :7"}, {"--domain-listen off",
			"error: must be HOST:PORT"}, {"", "--domain-listen :7"}, {"--domain-listen default", ""}},
		"the address": {{"--listen :7", "--listen :7"}, {"", "--listen :7"},
			{"--advertise 10.0.0.1:8", ""}, {"", ""}},
		"the default address": {{"--listen :7", "--listen :7"},
			{"--listen default", "--listen 127.0.0.1:2056"}, {"", ""}},
	} {
		dir := t.TempDir()
		create := InitCommand(cli.Stdio{Out: io.Discard, Err: io.Discard})
		create.SetArgs([]string{"--data", dir})
		if err := create.ExecuteContext(t.Context()); err != nil {
			t.Fatal(err)
		}
		for _, start := range starts {
			cmd, f := serveCommand(cli.Stdio{})
			if err := cmd.ParseFlags(
				strings.Fields(strings.ReplaceAll(start[0], "@", certificates) + " --data " + dir),
			); err != nil {
				t.Fatal(err)
			}
			var got []string
			err := f.check()
			for _, name := range setup.AddressFlags {
				if value := f.memory.value(name); value != "" {
					got = append(got, "--"+name, strings.Replace(value, certificates, "@", 1))
				}
			}
			if want, fails := strings.CutPrefix(start[1], "error: "); fails {
				var said strings.Builder
				cli.Report(err, &said)
				if !strings.Contains(said.String(), want) {
					t.Errorf("%s: %q ends with %q, want %q", what, start[0], &said, want)
				}
			} else if err != nil || strings.Join(got, " ") != want ||
				(f.web.serve == nil) != strings.Contains(want, "--web off") {
				t.Errorf("%s: %q runs with %q (%v), want %q", what, start[0], got, err, want)
			} else {
				f.memory.save(func(text string, err error) { t.Errorf("%s: %s: %v", what, text, err) })
			}
		}
	}
}
