// Package setup contains the code shared by the commands that create or configure a server: cluster bootstrap, join
// tokens and remembered flags. It also implements parleyd domain.
package setup

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/internal/shell"
	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/realnet"
	"parley/realnet/trust"
)

// DefaultPeers is the default of --peers: three servers on this machine.
const DefaultPeers = "n1=127.0.0.1:2056,n2=127.0.0.1:3056,n3=127.0.0.1:4056"

// Founder holds the flags that describe one of a cluster's initial servers. The first founder creates the cluster's
// bootstrap configuration (realnet.Birth), and the others get it from the first founder's token.
type Founder struct {
	Name, Data, Listen string
	Token              string // value of --cluster
	Cluster            string // value of --cluster-name, which the calling command declares
	peers              string
}

// AddFlags declares the flags that describe one of a new cluster's initial servers.
func (f *Founder) AddFlags(cmd *cobra.Command) {
	fl := cmd.Flags()
	fl.StringVar(&f.Name, "name", "", "the `NAME` of this server: n1, n2, and so on")
	cli.DataFlag(fl, &f.Data, "create the data directory at `DIR` (default parley-data/NAME)")
	fl.StringVar(&f.Listen, "listen", "", "`host:port` to listen on (default: this server's address in --peers)")
	fl.StringVar(&f.peers, "peers", DefaultPeers, "all founding servers, as a comma-separated list of `NAME=HOST:PORT`")
	fl.StringVar(&f.Token, "cluster", "",
		"the `token` printed by the first server; it is safer to pass - and use the prompt or standard input")
}

// Founding holds the parts of bootstrapping that differ between commands, such as init and backup restore.
type Founding struct {
	Command string   // the command to run on the other founders
	Settled []string // flags allowed only on the first founder
	Birth   func([]realnet.Member) (realnet.Birth, error)
	Create  func(dir string, h realnet.Home) error
	Bucket  string // the URL to recommend for --backups next to the start command, or empty
}

// Found creates the data directory of one of a new cluster's initial servers, and prints the next steps.
func (f *Founder) Found(cmd *cobra.Command, io cli.Stdio, how Founding) error {
	id, err := realnet.ParseNode(f.Name)
	if err != nil {
		return cli.Usage("--name: %v", err)
	}
	birth, err := f.birth(cmd, io, how)
	if err != nil {
		return err
	}
	home := realnet.Home{Birth: birth, ID: id, Listen: f.Listen}
	if home.Listen == "" {
		home.Listen = birth.Address(id)
	}
	dir := f.Data
	if dir == "" {
		dir = filepath.Join("parley-data", f.Name)
	}
	if err := how.Create(dir, home); err != nil {
		return err
	}
	if err := realnet.MakeKey(dir); err != nil {
		return cli.ExplainDataError(dir, err)
	}
	cli.Printf(io.Err, "made %s for %s of cluster %s\n", dir, f.Name, birth.Name)
	if f.Token == "" {
		f.printToken(io, &birth, how.Command)
		if err := TellFirstInvite(io, dir, &birth); err != nil {
			return err
		}
	}
	WarnOfAddress(cmd.Context(), io.Err, birth.Address(id), home.Listen)
	printStartCommand(io.Err, cli.DirOf(dir), how.Bucket)
	return nil
}

// printToken prints the cluster token. A single server doesn't need it, so a terminal omits it, but scripts may still
// read it.
func (f *Founder) printToken(io cli.Stdio, birth *realnet.Birth, command string) {
	switch {
	case len(birth.Members) > 1:
		printMinVersion(io, birth.Token())
		sameData := cli.Either(f.Data == "", "", " --data DIR")
		cli.Printf(io.Err,
			"on the other founders run  %s%s --cluster -  and paste this token, which is a secret:\n",
			command, sameData)
	case cli.SharesScreen(io):
		return
	default:
		cli.Println(io.Err, "the cluster has no other founders, so nobody needs this token. It is a secret:")
	}
	fmt.Fprintln(io.Out, birth.Token())
}

