package e2e

import (
	"strings"
	"testing"

	"parley/core/chat"
	"parley/internal/terminal/exit"
	"parley/internal/testing/tier"
)

// bobReminds has Bob set a daily reminder in Ada's room, and returns its ID.
func (p *inProcess) bobReminds() string {
	out, _ := p.as("bob", 0, "remind --zone UTC #ops every day 9:00 stand-up")
	return strings.Fields(out)[0]
}

// A room's owner sees its reminder once that has posted, and only the posted text. Its author is told what she does.
func TestOwnerManagesRoomReminder(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	id := p.bobReminds()
	p.play([]step{
		{"ada", 0, "later --rooms", "No recurring reminders"},
		{"ada", exit.NoSuch, "later cancel " + id, "no scheduled item"},
		{"bob", 0, "later send " + id, "sent"},
		{"bob", 0, "later edit " + id + " secret", "secret"},
		{"bob", 0, "later --rooms", "No recurring reminders"},
		{"ada", 0, "later", "You have no scheduled messages or reminders."},
		{"ada", 0, "later --rooms ops", `\A` + id + `  scheduled  .*reminder for #ops by bob: stand-up\n\z`},
		{"ada", 0, "later --rooms --json", `"conv":"#ops","author":"bob","body":"stand-up"`},
		{"ada", exit.NoSuch, "later --rooms nowhere", "#nowhere"},
		{"ada", exit.NoSuch, "later edit " + id + " mine", "only bob can"},
		{"bob", exit.Data, "later take " + id, "already yours"},
	})
	before, _ := p.as("bob", 0, "later")
	p.as("ada", 0, "later skip "+id)
	if after, _ := p.as("bob", 0, "later"); after == before {
		t.Errorf("a skip leaves %q", after)
	}
	p.await("bob", "history bob", "was skipped by ada")

	taken, _ := p.as("ada", 0, "later take "+id)
	p.await("bob", "history bob", "was taken over by ada")
	p.play([]step{
		{"bob", 0, "later", "You have no scheduled messages or reminders."},
		{"ada", 0, "later send " + strings.Fields(taken)[0], "sent"},
		{"bob", 0, "history #ops --json", `"from":"ada".*"Reminder: stand-up"`},
	})

	id = p.bobReminds()
	p.play([]step{
		{"bob", 0, "later send " + id, "sent"},
		{"bob", 0, "unsend #ops last", ""},
		{"ada", exit.Usage, "later take " + id, "later take " + id + " TEXT"},
		{"ada", 0, "later cancel " + id, `cancelled .* by bob$`},
	})
	p.await("bob", "history bob", "was cancelled by ada")
}

// Offboarding names the reminders that stop and the groups that become empty. Piped plans keep their lines.
func TestOffboardingListsRemindersAndGroups(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.operator(chat.SetRole{Name: "ada", Admin: true})
	p.operator(chat.ChangeUserGroup{Op: chat.CreateUserGroup, Name: "pager", People: "bob"})
	id := p.bobReminds()
	p.play([]step{
		{"bob", 0, "later send " + id, "sent"},
		{"ada", 0, "user offboard bob --dry-run", `(?s)leaves it empty.*reminder +` + id},
		{"ada", 0, "user offboard bob --dry-run --json",
			`"reminders":\[{"id":` + id + `,"conv":"#ops"}\],"emptied_groups":\["pager"\]`},
		{"ada", 0, "user offboard bob --yes", `(?s)reminders will stop: ` + id + ` in #ops.*later take ID.*notify nobody: pager`},
		{"ada", 0, "later take " + id + " payroll", "reminder for #ops: payroll"},
	})
}

// A note to oneself is unread when it arrives.
func TestScheduledNoteIsUnread(t *testing.T) {
	tier.Slow(t)
	p := newInProcess(t)
	p.moveToNow(p.schedules("send ada --at 1h cake", ""))
	p.await("ada", "unread", "ada")
}
