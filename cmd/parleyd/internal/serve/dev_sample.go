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
	"parley/internal/sys/bounded"
	"parley/realnet/serverdir"
)

// sampleFile is written to the directory of parleyd dev once the sample data is complete. It contains the sign-in
// instructions.
const sampleFile = "sample.txt"

// checkSample allows sample data only in a new cluster on loopback, because the sample's administrator has a well-known
// password.
func (f *devFlags) checkSample(members []serverdir.Member) error {
	for _, m := range members {
		if host, _, _ := net.SplitHostPort(m.Address); !isLoopbackHost(host) {
			return cli.Usage("--sample has a well-known password, so it requires loopback addresses in --peers, not %s", m.Address)
		}
		if cli.Exists(f.dir(m), "lives") && !cli.Exists(f.data, sampleFile) {
			return cli.Misconfigured(fmt.Errorf("%s already contains a cluster, and --sample requires a new one", f.data),
				"choose another --data, or omit --sample")
		}
	}
	return nil
}

// fillSample creates the sample data, unless an earlier run already has. It returns the sign-in instructions.
func (f *devFlags) fillSample(ctx context.Context, members []serverdir.Member) (string, error) {
	path := filepath.Join(f.data, sampleFile)
	dir := f.dir(members[0])
	if line, err := bounded.ReadFile(path, bounded.Record); err == nil {
		return string(line), nil
	}
	signIn, err := sample.Fill(ctx, dir)
	// Allow multiple devices, so that the web app and a terminal can be signed in at the same time.
	if err == nil && !f.policy.flags.Changed("login-policy") {
		err = cli.SubmitOperatorCommand(ctx, dir, chat.Set{Name: "login-policy", Value: "multi"})
	}
	if err != nil {
		return "", cli.Misconfigured(fmt.Errorf("create the sample data: %w", err), "move "+f.data+" away to start over")
	}
	return signIn + "\n", os.WriteFile(path, []byte(signIn+"\n"), 0o600)
}
