package verbs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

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
	"parley/internal/text/accountname"
)

// peopleVerbs are the command table's entries for user profiles, the directory and room configuration.
var peopleVerbs = []verb{
	{use: "me", short: "Show or change your display name, title, status, time zone and photo", group: groupAccount,
		command: meCommand,
		line:    `\me [PART TEXT]`, help: "show your profile, or set name, title, status, zone or photo",
		section: linemode.ForAccount, typed: handleMeLine,
		examples: []string{
			"parley me --name 'Zoë Müller' --title Operations",
			"parley me --status 'at lunch' --until 14:00",
			"parley me --status ''",
			"parley me --photo me.jpg",
			"parley me --zone Asia/Tokyo",
		}},
	{use: "people [WORDS…]", short: "List people, their titles and who is online", group: groupMessages,
		arguments: []argument{argPerson}, command: peopleCommand,
		line: `\people [WORDS]`, help: "list people and who is online", section: linemode.Anywhere, typed: handlePeopleLine,
		examples: []string{"parley people", "parley people muller", "parley people --online"}},

	configureTableEntry(chat.UnarchiveRoom, verb{
		use: "room unarchive ROOM", short: "Unarchive a room if its name is still available (owner)",
		arguments: []argument{argNewRoom},
		line:      `\unarchive #ROOM`, help: "unarchive a room", section: linemode.Anywhere,
		examples: []string{"parley room unarchive ops"}}),
	configureTableEntry(chat.FreeRoomName, verb{
		use: "room free OLD", short: "Release a renamed room's former name (owner)", arguments: []argument{argNewRoom},
		line: `\free #OLD`, help: "release a room's former name", section: linemode.Anywhere,
		examples: []string{"parley room free ops"}}),
	configureTableEntry(0, verb{
		use: "room info ROOM", short: "Show a room's details, former names and history visibility",
		arguments: []argument{argRoom},
		line:      `\info`, help: "show owners, former names and history visibility", section: linemode.InRoom,
		examples: []string{"parley room info ops"}}),
	configureTableEntry(chat.RenameRoom, verb{
		use: "room rename ROOM NEW", short: "Rename a room; the old name keeps working (owner)",
		arguments: []argument{argRoom, argNewRoom},
		line:      `\rename NEW`, help: "rename the room; the old name keeps working", section: linemode.InRoom,
		examples: []string{"parley room rename ops operations"}}),
	configureTableEntry(chat.ShareHistory, verb{
		use: "room share ROOM", short: "Let all members read a private room's full history (owner)",
		arguments: []argument{argRoom},
		line:      `\share`, help: "let new members read a private room's history", section: linemode.InRoom,
		examples: []string{"parley room share legal"}}),
	configureTableEntry(chat.HideHistory, verb{
		use: "room unshare ROOM", short: "Hide messages sent before each member joined a private room (owner)",
		arguments: []argument{argRoom},
		line:      `\unshare`, help: "hide messages sent before each member joined", section: linemode.InRoom,
		examples: []string{"parley room unshare legal"}}),
	optionTableEntry(chat.OwnersOnly, verb{
		use: "room owners-only ROOM on|off", short: "Allow only owners to post; others can reply in threads (owner)",
		line: `\ownersonly on|off`, help: "allow only owners to post outside threads", section: linemode.InRoom,
		examples: []string{"parley room owners-only announcements on"}}),
	optionTableEntry(chat.AutoJoin, verb{
		use: "room auto-join ROOM on|off", short: "Add new users to a public room automatically (admin)",
		line: `\autojoin on|off`, help: "add new users to the room automatically", section: linemode.InRoom,
		examples: []string{"parley room auto-join announcements on"}}),
}

// personJSON is the JSON output for a directory entry or the user's own profile.
type personJSON struct {
	V           int      `json:"v"`
	T           string   `json:"t"`
	Name        string   `json:"name"`
	UID         chat.UID `json:"uid"`
	DisplayName string   `json:"display_name"`
	Title       string   `json:"title"`
	Status      string   `json:"status"`
	Role        string   `json:"role"`
	Online      bool     `json:"online"`
	Pos         uint64   `json:"pos,omitempty"`   // log position, if the profile was changed
	Photo       string   `json:"photo,omitempty"` // key of the photo file
	Bot         bool     `json:"bot,omitempty"`
	Suspended   bool     `json:"suspended,omitempty"`
	Zone        string   `json:"zone,omitempty"` // IANA name of the user's time zone
}

