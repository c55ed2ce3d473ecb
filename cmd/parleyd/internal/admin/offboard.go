package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/departure"
	"parley/linearizability/transcribe"
	"parley/realnet/operator"
)

func (f *userFlags) offboard(ctx context.Context, args []string) error {
	before, err := f.readBelongings(ctx, args[0])
	if err != nil {
		return err
	}
	cmd, err := f.offboardOptions.Command(before)
	if err != nil {
		return cli.Usage("%v", err)
	}
	if err := f.checkHandover(ctx, cmd); err != nil {
		return err
	}
	provider, _, err := readProvider(ctx, f.data)
	if err != nil {
		return err
	}
	cmd = departure.RefuseOwnAddress(before, cmd, provider.Issuer != "")
	ofBots := departure.FindBotHooks(ctx, before, f.belongingsOrNil)
	notes := append(ofBots.Notes(cmd.Name, f.commandHint), departure.SuccessorNotes(before, cmd)...)
	back := f.remainingAccess(ctx, before)
	listed := departure.Describe(before, cmd, ofBots, back)
	backNotes := back.Notes(cmd.Name, f.offboardOptions.EndInvites, f.commandHint)
	if f.offboardOptions.DryRun {
		defer f.printNotes(backNotes)
		text := strings.Join(append(f.dryRunPlan(before, cmd), notes...), "\n")
		return f.printOffboarding(listed, listed.Held, departure.RevocationEffects{}, text)
	}
	plan := departure.Plan(before, cmd)
	_, _ = fmt.Fprintln(f.io.Err, strings.Join(slices.Concat(plan, notes, backNotes), "\n"))
	for _, note := range departure.HoldNotes(before, cmd) {
		fmt.Fprintln(f.io.Err, note)
	}
	if f.offboardOptions.EndInvites && back.Unknown {
		return cli.Fail(cli.ExitNo, errors.New("cannot list the active invites; nothing was changed"),
			"try again")
	}
	if len(before.Hooks) > 0 && cmd.To == "" && !cmd.EndHooks {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("%s has webhooks; nothing was changed", cmd.Name),
			"pass --to NAME to transfer them, or --end-hooks to delete them")
	}
	if err := confirmYes(ctx, f.io, f.offboardOptions.Yes, "offboarding", "Offboarding"); err != nil {
		return err
	}
	err = f.submitOffboarding(ctx, before, cmd, listed)
	if err == nil && f.offboardOptions.EndInvites {
		return f.revokeInvites(ctx, back.Invites)
	}
	return err
}

func (f *userFlags) submitOffboarding(
	ctx context.Context, before *chat.Belongings, cmd chat.Offboard, listed departure.BelongingsJSON,
) error {
	if err := recordCall(ctx, f.historyFile, f.data, transcribe.Command(cmd)); err != nil {
		return err
	}
	did, stopped, err := changeAccess(ctx, f.data, cmd.Name, cmd)
	if did.Code == chat.BadHandover {
		return handoverError(cmd.To)
	} else if err != nil {
		return err
	}
	// The error is ignored, because the offboarding has already succeeded.
	after, _ := f.readBelongings(ctx, cmd.Name)
	err = f.printOffboarding(listed, did.Discarded, stopped, "Offboarded "+cmd.Name+".")
	f.printNotes(departure.ManualSteps(before, after, cmd, f.commandHint))
	printRevocationEffects(f.io, stopped)
	if did.Discarded > 0 {
		fmt.Fprintln(f.io.Err, "parleyd:", departure.HeldNote(did.Discarded))
	}
	return err
}

// dryRunPlan returns the lines that --dry-run prints.
func (f *userFlags) dryRunPlan(b *chat.Belongings, cmd chat.Offboard) []string {
	return append(departure.Plan(b, cmd), departure.HoldNotes(b, cmd)...)
}

