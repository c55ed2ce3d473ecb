package admin

import (
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/internal/overview"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
)

// addHoldFlag adds --hold-scheduled to a command that revokes access to the account named by its first argument.
func addHoldFlag(cmd *cobra.Command, io cli.Stdio, data *string) {
	hold := cmd.Flags().Bool(overview.HoldFlag, false, overview.HoldUsage)
	cmd.PostRunE = func(cmd *cobra.Command, args []string) error {
		if !*hold {
			if cli.OnScreen(io) && status.AskOwn(cmd.Context(), *data).GetLevel() >= uint32(chat.Safeguards) {
				fmt.Fprintln(cli.Remarks(io),
					"If the account was compromised, also hold its scheduled messages:",
					cli.DirOf(*data).Command("parleyd user logout "+args[0]+" --"+overview.HoldFlag))
			}
			return nil
		}
		did, err := cli.OperateFor(cmd.Context(), *data, chat.HoldScheduled{Name: args[0]})
		if err != nil {
			fmt.Fprintln(io.Err, "parleyd: warning: access is revoked, but scheduled messages may still be sent")
			return err
		}
		fmt.Fprintln(io.Err, "parleyd:", overview.Held(args[0], did.Discarded))
		return nil
	}
}
