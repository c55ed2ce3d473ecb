package main

import (
	"context"

	"parley/realnet"

	"github.com/spf13/cobra"
)

// execute runs parley with these arguments, and returns the exit code.
func execute(ctx context.Context, a *app, args []string) int {
	return a.run(ctx, func(ctx context.Context) error {
		root := newTree(a)
		root.SetArgs(separate(root, args))
		return root.ExecuteContext(ctx)
	})
}

// newTree builds the commands anew for each life of the program; nothing of them is global.
func newTree(a *app) *cobra.Command {
	root := &cobra.Command{
		Use:   "parley",
		Short: "Chat through servers that do not lose, double or reorder a message",
		Long: `parley alone is line mode: sign up or log in, then type. With a command it does one thing and
ends, for people and scripts.`,
		Example: `  parley signup ada
  parley send bob hello there
  parley watch`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noArgs,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			return begin(a, cmd)
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return runLineMode(cmd.Context(), a, forLineMode()) },
	}
	a.settings = settings{}
	a.settings.flags(root.PersistentFlags())
	root.SetFlagErrorFunc(badFlag)
	root.Version = realnet.BuildVersion()
	root.SetVersionTemplate("parley " + realnet.BuildVersion() + " " + goVersion() + "\n")
	root.SetIn(a.stdin)
	root.SetOut(a.stdout)
	root.SetErr(a.stderr)
	addCommands(root, a)
	root.AddCommand(topics()...)
	root.CompletionOptions.HiddenDefaultCmd = false
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	completer{a}.completeFlags(root)
	return root
}

// begin settles the global flags, when they are parsed and before the command runs.
func begin(a *app, cmd *cobra.Command) error {
	if name := cmd.Name(); name == cobra.ShellCompRequestCmd || name == cobra.ShellCompNoDescRequestCmd {
		return nil // the flags that count are those of the line being typed: see people
	}
	if err := a.configure(cmd.Flags()); err != nil {
		return err
	}
	a.started = true
	switch {
	case a.settings.record == "":
		return nil
	case isOffline(cmd):
		return usage("%s has nothing to --record", cmd.CommandPath())
	}
	return a.startRecording(cmd.Context())
}
