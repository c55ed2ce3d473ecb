package verbs

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

// erasureVerbs are the command table's entries for erasure, moderation (moderate.go) and retention (retention.go).
var erasureVerbs = []verb{
	{line: `\delete --erase`, help: "delete your account and erase your messages", section: linemode.ForAccount,
		typed: handleDeleteAccountLine},
	{use: "retention [ROOM] [DAYS|off|cluster]", short: "Show or set how long messages are kept", group: groupMessages,
		arguments: []argument{argRoom, argWord}, words: []string{"off", "cluster"}, command: retentionCommand,
		line: `\retention [#ROOM]`, help: "show the retention period; add DAYS or off to set it",
		section: linemode.Anywhere, typed: handleRetentionLine,
		examples: []string{
			"parley retention",
			"parley retention 90",
			"parley retention '#legal' off",
			"parley retention '#ops' 7 --yes",
		}},
	{use: "report CONV NUMBER [REASON…]", short: "Report a message to the administrators", group: groupMessages,
		arguments: oneMessage, command: reportCommand,
		line: `\report N [REASON]`, help: "report a message to the administrators", section: linemode.InConversation,
		typed: handleReportLine, examples: []string{"parley report eve last threatens me"}},
	{use: "remove CONV NUMBER", short: "Remove anyone's message from a room (owner or admin)", group: groupMessages,
		arguments: oneMessage, command: removeCommand,
		line: `\remove-message N`, help: "remove anyone's message (owners only)", section: linemode.InRoom,
		typed: handleRemoveMessageLine, examples: []string{"parley remove '#ops' 12"}},

	{use: "reports", short: "List reported messages (admin)", group: groupAdministration, command: reportsCommand,
		line: `\reports [HOW ID]`, help: "list reports, or remove or dismiss by ID",
		section: linemode.ForAdministrators,
		words:   []string{"remove", "dismiss"}, typed: handleReportsLine},
	{use: "reports remove ID", short: "Remove a reported message", command: resolveReportCommand(true),
		examples: []string{"parley reports remove 42"}},
	{use: "reports dismiss ID", short: "Dismiss all reports on a message and keep the message",
		command: resolveReportCommand(false), examples: []string{"parley reports dismiss 42"}},
	{use: "room delete ROOM", short: "Delete a room and erase its messages and files (admin)",
		arguments: []argument{argRoom}, command: deleteRoomCommand,
		line: `\delete-room #ROOM`, help: "delete a room and erase its contents", section: linemode.ForAdministrators,
		typed:    handleDeleteRoomLine,
		examples: []string{"parley room delete ops", "parley room delete '#ops:12' --confirm ops"}},
	{use: "user erase NAME", short: "Delete a user and erase their messages, reactions and files",
		arguments: []argument{argPerson}, command: eraseUserCommand,
		line: `\erase NAME`, help: "delete a user and erase their messages", section: linemode.ForAdministrators,
		typed: handleEraseLine, examples: []string{"parley user erase eve", "parley user erase eve --confirm eve"}},
	{use: "actions", short: "Show the audit log (admin)", group: groupAdministration, command: actionsCommand,
		line: `\actions [N]`, help: "show the latest audit log entries", section: linemode.ForAdministrators,
		typed: handleActionsLine},
}

// confirmed builds the plan for a destructive operation, prints its warning, and prompts for confirmation unless the
// flags already gave it.
func confirmed(
	ctx context.Context, s *cluster.Session, planner cluster.Planner, given cluster.Consent,
) (cluster.Plan, error) {
	p, err := planner.Make(ctx, s)
	if err != nil {
		return p, err
	}
	canAsk := s.StdinIsTerminal() && (!p.Scripted || s.CanAsk())
	ask, refusal := p.Check(given, canAsk)
	if s.Settings.JSON && p.Object != nil && len(p.Warning) > 0 {
		if err := s.Show(p.Object, ""); err != nil {
			return p, err
		}
	}
	isForPerson := !p.Scripted && !s.Settings.JSON
	if ask || (isForPerson && (refusal != nil || !s.Settings.Quiet)) {
		for _, line := range p.Warning {
			fmt.Fprintln(s.Stderr, line)
		}
	}
	if !ask {
		return p, refusal
	}
	line, err := s.Prompt(ctx, p.Prompt())
	if err != nil {
		return p, err
	}
	return p, p.Answer(line)
}

// runPlan confirms and executes a plan as a one-shot command.
func runPlan(ctx context.Context, a *app.App, planner cluster.Planner, given cluster.Consent) error {
	return runSingle(ctx, a, func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		p, err := confirmed(ctx, s, planner, given)
		if err != nil {
			return cluster.JobResult{}, err
		}
		return p.Do(ctx, s)
	})
}

// cutFlag removes a boolean flag from the words of a line-mode command.
func cutFlag(words []string, flag string) (rest []string, found bool) {
	rest = slices.DeleteFunc(slices.Clone(words), func(word string) bool { return word == flag })
	return rest, len(rest) < len(words)
}

