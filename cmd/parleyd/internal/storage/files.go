package storage

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/spf13/cobra"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/core/raft"
	"parley/core/replica"
	"parley/internal/backup/backupfiles"
	"parley/internal/sys/adminsocket"
	"parley/realnet/offline"
	"parley/realnet/operator"
	"parley/realnet/serverdir"
)

// FilesCommand returns parleyd files.
func FilesCommand(io cli.Stdio) *cobra.Command {
	var data string
	var all, asJSON bool
	cmd := &cobra.Command{
		Use:   "files",
		Short: "List attachments that are lost or missing from a server",
		Long: `List the attachments that are lost or not confirmed on every server, along with what each server
reported. A server that is down cannot report its attachments. Attachments stored in S3 are not
listed. For storage usage, see parleyd status.`,
		Args: cli.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error { return listFiles(cmd.Context(), io, data, all, asJSON) },
	}
	cli.DataFlag(cmd.PersistentFlags(), &data, cli.AnyServer)
	cmd.Flags().BoolVar(&all, "all", false, fmt.Sprintf("list all attachments instead of the first %d", maxFilesShown))
	cli.JSONFlag(cmd.Flags(), &asJSON).Usage = "print the full list as a JSON object"
	cmd.AddCommand(newFilesLost(io, &data), newFilesImport(io, &data), newFilesBucket(io, &data))
	return cmd
}

const maxFilesShown = 50

// fileSurvey lists the attachments that are lost or missing from some server, as reported by the running server.
type fileSurvey struct {
	home  *serverdir.Home
	files []replica.SurveyedFile // sorted by ID
}

func fetchFileSurvey(ctx context.Context, data string) (s fileSurvey, err error) {
	if data == "" {
		return s, cli.ErrNoData
	}
	for after, more := chat.FileID(0), true; more; {
		err := cli.AskServer(ctx, data, func(ctx context.Context) error {
			page, err := operator.SurveyFiles(ctx, data, after)
			more = err == nil && page.More && len(page.List) > 0
			if err == nil {
				s.files = append(s.files, page.List...)
			}
			return err
		})
		if err != nil {
			return s, err
		}
		if more {
			after = s.files[len(s.files)-1].ID
		}
	}
	s.home, err = serverdir.LoadHome(data)
	return s, cli.ExplainDataError(data, err)
}

// fileView is one line of parleyd files.
type fileView struct {
	ID       chat.FileID `json:"id"`
	Sum      string      `json:"sha256"`
	Size     int64       `json:"size"`
	Name     string      `json:"name"`
	Lost     bool        `json:"lost"`
	HeldBy   []string    `json:"held_by"`
	Lacking  []string    `json:"lacking"`
	NotHeard []string    `json:"not_heard"`
}

func (s fileSurvey) views(list []replica.SurveyedFile) []fileView {
	views := []fileView{}
	members := s.home.Configuration().IDs()
	for _, f := range list {
		silent := slices.DeleteFunc(slices.Clone(members), func(id raft.ID) bool {
			return slices.Contains(f.Holders, id) || slices.Contains(f.Lackers, id)
		})
		views = append(views, fileView{f.ID, fmt.Sprintf("%x", f.Sum), f.Size, f.Name, f.State == chat.FileLost,
			nodeNames(f.Holders), nodeNames(f.Lackers), nodeNames(silent)})
	}
	return views
}

func nodeNames(ids []raft.ID) []string {
	names := []string{}
	for _, id := range ids {
		names = append(names, serverdir.NodeName(id))
	}
	return names
}

