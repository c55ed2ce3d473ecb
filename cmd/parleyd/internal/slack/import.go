// Package slack implements parleyd import and parleyd export, which read and write Slack's export format, and parleyd
// room restore. A Mattermost export is converted to that format first.
package slack

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/admin"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/slack/archive"
	"parley/internal/slack/importer"
	"parley/internal/slack/mattermost"
	"parley/internal/terminal/overview"
	"parley/realnet"
	"parley/realnet/operator"
	"parley/realnet/progress"
	"parley/realnet/trust"
)

type importFlags struct {
	product                           string // "Slack" or "Mattermost"
	renamed, same, removed            []string
	conversion                        mattermost.Options
	absent                            string
	io                                cli.Stdio
	data, match, scratch              string
	dryRun, json, download, noInvites bool
	verify, yes, withDeleted          bool
	claimByEmail, emailInvites        bool
	skipFiles                         bool
}

// ImportCommand returns parleyd import.
func ImportCommand(io cli.Stdio) *cobra.Command {
	var data string
	from := &cobra.Command{
		Use: "import", Short: "Import users and history from another chat system", Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	slack := &cobra.Command{
		Use: "slack EXPORT --data DIR", Short: "Import a Slack or Parley export from a zip file or directory",
		Long: `Import users, channels, private and group conversations, threads, reactions, pins and files through
any running server, preserving authors and dates. The whole export is validated first. Users can
keep chatting during the import.

When it finishes, the command prints a summary and a personal invite for each new account. The
summary is based on data read back from the cluster, and tells you whether closing your Slack
workspace would lose anything.

If the import is interrupted, run the same command again. It does not create duplicates. Importing
a newer export adds to the same conversations.

Slack's exports contain only links to attachments, so pass --download-files or --skip-files. If a
download fails, everything else is imported and the exit code is 1.

Pass - as EXPORT to read a zip file from standard input. The command cannot prompt in that case, so
any step that needs confirmation requires --yes. See docs/admin/import.md.`,
		Example: "  parleyd import slack export.zip --dry-run\n  parleyd import slack export.zip --match people.txt --download-files\n" +
			"  parleyd import slack export.zip --verify\n  cat people.txt export.zip | parleyd import slack - --match - --download-files",
	}
	f := addImportFlags(slack, io, &data, "Slack", "a Slack ID, name or email address", "a piped zip file")
	slack.Flags().BoolVar(&f.download, "download-files", false, "download linked files from Slack's servers")
	slack.Flags().BoolVar(&f.skipFiles, "skip-files", false, "leave linked files at Slack, and import only their names")
	cli.DataFlag(from.PersistentFlags(), &data, cli.RunningServer)
	from.AddCommand(slack, mattermostCommand(io, &data))
	return from
}

// addImportFlags makes cmd import a product's export. matchKeys and scratchUse complete the help of two flags.
func addImportFlags(cmd *cobra.Command, io cli.Stdio, data *string, product, matchKeys, scratchUse string) *importFlags {
	f := &importFlags{io: io, product: product}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		f.data = *data
		switch {
		case len(args) != 1 || (f.data == "" && !f.dryRun):
			return cli.BadArguments(cmd)
		case f.verify && f.dryRun:
			return cli.Usage("--verify cannot be combined with --dry-run")
		case f.verify && f.download:
			return cli.Usage("--verify cannot be combined with --download-files")
		case f.download && f.skipFiles:
			return cli.Usage("--download-files cannot be combined with --skip-files")
		case cmd.Flags().Changed("match") && f.match == "":
			return cli.Usage("--match requires a file name")
		case f.verify && f.claimByEmail:
			return cli.Usage("--verify cannot be combined with --claim-by-email")
		case f.emailInvites && (f.verify || f.noInvites):
			return cli.Usage("--email-invites cannot be combined with --verify or --no-invites")
		}
		return f.run(cmd.Context(), args[0])
	}
	flags := cmd.Flags()
	flags.StringVar(&f.absent, "absent-channels", "",
		"`WHAT` rooms become if their channels are missing from a later export: private or public")
	flags.BoolVar(&f.dryRun, "dry-run", false, "show what would be imported without making changes")
	cli.JSONFlag(flags, &f.json)
	flags.StringVar(&f.match, "match", "",
		"`FILE` that maps "+product+" users to existing accounts; each line contains "+matchKeys+", then the account name")
	flags.Lookup("match").Usage += "; pass - for standard input (before the zip file, if both are piped)"
	flags.StringVar(&f.scratch, "scratch", "",
		"temporary `DIR` for "+scratchUse+" (default: the system's temporary directory or the data "+
			"directory, whichever has more space)")
	flags.BoolVar(&f.noInvites, "no-invites", false,
		"don't create personal invites, so that invites from an earlier run remain valid")
	flags.BoolVar(&f.emailInvites, "email-invites", false,
		"email the personal invites to the addresses in the export instead of printing them")
	flags.BoolVar(&f.claimByEmail, "claim-by-email", false,
		"store email addresses so that users can claim their accounts through SSO without an invite")
	flags.BoolVar(&f.verify, "verify", false,
		"only compare the cluster with the export; exit with 1 if closing "+product+" would lose data")
	flags.BoolVar(&f.withDeleted, "with-deleted-rooms", false,
		"also import channels whose Parley rooms have been deleted")
	flags.BoolVar(&f.yes, "yes", false,
		"skip the confirmation prompt, even if a private conversation has more readers here than in "+product)
	return f
}

