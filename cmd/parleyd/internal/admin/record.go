package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	lin "parley/linearizability"
	"parley/realnet/serverdir"
)

const recordUsage = "record the change in a new `FILE` for parley check --join"

// recordOperator writes the history file for --record, for an operator command whose only argument is a name.
func recordOperator(ctx context.Context, path, data, kind, name string) error {
	return recordCall(ctx, path, data, lin.Event{Op: lin.OpAdmin, Kind: kind, Name: name})
}

// recordCall implements --record. It writes a history file that contains one operator command, before the command is
// submitted. The outcome is recorded as unknown, because the command may take effect after this process exits, so the
// linearizability checker decides where it belongs.
func recordCall(ctx context.Context, path, data string, call lin.Event) error {
	if path == "" {
		return nil
	}
	settings, err := cli.ReadSettings(ctx, data)
	if err != nil {
		return err
	}
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	mode := os.O_WRONLY | os.O_CREATE | os.O_EXCL
	if cli.IsPipe(path) { // for example, /dev/stderr under kubectl exec
		mode = os.O_WRONLY
	}
	f, err := os.OpenFile(path, mode, 0o600)
	if err != nil {
		return cli.Misconfigured(fmt.Errorf("--record: %w", err), "pass a new file to each command")
	}
	multi := slices.ContainsFunc(settings, func(s chat.Setting) bool {
		return s.Name == "login-policy" && s.Value == "multi"
	})
	now := uint64(time.Now().UnixMicro())
	enc := lin.NewEncoder(f, lin.Meta{Clock: lin.ClockMono, Positions: lin.PositionsEvery, Began: now,
		Rules:   lin.Rules{Login: cli.Either(multi, lin.LoginMulti, lin.LoginExclusive), Expiry: lin.ExpiryAny},
		Cluster: fmt.Sprintf("%x-%d", home.Cluster, home.Epoch)})
	call.E = lin.Inv
	call.ID = 1
	call.P = 1
	call.T = 1
	call.Dev = lin.Operator
	call.Dseq = now
	err = cmp.Or(
		enc.Encode(call),
		enc.Encode(lin.Event{E: lin.Info, ID: 1, T: 2, Why: "operator"}),
		enc.End(3))
	return errors.Join(err, f.Close())
}
