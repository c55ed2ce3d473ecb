package setup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/chat/tlsdomain"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
	"parley/realnet/trust"
	"parley/realnet/web"
	"parley/realnet/wire"
)

// DomainFlags holds the flags that configure the web app's domain and its certificate authority (CA).
type DomainFlags struct {
	name, directory, root string
	command               *chat.SetDomain // set by Check; nil if no flag was passed
	isRequested           bool            // Request has stored command

	// IsForCreation says that the flags belong to a command that creates the server if necessary, and so is repeated
	// at every start.
	IsForCreation bool
}

// AddFlags declares --domain and the flags for its CA.
func (f *DomainFlags) AddFlags(fl *pflag.FlagSet) {
	fl.StringVar(&f.name, "domain", "",
		"serve the web app at https://`NAME` on all servers with Let's Encrypt certificates, or off; "+
			"using this flag accepts the CA's terms")
	f.addCA(fl)
}

func (f *DomainFlags) addCA(fl *pflag.FlagSet) {
	fl.StringVar(&f.directory, "acme-directory", "",
		"ACME directory `URL` of another CA (default: the previous value, or Let's Encrypt)")
	fl.StringVar(&f.root, "acme-root", "",
		"`FILE` containing the root certificate of the ACME server, if the system does not trust it")
}

// Check validates the flags. Call it before the other methods that use them.
func (f *DomainFlags) Check() error {
	if f.name+f.directory+f.root == "" {
		return nil
	}
	command, err := web.ParseDomain(f.name, f.directory, f.root)
	if err != nil {
		return cli.Usage("%v", err)
	}
	f.command = &command
	return nil
}

// HasName reports whether the flags turn a domain on.
func (f *DomainFlags) HasName() bool { return f.command != nil && f.command.Name != "" }

// Request stores the requested domain in a server's data directory. The server submits it to the cluster when it starts
// serving. Further calls do nothing.
func (f *DomainFlags) Request(dir string) error {
	if f.command == nil || f.isRequested {
		return nil
	}
	if err := web.RequestDomain(dir, *f.command); err != nil {
		return fmt.Errorf("save --domain: %w", err)
	}
	f.isRequested = true
	return f.saveFlags(dir)
}

// Noting wraps the function that serves the web app, and records the value of --domain so that the server's status can
// report when the flag is outdated.
func (f *DomainFlags) Noting(serve func(context.Context, *realnet.Gateway)) func(context.Context, *realnet.Gateway) {
	given, err := web.ParseDomain(f.name, "", "")
	if serve == nil || err != nil { // the web app is off, or --domain was not passed
		return serve
	}
	return func(ctx context.Context, g *realnet.Gateway) {
		g.Certificates().SetDomainFlag(cmp.Or(given.Name, Off))
		serve(ctx, g)
	}
}

// Found stores the requested domain in a newly created data directory, and prints the operator's next steps.
func (f *DomainFlags) Found(w io.Writer, dir string) error {
	command := f.command
	if !f.HasName() {
		return nil
	}
	home, err := serverdir.LoadHome(dir)
	if err == nil {
		err = f.Request(dir)
	}
	if err != nil {
		return cli.ExplainDataError(dir, err)
	}
	printCANotice(w, command.Name, cmp.Or(command.Directory, tlsdomain.LetsEncrypt))
	printDNSRecords(w, command.Name, home.Servers())
	return nil
}

// AfterCreating wraps the function that creates an initial server's data directory, so that it also stores the
// requested domain there.
func (f *DomainFlags) AfterCreating(
	w io.Writer, create func(string, serverdir.Home) error,
) func(string, serverdir.Home) error {
	return func(dir string, home serverdir.Home) error {
		if err := create(dir, home); err != nil {
			return err
		}
		return f.Found(w, dir)
	}
}

func printCANotice(w io.Writer, domain, directory string) {
	fmt.Fprintf(w, "The web app will be at https://%s. The servers will request certificates from %s, under that CA's terms.\n",
		domain, directory)
}

// printDNSRecords prints the DNS records that the given servers need.
func printDNSRecords(w io.Writer, domain string, servers []serverdir.Member) {
	fmt.Fprintln(w, "Create these DNS records and open port 443:")
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	private := false
	for _, server := range servers {
		for _, r := range web.DNSRecords(domain, server) {
			fmt.Fprintf(t, "  %s\t%s\t%s\n", r.GetName(), r.GetType(), r.GetValue())
			ip, _ := netip.ParseAddr(r.GetValue())
			private = private || ip.IsPrivate()
		}
	}
	_ = t.Flush()
	if private {
		fmt.Fprintln(w,
			"If browsers and the CA reach a machine at a different address, such as a public one, use that address instead.")
	}
}

// PrintNewServerRecords prints the DNS records for a server that has just joined. If no member responds in time, it
// prints nothing, and the records appear in the server's status later.
func PrintNewServerRecords(ctx context.Context, w io.Writer, dir string, server serverdir.Member, members []string) {
	keys, _ := realnet.ReadKeys(dir)
	domain := func(status *wire.StatusReply) (string, bool) { return status.GetDomain().GetName(), status != nil }
	if name := status.FirstResponse(ctx, keys, members, 5*time.Second, domain); name != "" {
		printDNSRecords(w, name, []serverdir.Member{server})
	}
}

// firstInviteText formats the first invite. It is an HTTPS link if a domain has been requested for the new cluster in
// dir.
func firstInviteText(dir string, in trust.Invitation) (text string, isLink bool) {
	if domain := web.RequestedDomain(dir); domain != "" {
		return in.Link("https://" + domain), true
	}
	return in.String(), false
}

