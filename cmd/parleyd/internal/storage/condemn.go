package storage

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/raft"
	"parley/core/replica"
	"parley/realnet"
	"parley/realnet/sqlite"
)

// CondemnCommand returns parleyd condemn.
func CondemnCommand(io cli.Stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "condemn --data DIR",
		Short: "Declare a server's data wrong, so that it fetches the data of the others",
		Long: "condemn is for servers that hold different data where none is known to be right: parleyd status says so,\n" +
			"and messages are refused. You decide which server to believe: stop all other servers, condemn each, and\n" +
			"start them again. parleyd verify --deep can show which server is right. Until parleyd status reports no\n" +
			"problem, the server that is believed has the only copy: parleyd backup create makes another.\n\n" +
			"A condemned server keeps its log and its votes, and at its next start takes accounts, messages and settings\n" +
			"from the one that leads. What only it had is gone. condemn is refused unless another server runs whose data is not\n" +
			"condemned, and that has applied all entries that this server's log no longer holds.\n" +
			"It keeps its files, and later deletes those that the other servers' rows do not name: back it up first.",
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return condemn(cmd.Context(), io, data) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.ThisServer)
	return cmd
}

func condemn(ctx context.Context, io cli.Stdio, data string) error {
	if data == "" {
		return cli.Usage("condemn needs --data DIR")
	}
	if err := realnet.MayServe(data); err != nil {
		return cli.ExplainDataError(data, fmt.Errorf("nothing is condemned, because this server must not run again: %w", err))
	}
	err := realnet.LookInto(data, func(h *realnet.Home, s *sqlite.Store, rec replica.Recovered) error {
		// This store is open, so its server does not run until it is condemned. If each is condemned only while another
		// runs that is not, the one that was seen running last remains, whoever condemns whom at the same time.
		if h.Alone() {
			return cli.Fail(cli.ExitNo, fmt.Errorf("nothing is condemned: %s is the only server of its cluster, and nobody else has its data", realnet.NodeName(h.ID)), "")
		}
		heir, err := findHeir(h, status.Ask(ctx, status.AddressesOf(h)), rec.Raft.Compact.Index)
		if err != nil {
			return err
		}
		if _, err := s.Save(replica.Save{Seq: rec.Seq + 1, Condemn: true}); err != nil {
			return err
		}
		fmt.Fprintf(io.Out, "%s is condemned: started again, it takes its data from the others. %s has all of it\n", realnet.NodeName(h.ID), heir)
		return nil
	})
	return cli.ExplainDataError(data, err)
}

// findHeir gives a server that runs, is not condemned, and has all entries up to compact in its rows.
func findHeir(h *realnet.Home, v *status.View, compact raft.Index) (string, error) {
	var why []string
	for _, m := range v.Members {
		switch {
		case m.ID == realnet.NodeName(h.ID), v.ID != fmt.Sprintf("%x", h.Cluster):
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
		why = []string{"no other server answers"}
	}
	return "", cli.Fail(cli.ExitNo, fmt.Errorf("nothing is condemned: messages could be lost, because nobody else is known to have them: %s", strings.Join(why, "; ")),
		"start the server that is to be believed, and condemn the others while it runs")
}
