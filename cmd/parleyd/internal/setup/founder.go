// Package setup contains the code shared by the commands that create or configure a server: cluster bootstrap, join
// tokens and remembered flags. It also implements parleyd domain.
package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/overview"
	"parley/realnet"
	"parley/realnet/serverdir"
)

// DefaultPeers is the default of --peers: three servers on this machine.
const DefaultPeers = "n1=127.0.0.1:2056,n2=127.0.0.1:3056,n3=127.0.0.1:4056"

// Founder holds the flags that describe one of a cluster's initial servers. The first founder creates the cluster's
// bootstrap configuration (serverdir.Birth), and the others get it from the first founder's token.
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
	Birth   func([]serverdir.Member) (serverdir.Birth, error)
	Create  func(dir string, h serverdir.Home) error
	// WebURL, if set, predicts the URL of the new server's web app, or returns "".
	WebURL func(context.Context, *serverdir.Home) string
}

// Dir returns the data directory to create.
func (f *Founder) Dir() string { return cmp.Or(f.Data, filepath.Join("parley-data", f.Name)) }

// Found creates the data directory of one of a new cluster's initial servers, and prints the next steps.
func (f *Founder) Found(cmd *cobra.Command, io cli.Stdio, how Founding) error {
	id, err := serverdir.ParseNode(f.Name)
	if err != nil {
		return cli.Usage("--name: %v", err)
	}
	birth, err := f.birth(cmd, io, how)
	if err != nil {
		return err
	}
	home := serverdir.Home{Birth: birth, ID: id, Listen: f.Listen}
	if home.Listen == "" {
		home.Listen = birth.Address(id)
	}
	dir := f.Dir()
	if err := how.Create(dir, home); err != nil {
		return err
	}
	if err := serverdir.MakeKey(dir); err != nil {
		return cli.ExplainDataError(dir, err)
	}
	fmt.Fprintf(io.Err, "Created server %s of cluster \"%s\" in %s.\n", f.Name, birth.Name, dir)
	if f.Token == "" {
		f.printToken(io, &birth, how.Command)
		page := ""
		if how.WebURL != nil {
			page = how.WebURL(cmd.Context(), &home)
		}
		if err := TellFirstInvite(io, dir, &birth, page); err != nil {
			return err
		}
	}
	WarnOfAddress(cmd.Context(), io.Err, birth.Address(id), home.Listen)
	fmt.Fprintf(io.Err, "Start the server with:  %s\n", cli.DirOf(dir).StartCommand())
	return nil
}

// printToken prints the cluster token, unless there are no other servers to use it.
func (f *Founder) printToken(io cli.Stdio, birth *serverdir.Birth, command string) {
	if len(birth.Members) == 1 {
		return
	}
	fmt.Fprintf(io.Err, "On each of the other servers, run  %s%s --cluster -  and paste this token (secret):\n",
		command, cli.Either(f.Data == "", "", " --data DIR"))
	fmt.Fprintln(io.Out, birth.Token())
}

// birth returns the bootstrap configuration from the token or, if there is no token, creates a new one.
func (f *Founder) birth(cmd *cobra.Command, io cli.Stdio, how Founding) (b serverdir.Birth, err error) {
	if f.Token == "" {
		members, err := ParsePeers(f.peers)
		if err != nil {
			return b, err
		}
		return how.Birth(members)
	}
	for _, name := range append([]string{"peers", "cluster-name"}, how.Settled...) {
		if cmd.Flags().Changed(name) {
			return b, cli.Usage("the token already sets --%s; pass that flag only on the first server", name)
		}
	}
	return birthOfToken(f.Token, io)
}

// birthOfToken reads a cluster token and returns its bootstrap configuration.
func birthOfToken(token string, io cli.Stdio) (serverdir.Birth, error) {
	token, err := cli.ReadToken(token, io)
	if err != nil {
		return serverdir.Birth{}, err
	}
	b, err := serverdir.ParseToken(token)
	if err != nil {
		return b, cli.Fail(cli.ExitUsage, err, "use the token that init printed on the first server")
	}
	return b, nil
}

// ParsePeers parses the value of --peers.
func ParsePeers(text string) ([]serverdir.Member, error) {
	var members []serverdir.Member
	for _, part := range strings.Split(text, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			return nil, cli.Usage("--peers: %q is not NAME=HOST:PORT", part)
		}
		id, err := serverdir.ParseNode(name)
		if err == nil {
			err = serverdir.CheckAdvertised(address)
		}
		if err != nil {
			return nil, cli.Usage("--peers: %v", err)
		}
		members = append(members, serverdir.Member{ID: id, Address: address})
	}
	return members, nil
}

// TellFirstInvite prints the invite that users need to join a newly created cluster. If page is not empty, it also
// prints the invite as a link to the web app at that URL.
func TellFirstInvite(io cli.Stdio, dir string, birth *serverdir.Birth, page string) error {
	keys, err := realnet.ReadKeys(dir)
	if err != nil {
		return err
	}
	code := birth.FirstInvite()
	what := "To sign up, run  parley join  and paste this invite"
	invitation := cli.Invitation(keys, code)
	text, isLink := firstInviteText(dir, invitation)
	if isLink {
		what = "To sign up, open this link in a browser"
	}
	switch {
	case code != nil:
		// If a server has run here, another invite may have created an administrator.
		condition := cli.Either(cli.Exists(dir, "lives"), " if the team has none", "")
		what = fmt.Sprintf("Invite (secret, %s, expires in %v). The first person to use it becomes the administrator%s.\n%s",
			overview.Count(chat.FirstInviteUses, "use"), cli.FormatDuration(time.Duration(chat.FirstInviteLifeNs)), condition, what)
	case birth.Backup != "":
		what = "To sign in on another device, run  parley join --login  and paste this invite"
	case birth.Settings.ClosedRegistration:
		return nil
	}
	fmt.Fprintf(io.Err, "%s:\n  %s\n", what, text)
	if page != "" && !isLink {
		fmt.Fprintf(io.Err, "Or, once the server is running, open this link in a browser%s:\n  %s\n",
			cli.Either(strings.HasPrefix(page, "https://"), "", " on this machine"), invitation.Link(page))
	}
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
	case errors.Is(err, serverdir.ErrExists):
		return cli.Misconfigured(err, exists)
	}
	return cli.ExplainDataError(dir, fmt.Errorf("cannot create %s: %w", dir, err))
}
