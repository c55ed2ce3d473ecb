package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/setup"
	"parley/core/chat"
	"parley/internal/backup/backupcrypt"
	"parley/internal/terminal/overview"
	"parley/internal/text/settingtext"
	lin "parley/linearizability"
)

type setFlags struct {
	data, historyFile string
	json              bool
	sameDisk          bool
}

// SetCommand returns the parleyd set command.
func SetCommand(io cli.Stdio) *cobra.Command {
	var f setFlags
	cmd := &cobra.Command{
		Use:   "set [NAME [VALUE]] --data DIR",
		Short: "Show or change the cluster's settings",
		Long: `Show all cluster settings, or the value of one. Pass a VALUE to change the setting for the whole
cluster; the command waits until the change takes effect. You can run it on any running server, and
it is safe to retry.

Until someone sets registration to open, people on other machines need an invite to sign up. Until
someone sets backup-every to off, servers on a network take daily backups. parleyd status says when
these defaults apply.

max-file limits the size of one file, file-quota limits each user's total, and file-quota-cluster
limits the cluster's total. Lowering a limit blocks new uploads that exceed it but does not delete
anything.

Set take-back to always to let authors delete their messages at any time instead of only within a
day. To erase old messages automatically, see parleyd retention.

Set backup-recipient to a comma-separated list of age public keys to encrypt scheduled backups, or
to off to stop encrypting them. If you lose the secret keys, you cannot restore those backups.

Set backup-continuous to on to back up every change within seconds, and to restore to a point in
time. This requires backup-recipient, and enables daily backups if backup-every is off.
Deleted text and files then remain in the encrypted backups until those are pruned.

backup-location is the bucket or directory for every server's backups. We recommend setting it with
parleyd backup setup, which tests it. Set it to default to return to each server's own folder.
A bucket needs backup-recipient, unless its URL has the option unencrypted=yes.

Set push to off to prevent the servers from contacting any push service. push-hosts is a
comma-separated list of the push services allowed in addition to the browser vendors' own. A new
value replaces the whole list, and none clears it. Removing a host cancels its subscriptions.`,
		Example: "  parleyd set login-policy multi --data DIR\n  parleyd set registration closed --data DIR\n  parleyd set max-file 1GiB --data DIR",
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case len(args) > 2 || f.data == "":
				return cli.BadArguments(cmd)
			case len(args) == 2:
				return f.change(cmd.Context(), io, overview.ConvertUnits(chat.Set{Name: args[0], Value: args[1]}))
			}
			return f.show(cmd.Context(), io, args)
		},
	}
	for _, s := range chat.New(chat.DefaultSettings()).DescribeSettings() {
		cmd.ValidArgs = append(cmd.ValidArgs, s.Name)
	}
	cli.DataFlag(cmd.Flags(), &f.data, cli.RunningServer)
	cmd.Flags().StringVar(&f.historyFile, "record", "", recordUsage)
	cmd.Flags().BoolVar(&f.sameDisk, "same-disk", false, "with backup-location: "+setup.SameDiskUsage)
	cli.JSONFlag(cmd.Flags(), &f.json)
	return cmd
}

func (f *setFlags) change(ctx context.Context, io cli.Stdio, set chat.Set) error {
	if set.Name == "retention" {
		return cli.Fail(cli.ExitUsage,
			errors.New("use parleyd retention to change the retention period; it first shows how much would be erased"),
			"run parleyd retention DAYS")
	}
	if set.Name == backupcrypt.Setting && set.Value != setup.Off {
		keys, err := backupcrypt.ParseRecipients(set.Value)
		if err != nil {
			return cli.Usage("%s: %v", set.Name, err)
		}
		set.Value = keys.String()
	}
	if set.Name == chat.BackupLocationName && set.Value != setup.Default {
		var err error
		if set.Value, err = setup.ParseBackupLocation(set.Value); err != nil {
			return err
		}
	}
	if err := set.Check(); err != nil {
		return f.usageError(err)
	}
	if err := f.checkContinuousBackup(ctx, set); err != nil {
		return err
	}
	if err := f.checkBackupSafety(ctx, set); err != nil {
		return err
	}
	if err := recordOperator(ctx, f.historyFile, f.data, lin.AdminSet, set.Name+"="+set.Value); err != nil {
		return err
	}
	if err := cli.SubmitOperatorCommand(ctx, f.data, set); err != nil {
		return err
	}
	if set.Name == backupcrypt.Setting {
		defer f.printEncryptionNote(io, set.Value)
	}
	if set.Name == chat.ContinuousBackupName {
		defer f.printContinuousNote(io, set.Value)
	}
	if set == (chat.Set{Name: "company-sign-in", Value: "required"}) {
		defer warnOfUnlinked(ctx, io.Err, f.data)
	}
	defer f.printEffects(ctx, io, set)
	if f.json {
		return f.show(ctx, io, []string{set.Name})
	}
	_, err := fmt.Fprintf(io.Out, "%s is %s\n", set.Name, f.effectiveValue(ctx, set))
	return err
}