// unclaimedLabel marks an imported user who hasn't signed in yet, as in the web app. It is printed only at a terminal,
// because scripts may parse these lists.
const unclaimedLabel = "not here yet"

func personObject(p chat.Person) personJSON {
	return personJSON{V: 1, T: "person", Name: p.Name, UID: p.UID, DisplayName: p.DisplayName,
		Title: p.Title, Status: p.Status,
		Role: overview.Role(chat.Account{Admin: p.Admin, Guest: p.Guest}), Online: p.Online, Photo: photoKey(p.Photo),
		Bot: p.Bot, Suspended: p.Suspended, Zone: p.Zone}
}

// roleText returns the role for human-readable output, which also shows whether the account is a bot.
func (p personJSON) roleText() string {
	switch {
	case !p.Bot:
		return p.Role
	case p.Role == "member":
		return "bot"
	}
	return p.Role + ", bot"
}

func photoKey(key chat.FileKey) string {
	if key.ID == 0 {
		return ""
	}
	return key.String()
}

// profileField describes a free-text field of a user profile.
type profileField struct {
	word      string // flag name, and keyword in line mode
	limitName string // name of the length limit in errors
	maxRunes  int
	bit       chat.ProfileParts
	valueIn   func(*personJSON) *string
}

var profileFields = []profileField{
	{"name", "display-name", chat.MaxDisplayName, chat.ProfileName, func(p *personJSON) *string {
		return &p.DisplayName
	}},
	{"title", "title", chat.MaxTitle, chat.ProfileTitle, func(p *personJSON) *string { return &p.Title }},
	statusField,
}

var statusField = profileField{"status", "status", chat.MaxStatus, chat.ProfileStatus,
	func(p *personJSON) *string { return &p.Status }}

// photoWord is the flag name and line-mode keyword for the profile photo. Its value is a path.
const photoWord = "photo"

// zoneWord is the flag name and line-mode keyword for the time zone.
const zoneWord = "zone"

// check rejects text that is invalid or too long. The servers apply further checks.
func (part profileField) check(text string) error {
	d := problem.Details{Label: fmt.Sprintf("%s=%d", part.limitName, part.maxRunes)}
	switch {
	case !utf8.ValidString(text), strings.ContainsRune(text, 0):
		return problem.Refusal(0, string(chat.BadText), d).Local()
	case utf8.RuneCountInString(text) > part.maxRunes:
		return problem.Refusal(0, string(chat.TooLarge), d).Local()
	}
	return nil
}

func meCommand(a *app.App) *cobra.Command {
	var until typedTime
	cmd := &cobra.Command{
		Args: args(cobra.NoArgs),
		Long: `Show your profile, or use the flags to change it. Pass an empty value to clear a
field. Your profile appears in parley people, and your display name appears next
to your messages. Your username, which is used for sign-ins and @mentions, does
not change.

Your photo appears in the web app. It is cropped to a centred square, and all
metadata, including location, is removed.

Set your time zone with --zone, so that colleagues can see your local time.

Use --until TIME to clear your status automatically. Here, "today" means the end
of the day. With --until, --zone is only the time zone of TIME.

` + timeHelp,
		RunE: func(cmd *cobra.Command, _ []string) error {
			texts := map[string]string{}
			for _, part := range profileFields {
				if flag := cmd.Flags().Lookup(part.word); flag.Changed {
					texts[part.word] = flag.Value.String()
				}
			}
			if flag := cmd.Flags().Lookup(photoWord); flag.Changed {
				texts[photoWord] = flag.Value.String()
				cmd.SetContext(withProgress(cmd.Context(), a))
			}
			if cmd.Flags().Changed("until") {
				if err := until.askHalf(cmd.Context(), a, ""); err != nil {
					return err
				}
				return runSingle(cmd.Context(), a, profileUntil(until, texts))
			}
			if cmd.Flags().Changed(zoneWord) {
				texts[zoneWord] = until.zone
			}
			return runSingle(cmd.Context(), a, ownProfileJob(texts))
		},
	}
	cmd.Flags().StringVar(&until.text, "until", "", "clear the status at `TIME`")
	cmd.Flags().StringVar(&until.zone, zoneWord, "", "your time `ZONE`, such as Europe/Berlin")
	cmd.Flags().String(photoWord, "", "your photo: a PNG, JPEG, GIF or WebP `FILE`")
	for _, part := range profileFields {
		cmd.Flags().String(part.word, "", fmt.Sprintf("your %s: `TEXT` of up to %d characters",
			strings.ReplaceAll(part.limitName, "-", " "), part.maxRunes))
	}
	return cmd
}

func handleMeLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	word, text := linemode.CutWord(strings.TrimSpace(c.Rest))
	word = strings.TrimPrefix(word, "--")
	text = strings.TrimSpace(text)
	isField := slices.ContainsFunc(profileFields, func(part profileField) bool { return part.word == word })
	switch {
	case word == "":
		return d.Run(ownProfileJob(nil))
	case word == photoWord && text != "":
		return handlePhotoLine(d, c, text)
	case text == "" || (!isField && word != zoneWord):
		hint := `usage: \me name TEXT, \me title TEXT, \me status TEXT, \me zone ZONE or \me photo FILE; '' removes one`
		if d.FullScreen() {
			hint = `\me sends no action; write _waves_ for italics. It changes your profile:` + "\n" +
				`\me name TEXT, \me title TEXT, \me status TEXT, \me zone ZONE or \me photo FILE`
		}
		return d.Invalid(c.Line, hint)
	case text == "''":
		text = ""
	}
	return d.Run(ownProfileJob(map[string]string{word: text}))
}

func handlePhotoLine(d *linemode.Dialogue, c linemode.Call, text string) []linemode.Action {
	paths, _, whole := linemode.CutPaths(text)
	if len(paths) != 1 || !whole || paths[0] == "-" {
		return d.Invalid(c.Line, `usage: \me photo FILE; put a path with spaces in quotes`)
	}
	return d.Transfer(func(ctx context.Context, s *cluster.Session) (cluster.JobResult, error) {
		if err := requireTerminal(s, `\me photo`); err != nil {
			return cluster.JobResult{}, err
		}
		return ownProfileJob(map[string]string{photoWord: linemode.ExpandHome(paths[0], s.Getenv)})(ctx, s)
	})
}

// ownProfileJob returns a job that updates fields of the user's own profile and prints it. texts holds the new values,
// keyed by flag name.
func ownProfileJob(texts map[string]string) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		page, err := directoryPage(ctx, s, replica.ListPeople{Only: s.Profile.Device.Account})
		if err != nil {
			return r, err
		}
		if len(page.List) != 1 {
			return r, &problem.Error{Exit: exit.Protocol, Text: "the response does not contain your profile"}
		}
		me := personObject(page.List[0])
		if err := changeProfile(ctx, s, &me, texts); err != nil {
			return r, err
		}
		r.Add(me, me.profileText())
		r.Pos = me.Pos
		r.Notes = statusExpiryNotes(ctx, s, me.Status)
		return r, nil
	}
}

// changeProfile applies profile changes to the cluster and to the local copy in me. It validates the texts first, so
// that an invalid text leaves the photo unchanged.
func changeProfile(ctx context.Context, s *cluster.Session, me *personJSON, texts map[string]string) error {
	var parts chat.ProfileParts
	for _, part := range profileFields {
		text, given := texts[part.word]
		if !given {
			continue
		}
		text = strings.TrimSpace(text)
		if err := part.check(text); err != nil {
			return err
		}
		*part.valueIn(me) = text
		parts |= part.bit
	}
	set := chat.SetProfile{DisplayName: me.DisplayName, Title: me.Title, Status: me.Status}
	if zone, given := texts[zoneWord]; given {
		set.Zone = strings.TrimSpace(zone)
		if _, known := cluster.LoadZone(set.Zone); !known && set.Zone != "" {
			return verbUsageError("me", "unknown time zone %.60q: use a name such as Europe/Berlin, America/New_York or UTC", zone)
		}
		me.Zone = set.Zone
		parts |= chat.ProfileZone
	}
	if path, given := texts[photoWord]; given {
		reply, key, err := setPhoto(ctx, s, path)
		if err != nil {
			return err
		}
		me.Pos = uint64(reply.Pos.Index)
		me.Photo = photoKey(key)
	}
	if parts == 0 {
		return nil
	}
	set.Parts = parts
	reply, err := s.SubmitAndWait(ctx, set, problem.Details{})
	if err != nil {
		return err
	}
	me.Pos = uint64(reply.Pos.Index)
	return nil
}

