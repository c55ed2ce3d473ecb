package admin

import (
	"context"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
)

// resetFactors resets a user's 2FA. It signs out the devices last, so that a session opened with a lost phone in the
// meantime doesn't survive.
func (f *userFlags) resetFactors(ctx context.Context, args []string) error {
	if err := cli.SubmitOperatorCommand(ctx, f.data, chat.ResetFactors{Name: args[0]}); err != nil {
		return err
	}
	_, stopped, err := f.signOutDevices(ctx, chat.EndDevices{Name: args[0], All: true})
	if err != nil {
		printRevocationEffects(f.io, stopped)
		return err
	}
	return f.printChange(args[0], "no longer has 2FA and is signed out everywhere", stopped)
}
