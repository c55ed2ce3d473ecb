package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/storage"
	"parley/internal/server/exposure"
	"parley/realnet/client"
	"parley/realnet/serverdir"
	"parley/realnet/web"
)

type initFlags struct {
	setup.Founder
	policy               policyFlags
	advertise, tokenFile string
	thenServe            bool
	backups              storage.InitialSetup

	serveCmd *cobra.Command // init has its flags, too
	serve    *serveFlags
}

// InitCommand returns parleyd init.
func InitCommand(io cli.Stdio) *cobra.Command {
	var f initFlags
	cmd := &cobra.Command{
		Use:   "init [--team] [--domain NAME] [--advertise HOST:PORT]",
		Short: "Create a new cluster",
		Long: `Create the data directory for a cluster's first server. The command prints a join token for two more
servers and an invite for users.

A cluster that other machines can reach, through a network address, a domain, a proxy or a public
URL, gets the team defaults: invite-only sign-up, multiple devices, 10-character passwords and daily
backups. Other flags override them. On loopback, pass --team to get them. For a class on several
machines, pass --auth open, which turns off passwords and keeps the classroom defaults.

With --backup-setup, it first tests a bucket or directory and prints a secret key, as
parleyd backup setup does. The server then makes encrypted, continuous backups from its first start.

It also accepts all serve flags, and remembers the same ones as serve. With --serve, it runs the
server, creating it first if necessary, so a container can use the same command on every start.

To create a cluster from several servers at once, pass --name on each. The first server prints a
cluster token, which the others read from a prompt or from standard input when you pass --cluster -.
Anyone who has this token can impersonate a founding server that has not started yet.`,
		Example: `  parleyd init --domain chat.example.com --advertise 10.0.0.1:2056

  # Create a cluster from three servers at once
  parleyd init --name n1 --peers n1=10.0.0.1:2056,n2=10.0.0.2:2056,n3=10.0.0.3:2056
  parleyd init --name n2 --cluster -
  parleyd init --name n3 --cluster -`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd, io) },
	}
	f.Founder.AddFlags(cmd)
	fl := cmd.Flags()
	fl.StringVar(&f.Cluster, "cluster-name", "home", "the cluster's `NAME`")
	fl.StringVar(&f.advertise, "advertise", "",
		"`host:port` that peers and clients use to reach this server (default: --listen, or 127.0.0.1:2056)")
	fl.StringVar(&f.tokenFile, "token-file", "", "write the token to `FILE` and don't print any secrets")
	fl.BoolVar(&f.thenServe, "serve", false, "run the server, creating it first if necessary")
	f.policy.add(cmd)
	f.backups.AddFlags(fl)
	f.serveCmd, f.serve = serveCommand(io)
	f.serve.lendFlags(fl, "backups", "domain", "acme-directory", "acme-root")
	return cmd
}

func (f *initFlags) run(cmd *cobra.Command, io cli.Stdio) error {
	fl := cmd.Flags()
	alone := !fl.Changed("name") && !fl.Changed("peers") && !fl.Changed("cluster")
	switch {
	case !alone && f.advertise != "":
		return cli.Usage("--advertise cannot be used when several servers create a cluster; list their addresses in --peers")
	case !alone && (f.thenServe || f.tokenFile != ""):
		return cli.Usage("--serve and --token-file can only be used when a cluster starts with one server")
	}
	f.serve.data = cmp.Or(f.Data, filepath.Join("parley-data", cmp.Or(f.Name, "n1")))
	if f.thenServe { // they may have changed since the server was made
		f.serve.advertise = f.advertise
		f.serve.web.domain.IsForCreation = true
		_ = f.serve.flags.Set("listen", f.Listen) // any text will do
	}
	create := func() error {
		if alone {
			return f.foundAlone(cmd.Context(), io, f.serve.data)
		}
		return f.Found(cmd, io, setup.Founding{Command: "parleyd init --name NAME", Settled: policyNames, Create: f.serve.web.domain.AfterCreating(io.Err, createHome),
			WebURL: f.serve.web.expectedURL,
			Birth:  func(members []serverdir.Member) (serverdir.Birth, error) { return f.birth(members) }})
	}
	err := f.serve.check()
	if err == nil {
		err = f.backups.Around(cmd.Context(), io, f.serve.data, create)
	}
	switch {
	case err != nil:
		return restartable(err)
	case f.thenServe:
		return f.serveCmd.RunE(cmd, nil)
	}
	if err := f.serve.leave(cmd.Context(), io.Err); err != nil {
		return err
	}
	f.policy.tellTeam(io.Err, f.serve.data)
	f.warnOfExposure(io)
	return nil
}

func (f *initFlags) birth(members []serverdir.Member) (serverdir.Birth, error) {
	listensOnNetwork := f.Listen != "" && !exposure.IsLocal(f.Listen)
	return f.policy.birth(f.Cluster, members, listensOnNetwork || f.serve.isPublished())
}

