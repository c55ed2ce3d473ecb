package serve

import (
	"context"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/sample"
	"parley/core/chat"
	"parley/realnet"
)

// sampleFile in the directory of dev says that the sample is complete. It has the line that tells how to sign in.
const sampleFile = "sample.txt"

// checkSample keeps the sample away from real data and from other machines: its administrator has a password that
// everybody knows.
func (f *devFlags) checkSample(members []realnet.Member) error {
	for _, m := range members {
		if host, _, _ := net.SplitHostPort(m.Address); !isLoopbackHost(host) {
			return cli.Usage("--sample has a well-known password, so it needs --peers on loopback, not %s", m.Address)
		}
		if cli.Exists(f.dir(m), "lives") && !cli.Exists(f.data, sampleFile) {
			return cli.Misconfigured(fmt.Errorf("%s has a cluster already, and --sample fills only a new one", f.data),
				"choose another --data, or leave --sample out")
		}
	}
	return nil
}

// fillSample makes the sample, unless an earlier run has. It says how to sign in.
func (f *devFlags) fillSample(ctx context.Context, members []realnet.Member) (string, error) {
	path := filepath.Join(f.data, sampleFile)
	dir := f.dir(members[0])
	if line, err := os.ReadFile(path); err == nil {
		return string(line), nil
	}
	signIn, err := sample.Fill(ctx, dir)
	if err == nil && !f.policy.flags.Changed("login-policy") { // for the page beside a terminal
		err = cli.Operate(ctx, dir, chat.Set{Name: "login-policy", Value: "multi"})
	}
	if err != nil {
		return "", cli.Misconfigured(fmt.Errorf("make the sample: %w", err), "move "+f.data+" away to begin anew")
	}
	return signIn + "\n", os.WriteFile(path, []byte(signIn+"\n"), 0o600)
}
