package realnet

import (
	"context"
	"iter"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/internal/worker"
	"parley/realnet/wire"
)

// This file has both sides of the operator's queries on the admin socket. Each response is a linearizable read.

// ErrNoMajority means that an operator's call timed out, usually because the cluster has no quorum.
var ErrNoMajority = worker.ErrNoMajority

const adminReadTimeout = worker.ReadTimeout

// ReadSettings asks the server running in dir for the cluster's current settings.
func ReadSettings(ctx context.Context, dir string) ([]chat.Setting, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).Settings(ctx, &wire.SettingsRequest{})
	if err != nil {
		return nil, adminError(err, ErrNoMajority)
	}
	settings, err := wire.DecodeSettings(reply)
	return settings.Settings, err
}

// Settings implements wire.AdminServer.
func (a *admin) Settings(ctx context.Context, _ *wire.SettingsRequest) (*wire.SettingsReply, error) {
	settings, err := readChat(ctx, a.server, (*chat.State).DescribeSettings)
	return wire.EncodeSettings(&replica.SettingList{Settings: settings}), err
}

// ReadSlashCommands asks the server running in dir for all slash commands, sorted by name.
func ReadSlashCommands(ctx context.Context, dir string) ([]chat.SlashCommand, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).SlashCommands(ctx, &wire.ListSlashCommands{})
	if err != nil {
		return nil, adminError(err, ErrNoMajority)
	}
	list, err := wire.DecodeSlashCommands(reply)
	return list.Commands, err
}

// SlashCommands implements wire.AdminServer.
func (a *admin) SlashCommands(ctx context.Context, _ *wire.ListSlashCommands) (*wire.SlashCommandList, error) {
	list, err := readChat(ctx, a.server, func(s *chat.State) []chat.SlashCommand { return s.SlashCommands().All() })
	return wire.EncodeSlashCommands(&replica.SlashCommandList{Commands: list}), err
}

