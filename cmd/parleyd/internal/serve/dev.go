package serve

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/internal/sys/adminsocket"
	"parley/realnet/progress"
	"parley/realnet/serverdir"
)

type devFlags struct {
	data, peers     string
	policy          policyFlags
	addresses       devAddresses
	sample, verbose bool
}

// DevCommand returns parleyd dev.
func DevCommand(io cli.Stdio) *cobra.Command {
	f := devFlags{data: "./parley-data"}
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a local three-server cluster to try Parley",
		Long: `Run a cluster of three ordinary server processes on this machine. Data persists across restarts.
Kill one process to watch a failover, or press Ctrl+C to shut down all three cleanly.

At a terminal, the command shows servers starting and stopping, leader changes and warnings. With
--verbose, or when the output is piped, it prints the server logs instead. --web and --metrics are
not remembered between runs.`,
		Example: "  parleyd dev --sample",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			missing := func(lines int) []byte {
				return fmt.Appendf(nil, "%d lines were dropped because the output was not read in time\n", lines)
			}
			f.verbose = f.verbose || progress.New(io.Out) == nil
			line := progress.From(cmd.Context())
			io := cli.Stdio{In: io.In, Out: line.Above(io.Out), Err: line.Above(io.Err)}
			return unhurried(io, missing, func(io cli.Stdio) error { return f.run(cmd, io) })
		},
	}
	cli.DataFlag(cmd.Flags(), &f.data, "store the servers' data directories in `DIR`")
	cmd.Flags().StringVar(&f.peers, "peers", setup.DefaultPeers,
		"the servers, as a comma-separated list of `NAME=HOST:PORT`")
	cmd.Flags().BoolVar(&f.sample, "sample", false,
		"fill a new cluster with sample data: 50 people, 40 rooms, threads and files")
	cmd.Flags().BoolVar(&f.verbose, "verbose", false, "print the full server logs, even at a terminal")
	f.addresses.add(cmd.Flags())
	f.policy.add(cmd)
	return cmd
}

func (f *devFlags) run(cmd *cobra.Command, io cli.Stdio) error {
	members, err := setup.ParsePeers(f.peers)
	if err == nil && f.sample {
		err = f.checkSample(members)
	}
	if err != nil {
		return err
	}
	if err := f.addresses.check(len(members)); err != nil {
		return err
	}
	if err := f.prepare(cmd, members); err != nil {
		return err
	}
	page, err := f.addresses.servePage(members)
	if err != nil {
		return err
	}
	defer page.close()
	running := f.alreadyRunning(cmd.Context(), members)
	if len(running) == len(members) {
		return cli.Fail(cli.ExitNo, fmt.Errorf("the cluster in %s is already running", f.data),
			"use that cluster, or stop it with Ctrl+C in its terminal")
	}
	greeting := devGreeting{peers: f.peers, members: members, page: page}
	greeting.invite, err = f.tellInvite(io, f.dir(members[0]))
	if err != nil {
		return err
	}
	d := &dev{adopted: len(running) > 0, log: io.Out, ended: make(chan *child)}
	if !f.verbose {
		d.summary = newDevSummary(io.Out, len(members))
	}
	greeting.signIn, err = f.start(cmd.Context(), d, members, running)
	if err != nil {
		d.stop()
		return err
	}
	if f.verbose {
		return d.watch(cmd.Context(), greeting.forLog())
	}
	return d.watch(cmd.Context(), greeting.forTerminal(d.children))
}

// tellInvite returns the code of the cluster's first invite, if people need one.
func (f *devFlags) tellInvite(io cli.Stdio, dir string) ([]byte, error) {
	if f.verbose {
		f.policy.tellTeam(io.Err, dir)
	}
	home, err := serverdir.LoadHome(dir)
	if err != nil || !home.Settings.InviteOnly || f.sample {
		return nil, nil // the server says what is wrong with its directory
	}
	if err := errors.Join(serverdir.MakeKey(dir), setup.TellFirstInvite(io, dir, &home.Birth, "")); err != nil {
		return nil, cli.ExplainDataError(dir, err)
	}
	return home.FirstInvite(), nil
}

