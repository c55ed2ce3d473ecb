package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/spf13/cobra"

	"parley/realnet"
)

func newInit(io stdio) *cobra.Command {
	var f founder
	var policy policyFlags
	var advertise string
	cmd := &cobra.Command{
		Use:   "init [--team] [--advertise HOST:PORT]",
		Short: "Make a server's directory",
		Long: "init makes the first server of a cluster. It prints a token with which two more servers can join,\n" +
			"and the invite with which people do.\n\n" +
			"  parleyd init --team --advertise 10.0.0.1:2056\n\n" +
			"With --name, several servers found the cluster together. The first prints a cluster token; the others\n" +
			"are made with it. Whoever has that token can pose as a founder that has not run yet.\n\n" +
			"  parleyd init --name n1 --peers n1=10.0.0.1:2056,n2=10.0.0.2:2056,n3=10.0.0.3:2056\n" +
			"  parleyd init --name n2 --cluster -      (asks for the token, or reads standard input)",
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch fl := cmd.Flags(); {
			case !fl.Changed("name") && !fl.Changed("peers") && !fl.Changed("cluster"):
				return f.foundAlone(cmd.Context(), io, advertise, &policy)
			case advertise != "":
				return usage("--advertise is for a server that begins alone: founders have their addresses in --peers")
			}
			return f.found(cmd, io, founding{command: "parleyd init --name NAME", settled: policyNames, create: createHome,
				birth: func(members []realnet.Member) (realnet.Birth, error) { return policy.birth(f.cluster, members) }})
		},
	}
	f.add(cmd)
	cmd.Flags().StringVar(&f.cluster, "cluster-name", "home", "what to call the cluster")
	cmd.Flags().StringVar(&advertise, "advertise", "", "`host:port` at which servers and clients reach this one (default --listen, else 127.0.0.1:2056)")
	policy.add(cmd)
	return cmd
}

// foundAlone makes a cluster of one server, which others join.
func (f *founder) foundAlone(ctx context.Context, io stdio, advertise string, policy *policyFlags) error {
	address, dir := cmp.Or(advertise, f.listen, realnet.DefaultServers[0]), cmp.Or(f.data, filepath.Join("parley-data", "n1"))
	if err := realnet.CheckAdvertised(address); err != nil {
		return &exitError{exitUsage, err, "--advertise is what others are told, --listen where the server listens"}
	}
	birth, err := policy.birth(f.cluster, []realnet.Member{{ID: 1, Address: address}})
	if err != nil {
		return err
	}
	token, err := realnet.CreateFirst(dir, realnet.Home{Birth: birth, ID: 1, Listen: cmp.Or(f.listen, address)})
	if err != nil {
		return notMade(dir, err, initExists)
	}
	fmt.Fprintf(io.err, "made directory %s for server n1 of cluster %s, at %s\n", dir, birth.Name, address)
	where := "two more machines"
	if advertise+f.listen == "" {
		fmt.Fprintln(io.err, "only this machine can reach it there: for others, give init --advertise HOST:PORT")
		where = "this machine, twice,"
	}
	policy.tellTeam(io.err, dir)
	noteAddress(ctx, io.err, address, cmp.Or(f.listen, address))
	fmt.Fprintf(io.err, "run it with:  %s\n", dirOf(dir).start())
	tellToken(io, dirOf(dir), where, token)
	return tellFirstInvite(io, dir, &birth)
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
	case errors.Is(err, realnet.ErrExists):
		return config(err, exists)
	}
	return refuse(dir, fmt.Errorf("make %s: %w", dir, err))
}