// DomainCommand returns parleyd domain.
func DomainCommand(io cli.Stdio) *cobra.Command {
	var data string
	var f DomainFlags
	cmd := &cobra.Command{
		Use:   "domain --data DIR",
		Short: "Show or change the web app's domain",
		Long: `Show the cluster's domain, DNS records and certificates. When a domain is set, all servers serve the
web app on port 443 and obtain and renew their certificates automatically.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return status.ShowDomain(cmd.Context(), io, data) },
	}
	cli.DataFlag(cmd.PersistentFlags(), &data, cli.RunningServer)
	set := &cobra.Command{
		Use: "set NAME", Short: "Set the domain or change its certificate authority",
		Long: `Set the cluster's domain. No restart is needed. The servers request certificates from Let's Encrypt,
or from the CA specified by --acme-directory. By running this command, you accept that CA's terms. A
previous domain keeps working until its certificate expires.`,
		Example: "  parleyd domain set chat.example.com --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return cli.BadArguments(cmd)
			}
			f.name = args[0]
			return f.change(cmd.Context(), io, data)
		},
	}
	f.addCA(set.Flags())
	cmd.AddCommand(set, offCommand(io, &data), &cobra.Command{
		Use: "renew", Short: "Request new certificates now", Args: cli.NoArgs,
		Long: `Request new certificates with new keys immediately, skipping the backoff after a failed attempt. The
servers still respect the limit of five validations per name per hour, and any delay requested by
the CA.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := operateDomain(cmd.Context(), data, chat.RenewCertificates{})
			if err == nil {
				fmt.Fprintf(io.Out, "The servers are requesting new certificates. To see the result: %s\n",
					cli.DirOf(data).Command("parleyd domain"))
			}
			return err
		},
	})
	return cmd
}

func offCommand(io cli.Stdio, data *string) *cobra.Command {
	var revoke bool
	cmd := &cobra.Command{
		Use: "off", Short: "Stop serving the domain and delete its certificates and keys", Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if revoke && *data != "" {
				if err := revokeDomain(cmd.Context(), io, *data); err != nil {
					return err
				}
			}
			return (&DomainFlags{name: Off}).change(cmd.Context(), io, *data)
		},
	}
	cmd.Flags().BoolVar(&revoke, "revoke", false,
		"first deactivate the CA account and revoke the certificates; use this if the keys were stolen")
	return cmd
}

func revokeDomain(ctx context.Context, io cli.Stdio, data string) error {
	outside, err := operator.ReadExternalServices(ctx, data)
	if err != nil {
		return cli.ExplainCallError(ctx, data, err)
	}
	if outside.Domain == "" {
		return errors.New("nothing was revoked: the cluster has no domain")
	}
	ctx, stop := context.WithTimeout(ctx, 5*time.Minute)
	defer stop()
	done, err := operator.RevokeDomain(ctx, data)
	for _, line := range done {
		fmt.Fprintln(io.Out, line)
	}
	switch {
	case errors.Is(err, operator.ErrRestoreUnconfirmed):
		return cli.Fail(cli.ExitNo, fmt.Errorf("nothing was revoked: %w", err),
			"never revoke certificates during a test restore. If this cluster replaces the other one: parleyd confirm-restore")
	case err != nil:
		return cli.Fail(cli.ExitNo, err,
			"the domain and its keys are unchanged, so you can run this command again. To delete the keys without contacting the CA: parleyd domain off")
	}
	return nil
}

func operateDomain(ctx context.Context, data string, cmd chat.Command) error {
	if data == "" {
		return cli.ErrNoData
	}
	err := cli.SubmitOperatorCommand(ctx, data, cmd)
	if refused, ok := errors.AsType[*operator.RejectedError](err); ok && refused.Code == chat.NoDomain {
		return status.ErrNoDomain
	}
	return err
}

func (f *DomainFlags) change(ctx context.Context, io cli.Stdio, data string) error {
	if err := f.Check(); err != nil {
		return err
	}
	if err := operateDomain(ctx, data, *f.command); err != nil {
		return err
	}
	defer warnOfPasskeys(ctx, io.Err, data, f.command.Name) // printed last, so that it is noticed
	defer warnOfRedirect(ctx, io.Err, data, f.command.Name)
	if f.command.Name == "" {
		fmt.Fprintln(io.Out,
			"The domain is off and its keys are deleted. You can remove its DNS records.")
		fmt.Fprintln(io.Err,
			"Webhooks and web app URLs on that domain no longer work. To turn it on again, run parleyd domain set NAME")
		return nil
	}
	home, err := serverdir.LoadHome(data)
	if err != nil {
		return cli.ExplainDataError(data, err)
	}
	keys, _ := realnet.ReadKeys(data)
	directory := status.FirstResponse(ctx, keys, status.AddressesOf(home), 5*time.Second,
		func(status *wire.StatusReply) (string, bool) {
			// Ask the local server, because it has applied the command.
			return status.GetDomain().GetDirectory(), status.GetId() == uint64(home.ID)
		})
	printCANotice(io.Out, f.command.Name, cmp.Or(directory, f.command.Directory, "the same CA as before"))
	printDNSRecords(io.Out, f.command.Name, home.Servers())
	cluster := status.AskWithKeys(ctx, status.AddressesOf(home), keys)
	cluster.PrintOldNames(io.Out, f.command.Name)
	cluster.PrintSafeDefaults(io.Err)
	cluster.PrintExposure(io.Err)
	fmt.Fprintf(io.Out, "To check the progress: %s\n", cli.DirOf(data).Command("parleyd domain"))
	return nil
}
