package e2e

import (
	"slices"
	"strings"
	"syscall"
	"testing"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// The manual's incident bot, written in Bolt for JavaScript, declares one incident per accepted form.
func TestAPIIncidentWithBolt(t *testing.T) {
	tier.Nightly(t, "api")
	opening, _, _ := strings.Cut(apiExample(t, "js"), "app.event(")
	tryIncidents(t, startAPI(t, "bolt-js"), "bolt-js", "-e", opening+apiExample(t, "cjs")+"app.start();")
}

// An incident bot written in slack-go declares one incident per accepted form.
func TestAPIIncidentWithSlackGo(t *testing.T) {
	tier.Nightly(t, "api")
	tryIncidents(t, startAPI(t, "slack-go"), "slack-go", "incident")
}

// tryIncidents declares two incidents in #ops from another room, each after a rejected title, and resolves them from the
// menu. The leader, which also has the bot's socket, is killed while the second form is being submitted.
func tryIncidents(t *testing.T, c *apiCluster, program string, args ...string) {
	bot := proctest.Start(t, c.asBot("pager", program, args...))
	_, err := operator.Operate(patient(t), c.Dirs[c.leader()],
		chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/incident", Bot: "pager"}})
	wantNil(t, err)
	c.ada.does(chat.ChangeRoom{Op: chat.InviteMember, Room: chat.Where{Name: chat.General}, User: "pager"})
	for _, title := range []string{"Disk full", "Queue stuck"} {
		trigger := c.ada.does(client.SlashCommand(chat.Where{Name: chat.General}, "/incident", "")).Result.Cursor
		awaitForm := func(state chat.FormState) chat.PrivateItem {
			return c.awaitItem(func(p chat.PrivateItem) bool { return p.Trigger == trigger && p.State == state })
		}
		form := awaitForm(chat.FormOpen)
		c.ada.does(client.Submit(&form, chat.Values{{"Oops"}, {"#ops"}}))
		form = awaitForm(chat.FormOpen)
		objection := form.Form.Decode().Fields[0].Error
		t.Logf("the form %q rejects the title \"Oops\": %s", form.Form.Decode().Title, objection)
		if objection == "" {
			t.Fatalf("the form has no error:\n%s", bot.Log.String())
		}
		submit := client.Submit(&form, chat.Values{{title}, {"#ops"}})
		if title == "Queue stuck" {
			c.submitDuringFailover(bot, submit)
		} else {
			c.ada.does(submit)
		}
		form = awaitForm(chat.FormAccepted)
		c.arrives("Incident: " + title)
		c.awaitItem(func(p chat.PrivateItem) bool { return p.ID > form.Submission && p.Text == "Thanks!" })
		r, err := c.ada.Query(patient(t), replica.History{With: "#ops", Latest: true, Limit: 1})
		wantNil(t, err)
		choice := client.Click(chat.Where{Name: "#ops"}, &r.Thread.Messages[0], 0)
		choice.Values = chat.Values{{"resolved"}}.Encode()
		c.ada.does(choice)
		posts := c.arrives("Incident: " + title + "\nStatus: resolved")
		declared := strings.Count(bot.Log.String(), "declaring "+title)
		t.Logf("%q: declared %d time, and resolved from the menu of %d message", title, declared, posts)
		if declared != 1 {
			t.Errorf("want the incident declared once:\n%s", bot.Log.String())
		}
	}
}

func (c *apiCluster) awaitItem(matches func(chat.PrivateItem) bool) (item chat.PrivateItem) {
	c.t.Helper()
	realnettest.Until(c.t, "a private item", func() bool {
		r, err := c.ada.Query(patient(c.t), replica.ListPrivate{})
		if err != nil {
			c.t.Fatal(err)
		}
		i := slices.IndexFunc(r.PrivateItems.Items, matches)
		if i >= 0 {
			item = r.PrivateItems.Items[i]
		}
		return i >= 0
	})
	return item
}

// submitDuringFailover kills the leader between a submission and its claim. The bot is frozen meanwhile, so its socket
// answers no ping and claims nothing.
func (c *apiCluster) submitDuringFailover(bot *proctest.Process, submit chat.Interact) {
	leader := c.moveLeaderToBot()
	bot.Signal(syscall.SIGSTOP)
	c.ada.does(submit)
	c.Kill(leader)
	c.pages[leader].Store("") // another test's server may get its port
	bot.Signal(syscall.SIGCONT)
	c.t.Logf("killed the leader %s, which had the bot's socket, after it had accepted the submission", name(leader))
}
