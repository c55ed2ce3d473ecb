package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/realnet"
)

const defaultPeers = "n1=127.0.0.1:2056,n2=127.0.0.1:3056,n3=127.0.0.1:4056"

// founder is one of the servers that a cluster begins with, as flags describe it. The first one's birth is new,
// that of the others comes with its token.
type founder struct{ name, data, listen, peers, token, cluster string }

func (f *founder) add(cmd *cobra.Command) {
	fl := cmd.Flags()
	fl.StringVar(&f.name, "name", "", "the `NAME` of this server: n1, n2, and so on")
	fl.StringVar(&f.data, "data", "", "make the server's directory at `DIR` (default parley-data/NAME)")
	fl.StringVar(&f.listen, "listen", "", "`host:port` to listen on (default as --peers says)")
	fl.StringVar(&f.peers, "peers", defaultPeers, "all servers that found the cluster, as `NAME=HOST:PORT` with commas")
	fl.StringVar(&f.token, "cluster", "", "`token` that the first founder has printed; safer is -, which asks for it or reads standard input")
}

// founding is what differs from one way to begin a cluster to the next.
type founding struct {
	command string   // for the others
	settled []string // flags that only the first founder has
	birth   func([]realnet.Member) (realnet.Birth, error)
	create  func(dir string, h realnet.Home) error
}

// found makes the directory, and says how to go on.
func (f *founder) found(cmd *cobra.Command, io stdio, how founding) error {
	id, err := realnet.ParseNode(f.name)
	if err != nil {
		return usage("--name: %v", err)
	}
	birth, err := f.birth(cmd, io, how)
	if err != nil {
		return err
	}
	home := realnet.Home{Birth: birth, ID: id, Listen: f.listen}
	if home.Listen == "" {
		home.Listen = birth.Address(id)
	}
	dir := f.data
	if dir == "" {
		dir = filepath.Join("parley-data", f.name)
	}
	if err := how.create(dir, home); err != nil {
		return err
	}
	if err := realnet.MakeKey(dir); err != nil {
		return refuse(dir, err)
	}
	fmt.Fprintf(io.err, "made %s for %s of cluster %s\n", dir, f.name, birth.Name)
	if f.token == "" {
		if len(birth.Members) == 1 { // scripts may still read the token
			fmt.Fprintln(io.err, "the cluster has no other founders, so nobody needs this token. It is a secret:")
		} else {
			sameData := either(f.data == "", "", " --data DIR")
			fmt.Fprintf(io.err, "on the other founders run  %s%s --cluster -  and paste this token, which is a secret:\n", how.command, sameData)
		}
		fmt.Fprintln(io.out, birth.Token())
		if err := tellFirstInvite(io, dir, &birth); err != nil {
			return err
		}
	}
	noteAddress(cmd.Context(), io.err, birth.Address(id), home.Listen)
	fmt.Fprintf(io.err, "run it with:  %s\n", dirOf(dir).start())
	return nil
}

// birth is the token's, or a new one.
func (f *founder) birth(cmd *cobra.Command, io stdio, how founding) (b realnet.Birth, err error) {
	if f.token == "" {
		members, err := parsePeers(f.peers)
		if err != nil {
			return b, err
		}
		return how.birth(members)
	}
	for _, name := range append([]string{"peers", "cluster-name"}, how.settled...) {
		if cmd.Flags().Changed(name) {
			return b, usage("--%s is in the token already; only the first founder says it", name)
		}
	}
	return birthOfToken(f.token, io)
}

// birthOfToken reads a founder's token.
func birthOfToken(token string, io stdio) (realnet.Birth, error) {
	token, err := readToken(token, io)
	if err != nil {
		return realnet.Birth{}, err
	}
	b, err := realnet.ParseToken(token)
	if err != nil {
		return b, &exitError{exitUsage, err, "it is the one line that the first founder's init printed"}
	}
	return b, nil
}

func parsePeers(text string) ([]realnet.Member, error) {
	var members []realnet.Member
	for _, part := range strings.Split(text, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			return nil, usage("--peers: %q is not NAME=HOST:PORT", part)
		}
		id, err := realnet.ParseNode(name)
		if err == nil {
			err = realnet.CheckAdvertised(address)
		}
		if err != nil {
			return nil, usage("--peers: %v", err)
		}
		members = append(members, realnet.Member{ID: id, Address: address})
	}
	return members, nil
}
