package importer

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/slack/archive"
	"parley/internal/slack/mattermost"
)

// bulk is a Mattermost export, as the lines of its JSONL file.
type bulk []string

func bulkAt(second int, lines ...string) bulk {
	return append(bulk{fmt.Sprintf(
		`{"type":"version","version":1,"info":{"generator":"mattermost-server","created":"1970-01-01T00:%02d:%02dZ"}}`,
		second/60, second%60)}, lines...)
}

func bulkLine(kind, format string, args ...any) string {
	return fmt.Sprintf(`{"type":%q,%[1]q:{%s}}`, kind, fmt.Sprintf(format, args...))
}

func bulkTeam(name string, isOpen bool) string {
	return bulkLine("team", `"name":%q,"type":"O","allow_open_invite":%t`, name, isOpen)
}

func bulkChannel(id, kind string) string {
	team, name, _ := strings.Cut(id, "/")
	return bulkLine("channel", `"team":%q,"name":%q,"type":%q`, team, name, kind)
}

// bulkUser returns a user whose address and full name are derived from person.
func bulkUser(name, person string, channels ...string) string {
	var teams []string
	for _, id := range channels {
		team, channel, _ := strings.Cut(id, "/")
		teams = append(teams, fmt.Sprintf(`{"name":%q,"channels":[{"name":%q,"notify_props":{"a":1}}]}`, team, channel))
	}
	return bulkLine("user", `"username":%q,"email":"%s@example.com","first_name":%[2]q,"teams":[%s]`,
		name, person, strings.Join(teams, ","))
}

// bulkPost returns a post in a channel, or in the DM of comma-separated users. more is further JSON fields.
func bulkPost(in, user string, ms int, text string, more ...string) string {
	fields := strings.Join(append(more, fmt.Sprintf(`"user":%q,"create_at":%d,"message":%q`, user, ms, text)), ",")
	if team, channel, isChannel := strings.Cut(in, "/"); isChannel {
		return bulkLine("post", `"team":%q,"channel":%q,%s`, team, channel, fields)
	}
	return bulkLine("direct_post", `"channel_members":["%s"],%s`, strings.ReplaceAll(in, ",", `","`), fields)
}

type memoryFile struct{ bytes.Buffer }

func (f *memoryFile) ReadAt(p []byte, offset int64) (int, error) {
	return bytes.NewReader(f.Bytes()).ReadAt(p, offset)
}

func (c *cluster) tryBulk(run way, lines bulk, o Options) (*Report, error) {
	c.t.Helper()
	text := strings.Join(lines, "\n")
	source, _ := mattermost.FromFile(strings.NewReader(text), int64(len(text))) // only a zip can fail to open
	converted, err := source.Convert(context.Background(), new(memoryFile), mattermost.Options{})
	if err != nil {
		c.t.Fatal(err)
	}
	x, err := Read(context.Background(), converted)
	if err != nil {
		c.t.Fatal(err)
	}
	return run(x, context.Background(), c, o)
}

// importsBulk imports an export, and returns the report followed by the cluster's contents.
func (c *cluster) importsBulk(lines bulk, o Options) string {
	c.t.Helper()
	r, err := c.tryBulk((*Export).Import, lines, o)
	if err != nil {
		c.t.Fatal(err)
	}
	return r.shown() + r.Verdict() + fmt.Sprintf(" %+v\n", r.Changes) + c.shown()
}

// stops checks that an import stops with an error or a question that contains want, and changes nothing.
func (c *cluster) stops(lines bulk, o Options, want ...string) {
	c.t.Helper()
	o.Confirm = func(q Question) error {
		if q.NeedsConsent {
			return errors.New(q.Text)
		}
		return nil
	}
	before := c.index
	_, err := c.tryBulk((*Export).Import, lines, o)
	if err == nil || c.index != before {
		c.t.Fatalf("the import returned %v after %d commands", err, c.index-before)
	}
	text := err.Error()
	if problem, ok := errors.AsType[*archive.Error](err); ok {
		text += "\n" + problem.Hint
	}
	wantAll(c.t.(*testing.T), text, want...)
}

var acme = []string{
	bulkTeam("acme", true), bulkChannel("acme/town-square", "O"), bulkChannel("acme/leads", "P"),
	bulkUser("ada", "Ada", "acme/town-square", "acme/leads"), bulkUser("bob", "Bob", "acme/town-square"),
}

