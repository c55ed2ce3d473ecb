package e2e

import (
	"path/filepath"
	"strings"
	"testing"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/servertest"
	"parley/internal/testing/tier"
	"parley/realnet/realnettest"
)

// An address may come late. Under systemd, a server that is not made for lack of it ends with a code after which it is
// started again.
func TestLateAddressIsRestartedBySystemd(t *testing.T) {
	tier.Slow(t)
	first := realnettest.FreeAddresses(t, 1)[0]
	_, token, _ := outcome(t, "init", "--advertise", first, "--data", filepath.Join(t.TempDir(), "n1"))
	late := servertest.MissingAddress + ":2056"
	for socket, code := range map[string]int{
		"": cli.ExitConfig, filepath.Join(t.TempDir(), "notify"): cli.ExitTryAgain,
	} {
		t.Setenv("NOTIFY_SOCKET", socket)
		o := operatorCLI{t: t, dir: t.TempDir(), stdin: strings.TrimSpace(token)}
		o.sees("join --advertise "+late, code, servertest.MissingAddress)
		o.sees("found --metrics off --founders "+late+" --advertise "+late, code, servertest.MissingAddress)
		o.sees("found --metrics off --founders "+late+" --advertise "+late+" --secret-file "+o.dir, cli.ExitConfig,
			"not a regular file")
	}
}
