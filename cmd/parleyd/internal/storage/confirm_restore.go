package storage

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/realnet/operator"
)

// ConfirmRestoreCommand returns parleyd confirm-restore.
func ConfirmRestoreCommand(io cli.Stdio) *cobra.Command {
	var data string
	var yes bool
	cmd := &cobra.Command{
		Use:   "confirm-restore --data DIR",
		Short: "Confirm that this restored cluster replaces the old one",
		Long: `Confirm that a restored or recovered cluster replaces the old one. Until you do, Parley assumes that
it may be a test restore running alongside the live cluster. It treats the old cluster's bucket as
read-only, and it does not write to the cluster's backup location, request certificates, send
notifications or email, refresh SSO sessions or deliver scheduled messages from the backup.

Run this command once, on any running server, after the old cluster has been shut down permanently.
Never run it on a test restore.

The command resumes the backups and waits for the first one. If the cluster has no backup location, or
its directory is missing on this machine, they resume in the location that this server was restored
from. If the server has no access key for a bucket, the command takes it from AWS_ACCESS_KEY_ID and
AWS_SECRET_ACCESS_KEY, or asks for it.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return confirmRestore(cmd.Context(), io, data, yes) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	cmd.Flags().BoolVar(&yes, "yes", false, "confirm without any prompts")
	return cmd
}

func confirmRestore(ctx context.Context, io cli.Stdio, data string, yes bool) error {
	if data == "" {
		return cli.Usage("confirm-restore requires --data DIR")
	}
	home, o, err := readExternalConfig(ctx, data)
	if err != nil {
		return err
	}
	o.BucketInherited = o.BucketInherited && o.Bucket.URL != ""
	if !o.KeysInherited && !hasFeaturesOnHold(o) {
		fmt.Fprintln(io.Out, "There is no restore to confirm.")
		return nil
	}
	backups, err := newBackupResumption(ctx, io, data)
	if err != nil {
		return err
	}
	if err := promptForReplacement(ctx, io, backups.describe(), o, yes, "--yes"); err != nil {
		return err
	}
	// Test the bucket first. Uploads currently go to local disks, and would start to fail after the confirmation.
	if o.BucketInherited {
		if err := supplyAccessKey(ctx, io, data, o.Bucket.FolderURL(), !yes); err != nil {
			return err
		}
		if err := testBucket(ctx, data, o.Bucket.FolderURL(), true); err != nil {
			return err
		}
	}
	if err := backups.prepare(ctx, !yes); err != nil {
		return err
	}
	if err := cli.SubmitOperatorCommand(ctx, data, chat.ConfirmRestore{Epoch: home.Epoch}); err != nil {
		return err
	}
	fmt.Fprintln(io.Out, "Confirmed. This cluster now replaces the old one.")
	backups.takeFirstBackup(ctx)
	return nil
}

// hasFeaturesOnHold reports whether the cluster is holding back a feature until the restore is confirmed.
func hasFeaturesOnHold(o operator.ExternalServices) bool {
	isBucketReadOnly := o.BucketInherited && o.Bucket.URL != ""
	holdsBack := o.PushInherited || o.ProviderInherited || o.ScheduledInherited || o.MailInherited
	return isBucketReadOnly || o.DomainInherited || holdsBack
}

// promptForReplacement lists the effects of confirming a restore, and fails unless the operator confirms. given is true
// if the named flag was passed, which skips the prompt. backups is the line about backups.
func promptForReplacement(
	ctx context.Context, io cli.Stdio, backups string, o operator.ExternalServices, given bool, flag string,
) error {
	fmt.Fprintln(io.Err, "This cluster was restored from another one. Once you confirm that it replaces the original, it")
	if o.BucketInherited {
		fmt.Fprintf(io.Err,
			"  - writes to %s, and after 30 days DELETES the files there that it has no record of, including those uploaded after the backup\n",
			o.Bucket.FolderURL())
	}
	fmt.Fprint(io.Err, backups)
	if o.DomainInherited {
		fmt.Fprintf(io.Err, "  - requests and renews the certificates for %s\n", o.Domain)
	}
	if o.KeysInherited {
		fmt.Fprintln(io.Err, "  - lets parleyd backup delete --before-restore delete the old cluster's backups")
	}
	if o.KeysInherited && o.Domain != "" {
		fmt.Fprintln(io.Err,
			"  - lets parleyd domain off --revoke revoke all of its certificates, including the old cluster's")
	}
	if o.PushInherited {
		fmt.Fprintln(io.Err, "  - sends notifications to subscribed devices")
	}
	if o.ProviderInherited {
		fmt.Fprintln(io.Err,
			"  - refreshes SSO sessions, which can sign users out of the old cluster. Users with an outdated token must sign in again")
	}
	if o.ScheduledInherited {
		fmt.Fprintln(io.Err,
			"  - sends the backup's scheduled messages and reminders that become due from now on. Earlier ones stay held")
	}
	if o.MailInherited {
		fmt.Fprintln(io.Err, "  - sends email")
	}
	if given {
		return nil
	}
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitUsage, errors.New("the old cluster may still be running; nothing was changed"),
			"if the old cluster is permanently shut down and this is not a test restore, add "+flag)
	}
	answer, err := cli.PromptLine(ctx, io,
		"Is the old cluster permanently shut down and replaced by this one? Type yes to confirm: ", false)
	if err == nil && strings.TrimSpace(answer) != "yes" {
		err = errors.New("nothing was changed")
	}
	return err
}
