package slack

import (
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/internal/slack/importer"
)

const mattermostProduct = "Mattermost"

// mattermostCommand returns parleyd import mattermost.
func mattermostCommand(io cli.Stdio, data *string) *cobra.Command {
	cmd := &cobra.Command{
		Use: "mattermost EXPORT --data DIR", Short: "Import a Mattermost export from a zip file, directory or JSONL file",
		Long: `Import users, teams, channels, DMs, threads, reactions, pins, files and custom emoji through any
running server, preserving authors and dates. The whole export is validated first. Users can keep
chatting during the import. Create the export with mmctl export create --include-archived-channels.

A public channel becomes a private room unless everyone could read it in Mattermost. If the export
doesn't say, the command asks. When it finishes, it prints what was left out and a personal invite
for each new account.

If the import is interrupted, run the same command again. It does not create duplicates. Importing
a newer export adds to the same conversations. If a user or channel may have been renamed or
replaced in between, the command stops and asks for --renamed, --same or --removed.

Pass - as EXPORT to read from standard input. The command cannot prompt in that case, so any step
that needs confirmation requires --yes. See docs/admin/import-mattermost.md.`,
		Example: "  parleyd import mattermost export.zip --dry-run\n  parleyd import mattermost export.zip --match people.txt\n" +
			"  parleyd import mattermost later.zip --no-invites --renamed acme/engineering=acme/dev\n" +
			"  parleyd import mattermost later.zip --verify",
	}
	f := addImportFlags(cmd, io, data, mattermostProduct, "a username or email address",
		"the converted posts and a piped export")
	cmd.Flags().StringSliceVar(&f.renamed, "renamed", nil,
		"`NEW=OLD` says that the user or TEAM/CHANNEL called NEW in this export was OLD in the earlier import; repeatable")
	cmd.Flags().StringSliceVar(&f.same, "same", nil,
		"the user or TEAM/CHANNEL called `NAME` is the same as in the earlier import, even with a new email address; repeatable")
	cmd.Flags().StringSliceVar(&f.conversion.PrivateTeams, "private-team", nil,
		"import the public channels of `TEAM` as private rooms; repeatable")
	cmd.Flags().BoolVar(&f.conversion.NotTruncated, "not-truncated", false,
		"import an export that seems to be truncated, for example because many posts were deleted")
	cmd.Flags().StringSliceVar(&f.removed, "removed", nil,
		"the user or TEAM/CHANNEL called `OLD` in the earlier import was deleted, so suspend the account or stop adding to the room; repeatable")
	return cmd
}

// parseRenamedAndRemoved parses --renamed, --same and --removed.
func (f *importFlags) parseRenamedAndRemoved(o *importer.Options) error {
	clean := func(name string) string { return strings.ToLower(strings.TrimLeft(strings.TrimSpace(name), "@~")) }
	for _, pair := range f.renamed {
		now, before, _ := strings.Cut(pair, "=")
		rename := importer.Rename{New: clean(now), Old: clean(before)}
		if rename.New == "" || rename.Old == "" {
			return cli.Usage("--renamed must be NEW=OLD, as in ada.l=ada or acme/engineering=acme/dev, not %q", pair)
		}
		o.Renamed = append(o.Renamed, rename)
	}
	for _, name := range f.same {
		o.Renamed = append(o.Renamed, importer.Rename{New: clean(name), Old: clean(name)})
	}
	for _, name := range f.removed {
		o.Removed = append(o.Removed, clean(name))
	}
	return nil
}
