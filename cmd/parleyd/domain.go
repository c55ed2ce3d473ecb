package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"parley/core/chat"
	"parley/core/replica"
	"parley/core/row"
	"parley/realnet"
	"parley/realnet/backup"
	"parley/realnet/web"
	"parley/realnet/wire"
)

// domainFlags name a domain and its CA.
type domainFlags struct {
	name, directory, root string
	command               *chat.SetDomain // set by check; nil: nothing is asked for
}

func (f *domainFlags) add(fl *pflag.FlagSet) {
	fl.StringVar(&f.name, "domain", "", "serve the page at https://`NAME` on all servers, or off. They order certificates from Let's Encrypt, "+
		"and with this flag you accept the CA's terms")
	f.addCA(fl)
}

func (f *domainFlags) addCA(fl *pflag.FlagSet) {
	fl.StringVar(&f.directory, "acme-directory", "", "the `URL` of another CA's ACME directory (default: as before, else Let's Encrypt)")
	fl.StringVar(&f.root, "acme-root", "", "a `FILE` with the root of that URL's own TLS certificate, if the system does not trust it")
}

func (f *domainFlags) check() error {
	if f.name+f.directory+f.root == "" {
		return nil
	}
	command, err := web.ParseDomain(f.name, f.directory, f.root)
	if err != nil {
		return usage("%v", err)
	}
	f.command = &command
	return nil
}

// request leaves the domain in a server's directory, once. That server gives it to the cluster when it begins to serve.
func (f *domainFlags) request(dir string) error {
	if f.command == nil {
		return nil
	}
	if err := web.RequestDomain(dir, *f.command); err != nil {
		return fmt.Errorf("keep --domain: %w", err)
	}
	f.command = nil
	return nil
}

// found is request for a directory that was made just now. It says what the operator has to do.
func (f *domainFlags) found(w io.Writer, dir string) error {
	command := f.command
	if command == nil || command.Name == "" {
		return nil
	}
	home, err := realnet.LoadHome(dir)
	if err == nil {
		err = f.request(dir)
	}
	if err != nil {
		return refuse(dir, err)
	}
	tellCA(w, command.Name, cmp.Or(command.Directory, chat.LetsEncrypt))
	tellRecords(w, command.Name, home.Servers())
	return nil
}

// afterCreating adds found to what makes a founder's directory.
func (f *domainFlags) afterCreating(w io.Writer, create func(string, realnet.Home) error) func(string, realnet.Home) error {
	return func(dir string, home realnet.Home) error {
		if err := create(dir, home); err != nil {
			return err
		}
		return f.found(w, dir)
	}
}

func tellCA(w io.Writer, domain, directory string) {
	fmt.Fprintf(w, "the page is https://%s. The servers order its certificates at %s, under that CA's terms\n", domain, directory)
}

// tellRecords prints the DNS records that the given servers need.
func tellRecords(w io.Writer, domain string, servers []realnet.Member) {
	fmt.Fprintln(w, "create these DNS records, and open port 443:")
	t, private := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0), false
	for _, server := range servers {
		for _, r := range web.DNSRecords(domain, server) {
			fmt.Fprintf(t, "  %s\t%s\t%s\n", r.GetName(), r.GetType(), r.GetValue())
			ip, _ := netip.ParseAddr(r.GetValue())
			private = private || ip.IsPrivate()
		}
	}
	_ = t.Flush()
	if private {
		fmt.Fprintln(w, "if browsers and the CA reach a machine at another address, such as a public one, use that")
	}
}

// tellRecordsOfNewServer is for a server that has just joined. If no member answers in time, its status tells the records later.
func tellRecordsOfNewServer(ctx context.Context, w io.Writer, dir string, server realnet.Member, members []string) {
	keys, _ := realnet.ReadKeys(dir)
	domain := func(status *wire.StatusReply) (string, bool) { return status.GetDomain().GetName(), status != nil }
	if name := firstAnswer(ctx, keys, members, 5*time.Second, domain); name != "" {
		tellRecords(w, name, []realnet.Member{server})
	}
}

// firstInviteText is a link if the new cluster in dir is to have a domain.
func firstInviteText(dir string, in realnet.Invitation) (text string, isLink bool) {
	if domain := web.RequestedDomain(dir); domain != "" {
		return in.Link("https://" + domain), true
	}
	return in.String(), false
}

