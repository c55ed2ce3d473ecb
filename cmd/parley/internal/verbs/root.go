package verbs

import (
	"cmp"
	"context"
	"errors"

	"parley/realnet"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/internal/terminal/app"
	"parley/internal/terminal/problem"
)

// Run runs parley with these arguments, and returns the exit code.
func Run(ctx context.Context, a *app.App, args []string) int {
	return a.Run(ctx, func(ctx context.Context) error {
		root := newRoot(a)
		root.SetArgs(separate(root, args))
		cmd, err := root.ExecuteContextC(ctx)
		if p, ok := errors.AsType[*problem.Error](err); ok {
			p.Hint = cmp.Or(serverCommandHint(args), synonyms.Hint(cmd, "parley help --all"), p.Hint)
		}
		return err
	})
}

// newRoot builds the commands anew for each life of the program; nothing of them is global.
func newRoot(a *app.App) *cobra.Command {
	root := &cobra.Command{
		Use:   "parley",
		Short: "Team chat that does not lose, duplicate or reorder messages",
		Long: `The command-line client for Parley team chat. Run it without a command to sign
up or sign in and chat interactively (line mode). Use the commands below for
individual tasks and in scripts.`,
		Example: `  parley signup ada
  parley send bob hello there
  parley watch`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          noArgs,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := begin(a, cmd); err != nil {
				return err
			}
			return checkExclusiveFlags(cmd)
		},
		RunE: func(cmd *cobra.Command, _ []string) error { return linemode.Run(cmd.Context(), a, LineMode()) },
	}
	a.Settings = app.Settings{}
	a.Settings.Flags(root.PersistentFlags())
	root.SetFlagErrorFunc(badFlag)
	root.Version = realnet.BuildVersion()
	root.SetVersionTemplate("parley " + realnet.BuildVersion() + " " + goVersion() + "\n")
	root.SetIn(a.Stdin)
	root.SetOut(a.Stdout)
	root.SetErr(a.Stderr)
	addCommands(root, a)
	a.Commands = profileCommands(root)
	root.AddCommand(topics()...)
	shortenHelp(root)
	root.CompletionOptions.HiddenDefaultCmd = false
	root.CompletionOptions.SetDefaultShellCompDirective(cobra.ShellCompDirectiveNoFileComp)
	completer{a}.completeFlags(root)
	return root
}

// profileCommands names the commands below parent that work with a profile.
func profileCommands(parent *cobra.Command) (paths []string) {
	for _, c := range parent.Commands() {
		if !isOffline(c) {
			paths = append(append(paths, c.CommandPath()), profileCommands(c)...)
		}
	}
	return paths
}

// begin settles the global flags, when they are parsed and before the command runs.
func begin(a *app.App, cmd *cobra.Command) error {
	if name := cmd.Name(); name == cobra.ShellCompRequestCmd || name == cobra.ShellCompNoDescRequestCmd {
		return nil // the flags that count are those of the line being typed: see people
	}
	if err := a.Configure(cmd.Flags()); err != nil {
		return err
	}
	a.Started = true
	switch {
	case a.Settings.Record == "", cmd.Annotations[ownServers] != "":
		return nil
	case isOffline(cmd):
		return problem.Usage("%s does not support --record", cmd.CommandPath())
	}
	return a.StartRecording(cmd.Context())
}
