package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/bootstrapio"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/raft"
	"parley/internal/server/exposure"
	"parley/realnet/serverdir"
)

// foundFlags holds the flags of parleyd found.
type foundFlags struct {
	founders            []string
	secretFile, cluster string
	holdFile            string
	policy              policyFlags
	serve               *serveFlags
}

// FoundCommand returns the parleyd found command, which bootstraps a cluster from a shared secret.
func FoundCommand(io cli.Stdio) *cobra.Command {
	serveCmd, serve := serveCommand(io)
	f := foundFlags{serve: serve}
	cmd := &cobra.Command{
		Use:   "found --founders LIST --advertise HOST:PORT --secret-file FILE --data DIR",
		Short: "Bootstrap a cluster from a shared secret",
		Long: `Bootstrap a cluster from servers that start together and share only a secret, such as the Helm
chart's pods. This command also accepts all serve flags. If DIR already contains a server, the
command makes the directory private and runs that server.

Otherwise, it waits until every founding server has confirmed that it has no data, and then they
create the cluster. After that, the secret can no longer be used to join. A server with an empty
directory waits for you to run parleyd found join or parleyd backup restore.

Use --hold-file for maintenance. While that file contains anything other than whitespace or false,
the server is stopped but the process still reports that it is healthy. This lets you use a pod for
commands that require a stopped server, such as parleyd recover.`,
		Example: "  parleyd found --founders a:2056,b:2056,c:2056 --advertise a:2056 --secret-file secret --data DIR",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if f.serve.data == "" || f.serve.advertise == "" || len(f.founders) == 0 {
				return cli.Usage("found requires --founders, --advertise and --data")
			}
			run := func(ctx context.Context) error {
				if err := f.prepare(ctx, io); err != nil || ctx.Err() != nil {
					return restartable(err)
				}
				cmd.SetContext(ctx)
				return serveCmd.RunE(cmd, nil)
			}
			if f.holdFile == "" {
				return run(cmd.Context())
			}
			return f.runUnlessHeld(cmd.Context(), io, run)
		},
	}
	fl := cmd.Flags()
	fl.StringSliceVar(&f.founders, "founders", nil,
		"the advertised `addresses` of all servers, in the same order on every server")
	fl.StringVar(&f.secretFile, "secret-file", "",
		"`FILE` containing at least 32 random characters; required to create a cluster")
	fl.StringVar(&f.cluster, "cluster-name", "home", "the cluster's `NAME`")
	fl.StringVar(&f.holdFile, "hold-file", "",
		"keep the server stopped while `FILE` requests a hold (checked every second)")
	f.policy.add(cmd)
	serve.lendFlags(fl, "data", "advertise", "listen")
	cmd.AddCommand(newFoundJoin(io), newFoundCheck(io))
	return cmd
}

// lendFlags adds the flags of parleyd serve to another command's flag set, unless it already has them. Only those in
// shown appear in the help.
func (f *serveFlags) lendFlags(to *pflag.FlagSet, shown ...string) {
	f.flags.VisitAll(func(flag *pflag.Flag) {
		if to.Lookup(flag.Name) == nil {
			flag.Hidden = !slices.Contains(shown, flag.Name)
			to.AddFlag(flag)
		}
	})
}

// prepare blocks until the data directory contains a server that can start, or ctx has ended.
func (f *foundFlags) prepare(ctx context.Context, io cli.Stdio) error {
	dir := f.serve.data
	if !cli.Exists(dir, "node.json") {
		if err := f.wait(ctx, io); err != nil || ctx.Err() != nil {
			return err
		}
	}
	if err := bootstrapio.MakePrivate(dir); err != nil {
		return err
	}
	return bootstrapio.RemoveState(dir)
}

func (f *foundFlags) wait(ctx context.Context, io cli.Stdio) error {
	s := f.serve
	if err := s.check(); err != nil {
		return err
	}
	birth, err := f.initialConfig()
	if err != nil {
		return err
	}
	if err := bootstrapio.CheckSecret(f.secretFile); err != nil {
		return cli.Misconfigured(err, "to generate a secret, run openssl rand -hex 32")
	}
	log, err := newLogger(s.log, io.Err)
	if err != nil {
		return err
	}
	// Serve health checks during the wait, because a server that is waiting for the other founders counts as healthy.
	stop, err := s.monitoring.start(ctx, log)
	if err != nil {
		return err
	}
	defer stop()
	err = bootstrapio.Wait(ctx, bootstrapio.Config{
		Dir: s.data, Advertise: s.advertise, Listen: cmp.Or(s.listen, s.advertise),
		Founders: f.founders, SecretFile: f.secretFile, Birth: birth, Log: log,
	})
	if err != nil {
		return cli.ExplainDataError(s.data, err)
	}
	return nil
}

