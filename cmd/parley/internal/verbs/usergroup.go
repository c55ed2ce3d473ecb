package verbs

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"parley/cmd/parley/internal/linemode"
	"parley/core/chat"
	"parley/core/replica"
	"parley/core/session"
	"parley/internal/terminal/app"
	"parley/internal/terminal/cluster"
	"parley/internal/terminal/format"
	"parley/internal/terminal/overview"
	"parley/internal/terminal/problem"
	"parley/internal/terminal/render"
	"parley/internal/terminal/safe"
)

var (
	oneUserGroup       = []argument{argUserGroup}
	userGroupAndPeople = []argument{argUserGroup, argPeople}
)

// userGroupVerbs are the command table's entries for user groups.
var userGroupVerbs = []verb{
	{use: "usergroup", short: "List and manage user groups, such as @oncall", group: groupMessages,
		command: parentCommand,
		line:    `\usergroup [NAME]`, help: "list user groups or members; also add NAME PERSON…",
		section: linemode.Anywhere,
		words: []string{"list", "show", "create", "add", "remove", "set", "managers", "rename",
			"describe", "delete"},
		namesFollow: true, typed: handleUserGroupLine},
	{use: "usergroup list", short: "List user groups", command: userGroupCommand("list")},
	{use: "usergroup show NAME", short: "Show a user group's members and managers", arguments: oneUserGroup,
		command: userGroupCommand("show"), examples: []string{"parley usergroup show oncall"}},
	{use: "usergroup create NAME [PERSON…]", short: "Create a user group (admin)",
		arguments: []argument{argText, argPeople},
		command:   userGroupCommand("create"),
		examples:  []string{"parley usergroup create oncall ada bob --description 'Answers the pager this week'"}},
	{use: "usergroup add NAME PERSON…", short: "Add people to a user group", arguments: userGroupAndPeople,
		command: userGroupCommand("add"), examples: []string{"parley usergroup add oncall ada bob"}},
	{use: "usergroup remove NAME PERSON…", short: "Remove people from a user group", arguments: userGroupAndPeople,
		command: userGroupCommand("remove"), examples: []string{"parley usergroup remove oncall bob"}},
	{use: "usergroup set NAME [PERSON…]", short: "Replace all members of a user group atomically",
		arguments: userGroupAndPeople,
		command:   userGroupCommand("set"),
		examples:  []string{"parley usergroup set oncall cy", "parley usergroup set oncall --nobody"}},
	{use: "usergroup managers NAME [PERSON…]", short: "Choose who can manage a user group's members (admin)",
		arguments: userGroupAndPeople, command: userGroupCommand("managers"),
		examples: []string{
			"parley usergroup managers oncall rota-bot",
			"parley usergroup managers oncall nora --members",
		}},
	{use: "usergroup rename NAME NEW", short: "Rename a user group (admin)", arguments: oneUserGroup,
		command: userGroupCommand("rename"), examples: []string{"parley usergroup rename oncall support"}},
	{use: "usergroup describe NAME TEXT…", short: "Set a user group's description, or clear it with '' (admin)",
		arguments: oneUserGroup, command: userGroupCommand("describe"),
		examples: []string{"parley usergroup describe oncall Answers the pager this week"}},
	{use: "usergroup delete NAME", short: "Delete a user group (admin)", arguments: oneUserGroup,
		command: userGroupCommand("delete"), examples: []string{"parley usergroup delete oncall"}},
}

// userGroupAction describes a subcommand of "parley usergroup".
type userGroupAction struct {
	op               chat.UserGroupOp // 0 for a read-only subcommand
	state            string           // state in the JSON output
	minArgs, maxArgs int              // argument counts, including the group name
	flags            []string

	Long string // long help text
}

// unlimitedArgs is the maxArgs of a subcommand that takes a list of users or free text.
const unlimitedArgs = 1 << 20

const whoChangesMembers = "You must be an administrator or one of the group's managers."

