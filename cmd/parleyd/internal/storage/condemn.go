package storage

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/raft"
	"parley/core/store"
	"parley/realnet"
	"parley/realnet/offline"
	"parley/realnet/serverdir"
	"parley/realnet/sqlite"
)

// CondemnCommand returns parleyd condemn.
func CondemnCommand(io cli.Stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "condemn --data DIR",
		Short: "Discard a server's data and fetch it again from the other servers",
		Long: `Use this command when the servers' data has diverged and Parley cannot tell which copy is correct.
In that state, parleyd status reports the problem and new messages are rejected.

First decide which server to trust; parleyd verify --deep can help. Then stop all other servers, run
this command on each of them, and restart them. The trusted server has the only copy of the data
until parleyd status reports no problems, so we recommend backing it up with parleyd backup create.

A condemned server keeps its log and votes. On its next start, it replaces its accounts, messages
and settings with the leader's, and any data that existed only on this server is lost. It keeps its
attachments at first but later deletes any that the new data does not refer to, so back it up before
you condemn it.

The command requires another running server that is not condemned and has applied all the entries
that are no longer in this server's log.`,
		Example: "  parleyd condemn --data /var/lib/parley",
		Args:    cli.NoArgs,
		RunE:    func(cmd *cobra.Command, _ []string) error { return condemn(cmd.Context(), io, data) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.ThisServer)
	return cmd
}

func condemn(ctx context.Context, io cli.Stdio, data string) error {
	if data == "" {
		return cli.ErrNoData
	}
	if err := realnet.MayServe(data); err != nil {
		return cli.ExplainDataError(data, fmt.Errorf("no data was discarded, because this server must not run again: %w", err))
	}
	err := offline.LookInto(data, func(h *serverdir.Home, s *sqlite.Store, rec store.Recovered) error {
		// This store is open, so its server does not run until it is condemned. If each is condemned only while another
		// runs that is not, the one that was seen running last remains, whoever condemns whom at the same time.
		if h.Alone() {
			return cli.Fail(cli.ExitNo, fmt.Errorf("cannot discard the data of %s: it is the only server, so there is no other copy",
				serverdir.NodeName(h.ID)), "")
		}
		heir, err := findHeir(h, status.Ask(ctx, status.AddressesOf(h)), rec.Raft.Compact.Index)
		if err != nil {
			return err
		}
		if _, err := s.Save(store.Save{Seq: rec.Seq + 1, Condemn: true}); err != nil {
			return err
		}
		fmt.Fprintf(io.Out,
			"%s will discard its data at its next start and copy it from the other servers. %s has a complete copy.\n",
			serverdir.NodeName(h.ID), heir)
		return nil
	})
	return cli.ExplainDataError(data, err)
}

// findHeir gives a server that runs, is not condemned, and has all entries up to compact in its rows.
func findHeir(h *serverdir.Home, v *status.View, compact raft.Index) (string, error) {
	var why []string
	for _, m := range v.Members {
		switch {
		case m.ID == serverdir.NodeName(h.ID), v.ID != fmt.Sprintf("%x", h.Cluster):
		case m.State == "down":
			why = append(why, m.ID+" does not answer")
		case m.Role == "learner":
			why = append(why, m.ID+" cannot lead")
		case m.Quarantine+m.Mending != "":
			why = append(why, fmt.Sprintf("%s is %s itself", m.ID, m.State))
		case m.Durable < uint64(compact):
			why = append(why, fmt.Sprintf("%s has the first %d entries, and this log begins after %d", m.ID, m.Durable, compact))
		default:
			return m.ID, nil
		}
	}
	if len(why) == 0 {
		why = []string{"no other server is responding"}
	}
	return "", cli.Fail(cli.ExitNo, fmt.Errorf("no data was discarded, because no other server is known to have all messages: %s",
		strings.Join(why, "; ")),
		"start the server whose data you want to keep, and condemn the others while it is running")
}
