package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/realnet"
)

func newUser(io stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "user", Short: "Say who is an administrator", Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var data string
	role := &cobra.Command{
		Use:   "role NAME admin|member --data DIR",
		Short: "Make an account an administrator, or a member again",
		Long: "role gives an account a role, and waits until that is in force. It can be run on any server that runs, and\n" +
			"again at any time. Administrators invite, suspend and reset passwords from their own client: parley user --help.\n\n" +
			"It puts feature level 4 in force, as parleyd upgrade would. Older versions cannot take part afterwards.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 2 || args[1] != "admin" && args[1] != "member" || data == "" {
				return usage("it is parleyd user %s", cmd.Use)
			}
			if err := operate(cmd.Context(), data, chat.SetRole{Name: args[0], Admin: args[1] == "admin"}); err != nil {
				return err
			}
			fmt.Fprintf(io.out, "%s has the role %s\n", args[0], args[1])
			return nil
		},
	}
	role.Flags().StringVar(&data, "data", "", "the directory of a server that runs")
	cmd.AddCommand(role)
	return cmd
}

// operate gives an operator's command to the server that runs in data.
func operate(ctx context.Context, data string, cmd chat.Command) error {
	if _, err := realnet.LoadHome(data); err != nil {
		return refuse(data, err)
	}
	ctx, stop := context.WithTimeout(ctx, 10*time.Second)
	defer stop()
	_, err := realnet.Operate(ctx, data, cmd)
	var refused *realnet.RefusedError
	switch {
	case errors.Is(err, realnet.ErrNotRunning):
		return &exitError{exitNobody, err, "start it: parleyd serve --data " + data}
	case errors.As(err, &refused):
		return explainRefused(refused)
	case err != nil:
		return &exitError{exitNo, err, "parleyd status shows all servers. This command can be given again at any time"}
	}
	return nil
}

func explainRefused(err *realnet.RefusedError) error {
	switch err.Code {
	case chat.NoSuchUser:
		return &exitError{exitNo, errors.New("no account has that name"), "the person signs up first; parley list shows all names"}
	case chat.RegistrationClosed:
		return errors.New("registration is closed: this cluster takes no new accounts, not even by invite")
	case chat.BadInvite:
		return usage("an invite has 1 to %d uses, and lasts %d days at most", chat.MaxInviteUses, chat.MaxInviteLifeNs/int64(24*time.Hour))
	case chat.TooManyInvites:
		return &exitError{exitNo, fmt.Errorf("the cluster has %d open invites, and takes no more", chat.MaxInvites),
			"parleyd user role NAME member ends those of one administrator"}
	}
	return err
}