func printFileViews(io cli.Stdio, views []fileView) error {
	names := func(list []string) string { return cli.Either(len(list) == 0, "-", strings.Join(list, " ")) }
	t := tabwriter.NewWriter(io.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(t, "ID\tSIZE\tSTATE\tHELD BY\tLACKING\tNOT HEARD\tNAME")
	for _, f := range views {
		fmt.Fprintf(t, "%d\t%s\t%s\t%s\t%s\t%s\t%q\n", f.ID, cli.Size(f.Size).Rounded(),
			cli.Either(f.Lost, "lost", "stored"), names(f.HeldBy), names(f.Lacking), names(f.NotHeard), f.Name)
	}
	return t.Flush()
}

func listFiles(ctx context.Context, io cli.Stdio, data string, all, asJSON bool) error {
	s, err := fetchFileSurvey(ctx, data)
	if err != nil {
		return err
	}
	views := s.views(s.files)
	if asJSON {
		return json.NewEncoder(io.Out).Encode(map[string]any{"v": 1, "files": views})
	}
	if len(views) == 0 {
		_, err := fmt.Fprintln(io.Out, "All files are present on every server.")
		return err
	}
	// While a server is down, every attachment is listed, so show those with the fewest copies first.
	slices.SortStableFunc(views, func(a, b fileView) int { return len(a.HeldBy) - len(b.HeldBy) })
	shown := views
	if !all {
		shown = views[:min(len(views), maxFilesShown)]
	}
	if err := printFileViews(io, shown); err != nil {
		return err
	}
	if n := len(views) - len(shown); n > 0 {
		fmt.Fprintf(io.Out, "and %d more; pass --all to list them\n", n)
	}
	if len(views[0].HeldBy) == 0 {
		fmt.Fprintf(io.Err, "to import missing files from a backup or an old data directory:  %s\n",
			cli.DirOf(data).Command("parleyd files import SOURCE"))
	}
	return nil
}

func newFilesLost(io cli.Stdio, data *string) *cobra.Command {
	var yes bool
	cmd := &cobra.Command{
		Use:   "lost ID...",
		Short: "Mark attachments as permanently lost",
		Long: `Mark attachments as lost so that status checks and membership changes stop waiting for them. Use
this when no copies remain, or when the only copies are on servers that will not return. To find the
IDs, run parleyd files.

Users then see these attachments as lost, but nothing is deleted. An attachment becomes available
again once a majority of servers have it, for example after parleyd files import SOURCE.`,
		Example: "  parleyd files lost 17 42",
		RunE: func(cmd *cobra.Command, args []string) error {
			return markFilesLost(cmd.Context(), io, *data, args, yes)
		},
	}
	cmd.Flags().BoolVar(&yes, "yes", false, "skip the confirmation prompt")
	return cmd
}

func parseFileIDs(args []string) (ids []chat.FileID, err error) {
	if len(args) == 0 {
		return nil, cli.Fail(cli.ExitUsage, errors.New("specify the file IDs"), "run parleyd files to list them")
	}
	for _, arg := range args {
		id, err := strconv.ParseUint(arg, 10, 64)
		if err != nil || id == 0 {
			return nil, cli.Fail(cli.ExitUsage, fmt.Errorf("%.40q is not a file ID", arg), "run parleyd files to list the IDs")
		}
		ids = append(ids, chat.FileID(id))
	}
	slices.Sort(ids)
	return slices.Compact(ids), nil
}

func markFilesLost(ctx context.Context, io cli.Stdio, data string, args []string, yes bool) error {
	ids, err := parseFileIDs(args)
	if err != nil {
		return err
	}
	s, err := fetchFileSurvey(ctx, data)
	if err != nil {
		return err
	}
	var chosen []replica.SurveyedFile
	for _, id := range ids {
		i, found := slices.BinarySearchFunc(s.files, id, func(f replica.SurveyedFile, id chat.FileID) int {
			return cmp.Compare(f.ID, id)
		})
		if !found || (s.files[i].State == chat.FileStored &&
			s.home.Configuration().Quorum(func(id raft.ID) bool { return slices.Contains(s.files[i].Holders, id) })) {
			return cli.Fail(cli.ExitNo,
				fmt.Errorf("nothing was changed: there is no file %d, or a majority or the bucket has it", id),
				"to see which servers have each file, run parleyd files")
		}
		chosen = append(chosen, s.files[i])
	}
	if err := printFileViews(io, s.views(chosen)); err != nil {
		return err
	}
	if !yes {
		if err := confirmLoss(ctx, io, len(ids)); err != nil {
			return err
		}
	}
	for some := range slices.Chunk(ids, chat.MaxItems) {
		err := cli.SubmitOperatorCommand(ctx, data, chat.LoseFiles{Files: chat.FileIDsOf(some...), GiveUp: true})
		// NoSuchFile means that an attachment was just deleted.
		if refused, is := errors.AsType[*operator.RejectedError](err); err != nil &&
			!(is && refused.Code == chat.NoSuchFile) {
			return err
		}
	}
	fmt.Fprintf(io.Out,
		"marked %s as lost. Keep the data directories of the lost servers in case they can still be read\n",
		cli.CountOfFiles(int64(len(ids))))
	return nil
}

func confirmLoss(ctx context.Context, io cli.Stdio, n int) error {
	const effect = "users will see these files as lost, alerts will ignore them, and the servers that have their last copies can be removed"
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitUsage, errors.New("nothing was changed: "+effect), "add --yes to confirm; "+filesImportHint)
	}
	answer, err := cli.PromptLine(ctx, io, fmt.Sprintf("Warning: %s.\nType lost to abandon %s: ",
		effect, cli.CountOfFiles(int64(n))), false)
	if err == nil && !strings.EqualFold(strings.TrimSpace(answer), "lost") {
		err = errors.New("nothing was changed")
	}
	return err
}

