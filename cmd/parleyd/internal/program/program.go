// Package program defines parleyd's command tree and runs a command from it. It is separate from package main so that
// parleyd can also run inside another process.
package program

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/suggest"
	"parley/cmd/parleyd/internal/admin"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/serve"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/slack"
	"parley/cmd/parleyd/internal/status"
	"parley/cmd/parleyd/internal/storage"
	"parley/realnet"
	"parley/realnet/progress"
)

// Run runs a parleyd command and returns its exit code. Cancelling ctx is equivalent to SIGTERM.
func Run(ctx context.Context, args []string, io cli.Stdio) int {
	ctx = progress.NewContext(ctx, progress.New(io.Err))
	io.Err = cli.WriterForPod(io.Err)
	root := NewRoot(io)
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	report := cli.Report
	if asJSON, _ := cmd.Flags().GetBool("json"); asJSON {
		report = cli.ReportJSON
	}
	if hint := synonyms.Hint(cmd, "parleyd help --all"); err != nil && hint != "" {
		return report(cli.Fail(cli.ExitUsage, suggest.UnknownCommand(cmd), hint), io.Err)
	}
	return report(cli.CompleteHints(cmd, explainMissingData(cmd, err)), io.Err)
}

// FindsData reports whether a command searches for a data directory when --data is missing.
func FindsData(cmd *cobra.Command) bool {
	return cmd.PersistentPreRunE != nil || (cmd.HasParent() && FindsData(cmd.Parent()))
}

// explainMissingData adds a hint to a usage error that asks for --data, if the command searched for a data directory
// and found none.
func explainMissingData(cmd *cobra.Command, err error) error {
	usage, ok := errors.AsType[*cli.Error](err)
	if !ok || usage.Hint != "" || !strings.Contains(err.Error(), "--data DIR") {
		return err
	}
	if data := cmd.Flag("data"); !FindsData(cmd) || data == nil || data.Value.String() != "" {
		return err
	}
	return cli.Fail(usage.Code, err,
		"no server was found in ./parley-data or "+cli.ServiceData+". Pass --data DIR or set "+cli.DataVariable)
}

type commands []func(cli.Stdio) *cobra.Command

// groups lists the commands under their headings in the help.
var groups = []struct {
	title    string
	commands commands
}{
	{"Running servers:",
		commands{serve.DevCommand, serve.InitCommand, serve.JoinCommand, serve.FoundCommand, serve.Command}},
	{"Managing the cluster:", commands{withPodHints(status.Command), status.HealthCommand, withPodHints(admin.MembersCommand),
		admin.LeadCommand, admin.SetCommand, withPodHints(setup.DomainCommand), admin.SSOCommand, admin.MailCommand,
		admin.UpgradeCommand}},
	{"People and rooms:",
		commands{admin.InviteCommand, admin.UserCommand, admin.BotCommand, roomCommand, admin.ReportsCommand,
			admin.RetentionCommand}},
	{"Backups and data:",
		commands{storage.BackupCommand, storage.ConfirmRestoreCommand, storage.FilesCommand, slack.ImportCommand,
			slack.ExportCommand}},
	{"Checks and repair:",
		commands{storage.VerifyCommand, storage.LogCommand, storage.CondemnCommand, storage.RecoverCommand}},
}

// withPodHints wraps a command that also prints hints to standard output, so that they are rewritten for a Kubernetes
// pod.
func withPodHints(newCommand func(cli.Stdio) *cobra.Command) func(cli.Stdio) *cobra.Command {
	return func(io cli.Stdio) *cobra.Command {
		io.Out = cli.WriterForPod(io.Out)
		return newCommand(io)
	}
}

func roomCommand(io cli.Stdio) *cobra.Command {
	room := admin.RoomCommand(io)
	room.AddCommand(slack.RestoreRoomCommand(io))
	return room
}

// NewRoot builds the command tree.
func NewRoot(io cli.Stdio) *cobra.Command {
	root := &cobra.Command{
		Use:   "parleyd",
		Short: "Run and manage Parley servers",
		Long: `parleyd runs and manages the servers in a Parley cluster. To try Parley on this
machine, run parleyd dev. To set up a real cluster, start with parleyd init.`,
		SilenceUsage:  true,
		SilenceErrors: true,
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.Version = realnet.BuildVersion()
	root.SetVersionTemplate("parleyd {{.Version}}\n")
	root.SetIn(io.In)
	root.SetOut(io.Out)
	root.SetErr(io.Err)
	root.SetFlagErrorFunc(cli.ExplainFlagError)
	for _, group := range groups {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
		for _, newCommand := range group.commands {
			cmd := newCommand(io)
			cmd.GroupID = group.title
			root.AddCommand(cmd)
		}
	}
	root.AddCommand(newVersion(io))
	root.AddCommand(helpTopics()...)
	addDataDirLookup(root)
	shortenHelp(root)
	return root
}

func newVersion(io cli.Stdio) *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version", Args: cli.NoArgs,
		Run: func(*cobra.Command, []string) { fmt.Fprintln(io.Out, "parleyd", realnet.BuildVersion()) },
	}
}

// addDataDirLookup makes --data optional for commands where the data directory is unambiguous. Commands that create,
// run or discard a directory (init, join, serve, restore, recover, condemn) never search for one, and status has its
// own rules.
func addDataDirLookup(root *cobra.Command) {
	finders := map[string]func() (string, error){
		"backup cat":      cli.FindServer,
		"backup list":     cli.FindServer,
		"backup create":   cli.FindBackupSource,
		"backup delete":   cli.FindServer,
		"backup schedule": cli.FindServer,
		"backup setup":    cli.FindServer,
		"backup now":      cli.FindServer,
		"backup history":  cli.FindServer,
		"backup verify":   cli.FindServer,
		"found join":      cli.FindServer,
		"health":          cli.FindServer,
		"log inspect":     cli.FindServer,
		"verify":          cli.FindServer,
	}
	const onAnyServer = "bot confirm-restore domain export files import invite lead mail members reports retention room " +
		"set sso upgrade user"
	for name := range strings.FieldsSeq(onAnyServer) {
		finders[name] = cli.FindCluster
	}
	for path, find := range finders {
		c, _, _ := root.Find(strings.Fields(path)) // a test checks that every path exists
		c.PersistentPreRunE = func(cmd *cobra.Command, args []string) error {
			flag := cmd.Flag("data")
			if flag == nil || flag.Changed || storage.WorksWithoutServer(cmd, args) {
				return nil
			}
			dir, err := find()
			if err != nil {
				return err
			}
			return flag.Value.Set(dir)
		}
	}
}
