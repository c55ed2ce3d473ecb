package storage

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/internal/backup/objstore/bucket"
	"parley/internal/terminal/shell"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

func newFilesBucket(io cli.Stdio, data *string) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "bucket [URL|off]",
		Short: "Show or set the S3 bucket for attachments",
		Long: `Show where attachments are stored and whether each server can access the bucket. If you pass a URL,
the command tests the bucket from this server and then moves all attachments there without downtime.
Pass off to move them back to the servers' disks.

The URL format is https://HOST/BUCKET[/PREFIX][?region=REGION]. Every server needs AWS_ACCESS_KEY_ID
and AWS_SECRET_ACCESS_KEY, either in its environment or in the ` + bucket.CredentialsFile + ` file in its
data directory.

A restored cluster treats the old cluster's bucket as read-only until you run
parleyd confirm-restore. Setting a URL prompts you for the same confirmation.`,
		Example: "  parleyd files bucket https://s3.eu-west-1.amazonaws.com/our-chat --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) > 1 || *data == "":
				return cli.Usage("usage: parleyd files %s --data DIR", cmd.Use)
			case len(args) == 0:
				return showBucket(cmd.Context(), io, *data)
			case args[0] == setup.Off:
				return disableBucket(cmd.Context(), io, *data)
			}
			at, err := bucket.Parse(args[0])
			if err != nil {
				return cli.Usage("%v", err)
			}
			return setBucket(cmd.Context(), io, *data, at.String(), yes)
		},
	}
	cmd.Flags().BoolVar(&yes, "replaces-old-cluster", false,
		"confirm without a prompt that this restored cluster replaces the old one")
	return cmd
}

func readExternalConfig(ctx context.Context, data string) (home *serverdir.Home, o operator.ExternalServices, err error) {
	if home, err = serverdir.LoadHome(data); err != nil {
		return nil, o, cli.ExplainDataError(data, err)
	}
	err = cli.AskServer(ctx, data, func(ctx context.Context) (err error) {
		o, err = operator.ReadExternalServices(ctx, data)
		return err
	})
	return home, o, err
}

// testBucket fails unless the running server can use a bucket. The server runs the test itself, because its environment
// may differ from the command's.
func testBucket(ctx context.Context, data, url string, write bool) error {
	ctx, stop := context.WithTimeout(ctx, 2*time.Minute)
	defer stop()
	problem, err := operator.TryBucket(ctx, data, url, write)
	if err == nil && problem != "" {
		return cli.Fail(cli.ExitNo, errors.New(cli.OneLine(problem)),
			"nothing was changed"+cli.Either(bucket.IsCredentialsError(problem), ". "+credentialsAdvice(data), ""))
	}
	return cli.ExplainCallError(ctx, data, err)
}

func credentialsAdvice(data string) string {
	return "Each server reads its credentials from the file " + bucket.CredentialsFile +
		" in its directory, without a restart. Here that is " +
		shell.Path(filepath.Join(data, bucket.CredentialsFile)) + ". " + credentialsFormat
}

const credentialsFormat = "Only the server's user should be able to read it. It has two lines:\n" +
	"  AWS_ACCESS_KEY_ID=...\n  AWS_SECRET_ACCESS_KEY=..."