// cutConsent extracts --yes and --confirm NAME from a line-mode command and returns the remaining words.
func cutConsent(line string) (words []string, given cluster.Consent) {
	words, given.Yes = cutFlag(strings.Fields(line), "--yes")
	if i := slices.Index(words, "--confirm"); i >= 0 && i+1 < len(words) {
		given.Name = strings.Trim(words[i+1], "'")
		words = slices.Delete(words, i, i+2)
	}
	return words, given
}

// previewJSON is the JSON output that describes what a command is about to erase.
type previewJSON struct {
	V    int    `json:"v"`
	T    string `json:"t"`
	Conv string `json:"conv,omitempty"`
	Name string `json:"name,omitempty"` // account name
	overview.Preview
}

// previewErasure asks the cluster what a command would erase.
func previewErasure(ctx context.Context, s *cluster.Session, q replica.PreviewErasure) (chat.Preview, previewJSON, error) {
	reply, err := s.Query(ctx, q, problem.Details{Name: q.Name})
	p, err := requireList(reply.Preview, err)
	if err != nil {
		if p := problem.From(err); p.Code == string(chat.NoSuchRoom) {
			p.Hint = "run parley room list --all to see all rooms; include the ID for an archived room"
		}
		return chat.Preview{}, previewJSON{}, err
	}
	object := previewJSON{V: 1, T: "preview", Conv: p.Name, Preview: overview.PreviewOf(*p)}
	if q.Kind == replica.PreviewAccount {
		object.Conv = ""
		object.Name = p.Name
	}
	return *p, object, nil
}

// warningLines splits text into sanitised lines for cluster.Plan.Warning.
func warningLines(text string) (lines []string) {
	for line := range strings.Lines(text) {
		lines = append(lines, safe.Text(strings.TrimSuffix(line, "\n")))
	}
	return lines
}

func deleteRoomCommand(a *app.App) *cobra.Command {
	var given cluster.Consent
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Delete a room for all its members and erase its messages and files. This cannot
be undone. The command shows how much will be erased and asks you to type the
room name. In a script, pass the name with --confirm.

To delete an archived room, include its ID as shown by parley room list --all.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runPlan(cmd.Context(), a, planRoomDeletion(list[0]), given)
		},
	}
	cmd.Flags().StringVar(&given.Name, "confirm", "", "confirm without a prompt by repeating the room `NAME`")
	return cmd
}

func handleDeleteRoomLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words, given := cutConsent(c.Rest)
	if len(words) != 1 {
		return d.Invalid(c.Line, `usage: \delete-room #ROOM`)
	}
	return d.RunPlanAndLeave(planRoomDeletion(words[0]), given)
}

func planRoomDeletion(room string) cluster.Planner {
	room = format.NormalRoom(format.Room(room))
	return func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		if err := checkRoomName(chat.ParseWhere(room).Name); err != nil {
			return cluster.Plan{}, err
		}
		p, object, err := previewErasure(ctx, s, replica.PreviewErasure{Kind: replica.PreviewRoom, Name: room})
		if problem.HasCode(err, string(chat.NotAllowed)) {
			refusal := problem.From(err)
			refusal.Text = chat.General + " cannot be deleted because new users join it automatically"
			refusal.Hint = "to erase its old messages, set a retention period: parley retention --help"
		}
		return cluster.Plan{Warning: warningLines(overview.RoomWarning(p)), Object: object, Name: p.Name,
			Do: deleteRoom(p)}, err
	}
}

// roomDeletedJSON is the JSON output of "room delete".
type roomDeletedJSON struct {
	render.RoomJSON
	Messages uint64 `json:"messages"`
}

func deleteRoom(p chat.Preview) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.SubmitAndWait(ctx, chat.DeleteRoom{Room: p.Room, Name: p.Name}, problem.Details{Room: p.Name})
		if err != nil {
			return cluster.JobResult{}, err
		}
		s.DropErased(ctx)
		out := roomDeletedJSON{render.RoomJSON{V: 1, T: "room", Conv: p.Name, ID: uint64(p.Room), State: "deleted",
			Pos: uint64(reply.Pos.Index)}, reply.Result.Discarded}
		return cluster.CommittedResult(reply, out,
			fmt.Sprintf("Deleted %s and its %s.", safe.Text(p.Name), overview.Count(out.Messages, "message"))), nil
	}
}

func eraseUserCommand(a *app.App) *cobra.Command {
	var given cluster.Consent
	var deleted bool
	cmd := &cobra.Command{
		Args: args(cobra.ExactArgs(1)),
		Long: `Delete the account NAME, if it still exists, and erase its profile, messages,
reactions and files for everyone. This cannot be undone. Erased messages keep
their numbers and still show the username.

You must type the username to confirm, or pass it with --confirm in a script.
With --deleted, or if a deleted account had the same name, the command shows the
account ID and you confirm with NAME:ID.`,
		RunE: func(cmd *cobra.Command, list []string) error {
			return runPlan(cmd.Context(), a, planErasure(list[0], deleted), given)
		},
	}
	cmd.Flags().StringVar(&given.Name, "confirm", "", "confirm without a prompt by repeating the account `NAME`")
	cmd.Flags().BoolVar(&deleted, "deleted", false,
		"select the deleted account called NAME, even if the name has been reused")
	return cmd
}

func handleEraseLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words, given := cutConsent(c.Rest)
	words, deleted := cutFlag(words, "--deleted")
	if len(words) != 1 {
		return d.Invalid(c.Line, `usage: \erase NAME; with --deleted it means an earlier account of that name`)
	}
	return d.RunPlan(planErasure(words[0], deleted), given)
}

func planErasure(name string, deleted bool) cluster.Planner {
	name = strings.TrimPrefix(name, "@")
	return func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		if !format.ValidName(name) {
			return cluster.Plan{}, problem.Refusal(0, string(chat.BadName), problem.Details{Name: name}).Local()
		}
		p, object, err := previewErasure(ctx, s,
			replica.PreviewErasure{Kind: replica.PreviewAccount, Name: name, Deleted: deleted})
		if err != nil {
			switch refusal := problem.From(err); chat.Code(refusal.Code) {
			case chat.Yourself:
				refusal.Hint = "to erase your own account, run parley delete-account --erase"
			case chat.NoSuchUser:
				refusal.Text += ", or it has already been erased"
			}
			return cluster.Plan{}, err
		}
		warning := warningLines(overview.AccountWarning(p))
		isAmbiguous, err := hasUnerasedNamesake(ctx, s, p)
		if err != nil {
			return cluster.Plan{}, err
		}
		if isAmbiguous {
			warning = append(warning,
				"An earlier account with that name was deleted but not erased. If you mean that account, add --deleted.")
		}
		if !deleted {
			warning = append(warning, consequences(ctx, s, name, departure.Erasure)...)
		}
		again := p.Name
		// Require the ID too if the name alone could mean another account, now or once this one is erased.
		if deleted || isAmbiguous {
			again = fmt.Sprintf("%s:%d", p.Name, p.UID)
		}
		return cluster.Plan{Warning: warning, Object: object, Name: again, Do: eraseUser(p)}, nil
	}
}

// hasUnerasedNamesake reports whether an existing account has reused the name of a deleted one that can still be erased.
func hasUnerasedNamesake(ctx context.Context, s *cluster.Session, p chat.Preview) (bool, error) {
	if p.Deleted {
		return false, nil
	}
	_, _, err := previewErasure(ctx, s, replica.PreviewErasure{Kind: replica.PreviewAccount, Name: p.Name, Deleted: true})
	if problem.HasCode(err, string(chat.NoSuchUser)) {
		return false, nil
	}
	return err == nil, err
}

func eraseUser(p chat.Preview) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.SubmitAndWait(ctx, chat.EraseUser{Name: p.Name, UID: p.UID}, problem.Details{Name: p.Name})
		if err != nil {
			return cluster.JobResult{}, err
		}
		s.DropErased(ctx)
		r := cluster.CommittedResult(reply, render.AccountJSON{V: 1, T: "account", Name: p.Name, UID: uint64(p.UID),
			State: "erased"}, "Erased "+safe.Text(p.Name)+".")
		if p.Deleted { // its access had already ended
			return r, nil
		}
		if policy, _ := s.Policy(ctx); policy.InviteOnly || policy.ClosedRegistration {
			r.Notes = []string{overview.NameReservedNote(safe.Text(p.Name), parleyCommandLine)}
		}
		return withStopped(ctx, s, r, p.Name), nil
	}
}

// handleDeleteAccountLine handles \delete in line mode. A line that might be a mistyped --erase is never treated as a
// plain deletion, after which only an administrator could erase the messages.
func handleDeleteAccountLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	if !strings.Contains(c.Rest, "--") && !strings.Contains(c.Rest, "erase") {
		if d.FullScreen() && strings.TrimSpace(c.Rest) != "" {
			return d.Invalid(c.Line, `use \unsend N to delete a message; \delete on its own deletes your account`)
		}
		return d.RunAndDelete(warnOfOwnDeletion, c)
	}
	words, given := cutConsent(c.Rest)
	if !slices.Equal(words, []string{"--erase"}) {
		return d.Invalid(c.Line, `usage: \delete, or \delete --erase to erase all that you wrote, too`)
	}
	return d.DeleteAndErase(planOwnErasure, given)
}

// planOwnErasure returns the plan for erasing the user's own account. The plan has no job, because the caller prompts
// for the password next.
func planOwnErasure(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
	_, err := erasureRules(ctx, s) // fail before prompting if the cluster is unavailable
	if err != nil {
		return cluster.Plan{}, err
	}
	name := s.Profile.Device.Account
	return cluster.Plan{Name: name, Warning: append(consequences(ctx, s, name, departure.Erasure), fmt.Sprintf(
		"This deletes your account %s and erases your profile, messages, reactions and files for everyone. It cannot be undone.",
		safe.Text(name)))}, nil
}
