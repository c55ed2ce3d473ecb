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
		Use: "explore", Short: "Do everything that can happen in a small world",
		Long: "explore takes the real consensus machine through all that can happen among a few nodes, in every\n" +
			"order, within the bounds that the flags set. It prints the shortest path to a failure. Without flags it takes\n" +
			"seconds; with each bound raised, or --streams=false, many times as long.\n\n" +
			"With --rollbacks it takes a real client and a real server through rollbacks and restores instead.\n" +
			"--rollbacks=quick takes seconds; --rollbacks=all takes minutes, and some gigabytes of memory.",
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
	f.IntVar(&s.Nodes, "nodes", 3, "how many")
	for _, bound := range []struct {
		n     *int
		name  string
		usual int
		what  string
	}{
		{&s.Timeouts, "timeouts", 1, "number of election timeouts"},
		{&s.Beats, "beats", 0, "number of heartbeat intervals"},
		{&s.Crashes, "crashes", 1, "number of crashes, with the save in flight kept or lost"},
		{&s.Again, "again", 0, "number of messages delivered twice"},
		{&s.Lost, "lost", 0, "number of lost messages (with --streams; without, any may never arrive)"},
		{&s.Commands, "commands", 1, "so many proposals"},
		{&s.Reads, "reads", 0, "so many reads"},
		{&s.Hints, "hints", 0, "number of times that a node hears that its leader is gone"},
		{&s.Transfers, "transfers", 0, "number of leadership transfers"},
		{&s.Learners, "learners", 0, "number of nodes that begin as learners"},
		{&s.Depth, "depth", 0, "limit on steps; 0: no bound"},
		{&s.States, "states", 0, "give up after this many states; 0: 20 million"},
	} {
		f.IntVar(bound.n, bound.name, bound.usual, bound.what)
	}
	f.Func("change", "a leader is asked to make these the `VOTERS`, such as n2,n3; may be repeated", func(list string) error {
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
	f.BoolVar(&s.Instant, "instant", false, "disks finish at once")
	f.BoolVar(&s.Streams, "streams", true, "messages arrive in the order of their link")
	f.StringVar(&rollbacks, "rollbacks", "", "explore rollbacks and restores in this `SCOPE`: quick, all, or a name that they print")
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