func acmeAt(second int, lines ...string) bulk { return append(bulkAt(second, acme...), lines...) }

// Every kind of post is imported or reported.
func TestMattermostPosts(t *testing.T) {
	const (
		square  = "acme/town-square"
		webhook = `"props":{"from_webhook":"true","override_username":"CI"}`
	)
	got := newCluster(t).importsBulk(acmeAt(9,
		bulkLine("user", `"username":"old-bot","email":"old-bot@localhost"`),
		bulkLine("channel", `"team":"acme","name":"ainn1h98s3dd9eo67eobmzjzgc","display_name":"開発","type":"O"`),
		bulkLine("channel", `"team":"acme","name":42,"type":"O","header":"*a*","deleted_at":5`),
		bulkLine("direct_channel", `"members":["ada","bob"]`),
		bulkLine("board", ""), bulkLine("emoji", `"name":"ship","image":"gone"`),
		bulkPost(square, "bob", 2000, "built", webhook, `"attachments":[{"path":"a/b.txt"}]`),
		bulkPost(square, "ada", 1000, "*hi* @bob ~leads", `"is_pinned":true,"edit_at":3000`,
			`"reactions":[{"user":"bob","emoji_name":"+1_dark_skin_tone"}]`,
			`"replies":[{"user":"bob","create_at":1000,"message":"same"},{"user":"gone","create_at":5,"message":"early"}]`),
		bulkPost(square, "bob", 3000, "joined", `"type":"system_join_channel"`,
			`"replies":[{"user":"ada","create_at":3001,"message":"welcome"}]`),
		bulkPost(square, "ada", 4000, "", `"type":"custom_poll"`), bulkPost(square, "ada", 4001, "x", `"type":"burn_on_read"`),
		bulkPost("bob,ada", "ada", 1000, "one"), bulkPost("ada,bob", "bob", 2000, "two", webhook),
		bulkPost("ada,ada", "ada", 1000, "note"), bulkLine("direct_post", `"user":"ada","create_at":1,"message":"lost"`),
	), Options{})
	wantAll(t, got, "12 = 8 + 4 map[no_conversation:1 system:1 unsupported:2]", "old-bot: bot", "#開発 []",
		"archived, topic _a_", `1 ada at 1000: "_hi_ @bob #leads", edited, pinned by ada, replies: 2, 👍🏿[bob]`,
		`2 bob at 1000: "same"`, `3 gone (deleted) at 1000: "early"`, `CI (bot) at 2000: "built\n[file: b.txt]"`, `"welcome"`,
		"direct [ada bob]\n  1 ada at 1000: \"one\"\n  2 bob at 2000: \"**CI:**\\ntwo\"", `"note"`,
		`type "custom_poll"`, `unknown type "board"`, "reactions to top-level posts in DMs",
		"Closing Mattermost would lose 2 messages that Parley can't show, 1 message without a conversation, 1 file, 1 line of an unknown type, 1 emoji.")
	if strings.Contains(got, " Slack") || strings.Contains(got, "at 4001") {
		t.Error(got)
	}
}

