package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strconv"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"parley/realnet"
)

// backupPlan says where and how often a server makes backups. The server remembers it.
type backupPlan struct {
	dir   string // absolute; empty: it makes none
	every realnet.Lifetime
	keep  int

	// These two show that the folder has lost something, also after a restart.
	last  string // the name of the latest backup
	mount string // the mount point of the disk that has it
}

var defaultPlan = backupPlan{every: realnet.Lifetime(24 * time.Hour), keep: 7}

// recallPlan gives the plan of the server in data, after the changes that its flags ask for.
func recallPlan(data string, flags remembered) (backupPlan, error) {
	old, err := recall(data)
	dir, named := flags["backups"]
	if !named {
		dir = old["backups"]
	}
	p := defaultPlan
	if p.dir = dir; dir == old["backups"] {
		p.last, p.mount = old["last-backup"], old["backup-mount"]
	}
	if text := cmp.Or(flags["backup-every"], old["backup-every"]); text != "" && (p.every.Set(text) != nil || time.Duration(p.every) < time.Second) {
		p.every, err = defaultPlan.every, fmt.Errorf("%s is damaged: backup-every is %q", rememberedFile(data), text)
	}
	if text := cmp.Or(flags["backup-keep"], old["backup-keep"]); text != "" {
		if p.keep, _ = strconv.Atoi(text); p.keep < 1 {
			p.keep, err = defaultPlan.keep, fmt.Errorf("%s is damaged: backup-keep is %q", rememberedFile(data), text)
		}
	}
	if err != nil && !named {
		return defaultPlan, fmt.Errorf("read the schedule: %w. Start the server with --backups DIR, or with --backups off", err)
	}
	return p, nil
}

func (p backupPlan) save(data string) error {
	return remember(data, remembered{"backups": p.dir, "backup-every": p.every.String(), "backup-keep": strconv.Itoa(p.keep),
		"last-backup": p.last, "backup-mount": p.mount})
}

// schedule is the part of serve that makes backups.
type schedule struct {
	given backupPlan // what the flags are parsed into
	flags remembered // those that were given
	backupState
}

func (s *schedule) add(cmd *cobra.Command) {
	s.given = defaultPlan
	cmd.Flags().StringVar(&s.given.dir, "backups", "", "make verified backups in `DIR`, best on another disk; remembered until --backups off")
	cmd.Flags().Var(&s.given.every, "backup-every", "time between scheduled backups, such as 6h; remembered")
	cmd.Flags().IntVar(&s.given.keep, "backup-keep", s.given.keep, "keep the newest `N` scheduled backups; remembered")
	cmd.PostRunE = func(cmd *cobra.Command, _ []string) error { // join --no-serve leaves the flags to the first start
		if noServe, _ := cmd.Flags().GetBool("no-serve"); !noServe {
			return nil
		}
		if err := s.check(cmd); err != nil || len(s.flags) == 0 {
			return err
		}
		data := cmd.Flag("data").Value.String()
		plan, err := recallPlan(data, s.flags)
		if err != nil {
			return err
		}
		return refuse(data, plan.save(data))
	}
}

// check takes the flags that were given. Each changes its own part of the plan.
func (s *schedule) check(cmd *cobra.Command) error {
	s.flags = remembered{}
	for _, name := range []string{"backup-every", "backup-keep"} {
		if flag := cmd.Flag(name); flag.Changed {
			s.flags[name] = flag.Value.String()
		}
	}
	needsFolder, dir := len(s.flags) > 0, s.given.dir
	switch named := cmd.Flags().Changed("backups"); {
	case named && (dir == "off" || dir == ""):
		dir, s.flags["backups"] = "", ""
	case named:
		whole, err := absolute(dir)
		if err != nil {
			return usage("--backups: %v", err)
		}
		s.flags["backups"] = whole
	case needsFolder:
		plan, _ := recallPlan(cmd.Flag("data").Value.String(), nil) // --backups also mends a damaged one
		dir = plan.dir
	}
	if needsFolder && dir == "" {
		return usage("say where backups go: --backups DIR")
	}
	if s.given.keep < 1 || time.Duration(s.given.every) < time.Second {
		return usage("--backup-keep is %d and --backup-every %v: want at least 1 and 1s", s.given.keep, s.given.every)
	}
	return nil
}

