package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"parley/cmd/internal/invites"
	"parley/core/chat"
	"parley/linearizability/transcribe"
	"parley/realnet"
)

type inviteFlags struct {
	data, record         string
	uses                 int
	life                 realnet.Lifetime
	admin, guest, noCode bool
}

func newInvite(io stdio) *cobra.Command {
	f := inviteFlags{life: realnet.Lifetime(7 * 24 * time.Hour)}
	cmd := &cobra.Command{
		Use:   "invite --data DIR",
		Short: "Print a string with which a person can join",
		Long: "invite prints an invite for parley join: the servers' addresses and keys, and a secret code that lets\n" +
			"somebody sign up. The server in DIR must run. Administrators do the same with parley invite.",
		RunE: func(cmd *cobra.Command, _ []string) error { return f.run(cmd.Context(), io) },
	}
	fl := cmd.Flags()
	fl.StringVar(&f.data, "data", "", "`DIR` is the directory of any server of the cluster")
	fl.IntVar(&f.uses, "uses", 1, "`N` people can sign up with it")
	fl.Var(&f.life, "expires", "it ends after this time, such as 12h or 30d")
	fl.BoolVar(&f.admin, "admin", false, "whoever uses it becomes an administrator")
	fl.BoolVar(&f.guest, "guest", false, "whoever uses it becomes a guest, who sees only the rooms that members add them to")
	fl.BoolVar(&f.noCode, "no-code", false, "only addresses and keys: for people who have an account")
	fl.StringVar(&f.record, "record", "", recordUsage)
	cmd.AddCommand(newInviteServer(io), newInviteList(io), newInviteRevoke(io))
	return cmd
}

func (f *inviteFlags) run(ctx context.Context, io stdio) error {
	if f.data == "" {
		return usage("invite needs --data DIR")
	}
	if f.uses < 1 || f.uses > chat.MaxInviteUses {
		return usage("--uses is %d, want 1 to %d", f.uses, chat.MaxInviteUses)
	}
	if f.guest && (f.admin || f.noCode) {
		return usage("--guest goes with neither --admin nor --no-code")
	}
	keys, err := realnet.ReadKeys(f.data)
	if err != nil {
		return refuse(f.data, err)
	}
	in := keys.Invitation(nil)
	if len(in.Keys) == 0 {
		return config(errors.New("this server has no key yet"), "start it with this version: "+dirOf(f.data).start())
	}
	if !keys.Required {
		fmt.Fprintln(io.err, "parleyd: not all servers have a key yet. People who join with this cannot use those of an older version")
	}
	if !f.noCode {
		code, create := realnet.NewInvite(f.uses, time.Duration(f.life), f.admin)
		create.Guest = f.guest
		if err := recordCall(ctx, f.record, f.data, transcribe.Command(create)); err != nil {
			return err
		}
		if err := operate(ctx, f.data, create); err != nil {
			return err
		}
		in.Code = code
	}
	_, err = fmt.Fprintln(io.out, inviteText(ctx, keys, in))
	return err
}

// tellFirstInvite says how people get into a cluster that was founded just now.
func tellFirstInvite(io stdio, dir string, birth *realnet.Birth) error {
	keys, err := realnet.ReadKeys(dir)
	if err != nil {
		return err
	}
	code, what := birth.FirstInvite(), "people run  parley join  and paste this invite"
	switch {
	case code != nil:
		what += fmt.Sprintf(", a secret for %d people and %v. The first becomes administrator", chat.FirstInviteUses, realnet.Lifetime(chat.FirstInviteLifeNs))
	case birth.Backup != "":
		what = "to log in on another device, people run  parley join --login  and paste this"
	case birth.Settings.ClosedRegistration:
		return nil
	}
	text, isLink := firstInviteText(dir, keys.Invitation(code))
	if isLink {
		what = strings.Replace(what, "people run  parley join  and paste this invite", "people open this link in a browser", 1)
	}
	fmt.Fprintf(io.err, "%s:\n  %s\n", what, text)
	return nil
}

func newInviteList(io stdio) *cobra.Command {
	var data string
	var asJSON bool
	cmd := &cobra.Command{
		Use: "list --data DIR", Short: "Show the invites with which people can still sign up", Args: noArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			open, err := readInvites(cmd.Context(), data)
			if err != nil {
				return err
			}
			if len(open) == 0 && !asJSON {
				fmt.Fprintln(io.err, "parleyd: no open invites")
			}
			return printInvites(io, open, asJSON, "invites", "")
		},
	}
	cmd.Flags().StringVar(&data, "data", "", "`DIR` is the directory of a server that runs")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object")
	return cmd
}

func newInviteRevoke(io stdio) *cobra.Command {
	var data string
	var asJSON bool
	cmd := &cobra.Command{
		Use: "revoke ID --data DIR", Short: "End an invite",
		Long: "revoke ends an invite, whoever made it. ID is what parleyd invite list shows, or the invite itself. Accounts that were\n" +
			"made with it stay. It needs feature level 7, and does not put that in force: parleyd upgrade does.",
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) != 1 {
				return usage("it is parleyd invite %s", cmd.Use)
			}
			revoked, err := revokeInvite(cmd.Context(), data, args[0])
			if err != nil {
				return err
			}
			return printInvites(io, revoked, asJSON, "revoked", "revoked: ")
		},
	}
	cmd.Flags().StringVar(&data, "data", "", "`DIR` is the directory of a server that runs")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object")
	return cmd
}

func readInvites(ctx context.Context, data string) (open []chat.OpenInvite, err error) {
	if data == "" {
		return nil, usage("invite needs --data DIR")
	}
	err = askServer(ctx, data, func(ctx context.Context) error {
		open, err = realnet.ReadInvites(ctx, data)
		return err
	})
	return open, err
}

func revokeInvite(ctx context.Context, data, name string) ([]chat.OpenInvite, error) {
	open, err := readInvites(ctx, data)
	if err != nil {
		return nil, err
	}
	meant, err := invites.Find(open, name)
	if err != nil {
		return nil, &exitError{exitNo, err, "parleyd invite list shows the open ones"}
	}
	for _, v := range meant {
		if err := operate(ctx, data, chat.RevokeInvite{Hash: v.Hash}); err != nil {
			return nil, err
		}
	}
	return meant, nil
}

// printInvites prints a line for each invite behind a prefix, or one JSON object that has them under a key.
func printInvites(io stdio, open []chat.OpenInvite, asJSON bool, key, prefix string) error {
	list, lines := []invites.Listed{}, ""
	for _, v := range open {
		list = append(list, invites.Describe(v))
		lines += fmt.Sprintf("%s%v\n", prefix, invites.Describe(v))
	}
	if asJSON {
		return json.NewEncoder(io.out).Encode(map[string]any{"v": 1, key: list})
	}
	_, err := fmt.Fprint(io.out, lines)
	return err
}