func setBucket(ctx context.Context, io cli.Stdio, data, url string, yes bool) error {
	home, o, err := readExternalConfig(ctx, data)
	if err != nil {
		return err
	}
	next := chat.Bucket{URL: url, Folder: cmp.Or(o.Bucket.Folder, "parley-"+strings.ToLower(rand.Text()[:12])),
		Epoch: home.Epoch}
	// Ask even for a different URL, which could be an alias of the same bucket.
	backups := new(backupResumption) // changes nothing
	if o.BucketInherited {
		if err := testBucket(ctx, data, next.FolderURL(), false); err != nil {
			return err
		}
		confirmed := o
		confirmed.Bucket.URL = url
		if backups, err = newBackupResumption(ctx, io, data); err != nil {
			return err
		}
		if err := promptForReplacement(ctx, io, backups.describe(), confirmed, yes, "--replaces-old-cluster"); err != nil {
			return err
		}
	}
	if err := testBucket(ctx, data, next.FolderURL(), true); err != nil {
		return err
	}
	if err := backups.prepare(ctx, !yes); err != nil {
		return err
	}
	err = cli.SubmitOperatorCommand(ctx, data, chat.SetBucket{URL: next.URL, Folder: next.Folder, Epoch: next.Epoch})
	if err == nil && o.BucketInherited {
		err = cli.SubmitOperatorCommand(ctx, data, chat.ConfirmRestore{Epoch: home.Epoch})
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(io.Out, "files are kept in the bucket %s\n", url)
	fmt.Fprintf(io.Err, "Existing files are being moved there. To check the progress: %s\n",
		cli.DirOf(data).Command("parleyd files bucket"))
	if o.Bucket.URL != "" && o.Bucket.URL != url {
		fmt.Fprintf(io.Err, "keep %s until all files have moved. Its objects are not deleted\n", o.Bucket.FolderURL())
	}
	if ownFiles(ctx, data).GetBucketKeepsDeleted() {
		fmt.Fprintln(io.Err, "warning:", status.KeptFilesWarning)
	}
	if len(home.Servers()) > 1 {
		fmt.Fprintln(io.Err, "only this server was tested, and every server needs the credentials. "+credentialsAdvice(data))
	}
	return nil
}

func disableBucket(ctx context.Context, io cli.Stdio, data string) error {
	_, o, err := readExternalConfig(ctx, data)
	if err != nil {
		return err
	}
	if o.Bucket.URL != "" { // keep the epoch, so that this doesn't confirm a restore
		if err := cli.SubmitOperatorCommand(ctx, data, chat.SetBucket{Folder: o.Bucket.Folder, Epoch: o.Bucket.Epoch}); err != nil {
			return err
		}
		fmt.Fprintf(io.Err,
			"each server is now downloading all files, and needs disk space for them. Keep %s and the credentials until\n"+
				"no server lacks a file:  %s\nThe objects there are not deleted\n", o.Bucket.FolderURL(),
			cli.DirOf(data).Command("parleyd status"))
	}
	fmt.Fprintln(io.Out, filesOnDisksMessage)
	return nil
}

const filesOnDisksMessage = "Files are stored on the servers' disks"

func showBucket(ctx context.Context, io cli.Stdio, data string) error {
	home, o, err := readExternalConfig(ctx, data)
	if err != nil {
		return err
	}
	if o.Bucket.URL == "" {
		fmt.Fprintf(io.Out, "%s. To move them to a bucket: %s\n",
			filesOnDisksMessage, cli.DirOf(data).Command("parleyd files bucket URL"))
		return nil
	}
	fmt.Fprintf(io.Out, "files are kept in the bucket %s, in the folder %s\n", o.Bucket.URL, o.Bucket.Folder)
	if o.BucketInherited {
		fmt.Fprintf(io.Out,
			"this cluster was restored, so it only reads from the bucket and stores new files on its disks. If it replaces the old one: %s\n",
			cli.DirOf(data).Command("parleyd confirm-restore"))
	}
	keys, _ := realnet.ReadKeys(data) // without keys, the servers omit the details
	if v := status.AskWithKeys(ctx, status.AddressesOf(home), keys); !v.PrintBucket(io.Out) {
		needsKey := slices.ContainsFunc(v.Members, func(m status.MemberView) bool {
			return m.Files != nil && bucket.IsCredentialsError(m.Files.BucketError)
		})
		return cli.Fail(cli.ExitNo, errors.New("not all servers can use the bucket"),
			cli.Either(needsKey, credentialsAdvice(data), "fix the cause above, and the servers will retry automatically"))
	}
	return nil
}
