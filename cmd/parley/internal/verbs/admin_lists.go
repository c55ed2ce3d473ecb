package verbs

import (
	"cmp"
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
	"parley/internal/terminal/exit"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/safe"
	"parley/internal/text/settingtext"
)

// This file implements the administrators' cluster-wide lists of accounts, rooms and settings.

type userJSON struct {
	V       int      `json:"v"`
	T       string   `json:"t"`
	Name    string   `json:"name"`
	UID     chat.UID `json:"uid"`
	Role    string   `json:"role"`
	State   string   `json:"state"`
	Devices int      `json:"devices"`

	Bot       bool `json:"bot,omitempty"`
	HasToken  bool `json:"has_token,omitempty"`
	Unclaimed bool `json:"unclaimed,omitempty"`

	TokenHolder string `json:"token_holder,omitempty"`

	FileBytes int64 `json:"file_bytes,omitempty"`

	Linked   bool `json:"linked,omitempty"`
	Removed  bool `json:"removed,omitempty"`
	InDoubt  bool `json:"in_doubt,omitempty"`
	App      bool `json:"app,omitempty"`
	Passkeys int  `json:"passkeys,omitempty"`

	OutsideRules bool `json:"outside_rules,omitempty"`

	Settings    chat.BotOptions `json:"settings,omitzero"`
	LastRefusal chat.BotRefusal `json:"last_refusal,omitzero"`
	GivenUp     chat.GivenUp    `json:"given_up,omitzero"`
	Skipped     uint64          `json:"skipped,omitempty"`

	Email string `json:"email,omitempty"`

	Paused chat.PauseReason `json:"paused,omitempty"`
}

type roomOverviewJSON struct {
	V int    `json:"v"`
	T string `json:"t"`
	chat.RoomOverview
}

type settingJSON struct {
	V int    `json:"v"`
	T string `json:"t"`
	chat.Setting
}

func listUsersCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args: args(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return runSingle(cmd.Context(), a, listUsers) },
	}
}

func handleUsersLine(d *linemode.Dialogue, _ linemode.Call) []linemode.Action {
	return d.Run(listUsers)
}

func listUsers(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
	return listAccounts(ctx, s, false)
}

func listAccounts(ctx context.Context, s *cluster.Session, onlyBots bool) (r cluster.JobResult, _ error) {
	accounts, err := fetchAccounts(ctx, s)
	for _, a := range accounts {
		if onlyBots && !a.Bot {
			continue
		}
		u := userJSON{1, "user", a.Name, a.UID, overview.Role(a), overview.State(a), a.Devices, a.Bot,
			a.HasToken, a.Unclaimed, a.TokenHolder, a.FileBytes,
			a.Linked, a.Removed, a.InDoubt, a.App, a.Passkeys, a.OutsideRules, a.Options,
			a.LastRefusal, a.GivenUp, a.Skipped, a.Email, a.Paused}
		remark := overview.AccountDetails(a, format.Size(a.FileBytes), s.StdoutIsTerminal())
		if s.StdoutIsTerminal() && a.Email != "" {
			remark = a.Email + "  " + remark
		}
		line := fmt.Sprintf("%-20s  %-6s  %-9s  devices %d  ", safe.Text(u.Name), u.Role, u.State, u.Devices)
		r.Add(u, strings.TrimSpace(line+safe.Text(remark)))
		if s.StdoutIsTerminal() || onlyBots {
			addBotDetails(&r, a, s.StdoutIsTerminal())
		}
	}
	return r, err
}

// fetchAccounts reads every page of the account list. After an error, it returns the pages that it has read.
func fetchAccounts(ctx context.Context, s *cluster.Session) (accounts []chat.Account, _ error) {
	for q := (replica.ListAccounts{}); ; {
		reply, err := s.Query(ctx, q, problem.Details{})
		page, err := requireList(reply.Accounts, err)
		if err != nil {
			return accounts, err
		}
		accounts = append(accounts, page.Accounts...)
		if q.From = page.Next; q.From == "" {
			return accounts, nil
		}
	}
}

