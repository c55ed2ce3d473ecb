package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/backup/schedule"
	"parley/realnet"
	"parley/realnet/client"
	"parley/realnet/serverdir"
)

// An operator usually passes only a backup location and a key to parleyd backup restore. This file gets the other
// inputs from defaults and prompts, before the slow part begins: the point in time, the server's name and address, and
// the bucket's access key.

// defaultToLatest sets --at to latest if the argument is a backup location and no point was passed.
func (f *restoreFlags) defaultToLatest(cmd *cobra.Command, args []string) error {
	if cmd.Flags().Changed("at") || !isLocation(args[0]) {
		return nil
	}
	f.isDefaultPoint = true
	return cmd.Flags().Set("at", "latest")
}

// isLocation reports whether an argument names a directory or a bucket's folder, as opposed to a single backup.
func isLocation(name string) bool {
	if at, err := bucket.Parse(name); err == nil {
		_, last := at.Split()
		return !strings.HasSuffix(last, ".backup")
	}
	info, err := os.Stat(name)
	return err == nil && info.IsDir() && !cli.IsStandardInput(name)
}

// checkSource reports a mistyped path or URL before the operator is asked anything.
func checkSource(name string) error {
	if bucket.IsURL(name) {
		if _, err := bucket.Parse(name); err != nil {
			return cli.Usage("%v", err)
		}
		return nil
	}
	_, err := os.Stat(name)
	if err == nil || cli.IsStandardInput(name) {
		return nil
	} else if errors.Is(err, fs.ErrNotExist) && !schedule.IsBackupName(name) {
		return cli.Fail(cli.ExitNo, err, "nothing was changed. Check the path, and that its disk is mounted")
	}
	return addNotFoundHint(name, err)
}

const occupiedRemedy = "nothing was changed, because a restore never overwrites data. Pass another --data, or move the " +
	"data elsewhere"

// checkDataDirUnused fails if the data directory already contains a server. It runs before any prompt.
func (f *restoreFlags) checkDataDirUnused() error {
	if !cli.Exists(f.Dir(), "node.json") {
		return nil
	}
	return cli.Misconfigured(fmt.Errorf("%s %w: it already contains a server", f.Dir(), serverdir.ErrExists), occupiedRemedy)
}

// completeServerFlags completes --name, --peers and --listen. Without --name, --peers and --cluster, the new cluster
// has one server, n1.
func (f *restoreFlags) completeServerFlags(cmd *cobra.Command, terminal cli.Stdio) error {
	changed := cmd.Flags().Changed
	hasMembers := changed("peers") || changed("cluster")
	switch {
	case changed("advertise") && hasMembers:
		return cli.Usage("--advertise cannot be combined with --peers or --cluster, which already give the address")
	case changed("name") && !changed("advertise"):
		return nil
	case changed("cluster"):
		return cli.Usage("--cluster needs --name, this server's name in the first server's --peers")
	}
	f.Name = cmp.Or(f.Name, "n1")
	if _, err := serverdir.ParseNode(f.Name); err != nil || hasMembers {
		return nil // Found reports an invalid name
	}
	address, err := f.chooseAddress(cmd.Context(), terminal)
	if err != nil {
		return err
	}
	if f.Listen == "" && isBehindNAT(cmd.Context(), address) {
		_, port, _ := net.SplitHostPort(address)
		f.Listen = ":" + port
		fmt.Fprintf(terminal.Err, "This machine doesn't have the address %s, as is usual behind NAT, so the server will "+
			"listen on port %s of all its addresses.\n", address, port)
	}
	return cmd.Flags().Set("peers", f.Name+"="+address)
}