var userGroupActions = map[string]userGroupAction{
	"list": {Long: `List each user group's name, size, members and description. Guests see only the
members who are already visible to them.`},
	"show": {minArgs: 1, maxArgs: 1},
	"create": {op: chat.CreateUserGroup, state: "created", minArgs: 1, maxArgs: unlimitedArgs, flags: []string{"description"},
		Long: `Create a user group. Writing @NAME in a message mentions the group members who
are in that conversation. A group cannot have the same name as an account, or be
called here, channel or everyone. Only administrators can create groups.`},
	"add": {op: chat.AddToUserGroup, state: "added", minArgs: 2, maxArgs: unlimitedArgs,
		Long: `Add people to a user group. Existing members are ignored.
` + whoChangesMembers},
	"remove": {op: chat.RemoveFromUserGroup, state: "removed", minArgs: 2, maxArgs: unlimitedArgs,
		Long: `Remove people from a user group. Users who are not in the group are ignored.
` + whoChangesMembers},
	"set": {op: chat.SetUserGroupMembers, state: "members set", minArgs: 1, maxArgs: unlimitedArgs, flags: []string{"nobody"},
		Long: `Replace all members of a user group atomically, so that a mention reaches either
the old members or the new members. If any name is invalid, nothing changes.
` + whoChangesMembers},
	"managers": {op: chat.SetUserGroupManagers, state: "managers set", minArgs: 1, maxArgs: unlimitedArgs,
		flags: []string{"nobody", "members"},
		Long: `Choose who can change a user group's members, in addition to administrators.
This replaces the current list of managers. Bots can be managers. Only
administrators can use this command.`},
	"rename": {op: chat.RenameUserGroup, state: "renamed", minArgs: 2, maxArgs: 2,
		Long: `Rename a user group. The old name no longer mentions anyone and can be reused.
Existing messages are unchanged. Only administrators can rename groups.`},
	"describe": {op: chat.DescribeUserGroup, state: "described", minArgs: 2, maxArgs: unlimitedArgs},
	"delete": {op: chat.DeleteUserGroup, state: "deleted", minArgs: 1, maxArgs: 1, flags: []string{"yes"},
		Long: `Delete a user group and release its name. Existing mentions are kept. You are
asked to confirm at a terminal, but not in a script. Only administrators can
delete groups.`},
}

// userGroupCall is a usergroup command as typed in a shell or in line mode.
type userGroupCall struct {
	action      string
	words       []string // arguments, starting with the group name
	description string
	nobody      bool
	members     bool
	yes         bool
}

func userGroupCommand(name string) func(*app.App) *cobra.Command {
	return func(a *app.App) *cobra.Command {
		action := userGroupActions[name]
		call := userGroupCall{action: name}
		cmd := &cobra.Command{
			Args: args(cobra.RangeArgs(action.minArgs, action.maxArgs)),
			Long: action.Long,
			RunE: func(cmd *cobra.Command, list []string) error {
				call.words = list
				planner, err := call.plan()
				if err != nil {
					return err
				}
				return runPlan(cmd.Context(), a, planner, cluster.Consent{Yes: call.yes})
			},
		}
		for _, flag := range action.flags {
			switch flag {
			case "description":
				cmd.Flags().StringVar(&call.description, flag, "", "one line of `TEXT` describing the group's purpose")
			case "nobody":
				cmd.Flags().BoolVar(&call.nobody, flag, false, "clear the list instead of naming people")
			case "members":
				cmd.Flags().BoolVar(&call.members, flag, false, "also let the group's members change its membership")
			case "yes":
				cmd.Flags().BoolVar(&call.yes, flag, false, "skip the confirmation prompt")
			}
		}
		return cmd
	}
}

const userGroupUsage = `usage: \usergroup [NAME], \usergroup create|add|remove|set|managers NAME PERSON…, ` +
	`\usergroup rename NAME NEW, \usergroup describe NAME TEXT or \usergroup delete NAME`

func handleUserGroupLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	call, ok := parseUserGroupCall(c.Rest)
	if !ok {
		return d.Invalid(c.Line, userGroupUsage)
	}
	planner, err := call.plan()
	if err != nil {
		return d.Refuse(err)
	}
	return d.RunPlan(planner, cluster.Consent{Yes: call.yes})
}

// parseUserGroupCall parses the arguments of \usergroup. A description consumes the rest of the line.
func parseUserGroupCall(line string) (call userGroupCall, ok bool) {
	words := strings.Fields(line)
	if len(words) == 0 {
		words = []string{"list"}
	}
	if _, known := userGroupActions[words[0]]; !known {
		words = slices.Insert(words, 0, "show")
	}
	call = userGroupCall{action: words[0], words: words[1:]}
	action := userGroupActions[call.action]
	for _, flag := range action.flags {
		switch i := slices.Index(call.words, "--"+flag); {
		case flag == "description" && i >= 0:
			call.description = unquoted(strings.Join(call.words[i+1:], " "))
			call.words = call.words[:i]
		case flag == "nobody":
			call.words, call.nobody = cutFlag(call.words, "--nobody")
		case flag == "members":
			call.words, call.members = cutFlag(call.words, "--members")
		case flag == "yes":
			call.words, call.yes = cutFlag(call.words, "--yes")
		}
	}
	if action.op == chat.DescribeUserGroup && len(call.words) > 1 {
		call.words = []string{call.words[0], unquoted(strings.Join(call.words[1:], " "))}
	}
	return call, action.minArgs <= len(call.words) && len(call.words) <= action.maxArgs
}

// unquoted removes the surrounding quotes that a shell would have required.
func unquoted(text string) string {
	if len(text) >= 2 && strings.IndexAny(text, `'"`) == 0 && strings.IndexByte(text[1:], text[0]) == len(text)-2 {
		return text[1 : len(text)-1]
	}
	return text
}

