package storage

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/realnet/operator"
	"parley/realnet/wire"
)

func newBackupNow(io cli.Stdio) *cobra.Command {
	var data string
	var asJSON bool
	cmd := &cobra.Command{
		Use:   "now --data DIR",
		Short: "Take a scheduled backup immediately",
		Long: `Have the server in DIR take a backup now, with the location and encryption of its scheduled backups,
and wait until the backup is verified. It contains every write that the cluster acknowledged before
the command started, so one server is enough. If a backup is already running, the new one follows it.

An extra backup neither moves the schedule nor displaces a regular backup. It stays as long as a
regular one: backup-keep × backup-every, which is a week by default.

The server must be running and able to reach a majority. Otherwise the exit code is 69, and you can
use parleyd backup create. The exit code is 78 if the server's backups are off, and 1 if the backup
fails, attachments are missing or old backups cannot be pruned. After a failure or Ctrl+C, the server
continues to work on the backup.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return backUpNow(cmd.Context(), io, data, asJSON) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.ThisServer)
	cli.JSONFlag(cmd.Flags(), &asJSON)
	return cmd
}

// takenBackupView is the JSON output of backup now.
type takenBackupView struct {
	Version      int      `json:"v"`
	Name         string   `json:"name"`
	Path         string   `json:"path"`
	Index        uint64   `json:"index"`
	Bytes        int64    `json:"bytes"`
	TakenMs      int64    `json:"taken_ms"`
	Encrypted    bool     `json:"encrypted"`
	MissingFiles int64    `json:"missing_files"`
	Problems     []string `json:"problems"`
}

func backUpNow(ctx context.Context, io cli.Stdio, data string, asJSON bool) error {
	if data == "" {
		return cli.ErrNoData
	}
	r, err := operator.BackUpNow(ctx, data)
	if err := explainNoBackup(ctx, data, r, err); err != nil {
		return err
	}
	if asJSON {
		err = json.NewEncoder(io.Out).Encode(takenBackupView{1, r.GetName(), r.GetPath(), r.GetIndex(), r.GetBytes(),
			r.GetTakenMs(), r.GetEncrypted(), r.GetMissingFiles(), append([]string{}, r.GetProblems()...)})
	} else {
		_, err = fmt.Fprintf(io.Out, "Created and verified %s (index %d, %s, %s).\n", r.GetPath(), r.GetIndex(),
			cli.Size(r.GetBytes()).Rounded(), cli.Either(r.GetEncrypted(), "encrypted", "not encrypted"))
	}
	if err == nil && len(r.GetProblems()) > 0 {
		return cli.Fail(cli.ExitNo, cli.Problems(r.GetProblems()), "the backup itself was written and can be used")
	}
	return err
}

// explainNoBackup returns the error for a request that produced no backup, or nil if it produced one.
func explainNoBackup(ctx context.Context, data string, r *wire.BackupResult, err error) error {
	dir := cli.DirOf(data)
	create := dir.Command("parleyd backup create FILE")
	if err != nil {
		explained := cli.ExplainCallError(ctx, data, err)
		if exit, is := errors.AsType[*cli.Error](explained); is && exit.Code == cli.ExitNoServer {
			exit.Hint += "\nTo back up a stopped server:  " + create
		} else if is && exit.Code == cli.ExitNo && !errors.Is(err, operator.ErrNotResponding) {
			exit.Hint = "to write a backup to a file instead:  " + create
		}
		return explained
	}
	failure := errors.New(cli.OneLine(r.GetError()))
	switch {
	case r.GetError() == "":
		return nil
	case r.GetNoLocation():
		return cli.Misconfigured(errors.New("this server has no backup location"),
			"start it once with --backups DIR, or enable backups on all servers:  "+
				dir.Command("parleyd set backup-every 1d")+"\nTo write a backup to a file instead:  "+create)
	case r.GetNoMajority():
		return cli.Fail(cli.ExitNoServer, failure, "to back up what this server has:  "+create+" --alone")
	}
	return cli.Fail(cli.ExitNo, failure, "fix the cause, and the server will retry automatically")
}