// printStartCommand prints the command that starts the server. If bucket is not empty, it first explains how to keep
// saving backups there.
func printStartCommand(w io.Writer, dir cli.ServerDir, bucket string) {
	start := dir.StartCommand()
	if bucket != "" {
		flag := "--backups " + shell.Path(bucket)
		fmt.Fprintf(w, "warning: new backups are saved in the bucket only if you start the server with  %s\n"+
			"Omit that flag for a test restore, whose backups must not mix with the live cluster's.\n", flag)
		preparation, command := dir.StartCommandWith(flag)
		fmt.Fprint(w, preparation)
		start = command
	}
	cli.Printf(w, "run it with:  %s\n", start)
}

// minVersionByPrefix maps a cluster token's prefix to the first release that can read it. Every release reads parley1.
var minVersionByPrefix = map[string]string{"parley2": "0.2", "parley3": "0.3", "parley4": "0.4"}

// printMinVersion prints the version that the other founders need, because older versions can't distinguish a newer
// token from an invalid one.
func printMinVersion(io cli.Stdio, token string) {
	prefix, _, _ := strings.Cut(token, "-")
	if version := minVersionByPrefix[prefix]; version != "" {
		cli.Printf(io.Err, "the other founders need parleyd %s or later: older versions say \"not a cluster token\"\n",
			version)
	}
}

// birth returns the bootstrap configuration from the token or, if there is no token, creates a new one.
func (f *Founder) birth(cmd *cobra.Command, io cli.Stdio, how Founding) (b realnet.Birth, err error) {
	if f.Token == "" {
		members, err := ParsePeers(f.peers)
		if err != nil {
			return b, err
		}
		return how.Birth(members)
	}
	for _, name := range append([]string{"peers", "cluster-name"}, how.Settled...) {
		if cmd.Flags().Changed(name) {
			return b, cli.Usage("--%s is in the token already; only the first founder says it", name)
		}
	}
	return birthOfToken(f.Token, io)
}

// birthOfToken reads a cluster token and returns its bootstrap configuration.
func birthOfToken(token string, io cli.Stdio) (realnet.Birth, error) {
	token, err := cli.ReadToken(token, io)
	if err != nil {
		return realnet.Birth{}, err
	}
	b, err := realnet.ParseToken(token)
	if err != nil {
		return b, cli.Fail(cli.ExitUsage, err, "use the token that init printed on the first server")
	}
	return b, nil
}

// ParsePeers parses the value of --peers.
func ParsePeers(text string) ([]realnet.Member, error) {
	var members []realnet.Member
	for _, part := range strings.Split(text, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			return nil, cli.Usage("--peers: %q is not NAME=HOST:PORT", part)
		}
		id, err := realnet.ParseNode(name)
		if err == nil {
			err = realnet.CheckAdvertised(address)
		}
		if err != nil {
			return nil, cli.Usage("--peers: %v", err)
		}
		members = append(members, realnet.Member{ID: id, Address: address})
	}
	return members, nil
}

// TellFirstInvite prints the invite that users need to join a newly created cluster.
func TellFirstInvite(io cli.Stdio, dir string, birth *realnet.Birth) error {
	keys, err := realnet.ReadKeys(dir)
	if err != nil {
		return err
	}
	code := birth.FirstInvite()
	what := "people run  parley join  and paste this invite"
	text, isLink := firstInviteText(dir, cli.Invitation(keys, code))
	if isLink {
		what = "people open this link in a browser"
	}
	switch {
	case code != nil:
		// If a server has run here, another invite may have created an administrator.
		condition := cli.Either(cli.Exists(dir, "lives"), " if the team has none", "")
		what = fmt.Sprintf("%s, a secret for %d people and %v. The first becomes administrator%s",
			what, chat.FirstInviteUses, trust.Lifetime(chat.FirstInviteLifeNs), condition)
	case birth.Backup != "":
		what = "to log in on another device, people run  parley join --login  and paste this"
	case birth.Settings.ClosedRegistration:
		return nil
	}
	fmt.Fprintf(io.Err, "%s:\n  %s\n", cli.Reword(io.Err, what), text)
	return nil
}

// ExplainNotMade returns the user-facing error for a failure to create a data directory. exists is the hint to use if
// the directory already contains data.
func ExplainNotMade(dir string, err error, exists string) error {
	switch {
	case err == nil:
		return nil
	case errors.As(err, new(*cli.Error)):
		return err
	case errors.Is(err, realnet.ErrExists):
		return cli.Misconfigured(err, exists)
	}
	return cli.ExplainDataError(dir, fmt.Errorf("make %s: %w", dir, err))
}