func newFilesImport(io cli.Stdio, data *string) *cobra.Command {
	var scratch string
	cmd := &cobra.Command{
		Use:   "import SOURCE...",
		Short: "Recover lost attachments from a backup or an old data directory",
		Long: `Recover the attachments that this server is missing. Each SOURCE can be a backup, a directory of
scheduled backups, a data directory, or - to read a backup from standard input. Every attachment is
verified against its SHA-256 hash.

The server can be running or stopped. The other servers then fetch the attachments from it, and lost
attachments become available again. The exit code is 1 if any are still missing.`,
		Example: "  parleyd files import chat.backup /mnt/old-disk/parley",
		RunE: func(cmd *cobra.Command, args []string) error {
			return importFiles(cmd.Context(), io, *data, scratch, args)
		},
	}
	cmd.Flags().StringVar(&scratch, "scratch", "",
		"temporary `DIR` for a copy of a crashed server's database (default: the system's temporary directory)")
	IdentityFlag(cmd, io)
	return cmd
}

func importFiles(ctx context.Context, io cli.Stdio, data, scratch string, sources []string) error {
	if len(sources) == 0 {
		return cli.Usage("specify a backup, a folder of scheduled backups or a server's data directory")
	}
	if data == "" {
		return cli.ErrNoData
	}
	from := fileSources{credentialsDir: data}
	defer from.close()
	if err := from.addSourcesFromFlag(ctx, sources); err != nil {
		return err
	}
	runs := adminsocket.IsOpen(ctx, data)
	wanted, err := findMissingFiles(ctx, data, scratch, runs)
	if err != nil {
		return err
	}
	t := fileTally{wanted: wanted}
	if t.missing, err = backupfiles.Copy(
		ctx, "importing the files", wanted, from.list, serverdir.FilesIn(data).Put,
	); err != nil {
		return cli.ExplainDataError(data, fmt.Errorf("import files: %w", err))
	}
	fmt.Fprintf(io.Out, "imported %v\n%s", t, t.describeMissing())
	if runs {
		if err := operator.RescanFiles(ctx, data); err != nil {
			return cli.Fail(cli.ExitNo, fmt.Errorf("cannot notify the server of the imported files: %w", err),
				"the server will find them when it restarts")
		}
	}
	if n := int64(len(t.missing)); n > 0 {
		return cli.Fail(cli.ExitNo, fmt.Errorf("this server is still missing %s", cli.CountOfFiles(n)),
			"try other backups or the data directories of old servers")
	}
	return nil
}

// findMissingFiles returns the attachments, including lost ones, of which the server should have a valid copy but
// doesn't. runs is true if the server is running.
func findMissingFiles(ctx context.Context, data, scratch string, runs bool) (files []chat.File, err error) {
	if runs {
		s, err := fetchFileSurvey(ctx, data)
		if err != nil {
			return nil, err
		}
		for _, f := range s.files {
			if !slices.Contains(f.Holders, s.home.ID) {
				files = append(files, f.File)
			}
		}
		return files, nil
	}
	_, rec, err := offline.RecoverWithProgress(ctx, data)
	if err != nil {
		return nil, cli.ExplainDataError(data, err)
	}
	rows, err := fileRowsOf(ctx, data, scratch, rec)
	if err != nil {
		return nil, cli.ExplainDataError(data, err)
	}
	t, _, err := verifyLocalFiles(ctx, data, &rows)
	return missingFiles(t.missing), err
}
