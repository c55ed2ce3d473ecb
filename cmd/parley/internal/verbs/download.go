package verbs

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/localfile"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
	"parley/internal/terminal/shell"
	"parley/internal/text/safename"
	"parley/realnet/client"
	"parley/realnet/progress"
)

func downloadCommand(a *app.App) *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Args: args(cobra.MinimumNArgs(2)),
		Long: `Download a message's attachments to the current directory and print their paths.
NUMBER is the message number shown by parley files and parley history, or "last"
for the latest message with attachments. To download only some attachments, pass
their names or their positions in the message, starting at 1.

Existing files are never overwritten: if report.pdf exists, the download is
saved as "report (1).pdf". A file appears only after it is complete and its
SHA-256 checksum has been verified. Files are renamed if their names would be
hidden or are invalid on Windows.

--output accepts a directory, a new file path, or - for standard output. When
writing to standard output, check for exit code 0 to be sure that the download
is complete.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			m, err := parseMessage(list)
			switch {
			case err != nil:
				return err
			case output == "":
				return problem.Usage("--output requires a path, or - for standard output")
			case output == "-" && a.Settings.JSON:
				return problem.Usage("--output - cannot be combined with --json")
			case output == "-" && a.StdoutIsTerminal():
				return &problem.Error{Exit: exit.Usage, Text: "refusing to write a file to the terminal",
					Hint: "redirect the output, or add | less"}
			}
			return runSingle(withProgress(cmd.Context(), a), a, download(m, list[2:], output))
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", ".", "directory or new `FILE` to save to, or - for standard output")
	return cmd
}

// handleDownloadLine handles \download [#ROOM|@NAME] [N [NAME…]] in line mode.
func handleDownloadLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words, _, whole := linemode.CutPaths(c.Rest)
	name, words := cutConversation(words)
	m := messageRef{name: cmp.Or(name, d.Conversation())}
	var err error
	if len(words) > 0 {
		if words[0] != "." {
			m.seq, err = parseSeq(words[0])
		}
		words = words[1:]
	}
	switch {
	case m.name == "":
		return d.Invalid(c.Line, noConversationHint)
	case err != nil || !whole:
		return d.Invalid(c.Line, `usage: \download N, or \download alone for the last files; \files shows the numbers`)
	}
	return d.Transfer(func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, err error) {
		if err := requireTerminal(s, `\download`); err != nil {
			return r, err
		}
		// Print absolute paths, because the user may not remember where parley was started.
		here, _ := os.Getwd()
		r, err = download(m, words, cmp.Or(here, "."))(ctx, s)
		for i := range r.Lines {
			r.Lines[i].Text = "Saved as " + r.Lines[i].Text
		}
		return r, err
	})
}

// download returns a job that saves the selected attachments of a message. It continues past a lost attachment.
func download(m messageRef, choices []string, output string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		if err := s.CheckAddress(ctx, m.name); err != nil {
			return r, err
		}
		e, err := messageWithFiles(ctx, s, m)
		if err != nil {
			return r, err
		}
		files, err := chooseFiles(&e, choices)
		if err != nil {
			return r, err
		}
		dir, name, err := parseOutputPath(output)
		if err == nil && len(files) > 1 && name != "" {
			err = &problem.Error{Exit: exit.Usage, Text: fmt.Sprintf("cannot save %d files to the single path %s",
				len(files), output), Hint: choiceHint(&e)}
		}
		if err != nil {
			return r, err
		}
		if output == "-" {
			return r, fetchAttachment(ctx, s, files[0], s.Stdout)
		}
		for _, f := range files {
			path, err := saveAttachment(ctx, s, f, dir, name)
			if err == nil {
				r.Add(render.FileObject(&e, f, path), safe.Text(path))
				continue
			}
			// Only the last failure becomes the command's error, so print the previous one as a warning.
			s.Warn("not saved", r.Failed)
			r.Failed = err
			if !problem.HasCode(err, string(chat.LostFile)) {
				break
			}
		}
		return r, nil
	}
}

func messageWithFiles(ctx context.Context, s *cluster.Session, m messageRef) (e event.Event, err error) {
	none := &problem.Error{Exit: exit.NoSuch, Code: string(chat.NoSuchFile),
		Hint: "run parley files " + shell.Word(m.name) + " to list the attachments"}
	if m.seq == cluster.LastMessage {
		list, err := messagesWithFiles(ctx, s, m.name, 1)
		if err != nil || len(list) == 0 {
			none.Text = "there are no files in " + format.Address(m.name)
			none.Hint = ""
			return e, cmp.Or[error](err, none)
		}
		return list[0], nil
	}
	if e, err = s.MessageToAnswer(ctx, m.name, m.seq); err != nil || len(e.Files) > 0 {
		return e, err
	}
	none.Text = fmt.Sprintf("message %d has no attachments", m.seq)
	if e.Unsent() {
		none.Text = fmt.Sprintf("message %d was %s", m.seq, render.RemovalReason(e.AsQuote()))
	}
	return e, none
}

// chooseFiles returns the attachments selected by name or position, or all of them if choices is empty.
func chooseFiles(e *event.Event, choices []string) (files []event.File, _ error) {
	if len(choices) == 0 {
		return e.Files, nil
	}
	for _, choice := range choices {
		named := slices.DeleteFunc(slices.Clone(e.Files), func(f event.File) bool { return f.Name != choice })
		if n, err := strconv.Atoi(choice); err == nil && n >= 1 && n <= len(e.Files) {
			named = e.Files[n-1 : n]
		}
		if len(named) == 0 {
			return nil, &problem.Error{Exit: exit.NoSuch, Code: string(chat.NoSuchFile),
				Text: fmt.Sprintf("message %d has no attachment %q", e.Seq, choice), Hint: choiceHint(e)}
		}
		files = append(files, named...)
	}
	return files, nil
}

func choiceHint(e *event.Event) string {
	var list []string
	for i, f := range e.Files {
		list = append(list, fmt.Sprintf("%d is %q", i+1, f.Name))
	}
	return "add the file's position or name after the message number: " + strings.Join(list, ", ")
}

// parseOutputPath splits the value of --output. name is empty if the value is a directory.
func parseOutputPath(output string) (dir, name string, _ error) {
	if output == "-" {
		return "", output, nil
	}
	if info, err := os.Stat(output); err == nil && info.IsDir() {
		return output, "", nil
	}
	if _, err := os.Lstat(output); err == nil {
		return "", "", writeError(output, fs.ErrExist)
	}
	dir, name = filepath.Split(output)
	return cmp.Or(dir, "."), name, nil
}

// saveAttachment downloads an attachment into dir. If name is empty, it derives an unused file name from the
// attachment's name.
func saveAttachment(ctx context.Context, s *cluster.Session, f event.File, dir, name string) (path string, err error) {
	path = filepath.Join(dir, cmp.Or(name, safename.Sanitize(f.Name)))
	draft, err := localfile.NewTempFile(dir)
	if err != nil {
		return "", writeError(path, err)
	}
	defer draft.Close()
	if err := fetchAttachment(ctx, s, f, draft); err != nil {
		return "", err
	}
	if name != "" {
		err = draft.SaveAs(name)
	} else {
		path, err = draft.Save(f.Name)
	}
	if err != nil {
		return "", writeError(path, err)
	}
	return path, nil
}

func fetchAttachment(ctx context.Context, s *cluster.Session, f event.File, to io.Writer) error {
	defer showFileProgress(ctx, "downloading", f.Name, f.Size)()
	_, err := s.Link.Download(ctx,
		client.Download{File: f.Key(), To: to, Size: f.Size, Progress: progress.From(ctx).Set})
	if errors.As(err, new(*fs.PathError)) && !errors.Is(err, syscall.EPIPE) {
		return writeError(f.Name, err)
	}
	return problem.OfTransfer(err, f.Name)
}

func writeError(path string, err error) error {
	if errors.Is(err, fs.ErrExist) {
		return &problem.Error{Exit: exit.NameTaken, Text: fmt.Sprintf("%q already exists", path),
			Hint: "remove it, or choose another path with --output"}
	}
	return &problem.Error{Exit: exit.IO, Text: fmt.Sprintf("cannot write %q: %s", path, problem.Cause(err))}
}

func filesCommand(a *app.App) *cobra.Command {
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `List a conversation's attachments, newest first. Each line shows the message
number, time, author, file size and file name. To download an attachment, run
parley download CONV NUMBER.`,
	}
	return withLimit(defaultFileLimit, cmd, func(cmd *cobra.Command, list []string, limit int) error {
		return runSingle(cmd.Context(), a, listFiles(format.Bare(list[0]), limit))
	})
}

// defaultFileLimit is the default number of messages whose attachments are listed.
const defaultFileLimit = 50

func handleFilesLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	name := cmp.Or(format.Bare(strings.TrimSpace(c.Rest)), d.Conversation())
	if name == "" {
		return d.Invalid(c.Line, noConversationHint)
	}
	return d.Run(listFiles(name, defaultFileLimit))
}

func messagesWithFiles(ctx context.Context, s *cluster.Session, name string, limit int) ([]event.Event, error) {
	if err := s.CheckAddress(ctx, name); err != nil {
		return nil, err
	}
	return s.ListMessages(ctx, replica.ListMessages{Kind: replica.Files, In: chat.ParseWhere(s.WholeName(name))},
		limit, nil)
}

func listFiles(name string, limit int) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		list, err := messagesWithFiles(ctx, s, name, limit)
		var rows [][]string
		for _, e := range list {
			for _, f := range e.Files {
				r.Add(render.FileObject(&e, f, ""), "")
				rows = append(rows, []string{fmt.Sprintf("%4d", e.Seq), format.Clock(e.Date), safe.Text(e.Author()),
					render.FileSize(f), render.FileName(f)})
			}
		}
		for i, line := range overview.Table(rows) {
			r.Lines[i].Text = line
		}
		switch len(list) {
		case 0:
			r.Notes = []string{"This conversation has no attachments."}
		case limit:
			r.Notes = []string{"to look for older files, run " + s.Complete("parley files "+shell.Word(name)+" --limit 0")}
		}
		return r, err
	}
}
