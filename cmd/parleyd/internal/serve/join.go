package serve

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/sys/host"
	"parley/internal/terminal/shell"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
)

// JoinCommand returns the parleyd join command, which creates the data directory and then behaves like parleyd serve,
// with the same flags.
func JoinCommand(io cli.Stdio) *cobra.Command {
	cmd, f := serveCommand(io)
	cmd.Use = "join [TOKEN] --data DIR"
	cmd.Short = "Add a new server to a cluster and run it"
	cmd.Long = `Add a new server to a cluster. The command creates a data directory using a token from parleyd init
or parleyd invite server, and then runs the server just as serve does. If TOKEN is omitted or is -,
it prompts for the token or reads it from standard input.

With --token-file, the command waits for that file to appear. If DIR already contains a server, it
runs that server without reading a token, so a container can use the same command on every start.

The new server copies all data before it becomes a voter. A replacement server is then promoted
immediately; any other server waits until promotion results in an odd number of voters. A majority
of the new voters must also have every attachment. To follow the progress, run parleyd members.

By default, the server advertises the address that it uses to reach the cluster, with port 2056.`
	cmd.Example = `  parleyd join --data DIR --advertise 10.0.0.2:2056
  parleyd join --data DIR --token-file token.txt --no-serve`
	serve := cmd.RunE
	noServe := cmd.Flags().Bool("no-serve", false,
		"only create the data directory, for a server that will run as a service")
	tokenFile := cmd.Flags().String("token-file", "",
		"read the token from `FILE`, unless the directory already contains a server")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if len(args) > 1 || (len(args) == 1 && *tokenFile != "") || f.data == "" {
			return cli.Usage("join requires --data DIR, a new directory for this server, and accepts at most one token")
		}
		// Save --listen first, because check may replace it with a remembered value.
		listen := f.listen
		if err := f.check(); err != nil && !*noServe { // validate the flags before consuming the token
			return err
		}
		if *tokenFile != "" && cli.Exists(f.data, "node.json") {
			fmt.Fprintf(io.Err, "%s already contains a server, so no token is needed.\n", f.data)
		} else if token, err := joinToken(cmd.Context(), io, append(args, "-")[0], *tokenFile); err != nil {
			return err
		} else if err := join(cmd.Context(), io, token, f.data, listen, f.advertise); err != nil {
			return restartable(err)
		}
		if *noServe {
			return f.leave(cmd.Context(), io.Err)
		}
		return serve(cmd, nil)
	}
	return cmd
}

// joinToken reads the join token from file if that is set, and otherwise from argument.
func joinToken(ctx context.Context, io cli.Stdio, argument, file string) (token serverdir.JoinToken, err error) {
	var text string
	if file != "" {
		text, err = setup.AwaitToken(ctx, io, file)
	} else {
		text, err = cli.ReadToken(argument, io)
	}
	if err != nil {
		return token, err
	}
	if token, err = serverdir.ParseJoinToken(text); err != nil {
		return token, cli.Fail(cli.ExitUsage, err, "to get a token, run parleyd invite server on any server of the cluster")
	}
	return token, nil
}

const (
	joinTimeout      = 10 * time.Second // timeout of the first attempt to join
	joinRetryTimeout = 30 * time.Second // timeout of the second attempt, if the first timed out
)

func join(ctx context.Context, io cli.Stdio, token serverdir.JoinToken, data, listen, advertise string) error {
	if home, err := serverdir.LoadHome(data); err == nil && home.JoinedWith(token) {
		fmt.Fprintf(io.Err, "%s has already joined the cluster.\n", data)
		return nil
	}
	address, err := joinAddress(ctx, token, listen, advertise) // validate the address before consuming the token
	if err != nil {
		return err
	}
	home, err := joinAt(ctx, io, token, data, cmp.Or(listen, address), address)
	if err != nil {
		return err
	}
	fmt.Fprintf(io.Err, "Created server %s of cluster \"%s\" in %s. Its address is %s.\nFrom now on, start it with:  %s\n",
		serverdir.NodeName(home.ID), home.Name, data, address, cli.DirOf(data).StartCommand())
	setup.PrintNewServerRecords(ctx, io.Err, data, serverdir.Member{ID: home.ID, Address: address}, token.Servers)
	return nil
}

