package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/overview"
	"parley/linearizability/transcribe"
	"parley/realnet/operator"
	"parley/realnet/trust"
)

func (f *userFlags) readDevices(ctx context.Context, name string) (*replica.DeviceList, error) {
	list, err := operator.ReadDevices(ctx, f.data, strings.ToValidUTF8(name, "?"))
	return list, cli.ExplainCallError(ctx, f.data, err)
}

func (f *userFlags) listDevices(ctx context.Context, args []string) error {
	list, err := f.readDevices(ctx, args[0])
	if err != nil {
		return err
	}
	shown := overview.Devices(list.Devices)
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "name": list.Name, "devices": shown})
	}
	if len(shown) == 0 {
		fmt.Fprintf(f.io.Err, "%s is not signed in on any device.\n", list.Name)
	}
	for _, d := range shown {
		if _, err := fmt.Fprintln(f.io.Out, d); err != nil {
			return err
		}
	}
	return nil
}

func (f *userFlags) logout(ctx context.Context, args []string) error {
	list, err := f.readDevices(ctx, args[0])
	if err != nil {
		return err
	}
	cmd := chat.EndDevices{Name: list.Name, All: len(args) == 1}
	if !cmd.All {
		d, err := overview.FindDevice(list.Devices, args[1])
		if err != nil {
			return cli.Fail(cli.ExitNo, err, "to see the IDs, run parleyd user devices "+list.Name)
		}
		cmd.Device = d.ID
	}
	did, stopped, err := f.signOutDevices(ctx, cmd)
	defer printRevocationEffects(f.io, stopped)
	switch {
	case err != nil:
		return err
	case f.json:
		return json.NewEncoder(f.io.Out).Encode(
			withRevocationEffects(map[string]any{"v": 1, "name": list.Name, "ended": did.Discarded}, stopped))
	}
	_, err = fmt.Fprintln(f.io.Out, overview.SignedOutMessage(did.Discarded))
	return err
}

// signOutDevices submits a forced sign-out, and returns what else it has paused or revoked.
func (f *userFlags) signOutDevices(ctx context.Context, cmd chat.EndDevices) (chat.Result, departure.RevocationEffects, error) {
	cmd.Keep = f.keep.Keep()
	if err := recordCall(ctx, f.historyFile, f.data, transcribe.Command(cmd)); err != nil {
		return chat.Result{}, departure.RevocationEffects{}, err
	}
	return changeAccess(ctx, f.data, cmd.Name, cmd)
}

func (f *userFlags) createResetLink(ctx context.Context, args []string) error {
	code, create := trust.NewReset(args[0], time.Duration(f.resetLifetime))
	link, err := f.createLink(ctx, args[0], code, "", create)
	if err != nil {
		return err
	}
	return f.printLink(args[0], link, f.resetLifetime, overview.ResetNote(args[0], f.resetLifetime))
}