func (f *restoreFlags) chooseAddress(ctx context.Context, terminal cli.Stdio) (string, error) {
	_, isTyped := cli.TerminalOf(terminal)
	switch {
	case f.advertise != "":
		address, err := parseAddress(f.advertise)
		if err != nil {
			return "", cli.Usage("--advertise: %v", err)
		}
		return address, nil
	case serverdir.CheckAdvertised(f.Listen) == nil:
		return f.Listen, nil
	case !isTyped:
		return "", cli.Fail(cli.ExitUsage, errors.New("the restore needs the new server's address"),
			"nothing was changed. Run this command in a terminal, or pass --advertise HOST:PORT")
	}
	if err := f.checkDataDirUnused(); err != nil {
		return "", err
	}
	for {
		answer, err := cli.PromptLine(ctx, terminal,
			"Address at which clients and other servers reach this machine (HOST or HOST:PORT): ", false)
		if answer = strings.TrimSpace(answer); err != nil || answer == "" {
			return "", cmp.Or(err, cli.Usage("no address was entered; nothing was changed"))
		}
		address, err := parseAddress(answer)
		if err == nil {
			return address, nil
		}
		fmt.Fprintln(terminal.Err, err)
	}
}

// parseAddress checks a server's address, and adds the default port if it has none.
func parseAddress(text string) (string, error) {
	host := strings.Trim(text, "[]")
	if !strings.Contains(text, ":") || net.ParseIP(host) != nil {
		text = net.JoinHostPort(host, client.DefaultPort)
	}
	return text, serverdir.CheckAdvertised(text)
}

// isBehindNAT reports whether an address resolves to an IP address that this machine doesn't have. A name that doesn't
// resolve may be mistyped, so it is no reason to listen everywhere.
func isBehindNAT(ctx context.Context, address string) bool {
	ctx, stop := context.WithTimeout(ctx, setup.LookupTimeout)
	defer stop()
	host, _, _ := net.SplitHostPort(address)
	_, err := realnet.TryListen(ctx, net.JoinHostPort(host, "0"))
	op, is := errors.AsType[*net.OpError](err)
	return is && op.Addr != nil && errors.As(err, new(*realnet.MissingAddressError)) && !realnet.IsLoopbackAddress(address)
}

// obtainAccessKey asks for the access key of a bucket, unless the command has one. It saves a key that works right
// away, so that a restore that stops for a decision doesn't ask again. The returned context reads with that key.
func (f *restoreFlags) obtainAccessKey(ctx context.Context, std, terminal cli.Stdio, url string) (context.Context, error) {
	at, err := bucket.Parse(url)
	if err != nil { // not a bucket
		return ctx, nil
	}
	access := backupAccessFrom(ctx)
	from := cmp.Or(access.credentialsDir, f.Dir())
	isSaved, _ := bucket.HasSavedCredentials(from, at)
	_, isTyped := cli.TerminalOf(terminal)
	var key *bucket.Credentials
	switch {
	case f.credentials != "":
		key, err = readAccessKey(std, f.credentials, at)
	case bucket.HasEnvCredentials():
		return ctx, nil
	case isSaved || (!isTyped && cli.Exists(from, bucket.CredentialsFile)): // a bad file is reported when it is read
		access.credentialsDir = from
		return context.WithValue(ctx, backupAccessKey{}, access), nil
	case !isTyped:
		return ctx, cli.Fail(cli.ExitNo, errNoAccessKey, accessKeyRemedyPrefix+"pass --credentials FILE")
	default:
		if err = f.checkDataDirUnused(); err == nil {
			key, err = promptAccessKey(ctx, terminal)
		}
	}
	if err = cmp.Or(err, f.checkDataDirUnused()); err != nil {
		return ctx, err
	}
	if _, err := bucket.Open(at, *key).Store().List(ctx, ""); err != nil {
		return ctx, cli.Fail(cli.ExitNo, err, "nothing was changed. Check the URL and the access key")
	}
	if f.forgetAccessKey, err = saveAccessKey(std.Err, key, at, f.Dir()); err != nil {
		return ctx, err
	}
	access.credentialsDir = f.Dir()
	return context.WithValue(ctx, backupAccessKey{}, access), nil
}

// saveAccessKeyFromEnvironment saves the access key with which a location was read, unless the new server has one. A
// service doesn't inherit the command's environment.
func saveAccessKeyFromEnvironment(ctx context.Context, w io.Writer, location, data string) error {
	at, err := bucket.Parse(location)
	if err != nil || backupAccessFrom(ctx).point == nil || !bucket.HasEnvCredentials() {
		return nil
	}
	if isSaved, _ := bucket.HasSavedCredentials(data, at); isSaved {
		return nil
	}
	_, err = saveAccessKey(w, new(bucket.CredentialsOf("")), at, data)
	return err
}