// joinAt joins the cluster with the given addresses and creates the new member's data directory.
func joinAt(
	ctx context.Context, io cli.Stdio, token serverdir.JoinToken, data, listen, address string,
) (*serverdir.Home, error) {
	try := func(within time.Duration) (*serverdir.Home, error) {
		ctx, stop := context.WithTimeout(ctx, within)
		defer stop()
		return realnet.JoinCluster(ctx, data, token, listen, address)
	}
	home, err := try(joinTimeout)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		fmt.Fprintf(io.Err, "No response from %s after %v. Retrying for another %v.\n",
			strings.Join(token.Servers, ", "), joinTimeout, joinRetryTimeout)
		home, err = try(joinRetryTimeout)
	}
	switch {
	case errors.As(err, new(*operator.ChangeRejectedError)):
		return nil, err
	case errors.As(err, new(*trust.TLSError)):
		return nil, cli.Misconfigured(err,
			"the token doesn't belong to the server at that address. To get a new one, run parleyd invite server")
	case errors.Is(err, realnet.ErrJoinUnanswered):
		return nil, cli.Fail(cli.ExitNoServer, err, noMemberRemedy(token, err)+". "+otherTokenRemedy)
	case err != nil:
		return nil, explainNotCreated(data, err,
			"a new member requires an empty directory: choose another --data, or move this one away")
	}
	return home, nil
}

// otherTokenRemedy suggests getting a new token. A token lists only the servers that existed when it was created, which
// for parleyd init is just one.
const otherTokenRemedy = "If those servers stay down or frozen, get a new token with parleyd invite server on another server"

// noMemberRemedy returns the hint for a failed join. It distinguishes a cluster that is unreachable from one that has
// no majority.
func noMemberRemedy(token serverdir.JoinToken, err error) string {
	switch {
	case !errors.As(err, new(net.Error)):
		return "a majority of the servers must be running and reachable from here. Then run the same command again"
	case setup.OnlyLoopback(token):
		return "start the servers, and run the same command again. The token's addresses work only on the servers' own machine: " + setup.LoopbackHint
	}
	return "run parleyd status on a server. If that finds a majority and has no warning about --listen, check the name and the firewall between here and there. Then run the same command again"
}

// joinAddress returns the address that the new server advertises. It rejects an address at which the other servers
// couldn't reach it.
func joinAddress(ctx context.Context, token serverdir.JoinToken, listen, advertise string) (string, error) {
	local, unknown := host.RouteToFirst(ctx, token.Servers)
	address := cmp.Or(advertise, listen)
	listenHost, listenPort, _ := net.SplitHostPort(listen)
	namesNoHost := listen == "" || (listenPort != "" && (listenHost == "" || net.ParseIP(listenHost).IsUnspecified()))
	if advertise == "" && namesNoHost {
		if unknown != nil {
			return "", cli.Misconfigured(fmt.Errorf("%w: %w", errNoRoute, unknown), "specify it with --advertise HOST:PORT")
		}
		address = net.JoinHostPort(local, cmp.Or(listenPort, defaultPort(ctx, local, token.Servers)))
	}
	if err := serverdir.CheckAdvertised(address); err != nil {
		return "", cli.Usage("%v", err)
	}
	elsewhere := unknown == nil && !net.ParseIP(local).IsLoopback()
	if elsewhere && realnet.IsLoopbackAddress(address) {
		return "", cli.Usage("other machines cannot reach %s; they connect to this machine as %s", address, local)
	}
	host, port, _ := net.SplitHostPort(address)
	remedy := fmt.Sprintf("pass  --advertise %s --listen :%s", shell.Word(address), port)
	switch loopback, err := realnet.TryListen(ctx, cmp.Or(listen, address)); {
	case listen == "" && errors.As(err, new(*realnet.MissingAddressError)):
		return "", cli.Misconfigured(err,
			"correct --advertise. If the other servers can reach this machine at that address, as with NAT or in most clouds, "+remedy)
	case err != nil:
		return "", cli.Misconfigured(err, "choose an address of this machine and a free port with --listen HOST:PORT")
	case elsewhere && loopback && cmp.Or(listen, address) == address:
		return "", cli.Misconfigured(fmt.Errorf(
			"other machines would not reach this server, because %s resolves to a loopback address here (see /etc/hosts)", host,
		), remedy)
	}
	return address, nil
}

// defaultPort returns 2056. On loopback, where all servers share one machine, it returns the first free port of 2056,
// 3056 and so on.
func defaultPort(ctx context.Context, host string, taken []string) string {
	for port := 2056; net.ParseIP(host).IsLoopback() && port < 20000; port += 1000 {
		address := net.JoinHostPort(host, strconv.Itoa(port))
		if slices.Contains(taken, address) {
			continue
		}
		if _, err := realnet.TryListen(ctx, address); err == nil {
			return strconv.Itoa(port)
		}
	}
	return client.DefaultPort
}