// hasDomain says that a cluster which begins with the backup serves a domain.
func hasDomain(b *backup.Backup) bool { return hasRows(b, "domain") }

func hasRows(b *backup.Backup, table string) bool {
	return b.Rows[slices.IndexFunc(replica.Catalogue(), func(t *row.Table) bool { return t.Name == table })] > 0
}

func newDomain(io stdio) *cobra.Command {
	var data string
	var f domainFlags
	cmd := &cobra.Command{
		Use:   "domain --data DIR",
		Short: "Show or change the name under which the cluster serves its page",
		Long: "domain shows the cluster's domain, its DNS records and its certificates. With a domain, all servers serve the page\n" +
			"on port 443, and get and renew their certificates by themselves. It needs feature level 7: see parleyd upgrade.",
		Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return showDomain(cmd.Context(), io, data) },
	}
	cmd.PersistentFlags().StringVar(&data, "data", "", "`DIR` is the directory of a server that runs")
	set := &cobra.Command{
		Use: "set NAME", Short: "Turn the domain on, or change it or its CA",
		Long: "set gives the cluster a domain, without a restart. The servers order certificates from Let's Encrypt, or from the CA\n" +
			"of --acme-directory. With this command you accept that CA's terms. An earlier name is served until its certificate ends.",
		Example: "  parleyd domain set chat.example.com --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return usage("it is parleyd domain %s", cmd.Use)
			}
			f.name = args[0]
			return f.change(cmd.Context(), io, data)
		},
	}
	f.addCA(set.Flags())
	cmd.AddCommand(set, &cobra.Command{
		Use: "off", Short: "Stop serving the domain, and forget its certificates and keys", Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			f.name = "off"
			return f.change(cmd.Context(), io, data)
		},
	}, &cobra.Command{
		Use: "renew", Short: "Order new certificates now", Args: noArgs,
		Long: "renew has the servers order all certificates now, with new keys, and ends the pause after a failure. They still keep to\n" +
			"five validations an hour for each name, and to a pause that the CA has asked for.",
		RunE: func(cmd *cobra.Command, _ []string) error {
			err := operateDomain(cmd.Context(), data, chat.RenewCertificates{})
			if err == nil {
				fmt.Fprintf(io.out, "the servers order new certificates; this shows the result: %s\n", dirOf(data).command("parleyd domain"))
			}
			return err
		},
	})
	return cmd
}

var errNoDomain = &exitError{exitNo, errors.New("the cluster has no domain"), "parleyd domain set NAME gives it one"}

func operateDomain(ctx context.Context, data string, cmd chat.Command) error {
	if data == "" {
		return usage("domain needs --data DIR")
	}
	err := operate(ctx, data, cmd)
	if refused, ok := errors.AsType[*realnet.RefusedError](err); ok && refused.Code == chat.NoDomain {
		return errNoDomain
	}
	return err
}

func (f *domainFlags) change(ctx context.Context, io stdio, data string) error {
	if err := f.check(); err != nil {
		return err
	}
	if err := operateDomain(ctx, data, *f.command); err != nil {
		return err
	}
	if f.command.Name == "" {
		fmt.Fprintln(io.out, "the domain is off, and the cluster has forgotten its keys. Its DNS records can be deleted")
		return nil
	}
	home, err := realnet.LoadHome(data)
	if err != nil {
		return refuse(data, err)
	}
	keys, _ := realnet.ReadKeys(data)
	directory := firstAnswer(ctx, keys, addressesOf(home), 5*time.Second, func(status *wire.StatusReply) (string, bool) {
		return status.GetDomain().GetDirectory(), status.GetId() == uint64(home.ID) // this one has applied the command
	})
	tellCA(io.out, f.command.Name, cmp.Or(directory, f.command.Directory, "the same CA as before"))
	tellRecords(io.out, f.command.Name, home.Servers())
	fmt.Fprintf(io.out, "this shows how far it is: %s\n", dirOf(data).command("parleyd domain"))
	return nil
}

func showDomain(ctx context.Context, io stdio, data string) error {
	if data == "" {
		return usage("domain needs --data DIR")
	}
	addresses, keys, hint, err := new(statusFlags).serversOf(data)
	if err != nil {
		return err
	}
	v := lookWith(ctx, addresses, keys)
	switch v.ifNobody = hint; {
	case v.Size == 0:
		return v.verdict()
	case v.Domain == nil:
		return errNoDomain
	}
	v.printDomain(io.out, true)
	return v.verdict()
}