// profileText formats the profile with one field per line.
func (p personJSON) profileText() string {
	lines := []string{"account: " + safe.Text(p.Name)}
	for _, part := range profileFields {
		lines = append(lines,
			strings.TrimSpace(fmt.Sprintf("%-8s %s", part.word+":", safe.Line(*part.valueIn(&p), part.maxRunes))))
	}
	if p.Zone != "" {
		lines = append(lines, "zone:    "+safe.Text(p.Zone))
	}
	if p.Photo != "" {
		lines = append(lines, "photo:   yes")
	}
	return strings.Join(append(lines, "role:    "+p.roleText()), "\n")
}

func peopleCommand(a *app.App) *cobra.Command {
	var online bool
	cmd := &cobra.Command{
		Long: `List everyone's username, role, presence, display name, title, status and local
time. Pass WORDS to show only people whose names, role, title or status contain
all of those words. Matching ignores case and accents.`,
		RunE: func(cmd *cobra.Command, words []string) error {
			return runSingle(cmd.Context(), a, listPeople(strings.Join(words, " "), online))
		},
	}
	cmd.Flags().BoolVar(&online, "online", false, "show only people who are online")
	return cmd
}

func handlePeopleLine(d *linemode.Dialogue, c linemode.Call) []linemode.Action {
	words := strings.Fields(c.Rest)
	rest := slices.DeleteFunc(slices.Clone(words), func(word string) bool { return word == "--online" })
	return d.Run(listPeople(strings.Join(rest, " "), len(rest) < len(words)))
}

func directoryPage(ctx context.Context, s *cluster.Session, q replica.ListPeople) (*replica.People, error) {
	reply, err := s.Query(ctx, q, problem.Details{})
	return requireList(reply.People, err)
}

// fetchDirectory fetches every page of the user directory.
func fetchDirectory(ctx context.Context, s *cluster.Session) (all []chat.Person, _ error) {
	for q := (replica.ListPeople{}); ; q.After = all[len(all)-1].Name {
		page, err := directoryPage(ctx, s, q)
		if err != nil {
			return nil, err
		}
		all = append(all, page.List...)
		if !page.More || len(page.List) == 0 {
			return all, nil
		}
	}
}

func listPeople(words string, onlyOnline bool) cluster.Job {
	return func(ctx context.Context, s *cluster.Session) (r cluster.JobResult, _ error) {
		all, err := fetchDirectory(ctx, s)
		var found []personJSON
		var rows [][]string
		for _, person := range all {
			if p := personObject(person); p.matches(words) && (p.Online || !onlyOnline) {
				found = append(found, p)
				rows = append(rows, p.cells(personState(person, s.StdoutIsTerminal())))
			}
		}
		for i, line := range overview.Table(rows) {
			r.Add(found[i], line)
		}
		if len(found) == 0 {
			r.Notes = []string{"No matching people."}
		}
		isGuestMe := func(p chat.Person) bool { return p.Guest && strings.EqualFold(p.Name, s.Profile.Device.Account) }
		if len(all) <= 2 && slices.ContainsFunc(all, isGuestMe) { // the other one may be the inviter
			r.Notes = append(r.Notes, guestAccessNote)
		}
		return r, err
	}
}

func (p personJSON) matches(words string) bool {
	text := accountname.Fold(strings.Join([]string{"@" + p.Name, p.DisplayName, p.roleText(), p.Title, p.Status}, " "))
	return !slices.ContainsFunc(strings.Fields(accountname.Fold(words)), func(word string) bool {
		return !strings.Contains(text, word)
	})
}

// personState returns a user's presence or state. "not here yet" appears only at a terminal, because scripts don't
// expect that value.
func personState(p chat.Person, onScreen bool) string {
	if onScreen && p.Unclaimed && !p.Suspended {
		return unclaimedLabel
	}
	return overview.State(chat.Account{Online: p.Online, Suspended: p.Suspended})
}

// cells returns a directory row. The fields that the user can't edit come first, so that a display name can't spoof
// them.
func (p personJSON) cells(state string) []string {
	status := safe.Line(p.Status, chat.MaxStatus)
	if status != "" {
		status = "status: " + status
	}
	localTime := cluster.LocalTime(p.Zone, format.Now())
	if localTime != "" {
		localTime = "local time: " + localTime
	}
	return []string{safe.Text(p.Name), p.roleText(), state,
		safe.Line(p.DisplayName, chat.MaxDisplayName), safe.Line(p.Title, chat.MaxTitle), status, localTime}
}