// importResult is the output of --json.
type importResult struct {
	V      int  `json:"v"`
	DryRun bool `json:"dry_run"`
	*importer.Report
	Invites []personalInvite `json:"invites"`
	// Claimable lists, in sorted order, the accounts whose email addresses this run stored.
	Claimable []string `json:"claimable,omitempty"`
	// With --email-invites, Emailed names the accounts whose invites this run queues, and AlreadyInvited those it skips.
	Emailed        []string `json:"emailed,omitempty"`
	AlreadyInvited []string `json:"already_invited,omitempty"`

	onlyVerified    bool
	needsFileChoice bool // the export links to files at Slack, and neither flag for them was passed
}

type personalInvite struct {
	Name        string `json:"name"`
	Email       string `json:"email,omitempty"`
	Link        string `json:"link"`
	ExpiresInMs int64  `json:"expires_in_ms"`
}

func (f *importFlags) run(ctx context.Context, path string) error {
	// Most of the heap is a pointer-free index, which is cheap to collect. With the default setting, the heap would
	// grow to twice its size.
	defer debug.SetGCPercent(debug.SetGCPercent(50))
	options, err := f.options(ctx, path)
	if err != nil {
		return err
	}
	if progress.From(ctx) == nil && !f.dryRun {
		options.Progress = f.logProgress()
	}
	options.Confirm = func(q importer.Question) error {
		if _, terminal := cli.TerminalOf(f.io); !terminal && !q.NeedsConsent {
			fmt.Fprintln(f.io.Err, "warning:", q.Text)
			return nil
		}
		return confirm(ctx, f.io, q.Text, f.yes)
	}
	options.MakesPrivate = func(room string) (bool, error) { return f.shouldMakeRoomPrivate(ctx, room) }
	source, err := f.openExport(ctx, path)
	if err != nil {
		return err
	}
	defer source.close()
	cluster, site, err := f.connect(ctx)
	if err != nil {
		return err
	}
	var to importer.Cluster
	if cluster != nil {
		to = cluster
		defer cluster.Close()
	}
	if err := f.checkClaims(site); err != nil {
		return err
	}
	if err := f.checkEmailInvites(ctx, site); err != nil {
		return err
	}
	export, err := source.read(ctx, f.conversion)
	if err != nil {
		return exportReadError(ctx, path, err)
	}
	result := importResult{V: 1, DryRun: f.dryRun, Invites: []personalInvite{}}
	result.needsFileChoice = export.FilesAtSlack() > 0 && !f.download && !f.skipFiles
	if result.needsFileChoice && !f.dryRun && !f.verify {
		return cli.Fail(cli.ExitUsage,
			fmt.Errorf("the export links to %s at Slack but doesn't include the files. Nothing was imported",
				overview.Count(export.FilesAtSlack(), "attachment")),
			"pass --download-files to download them from Slack, or --skip-files to import only their names")
	}
	defer admin.PrintImportRetentionNote(ctx, f.io, f.data)
	if f.dryRun {
		if result.Report, err = export.DryRun(ctx, to, options); err == nil && f.claimByEmail {
			result.Claimable = slices.Sorted(maps.Keys(uniqueAddresses(result.Accounts)))
		}
		if err == nil && f.emailInvites {
			result.planEmails()
		}
	} else if f.verify {
		result.onlyVerified = true
		result.Report, err = export.Verify(ctx, to, options)
	} else if result.Report, err = export.Import(ctx, cluster, options); err == nil {
		err = f.setUpClaims(ctx, cluster, &result)
	}
	switch {
	case err != nil:
		return f.explainError(ctx, err)
	case f.json:
		err = json.NewEncoder(f.io.Out).Encode(result)
	default:
		err = result.print(f.io.Out, site.OpenAuth)
	}
	return cmp.Or(err, result.incompleteImportError())
}