// A channel becomes a public room only if all of Parley's members could read it in Mattermost.
func TestMattermostAccess(t *testing.T) {
	const (
		square    = "acme/town-square"
		isPublic  = "#general [ada bob"
		isPrivate = "#acme-town-square [ada bob], private"
		filtered  = `{"type":"version","version":1,"info":{"additional":{"team_name":"acme"}}}`
	)
	open := bulkTeam("acme", true)
	closed := bulkTeam("acme", false)
	outsider := bulkUser("cy", "Cy", "other/dev")
	cy := func(fields string) string { return bulkLine("user", `"username":"cy",%s`, fields) }
	for name, c := range map[string]struct {
		lines bulk
		want  []string
	}{
		"open team":            {bulkAt(1, open, outsider), []string{isPublic}},
		"everyone is invited":  {bulkAt(1, closed), []string{isPublic}},
		"team is not defined":  {bulkAt(1, outsider), []string{isPrivate}},
		"invite-only":          {bulkAt(1, closed, outsider), []string{isPrivate}},
		"outsider has left":    {bulkAt(1, closed, cy(`"delete_at":1,"teams":[{"name":"other"}]`)), []string{isPublic}},
		"outsider is a guest":  {bulkAt(1, closed, cy(`"roles":"system_guest","teams":[{"name":"other"}]`)), []string{isPublic, "cy: guest"}},
		"outsider has no team": {bulkAt(1, closed, cy(`"roles":"system_user"`)), []string{isPublic, "cy: guest"}},
		"joining teams is off": {
			bulkAt(1, open, outsider, bulkLine("role", `"name":"system_user","permissions":[]`)), []string{isPrivate}},
		"joining channels is off": {
			bulkAt(1, open, bulkLine("role", `"name":"team_user","permissions":["view_team"]`)), []string{isPrivate}},
		"repeated as private": {bulkAt(1, open, bulkChannel(square, "P")), []string{isPrivate}},
		"invented membership": {
			bulk{filtered, closed, cy(`"teams":[{"name":"acme","channels":[{"name":"town-square"}]}]`)},
			[]string{isPrivate, "cy: guest"}},
		"smaller team": {bulkAt(1, open, outsider, bulkChannel("other/dev", "O")), []string{"#other-dev [cy], private"}},
	} {
		t.Run(name, func(t *testing.T) {
			lines := append(c.lines, bulkChannel(square, "O"), bulkUser("ada", "Ada", square), bulkUser("bob", "Bob", square),
				bulkPost(square, "ada", 1, "a"))
			wantAll(t, newCluster(t).importsBulk(lines, Options{}), append(c.want, "--include-archived-channels")...)
		})
	}
}

// The import asks before someone who may have had no access to a team can read its rooms.
func TestMattermostNeedsConsent(t *testing.T) {
	team := func(second int, isOpen bool, more ...string) bulk {
		return append(bulkAt(second, bulkTeam("acme", isOpen), bulkChannel("acme/town-square", "O"),
			bulkUser("bob", "Bob", "acme/town-square"), bulkPost("acme/town-square", "bob", 1, "a")), more...)
	}
	withEve := func(c *cluster) *cluster {
		c.does(2, chat.Signup{Name: "eve"})
		return c
	}
	outsider := bulkUser("cy", "Cy", "other/dev")
	t.Run("open team", func(t *testing.T) {
		c := newCluster(t)
		c.stops(team(1, true, outsider), Options{}, "here: cy", "email domains or groups", "--private-team acme")
		c.importsBulk(team(1, true), Options{})
		c.stops(team(2, true, outsider), Options{}, "here: cy")
	})
	t.Run("account that isn't in the export", func(t *testing.T) {
		c := withEve(inUse(t))
		c.stops(team(1, false), Options{}, "eve")
		c.importsBulk(team(1, false), Options{})
		c.stops(team(2, false, bulkChannel("acme/new", "O")), Options{}, "eve")
	})
	t.Run("filtered export", func(t *testing.T) {
		lines := team(1, true)
		lines[0] = `{"type":"version","version":1,"info":{"additional":{"team_name":"acme"}}}`
		withEve(inUse(t)).stops(lines, Options{}, "eve")
	})
	t.Run("guest is matched to a member", func(t *testing.T) {
		c := withEve(inUse(t))
		c.importsBulk(team(1, true), Options{})
		guest := bulkLine("user", `"username":"cy","roles":"system_guest","teams":[{"name":"acme"}]`)
		c.stops(team(2, true, guest), Options{Matches: []Match{{"cy", "eve", 1}}}, "here: eve")
	})
	t.Run("general", func(t *testing.T) {
		c := newCluster(t)
		c.importsBulk(team(1, false), Options{})
		c.stops(team(2, false, outsider), Options{}, "#general", "cy")
	})
}

// A match file from an earlier import doesn't give a new user's conversations to the user who had the name before.
func TestMattermostOutdatedMatch(t *testing.T) {
	c := inUse(t)
	c.does(2, chat.Signup{Name: "eve"})
	o := Options{Matches: []Match{{"bob", "eve", 1}}}
	for second := range 2 {
		c.importsBulk(acmeAt(1+second, bulkPost("acme/town-square", "bob", 1, "a")), o)
	}
	later := bulkAt(3, acme[0], acme[1], acme[2], acme[3], bulkUser("robert", "Bob", "acme/town-square"),
		bulkUser("bob", "Other", "acme/leads"), bulkPost("acme/town-square", "robert", 1, "a"))
	c.stops(later, o, "line 1 of the match file", "belongs to another user")
	wantAll(t, c.importsBulk(later, Options{}), "robert continues bob")
	c.stops(later, o, "belongs to another user")
}