// plan validates the call locally and returns its planner. Only a deletion needs confirmation.
func (c userGroupCall) plan() (cluster.Planner, error) {
	do := listUserGroups
	if c.action != "list" {
		cmd, err := c.command()
		switch {
		case err != nil:
			return nil, err
		case cmd.Op == chat.DeleteUserGroup:
			return planUserGroupDeletion(cmd), nil
		case c.action == "show":
			do = showUserGroup(cmd.Name)
		default:
			do = changeUserGroup(cmd, userGroupActions[c.action].state)
		}
	}
	return func(context.Context, *cluster.Session) (cluster.Plan, error) { return cluster.Plan{Do: do}, nil }, nil
}

func (c userGroupCall) command() (cmd chat.ChangeUserGroup, err error) {
	cmd = chat.ChangeUserGroup{Op: userGroupActions[c.action].op, Description: c.description, MembersManage: c.members}
	names := c.words
	if cmd.Op == chat.DescribeUserGroup {
		names = names[:1]
	}
	if slices.ContainsFunc(names, func(word string) bool { return strings.Trim(word, "@,") == "" }) {
		return cmd, problem.Usage("one of the names is empty; nothing was changed")
	}
	if cmd.Name, err = userGroupName(c.words[0]); err != nil {
		return cmd, err
	}
	switch rest := c.words[1:]; cmd.Op {
	case chat.RenameUserGroup:
		cmd.NewName, err = userGroupName(rest[0])
	case chat.DescribeUserGroup:
		cmd.Description = strings.Join(rest, " ")
	default:
		cmd.People, err = c.parseMemberNames(rest)
	}
	if err == nil && !utf8.ValidString(cmd.Description) {
		err = problem.Refusal(0, string(chat.BadText), descriptionLimit).Local()
	}
	if err == nil && utf8.RuneCountInString(cmd.Description) > chat.MaxUserGroupDescription {
		err = problem.Refusal(0, string(chat.TooLarge), descriptionLimit).Local()
	}
	return cmd, err
}

var descriptionLimit = problem.Details{Label: fmt.Sprint("description=", chat.MaxUserGroupDescription)}

func userGroupName(typed string) (string, error) {
	name := strings.TrimPrefix(typed, "@")
	if !format.ValidName(name) {
		return "", problem.Refusal(0, string(chat.BadName), problem.Details{Name: name, UserGroup: name}).Local()
	}
	return name, nil
}

// parseMemberNames returns the account names in words as a comma-separated list. The words may contain @ prefixes and
// commas. An empty list requires a flag, because it is probably an unset shell variable.
func (c userGroupCall) parseMemberNames(words []string) (string, error) {
	var names []string
	for _, word := range words {
		for name := range strings.FieldsFuncSeq(word, func(r rune) bool { return r == ',' }) {
			name = strings.TrimPrefix(name, "@")
			if !format.ValidName(name) {
				return "", problem.Refusal(0, string(chat.BadName), problem.Details{Name: name}).Local()
			}
			names = append(names, name)
		}
	}
	replaces := slices.Contains(userGroupActions[c.action].flags, "nobody")
	switch {
	case c.nobody && (len(names) > 0 || c.members):
		return "", problem.Usage("pass either names or --nobody, not both")
	case replaces && len(names) == 0 && !c.nobody && !c.members:
		return "", problem.Usage("pass at least one PERSON, or --nobody")
	case len(names) > chat.MaxUserGroupMembers:
		limit := problem.Details{Label: fmt.Sprint("user-group-members=", chat.MaxUserGroupMembers)}
		return "", problem.Refusal(0, string(chat.UserGroupFull), limit).Local()
	}
	return strings.Join(names, ","), nil
}

// userGroupJSON is the JSON output for a user group.
type userGroupJSON struct {
	V             int              `json:"v"`
	T             string           `json:"t"` // always "usergroup"
	ID            chat.UserGroupID `json:"id"`
	Name          string           `json:"name"`
	Description   string           `json:"description"`
	Members       []string         `json:"members"`
	Managers      []string         `json:"managers"`
	MembersManage bool             `json:"members_manage"`
	MayChange     bool             `json:"may_change"` // this account may change the members
}

// userGroupChangeJSON is the JSON output for a change to a user group.
type userGroupChangeJSON struct {
	V     int              `json:"v"`
	T     string           `json:"t"` // always "usergroup_change"
	State string           `json:"state"`
	ID    chat.UserGroupID `json:"id"`
	Name  string           `json:"name"` // group name after the change
	Pos   uint64           `json:"pos"`
}

