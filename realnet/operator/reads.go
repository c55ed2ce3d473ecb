package operator

import (
	"context"
	"iter"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// ReadSettings asks the server running in dir for the cluster's current settings.
func ReadSettings(ctx context.Context, dir string) ([]chat.Setting, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).Settings(ctx, &wire.SettingsRequest{})
	if err != nil {
		return nil, convertError(err, ErrNoMajority)
	}
	settings, err := wire.DecodeSettings(reply)
	return settings.Settings, err
}

// ReadSlashCommands asks the server running in dir for all slash commands, sorted by name.
func ReadSlashCommands(ctx context.Context, dir string) ([]chat.SlashCommand, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).SlashCommands(ctx, &wire.ListSlashCommands{})
	if err != nil {
		return nil, convertError(err, ErrNoMajority)
	}
	list, err := wire.DecodeSlashCommands(reply)
	return list.Commands, err
}

// ReadAccounts iterates over the accounts in name order, starting at from, by querying the server running in dir. An
// error ends the iteration.
func ReadAccounts(ctx context.Context, dir, from string) iter.Seq2[chat.Account, error] {
	return func(yield func(chat.Account, error) bool) {
		for next, more := from, true; more; more = next != "" {
			page, err := readAccountPage(ctx, dir, next)
			if err != nil {
				yield(chat.Account{}, err)
				return
			}
			for _, a := range page.Accounts {
				if !yield(a, nil) {
					return
				}
			}
			next = page.Next
		}
	}
}

func readAccountPage(ctx context.Context, dir, from string) (*replica.AccountList, error) {
	page, err := callOnce(ctx, dir, wire.AdminClient.Accounts, &wire.AccountsRequest{From: from})
	if err != nil {
		return nil, err
	}
	return wire.DecodeAccounts(page)
}

// ReadDevices asks the server running in dir for an account's devices. It returns a *RejectedError if there is no such
// account.
func ReadDevices(ctx context.Context, dir, name string) (*replica.DeviceList, error) {
	answer, err := callOnce(ctx, dir, wire.AdminClient.Devices, &wire.ListDevices{Name: name})
	if err != nil {
		return nil, err
	}
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Devices == nil {
		err = &RejectedError{chat.Code(r.Code)}
	}
	return r.Devices, err
}

// ReadBelongings asks the server running in dir for the rooms, bots and other items that would lose their owner if an
// account were removed. It returns a *RejectedError if no account has ever had the name.
func ReadBelongings(ctx context.Context, dir, name string) (*chat.Belongings, error) {
	return ReadHandover(ctx, dir, name, "")
}

// ReadHandover is like ReadBelongings, but also takes the name of the next owner, to. The result's WithTo and WithoutTo
// divide the listed public rooms by whether that account is a member.
func ReadHandover(ctx context.Context, dir, name, to string) (*chat.Belongings, error) {
	answer, err := callOnce(ctx, dir, wire.AdminClient.Belongings, &wire.ListBelongings{Name: name, To: to})
	if err != nil {
		return nil, err
	}
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Belongings == nil {
		err = &RejectedError{chat.Code(r.Code)}
	}
	return r.Belongings, err
}

// ReadRooms asks the server running in dir for all rooms, in ID order.
func ReadRooms(ctx context.Context, dir string) (rooms []chat.RoomOverview, err error) {
	for request := new(wire.ListAllRooms); ; request.After = uint64(rooms[len(rooms)-1].ID) {
		answer, err := callOnce(ctx, dir, wire.AdminClient.Rooms, request)
		if err != nil {
			return nil, err
		}
		page, err := wire.DecodeRooms(answer)
		rooms = append(rooms, page.Rooms...)
		if err != nil || !page.More || len(page.Rooms) == 0 {
			return rooms, err
		}
	}
}

// ReadInviteList asks the server running in dir for the open invites, in order of expiry, and for the emailed personal
// invites.
func ReadInviteList(ctx context.Context, dir string) (replica.InviteList, error) {
	cc, err := dialChecked(ctx, dir)
	if err != nil {
		return replica.InviteList{}, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).Invites(ctx, &wire.ListInvites{})
	if err != nil {
		return replica.InviteList{}, convertError(err, ErrNoMajority)
	}
	return wire.DecodeInviteList(reply)
}

// PreviewErasure asks the server running in dir what a command would erase now. It returns a *RejectedError if the
// command would be rejected.
func PreviewErasure(ctx context.Context, dir string, q replica.PreviewErasure) (*chat.Preview, error) {
	if err := wire.Check(nil, q, &wire.Secrets{}); err != nil {
		return nil, err
	}
	answer, err := callOnce(ctx, dir, wire.AdminClient.Preview, wire.EncodePreviewErasure(q))
	if err != nil {
		return nil, err
	}
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Preview == nil {
		err = &RejectedError{chat.Code(r.Code)}
	}
	return r.Preview, err
}

// ReadReports asks the server running in dir for all open moderation reports, oldest first.
func ReadReports(ctx context.Context, dir string) (reports []replica.Report, _ error) {
	for request := new(wire.ListReports); ; {
		answer, err := callOnce(ctx, dir, wire.AdminClient.Reports, request)
		if err != nil {
			return nil, err
		}
		r, _, err := wire.DecodeReply(answer)
		if err != nil {
			return nil, err
		}
		if r.Reports == nil {
			return nil, &RejectedError{chat.Code(r.Code)}
		}
		reports = append(reports, r.Reports.Reports...)
		if r.Reports.Next == 0 {
			return reports, nil
		}
		request.After = r.Reports.Next
	}
}
