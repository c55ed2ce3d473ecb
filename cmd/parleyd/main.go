// Command parleyd runs a server of a Parley cluster, and looks after it.
//
// The commands are in the packages below internal, and what a server does is in package realnet. Every failure passes
// through cli.Report, which prints it with what to do next and picks the exit code.
package main

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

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

func main() {
	os.Exit(run(os.Args[1:], cli.Stdio{In: os.Stdin, Out: os.Stdout, Err: os.Stderr}))
}

// run is the program without the process.
func run(args []string, io cli.Stdio) int {
	signals := []os.Signal{os.Interrupt, syscall.SIGTERM}
	if !signal.Ignored(syscall.SIGHUP) { // as it is under nohup
		signals = append(signals, syscall.SIGHUP)
	}
	ctx, stop := signal.NotifyContext(context.Background(), signals...)
	defer stop()
	root := newRoot(io)
	root.SetArgs(args)
	return cli.Report(cli.CompleteHints(root.ExecuteContextC(progress.With(ctx, progress.New(io.Err)))), io.Err)
}

// newRoot builds the command tree.
func newRoot(io cli.Stdio) *cobra.Command {
	root := &cobra.Command{
		Use:   "parleyd",
		Short: "Run servers of a Parley cluster",
		Long: "parleyd runs the servers of a Parley cluster.\n\n" +
			"  parleyd dev       three servers on this machine, to try things out\n" +
			"  parleyd init      make a server's directory\n" +
			"  parleyd serve     run it\n" +
			"  parleyd join      make one more server, and run it\n" +
			"  parleyd members   list or remove servers\n" +
			"  parleyd status    show the state of the cluster\n" +
			"  parleyd health    check one server, for a container\n" +
			"  parleyd set       show or change settings\n" +
			"  parleyd domain    serve the page over HTTPS, with certificates that renew themselves\n" +
			"  parleyd user      list and manage accounts\n" +
			"  parleyd bot       make accounts for programs, and revoke their tokens\n" +
			"  parleyd room      list, manage, clean up and delete rooms\n" +
			"  parleyd retention show or set after how many days messages are erased\n" +
			"  parleyd files     list files that are lost or that a server lacks, and choose a bucket for them\n" +
			"  parleyd invite    print a string with which a person or a server can join\n" +
			"  parleyd import    bring people and their history from Slack\n" +
			"  parleyd export    write people, rooms, messages and files as a zip in Slack's format\n" +
			"  parleyd backup    keep its data in a file, and make a new cluster of it\n" +
			"  parleyd verify    check a server's data for damage\n" +
			"  parleyd condemn   say whose data is wrong, when servers differ and none is known to be right\n" +
			"  parleyd upgrade   put the newest features in force, when all servers run the new version",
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
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		return cli.Fail(cli.ExitUsage, err, cmd.CommandPath()+" --help shows its flags")
	})
	root.AddCommand(serve.InitCommand(io), serve.Command(io), serve.DevCommand(io), status.Command(io), storage.VerifyCommand(io), storage.CondemnCommand(io), admin.InviteCommand(io), admin.UpgradeCommand(io), status.HealthCommand(io), newVersion(io))
	for _, c := range root.Commands() {
		c.Args = cli.NoArgs
	}
	root.AddCommand(storage.BackupCommand(io), storage.RecoverCommand(io), storage.ConfirmRestoreCommand(io), storage.LogCommand(io), admin.UserCommand(io), admin.BotCommand(io), admin.RoomCommand(io), admin.SetCommand(io), admin.RetentionCommand(io))
	root.AddCommand(serve.JoinCommand(io), admin.MembersCommand(io), admin.LeadCommand(io), setup.DomainCommand(io), storage.FilesCommand(io), slack.ImportCommand(io), slack.ExportCommand(io))
	root.AddCommand(helpTopics()...)
	findsData(root)
	return root
}

func newVersion(io cli.Stdio) *cobra.Command {
	return &cobra.Command{
		Use: "version", Short: "Print the version",
		Run: func(*cobra.Command, []string) { fmt.Fprintln(io.Out, "parleyd", realnet.BuildVersion()) },
	}
}

// findsData lets commands do without --data, where it is clear what is meant. Those that make, run or give up a directory
// (init, join, serve, restore, recover, condemn) never guess. status has rules of its own: see statusFlags.whom.
func findsData(root *cobra.Command) {
	for path, find := range map[string]func() (string, error){
		"invite": cli.FindCluster, "members": cli.FindCluster, "lead": cli.FindCluster, "set": cli.FindCluster, "user": cli.FindCluster, "room": cli.FindCluster,
		"upgrade": cli.FindCluster, "domain": cli.FindCluster, "files": cli.FindCluster, "backup create": cli.FindBackupSource, "backup schedule": cli.FindServer,
		"import":          cli.FindCluster,
		"confirm-restore": cli.FindCluster, "retention": cli.FindCluster, "bot": cli.FindCluster, "verify": cli.FindServer, "health": cli.FindServer, "log inspect": cli.FindServer,
		"export": cli.FindCluster,
	} {
		c, _, _ := root.Find(strings.Fields(path)) // a test runs each
		c.PersistentPreRunE = func(cmd *cobra.Command, _ []string) error {
			flag := cmd.Flag("data")
			if flag == nil || flag.Changed {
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