// absolute is filepath.Abs, but .. means what it means to the system, also if a link led to the working directory.
func absolute(path string) (string, error) {
	if filepath.IsAbs(path) {
		return filepath.Clean(path), nil
	}
	wd, err := os.Getwd()
	if err == nil {
		wd, err = filepath.EvalSymlinks(wd)
	}
	return filepath.Join(wd, path), err
}

// run makes backups of the server in data until ctx ends. That server is open, so a start that is refused changes no plan.
func (s *schedule) run(ctx context.Context, data string, log *slog.Logger) {
	before, _ := recallPlan(data, nil)
	plan, err := recallPlan(data, s.flags)
	home, unknown := realnet.LoadHome(data)
	err = errors.Join(err, unknown)
	if err == nil && plan.dir == "" && len(s.flags) > 0 {
		if err = plan.save(data); err != nil {
			err = fmt.Errorf("they are off only until the next start: %w", err)
		}
	}
	if before.dir != "" && before.dir != plan.dir {
		log.Warn("no more backups go to this folder; those in it stay", "folder", before.dir)
	}
	switch {
	case err != nil:
		log.Error("this server makes no backups", "err", err)
		s.report.Store(&backupReport{every: plan.every, problems: []string{err.Error()}})
	case plan.dir == "":
		log.Info("this server makes no backups; --backups DIR schedules them")
	default:
		log.Info("backups are scheduled; --backups off ends them", "folder", plan.dir, "every", plan.every.String(), "keep", plan.keep)
		newScheduler(data, home, plan, &s.backupState, log).run(ctx)
	}
}

func newBackupSchedule(io stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "schedule --data DIR",
		Short: "Show a server's backup schedule, and check its backups",
		Long: "schedule shows what the server in DIR remembers of serve's --backups, --backup-every and --backup-keep, and\n" +
			"checks each of its backups. It exits with 1 if there is a schedule but no good backup.\n" +
			"parleyd serve --backups off ends the schedule.",
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return showSchedule(cmd.Context(), io, data) },
	}
	cmd.Flags().StringVar(&data, "data", "", "the server's directory")
	return cmd
}

func showSchedule(ctx context.Context, io stdio, data string) error {
	if data == "" {
		return usage("backup schedule needs --data DIR")
	}
	home, err := realnet.LoadHome(data)
	if err != nil {
		return refuse(data, err)
	}
	plan, err := recallPlan(data, nil)
	if err != nil {
		return config(err, "")
	}
	if plan.dir == "" {
		fmt.Fprintf(io.out, "%s makes no backups; %s\n", realnet.NodeName(home.ID), dirOf(data).complete("start it once with --backups DIR"))
		return nil
	}
	fmt.Fprintf(io.out, "%s makes a backup every %v in %s, and keeps %d\n", realnet.NodeName(home.ID), plan.every, plan.dir, plan.keep)
	folder, now := newBackupFolder(plan.dir, data, home), time.Now()
	if err := folder.list(); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	t := tabwriter.NewWriter(io.out, 0, 0, 2, ' ', 0)
	for _, b := range folder.files {
		folder.read(ctx, b, now)
		fmt.Fprintf(t, "%s\t%s\n", b.name, cmp.Or(b.fault(now), "good"))
	}
	if err := errors.Join(ctx.Err(), t.Flush()); err != nil {
		return err
	}
	if folder.newestGood(now) == nil {
		return &exitError{exitNo, errors.New("there is no good backup"), "parleyd status says why"}
	}
	return nil
}
