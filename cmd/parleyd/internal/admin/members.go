package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/web"
)

// MembersCommand returns the parleyd members command.
func MembersCommand(io cli.Stdio) *cobra.Command {
	var data string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "members",
		Short: "List or remove the cluster's servers",
		Long: `List the cluster's servers, and show which ones vote, are lagging or have never connected. To add or
replace a server, use parleyd invite server.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return status.ShowMembers(cmd.Context(), io, data, asJSON) },
	}
	cli.DataFlag(cmd.PersistentFlags(), &data, cli.AnyServer)
	cli.JSONFlag(cmd.Flags(), &asJSON)
	cmd.AddCommand(&cobra.Command{
		Use:   "remove NAME...",
		Short: "Permanently remove servers from the cluster",
		Long: `Permanently remove servers from the cluster, whether they are running or down. A removed server
exits, and its data directory cannot be used again. Erasure no longer reaches that directory, so
delete it and then run parleyd members confirm-deleted.

A majority of the remaining servers must be reachable. The command waits until such a majority has a
copy of every attachment.`,
		Example: "  parleyd members remove n4 n5",
		RunE: func(cmd *cobra.Command, args []string) error {
			advice := dnsAdvice(data, args)
			left, err := removeMembers(cmd.Context(), io, data, args)
			if err == nil {
				fmt.Fprintf(io.Out, "Removed %s. %s\n",
					strings.Join(args, ", "), status.QuorumText(len(left.Voters)))
				status.RecommendOddVoters(io.Out, len(left.Voters))
				fmt.Fprint(io.Out, advice)
				fmt.Fprintf(io.Err,
					"Erasure no longer applies to the data directory or backups of %s. Delete them, and then run:  %s\n",
					strings.Join(args, ", "), cli.DirOf(data).Command("parleyd members confirm-deleted "+strings.Join(args, " ")))
			}
			return err
		},
	})
	cmd.AddCommand(&cobra.Command{
		Use:   "confirm-deleted NAME...",
		Short: "Confirm that the data of removed servers was deleted",
		Long: `Confirm that you have deleted the data directories and backups of removed or replaced servers.
Erasure does not reach them, so parleyd status names each such server until you confirm.

The command deletes nothing. It stores the confirmation on the server in DIR, so you need to repeat
it if you later remove that server too.`,
		Example: "  parleyd members confirm-deleted n4 n5",
		RunE:    func(_ *cobra.Command, args []string) error { return confirmDeleted(io, data, args) },
	})
	return cmd
}

func confirmDeleted(io cli.Stdio, data string, names []string) error {
	if data == "" {
		return cli.ErrNoData
	}
	if len(names) == 0 {
		return cli.Usage("specify a removed server, such as n4. To list them, run parleyd status")
	}
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	if home.Configuration().Removed(home.ID) {
		return cli.Misconfigured(realnet.ErrRemoved, "delete this server's data, and run the command on a remaining server")
	}
	var ids []raft.ID
	for _, name := range names {
		id, err := serverdir.ParseNode(name)
		if err != nil {
			return cli.Usage("%v", err)
		}
		if !slices.Contains(home.RemovedServers(), id) {
			return cli.Fail(cli.ExitNo, fmt.Errorf("nothing was changed: %s is not a removed server", name),
				"to list the removed servers, run parleyd status")
		}
		ids = append(ids, id)
	}
	if err := serverdir.ConfirmDeleted(data, ids); err != nil {
		return cli.ExplainDataError(data, err)
	}
	fmt.Fprintf(io.Out, "Confirmed that the data of %s was deleted.\n", strings.Join(names, ", "))
	return nil
}

// LeadCommand returns the parleyd lead command.
func LeadCommand(io cli.Stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:     "lead NAME",
		Short:   "Transfer leadership to a server",
		Example: "  parleyd lead n2",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) > 1 {
				return cli.Usage("specify one server, as in parleyd lead n2")
			}
			_, err := changeMembers(cmd.Context(), data, replica.Lead, args)
			if err == nil {
				fmt.Fprintf(io.Out, "%s is now the leader.\n", args[0])
			}
			return err
		},
	}
	cli.DataFlag(cmd.Flags(), &data, cli.AnyServer)
	return cmd
}

// fileCopyTimeout is how long a removal waits for attachments to be replicated without seeing any progress.
const fileCopyTimeout = 30 * time.Second

// removeMembers removes servers from the cluster. If the removal has to wait for attachments, it retries for as long as
// replication makes progress.
func removeMembers(ctx context.Context, io cli.Stdio, data string, names []string) (*raft.Members, error) {
	var why string
	for changed := time.Now(); ; {
		// A rejection takes two seconds, so this loop needs no delay of its own.
		left, err := changeMembers(ctx, data, replica.Remove, names)
		refused, is := errors.AsType[*operator.ChangeRejectedError](err)
		switch {
		case !is || !errors.Is(err, operator.ErrAwaitingFiles):
			return left, err
		case refused.Reason != why:
			why = refused.Reason
			changed = time.Now()
			fmt.Fprintln(io.Err, "waiting:", cli.DirOf(data).Complete(why))
		case time.Since(changed) > fileCopyTimeout:
			return nil, cli.Fail(cli.ExitNo, errors.New("nothing was changed: "+cli.DirOf(data).Complete(why)),
				status.PendingChangeHint+". Then run this command again")
		}
	}
}

func changeMembers(
	ctx context.Context, data string, kind replica.ChangeKind, names []string,
) (members *raft.Members, err error) {
	change := replica.Change{Kind: kind}
	for _, name := range names {
		id, err := serverdir.ParseNode(name)
		if err != nil {
			return nil, cli.Usage("%v", err)
		}
		change.IDs = append(change.IDs, id)
	}
	if len(names) == 0 {
		return nil, cli.Fail(cli.ExitUsage, errors.New("specify a server, such as n2"),
			"run parleyd members to list the servers")
	}
	err = requestMemberChange(ctx, data, func(ctx context.Context) (err error) {
		members, err = operator.ChangeMembers(ctx, data, change)
		return err
	})
	return members, err
}

// requestMemberChange sends a membership change to the running server. It adds specific hints to errors, because
// operators often attempt such a change while servers are down.
func requestMemberChange(ctx context.Context, data string, call func(context.Context) error) error {
	if data == "" {
		return cli.ErrNoData
	}
	var refused *operator.ChangeRejectedError
	switch err := cli.AskServer(ctx, data, call); {
	case errors.As(err, &refused) && errors.Is(err, operator.ErrDisksFull):
		return cli.Fail(cli.ExitNo, errors.New(refused.Reason), "to see which disks are full and how to free space, run parleyd status")
	case errors.As(err, &refused):
		return refused
	case errors.Is(err, operator.ErrOutcomeUnknown) && errors.As(err, new(*cli.FullDisksError)):
		return cli.Fail(cli.ExitNo, err, "to see how to free space, run parleyd status")
	case errors.Is(err, operator.ErrOutcomeUnknown):
		return cli.Fail(cli.ExitNoServer, err, cli.UnconfirmedHint(ctx, data))
	default:
		return err
	}
}

// dnsAdvice returns a line of advice for each of the given servers that has DNS records to delete.
func dnsAdvice(data string, servers []string) (lines string) {
	for _, server := range servers {
		if advice := web.DNSAdvice(data, server); advice != "" {
			lines += advice + "\n"
		}
	}
	return lines
}

func newInviteServer(io cli.Stdio) *cobra.Command {
	var data, insteadOf, tokenFile string
	cmd := &cobra.Command{
		Use:   "server [--instead-of n3]",
		Short: "Create a join token for a new server",
		Long: `Create a token to use with parleyd join. The token is a secret. It admits one server and expires
after one hour.

To replace a server, pass --instead-of. The old server can be running or down, and is removed as
soon as the new server has all the data.`,
		Example: `  parleyd invite server
  parleyd invite server --instead-of n3`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) (err error) {
			var old raft.ID
			if cmd.Flags().Changed("instead-of") {
				if old, err = serverdir.ParseNode(insteadOf); err != nil {
					return cli.Usage("--instead-of: %v", err)
				}
			}
			return requestMemberChange(cmd.Context(), data, func(ctx context.Context) error {
				token, err := operator.InviteServer(ctx, data, old)
				if err == nil {
					defer remindOfSecret(ctx, io.Err, data)
				}
				if err == nil && tokenFile != "" {
					return setup.WriteToken(io, tokenFile, token)
				} else if err == nil {
					setup.TellToken(io, cli.DirOf(data), "the new machine", token)
				}
				if err == nil && setup.OnlyLoopback(token) {
					fmt.Fprintln(io.Err, "This token works only on this machine; "+setup.LoopbackHint+".")
				}
				return err
			})
		},
	}
	cli.DataFlag(cmd.Flags(), &data, cli.AnyServer)
	cmd.Flags().StringVar(&insteadOf, "instead-of", "", "the `member` that the new server replaces")
	cmd.Flags().StringVar(&tokenFile, "token-file", "", "write the token to `FILE` instead of printing it")
	return cmd
}
