package e2e

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
	"parley/realnet/operator"
)

// newTeam is newInProcess at the newest feature level, with ada as an administrator.
func newTeam(t *testing.T) *inProcess {
	p := newInProcess(t)
	_, err := operator.UpgradeCluster(t.Context(), p.servers.nodes[0].home)
	ok(t, err)
	_, err = operator.Operate(t.Context(), p.servers.nodes[0].home, chat.SetRole{Name: "ada", Admin: true})
	ok(t, err)
	return p
}

// typesLines runs line mode in a pipe.
func (p *inProcess) typesLines(name string, code int, lines, want string) {
	p.Helper()
	p.stdin = lines
	p.says(name, code, "", want)
	p.stdin = ""
}

// A profile changes part by part, and the directory shows and searches all of them.
func TestProfileAndDirectory(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.typesLines("ada", 0, "\\me name Zoë Müller\n\\me title Chief\n\\me status at lunch\n\\me title ''\n",
		"account: ada\nname:    Zoë Müller\ntitle:\nstatus:  at lunch\nrole:    admin\n")
	p.says("bob", 0, "me --name 山田太郎 --title Ops --json",
		`"display_name":"山田太郎","title":"Ops","status":"","role":"member"`)
	p.says("bob", exit.Data, "me --title Boss --status "+strings.Repeat("é", 141), "a status can be at most 140 characters long")
	p.says("bob", exit.Data, "me --name \x1b[2J", "invalid display name")
	p.typesLines("bob", exit.Usage, "\\me waves\n", "is not a command")
	p.typesLines("bob", exit.Usage, "@\x00a\x00\n", "the line has a NUL byte")

	out, _ := p.as("bob", 0, "people")
	// a lease may end
	out = strings.NewReplacer("online  ", "", "offline  ", "").Replace(strings.ReplaceAll(out, "online   ", ""))
	if want := "ada  admin   Zoë Müller       status: at lunch\nbob  member  山田太郎    Ops\n"; out != want {
		t.Errorf("the directory is\n%swant\n%s", out, want)
	}
	if out, _ := p.as("bob", 0, "people MULLER lunch --json"); strings.Count(out, "\n") != 1 ||
		!strings.Contains(out, `"t":"person","name":"ada"`) {
		t.Errorf("found %s", out)
	}
	p.as("ada", 0, "logout")
	p.says("bob", 0, "people zoe --online", "No matching people.")
	p.says("zoe", exit.Data, "signup Zoë", "sign up as zoe, then run parley me --name 'Zoë'")
}

// A guest is shown as one, and is told why it sees nothing and what it cannot do.
func TestGuests(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.as("ada", exit.Usage, "invite --guest --admin")
	invite, _ := p.as("ada", 0, "invite --guest")
	p.says("ada", 0, "invite list", " guest ")
	p.says("gil", 0, "join --name gil "+invite, "Ask a member to add gil to a room")
	p.says("gil", 0, "whoami", "gil (guest)")
	p.says("gil", 0, "room list", "As a guest")
	p.says("gil", 0, "people", "As a guest")
	p.as("gil", 0, "send ada hello")
	p.says("gil", exit.NoSuch, "room join ops", "a guest cannot join rooms")
	p.says("gil", exit.Refused, "room create mine", "a guest cannot create rooms")
	p.as("ada", 0, "room invite ops gil")
	p.says("gil", 0, "people bob", "bob  member")
	p.says("gil", exit.Refused, "room rename ops mine", "a guest cannot change #ops")
	p.says("ada", 0, "user role bob guest", "removed bob from #general, #ops")
	p.as("ada", 0, "user role gil member")
	if out, _ := p.as("ada", 0, "user list"); !strings.Contains(strings.Join(strings.Fields(out), " "), "bob guest") ||
		strings.Count(out, "guest") != 1 {
		t.Errorf("the accounts are\n%s", out)
	}
}

// An invite adds its user to the rooms that it names, and rejects a room that its creator cannot add anyone to.
func TestInviteRooms(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.as("bob", 0, "room create secret --private")
	p.says("ada", exit.NoSuch, "invite --rooms ops,secret", "an invite cannot add people to #secret")
	invite, _ := p.as("ada", 0, "invite --guest --rooms ops")
	p.says("ada", 0, "invite list", "rooms #ops")
	p.says("ada", 0, "invite list --json", `"rooms":["#ops"]`)
	p.as("gil", 0, "join --name gil "+invite)
	p.as("gil", 0, "send #ops hello")
}

// Keywords can be added and removed, and a message that contains one is listed as a mention.
func TestKeywords(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.says("bob", 0, "keywords add on call, outage", "Your keywords: on call, outage")
	p.typesLines("bob", 0, "\\keywords add deploy OUTAGE\n", "Your keywords: on call, outage, deploy")
	p.says("bob", exit.Usage, "keywords remove lunch", "not one of your keywords")
	p.says("bob", exit.Usage, "keywords add a b c d e f g h i j k l m n o p q r", "at most 20 keywords, not 21")
	p.says("bob", 0, "notifications --json", `"keywords":["on call","outage","deploy"]`)
	p.as("ada", 0, "send #ops the Outage is over")
	p.says("bob", 0, "keywords off", "You have no keywords.")
	p.says("bob", 0, "mentions", "the Outage is over")
	p.says("bob", 0, "read --json", `"mention":true`)
}

