package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/core/raft"
	"parley/sim/explore"
)

func newExplore(io stdio) *cobra.Command {
	s, rollbacks := explore.Scope{}, ""
	cmd := &cobra.Command{
		Use: "explore", Short: "Explore every ordering of events in a small Raft cluster",
		Long: `Run Parley's Raft code through every ordering of message deliveries, timeouts and crashes in a small
cluster. The flags limit how often each event can occur in one run. If an invariant is violated, the
command prints the shortest sequence of steps that violates it.

The default search takes seconds. Raising any limit or passing --streams=false multiplies that time.

With --rollbacks, the command instead runs the real client and server code through rollbacks and
restores. --rollbacks=quick takes seconds, while --rollbacks=all takes minutes and needs several
gigabytes of memory.`,
		Example: `  parleysim explore --timeouts=2 --crashes=0
  parleysim explore --rollbacks=quick`,
		RunE: func(cmd *cobra.Command, _ []string) (failed error) {
			if err := s.Check(); err != nil {
				return usage("%w", err)
			}
			report := func(r explore.Result) {
				fmt.Fprintf(io.out, "%v\n", &r)
				if r.Failure == nil {
					return
				}
				for i, step := range r.Failure.Path {
					fmt.Fprintf(io.out, "%3d  %s\n", i+1, step)
				}
				failed = said(exitNo)
			}
			if !cmd.Flags().Changed("rollbacks") {
				s.Name = "explore"
				report(explore.Run(s, func(r explore.Result) { fmt.Fprintf(io.err, "%v\n", &r) }))
			} else if name := givenRaftFlag(cmd); name != "" {
				return usage("--%s does not apply to --rollbacks, whose scopes have their own bounds: leave it out", name)
			} else if err := explore.RunRollbacks(rollbacks, s.States, report); err != nil {
				return usage("%w", err)
			}
			return failed
		},
	}
	f := cmd.Flags()
	f.IntVar(&s.Nodes, "nodes", 3, "number of Raft nodes")
	for _, bound := range []struct {
		n     *int
		name  string
		usual int
		what  string
	}{
		{&s.Timeouts, "timeouts", 1, "number of election timeouts"},
		{&s.Beats, "beats", 0, "number of heartbeat intervals"},
		{&s.Crashes, "crashes", 1, "number of crashes, each of which keeps or loses the write in progress"},
		{&s.Again, "again", 0, "number of messages delivered twice"},
		{&s.Lost, "lost", 0, "number of lost messages (with --streams=false, any message may be lost)"},
		{&s.Commands, "commands", 1, "number of proposed commands"},
		{&s.Reads, "reads", 0, "number of linearizable reads"},
		{&s.Hints, "hints", 0, "number of times a node is told that its leader is down"},
		{&s.Transfers, "transfers", 0, "number of leadership transfers"},
		{&s.Learners, "learners", 0, "number of nodes that start as learners"},
		{&s.Depth, "depth", 0, "maximum steps per run (default: no limit)"},
		{&s.States, "states", 0, "give up after this many states (default: 20 million)"},
	} {
		f.IntVar(bound.n, bound.name, bound.usual, bound.what)
	}
	f.Func("change", "ask a leader to change the voters to `VOTERS`, such as n2,n3 (repeatable)", func(list string) error {
		var voters []raft.ID
		for name := range strings.SplitSeq(list, ",") {
			id, err := raft.ParseID(name)
			if err != nil {
				return err
			}
			voters = append(voters, id)
		}
		s.Changes = append(s.Changes, voters)
		return nil
	})
	f.BoolVar(&s.Instant, "instant", false, "complete disk writes immediately")
	f.BoolVar(&s.Streams, "streams", true, "deliver messages between two nodes in order, as TCP does")
	f.StringVar(&rollbacks, "rollbacks", "",
		"explore rollbacks and restores in this `SCOPE`: quick, all, or a name from the output of all")
	return cmd
}

// givenRaftFlag returns a flag that was given and only bounds the search of Raft, or "".
func givenRaftFlag(cmd *cobra.Command) (name string) {
	cmd.LocalFlags().VisitAll(func(f *pflag.Flag) {
		if f.Changed && f.Name != "rollbacks" && f.Name != "states" {
			name = f.Name
		}
	})
	return name
}
