package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"parley/cmd/internal/departure"
	"parley/cmd/parleyd/internal/cli"
	"parley/cmd/parleyd/internal/status"
	"parley/core/chat"
	"parley/linearizability/transcribe"
	"parley/realnet"
)

func (f *userFlags) offboard(ctx context.Context, args []string) error {
	before, err := f.belongings(ctx, args[0])
	if err != nil {
		return err
	}
	cmd, err := f.leaving.Command(before)
	if err != nil {
		return cli.Usage("%v", err)
	}
	if err := f.checkHandover(ctx, cmd); err != nil {
		return err
	}
	ofBots := departure.FindBotHooks(ctx, before, f.tryBelongings)
	notes := ofBots.Notes(cmd.Name, f.command)
	back := f.waysBack(ctx, before)
	listed := departure.Describe(before, cmd, ofBots, back)
	backNotes := back.Notes(cmd.Name, f.leaving.EndInvites, f.command)
	if f.leaving.DryRun {
		defer f.tell(backNotes)
		return f.printDeparture(listed, listed.Held, strings.Join(append(f.dryPlan(before, cmd), notes...), "\n"))
	}
	fmt.Fprintln(f.io.Err, strings.Join(slices.Concat(departure.Plan(before, cmd), notes, backNotes), "\n"))
	for _, note := range departure.HoldNotes(before, cmd) {
		fmt.Fprintln(cli.Remarks(f.io), note)
	}
	if f.leaving.EndInvites && back.Unknown {
		return cli.Fail(cli.ExitNo, errors.New("the open invites could not be listed: nothing was changed"),
			"try again")
	}
	if len(before.Hooks) > 0 && cmd.To == "" && !cmd.EndHooks {
		return cli.Fail(cli.ExitUsage, fmt.Errorf("%s has webhooks: nothing was changed", cmd.Name),
			"add --to NAME to hand them over, or --end-hooks")
	}
	if err := confirmYes(ctx, f.io, f.leaving.Yes, "offboarding", "Offboarding"); err != nil {
		return err
	}
	if err := recordCall(ctx, f.record, f.data, transcribe.Command(cmd)); err != nil {
		return err
	}
	did, err := cli.OperateFor(ctx, f.data, cmd)
	if did.Code == chat.BadHandover {
		return badHandover(cmd.To)
	} else if err != nil {
		return err
	}
	after, _ := f.belongings(ctx, cmd.Name) // it is done all the same
	err = f.printDeparture(listed, did.Discarded, cmd.Name+" is offboarded")
	f.tell(append(departure.ToDo(before, after, cmd, f.command), notes...))
	f.tell(f.warningRoomNotes(ctx, before))
	if did.Discarded > 0 {
		fmt.Fprintln(cli.Remarks(f.io), "parleyd:", departure.HeldNote(did.Discarded))
	}
	if f.leaving.EndInvites {
		return cmp.Or(f.endInvites(ctx, back.Invites), err)
	}
	return err
}

// dryPlan gives the plan for standard output.
func (f *userFlags) dryPlan(b *chat.Belongings, cmd chat.Offboard) []string {
	if cli.OnScreen(f.io) {
		return append(departure.Plan(b, cmd), departure.HoldNotes(b, cmd)...)
	}
	return departure.PlanForPipe(b, cmd)
}

func (f *userFlags) waysBack(ctx context.Context, b *chat.Belongings) departure.WaysBack {
	ctx, stop := context.WithTimeout(ctx, departure.AskWithin)
	defer stop()
	open, err := readInvites(ctx, f.data)
	if err != nil {
		return departure.WaysBack{Unknown: true}
	}
	settings, _ := cli.ReadSettings(ctx, f.data) // only for a note
	return departure.FindWaysBack(b, open, settings)
}

func (f *userFlags) endInvites(ctx context.Context, list []chat.OpenInvite) error {
	for _, v := range list {
		if err := cli.Operate(ctx, f.data, chat.RevokeInvite{Hash: v.Hash}); err != nil {
			f.tell([]string{"some invites may still be open: repeat the command"})
			return err
		}
	}
	return nil
}