// alreadyRunning names the servers that were started elsewhere, for example by hand after a kill.
func (f *devFlags) alreadyRunning(ctx context.Context, members []serverdir.Member) (names []string) {
	for _, m := range members {
		if adminsocket.IsOpen(ctx, f.dir(m)) {
			names = append(names, serverdir.NodeName(m.ID))
		}
	}
	return names
}

// start runs the servers that are not running yet. If it has filled them with the sample, it says how to sign in.
func (f *devFlags) start(
	ctx context.Context, d *dev, members []serverdir.Member, running []string,
) (signIn string, err error) {
	for place, m := range members {
		name := serverdir.NodeName(m.ID)
		if slices.Contains(running, name) {
			fmt.Fprintf(d.log, "%s  is already running and keeps its flags. Stop it where you started it\n", name)
			continue
		}
		if err := d.startChild(f.dir(m), name, f.addresses.flagsOf(place)); err != nil {
			return "", err
		}
	}
	if !f.sample || !d.awaitListening() {
		return "", nil
	}
	signIn, err = f.fillSample(ctx, members)
	return strings.TrimSpace(signIn), err
}

// prepare makes all directories, or finds all of them there and as they were asked for.
func (f *devFlags) prepare(cmd *cobra.Command, members []serverdir.Member) error {
	f.policy.selectDefaults(members, false)
	settings, err := f.policy.settings()
	if err != nil {
		return err
	}
	var have, missing []string
	begun := false
	for _, m := range members {
		dir := f.dir(m)
		if cli.Exists(dir, "node.json") {
			have = append(have, dir)
		} else {
			missing = append(missing, dir)
		}
		begun = begun || cli.Exists(dir, "lives") // a server has run there
	}
	switch {
	case len(have) == 0 && !begun:
		birth, err := serverdir.NewBirth("dev", members, settings)
		if err != nil {
			return cli.Usage("--peers: %v", err)
		}
		birth.Chosen = f.policy.chosen()
		return f.make(birth)
	case len(missing) > 0 && !begun: // an earlier dev was ended while it made them
		home, err := serverdir.LoadHome(have[0])
		if err != nil {
			return cli.ExplainDataError(have[0], err)
		}
		if err := f.make(home.Birth); err != nil {
			return err
		}
	case len(missing) > 0:
		return cli.Misconfigured(fmt.Errorf("%s is missing. Recreating it would be unsafe, because its votes and log are lost",
			strings.Join(missing, " and ")), "restore it, or move "+f.data+" away to start over")
	}
	return f.check(cmd, members, settings)
}

func (f *devFlags) dir(m serverdir.Member) string {
	return filepath.Join(f.data, serverdir.NodeName(m.ID))
}

// make makes the directories that are not there.
func (f *devFlags) make(birth serverdir.Birth) error {
	for _, m := range birth.Members {
		if cli.Exists(f.dir(m), "node.json") {
			continue
		}
		if err := createHome(f.dir(m), serverdir.Home{Birth: birth, ID: m.ID, Listen: m.Address}); err != nil {
			return err
		}
	}
	return nil
}

func (f *devFlags) check(cmd *cobra.Command, members []serverdir.Member, settings chat.Settings) error {
	for _, m := range members {
		home, err := serverdir.LoadHome(f.dir(m))
		if err != nil {
			return cli.ExplainDataError(f.dir(m), err)
		}
		if home.ID != m.ID || home.Address(m.ID) != m.Address || len(home.Members) != len(members) {
			return cli.Misconfigured(fmt.Errorf("%s was created for %s at %s", f.dir(m), serverdir.NodeName(home.ID), home.Address(home.ID)),
				"pass the same --peers as before, or choose another --data")
		}
		for _, name := range policyNames {
			if cmd.Flags().Changed(name) && home.Settings != settings {
				return cli.Misconfigured(fmt.Errorf("%s was created with a different value for --%s", f.data, name),
					"omit the flag or choose another --data. To change a running cluster's settings, use parleyd set")
			}
		}
	}
	return nil
}