// An address at localhost marks a bot only in the releases that don't export bots separately.
func TestMattermostUserAtLocalhost(t *testing.T) {
	lines := acmeAt(1, bulkLine("user", `"username":"root","email":"root@localhost","teams":[{"name":"acme"}]`),
		bulkLine("bot", `"username":"ci"`))
	wantAll(t, newCluster(t).importsBulk(lines, Options{}), "root: member", "ci: bot")
}

// A guest, or a user who loses access to a team, is in none of its other rooms after a later export.
func TestMattermostLosesAccess(t *testing.T) {
	const square = "acme/town-square"
	c := newCluster(t)
	team := func(second int, more ...string) bulk {
		return append(bulkAt(second, bulkTeam("acme", false), bulkChannel(square, "O"), bulkChannel("acme/dev", "O"),
			bulkUser("bob", "Bob", square, "acme/dev"), bulkPost(square, "bob", 1, "a")), more...)
	}
	c.importsBulk(team(1, bulkUser("cy", "Cy", square, "acme/dev")), Options{})
	got := c.importsBulk(team(2, bulkUser("cy", "Cy", "other/dev"), bulkUser("di", "Di", "other/dev"),
		bulkLine("user", `"username":"ed","roles":"system_guest","teams":[{"name":"acme","channels":[{"name":"dev"}]}]`)), Options{})
	wantAll(t, got, "#general-mattermost [bob], private", "#dev [bob ed], private")
}

// #general can't become private, so it gets no posts from a channel that has.
func TestMattermostGeneralBecomesPrivate(t *testing.T) {
	const square = "acme/town-square"
	export := func(second int, kind string, more ...string) bulk {
		return append(bulkAt(second, bulkTeam("acme", true), bulkChannel(square, kind), bulkUser("bob", "Bob", square),
			bulkPost(square, "bob", 1, "old")), more...)
	}
	c := newCluster(t)
	c.importsBulk(export(1, "O"), Options{})
	secret := bulkPost(square, "bob", 1500, "secret", `"replies":[{"user":"bob","create_at":1501,"message":"reply"}]`)
	for second, kind := range []string{"P", "P", "O"} {
		got := c.importsBulk(export(2+second, kind, secret), Options{})
		wantAll(t, got, "Nothing in this export would be lost",
			"#general-mattermost [bob], private\n  1 bob at 1: \"old\"\n  2 bob at 1500: \"secret\", replies: 1")
		if strings.Count(got, "secret") != 1 {
			t.Error(got)
		}
	}
}