// warningRoomNotes is for an account that loses its role. An operator can take nobody out of a room.
func (f *userFlags) warningRoomNotes(ctx context.Context, b *chat.Belongings) []string {
	if !b.Admin || status.AskOwn(ctx, f.data).GetLevel() >= uint32(chat.Continuity) {
		return nil
	}
	return []string{departure.InWarningRoom(b.Name)}
}

func (f *userFlags) printDeparture(listed departure.Listed, held uint64, text string) error {
	if f.json {
		return json.NewEncoder(f.io.Out).Encode(map[string]any{"v": 1, "offboarded": !f.leaving.DryRun,
			"held": held, "belongings": listed})
	}
	_, err := fmt.Fprintln(f.io.Out, text)
	return err
}

// checkHandover looks at who is to take over, before anybody is asked.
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
		return badHandover(cmd.To)
	case to.Recreated != 0:
		f.tellNamesake(to.Name, to.Recreated)
	}
	return nil
}

func badHandover(name string) error {
	return cli.Fail(cli.ExitNo,
		fmt.Errorf("%.40q cannot take over: that needs another member or administrator, who is not suspended and not a bot", name),
		"parleyd user list shows the accounts")
}

func (f *userFlags) belongings(ctx context.Context, name string) (*chat.Belongings, error) {
	b, err := realnet.ReadHandover(ctx, f.data, strings.ToValidUTF8(name, "?"),
		strings.ToValidUTF8(f.leaving.To(), "?"))
	return b, cli.ExplainCallError(ctx, f.data, err)
}

// consequences is asked before a change. Without an answer, as from an older server, it says nothing: the change must
// not depend on it.
func (f *userFlags) consequences(ctx context.Context, name string, change departure.Change) []string {
	b := f.tryBelongings(ctx, name)
	if b == nil {
		return nil
	}
	notes := departure.Consequences(b, change, f.command)
	if change == departure.Demotion {
		return append(notes, f.warningRoomNotes(ctx, b)...)
	}
	return append(notes, f.waysBack(ctx, b).Notes(b.Name, false, f.command)...)
}

// tryBelongings gives nil if no answer comes soon.
func (f *userFlags) tryBelongings(ctx context.Context, name string) *chat.Belongings {
	ctx, stop := context.WithTimeout(ctx, departure.AskWithin)
	defer stop()
	b, _ := f.belongings(ctx, name)
	return b
}

// change gives a command, and says what is now true of the account and of its belongings.
func (f *userFlags) change(ctx context.Context, cmd chat.Command, change departure.Change, name, state string) error {
	notes := f.consequences(ctx, name, change)
	err := f.report(cli.Operate(ctx, f.data, cmd), name, state)
	if err == nil {
		f.tell(notes)
	}
	return err
}

func (f *userFlags) command(words string) string {
	return cli.DirOf(f.data).Command("parleyd " + words)
}

func (f *userFlags) tell(lines []string) {
	for _, line := range lines {
		fmt.Fprintln(f.io.Err, "parleyd:", line)
	}
}

// confirmYes asks before something that is hard to undo, unless yes is set. The error calls that inError, and the
// question inPrompt.
func confirmYes(ctx context.Context, io cli.Stdio, yes bool, inError, inPrompt string) error {
	if yes {
		return nil
	}
	if _, typed := cli.TerminalOf(io); !typed {
		return cli.Fail(cli.ExitUsage, errors.New(inError+" is hard to undo"), "add --yes to do it")
	}
	return askForYes(ctx, io, inPrompt+" is hard to undo.")
}

func askForYes(ctx context.Context, io cli.Stdio, warning string) error {
	answer, err := cli.PromptLine(ctx, io, warning+" Type yes to go on: ", false)
	if err == nil && strings.TrimSpace(answer) != "yes" {
		err = errors.New("nothing was changed")
	}
	return err
}
