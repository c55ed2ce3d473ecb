package realnet

import (
	"context"
	"errors"
	"iter"
	"time"

	"parley/core/chat"
	"parley/realnet/wire"
)

// What an operator reads through a server's socket. Each answer shows all that was acknowledged before the call.

var errNoMajority = errors.New("no answer in time: is there a majority?")

const (
	accountsPage = 1000
	pageWithin   = 10 * time.Second
)

// ReadSettings asks the server that runs in dir for the settings in force.
func ReadSettings(ctx context.Context, dir string) (list []chat.Setting, err error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).Settings(ctx, &wire.SettingsRequest{})
	if err != nil {
		return nil, adminError(err, errNoMajority)
	}
	for _, s := range reply.GetSettings() {
		list = append(list, chat.Setting{Name: s.GetName(), Value: s.GetValue(), Allowed: s.GetAllowed(), Meaning: s.GetMeaning()})
	}
	return list, nil
}

// Settings implements the wire's Admin.
func (a *admin) Settings(ctx context.Context, _ *wire.SettingsRequest) (*wire.SettingsReply, error) {
	settings, err := readChat(ctx, a.server, (*chat.State).DescribeSettings)
	if err != nil {
		return nil, err
	}
	reply := &wire.SettingsReply{}
	for _, s := range settings {
		reply.Settings = append(reply.Settings, &wire.Setting{Name: s.Name, Value: s.Value, Allowed: s.Allowed, Meaning: s.Meaning})
	}
	return reply, nil
}

// ReadAccounts asks the server that runs in dir for the accounts by name, from the given one on. An error ends the list.
func ReadAccounts(ctx context.Context, dir, from string) iter.Seq2[chat.Account, error] {
	return func(yield func(chat.Account, error) bool) {
		for next, more := from, true; more; more = next != "" {
			page, err := askAccounts(ctx, dir, next)
			if err != nil {
				yield(chat.Account{}, err)
				return
			}
			for _, a := range page.GetAccounts() {
				if !yield(chat.Account{Name: a.GetName(), UID: chat.UID(a.GetUid()), Admin: a.GetAdmin(), Suspended: a.GetSuspended(),
					Devices: int(a.GetDevices()), Online: a.GetOnline(), Queued: a.GetQueued(), Recreated: a.GetRecreated()}, nil) {
					return
				}
			}
			next = page.GetNext()
		}
	}
}

func askAccounts(ctx context.Context, dir, from string) (*wire.AccountsReply, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	ctx, stop := context.WithTimeout(ctx, pageWithin)
	defer stop()
	page, err := wire.NewAdminClient(cc).Accounts(ctx, &wire.AccountsRequest{From: from})
	if err != nil {
		return nil, adminError(err, errNoMajority)
	}
	return page, nil
}

// Accounts implements the wire's Admin.
func (a *admin) Accounts(ctx context.Context, w *wire.AccountsRequest) (*wire.AccountsReply, error) {
	list, err := readChat(ctx, a.server, func(s *chat.State) []chat.Account { return s.Accounts(w.GetFrom(), accountsPage+1) })
	if err != nil {
		return nil, err
	}
	reply := &wire.AccountsReply{}
	if len(list) > accountsPage {
		list, reply.Next = list[:accountsPage], list[accountsPage].Name
	}
	for _, a := range list {
		reply.Accounts = append(reply.Accounts, &wire.Account{Name: a.Name, Uid: uint64(a.UID), Admin: a.Admin, Suspended: a.Suspended,
			Devices: uint32(a.Devices), Online: a.Online, Queued: a.Queued, Recreated: a.Recreated})
	}
	return reply, nil
}

// ReadInvites asks the server that runs in dir for the open invites, in the order in which they expire.
func ReadInvites(ctx context.Context, dir string) ([]chat.OpenInvite, error) {
	cc, err := dialAdmin(ctx, dir)
	if err != nil {
		return nil, err
	}
	defer cc.Close()
	reply, err := wire.NewAdminClient(cc).Invites(ctx, &wire.ListInvites{})
	if err != nil {
		return nil, adminError(err, errNoMajority)
	}
	return wire.DecodeInvites(reply)
}

// Invites implements the wire's Admin.
func (a *admin) Invites(ctx context.Context, _ *wire.ListInvites) (*wire.InviteList, error) {
	list, err := readChat(ctx, a.server, func(*chat.State) []chat.OpenInvite { return a.server.machine.Invites() })
	return wire.EncodeInvites(list), err
}

// readChat has the loop call read, after a barrier.
func readChat[T any](ctx context.Context, s *Server, read func(*chat.State) T) (none T, err error) {
	for {
		if _, err := s.barrier(ctx); err != nil {
			return none, err
		}
		answer := make(chan T, 1)
		s.post(happening{reached: func() {
			defer close(answer)
			if s.machine.Settings() != (chat.Settings{}) { // else its rows were discarded just now
				answer <- read(s.machine.Chat())
			}
		}})
		select {
		case v, ok := <-answer:
			if ok {
				return v, nil
			}
		case <-s.over: // the next barrier says so
		}
	}
}
