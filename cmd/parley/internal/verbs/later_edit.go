package verbs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/event"
	"parley/internal/terminal/exit"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/textinput"
)

// scheduledEdit is a change to the text or the files of a scheduled message or a reminder.
type scheduledEdit struct {
	id      string
	text    string
	hasText bool     // if false, the text is unchanged
	remove  []string // names of the attachments to remove

	paths        []string // local files to attach
	keepLocation bool
	added        []event.File // the new attachments, once uploaded
}

// uploader checks and uploads the files for a message.
type uploader func(ctx context.Context, s *cluster.Session, to string, list []outgoingFile) ([]event.File, error)

func laterEditCommand(a *app.App) *cobra.Command {
	var e scheduledEdit
	cmd := &cobra.Command{
		Args: args(func(cmd *cobra.Command, list []string) error {
			if len(e.paths)+len(e.remove) > 0 {
				return cobra.MinimumNArgs(1)(cmd, list)
			}
			return cobra.MinimumNArgs(2)(cmd, list)
		}),
		Long: `Edit the text of a scheduled message or reminder, or add and remove a message's
attachments. Anything you do not specify is unchanged. Pass - as the text to
read it from standard input.`,
		Annotations: map[string]string{takesText: "ID"},
		RunE: func(cmd *cobra.Command, list []string) (err error) {
			e.id = list[0]
			e.hasText = len(list) > 1
			if e.text, err = messageText(a, list[1:]); err != nil {
				return err
			}
			if len(e.paths) > 0 {
				cmd.SetContext(withProgress(cmd.Context(), a))
			}
			return runSingle(cmd.Context(), a, func(
				ctx context.Context, s *cluster.Session,
			) (cluster.JobResult, error) {
				if r, err := e.upload(uploadArguments)(ctx, s); err != nil {
					return r, err
				}
				return e.job(ctx, s)
			})
		},
	}
	cmd.Flags().StringArrayVar(&e.paths, "file", nil, "attach a `FILE` (repeatable)")
	cmd.Flags().StringArrayVar(&e.remove, "remove-file", nil, "remove the attachment called `NAME` (repeatable)")
	addKeepLocationFlag(cmd, &e.keepLocation)
	return cmd
}

func uploadArguments(ctx context.Context, s *cluster.Session, to string, list []outgoingFile) ([]event.File, error) {
	defer closeFiles(list)
	if err := prepareUpload(ctx, s, to, "", list); err != nil {
		return nil, err
	}
	return uploadFiles(ctx, s, list, nil)
}

// handleLaterEditLine handles \later edit ID [--remove-file NAME…] [--file FILE…] [--] [TEXT]. rest is the line after
// the ID.
func handleLaterEditLine(d *linemode.Dialogue, c linemode.Call, id, rest string) []linemode.Action {
	e := &scheduledEdit{id: id}
	ok := e.parseLine(rest)
	if !ok {
		return d.Invalid(c.Line,
			`usage: \later edit ID TEXT, or \later edit ID [--remove-file NAME…] [--file FILE…] [-- TEXT]`)
	}
	if len(e.paths) == 0 {
		return d.Run(e.job)
	}
	return d.TransferAndRun(e.upload(func(
		ctx context.Context, s *cluster.Session, to string, list []outgoingFile,
	) ([]event.File, error) {
		return uploadFromLineMode(ctx, s, `\later edit ID --file`, to, "", list)
	}), e.job)
}

// parseLine parses the line after the ID and reports whether it specifies a change. A lone -- sets an empty text.
func (e *scheduledEdit) parseLine(rest string) (ok bool) {
	if first, _ := linemode.CutWord(rest); !slices.Contains(
		[]string{"--", "--file", "--remove-file", "--keep-location"}, first,
	) {
		e.text = rest
		e.hasText = true
		return strings.TrimSpace(rest) != ""
	}
	words, text, whole := linemode.CutPaths(rest)
	e.text = text
	e.hasText = text != "" || len(words) == 0
	words, e.keepLocation = cutFlag(words, "--keep-location")
	list := &e.paths
	for _, word := range words {
		switch word {
		case "--file":
			list = &e.paths
		case "--remove-file":
			list = &e.remove
		default:
			*list = append(*list, word)
		}
	}
	return whole && (e.hasText || len(e.paths)+len(e.remove) > 0)
}

// upload returns the job that uploads the new attachments before the edit is submitted. It validates the edit against
// the scheduled message first, to avoid uploading files for a change that would be rejected.
func (e *scheduledEdit) upload(store uploader) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		if len(e.paths) == 0 {
			return r, nil
		}
		if slices.Contains(e.paths, "-") {
			return r, problem.Usage("--file requires a path here and cannot read standard input")
		}
		item, err := findScheduled(ctx, s, e.id)
		if err != nil {
			return r, err
		}
		kept, err := e.keptFiles(render.ScheduledItem{Scheduled: item})
		switch n := len(kept) + len(e.paths); {
		case err != nil:
			return r, err
		case item.Kind != chat.ScheduledMessage:
			return r, &problem.Error{Exit: exit.Data, Code: string(chat.BadSchedule),
				Text: "only scheduled messages can have attachments"}
		case n > chat.MaxFiles:
			return r, problem.Usage("too many attachments: %d, and the limit is %d", n, chat.MaxFiles)
		}
		list, err := outgoingFiles(e.paths, "", e.keepLocation)
		if err == nil {
			e.added, err = store(ctx, s, item.To, list)
		}
		return r, err
	}
}

// keptFiles returns the scheduled message's attachments, except those being removed.
func (e *scheduledEdit) keptFiles(item render.ScheduledItem) ([]event.File, error) {
	files := item.FileList()
	for _, name := range e.remove {
		i := slices.IndexFunc(files, func(f event.File) bool { return f.Name == name })
		if i < 0 {
			return nil, &problem.Error{Exit: exit.NoSuch, Text: fmt.Sprintf("this item has no attachment %.100q", name),
				Hint: "run parley later to see its attachments"}
		}
		files = slices.Delete(files, i, i+1)
	}
	return files, nil
}

func (e *scheduledEdit) job(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	r, err := scheduledItemStep(e.change).job(e.id, typedTime{})(ctx, s)
	s.DropFiles(ctx, e.added, err)
	return r, err
}

func (e *scheduledEdit) change(
	ctx context.Context, s *cluster.Session, item *render.ScheduledItem, _ typedTime,
) (chat.Command, string, error) {
	if item.IsOver() {
		return nil, "", errReminderOver(item.ID)
	}
	files, err := e.keptFiles(*item)
	if err != nil {
		return nil, "", err
	}
	files = append(files, e.added...)
	text := item.Text()
	if e.hasText {
		text = e.text
	}
	if mayBeEmpty := len(files) > 0 || item.AboutSeq != 0; text != "" || !mayBeEmpty {
		if err := textinput.CheckBody(text); err != nil {
			return nil, "", err
		}
	}
	if e.hasText && item.To != "" {
		var notes []string
		text, notes = s.WithAccountNames(ctx, item.To, text, item.Body)
		noteAll(s, notes)
	}
	item.Body = event.WithFiles(text, files)
	item.SetFiles(files)
	ids := cluster.Attach(chat.Send{}, files).Files
	return chat.ChangeScheduled{ID: item.ID, Parts: chat.ScheduledText, Body: item.Body, Files: ids},
		item.StateWord(), nil
}