// warnOfExposure warns if the new cluster will be open to anyone. With --serve, the server's log does that.
func (f *initFlags) warnOfExposure(io cli.Stdio) {
	home, err := serverdir.LoadHome(f.serve.data)
	if err != nil { // serve reports it
		return
	}
	webURL := f.serve.web.cfg.URL
	if domain := web.RequestedDomain(f.serve.data); domain != "" {
		webURL = "https://" + domain
	}
	if warning := exposure.Warning(webURL, home.Settings); warning != "" {
		fmt.Fprintf(io.Err, "parleyd: warning: %s\n", warning)
	}
}

// foundAlone makes a cluster of one server, which others join. With --serve it goes on where an earlier attempt has ended.
func (f *initFlags) foundAlone(ctx context.Context, io cli.Stdio, dir string) error {
	switch made := f.thenServe && cli.Exists(dir, "node.json"); {
	case made && !isNewFounder(dir):
		fmt.Fprintf(io.Err, "%s already contains a server, so its cluster and settings are unchanged.\n", dir)
		return nil
	case !made:
		if err := f.makeFirst(ctx, io, dir); err != nil {
			return err
		}
	}
	return f.introduce(ctx, io, dir)
}

// isNewFounder says that init has made the server in dir, alone, and that it has never run.
func isNewFounder(dir string) bool {
	home, err := serverdir.LoadHome(dir)
	return err == nil && home.ID == 1 && len(home.Servers()) == 1 && home.Backup == "" && !cli.Exists(dir, "lives")
}

func (f *initFlags) makeFirst(ctx context.Context, io cli.Stdio, dir string) error {
	address := cmp.Or(f.advertise, f.Listen, client.DefaultServers[0])
	if err := serverdir.CheckAdvertised(address); err != nil {
		return cli.Fail(cli.ExitUsage, err, "--advertise is the address that others connect to, and --listen is the address that the server binds to")
	}
	birth, err := f.birth([]serverdir.Member{{ID: 1, Address: address}})
	if err != nil {
		return err
	}
	if setup.HasToken(f.tokenFile) && !cli.Exists(dir, "node.json") { // this server has lost its data, and must not begin a second cluster
		return cli.Misconfigured(fmt.Errorf("%s contains no server, but %s contains the token of an existing cluster",
			dir, f.tokenFile),
			"to add this server again, run parleyd invite server --instead-of n1 --token-file FILE on another server, and parleyd join --token-file FILE --data DIR here. That requires a majority of the other servers. "+
				cli.UnknownMajorityRemedy+". To create a new cluster, delete the file")
	}
	if _, err := serverdir.CreateFirst(dir, serverdir.Home{Birth: birth, ID: 1, Listen: cmp.Or(f.Listen, address)}); err != nil {
		return explainNotCreated(dir, err, initExists)
	}
	fmt.Fprintf(io.Err, "Created server n1 of cluster \"%s\" in %s. Its address is %s.\n", birth.Name, dir, address)
	if f.advertise+f.Listen == "" {
		fmt.Fprintln(io.Err, "Only this machine can reach that address. To allow others, pass --advertise HOST:PORT to init.")
	}
	setup.WarnOfAddress(ctx, io.Err, address, cmp.Or(f.Listen, address))
	if !f.thenServe {
		fmt.Fprintf(io.Err, "Start the server with:  %s\n", cli.DirOf(dir).StartCommand())
	}
	return nil
}

// introduce says how servers and people join the first server, which has not run yet. It can be repeated.
func (f *initFlags) introduce(ctx context.Context, io cli.Stdio, dir string) error {
	home, err := serverdir.LoadHome(dir)
	if err != nil {
		return cli.ExplainDataError(dir, err)
	}
	if err := f.serve.web.domain.Found(io.Err, dir); err != nil {
		return err
	}
	token, err := serverdir.FirstJoinToken(dir)
	switch {
	case err != nil:
		return cli.ExplainDataError(dir, err)
	case f.tokenFile == "":
		setup.TellToken(io, cli.DirOf(dir), cli.Either(f.advertise+f.Listen == "", "this machine, twice,", "two more machines"), token)
		return setup.TellFirstInvite(io, dir, &home.Birth, f.serve.web.expectedURL(ctx, home))
	case !home.Settings.ClosedRegistration:
		fmt.Fprintf(io.Err, "Once the server is running, create an invite for the first administrator:  %s\n",
			cli.DirOf(dir).Command("parleyd invite --admin"))
	}
	return setup.WriteToken(io, f.tokenFile, token)
}

const initExists = "init never overwrites data. Choose another --data, or move the existing directory"

func createHome(dir string, home serverdir.Home) error {
	return explainNotCreated(dir, serverdir.CreateHome(dir, home, nil), initExists)
}

// explainNotCreated is like setup.ExplainNotMade, but recognises a directory in which init or join has already run.
func explainNotCreated(dir string, err error, exists string) error {
	if errors.Is(err, serverdir.ErrExists) && cli.Exists(dir, "node.json") {
		return cli.Misconfigured(fmt.Errorf("%s %w: it already contains a server", dir, serverdir.ErrExists),
			exists+". To start the existing server, run "+cli.DirOf(dir).StartCommand())
	}
	return setup.ExplainNotMade(dir, err, exists)
}