func userGroupObject(g chat.UserGroup) userGroupJSON {
	return userGroupJSON{V: 1, T: "usergroup", ID: g.ID, Name: g.Name, Description: g.Description,
		Members:  render.UserGroupNames(g.Members),
		Managers: render.UserGroupNames(g.Managers), MembersManage: g.MembersManage, MayChange: g.MayChange}
}

func listUserGroups(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
	list, err := s.UserGroups(ctx)
	rows := make([][]string, len(list))
	for i, g := range list {
		members := render.SomeNames(render.UserGroupNames(g.Members), len(g.Members))
		rows[i] = []string{"@" + safe.Text(g.Name), format.Count(len(g.Members), "member"), members,
			safe.Text(g.Description)}
	}
	for i, line := range overview.Table(rows) {
		r.Add(userGroupObject(list[i]), line)
	}
	if len(list) == 0 {
		r.Notes = []string{"There are no user groups."}
	}
	return r, err
}

func findUserGroup(ctx context.Context, s *cluster.Session, name string) (chat.UserGroup, error) {
	d := problem.Details{UserGroup: name}
	reply, err := s.Query(ctx, replica.ListUserGroups{Only: name}, d)
	found, err := requireList(reply.UserGroups, err)
	switch {
	case err != nil:
		return chat.UserGroup{}, err
	case len(found.List) == 0:
		return chat.UserGroup{}, problem.Refusal(session.Rejected, string(chat.NoSuchUserGroup), d)
	}
	return found.List[0], nil
}

func showUserGroup(name string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		g, err := findUserGroup(ctx, s, name)
		if err != nil {
			return r, err
		}
		var members []string
		for _, m := range g.Members {
			members = append(members, m.Name)
			if m.Suspended {
				members[len(members)-1] += " (suspended)"
			}
		}
		lines := []string{
			strings.TrimSpace("@" + g.Name + "  " + g.Description),
			strings.TrimSuffix(format.Count(len(members), "member")+": "+strings.Join(members, ", "), ": "),
			"Managed by: " + describeManagers(render.UserGroupNames(g.Managers), g.MembersManage),
		}
		for i := range lines {
			lines[i] = safe.Text(lines[i])
		}
		r.Add(userGroupObject(g), strings.Join(lines, "\n"))
		return r, nil
	}
}

func describeManagers(managers []string, members bool) string {
	all := append([]string{"administrators"}, managers...)
	if members {
		all = append(all, "its members")
	}
	return strings.Join(all, ", ")
}

func planUserGroupDeletion(cmd chat.ChangeUserGroup) cluster.Planner {
	return func(ctx context.Context, s *cluster.Session) (cluster.Plan, error) {
		g, err := findUserGroup(ctx, s, cmd.Name)
		byID := cmd
		// Pin the ID, because another group could take the name while the prompt is open.
		byID.ID = g.ID
		warning := fmt.Sprintf("@%s has %s, and won't notify anyone",
			safe.Text(g.Name), format.Count(len(g.Members), "member"))
		do := changeUserGroup(byID, userGroupActions["delete"].state)
		return cluster.Plan{Warning: []string{warning}, Question: "Delete it?", Scripted: true, Do: do}, err
	}
}

func changeUserGroup(cmd chat.ChangeUserGroup, state string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		reply, err := s.SubmitAndWait(ctx, cmd, render.DetailsOf(cmd))
		done := userGroupChangeJSON{V: 1, T: "usergroup_change", State: state, ID: chat.UserGroupID(reply.Result.Seq),
			Name: reply.Result.Label, Pos: uint64(reply.Pos.Index)}
		return cluster.CommittedResult(reply, done, safe.Text(describeUserGroupChange(cmd, "@"+done.Name))), err
	}
}

// describeUserGroupChange describes the state after a change, in words that are also true if nothing changed.
func describeUserGroupChange(cmd chat.ChangeUserGroup, name string) string {
	people := strings.FieldsFunc(cmd.People, func(r rune) bool { return r == ',' })
	names := cmp.Or(render.SomeNames(people, len(people)), "nobody")
	switch cmd.Op {
	case chat.CreateUserGroup:
		return fmt.Sprintf("Created %s with %s.", name, names)
	case chat.RenameUserGroup:
		return fmt.Sprintf("@%s is now called %s.", cmd.Name, name)
	case chat.DescribeUserGroup:
		return fmt.Sprintf("Changed the description of %s.", name)
	case chat.DeleteUserGroup:
		return "Deleted " + name + "."
	case chat.SetUserGroupManagers:
		return fmt.Sprintf("%s is now managed by %s.", name, describeManagers(people, cmd.MembersManage))
	case chat.AddToUserGroup:
		return fmt.Sprintf("Added %s to %s.", names, name)
	case chat.RemoveFromUserGroup:
		return fmt.Sprintf("Removed %s from %s.", names, name)
	}
	return fmt.Sprintf("%s now mentions %s.", name, names)
}