// ReadAccounts iterates over the accounts in name order, starting at from, by querying the server running in dir. An
// error ends the iteration.
func ReadAccounts(ctx context.Context, dir, from string) iter.Seq2[chat.Account, error] {
	return func(yield func(chat.Account, error) bool) {
		for next, more := from, true; more; more = next != "" {
			page, err := askAccounts(ctx, dir, next)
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

func askAccounts(ctx context.Context, dir, from string) (*replica.AccountList, error) {
	page, err := callAdmin(ctx, dir, wire.AdminClient.Accounts, &wire.AccountsRequest{From: from})
	if err != nil {
		return nil, err
	}
	return wire.DecodeAccounts(page)
}

// callAdmin dials the admin socket in dir and makes one call, with adminReadTimeout.
func callAdmin[Q, A any](
	ctx context.Context, dir string, call func(wire.AdminClient, context.Context, Q, ...grpc.CallOption) (*A, error),
	request Q,
) (*A, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, stop := context.WithTimeout(ctx, adminReadTimeout)
	defer stop()
	page, err := call(wire.NewAdminClient(cc), ctx, request)
	if err != nil {
		return nil, adminError(err, ErrNoMajority)
	}
	return page, nil
}

// Accounts implements wire.AdminServer.
func (a *admin) Accounts(ctx context.Context, w *wire.AccountsRequest) (*wire.AccountsReply, error) {
	list, err := readChat(ctx, a.server, func(*chat.State) *replica.AccountList {
		return a.server.machine.Accounts(w.GetFrom())
	})
	return wire.EncodeAccounts(list), err
}

// ReadDevices asks the server running in dir for an account's devices. It returns a *RefusedError if there is no such
// account.
func ReadDevices(ctx context.Context, dir, name string) (*replica.DeviceList, error) {
	answer, err := callAdmin(ctx, dir, wire.AdminClient.Devices, &wire.ListDevices{Name: name})
	if err != nil {
		return nil, err
	}
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Devices == nil {
		err = &RefusedError{chat.Code(r.Code)}
	}
	return r.Devices, err
}

// Devices implements wire.AdminServer.
func (a *admin) Devices(ctx context.Context, w *wire.ListDevices) (*wire.Reply, error) {
	return readChat(ctx, a.server, func(*chat.State) *wire.Reply {
		list, code := a.server.machine.Devices(w.GetName())
		return wire.EncodeReply(&replica.Reply{Code: string(code), Devices: list}, "")
	})
}

// ReadBelongings asks the server running in dir what an account would leave behind if it were removed. It returns a
// *RefusedError if no account has ever had the name.
func ReadBelongings(ctx context.Context, dir, name string) (*chat.Belongings, error) {
	return ReadHandover(ctx, dir, name, "")
}

// ReadHandover is like ReadBelongings, but also takes the name of the next owner, to. The result's WithTo and WithoutTo
// divide the listed public rooms by whether that account is a member.
func ReadHandover(ctx context.Context, dir, name, to string) (*chat.Belongings, error) {
	answer, err := callAdmin(ctx, dir, wire.AdminClient.Belongings, &wire.ListBelongings{Name: name, To: to})
	if err != nil {
		return nil, err
	}
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Belongings == nil {
		err = &RefusedError{chat.Code(r.Code)}
	}
	return r.Belongings, err
}

// Belongings implements wire.AdminServer.
func (a *admin) Belongings(ctx context.Context, w *wire.ListBelongings) (*wire.Reply, error) {
	return readChat(ctx, a.server, func(*chat.State) *wire.Reply {
		b, code := a.server.machine.Belongings(replica.ListBelongings{Name: w.GetName(), To: w.GetTo()})
		return wire.EncodeReply(&replica.Reply{Code: string(code), Belongings: b}, "")
	})
}

// ReadRooms asks the server running in dir for all rooms, in ID order.
func ReadRooms(ctx context.Context, dir string) (rooms []chat.RoomOverview, err error) {
	for request := new(wire.ListAllRooms); ; request.After = uint64(rooms[len(rooms)-1].ID) {
		answer, err := callAdmin(ctx, dir, wire.AdminClient.Rooms, request)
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

// Rooms implements wire.AdminServer.
func (a *admin) Rooms(ctx context.Context, w *wire.ListAllRooms) (*wire.RoomList, error) {
	list, err := readChat(ctx, a.server, func(*chat.State) *replica.RoomList {
		return a.server.machine.Rooms(chat.ConversationID(w.GetAfter()))
	})
	return wire.EncodeRooms(list), err
}

// ReadInviteList asks the server running in dir for the open invites, in order of expiry, and for the emailed personal
// invites.
func ReadInviteList(ctx context.Context, dir string) (replica.InviteList, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return replica.InviteList{}, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).Invites(ctx, &wire.ListInvites{})
	if err != nil {
		return replica.InviteList{}, adminError(err, ErrNoMajority)
	}
	return wire.DecodeInviteList(reply)
}

// Invites implements wire.AdminServer.
func (a *admin) Invites(ctx context.Context, _ *wire.ListInvites) (*wire.InviteList, error) {
	list, err := readChat(ctx, a.server, func(*chat.State) replica.InviteList { return a.server.machine.InviteList() })
	return wire.EncodeInviteList(list), err
}

// PreviewErasure asks the server running in dir what a command would erase now. It returns a *RefusedError if the
// command would be rejected.
func PreviewErasure(ctx context.Context, dir string, q replica.PreviewErasure) (*chat.Preview, error) {
	if err := wire.Check(nil, q, &wire.Secrets{}); err != nil {
		return nil, err
	}
	answer, err := callAdmin(ctx, dir, wire.AdminClient.Preview, wire.EncodePreviewErasure(q))
	if err != nil {
		return nil, err
	}
	r, _, err := wire.DecodeReply(answer)
	if err == nil && r.Preview == nil {
		err = &RefusedError{chat.Code(r.Code)}
	}
	return r.Preview, err
}

// Preview implements wire.AdminServer.
func (a *admin) Preview(ctx context.Context, w *wire.PreviewErasure) (*wire.Reply, error) {
	q := wire.DecodePreviewErasure(w)
	if !q.Kind.IsValid() { // the request is from a newer version
		return nil, status.Errorf(codes.Unimplemented, "a preview of kind %d", q.Kind)
	}
	r, err := a.server.askUntilDecided(ctx, replica.PreviewForOperator{PreviewErasure: q})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}

// readChat performs a linearizable read: it waits for a read barrier, then calls read on the loop's goroutine.
func readChat[T any](ctx context.Context, s *Server, read func(*chat.State) T) (none T, err error) {
	for {
		if _, err := s.barrier(ctx); err != nil {
			return none, err
		}
		answer := make(chan T, 1)
		s.post(happening{reached: func() {
			defer close(answer)
			// If the replica has discarded its state since the barrier, send nothing, so that the read is retried.
			if s.machine.Settings() != (chat.Settings{}) {
				answer <- read(s.machine.Chat())
			}
		}})
		select {
		case v, ok := <-answer:
			if ok {
				return v, nil
			}
		case <-s.over: // the next barrier returns the error
		}
	}
}
