package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"parley/core/chat"
	"parley/realnet"
)

type inviteFlags struct {
	data          string
	uses          int
	life          realnet.Lifetime
	admin, noCode bool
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
	fl.StringVar(&f.data, "data", "", "a server's directory")
	fl.IntVar(&f.uses, "uses", 1, "`N` people can sign up with it")
	fl.Var(&f.life, "expires", "it ends after this time, such as 12h or 30d")
	fl.BoolVar(&f.admin, "admin", false, "whoever uses it becomes an administrator")
	fl.BoolVar(&f.noCode, "no-code", false, "only addresses and keys: for people who have an account")
	cmd.AddCommand(newInviteServer(io))
	return cmd
}

func (f *inviteFlags) run(ctx context.Context, io stdio) error {
	if f.data == "" {
		return usage("invite needs --data DIR")
	}
	if f.uses < 1 || f.uses > chat.MaxInviteUses {
		return usage("--uses is %d, want 1 to %d", f.uses, chat.MaxInviteUses)
	}
	keys, err := realnet.ReadKeys(f.data)
	if err != nil {
		return refuse(f.data, err)
	}
	in := keys.Invitation(nil)
	if len(in.Keys) == 0 {
		return config(errors.New("this server has no key yet"), "start it with this version: parleyd serve --data "+f.data)
	}
	if !keys.Required {
		fmt.Fprintln(io.err, "parleyd: not all servers have a key yet. People who join with this cannot use those of an older version")
	}
	if !f.noCode {
		code, create := realnet.NewInvite(f.uses, time.Duration(f.life), f.admin)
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
		what = "people who have an account run  parley join --login  and paste this"
	case birth.Settings.ClosedRegistration:
		return nil
	}
	fmt.Fprintf(io.err, "%s:\n  %v\n", what, keys.Invitation(code))
	return nil
}