// incompleteImportError returns an error if the cluster is missing something that the operator asked for.
func (r importResult) incompleteImportError() error {
	switch {
	case r.onlyVerified && len(r.Lost) > 0:
		return cli.Fail(cli.ExitNo, errors.New("the cluster is missing part of the export"),
			"the report lists what is missing. "+r.Advice())
	case !r.DryRun && r.Files.FailedDownloads > 0:
		return cli.Fail(cli.ExitNo,
			fmt.Errorf("%s could not be downloaded; everything else was imported",
				overview.Count(r.Files.FailedDownloads, "attachment")),
			"see the report for the errors. Fix them while the Slack workspace still exists, and run this command "+
				"again with --no-invites so that the existing invites stay valid")
	}
	return nil
}

// confirm prints a warning and, unless yes is set, requires the operator to type "yes".
func confirm(ctx context.Context, io cli.Stdio, warning string, yes bool) error {
	_, _ = fmt.Fprintln(io.Err, warning+".")
	if yes {
		return nil
	}
	if _, terminal := cli.TerminalOf(io); !terminal {
		return cli.Fail(cli.ExitUsage, errors.New("cannot ask for confirmation because standard input is not a terminal; nothing was changed"),
			"add --yes to confirm")
	}
	answer, err := cli.PromptLine(ctx, io, "Type yes to continue: ", false)
	if err == nil && !strings.EqualFold(strings.TrimSpace(answer), "yes") {
		err = cli.Fail(cli.ExitNo, errors.New("nothing was changed"), "")
	}
	return err
}

// shouldMakeRoomPrivate decides whether to make a public room private because its channel is missing from a later
// export.
func (f *importFlags) shouldMakeRoomPrivate(ctx context.Context, room string) (bool, error) {
	if f.absent != "" || f.dryRun {
		return f.absent == "private", nil
	}
	problem := "the channel of the public room " + room + " is not in this export, so it may be private in " + f.product + " by now"
	if _, terminal := cli.TerminalOf(f.io); !terminal {
		return false, cli.Fail(cli.ExitUsage, errors.New(problem+"; nothing was changed"),
			"add --absent-channels private to make such rooms private, or --absent-channels public to leave them")
	}
	fmt.Fprintln(f.io.Err, "warning:", problem)
	for {
		answer, err := cli.PromptLine(ctx, f.io, "Type private or public. Making the room private cannot be undone: ", false)
		answer = strings.ToLower(strings.TrimSpace(answer))
		if err != nil || answer == "private" || answer == "public" {
			return answer == "private", err
		}
	}
}

func (f *importFlags) options(ctx context.Context, export string) (o importer.Options, err error) {
	if f.absent != "" && f.absent != "private" && f.absent != "public" {
		return o, cli.Usage("--absent-channels must be private or public, not %q", f.absent)
	}
	if err := f.parseRenamedAndRemoved(&o); err != nil {
		return o, err
	}
	o.Erased = f.areNamesakesErased
	o.WithDeletedRooms = f.withDeleted
	if f.download {
		o.Download = http.DefaultTransport
	}
	if f.match == "" {
		return o, nil
	}
	file, err := f.openMatches(ctx, export)
	if err != nil {
		return o, cli.Usage("cannot read the match file: %w", err)
	}
	defer file.Close()
	if o.Matches, err = importer.ReadMatches(file); err != nil {
		return o, cli.Fail(cli.ExitUsage, fmt.Errorf("cannot read the match file %s: %w", f.match, err), importHint(err))
	}
	if len(o.Matches) == 0 {
		return o, cli.Fail(cli.ExitUsage, fmt.Errorf("the match file %s contains no matches", f.match),
			"add a line for each user who already has an account, or omit --match to create new accounts for everyone")
	}
	return o, nil
}

// areNamesakesErased reports whether no deleted account with this name remains to be erased. The cluster exposes
// nothing more specific about deleted accounts.
func (f *importFlags) areNamesakesErased(ctx context.Context, name string) (bool, error) {
	ctx, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	_, err := operator.PreviewErasure(ctx, f.data,
		replica.PreviewErasure{Kind: replica.PreviewAccount, Name: name, Deleted: true})
	if cli.RejectionCode(err) == chat.NoSuchUser {
		return true, nil
	}
	return false, err
}

