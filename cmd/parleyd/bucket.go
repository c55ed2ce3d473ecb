package main

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/internal/bucket"
	"parley/cmd/internal/shell"
	"parley/core/chat"
	"parley/realnet"
)

func newFilesBucket(io stdio, data *string) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "bucket [URL|off]",
		Short: "Show or choose the S3 bucket that keeps the files",
		Long: "bucket shows where the files are, and whether each server can use the bucket. With a URL it tries that bucket from\n" +
			"this server, and then moves all files there while the cluster runs. With off they come back to the servers' disks.\n\n" +
			"The URL is https://HOST/BUCKET[/PREFIX][?region=REGION]. Each server needs AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY,\n" +
			"in the file " + bucket.CredentialsFile + " in its directory or in its environment.\n\n" +
			"A restored cluster only reads the old one's bucket until parleyd confirm-restore. A URL asks for that confirmation, too.",
		Example: "  parleyd files bucket https://s3.eu-west-1.amazonaws.com/our-chat --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) > 1 || *data == "":
				return usage("it is parleyd files %s --data DIR", cmd.Use)
			case len(args) == 0:
				return showBucket(cmd.Context(), io, *data)
			case args[0] == off:
				return leaveBucket(cmd.Context(), io, *data)
			}
			at, err := bucket.Parse(args[0])
			if err != nil {
				return usage("%v", err)
			}
			return chooseBucket(cmd.Context(), io, *data, at.String(), yes)
		},
	}
	cmd.Flags().BoolVar(&yes, "replaces-old-cluster", false, "in a restored cluster: confirm that it replaces the old one, and do not ask")
	return cmd
}

func readOutside(ctx context.Context, data string) (home *realnet.Home, o realnet.Outside, err error) {
	if home, err = realnet.LoadHome(data); err != nil {
		return nil, o, refuse(data, err)
	}
	err = askServer(ctx, data, func(ctx context.Context) (err error) {
		o, err = realnet.ReadOutside(ctx, data)
		return err
	})
	return home, o, err
}

// tryBucket fails unless the server in data can use a bucket. The server's environment may differ from the command's.
func tryBucket(ctx context.Context, data, url string, write bool) error {
	ctx, stop := context.WithTimeout(ctx, 2*time.Minute)
	defer stop()
	problem, err := realnet.TryBucket(ctx, data, url, write)
	if err == nil && problem != "" {
		return &exitError{exitNo, errors.New(oneLine(problem)), "nothing was changed. " + credentialsAdvice(data)}
	}
	return explainOperator(data, err)
}

func credentialsAdvice(data string) string {
	return "Each server reads its credentials from the file " + bucket.CredentialsFile + " in its directory, without a restart. Here that is " +
		shell.Path(filepath.Join(data, bucket.CredentialsFile)) + ". Only the server's user should be able to read it. It has two lines:\n" +
		"  AWS_ACCESS_KEY_ID=...\n  AWS_SECRET_ACCESS_KEY=..."
}

func chooseBucket(ctx context.Context, io stdio, data, url string, yes bool) error {
	home, o, err := readOutside(ctx, data)
	if err != nil {
		return err
	}
	next := chat.Bucket{URL: url, Folder: cmp.Or(o.Bucket.Folder, "parley-"+strings.ToLower(rand.Text()[:12])), Epoch: home.Epoch}
	if o.BucketInherited { // also for another URL: that may be another name of the same bucket
		if err := tryBucket(ctx, data, next.Place(), false); err != nil {
			return err
		}
		confirmed := o
		confirmed.Bucket.URL = url
		if err := askWhetherReplaces(ctx, io, confirmed, yes, "--replaces-old-cluster"); err != nil {
			return err
		}
	}
	if err := tryBucket(ctx, data, next.Place(), true); err != nil {
		return err
	}
	err = operate(ctx, data, chat.SetBucket{URL: next.URL, Folder: next.Folder, Epoch: next.Epoch})
	if err == nil && o.BucketInherited {
		err = operate(ctx, data, chat.ConfirmRestore{Epoch: home.Epoch})
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(io.out, "files are kept in the bucket %s\n", url)
	fmt.Fprintf(io.err, "files that exist move there now; this shows how far that is: %s\n", dirOf(data).command("parleyd files bucket"))
	if o.Bucket.URL != "" && o.Bucket.URL != url {
		fmt.Fprintf(io.err, "keep %s until all have moved. Its objects are not deleted\n", o.Bucket.Place())
	}
	if len(home.Servers()) > 1 {
		fmt.Fprintln(io.err, "only this server was tried, and all need credentials. "+credentialsAdvice(data))
	}
	return nil
}

func leaveBucket(ctx context.Context, io stdio, data string) error {
	_, o, err := readOutside(ctx, data)
	if err != nil {
		return err
	}
	if o.Bucket.URL != "" { // the epoch stays: this confirms no restore
		if err := operate(ctx, data, chat.SetBucket{Folder: o.Bucket.Folder, Epoch: o.Bucket.Epoch}); err != nil {
			return err
		}
		fmt.Fprintf(io.err, "each server needs room for all files, and fetches them now. Keep %s and the credentials until\n"+
			"no server lacks a file:  %s\nThe objects there are not deleted\n", o.Bucket.Place(), dirOf(data).command("parleyd status"))
	}
	fmt.Fprintln(io.out, filesOnDisks)
	return nil
}

const filesOnDisks = "files are kept on the servers' disks"

func showBucket(ctx context.Context, io stdio, data string) error {
	home, o, err := readOutside(ctx, data)
	if err != nil {
		return err
	}
	if o.Bucket.URL == "" {
		fmt.Fprintf(io.out, "%s; this moves them to a bucket: %s\n", filesOnDisks, dirOf(data).command("parleyd files bucket URL"))
		return nil
	}
	fmt.Fprintf(io.out, "files are kept in the bucket %s, in the folder %s\n", o.Bucket.URL, o.Bucket.Folder)
	if o.BucketInherited {
		fmt.Fprintf(io.out, "this cluster was restored, so it only reads there, and keeps its files on its disks. If it replaces the old one: %s\n",
			dirOf(data).command("parleyd confirm-restore"))
	}
	keys, _ := realnet.ReadKeys(data) // without them the servers tell no details
	if !lookWith(ctx, addressesOf(home), keys).printBucket(io.out) {
		return &exitError{exitNo, errors.New("not all servers can use the bucket"), credentialsAdvice(data)}
	}
	return nil
}

// printBucket reports whether the bucket works for all servers that answer.
func (v *view) printBucket(w io.Writer) (works bool) {
	if f := v.Files; f != nil {
		fmt.Fprintf(w, "in the bucket: %s\n", amountOfFiles(f.InBucket, f.InBucketBytes))
		if f.Stored > f.InBucket && !f.ReadOnly {
			fmt.Fprintf(w, "still to move there: %s\n", amountOfFiles(f.Stored-f.InBucket, f.StoredBytes-f.InBucketBytes))
		}
	}
	works = true
	for _, m := range v.Members {
		switch {
		case m.Files == nil:
			fmt.Fprintf(w, "%s does not answer\n", m.ID)
		case m.Files.BucketError != "":
			fmt.Fprintf(w, "%s cannot use the bucket: %s\n", m.ID, m.Files.BucketError)
			works = false
		default:
			fmt.Fprintf(w, "%s has %s on its disk\n", m.ID, amountOfFiles(m.Files.Held, m.Files.HeldBytes))
		}
	}
	return works
}
