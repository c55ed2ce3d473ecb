package admin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"parley/cmd/parleyd/internal/cli"
	"parley/core/chat"
	"parley/internal/terminal/departure"
	"parley/internal/terminal/overview"
	"parley/linearizability/transcribe"
)

func (f *userFlags) setRole(ctx context.Context, args []string) error {
	set := chat.SetRole{Name: args[0], Admin: args[1] == "admin", Guest: args[1] == "guest"}
	switch {
	case !overview.IsRole(args[1]):
		return cli.Usage("missing or invalid arguments\nusage: parleyd user role NAME admin|member|guest --data DIR")
	case f.rooms != nil && !set.Guest:
		return cli.Usage("--rooms can be used only with the guest role")
	case set.Admin:
		return f.promoteToAdmin(ctx, set)
	}
	account, err := f.find(ctx, set.Name)
	if err != nil {
		return err
	}
	becomesGuest := set.Guest && !account.Guest
	if f.rooms != nil && !becomesGuest {
		f.printNotes([]string{account.Name + " is already a guest, so --rooms changes nothing"})
	}
	before := f.belongingsOrNil(ctx, set.Name)
	if becomesGuest {
		kept, err := f.roomsToKeep(ctx, before)
		if err != nil {
			return err
		}
		set.Rooms = strings.Join(kept, ",")
	}
	notes := f.consequenceNotes(ctx, before, departure.Demotion)
	stopped, err := f.submitRole(ctx, set)
	if err != nil {
		return err
	}
	defer f.printNotes(notes)
	if becomesGuest {
		stopped.AddLeftRooms(before, f.belongingsOrNil(ctx, set.Name))
	}
	return f.printChange(set.Name, "is now a "+args[1]+".", stopped)
}

// roomsToKeep returns the rooms in which a new guest stays. Without --rooms, it asks if there is a terminal.
func (f *userFlags) roomsToKeep(ctx context.Context, b *chat.Belongings) ([]string, error) {
	plan := departure.GuestPlan(b)
	if _, typed := cli.TerminalOf(f.io); f.rooms != nil || !typed || plan == nil {
		return departure.RoomList(f.rooms), nil
	}
	fmt.Fprintln(f.io.Err, strings.Join(plan, "\n"))
	answer, err := cli.PromptLine(ctx, f.io, departure.RoomsPrompt, false)
	return departure.RoomList([]string{answer}), err
}

func (f *userFlags) submitRole(ctx context.Context, set chat.SetRole) (stopped departure.RevocationEffects, _ error) {
	if err := recordCall(ctx, f.historyFile, f.data, transcribe.Command(set)); err != nil {
		return stopped, err
	}
	did, stopped, err := changeAccess(ctx, f.data, set.Name, set)
	if did.Code == chat.NoSuchRoom {
		return stopped, cli.Fail(cli.ExitNo, fmt.Errorf("no room named %.40q exists; nothing was changed", did.Label), listRoomsRemedy)
	}
	return stopped, err
}

// promoteToAdmin makes a user an administrator.
func (f *userFlags) promoteToAdmin(ctx context.Context, set chat.SetRole) error {
	if err := f.confirmReusedName(ctx, set.Name); err != nil {
		return err
	}
	_, err := f.submitRole(ctx, set)
	if err != nil {
		return err
	}
	return f.printChange(set.Name, "is now an administrator.", departure.RevocationEffects{})
}

// confirmReusedName warns if name previously belonged to a deleted account. At a terminal, it also asks for
// confirmation.
func (f *userFlags) confirmReusedName(ctx context.Context, name string) error {
	meant, err := f.find(ctx, name)
	if err != nil || meant.Recreated == 0 || meant.Admin {
		return err
	}
	f.warnOfReusedName(meant.Name, meant.Recreated)
	if _, typed := cli.TerminalOf(f.io); !typed || !cli.OnScreen(f.io) {
		return nil
	}
	answer, err := cli.PromptLine(ctx, f.io, "Make the new account an administrator? [y/N] ", false)
	if answer = strings.ToLower(strings.TrimSpace(answer)); err != nil || (answer != "y" && answer != "yes") {
		return cmp.Or(err, errors.New("not confirmed; nothing was changed"))
	}
	if present, err := f.find(ctx, name); present.UID != meant.UID {
		return cmp.Or(err, fmt.Errorf("%s was deleted in the meantime; nothing was changed", meant.Name))
	}
	return nil
}
