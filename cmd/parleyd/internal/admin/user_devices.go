package admin

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/linearizability/transcribe"
	"parley/realnet"
	"parley/realnet/trust"
)

func (f *userFlags) readDevices(ctx context.Context, name string) (*replica.DeviceList, error) {
	list, err := realnet.ReadDevices(ctx, f.data, strings.ToValidUTF8(name, "?"))
	return list, cli.ExplainCallError(f.data, err)
}

func (f *userFlags) devices(ctx context.Context, args []string) error {
	list, err := f.readDevices(ctx, args[0])
	if err != nil {
		return err
	}
	shown := overview.Devices(list.Devices)
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "name": list.Name, "devices": shown})
	}
	if len(shown) == 0 {
		fmt.Fprintf(f.io.Err, "parleyd: %s is logged in nowhere\n", list.Name)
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
			return cli.Fail(cli.ExitNo, err, "parleyd user devices "+list.Name+" shows the ids")
		}
		cmd.Device = d.ID
	}
	if err := recordCall(ctx, f.record, f.data, transcribe.Command(cmd)); err != nil {
		return err
	}
	did, err := cli.OperateFor(ctx, f.data, cmd)
	switch {
	case err != nil:
		return err
	case f.json:
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "name": list.Name, "ended": did.Discarded})
	}
	_, err = fmt.Fprintln(f.io.Out, overview.Ended(did.Discarded))
	return err
}

func (f *userFlags) reset(ctx context.Context, args []string) error {
	keys, err := realnet.ReadKeys(f.data)
	if err != nil {
		return cli.ExplainDataError(f.data, err)
	}
	code, create := trust.NewReset(args[0], time.Duration(f.life))
	did, err := cli.OperateFor(ctx, f.data, create)
	if did.Code == chat.Suspended {
		return cli.Fail(cli.ExitNo, fmt.Errorf("%s is suspended", args[0]), "parleyd user resume "+args[0]+" comes first")
	} else if err != nil {
		return err
	}
	if did.Recreated != 0 {
		f.tellNamesake(args[0], did.Recreated)
	}
	in := keys.Invitation(code)
	link := trust.ResetLink{Invitation: in, Name: args[0]}.Text(status.AnyPage(ctx, keys, in.Servers[:len(in.Keys)], "https://", 5*time.Second))
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "name": args[0], "link": link, "expires_in_ms": time.Duration(f.life).Milliseconds()})
	}
	fmt.Fprintln(f.io.Err, "parleyd:", overview.ResetNote(args[0], f.life))
	_, err = fmt.Fprintln(f.io.Out, link)
	return err
}