// printEffects prints what the operator should know about a setting that has just changed.
func (f *setFlags) printEffects(ctx context.Context, io cli.Stdio, set chat.Set) {
	if set == (chat.Set{Name: "push", Value: setup.Off}) {
		fmt.Fprintln(io.Err, "Only open browser tabs show notifications now. Subscriptions resume if you turn push on again.")
	}
	switch set.Value {
	case "exclusive":
		fmt.Fprintln(io.Err, "People who were signed in on several devices must sign in again on one.")
	case "invite":
		fmt.Fprintf(io.Err, "New users now need an invite. To create one: %s\n", cli.DirOf(f.data).Command("parleyd invite"))
	}
	if strings.HasPrefix(set.Name, "backup-") && set.Name != backupcrypt.Setting && set.Name != chat.ContinuousBackupName {
		fmt.Fprintf(io.Err, "A server's backup flags override this setting. To see the schedule in effect: %s\n",
			cli.DirOf(f.data).Command("parleyd backup schedule"))
	}
	if set.Name == "backup-every" || set.Name == "backup-keep" {
		fmt.Fprintf(io.Err, "Existing backups stay for the period that applied when they were taken. To delete them sooner: %s\n",
			cli.DirOf(f.data).Command("parleyd backup delete --beyond-keep"))
	}
	f.warnIfLimitInactive(ctx, io, set)
}

func (f *setFlags) printEncryptionNote(io cli.Stdio, keys string) {
	if keys == setup.Off {
		fmt.Fprintln(io.Err,
			"New backups will not be encrypted. Keep the secret key for as long as you have encrypted backups.")
		return
	}
	fmt.Fprintf(io.Err,
		"%s\nEvery server with a schedule is creating an encrypted backup now. Earlier backups are unchanged and still need their own keys.\nTo list the unencrypted ones: %s\n",
		backupcrypt.LostKeyWarning,
		cli.DirOf(f.data).Command("parleyd status"))
}

// checkContinuousBackup explains a change that the cluster would reject because continuous backup must be encrypted. It
// leaves all other errors to the command itself.
func (f *setFlags) checkContinuousBackup(ctx context.Context, set chat.Set) error {
	turnsOn := set == chat.Set{Name: chat.ContinuousBackupName, Value: "on"}
	if !turnsOn && set != (chat.Set{Name: backupcrypt.Setting, Value: setup.Off}) {
		return nil
	}
	list, _ := cli.ReadSettings(ctx, f.data)
	is := func(name, value string) bool {
		return slices.ContainsFunc(list, func(s chat.Setting) bool { return s.Name == name && s.Value == value })
	}
	if turnsOn && is(backupcrypt.Setting, setup.Off) {
		return cli.Fail(cli.ExitNo, errors.New("continuous backup must be encrypted, but backup-recipient is off"),
			"create a key with age-keygen, and run  parleyd set backup-recipient KEY")
	} else if !turnsOn && is(chat.ContinuousBackupName, "on") {
		return cli.Fail(cli.ExitNo, errors.New("backup-recipient cannot be off while continuous backup is on"),
			"turn that off first:  parleyd set backup-continuous off")
	}
	return nil
}

func (f *setFlags) printContinuousNote(io cli.Stdio, value string) {
	if value == setup.Off {
		fmt.Fprintln(io.Err, "What was already backed up remains restorable until its full backup is pruned.")
		return
	}
	fmt.Fprintf(io.Err, `Each server now takes a full backup, and then copies every change to its backup location within seconds.
warning: this changes erasure. Messages, edits and files that are deleted even seconds later now remain in the
backups, encrypted, until their full backup is pruned: a week by default.
To see the lag and whether the backups would survive this machine:  %s
`, cli.DirOf(f.data).Command("parleyd status"))
}

// effectiveValue returns the value that was just set. The cluster normalises push-hosts, so that setting is read back.
func (f *setFlags) effectiveValue(ctx context.Context, set chat.Set) string {
	if set.Name == "push-hosts" {
		list, _ := cli.ReadSettings(ctx, f.data)
		if i := slices.IndexFunc(list, func(s chat.Setting) bool { return s.Name == set.Name }); i >= 0 {
			return list[i].Value
		}
	}
	return settingtext.AbbreviateKeys(set.Value)
}

// warnIfLimitInactive warns if a limit that was just set has no effect because send-rate is 0. The change has already
// been made, so a failed query is not an error.
func (f *setFlags) warnIfLimitInactive(ctx context.Context, io cli.Stdio, set chat.Set) {
	if !set.ChangesWriteLimit() {
		return
	}
	list, _ := cli.ReadSettings(ctx, f.data)
	if slices.ContainsFunc(list, func(s chat.Setting) bool { return s.Name == "send-rate" && s.Value == "0" }) {
		fmt.Fprintf(io.Err, "This limit has no effect while send-rate is 0. To enable it: %s\n",
			cli.DirOf(f.data).Command("parleyd set send-rate 5"))
	}
}

func (f *setFlags) usageError(err error) error {
	return cli.Fail(cli.ExitUsage, err, "to list all settings, run parleyd set")
}

// show prints the named setting, or all settings if named is empty.
func (f *setFlags) show(ctx context.Context, io cli.Stdio, named []string) error {
	list, err := cli.ReadSettings(ctx, f.data)
	if err != nil {
		return err
	}
	if len(named) > 0 {
		if list = slices.DeleteFunc(list, func(s chat.Setting) bool { return s.Name != named[0] }); len(list) == 0 {
			return f.usageError(fmt.Errorf("unknown setting %.40q", named[0]))
		}
	}
	for i, s := range list {
		list[i].Meaning = settingtext.Description(s.Name, s.Meaning)
	}
	switch {
	case f.json:
		return json.NewEncoder(io.Out).Encode(map[string]any{"v": 1, "settings": list})
	case len(named) > 0:
		_, err := fmt.Fprintln(io.Out, list[0].Value)
		return err
	}
	t := tabwriter.NewWriter(io.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "NAME\tVALUE\tALLOWED\tMEANING")
	for _, s := range list {
		fmt.Fprintf(t, "%s\t%s\t%s\t%s\n", s.Name, settingtext.AbbreviateKeys(s.Value), s.Allowed, s.Meaning)
	}
	return t.Flush()
}
