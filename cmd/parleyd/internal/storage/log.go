package storage

import (
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/store"
	"parley/realnet/offline"
	"parley/realnet/serverdir"
)

// LogCommand returns parleyd log.
func LogCommand(io cli.Stdio) *cobra.Command {
	cmd := &cobra.Command{
		Use: "log", Short: "Inspect a server's Raft log", Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	var data string
	var from uint64
	var limit int
	inspect := &cobra.Command{
		Use:   "inspect --data DIR",
		Short: "List log entries and check for corruption and gaps",
		Long: `List the Raft log of a stopped server and check it for corruption and gaps. The output shows each
entry's index, term, cluster time, size, command and device. Message text is not shown.`,
		Example: "  parleyd log inspect --from 1200 --limit 50",
		Args:    cli.NoArgs,
		RunE:    func(*cobra.Command, []string) error { return inspectLog(io, data, from, limit) },
	}
	fl := inspect.Flags()
	cli.DataFlag(fl, &data, cli.ThisServer)
	fl.Uint64Var(&from, "from", 0, "start at this `INDEX` (default: show the last entries)")
	fl.IntVar(&limit, "limit", 50, "list at most `N` entries (0 for all)")
	cmd.AddCommand(inspect)
	return cmd
}

func inspectLog(io cli.Stdio, data string, from uint64, limit int) error {
	switch {
	case data == "":
		return cli.ErrNoData
	case limit < 0:
		return cli.Usage("--limit must not be negative")
	}
	home, rec, err := offline.Recover(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	listLog(io.Out, rec, raft.Index(from), limit)
	if err := checkLog(rec); err != nil {
		return cli.ExplainDataError(data, err)
	}
	fmt.Fprintf(io.Out, "The log is intact, from entry %d to %d.\n", rec.Raft.Compact.Index+1, offline.LogEnd(rec).Index)
	fmt.Fprint(io.Err, describeEnd(home, offline.LogEnd(rec), rec.Raft.Hard.Commit, "in its log"))
	return nil
}

// describeEnd says where the log of a server ends that does not run, and where that is which the server did not know to be
// committed: it may have been acknowledged.
func describeEnd(h *serverdir.Home, last raft.Mark, committed raft.Index, where string) string {
	if last.Index == 0 {
		return fmt.Sprintf("The log of %s is empty.\n", serverdir.NodeName(h.ID))
	}
	text := fmt.Sprintf("The log of %s ends at entry %d (term %d).\n", serverdir.NodeName(h.ID), last.Index, last.Term)
	switch first := committed + 1; {
	case first == last.Index:
		text += fmt.Sprintf("Entry %d may not have been committed. It is %s.\n", first, where)
	case first < last.Index:
		text += fmt.Sprintf("Entries %d to %d may not have been committed. They are %s.\n", first, last.Index, where)
	}
	return text
}

// whoHasMore says how to find the server that has all that was acknowledged, if it need not be this one.
func whoHasMore(h *serverdir.Home) string {
	if h.Alone() {
		return ""
	}
	return fmt.Sprintf("%s is not running, and another server may have newer data. If a majority is running, back up one of\n"+
		"those servers. Otherwise, run parleyd log inspect on %d of the data directories. The log with the highest last term, and\n"+
		"then the highest last entry, has every acknowledged message\n", serverdir.NodeName(h.ID), len(h.Configuration().Voters)/2+1)
}

// checkLog follows the chain from the compacted entry to the last.
func checkLog(rec store.Recovered) error {
	last := rec.Raft.Compact
	for i := range rec.Raft.Entries {
		e := &rec.Raft.Entries[i]
		want := raft.ChainNext(last.Chain, e)
		switch {
		case e.Index != last.Index+1:
			return fmt.Errorf("entry %d follows entry %d", e.Index, last.Index)
		case e.Term < last.Term:
			return fmt.Errorf("entry %d has term %d, but the previous entry has term %d", e.Index, e.Term, last.Term)
		case e.Chain != want:
			return fmt.Errorf("entry %d: its chain is %v, want %v", e.Index, e.Chain, want)
		}
		last = raft.Mark{Index: e.Index, Term: e.Term, Chain: e.Chain}
	}
	return nil
}

func listLog(w io.Writer, rec store.Recovered, from raft.Index, limit int) {
	entries := rec.Raft.Entries
	switch {
	case from == 0 && limit > 0 && limit < len(entries):
		entries = entries[len(entries)-limit:]
	case from > rec.Raft.Compact.Index:
		entries = entries[min(from-rec.Raft.Compact.Index-1, raft.Index(len(entries))):]
	}
	if limit > 0 && limit < len(entries) {
		entries = entries[:limit]
	}
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "INDEX\tTERM\tTIME\tBYTES\tCOMMITTED\tDEVICE\tNUMBER\tWHAT")
	for i := range entries {
		e := &entries[i]
		device, number, what := describeEntry(e)
		fmt.Fprintf(t, "%d\t%d\t%v\t%d\t%t\t%s\t%s\t%s\n", e.Index, e.Term, time.Duration(e.Time).Round(time.Millisecond),
			len(e.Data), e.Index <= rec.Raft.Hard.Commit, device, number, what)
	}
	t.Flush()
}

func describeEntry(e *raft.Entry) (device, number, what string) {
	if e.Kind == raft.Configuration {
		members, _ := raft.MembersOf(e)
		return "-", "-", fmt.Sprint("members: ", members)
	}
	if e.Kind != raft.Command {
		return "-", "-", "the leader's first"
	}
	req, err := store.DecodeRequest(e.Data)
	if err != nil {
		return "-", "-", fmt.Sprintf("unreadable: %v", err)
	}
	what = chat.InfoOf(req.Command).Name
	if c, ok := req.Command.(chat.ByOperator); ok {
		return "operator", fmt.Sprint(c.Seq), chat.InfoOf(c.Command).Name
	}
	if !req.Numbered {
		return "-", "-", what
	}
	return fmt.Sprintf("%.4x", req.Device), fmt.Sprint(req.DSeq), what
}