// logProgress returns a callback that prints progress every ten seconds, for output that isn't a terminal.
func (f *importFlags) logProgress() func(done, total int) {
	last := time.Now()
	return func(done, total int) {
		if time.Since(last) >= 10*time.Second {
			last = time.Now()
			fmt.Fprintf(f.io.Err, "parleyd: importing messages: %d of %d\n", done, total)
		}
	}
}

// connect opens the cluster and checks immediately that it can accept an import. A dry run without --data returns a nil
// cluster and the site of a new one.
func (f *importFlags) connect(ctx context.Context) (cluster *realnet.Import, site chat.ImportSite, err error) {
	if f.data == "" {
		fmt.Fprintln(f.io.Err,
			"parleyd: no server was found, so this is the plan for a new cluster. To use an existing cluster, pass --data DIR")
		return nil, chat.New(chat.DefaultSettings()).Imports().ImportSite(), nil
	}
	asking, stop := context.WithTimeout(ctx, time.Minute)
	defer stop()
	if cluster, err = realnet.OpenImport(asking, f.data); err != nil {
		return nil, site, cli.ExplainCallError(ctx, f.data, err)
	}
	if site, err = cluster.Site(asking); err != nil {
		_ = cluster.Close() // the first error is more useful
		return nil, site, cli.ExplainCallError(ctx, f.data, err)
	}
	return cluster, site, nil
}

func exportReadError(ctx context.Context, path string, err error) error {
	if ctx.Err() != nil {
		return errors.New("interrupted: nothing was imported")
	}
	if errors.As(err, new(*cli.Error)) {
		return err
	}
	if path == "-" {
		path = "from standard input"
	}
	return cli.Fail(cli.ExitNo, fmt.Errorf("cannot read the export %s: %w. Nothing was imported", path, err), importHint(err))
}

func importHint(err error) string {
	if fault, ok := errors.AsType[*archive.Error](err); ok {
		return fault.Hint
	}
	return ""
}

const importResumeHint = "run the same command again to continue without creating duplicates"

func (f *importFlags) explainError(ctx context.Context, err error) error {
	refused, isRefusal := errors.AsType[*operator.RejectedError](err)
	switch {
	case ctx.Err() != nil:
		return cli.Fail(cli.ExitNo, errors.New("interrupted"), importResumeHint)
	case errors.As(err, new(*cli.Error)):
		return err
	case importHint(err) != "":
		return cli.Fail(cli.ExitNo, err, importHint(err))
	case !isRefusal:
		return cli.ExplainCallError(ctx, f.data, err)
	case refused.Code == chat.Quota || refused.Code == chat.RoomFull || refused.Code == chat.TooManyRooms ||
		refused.Code == chat.TooLarge:
		return cli.Fail(cli.ExitNo, err, "raise the limit with parleyd set, and then "+importResumeHint)
	}
	return cli.Fail(cli.ExitNo, err, "check the servers with parleyd status, and then "+importResumeHint)
}

// createInvites creates an invite link for each unclaimed account, which revokes its previous one.
func (f *importFlags) createInvites(
	ctx context.Context, cluster *realnet.Import, accounts []importer.Account,
) ([]personalInvite, error) {
	keys, err := realnet.ReadKeys(f.data)
	if err != nil {
		return nil, err
	}
	servers := keys.Invitation(nil)
	page := status.FirstWebURL(ctx, keys, servers.Servers[:len(servers.Keys)], "https://", 5*time.Second)
	line := progress.From(ctx)
	life := time.Duration(chat.MaxClaimLifeNs)
	invites := []personalInvite{}
	defer line.Start("creating invites", int64(len(accounts)), progress.Items)()
	for _, a := range accounts {
		line.Add(1)
		if !a.Unclaimed {
			continue
		}
		code, create := trust.NewReset(a.Name, life)
		asking, stop := context.WithTimeout(ctx, time.Minute)
		did, err := cluster.Operate(asking, create)
		stop()
		switch {
		case did.Code == chat.BadReset || did.Code == chat.NoSuchUser || did.Code == chat.Suspended:
			// The account was claimed, deleted or suspended in the meantime.
		case err != nil:
			return nil, fmt.Errorf("create the invite for %s: %w", a.Name, err)
		default:
			link := trust.ResetLink{Invitation: cli.Invitation(keys, code), Name: a.Name}.Text(page)
			if strings.HasPrefix(link, "https://") {
				link += "/welcome" // makes the web app show a welcome instead of a password reset
			}
			invites = append(invites, personalInvite{a.Name, a.Email, link, life.Milliseconds()})
		}
	}
	return invites, nil
}
