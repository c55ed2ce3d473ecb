package admin

import (
	"context"

	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/linearizability/transcribe"
)

// resetFactors resets a user's 2FA. It signs out the devices last, so that a session opened with a lost phone in the
// meantime doesn't survive.
func (f *userFlags) resetFactors(ctx context.Context, args []string) error {
	if err := cli.Operate(ctx, f.data, chat.ResetFactors{Name: args[0]}); err != nil {
		return err
	}
	end := chat.EndDevices{Name: args[0], All: true}
	if err := recordCall(ctx, f.record, f.data, transcribe.Command(end)); err != nil {
		return err
	}
	return f.printState(cli.Operate(ctx, f.data, end), args[0], overview.FactorsReset)
}
