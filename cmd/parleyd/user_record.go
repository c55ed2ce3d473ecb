package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"parley/core/chat"
	lin "parley/linearizability"
	"parley/realnet"
)

const recordUsage = "write the change to a new `FILE`, for parley check --join"

// recordOperator writes a history with one command of an operator, before that is given. The outcome stays open, as the
// command may take effect after this process has ended: the judge finds its place.
func recordOperator(ctx context.Context, path, data, kind, name string) error {
	if path == "" {
		return nil
	}
	settings, err := readSettings(ctx, data)
	if err != nil {
		return err
	}
	home, err := realnet.LoadHome(data)
	if err != nil {
		return refuse(data, err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o600)
	if err != nil {
		return config(fmt.Errorf("--record: %w", err), "each command records into a file of its own")
	}
	multi := slices.ContainsFunc(settings, func(s chat.Setting) bool { return s.Name == "login-policy" && s.Value == "multi" })
	now := uint64(time.Now().UnixMicro())
	enc := lin.NewEncoder(f, lin.Meta{Clock: lin.ClockMono, Positions: lin.PositionsEvery, Began: now,
		Rules:   lin.Rules{Login: either(multi, lin.LoginMulti, lin.LoginExclusive), Expiry: lin.ExpiryAny},
		Cluster: fmt.Sprintf("%x-%d", home.Cluster, home.Epoch)})
	err = cmp.Or(
		enc.Encode(lin.Event{E: lin.Inv, ID: 1, P: 1, T: 1, Op: lin.OpAdmin, Dev: lin.Operator, Dseq: now, Kind: kind, Name: name}),
		enc.Encode(lin.Event{E: lin.Info, ID: 1, T: 2, Why: "operator"}),
		enc.End(3))
	return errors.Join(err, f.Close())
}
