package main

import (
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/core/raft"
	"parley/sim/explore"
)

func newExplore(io stdio) *cobra.Command {
	s := explore.Scope{}
	cmd := &cobra.Command{
		Use: "explore", Short: "Do everything that can happen in a small world",
		Long: "explore takes the real consensus machine through all that can happen among a few nodes, in every\n" +
			"order, within the bounds that the flags set. It prints the shortest path to a failure. Without flags it takes\n" +
			"seconds; with each bound raised, or --streams=false, many times as long.",
		RunE: func(*cobra.Command, []string) error {
			if err := s.Check(); err != nil {
				return usage("%w", err)
			}
			s.Name = "explore"
			r := explore.Run(s, func(r explore.Result) { fmt.Fprintf(io.err, "%v\n", &r) })
			fmt.Fprintf(io.out, "%v\n", &r)
			if r.Failure == nil {
				return nil
			}
			for i, step := range r.Failure.Path {
				fmt.Fprintf(io.out, "%3d  %s\n", i+1, step)
			}
			return said(exitNo)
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
	return cmd
}
