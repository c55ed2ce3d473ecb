package realnet

import (
	"context"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"parley/core/chat"
	"parley/core/replica"
	"parley/realnet/wire"
)

// This file serves the operator's queries on the admin socket. Each response is a linearizable read.

// Settings implements wire.AdminServer.
func (a *admin) Settings(ctx context.Context, _ *wire.SettingsRequest) (*wire.SettingsReply, error) {
	settings, err := readLinearizable(ctx, a.server, (*chat.State).DescribeSettings)
	return wire.EncodeSettings(&replica.SettingList{Settings: settings}), err
}

// SlashCommands implements wire.AdminServer.
func (a *admin) SlashCommands(ctx context.Context, _ *wire.ListSlashCommands) (*wire.SlashCommandList, error) {
	list, err := readLinearizable(ctx, a.server, func(s *chat.State) []chat.SlashCommand { return s.SlashCommands().All() })
	return wire.EncodeSlashCommands(&replica.SlashCommandList{Commands: list}), err
}

// Accounts implements wire.AdminServer.
func (a *admin) Accounts(ctx context.Context, w *wire.AccountsRequest) (*wire.AccountsReply, error) {
	list, err := readLinearizable(ctx, a.server, func(*chat.State) *replica.AccountList {
		return a.server.machine.Accounts(w.GetFrom())
	})
	return wire.EncodeAccounts(list), err
}

// Devices implements wire.AdminServer.
func (a *admin) Devices(ctx context.Context, w *wire.ListDevices) (*wire.Reply, error) {
	return readLinearizable(ctx, a.server, func(*chat.State) *wire.Reply {
		list, code := a.server.machine.Devices(w.GetName())
		return wire.EncodeReply(&replica.Reply{Code: string(code), Devices: list}, "")
	})
}

// Belongings implements wire.AdminServer.
func (a *admin) Belongings(ctx context.Context, w *wire.ListBelongings) (*wire.Reply, error) {
	return readLinearizable(ctx, a.server, func(*chat.State) *wire.Reply {
		b, code := a.server.machine.Belongings(replica.ListBelongings{Name: w.GetName(), To: w.GetTo()})
		return wire.EncodeReply(&replica.Reply{Code: string(code), Belongings: b}, "")
	})
}

// Rooms implements wire.AdminServer.
func (a *admin) Rooms(ctx context.Context, w *wire.ListAllRooms) (*wire.RoomList, error) {
	list, err := readLinearizable(ctx, a.server, func(*chat.State) *replica.RoomList {
		return a.server.machine.Rooms(chat.ConversationID(w.GetAfter()))
	})
	return wire.EncodeRooms(list), err
}

// Invites implements wire.AdminServer.
func (a *admin) Invites(ctx context.Context, _ *wire.ListInvites) (*wire.InviteList, error) {
	list, err := readLinearizable(ctx, a.server, func(*chat.State) replica.InviteList { return a.server.machine.InviteList() })
	return wire.EncodeInviteList(list), err
}

// Preview implements wire.AdminServer.
func (a *admin) Preview(ctx context.Context, w *wire.PreviewErasure) (*wire.Reply, error) {
	q := wire.DecodePreviewErasure(w)
	if !q.Kind.IsValid() { // the request is from a newer version
		return nil, status.Errorf(codes.Unimplemented, "a preview of kind %d", q.Kind)
	}
	r, err := a.server.queryUntilFinal(ctx, replica.PreviewForOperator{PreviewErasure: q})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}

// Reports implements wire.AdminServer. Operators see every moderation report, including those about the only
// administrator.
func (a *admin) Reports(ctx context.Context, w *wire.ListReports) (*wire.Reply, error) {
	r, err := a.server.queryUntilFinal(ctx, replica.ReportsForOperator{After: w.GetAfter()})
	if err != nil {
		return nil, err
	}
	return wire.EncodeReply(&r, ""), nil
}