func (f *foundFlags) initialConfig() (birth serverdir.Birth, err error) {
	var members []serverdir.Member
	for i, address := range f.founders {
		if err := serverdir.CheckAdvertised(address); err != nil {
			return birth, cli.Usage("--founders: %v", err)
		}
		members = append(members, serverdir.Member{ID: raft.ID(i + 1), Address: address})
	}
	if !slices.Contains(f.founders, f.serve.advertise) {
		return birth, cli.Fail(cli.ExitUsage, fmt.Errorf("this server's address %s is not listed in --founders", f.serve.advertise),
			"add it to --founders on all servers. With the Helm chart, increase the replicas value")
	}
	listensOnNetwork := f.serve.listen != "" && !exposure.IsLocal(f.serve.listen)
	f.policy.selectDefaults(members, listensOnNetwork || f.serve.isPublished())
	settings, err := f.policy.settings()
	if err != nil {
		return birth, err
	}
	if birth, err = serverdir.NewBirth(f.cluster, members, settings); err != nil {
		return birth, cli.Usage("--founders: %v", err)
	}
	birth.Chosen = f.policy.chosen()
	return birth, nil
}

func newFoundJoin(io cli.Stdio) *cobra.Command {
	var data string
	cmd := &cobra.Command{
		Use:   "join --data DIR",
		Short: "Add a waiting server to an existing cluster",
		Long: `Add the server that is waiting in DIR to an existing cluster. The command prompts for a token from
parleyd invite server, or reads it from standard input. It joins using the addresses of the waiting
process, which then runs the new server.`,
		Example: "  parleyd found join --data DIR < token.txt",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if data == "" {
				return cli.ErrNoData
			}
			advertise, listen, err := bootstrapio.Addresses(data)
			if err != nil {
				return cli.Misconfigured(fmt.Errorf("no server is waiting to join in %s: %w", data, err),
					"run this command where an empty server is waiting. To list the servers that have joined, run parleyd members")
			}
			token, err := joinToken(cmd.Context(), io, "-", "")
			if err != nil {
				return err
			}
			home, err := joinAt(cmd.Context(), io, token, data, listen, advertise)
			if err == nil {
				fmt.Fprintf(io.Err, "Joined as %s. Run parleyd members to see when it becomes a voter.\n",
					serverdir.NodeName(home.ID))
			}
			return err
		},
	}
	cli.DataFlag(cmd.Flags(), &data, cli.ThisServer)
	return cmd
}

func newFoundCheck(io cli.Stdio) *cobra.Command {
	var keep, stop []string
	var mayBeNew bool
	cmd := &cobra.Command{
		Use:   "check --keep LIST --stop LIST",
		Short: "Check that scaling down would not stop a voter",
		Long: `Check that every voter's address is listed in --keep, and exit with 1 otherwise. The Helm chart runs
this check before it stops pods. It makes no changes and does not need a data directory.`,
		Example: "  parleyd found check --keep a:2056,b:2056,c:2056 --stop d:2056,e:2056",
		Args:    cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if len(keep) == 0 {
				return cli.Usage("check requires --keep")
			}
			for _, address := range slices.Concat(keep, stop) {
				if err := serverdir.CheckAdvertised(address); err != nil {
					return cli.Usage("%v", err)
				}
			}
			voters, answered := bootstrapio.VotersOutside(cmd.Context(), keep, stop)
			switch names := strings.Join(voters, " "); {
			case !answered && !mayBeNew:
				return cli.Fail(cli.ExitNoServer, errors.New("cannot list the voters because no server is responding"),
					"start the servers first")
			case names != "":
				return cli.Fail(cli.ExitNo, fmt.Errorf("this would stop voters: %s", names),
					"remove them first: parleyd members remove "+names)
			}
			fmt.Fprintln(io.Out, cli.Either(answered, "no voter would be stopped", "no server is responding"))
			return nil
		},
	}
	cmd.Flags().StringSliceVar(&keep, "keep", nil, "the advertised `addresses` of the servers to keep")
	cmd.Flags().StringSliceVar(&stop, "stop", nil, "the `addresses` of the servers to stop")
	cmd.Flags().BoolVar(&mayBeNew, "may-be-new", false,
		"succeed if no server responds, for example before the cluster is created")
	return cmd
}
