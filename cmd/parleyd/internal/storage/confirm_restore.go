package storage

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/backup/schedule"
	"parley/internal/server/remembered"
	"parley/internal/terminal/shell"
	"parley/realnet"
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
Never run it on a test restore.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return confirmRestore(cmd.Context(), io, data, yes) },
	}
	cli.DataFlag(cmd.Flags(), &data, cli.RunningServer)
	cmd.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt")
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
	if err := promptForReplacement(ctx, io, data, o, yes, "--yes"); err != nil {
		return err
	}
	// Test the bucket first. Uploads currently go to local disks, and would start to fail after the confirmation.
	if o.BucketInherited {
		if err := testBucket(ctx, data, o.Bucket.FolderURL(), true); err != nil {
			return err
		}
	}
	if err := cli.SubmitOperatorCommand(ctx, data, chat.ConfirmRestore{Epoch: home.Epoch}); err != nil {
		return err
	}
	fmt.Fprintln(io.Out, "Confirmed. This cluster now replaces the old one.")
	if known, _ := remembered.Load(data); known[schedule.WithheldKey] != "" && known["backups"] == "" {
		fmt.Fprintf(io.Err, "To resume the backups in the old cluster's location, run:  %s\n",
			DataDir(data).Command("parleyd backup setup "+shell.Path(known[schedule.WithheldKey])))
	}
	return nil
}

// hasFeaturesOnHold reports whether the cluster is holding back a feature until the restore is confirmed.
func hasFeaturesOnHold(o realnet.ExternalServices) bool {
	isBucketReadOnly := o.BucketInherited && o.Bucket.URL != ""
	holdsBack := o.PushInherited || o.ProviderInherited || o.ScheduledInherited || o.MailInherited
	return isBucketReadOnly || o.DomainInherited || holdsBack
}

// locationOnHold returns the cluster's backup location if the server uses it only after the confirmation, or "".
func locationOnHold(data string) string {
	known, _ := remembered.Load(data) // status reports a corrupt file
	return known[schedule.OnHoldKey]
}

// promptForReplacement lists the effects of confirming a restore, and fails unless the operator confirms. given is true
// if the named flag was passed, which skips the prompt.
func promptForReplacement(
	ctx context.Context, io cli.Stdio, data string, o realnet.ExternalServices, given bool, flag string,
) error {
	fmt.Fprintln(io.Err, "This cluster was restored from another one. Once you confirm that it replaces the original, it")
	if o.BucketInherited {
		fmt.Fprintf(io.Err,
			"  - writes to %s, and after 30 days DELETES the files there that it has no record of, including those uploaded after the backup\n",
			o.Bucket.FolderURL())
	}
	if location := locationOnHold(data); location != "" {
		fmt.Fprintf(io.Err, "  - writes and prunes its backups in %s\n", location)
	}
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
		fmt.Fprintln(io.Err,
			"  - sends notifications to subscribed devices, including notifications about messages that were read after the backup")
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
		fmt.Fprintln(io.Err, "  - sends email, including emails about messages that were read after the backup")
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
