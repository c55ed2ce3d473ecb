package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"parley/core/chat"
	"parley/core/replica"
	"parley/internal/testing/proctest"
	"parley/internal/testing/tier"
	"parley/realnet/client"
	"parley/realnet/operator"
	"parley/realnet/realnettest"
)

// The manual's approval bot, written in Bolt for JavaScript, deploys once per approval.
func TestAPIApprovalWithBolt(t *testing.T) {
	tier.Nightly(t, "api")
	opening, _, _ := strings.Cut(apiExample(t, "js"), "app.event(")
	tryApprovals(t, startAPI(t, "bolt-js"), "bolt-js", "-e", opening+apiExample(t, "javascript")+"app.start();")
}

// An approval bot written in slack-go deploys once per approval.
func TestAPIApprovalWithSlackGo(t *testing.T) {
	tier.Nightly(t, "api")
	tryApprovals(t, startAPI(t, "slack-go"), "slack-go", "approval")
}

// tryApprovals approves two deployments with a double click. The leader, which also has the bot's socket, is killed
// between the second question and its approval.
func tryApprovals(t *testing.T, c *apiCluster, program string, args ...string) {
	ops := chat.Where{Name: "#ops"}
	bot := proctest.Start(t, c.asBot("deployer", program, args...))
	_, err := operator.Operate(patient(t), c.Dirs[c.leader()],
		chat.SetSlashCommand{Command: chat.SlashCommand{Name: "/deploy", Bot: "deployer"}})
	wantNil(t, err)
	for _, version := range []string{"v1", "v2"} {
		c.ada.does(client.SlashCommand(ops, "/deploy", version))
		question := "Deploy *" + version + "*?"
		c.arrives(question)
		r, err := c.ada.Query(patient(t), replica.History{With: ops.Name, Latest: true, Limit: 1})
		wantNil(t, err)
		click := client.Click(ops, &r.Thread.Messages[0], 0)
		t.Logf("/deploy %s: the bot asks %q with the button %q", version, question, r.Thread.Messages[0].Buttons()[0].Label)
		if version == "v2" {
			leader := c.moveLeaderToBot()
			c.Kill(leader)
			c.pages[leader].Store("") // another test's server may get its port
			t.Logf("killed the leader %s, which had the bot's socket", name(leader))
		}
		clicked := time.Now()
		c.ada.does(click)
		second, err := c.ada.Command(patient(t), click)
		wantNil(t, err)
		c.arrives(question + "\nApproved by @ada")
		t.Logf("clicked twice (second click: new=%t %s), and the message shows the approval after %v",
			second.Result.Sent, second.Code, time.Since(clicked).Round(time.Millisecond))
	}
	c.ada.does(client.SlashCommand(ops, "/deploy", "v3")) // the bot has then seen everything before it
	c.arrives("Deploy *v3*?")
	deployments := fmt.Sprint(strings.Count(bot.Log.String(), "deploying v1"), strings.Count(bot.Log.String(), "deploying v2"))
	t.Log("deployments of v1 and v2:", deployments)
	if deployments != "1 1" {
		t.Errorf("want each version deployed once:\n%s", bot.Log.String())
	}
}

// moveLeaderToBot makes the server that has the bot's socket the leader, and returns it.
func (c *apiCluster) moveLeaderToBot() int {
	server := int(c.current.Load())
	realnettest.Until(c.t, "the bot's server to lead", func() bool { // a busy machine may have had an election
		outcome(c.t, "lead", name(server), "--data", c.Dirs[server])
		return c.leader() == server
	})
	return server
}