// A name that has passed to another channel or user never continues the old room or account.
func TestMattermostReusedNames(t *testing.T) {
	secret := bulkPost("acme/leads", "ada", 1000, "secret")
	first := func(t *testing.T) *cluster {
		c := newCluster(t)
		c.importsBulk(acmeAt(2, secret, bulkPost("ada,bob", "ada", 1001, "private")), Options{})
		return c
	}
	t.Run("channel is renamed", func(t *testing.T) {
		later := bulkAt(4, acme[0], acme[1], acme[2], bulkChannel("acme/old", "P"), bulkUser("ada", "Ada", "acme/old"),
			bulkUser("bob", "Bob", "acme/leads"), bulkPost("acme/old", "ada", 1000, "secret"),
			bulkPost("acme/leads", "bob", 3000, "new"))
		c := first(t)
		c.stops(later, Options{}, "acme/leads seems to have become acme/old")
		c.stops(later, Options{Renamed: []Rename{{"acme/leads", "acme/leads"}}}, "belong to acme/old")
		answer := Options{Renamed: []Rename{{"acme/old", "acme/leads"}}}
		for _, o := range []Options{answer, answer, {}} {
			wantAll(t, c.importsBulk(later, o), "#old [ada], private\n  1 ada at 1000: \"secret\"\n",
				"#leads-mattermost [bob], private\n  1 bob at 3000: \"new\"\n")
		}
		c.stops(acmeAt(2, secret), Options{}, "acme/old seems to have become acme/leads")
	})
	t.Run("channel is deleted", func(t *testing.T) {
		later := bulkAt(4, acme[0], acme[1], acme[2], bulkUser("ada", "Ada", "acme/town-square"),
			bulkUser("bob", "Bob", "acme/leads"), bulkPost("ada,bob", "ada", 1001, "private"))
		c := first(t)
		c.stops(later, Options{}, "acme/leads has none of its earlier posts", "--same acme/leads")
		wantAll(t, c.importsBulk(later, Options{Removed: []string{"acme/leads"}}), "#leads [ada]", "#leads-mattermost [bob]")
	})
	t.Run("channel takes the name of one with a post in the same millisecond", func(t *testing.T) {
		c := newCluster(t)
		c.importsBulk(acmeAt(2, secret, bulkChannel("acme/ops", "P"), bulkPost("acme/ops", "bob", 1000, "other")), Options{})
		c.stops(acmeAt(4, bulkPost("acme/leads", "bob", 1000, "other")), Options{}, "acme/ops seems to have become acme/leads")
	})
	t.Run("user is replaced, with the same address", func(t *testing.T) {
		later := acmeAt(4, bulkPost("ada,bob", "ada", 3000, "hello"))
		c := first(t)
		c.stops(later, Options{}, "ada has none of its earlier posts")
		o := Options{Removed: []string{"ada"}, Renamed: []Rename{{"acme/leads", "acme/leads"}}}
		for range 2 {
			wantAll(t, c.importsBulk(later, o), "ada: member, Ada, suspended", "ada-2: member, Ada\n",
				"direct [ada bob]\n  1 ada at 1001: \"private\"\n", "1 ada-2 at 3000: \"hello\"")
		}
	})
	t.Run("user changes name or address", func(t *testing.T) {
		later := func(second int, person string) bulk {
			return bulkAt(second, acme[0], acme[1], acme[2], acme[4], bulkUser("zoe", person, "acme/leads"),
				bulkPost("acme/leads", "zoe", 1000, "secret"), bulkPost("bob,zoe", "zoe", 1001, "private"))
		}
		c := first(t)
		wantAll(t, c.importsBulk(later(4, "Ada"), Options{}), "zoe continues ada", `"zoe" keeps the account name ada`, "Messages:0")
		c.stops(later(5, "Zoe"), Options{}, "a new email address", "add --same zoe")
		wantAll(t, c.importsBulk(later(5, "Zoe"), Options{Renamed: []Rename{{"zoe", "zoe"}}}), "Messages:0")
	})
}

// Rooms keep their names when another team becomes the largest.
func TestMattermostLargestTeamChanges(t *testing.T) {
	c := newCluster(t)
	sales := []string{bulkTeam("sales", true), bulkChannel("sales/leads", "O"), bulkUser("cy", "Cy", "sales/leads")}
	c.importsBulk(acmeAt(1, sales...), Options{})
	got := c.importsBulk(acmeAt(2, append(sales, bulkUser("di", "Di", "sales/leads"), bulkUser("ed", "Ed", "sales/leads"))...),
		Options{})
	wantAll(t, got, "#leads [ada]", "#sales-leads [cy di ed]")
}

// Posts of one millisecond keep their identity when one of them is deleted, even if they are split into parts.
func TestMattermostSameMillisecond(t *testing.T) {
	post := func(text string, more ...string) string { return bulkPost("acme/leads", "ada", 1000, text, more...) }
	long := strings.Repeat("word ", 50)
	c := newCluster(t)
	c.importsBulk(acmeAt(2, post("a"), post("b"), post(long)), Options{})
	later := acmeAt(4, post("b", `"is_pinned":true,"replies":[{"user":"ada","create_at":3000,"message":"c"}]`), post(long))
	wantAll(t, c.importsBulk(later, Options{}), "Nothing in this export", "Messages:1 Edits:0 Reactions:1",
		"1 ada at 1000: \"a\"\n  2 ada at 1000: \"b\", pinned by ada, replies: 1\n", `5 ada at 3000: "c"`)
	wantAll(t, c.importsBulk(later, Options{}), "Nothing in this export", "Messages:0 Edits:0 Reactions:0")
}
