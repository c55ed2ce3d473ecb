package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/realnet"
)

type initFlags struct {
	founder
	policy               policyFlags
	advertise, tokenFile string
	thenServe            bool

	serveCmd *cobra.Command // init has its flags, too
	serve    *serveFlags
}

func newInit(io stdio) *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init [--team] [--domain NAME] [--advertise HOST:PORT]",
		Short: "Make a server's directory",
		Long: "init makes the first server of a cluster. It prints a token with which two more servers can join,\n" +
			"and the invite with which people do.\n\n" +
			"  parleyd init --team --domain chat.example.com --advertise 10.0.0.1:2056\n\n" +
			"It takes the flags of serve too, and the server remembers the same ones. With --serve it runs the server, also\n" +
			"one that is there already. So a container can give the same command at each start.\n\n" +
			"With --name, several servers found the cluster together. The first prints a cluster token; the others\n" +
			"are made with it. Anybody with that token can pose as a founder that has not run yet.\n\n" +
			"  parleyd init --name n1 --peers n1=10.0.0.1:2056,n2=10.0.0.2:2056,n3=10.0.0.3:2056\n" +
			"  parleyd init --name n2 --cluster -      (asks for the token, or reads standard input)",
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd, io) },
	}
	f.founder.add(cmd)
	fl := cmd.Flags()
	fl.StringVar(&f.cluster, "cluster-name", "home", "the cluster's `NAME`")
	fl.StringVar(&f.advertise, "advertise", "", "`host:port` at which servers and clients reach this one (default --listen, else 127.0.0.1:2056)")
	fl.StringVar(&f.tokenFile, "token-file", "", "write the token to `FILE`, and print no secret")
	fl.BoolVar(&f.thenServe, "serve", false, "run the server, after making it if it is not there")
	f.policy.add(cmd)
	f.serveCmd, f.serve = serveCommand(io)
	f.serve.flags.VisitAll(func(flag *pflag.Flag) {
		if fl.Lookup(flag.Name) == nil {
			flag.Hidden = !slices.Contains([]string{"backups", "domain", "acme-directory", "acme-root"}, flag.Name) // the help of serve has them
			fl.AddFlag(flag)
		}
	})
	return cmd
}

func (f *initFlags) run(cmd *cobra.Command, io stdio) error {
	fl := cmd.Flags()
	alone := !fl.Changed("name") && !fl.Changed("peers") && !fl.Changed("cluster")
	switch {
	case !alone && f.advertise != "":
		return usage("--advertise is for a server that begins alone: founders have their addresses in --peers")
	case !alone && (f.thenServe || f.tokenFile != ""):
		return usage("--serve and --token-file are for a server that begins alone")
	}
	f.serve.data = cmp.Or(f.data, filepath.Join("parley-data", cmp.Or(f.name, "n1")))
	if f.thenServe { // they may have changed since the server was made
		f.serve.advertise = f.advertise
		_ = f.serve.flags.Set("listen", f.listen) // any text will do
	}
	err := f.serve.check()
	switch {
	case err != nil:
	case alone:
		err = f.foundAlone(cmd.Context(), io, f.serve.data)
	default:
		err = f.found(cmd, io, founding{command: "parleyd init --name NAME", settled: policyNames, create: f.serve.web.domain.afterCreating(io.err, createHome),
			birth: func(members []realnet.Member) (realnet.Birth, error) { return f.policy.birth(f.cluster, members) }})
	}
	switch {
	case err != nil:
		return err
	case f.thenServe:
		return f.serveCmd.RunE(cmd, nil)
	}
	if err := f.serve.leave(cmd.Context(), io.err); err != nil {
		return err
	}
	f.policy.tellTeam(io.err, f.serve.data)
	return nil
}

// foundAlone makes a cluster of one server, which others join. With --serve it goes on where an earlier attempt has ended.
func (f *initFlags) foundAlone(ctx context.Context, io stdio, dir string) error {
	switch made := f.thenServe && holds(dir, "node.json"); {
	case made && !isNewFounder(dir):
		fmt.Fprintf(io.err, "%s holds a server already, so no cluster is made and no setting changes\n", dir)
		return nil
	case !made:
		if err := f.makeFirst(ctx, io, dir); err != nil {
			return err
		}
	}
	return f.introduce(io, dir)
}

// isNewFounder says that init has made the server in dir, alone, and that it has never run.
func isNewFounder(dir string) bool {
	home, err := realnet.LoadHome(dir)
	return err == nil && home.ID == 1 && len(home.Servers()) == 1 && home.Backup == "" && !holds(dir, "lives")
}

func (f *initFlags) makeFirst(ctx context.Context, io stdio, dir string) error {
	address := cmp.Or(f.advertise, f.listen, realnet.DefaultServers[0])
	if err := realnet.CheckAdvertised(address); err != nil {
		return &exitError{exitUsage, err, "--advertise is what others are told, --listen where the server listens"}
	}
	birth, err := f.policy.birth(f.cluster, []realnet.Member{{ID: 1, Address: address}})
	if err != nil {
		return err
	}
	if hasToken(f.tokenFile) && !holds(dir, "node.json") { // this server has lost its data, and must not begin a second cluster
		return config(fmt.Errorf("%s holds no server, but %s has the token of a cluster that was made before", dir, f.tokenFile),
			"to bring this server back: parleyd invite server --instead-of n1 --token-file FILE on another server, and "+
				"parleyd join --token-file FILE --data DIR here. To begin a new cluster, delete the file")
	}
	if _, err := realnet.CreateFirst(dir, realnet.Home{Birth: birth, ID: 1, Listen: cmp.Or(f.listen, address)}); err != nil {
		return notMade(dir, err, initExists)
	}
	fmt.Fprintf(io.err, "made directory %s for server n1 of cluster %s, at %s\n", dir, birth.Name, address)
	if f.advertise+f.listen == "" {
		fmt.Fprintln(io.err, "only this machine can reach it there: for others, give init --advertise HOST:PORT")
	}
	noteAddress(ctx, io.err, address, cmp.Or(f.listen, address))
	if !f.thenServe {
		fmt.Fprintf(io.err, "run it with:  %s\n", dirOf(dir).start())
	}
	return nil
}

// introduce says how servers and people join the first server, which has not run yet. It can be repeated.
func (f *initFlags) introduce(io stdio, dir string) error {
	home, err := realnet.LoadHome(dir)
	if err != nil {
		return refuse(dir, err)
	}
	if err := f.serve.web.domain.found(io.err, dir); err != nil {
		return err
	}
	token, err := realnet.FirstJoinToken(dir)
	switch {
	case err != nil:
		return refuse(dir, err)
	case f.tokenFile == "":
		tellToken(io, dirOf(dir), either(f.advertise+f.listen == "", "this machine, twice,", "two more machines"), token)
		return tellFirstInvite(io, dir, &home.Birth)
	case !home.Settings.ClosedRegistration:
		fmt.Fprintf(io.err, "once the server runs, this prints an invite for the first administrator:  %s\n", dirOf(dir).command("parleyd invite --admin"))
	}
	return writeToken(io, f.tokenFile, token)
}

const initExists = "init never touches existing data; choose another --data, or move it away yourself"

func createHome(dir string, home realnet.Home) error {
	return notMade(dir, realnet.CreateHome(dir, home, nil), initExists)
}

// notMade says why a server's directory was not made, with a hint of its own if there is data.
func notMade(dir string, err error, exists string) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*exitError)):
		return err
	case errors.Is(err, realnet.ErrExists):
		return config(err, exists)
	}
	return refuse(dir, fmt.Errorf("make %s: %w", dir, err))
}