// A time zone is stored in the profile, and colleagues see the local time.
func TestProfileZone(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.says("bob", exit.Usage, "me --zone Tokyo --title CTO", "unknown time zone")
	p.says("bob", 0, "me --zone Asia/Tokyo", "zone:    Asia/Tokyo")
	p.says("ada", 0, "people bob", "local time: ")
	p.typesLines("bob", 0, "\\me zone Europe/Berlin\n", "zone:    Europe/Berlin")
	p.says("ada", 0, "people bob --json", `"title":"","status":"","role":"member"`)
	p.says("ada", 0, "people bob --json", `"zone":"Europe/Berlin"`)
}

// An old name leads to its room until it is freed. Lists stay aligned with wide characters.
func TestRenamingRooms(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.says("bob", exit.Refused, "room rename ops dev", "only an owner of #ops")
	p.says("ada", exit.Refused, "room rename ops general", "#general cannot be renamed")
	p.says("ada", exit.Data, "room rename ops a\u200bb", "cannot contain invisible characters")
	p.says("ada", exit.Data, "room rename ops "+strings.Repeat("長", 81), "up to 80 characters")
	p.says("ada", 0, "room rename ops A\u0308rger", "Renamed #ops to #ärger. The old name still works.")
	p.says("ada", 0, "room rename ops 運用 --json", `"state":"renamed"`)
	p.says("bob", 0, "room info ops", "#運用: 2 members, joined\nowners:    ada\nold names: #ops, #ärger\n")
	p.as("ada", 0, "send #ops hello")
	p.says("bob", 0, "read #ärger", "R[#運用 ada] hello")
	p.says("bob", 0, "room list", "#general  2 members, joined\n#運用     2 members, joined\n")
	p.as("bob", 0, "room create "+strings.Repeat("長", 80))
	p.says("bob", exit.NameTaken, "room rename "+strings.Repeat("長", 80)+" ops", "current or former name")
	p.says("ada", exit.NoSuch, "room free 運用", "is not a former name")
	p.says("ada", 0, "room free OPS", "Released")
	p.as("bob", exit.NoSuch, "room info ops")
	p.typesLines("ada", 0, "\\create #pläne\n\\rename später\nhello\n\\free #pläne\n",
		"S[#später] hello\nReleased #pläne")
	// without its #, the first word is no room
	p.typesLines("ada", exit.Usage, "#später\n\\rename 運用 neu\n", "is not a command")
	p.says("bob", 0, "room info 運用", "#運用: ")
}

// A plain name is enough to unarchive a room, unless several rooms had it.
func TestUnarchivingRooms(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.as("ada", 0, "room archive ops")
	p.says("bob", exit.Refused, "room unarchive ops", "only an owner")
	p.as("ada", 0, "room create ops")
	p.says("ada", exit.NameTaken, "room unarchive ops", "#ops is now the current or former name")
	p.as("ada", 0, "room archive ops")
	_, said := p.as("ada", exit.Usage, "room unarchive ops")
	_, hint, _ := strings.Cut(said, "hint: run parley ")
	p.says("ada", 0, strings.ReplaceAll(strings.TrimSuffix(hint, " to restore the newest\n"), "'", ""),
		"Unarchived #ops.")
	p.says("ada", 0, "room info ops", "1 member,")

	p.as("bob", 0, "room create left")
	p.as("bob", 0, "room leave left")
	p.as("ada", 0, "room archive left")
	p.says("ada", 0, "room unarchive left", "Unarchived #left.")
	p.as("ada", exit.NoSuch, "room unarchive never")
}

// A newcomer reads a private room's past only while its history is shared, and can see which rule holds.
func TestSharingHistory(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.says("ada", exit.Refused, "room share ops", "#ops is public")
	p.typesLines("ada", 0, "\\create #plans --private\nearly\n\\invite bob\n\\share\n", "including messages from before they joined")
	p.says("bob", 0, "history #plans", "early")
	p.says("bob", 0, "room info plans --json", `"history":"shared","owners":["ada"],"old_names":[]`)
	p.as("ada", 0, "room unshare plans")
	p.says("bob", 0, "room info plans", "from the time they joined")
	if out, _ := p.as("bob", 0, "history #plans"); strings.Contains(out, "early") {
		t.Errorf("bob reads %s", out)
	}
}

// Settings and flags name the limits that hold.
func TestLimitsOfReactionsAndResetLinks(t *testing.T) {
	tier.Slow(t)
	p := newTeam(t)
	p.says("ada", 0, "settings max-reactions 7", "max-reactions is 7")
	p.says("ada", 0, "settings max-reactions --json", `"value":"7"`)
	p.says("ada", exit.Usage, "user reset bob --expires 0", "up to 7d")
}