func listAllRooms(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	rooms, err := allRooms(ctx, s)
	for i, line := range overview.RoomLines(rooms) {
		rooms[i].Owners = append([]string{}, rooms[i].Owners...) // encode as [], not null
		r.Add(roomOverviewJSON{1, "room_overview", rooms[i]}, safe.Text(line))
	}
	return r, err
}

func allRooms(ctx context.Context, s *cluster.Session) (all []chat.RoomOverview, _ error) {
	for q := (replica.ListAllRooms{}); ; q.After = all[len(all)-1].ID {
		reply, err := s.Query(ctx, q, problem.Details{})
		page, err := requireList(reply.Rooms, err)
		if err != nil {
			return nil, err
		}
		all = append(all, page.Rooms...)
		if !page.More || len(page.Rooms) == 0 {
			return all, nil
		}
	}
}

func setCommand(a *app.App) *cobra.Command {
	return &cobra.Command{
		Args:    args(cobra.MaximumNArgs(2)),
		Aliases: []string{"set"}, // matches parleyd set
		Long: `Show all cluster settings, or only the setting NAME. Pass a VALUE to change the
setting. Only administrators can use this command.`,
		RunE: func(cmd *cobra.Command, list []string) error { return runSingle(cmd.Context(), a, settingsJob(list)) },
	}
}

func handleSetLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words := strings.Fields(c.Rest)
	if len(words) > 1 {
		words = []string{words[0], strings.Join(words[1:], " ")}
		if words[1] == "''" {
			words[1] = ""
		}
	}
	return d.Run(settingsJob(words))
}

// settingsJob returns a job that lists all cluster settings (no words), shows one (a name) or changes one (a name and a
// value).
func settingsJob(words []string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		reply, err := s.Query(ctx, replica.ListSettings{}, problem.Details{})
		list, err := requireList(reply.Settings, err)
		if err != nil {
			return r, err
		}
		if len(words) == 0 {
			for _, v := range list.Settings {
				v.Meaning = settingtext.Description(v.Name, v.Meaning)
				r.Add(settingJSON{1, "setting", v},
					safe.Text(fmt.Sprintf("%-20s  %-10s  %s (%s)", v.Name, settingtext.AbbreviateKeys(v.Value), v.Meaning, v.Allowed)))
			}
			return r, nil
		}
		i := slices.IndexFunc(list.Settings, func(v chat.Setting) bool { return v.Name == words[0] })
		switch {
		case i < 0:
			return r, badSetting(fmt.Errorf("unknown setting %.40q", words[0]))
		case len(words) == 2:
			return changeSetting(ctx, s, list.Settings[i], words[1])
		}
		v := list.Settings[i]
		v.Meaning = settingtext.Description(v.Name, v.Meaning)
		r.Add(settingJSON{1, "setting", v}, safe.Text(v.Value))
		return r, nil
	}
}

func badSetting(err error) error {
	return &problem.Error{Exit: exit.Data, Code: string(chat.BadSetting), Text: err.Error(),
		Hint: "run parley settings to see all settings and their allowed values"}
}

func changeSetting(ctx context.Context, s *cluster.Session, v chat.Setting, value string) (cluster.JobResult, error) {
	set := overview.ConvertUnits(chat.Set{Name: v.Name, Value: value})
	value = set.Value
	if err := set.Check(); err != nil {
		return cluster.JobResult{}, badSetting(err)
	}
	reply, err := s.SubmitAndWait(ctx, set, problem.Details{Setting: v.Name})
	was := v.Value
	v.Value = value
	r := cluster.CommittedResult(reply, settingJSON{1, "setting", v}, safe.Text(v.Name+" is "+cmp.Or(value, "empty")))
	if v.Name == "login-policy" && value == "exclusive" && was != value {
		r.Notes = []string{"Users who were signed in on several devices must sign in again."}
	}
	return r, err
}
