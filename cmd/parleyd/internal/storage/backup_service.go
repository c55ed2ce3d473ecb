package storage

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/backupfiles"
	"parley/internal/backup/schedule"
	"parley/internal/server/remembered"
	"parley/internal/sys/host"
	"parley/internal/sys/process"
	"parley/internal/terminal/shell"
)

// DataDir describes a data directory for the backup scheduler.
func DataDir(data string) schedule.DataDir {
	whole := data
	if resolved, err := remembered.Absolute(data); err == nil { // the path appears in hints
		whole = resolved
	}
	dir := cli.DirOf(whole)
	// The data directory is the only place certain to be writable and to outlive a container.
	folder := cli.Either(dir.Service, cli.ServiceBackups, filepath.Join(whole, "backups"))
	return schedule.DataDir{Path: data, DefaultFolder: folder, Command: dir.Command, Quote: shell.Path}
}

// Service returns the backup service for the server in data. Check must have accepted the flags.
func (s *ScheduleFlags) Service(data string) *schedule.Service {
	return schedule.New(schedule.Config{Data: DataDir(data), Flags: s.changedFlags, Sources: liveSources(data),
		Create: func(ctx context.Context, o schedule.BackupSpec) error { return runCreate(ctx, data, o) }})
}

// runCreate runs backup create in a child process, so that its memory is separate from the server's and a hung write
// can't prevent the server from exiting.
func runCreate(ctx context.Context, data string, o schedule.BackupSpec) error {
	args := []string{"backup", "create", "--data=" + data, "--scheduled"}
	if o.Recipients != nil {
		args = append(args, "--recipient="+o.Recipients.String())
	}
	if o.Base != "" {
		args = append(args, "--base="+o.Base)
	}
	run := host.From(ctx).RunSelf
	if run == nil {
		run = runSelf
	}
	said, code := run(ctx, append(args, "--", o.Path))
	if code == 0 {
		return nil
	}
	why, _, _ := strings.Cut(strings.TrimPrefix(string(said), "parleyd: "), "\n")
	if code == cli.ExitNoServer {
		return &schedule.NoMajorityError{Reason: why}
	}
	return errors.New(why)
}

// runSelf is the default implementation of host.Host.RunSelf. If the child fails without output, the error's text is
// returned as the output.
func runSelf(ctx context.Context, args []string) (output []byte, code int) {
	self, err := os.Executable()
	if err != nil {
		return []byte(err.Error()), -1
	}
	cmd := exec.CommandContext(ctx, self, args...)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) } // let the child remove its temporary files
	cmd.WaitDelay = time.Second
	output, err = process.BoundOutput(cmd) // an orphan would keep writing in the data directory
	if err == nil {
		return output, 0
	}
	return []byte(cmp.Or(string(output), err.Error())), cmp.Or(cmd.ProcessState.ExitCode(), -1)
}

// liveSources returns an implementation of backuplog.Config.Sources: the server's disk, its peers and the bucket.
func liveSources(data string) func(url string) (backupfiles.Sources, func()) {
	open := BucketOpener(data)
	return func(url string) (backupfiles.Sources, func()) {
		s := new(fileSources)
		s.addServer(data)
		s.addPeers(data)
		if url == "" {
			return s.list, s.close
		}
		get := func(ctx context.Context, f chat.File) (io.ReadCloser, error) {
			b, err := open(url)
			if err != nil {
				return nil, err
			}
			return b.Get(ctx, f.Key().String())
		}
		return append(s.list, backupfiles.RemoteSource("the bucket", get)), s.close
	}
}