func (f *userFlags) remainingAccess(ctx context.Context, b *chat.Belongings) departure.RejoinOptions {
	ctx, stop := context.WithTimeout(ctx, departure.QueryTimeout)
	defer stop()
	open, err := readInvites(ctx, f.data)
	if err != nil {
		return departure.RejoinOptions{Unknown: true}
	}
	settings, _ := cli.ReadSettings(ctx, f.data) // optional: used only for a note
	return departure.FindRejoinOptions(b, open, settings)
}

func (f *userFlags) revokeInvites(ctx context.Context, list []chat.OpenInvite) error {
	for _, v := range list {
		if err := cli.SubmitOperatorCommand(ctx, f.data, chat.RevokeInvite{Hash: v.Hash}); err != nil {
			f.printNotes([]string{"some invites may still be active; run the command again"})
			return err
		}
	}
	return nil
}

func (f *userFlags) printOffboarding(listed departure.BelongingsJSON, held uint64, stopped departure.RevocationEffects,
	text string) error {
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(withRevocationEffects(map[string]any{"v": 1,
			"offboarded": !f.offboardOptions.DryRun,
			"held":       held, "belongings": listed}, stopped))
	}
	_, err := fmt.Fprintln(f.io.Out, text)
	return err
}

// checkHandover validates the account that will inherit what the departing user owns, before the operator is asked to
// confirm.
func (f *userFlags) checkHandover(ctx context.Context, cmd chat.Offboard) error {
	if cmd.To == "" {
		return nil
	}
	to, err := f.find(ctx, cmd.To)
	if err != nil {
		return err
	}
	isActiveMember := to.UID != 0 && !to.Guest && !to.Bot && !to.Suspended
	switch {
	case !isActiveMember || to.UID == cmd.UID:
		return handoverError(cmd.To)
	case to.Recreated != 0:
		f.warnOfReusedName(to.Name, to.Recreated)
	}
	return nil
}

func handoverError(name string) error {
	return cli.Fail(cli.ExitNo,
		fmt.Errorf("%.40q cannot take over; choose another active member or administrator who is not a bot", name),
		"to see all accounts, run parleyd user list")
}

func (f *userFlags) readBelongings(ctx context.Context, name string) (*chat.Belongings, error) {
	b, err := operator.ReadHandover(ctx, f.data, strings.ToValidUTF8(name, "?"),
		strings.ToValidUTF8(f.offboardOptions.To(), "?"))
	return b, cli.ExplainCallError(ctx, f.data, err)
}

// consequenceNotes describes the side effects of a change, and must be called before the change is made. It returns nil
// if the query fails, because the change must not depend on it.
func (f *userFlags) consequenceNotes(ctx context.Context, b *chat.Belongings, change departure.AccessChange) []string {
	if b == nil {
		return nil
	}
	notes := departure.Consequences(b, change, f.commandHint)
	if change == departure.Demotion {
		return notes
	}
	return append(notes, f.remainingAccess(ctx, b).Notes(b.Name, false, f.commandHint)...)
}

func (f *userFlags) commandHint(words string) string {
	return cli.DirOf(f.data).Command("parleyd " + words)
}

func (f *userFlags) printNotes(lines []string) {
	for _, line := range lines {
		cli.Note(f.io.Err, line)
	}
}

// confirmYes asks for confirmation of an action that is hard to undo, unless yes is set. inError and inPrompt name the
// action in the error message and in the prompt.
func confirmYes(ctx context.Context, io cli.Stdio, yes bool, inError, inPrompt string) error {
	if yes {
		return nil
	}
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitUsage, errors.New(inError+" is hard to undo, so it requires confirmation"), "add --yes to confirm")
	}
	return askForYes(ctx, io, inPrompt+" is hard to undo.")
}

func askForYes(ctx context.Context, io cli.Stdio, warning string) error {
	answer, err := cli.PromptLine(ctx, io, warning+" Type yes to continue: ", false)
	if err == nil && strings.TrimSpace(answer) != "yes" {
		err = errors.New("nothing was changed")
	}
	return err
}
