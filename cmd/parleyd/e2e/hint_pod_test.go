package e2e

import (
	"regexp"
	"strings"
	"testing"

	"parley/cmd/internal/hinttest"
	"parley/cmd/parleyd/internal/cli"
	"parley/internal/testing/tier"
)

// podEnvironment is what the Helm chart gives to a pod.
func podEnvironment(data string) []string {
	return []string{"PARLEYD_POD=team/chat-0", "PARLEYD_RELEASE=chat", "PARLEYD_DATA=" + data}
}

func enterPod(t *testing.T) {
	for _, variable := range podEnvironment("/var/lib/parley/server") {
		name, value, _ := strings.Cut(variable, "=")
		t.Setenv(name, value)
	}
}

var (
	// needsMachine matches what nobody can do with kubectl and helm alone.
	needsMachine = regexp.MustCompile(`\b(sudo|systemctl|systemd unit|journalctl|dmesg|firewall|chown|chmod|chattr|mkdir|ulimit|sysctl|` +
		`setcap|ReadWritePaths|disable its service|[A-Z]+_DIR|parleyd (serve|init|join|dev))\b|/etc/|kill -|\b(mv|rm|cp|ln|cd) [-/%]|` +
		`once with|--advertise HOST:PORT moves|--peer HOST|backup create FILE|import SOURCE|` +
		`(?i:\b(start|stop|restart) (it|its server|the servers?|this server|each|those|them)\b|\bmove [a-z ]+ away|empty the director)`)
	// touchesFile matches what needs a shell in the volume.
	touchesFile = regexp.MustCompile(`(?i)\b(delete|remove|rename|edit) (that|the|this) (folder|file|link|directory)\b`)

	// outsidePods matches the files whose texts no pod prints: those of clients, tests, other ways to run a server, and
	// the table itself. The importer's hints are about the user's own export, which is outside the pod.
	outsidePods = regexp.MustCompile(`^(cmd/parley/|realnet/(client|bot)/|core/\w+/\w+test/|.*\.md:|` +
		`internal/slack/|internal/terminal/(app|cluster|editor|exit|localfile|problem|profile|render|textinput)/|` +
		`cmd/parleyd/internal/(program/|serve/(dev|init)|cli/(hint|pod|pod_hints)\.go))`)
	// fitsAnyway matches single texts that no pod prints, or that work there.
	fitsAnyway = regexp.MustCompile(`^(` + strings.Join([]string{
		`create a data directory with parleyd init, .*`,        // serve without --data
		`%vparleyd join --no-serve.*`,                          // for the service
		`parleyd join --data \S+$`,                             // part of a sentence that has a row
		`chown\|sudo.*`,                                        // a pattern
		`sudo (--preserve-env=\S+ )?$`,                         // for the service
		`This directory has the data from before an upgrade.*`, // the content of a file
		`import SOURCE\.\.\.`,                                  // a line of usage
		`.*parleyd serve --help`,
		// ServerDir.StartCommand follows
		`(if they form a majority with this one, )?start it( with)?: `,
		`(Created server .*\nFrom now on, start it|Start the server) with: `,
	}, "|") + `)`)
)

// unfitForPod returns the part of a text that a pod must not print, if any.
func unfitForPod(text string) string {
	text = fitsAnyway.ReplaceAllString(text, "")
	if strings.Contains(text, " debug -it ") {
		return needsMachine.FindString(text)
	}
	return needsMachine.FindString(text) + touchesFile.FindString(text)
}

// Each text that a pod can print asks only for what kubectl and helm can do. A new one that fails needs a row in
// cli/pod_hints.go.
func TestHintsFitAPod(t *testing.T) {
	tier.Slow(t)
	enterPod(t)
	rewritten := 0
	for _, text := range hinttest.Texts(t, "../../..") {
		if text.Form != hinttest.Hint || !strings.Contains(text.Text, " ") || outsidePods.MatchString(text.Place) {
			continue
		}
		inPod := cli.ForPod(text.Text)
		if unfit := unfitForPod(inPod); unfit != "" {
			t.Errorf("%s: %q does not work in a pod: %s", text.Place, unfit, inPod)
		}
		if inPod == text.Text {
			continue
		}
		rewritten++
		if again := cli.ForPod(inPod); again != inPod {
			t.Errorf("%s is rewritten twice: %s", text.Place, again)
		}
		if strings.Count(inPod, `"`) > strings.Count(text.Text, `"`) ||
			strings.Count(inPod, "\n") > strings.Count(text.Text, "\n") {
			t.Errorf("%s would break a line of JSON: %s", text.Place, inPod)
		}
	}
	if rewritten < 50 {
		t.Errorf("only %d texts are rewritten", rewritten)
	}
}

// The check finds new hints that need a machine. Outside a pod, texts stay as they are.
func TestPlantedHintsDoNotFitAPod(t *testing.T) {
	if got := cli.ForPod(cli.MovedRemedy); got != cli.MovedRemedy {
		t.Errorf("outside a pod: %s", got)
	}
	enterPod(t)
	for _, text := range []string{
		"run sudo reboot", "open the firewall", "stop the server first", "rename that folder", "mv /a /b",
	} {
		if unfitForPod(cli.ForPod(text)) == "" {
			t.Errorf("%q passes", text)
		}
	}
}

// Every rewrite rule matches a text in the source code, so rewording a hint can't silently disable its rule.
func TestEveryPodRuleIsUsed(t *testing.T) {
	tier.Slow(t)
	texts := []string{"run  parleyd join --data DIR  on a new machine and paste"} // setup.TellToken assembles this
	for _, text := range hinttest.Texts(t, "../../..") {
		if text.Form == hinttest.Hint && !strings.Contains(text.Place, "pod_hints.go") {
			texts = append(texts, text.Text)
		}
	}
	for _, pattern := range cli.UnusedPodRules(texts) {
		t.Errorf("no hint matches %s", pattern)
	}
}
